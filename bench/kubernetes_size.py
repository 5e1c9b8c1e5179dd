#!/usr/bin/env python3
"""Fills a member with the history of Kubernetes, without and with compression, and times maintenance operations.

The directory needs space for 3.5 times the history. The memory limit, page cache included, needs root.
"""

import argparse
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parent.parent / "tests/support"))

import backups
import kubernetes_corpus
import large
import report
from harness import BIN, Server, fail, held, release

import cluster

WRITES_IN_GIGABYTE = 190_000


def fill(server: Server, writes: int) -> Iterator[tuple[str, float]]:
    process, figures = held(server, "kubernetes", corpus=kubernetes_corpus.corpus(), writes=writes, connections=1, streams=128)
    release(process)
    yield "values, GiB", figures["value_bytes"] / 2**30
    yield "writes a second", figures["requests"] / figures["seconds"]
    yield "database, GiB", int(cluster.status(server)["dbSize"]) / 2**30


def restore(server: Server, *arguments: str) -> float:
    directory = Path(server.directory, "restored")
    command = [*server.launcher, str(Path(BIN, "kvorumutl")), *arguments, f"--data-dir={directory}", *server.kvorum_flags]
    backups.drop_page_cache()
    seconds = large.seconds_of(lambda: subprocess.run(command, check=True, capture_output=True))
    shutil.rmtree(directory)
    return seconds


def back_up(server: Server) -> Iterator[tuple[str, float]]:
    snapshot, archive = Path(server.directory, "snapshot"), Path(server.directory, "archive")
    yield from large.save(server)
    yield "its restore, s", restore(server, "snapshot", "restore", str(snapshot))
    snapshot.unlink()
    server.cluster_flags.append(f"--archive={archive}")
    large.restart(server)
    yield "full copy in an archive, s", large.seconds_of(lambda: large.await_copy(str(archive)))
    yield "that copy, GiB", sum(file.stat().st_size for file in archive.rglob("part-*")) / 2**30
    yield "restore from it, s", restore(server, "restore", str(archive))


def measure(options: argparse.Namespace, flags: list[str]) -> Iterator[tuple[str, float]]:
    with tempfile.TemporaryDirectory(dir=options.directory) as directory:
        if shutil.disk_usage(directory).free < 3.5 * options.gigabytes * 2**30:
            fail(f"{directory} has too little room")
        server = Server("kvorum", str(Path(BIN, "kvorum")), str(Path(directory, "m1")), "m1")
        server.kvorum_flags = flags
        server.cluster_flags.append(f"--quota-backend-bytes={int(4 * options.gigabytes * 2**30)}")
        with large.limited(server, options.memory_gigabytes):
            yield from fill(server.start(), int(options.gigabytes * WRITES_IN_GIGABYTE))
            yield "start after kill -9, s", large.restart(server)
            yield from large.join(server, options.memory_gigabytes)
            yield from back_up(server)
            yield from large.compact(server)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--gigabytes", type=float, default=100)
    parser.add_argument("--memory-gigabytes", type=float, default=4)
    parser.add_argument("--directory", help="where the data goes, instead of the system's directory for temporary files")
    options = parser.parse_args()
    plain, compressed = dict(measure(options, ["--compression=false"])), dict(measure(options, []))
    print("| | plain | compressed |")
    for name, figure in plain.items():
        print(f"| {name} | {report.number(figure)} | {report.number(compressed[name])} |")


if __name__ == "__main__":
    main()
