"""The files, headings and anchors that pages and comments refer to must exist.

A comment cites a page as `docs/internals/etcd/raft.md, "Elections"`; the citation may continue on the next line. Several headings of a
page are joined by `, `, ` and ` or ` to `. A section sign is for papers and RFCs alone.
"""

import functools
import os
import pathlib
import re
from collections.abc import Callable, Iterator

import checkout

Problem = tuple[int, str]
EXAMPLES = "tests/house/house_test.py"  # refers to missing files on purpose
SUFFIXES = r"(?:h|cc|py|proto|cmake|md)"
FENCE = re.compile(r"^ *(```|~~~)")
HEADING = re.compile(r"^#{1,6} +(.*?)#* *$")
CODE_SPAN = re.compile(r"`([^`\n]+)`")
LINK = re.compile(r"\[[^\]]*\]\(<?([^)\s>]+)>?[^)]*\)")
COMMENT = re.compile(r"(?:^|\s)(?://+<?|#)(?!include|!)\s?(.*)")
LINE_BREAK = re.compile(r"\n[ \t]*(?://+|#)?[ \t]?")
CITATION = re.compile(r'(?<![\w/.-])(docs/[\w/.-]+\.md)((?:(?:,|\s+and|\s+to)\s+"[^"]+")*)')
SECTION_SIGN = re.compile("\u00a7")
SOURCE = re.compile(r"RFC \d+|[Tt]hesis|[Pp]aper")
# Placeholders such as `foo_test.cc` or `*_format.h` do not match.
BARE_NAME = re.compile(rf"(?<![\w/.<~$*}}…-])(?!_|foo|name)([\w-]+\.{SUFFIXES})(?![\w/-])")


def without_code_blocks(text: str) -> str:
    """Blanks the lines of code blocks."""
    lines, inside = [], False
    for line in text.split("\n"):
        fence = FENCE.match(line) is not None
        lines.append("" if fence or inside else line)
        inside ^= fence
    return "\n".join(lines)


def anchor_of(heading: str) -> str:
    """The anchor that GitHub generates."""
    text = LINK.sub(lambda match: match.group(0)[1:].split("]")[0], heading)
    return re.sub(r"[^\w\- ]", "", text.lower()).replace(" ", "-")


class Tree:
    """The files below a folder, and the headings of its pages."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        files = [path.relative_to(root) for path in checkout.files(root)]
        self.names = {path.name for path in files}
        self.paths = {root / one for path in files for one in (path, *path.parents)}
        tops = {path.parts[0] for path in files if len(path.parts) > 1}
        folders = "|".join(sorted(map(re.escape, tops)))
        self.path = re.compile(rf"(?<![\w./$~{{<-])((?:{folders})/[\w./{{}},*-]*[\w/*}}])")

    @functools.cache  # noqa: B019 - there is one tree a run
    def exists(self, path: str) -> bool:
        braces = re.search(r"\{([^{}]*)\}", path)
        if braces:
            return all(self.exists(path[:braces.start()] + part + path[braces.end():]) for part in braces.group(1).split(","))
        return not self.paths.isdisjoint(self.root.glob(path) if "*" in path else [self.root / os.path.normpath(path)])

    @functools.cache  # noqa: B019
    def headings(self, page: str) -> list[str]:
        text = without_code_blocks((self.root / page).read_text(encoding="utf-8"))
        return [match.group(1).replace("`", "") for match in map(HEADING.match, text.split("\n")) if match]

    @functools.cache  # noqa: B019
    def anchors(self, page: str) -> set[str]:
        found: set[str] = set()
        for anchor in map(anchor_of, self.headings(page)):
            number = 1
            unique = anchor
            while unique in found:
                unique = f"{anchor}-{number}"
                number += 1
            found.add(unique)
        return found


def check_citations(tree: Tree, text: str) -> Iterator[Problem]:
    for match in CITATION.finditer(text):
        line = text.count("\n", 0, match.start()) + 1
        page = match.group(1)
        if not tree.exists(page):
            yield line, f"{page} does not exist"
            continue
        for title in re.findall(r'"([^"]+)"', match.group(2)):
            if " ".join(title.split()) not in tree.headings(page):
                yield line, f'{page} has no heading "{" ".join(title.split())}"'
    for match in SECTION_SIGN.finditer(text):
        if not SOURCE.search(text, max(0, match.start() - 80), match.start()):
            yield (text.count("\n", 0, match.start()) + 1,
                   'a section sign without RFC or paper is banned, use docs/internals/etcd/raft.md, "Elections"')


def check_names(tree: Tree, line: int, text: str) -> Iterator[Problem]:
    """Paths from the top of the repository, and names of files without a path."""
    for path in tree.path.findall(text):
        if not path.startswith("docs/") and ".pb." not in path and not tree.exists(path.rstrip("/")):
            yield line, f"{path} does not exist"
    for name in BARE_NAME.findall(text):
        if name not in tree.names:
            yield line, f"there is no file {name}"


def check_links(tree: Tree, path: str, line: int, text: str) -> Iterator[Problem]:
    for target in LINK.findall(CODE_SPAN.sub("", text)):
        if re.match(r"[a-z]+:", target):
            continue
        file, _, anchor = target.partition("#")
        page = os.path.normpath(os.path.join(os.path.dirname(path), file)) if file else path
        if page.startswith("..") or not tree.exists(page):
            yield line, f"the link to {target} leads nowhere"
        elif anchor and page.endswith(".md") and anchor not in tree.anchors(page):
            yield line, f'{page} has no heading for "#{anchor}"'


def reference_rule(tree: Tree) -> Callable[[str, str], Iterator[Problem]]:
    def rule(path: str, text: str) -> Iterator[Problem]:
        if path == EXAMPLES:
            return
        if path.endswith(".md"):
            text = without_code_blocks(text)
            yield from check_citations(tree, text)
            for number, line in enumerate(text.split("\n"), 1):
                yield from check_links(tree, path, number, line)
                for span in CODE_SPAN.findall(line):
                    yield from check_names(tree, number, span)
            return
        if "docs/" in text or SECTION_SIGN.search(text):
            yield from check_citations(tree, LINE_BREAK.sub("\n", text))
        for number, line in enumerate(text.split("\n"), 1):
            comment = COMMENT.search(line) if "//" in line or "#" in line else None
            if comment:
                yield from check_names(tree, number, comment.group(1))

    return rule
