"""Divides the sources of a target into groups that compile as one file each.

A name in one file's anonymous namespace is declared by no other file of the same group.

usage: unity_groups.py MAX_FILES FILE... [-- FILE...]...

Prints a group's number for each file, separated by semicolons. The files of each list are grouped separately.
"""

import pathlib
import re
import sys
from typing import NamedTuple

# Matches the name that an unindented line declares. Class members and macros do not match.
DECLARED = re.compile(r"^(?![\s#/}]|namespace|using namespace|(?:class|struct) \w+::)"
                      r"[^({=;\[]*?(?<![\w:])(?![A-Z_]+\b)(\w+)(?=\s*(?:[({=;\[]|final\b|: ))", re.MULTILINE)
PRIVATE = re.compile(r"^namespace \{$.*?^\}  // namespace$", re.MULTILINE | re.DOTALL)


class Names(NamedTuple):
    """The names that files declare, and the file-local ones among them."""

    all: set[str]
    own: set[str]


def names_of(text: str) -> Names:
    return Names(set(DECLARED.findall(text)), {name for part in PRIVATE.findall(text) for name in DECLARED.findall(part)})


def main() -> None:
    most = int(sys.argv[1])
    groups: list[tuple[int, Names]] = []
    numbers = []
    for file in sys.argv[2:]:
        if file == "--":
            groups = []
            continue
        names = names_of(pathlib.Path(file).read_text(encoding="utf-8"))
        for number, (size, taken) in enumerate(groups):
            if size < most and taken.all.isdisjoint(names.own) and taken.own.isdisjoint(names.all):
                break
        else:
            number, size, taken = len(groups), 0, Names(set(), set())
            groups.append((size, taken))
        groups[number] = (size + 1, Names(taken.all | names.all, taken.own | names.own))
        numbers.append(str(number))
    print(";".join(numbers), end="")


main()
