#!/usr/bin/env python3
"""Fills a member with more data than memory, and measures that member alternately with one that has 1 GB.

    bench/large.py [--gigabytes N] [--memory-gigabytes N] [--directory DIR] [--restores]

Values have 15 KiB, like the pods of Kubernetes, and each key is written twice. The directory needs space for 2.3 times
the data. The memory limit, page cache included, needs root. Prints a table of requests, and one of maintenance
operations on the large member.
"""

import argparse
import contextlib
import mmap
import os
import pathlib
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "tests/support"))

import backups
import cgroups
import etcd_tool
import report
from harness import BIN, Server, bench_command, fail, kvorum_bench

import cluster

VALUE_BYTES = 15 << 10
KEYS_IN_GIGABYTE = (1 << 30) // VALUE_BYTES
SMALL_GIGABYTES = 1
CACHED_KEYS = SMALL_GIGABYTES * KEYS_IN_GIGABYTE // 2
ROUNDS = 5
TIMEOUT_SECONDS = 1800
GET = {"workload": "get-linearizable", "connections": 16, "rate": 1000}
GETS = {"workload": "get-linearizable", "connections": 16, "streams": 8}
PAGE = {"workload": "page", "connections": 1, "streams": 1}

Figures = dict[str, float]


@contextlib.contextmanager
def limited(server: Server, gigabytes: float) -> Iterator[None]:
    """Starts the server in a new control group (version 1 or 2) each time, and stops the server on exit."""
    with contextlib.ExitStack() as ends:
        if os.geteuid() == 0:
            group = ends.enter_context(cgroups.temporary(str(server.port)))
            group.limit_memory(int(gigabytes * (1 << 30)))
            server.launcher = group.launcher()
        else:
            print("not root: memory is not limited", file=sys.stderr)
        try:
            yield
        finally:
            if server.process:
                server.stop()


def fill(server: Server, keys: int) -> Figures:
    """Writes each key twice, with no time limit."""
    load = {"keys": keys, "value_bytes": VALUE_BYTES, "connections": 16, "streams": 4}
    begin = time.monotonic()
    for _ in range(2):
        subprocess.run(bench_command(server, "fill", load), check=True, stdout=subprocess.DEVNULL)
    return {"puts a second": 2 * keys / (time.monotonic() - begin)}


def measure(server: Server, keys: int, load: dict[str, object]) -> Figures:
    """The p50 and p99 latency, and the server's CPU time per request."""
    before = server.cpu_seconds()
    figures = kvorum_bench(server, "run", keys=keys, value_bytes=VALUE_BYTES, seconds=3, **load)
    return {"p50 µs": figures["p50_us"], "p99 µs": figures["p99_us"],
            "CPU µs": (server.cpu_seconds() - before) * 1e6 / figures["requests"]}


