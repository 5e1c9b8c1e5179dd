"""Stores all benchmark results in docs/internals/benchmarks.csv, and generates the tables in docs/internals/benchmarks.md and the READMEs from it."""

import csv
import pathlib
import statistics
from typing import NamedTuple

import heat_map
import latency_plot

ROOT = pathlib.Path(__file__).resolve().parent.parent
DATA, PLOT, HEAT_MAP = "docs/internals/benchmarks.csv", "docs/internals/latency.svg", "docs/internals/matrix.svg"
PAGE, README, CHINESE_README = "docs/internals/benchmarks.md", "README.md", "README.zh-CN.md"
BEGIN, END = "<!-- bench begin -->\n", "<!-- bench end -->"
COLUMNS = ("measurement", "figure", "Kvorum", "etcd", "ratio", "no-op server", "release of etcd", "rounds", "range of the ratio")

# Higher is better for a figure whose name contains one of these.
HIGHER = ("per second", "share of")

Rounds = list[dict[str, dict[str, float]]]  # of each round: {server: {figure: number}}


class Headline(NamedTuple):
    """A row of the table in docs/internals/benchmarks.md. Rows with a Chinese label also appear in both READMEs."""

    measurement: str
    figure: str
    divisor: int
    label: str
    chinese_label: str = ""


