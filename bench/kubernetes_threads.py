#!/usr/bin/env python3
"""Prints how much CPU each thread of the leader takes for one write of Kubernetes: docs/benchmarks.md, "On more cores"."""

from __future__ import annotations

import collections
import re
import struct
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parent.parent / "tests/support"))

import kubernetes_corpus
import kubernetes_load
import report
from harness import BIN, Server

WRITES = 50_000


def thread_seconds(member: Server) -> dict[str, float]:
    """By name. Threads that share one job count together."""
    seconds: dict[str, float] = collections.defaultdict(float)
    for task in Path(f"/proc/{member.process.pid}/task").iterdir():
        name = re.sub(r"-?\d*\n", "", (task / "comm").read_text(encoding="ascii"))
        seconds[name] += int((task / "schedstat").read_text(encoding="ascii").split()[0]) / 1e9
    return seconds


def only_leases(corpus: bytes) -> bytes:
    kept, begin = [], 0
    while begin < len(corpus):
        value = begin + 4 + struct.unpack_from("<I", corpus, begin)[0]
        end = value + 4 + struct.unpack_from("<I", corpus, value)[0]
        if corpus.startswith(b"/registry/leases/", begin + 4):
            kept.append(corpus[begin:end])
        begin = end
    return b"".join(kept)


def microseconds(corpus: bytes) -> dict[str, float]:
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "corpus").write_bytes(corpus)
        three = kubernetes_load.compressing_cluster("kvorum", str(Path(BIN, "kvorum")), directory).start()
        try:
            leader = three.leader()
            before = thread_seconds(leader)
            with kubernetes_load.api_servers(three, Path(directory, "corpus"), writes=WRITES):
                time.sleep(kubernetes_load.SETTLE_SECONDS)
                return {name: (seconds - before[name]) * 1e6 / WRITES for name, seconds in thread_seconds(leader).items()}
        finally:
            three.stop()


def main() -> None:
    corpus = Path(kubernetes_corpus.corpus()).read_bytes()
    leases, everything = microseconds(only_leases(corpus)), microseconds(corpus)
    print("| thread | µs for a lease of a node | µs for any object |")
    for name in sorted((name for name, spent in everything.items() if spent >= 1), key=everything.__getitem__, reverse=True):
        print(f"| {name} | {report.number(leases.get(name, 0))} | {report.number(everything[name])} |")


if __name__ == "__main__":
    main()