def bare_read(server: Server, values: int, times: int) -> float:
    """CPU µs for reading as many bytes as `values` have from a random place of the database's file, without a server.

    The reads bypass the page cache, which is the cheapest way. They are a millisecond apart, as the gets are: a
    processor that has slept is slower.
    """
    path = next(pathlib.Path(server.directory).rglob("data.mdb"))
    buffer = mmap.mmap(-1, values * -(-VALUE_BYTES // 4096) * 4096)
    buffer.write(bytes(len(buffer)))
    places = [random.randrange(0, path.stat().st_size - len(buffer), 4096) for _ in range(times)]
    seconds = 0.0
    with open(os.open(path, os.O_RDONLY | os.O_DIRECT), "rb") as file:
        for place in places:
            time.sleep(0.001)
            before = time.thread_time()
            os.preadv(file.fileno(), [buffer], place)
            seconds += time.thread_time() - before
    return seconds * 1e6 / times


def watch(server: Server, _: int) -> Figures:
    printed = etcd_tool.run(server, ["watch-latency", "--put-total=2000", "--put-rate=1000"])
    return {"p99 µs": etcd_tool.figures_of(printed)["p99 µs"]}


# The order matters: the first round of a load sees the page cache that the previous load has left.
LOADS: dict[str, Callable[[Server, int], Figures]] = {
    "get, 16 × 8": lambda server, keys: measure(server, keys, GETS),
    "get at 1,000 a second": lambda server, keys: measure(server, keys, GET),
    "bare read of a value": lambda server, _: {"CPU µs": bare_read(server, 1, 1000)},
    "put at 1,000 a second": lambda server, keys: measure(server, keys, {**GET, "workload": "put"}),
    "page of 500 keys": lambda server, keys: measure(server, keys, PAGE),
    "bare read of a page": lambda server, _: {"CPU µs": bare_read(server, 500, 50)},
    "page of cached values": lambda server, _: measure(server, CACHED_KEYS, PAGE),
    "get of a cached value": lambda server, _: measure(server, CACHED_KEYS, GET),
    "watch": watch,
}


def compare(name: str, rounds: list[list[Figures]]) -> None:
    """Prints the medians of the small and the large member, and that of their ratios."""
    for figure in rounds[0][0]:
        pairs = [(small[figure], large[figure]) for small, large in rounds]
        columns = [*zip(*pairs, strict=True), [large / small for small, large in pairs if small > 0] or [0]]
        cells = [report.number(statistics.median(column)) for column in columns]
        print(f"| {name}, {figure} | {' | '.join(cells)}× |", flush=True)


def seconds_of(action: Callable[[], object]) -> float:
    begin = time.monotonic()
    action()
    return time.monotonic() - begin


def restart(server: Server) -> float:
    """Seconds from the start to the first answer, with nothing in the page cache."""
    server.process.kill()
    server.process.wait()
    backups.drop_page_cache()
    return seconds_of(server.start)


def join(server: Server, memory: float) -> Iterator[tuple[str, float]]:
    joiner = cluster.added([server], server)
    joiner.cluster_flags.append(server.cluster_flags[-1])
    joiner.kvorum_flags = server.kvorum_flags
    with limited(joiner, memory):
        yield "a second member joins, s", cluster.join(joiner, int(cluster.status(server)["raftIndex"]), TIMEOUT_SECONDS)
        own = cluster.status(joiner)["header"]["member_id"]
        while cluster.ask(server, "/v3/cluster/member/remove", {"ID": own}, timeout=30) is None:
            if joiner.process.poll() is not None:
                break
            time.sleep(1)  # until the two have a leader
    shutil.rmtree(joiner.directory)
    os.sync()  # the disk is busy freeing the deleted files


def seconds_of_command(server: Server, *arguments: str) -> float:
    command = [os.path.join(BIN, "kvorumctl"), f"--endpoints={server.target}", "--command-timeout=10m", *arguments]
    return seconds_of(lambda: subprocess.run(command, check=True, capture_output=True))


def compact(server: Server) -> Iterator[tuple[str, float]]:
    revision = cluster.status(server)["header"]["revision"]
    yield "compaction of the history, s", seconds_of_command(server, "compaction", revision, "--physical")


def save(server: Server) -> Iterator[tuple[str, float]]:
    snapshot = os.path.join(server.directory, "snapshot")
    yield "snapshot, s", seconds_of_command(server, "snapshot", "save", snapshot)
    yield "snapshot, GiB", os.path.getsize(snapshot) / (1 << 30)


def operations(server: Server, memory: float) -> Iterator[tuple[str, float]]:
    yield "start after kill -9, s", restart(server)
    yield from join(server, memory)
    yield from compact(server)
    yield from save(server)


def restores(server: Server) -> Iterator[tuple[str, float]]:
    snapshot = os.path.join(server.directory, "snapshot")
    archive = os.path.join(server.directory, "archive")
    server.cluster_flags.append(f"--archive={archive}")
    restart(server)
    yield "first copy in an archive, s", seconds_of(lambda: await_copy(archive))
    server.stop()
    shutil.rmtree(os.path.join(server.directory, "data"))
    for name, arguments in (("snapshot", ["snapshot", "restore", snapshot]), ("archive", ["restore", archive])):
        for what, figure in backups.restore(server, arguments).items():
            yield f"{name} restored, {what}", figure
        for directory in ("restored", "restored.copy"):
            shutil.rmtree(os.path.join(server.directory, directory))


def await_copy(archive: str) -> None:
    command = [os.path.join(BIN, "kvorumutl"), "list", archive]
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while "  base backup  " not in subprocess.run(command, capture_output=True, text=True, check=False).stdout:
        if time.monotonic() > deadline:
            fail("the archive got no base backup")
        time.sleep(0.2)


def show(figures: Iterator[tuple[str, float]]) -> None:
    for name, figure in figures:
        print(f"| {name} | {report.number(figure)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--gigabytes", type=int, default=30)
    parser.add_argument("--memory-gigabytes", type=float, default=4)
    parser.add_argument("--directory", help="where the data goes, instead of the system's directory for temporary files")
    parser.add_argument("--restores", action="store_true", help="also restore the snapshot, and an archive")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=options.directory) as directory, contextlib.ExitStack() as running:
        members = []
        for name, gigabytes in (("small", SMALL_GIGABYTES), ("m1", options.gigabytes)):
            server = Server("kvorum", os.path.join(BIN, "kvorum"), os.path.join(directory, name), name)
            server.cluster_flags.append(f"--quota-backend-bytes={4 * options.gigabytes << 30}")
            running.enter_context(limited(server, options.memory_gigabytes))
            members.append((server.start(), gigabytes * KEYS_IN_GIGABYTE // 2))
        print(f"| | {SMALL_GIGABYTES} GB | {options.gigabytes} GB | ratio |")
        compare("filling", [[fill(*member) for member in members]])
        # Some systems evict pages that have been unused for some minutes.
        measure(members[0][0], CACHED_KEYS, PAGE)
        for name, load in LOADS.items():
            compare(name, [[load(*member) for member in members] for _ in range(ROUNDS)])
        print()
        show(operations(server, options.memory_gigabytes))
        if options.restores:
            show(restores(server))


if __name__ == "__main__":
    main()