CPU, DISK = "CPU ms per 1,000", "disk bytes per write"
AT_150, AT_1000 = "Kubernetes at 150 writes a second", "Kubernetes at 1,000 writes a second"
FULL_SPEED, HISTORY = "Kubernetes at full speed", "Kubernetes' history"
EQUAL_LOAD, PLAIN_HISTORY = "Kubernetes at equal load", "uncompressed: history"
OWN_CORES = "Kubernetes' lists, a core each"
API_SERVER = "one member under a real kube-apiserver"
RECOVERY = "recovery of Kubernetes' data"
HEADLINES = (
    Headline("three members: get, linearizable, on any, 16 × 8", "per second", 1, "256-byte values: linearizable reads per second"),
    Headline("three members: put, 16 × 8", "per second", 1, "256-byte values: writes per second", "256 字节的值：每秒写入次数"),
    Headline("three members: put, 1 × 1", "p50 µs", 1000, "256-byte values: median write latency with one client (ms)"),
    Headline("1 M keys (32 + 256 bytes)", "MiB", 1, "256-byte values: memory of a single member with a million keys (MiB)"),
    Headline(FULL_SPEED, "per second", 1, "Kubernetes, maximum load: writes per second", "Kubernetes，满负载：每秒写入次数"),
    Headline(EQUAL_LOAD, "MiB", 1, "Kubernetes, 500 writes/s: memory per member (MiB)",
             "Kubernetes，每秒 500 次写入：每个成员的内存（MiB）"),
    Headline(EQUAL_LOAD, "new member's seconds", 1, "Kubernetes, 500 writes/s: time for a new member to catch up (s)"),
    Headline(AT_1000, "p99 µs", 1000, "Kubernetes, 1,000 writes/s: p99 write latency (ms)"),
    Headline(AT_1000, "p50 µs", 1000, "Kubernetes, 1,000 writes/s: median write latency (ms)",
             "Kubernetes，每秒 1,000 次写入：写入延迟中位数（毫秒）"),
    Headline(AT_1000, CPU, 1, "Kubernetes, 1,000 writes/s: CPU time per write, all members (µs)",
             "Kubernetes，每秒 1,000 次写入：每次写入在所有成员上的 CPU 时间（微秒）"),
    Headline(AT_1000, DISK, 1024, "Kubernetes, 1,000 writes/s: data written to each member's disk per write (KiB)"),
    Headline(f"{AT_1000}, encrypted", CPU, 1,
             "Kubernetes, 1,000 writes/s of encrypted values: CPU time per write, all members (µs)"),
    Headline(f"{AT_1000}, encrypted", DISK, 1024,
             "Kubernetes, 1,000 writes/s of encrypted values: data written to each member's disk per write (KiB)",
             "Kubernetes，每秒 1,000 次加密值写入：每次写入在每个成员上的磁盘写入量（KiB）"),
    Headline(f"{AT_1000}, without prev_kv", CPU, 1,
             "Kubernetes, 1,000 writes/s without `prev_kv`: CPU time per write, all members (µs)"),
    Headline(AT_150, "p99 µs", 1000, "Kubernetes, 150 writes/s: p99 write latency (ms)"),
    Headline(AT_150, CPU, 1, "Kubernetes, 150 writes/s: CPU time per write, all members (µs)"),
    Headline(AT_150, DISK, 1024, "Kubernetes, 150 writes/s: data written to each member's disk per write (KiB)"),
    Headline(f"{AT_150}, encrypted", DISK, 1024,
             "Kubernetes, 150 writes/s of encrypted values: data written to each member's disk per write (KiB)"),
    Headline(HISTORY, "paged list µs", 1000, "Kubernetes: paginated list of 3,000 pods (ms)"),
    Headline(HISTORY, "streamed list µs", 1000, "Kubernetes: streamed list of 3,000 pods (ms)", "Kubernetes：流式列出 3,000 个 Pod（毫秒）"),
    Headline(OWN_CORES, "paged list µs", 1000, "Kubernetes, a core each for members and client: paginated list of 3,000 pods (ms)",
             "Kubernetes，成员与客户端各用一个核心：分页列出 3,000 个 Pod（毫秒）"),
    Headline(OWN_CORES, "streamed list µs", 1000, "Kubernetes, a core each for members and client: streamed list of 3,000 pods (ms)",
             "Kubernetes，成员与客户端各用一个核心：流式列出 3,000 个 Pod（毫秒）"),
    Headline(HISTORY, "database MiB", 1, "Kubernetes: database size with full history (MiB)"),
    Headline(HISTORY, "MiB in use after a compaction", 1, "Kubernetes: database size in use after compaction (MiB)"),
    Headline(HISTORY, "peer bytes per write", 1024, "Kubernetes: peer traffic per write (KiB)"),
    Headline(RECOVERY, "seconds", 1, "Kubernetes, one member: snapshot to first read (s)", "Kubernetes，单个成员：从快照恢复到首次读取（秒）"),
    Headline(RECOVERY, "CPU seconds", 1, "Kubernetes, one member: snapshot to first read, CPU time (s)"),
    Headline(RECOVERY, "seconds, with history", 1, "Kubernetes, one member: snapshot to first read, keeping the history (s)"),
    Headline(RECOVERY, "CPU seconds, with history", 1, "Kubernetes, one member: snapshot to first read, keeping the history, CPU time (s)",
             "Kubernetes，单个成员：从快照恢复到首次读取并保留历史，CPU 时间（秒）"),
    Headline("recovery of 1 M keys", "CPU seconds", 1, "A million 256-byte values, one member: snapshot to first read, CPU time (s)"),
    Headline(API_SERVER, CPU, 1, "One member under a real kube-apiserver: CPU time per request (µs)"),
    Headline(API_SERVER, "database MiB", 1, "One member under a real kube-apiserver: database size (MiB)"),
    Headline("uncompressed: at full speed", "per second", 1, "`--compression=false`, maximum load: writes per second"),
    Headline(PLAIN_HISTORY, "paged list µs", 1000, "`--compression=false`: paginated list of 3,000 pods (ms)"),
    Headline(PLAIN_HISTORY, "streamed list µs", 1000, "`--compression=false`: streamed list of 3,000 pods (ms)"),
    Headline(PLAIN_HISTORY, "database MiB", 1, "`--compression=false`: database size with full history (MiB)"),
)


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def ratio(figure: str, ours: float, theirs: float) -> str:
    """How many times better than etcd; empty where a figure is not above zero."""
    if ours <= 0 or theirs <= 0:
        return ""
    return heat_map.format_ratio(ours / theirs if any(word in figure for word in HIGHER) else theirs / ours)


