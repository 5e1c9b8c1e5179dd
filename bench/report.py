"""The tables of docs/benchmarks.md, with every figure, and those of the READMEs, with the few that a newcomer needs."""

from __future__ import annotations

import pathlib
import statistics
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parent.parent
PAGE = "docs/benchmarks.md"
BEGIN, END = "<!-- bench begin -->\n", "<!-- bench end -->"

# Of these figures more is better.
HIGHER = ("per second", "share of direct rate", "share of usual rate", "share of usual rate afterwards",
          "share of usual rate before it starts", "share of a copy's speed")

Rounds = list[dict[str, dict[str, float]]]  # of each round: {server: {figure: number}}


BETTER = {"README.md": "better by", "README.zh-CN.md": "倍数"}


class Headline(NamedTuple):
    """A figure that the READMEs show."""

    measurement: str
    figure: str
    labels: dict[str, str]
    divisor: int = 1


HEADLINES = (
    Headline("get, linearizable, 16 × 8", "per second",
             {"README.md": "reads a second", "README.zh-CN.md": "每秒读取次数"}),
    Headline("put, 16 × 8", "per second",
             {"README.md": "writes a second", "README.zh-CN.md": "每秒写入次数"}),
    Headline("three members: put, 16 × 8", "per second",
             {"README.md": "writes a second, three members", "README.zh-CN.md": "每秒写入次数（三个成员）"}),
    Headline("three members: put, 16 × 8", "p99 µs",
             {"README.md": "99th percentile of these writes, ms", "README.zh-CN.md": "上述写入的 p99 延迟（毫秒）"}, 1000),
    Headline("put during defragmentation", "max µs",
             {"README.md": "longest write during a defragmentation, ms", "README.zh-CN.md": "碎片整理期间最慢的一次写入（毫秒）"},
             1000),
    Headline("1 M keys (32 + 256 bytes)", "MiB",
             {"README.md": "memory for a million keys, MiB", "README.zh-CN.md": "一百万个键占用的内存（MiB）"}),
    Headline("three members: without a leader after kill -9", "seconds",
             {"README.md": "seconds without a leader after a crash", "README.zh-CN.md": "leader 崩溃后的无主时间（秒）"}),
)


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def ratio(rounds: Rounds, figure: str, kind: str) -> str:
    """How many times better than etcd: the median over the rounds; empty where a figure is not above zero."""
    pairs = [(r[kind][figure], r["etcd"][figure]) for r in rounds]
    ratios = [ours / theirs if figure in HIGHER else theirs / ours for ours, theirs in pairs if ours > 0 and theirs > 0]
    if not ratios:
        return ""
    median = statistics.median(ratios)
    return f"{median:.0f}×" if median >= 10 else f"{median:.1f}×"


def times(cell: str) -> float:
    return float(cell.rstrip("×")) if cell else float("inf")


class Measurement(NamedTuple):
    """A measurement as a table shows it."""

    name: str
    etcd: str  # the release that was compared with
    rounds: str
    rows: list[list[str]]  # figure, Kvorum, etcd, ratio, and where a no-op server took part: its figure and ratio

    @staticmethod
    def of(name: str, etcd: str, rounds: Rounds) -> Measurement:
        def median(kind: str, figure: str) -> str:
            return number(statistics.median(r[kind][figure] for r in rounds))

        rows = []
        for figure in rounds[0]["kvorum"]:
            row = [figure, median("kvorum", figure), median("etcd", figure), ratio(rounds, figure, "kvorum")]
            if "nothing" in rounds[0]:
                row += [median("nothing", figure), ratio(rounds, figure, "nothing")]
            rows.append(row)
        return Measurement(name, etcd, str(len(rounds)), rows)

    def worst(self) -> float:
        return min(times(row[3]) for row in self.rows)


def read_tables(text: str) -> dict[str, Measurement]:
    """The measurements of the tables that `write_tables` made, by name."""
    found: dict[str, Measurement] = {}
    etcd = name = ""
    for line in text.splitlines():
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if cells[0] == "measurement":
            etcd = cells[4]
        elif len(cells) > 4 and not cells[0].startswith("---"):
            name = cells[0] or name
            row = cells[2:] if cells[-1] else cells[2:6]
            found.setdefault(name, Measurement(name, etcd, cells[1], [])).rows.append(row)
    return found


def tables(measurements: dict[str, Measurement]) -> str:
    """A table for each release of etcd; in it the measurement, and of a measurement the figure, with the worst ratio first."""
    texts = []
    for etcd in dict.fromkeys(measurement.etcd for measurement in measurements.values()):
        those = [measurement for measurement in measurements.values() if measurement.etcd == etcd]
        head = ["measurement", "rounds", "figure", "Kvorum", etcd, "ratio"]
        if any(len(row) > 4 for measurement in those for row in measurement.rows):
            head += ["no-op server", "its ratio"]
        lines = [head, ["---", "---:", "---", *["---:"] * (len(head) - 3)]]
        for measurement in sorted(those, key=Measurement.worst):
            first = [measurement.name, measurement.rounds]
            for row in sorted(measurement.rows, key=lambda row: times(row[3])):
                lines.append([*first, *row, *[""] * (len(head) - 2 - len(row))])
                first = ["", ""]
        texts.append("".join(f"| {' | '.join(line)} |\n" for line in lines))
    return "\n".join(texts)


def headlines(measurements: dict[str, Measurement], readme: str) -> str:
    """The table of a README."""
    etcd = ""
    lines = []
    for headline in HEADLINES:
        measurement = measurements[headline.measurement]
        etcd = etcd or measurement.etcd
        ours, theirs, better = next(row[1:4] for row in measurement.rows if row[0] == headline.figure)
        shown = [number(float(cell.replace(",", "")) / headline.divisor) for cell in (ours, theirs)]
        lines.append(f"| {headline.labels[readme]} | {shown[0]} | {shown[1]} | {better} |\n")
    return f"| | Kvorum | {etcd} | {BETTER[readme]} |\n| --- | ---: | ---: | ---: |\n" + "".join(lines)


def replaced(text: str, table: str) -> str:
    """The page with this table between its marks. REQUIRES: it has them."""
    return text[:text.index(BEGIN)] + BEGIN + table + text[text.index(END):]


def write_tables(measured: dict[str, Measurement], root: pathlib.Path = ROOT) -> None:
    """Puts the new figures into the pages; those of other measurements stay."""
    page = (root / PAGE).read_text(encoding="utf-8")
    everything = read_tables(page[page.index(BEGIN):page.index(END)]) | measured
    (root / PAGE).write_text(replaced(page, tables(everything)), encoding="utf-8")
    for readme in ("README.md", "README.zh-CN.md"):
        text = (root / readme).read_text(encoding="utf-8")
        (root / readme).write_text(replaced(text, headlines(everything, readme)), encoding="utf-8")
