"""Compares the output that a page of the manual shows with the output of the page's commands.

A block after `<!-- prints -->` shows whole lines, as a user sees them. Each line must appear in the real output, in order. IDs, times,
durations, sizes and Kvorum's version may have any value, and so may the spacing of a table. `<!-- prints, varying: PATTERN -->` names
further text that differs between runs. In the page, `…` stands for any text within a line.
"""

import re
from collections.abc import Iterable
from typing import NamedTuple

PRINTS = re.compile(r"<!-- prints(?:, varying: ([^\n]+))? -->\n```output\n(.*?)^```", re.DOTALL | re.MULTILINE)
ALWAYS_VARYING = re.compile(
    r"\b[0-9a-f]{12,20}\b"
    r"|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d"
    r"|\b[\d.]+[µm]?s\b"
    r"|\b[\d.]+ [kMGT]?B\b"
    r"|Kvorum (?:version: )?\d\S+")


class Line(NamedTuple):
    text: str
    varying: str = ""

    def matches(self, printed: str) -> bool:
        pattern = ".*".join(map(re.escape, self.normalized(self.text).split("…")))
        return re.fullmatch(pattern, self.normalized(printed)) is not None

    def normalized(self, text: str) -> str:
        text = ALWAYS_VARYING.sub("?", text)
        if self.varying:
            text = re.sub(self.varying, "?", text)
        return re.sub(r"([─-])\1+", r"\1", " ".join(text.split()))


def lines_of(page: str) -> list[Line]:
    blocks = PRINTS.findall(page)
    assert len(blocks) == page.count("<!-- prints"), "a block of output must begin with ```output"
    return [Line(text, varying) for varying, block in blocks for text in block.splitlines() if text.strip()]


def first_missing(wanted: Iterable[Line], output: str) -> str | None:
    """The first wanted line that does not appear in order in the output, or None."""
    printed = iter(output.splitlines())
    return next((line.text for line in wanted if not any(map(line.matches, printed))), None)
