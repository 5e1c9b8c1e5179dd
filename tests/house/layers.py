"""The dependencies in src/: groups follow the table of src/README.md, and folders have no cycles."""

import graphlib
import pathlib
import re
from collections.abc import Iterator, Mapping

GROUP_ROW = re.compile(r"^\| \[(\w+)\]\([^)]*\) \|[^|]*\|([^|]*)\|", re.MULTILINE)
INCLUDE = re.compile(r'\s*#\s*include\s+"([^"]+)"')


def read_groups(source_map: str) -> dict[str, set[str]]:
    """For each group, all groups that it may include. A row may name only earlier rows."""
    groups: dict[str, set[str]] = {}
    for name, uses in GROUP_ROW.findall(source_map):
        groups[name] = {name}.union(*(groups[use] for use in re.findall(r"\w+", uses)))
    return groups


def check_includes(groups: Mapping[str, set[str]], libraries: set[str], texts: Mapping[str, str]) -> Iterator[str]:
    """`libraries` are the folders with a CMakeLists.txt, and `texts` the C++ files. All paths are relative to src/."""

    def library_of(path: str) -> str:
        return next((str(folder) for folder in pathlib.PurePath(path).parents if str(folder) in libraries), "")

    uses: dict[str, set[str]] = {}
    for path, text in texts.items():
        group, library = path.partition("/")[0], library_of(path)
        if group not in groups:
            yield f"src/{path}:1: src/README.md has no row for {group}"
            continue
        for number, line in enumerate(text.split("\n"), 1):
            match = INCLUDE.match(line)
            if not match or match[1] not in texts:
                continue
            if (used := match[1].partition("/")[0]) not in groups[group]:
                yield f"src/{path}:{number}: src/README.md does not let {group} use {used}"
            elif (other := library_of(match[1])) != library:
                uses.setdefault(library, set()).add(other)
    try:
        graphlib.TopologicalSorter(uses).prepare()
    except graphlib.CycleError as cycle:
        yield f"src/README.md:1: these folders include each other in a cycle: {', '.join(cycle.args[1])}"
