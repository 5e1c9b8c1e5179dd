"""Divides the sources of a target into groups that compile as one file each.

A name that one file keeps to itself, in a namespace without a name, is declared by no other file of its group.

usage: unity_groups.py MOST FILE... [-- FILE...]...

Prints a group's number for each file, separated by semicolons. The files of each list are divided by themselves.
"""

from __future__ import annotations

import pathlib
import re
import sys
from typing import NamedTuple

# What a line at the left margin declares: the name before one of these signs. Members of classes and macros are none.
DECLARED = re.compile(r"^(?![\s#/}]|namespace|using namespace|(?:class|struct) \w+::)"
                      r"[^({=;\[]*?(?<![\w:])(?![A-Z_]+\b)(\w+)(?=\s*(?:[({=;\[]|final\b|: ))", re.MULTILINE)
PRIVATE = re.compile(r"^namespace \{$.*?^\}  // namespace$", re.MULTILINE | re.DOTALL)


class Names(NamedTuple):
    """What files declare, and what of it is their own."""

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