class Row(NamedTuple):
    """A line of the file, in the order of COLUMNS."""

    measurement: str
    figure: str
    ours: str
    theirs: str
    ratio: str
    nothing: str
    etcd: str
    rounds: str
    ratio_range: str = ""


def rows_of(measurement: str, etcd: str, rounds: Rounds) -> list[Row]:
    """The medians of a measurement's figures."""
    def median(kind: str, figure: str) -> str:
        return number(statistics.median(one[kind][figure] for one in rounds)).replace(",", "") if kind in rounds[0] else ""

    rows = []
    for figure in rounds[0]["kvorum"]:
        ours, theirs = median("kvorum", figure), median("etcd", figure)
        ratios = sorted(filter(None, (ratio(figure, one["kvorum"][figure], one["etcd"][figure]) for one in rounds)), key=float)
        rows.append(Row(measurement, figure, ours, theirs, ratio(figure, float(ours), float(theirs)), median("nothing", figure), etcd,
                        str(len(rounds)), f"{ratios[0]} to {ratios[-1]}" if len(ratios) > 1 else ""))
    return rows


def read_rows(root: pathlib.Path = ROOT) -> list[Row]:
    with (root / DATA).open(encoding="utf-8", newline="") as file:
        return [Row(*cells) for cells in list(csv.reader(file))[1:]]


def table(rows: list[Row]) -> str:
    """For a terminal."""
    lines = [COLUMNS, *rows]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    return "".join("  ".join(map(str.ljust, line, widths)).rstrip() + "\n" for line in lines)


def headlines(rows: list[Row], page: str) -> str:
    """The table of a page. Each ratio is that of the two numbers as they are shown."""
    by_name = {(row.measurement, row.figure): row for row in rows}
    releases, lines = set(), []
    for headline in HEADLINES:
        if page != PAGE and not headline.chinese_label:
            continue
        row = by_name[headline.measurement, headline.figure]
        releases.add(row.etcd)
        shown = [number(float(cell) / headline.divisor) for cell in (row.ours, row.theirs)]
        times = ratio(row.figure, *(float(cell.replace(",", "")) for cell in shown))
        label = headline.chinese_label if page == CHINESE_README else headline.label
        lines.append(f"| {label} | {' | '.join(shown)} | {times}× | {row.ratio_range.replace(' to ', '–')} |\n")
    first, last = ("指标", "倍数 | 范围") if page == CHINESE_README else ("measurement", "ratio | range")
    return f"| {first} | Kvorum | etcd {', '.join(sorted(releases))} | {last} |\n| --- | ---: | ---: | ---: | ---: |\n" + "".join(lines)


def write(measured: list[Row], root: pathlib.Path = ROOT) -> None:
    """Puts the new figures into the file and the pages; those of other measurements stay."""
    names = {row.measurement for row in measured}
    rows = sorted([row for row in read_rows(root) if row.measurement not in names] + measured, key=lambda row: row.measurement)
    with (root / DATA).open("w", encoding="utf-8", newline="") as file:
        csv.writer(file, lineterminator="\n").writerows([COLUMNS, *rows])
    figures = {(row.measurement, row.figure): (float(row.ours), float(row.theirs)) for row in rows}
    (root / PLOT).write_text(latency_plot.draw(figures), encoding="utf-8")
    (root / HEAT_MAP).write_text(heat_map.draw(figures), encoding="utf-8")
    for page in (PAGE, README, CHINESE_README):
        text = (root / page).read_text(encoding="utf-8")
        (root / page).write_text(text[:text.index(BEGIN)] + BEGIN + headlines(rows, page) + text[text.index(END):], encoding="utf-8")
