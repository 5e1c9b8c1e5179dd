"""Loads from etcd's own `benchmark` tool: 64 clients over 16 connections."""

import re
import subprocess

import etcd_release
from harness import Server, fail

Figures = dict[str, float]

# Patterns for the last summary that the tool prints.
FIGURES = {"per second": (r"Requests/sec:\s+([\d.]+)", 1.0), "p50 µs": (r"50% in ([\d.e-]+) secs", 1e6),
           "p99 µs": (r"99% in ([\d.e-]+) secs", 1e6)}
PUT = ["put", "--key-size=32", "--val-size=256", "--key-space-size=100000"]


def run(server: Server, arguments: list[str]) -> str:
    tool = etcd_release.program(etcd_release.NEWEST, "benchmark")
    command = [tool, f"--endpoints={server.target}", "--conns=16", "--clients=64", "--precise", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0 or "Error distribution" in done.stdout:
        fail(f"benchmark {' '.join(arguments)} against {server.kind}: {done.stdout[-1000:]}{done.stderr[-1000:]}")
    return done.stdout


def figures_of(output: str) -> Figures:
    """The tool omits percentiles that are 0, as when an event arrives before the response to the put."""
    summary = output[output.rindex("Requests/sec:"):]
    return {name: float(found[1]) * unit if (found := re.search(pattern, summary)) else 0.0
            for name, (pattern, unit) in FIGURES.items()}


class Load:
    """A fixed number of requests of one kind, against a server with 20,000 keys."""

    def __init__(self, total: int, *arguments: str) -> None:
        self.total = total
        self.arguments = list(arguments)

    def __call__(self, server: Server, _: float) -> Figures:
        run(server, [*PUT, "--total=20000", "--sequential-keys"])
        before = server.cpu_seconds()
        output = run(server, self.arguments)
        cpu = server.cpu_seconds() - before
        return figures_of(output) | {"CPU ms per 1,000": cpu * 1e6 / self.total}


MEASUREMENTS = {
    "etcd's benchmark: put": Load(100_000, *PUT, "--total=100000"),
    "etcd's benchmark: range": Load(100_000, "range", "k", "--total=100000"),
    "etcd's benchmark: txn-mixed": Load(40_000, "txn-mixed", "--total=40000", "--key-size=32", "--val-size=256",
                                        "--key-space-size=10000", "--limit=10"),
    "etcd's benchmark: watch-latency": Load(3_000, "watch-latency", "--put-total=3000", "--put-rate=1000"),
    "etcd's benchmark: lease-keepalive": Load(100_000, "lease-keepalive", "--total=100000"),
}
