#!/usr/bin/env python3
"""Runs storms of requests against three members with limited resources, and measures the harm to a well-behaved client.

Prints a Markdown table. Progress and the first error messages of each storm go to standard error. The limits on memory
and CPU time need root and control groups. docs/internals/benchmarks.md, "Overload" describes the method.
"""

import argparse
import os
import signal
import sys

sys.dont_write_bytecode = True
ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "tests/support"))  # first, because this folder also has a cluster.py

import cgroups
import etcd_release
from resource_limits import Limits
from storms import STORMS, ClientError, Outcome, Settings, run_storms

SERVERS = {"kvorum": "Kvorum", "etcd": "etcd"}
COLUMNS = ("storm", "size", "server", "peak memory (MiB)", "client's p99 (ms)", "client's failures", "lost leases", "elections",
           "failed probes", "killed members", "storm: completed", "storm: refused", "storm: failed", "storm: received (MB)")


def row(name: str, size: int, server: str, outcome: Outcome) -> str:
    client, storm = outcome.client, outcome.storm
    figures = (outcome.peak_memory_bytes >> 20, round(client.p99_seconds * 1000), client.failed_requests, client.lost_leases,
               outcome.elections, client.failed_probes, len(outcome.deaths), storm.completed, storm.refused, storm.failed,
               storm.received_bytes // 1_000_000)
    cells = (name, f"{size:,}", SERVERS[server], *("unknown" if figure is None else f"{figure:,}" for figure in figures))
    return f"| {' | '.join(cells)} |"


def notes(outcome: Outcome) -> list[str]:
    messages = {"exited": outcome.deaths, "no recovery": [outcome.recovery_error], "client": outcome.client.failures,
                "storm refused": outcome.storm.refusals, "storm failed": outcome.storm.failures}
    return [f"    {label}: {' '.join(text.split())[:200]}" for label, texts in messages.items() for text in texts if text]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    names = [storm.name for storm in STORMS]
    limits, settings = Limits(), Settings()
    programs = os.environ.get("KVORUM_BIN") or os.path.join(ROOT, "build/release/bin")
    parser.add_argument("--storms", nargs="+", choices=names, default=names, metavar="NAME", help=f"default: {' '.join(names)}")
    parser.add_argument("--scales", nargs="+", type=int, default=[1, 10], metavar="N", help="multiples of the usual size (default: 1 10)")
    parser.add_argument("--servers", nargs="+", choices=list(SERVERS), default=list(SERVERS), help="default: both")
    parser.add_argument("--seconds", type=float, default=settings.storm_seconds, help="duration of each storm (default: %(default)s)")
    parser.add_argument("--kvorum", default=os.path.join(programs, "kvorum"), metavar="PATH", help="default: the release build")
    parser.add_argument("--etcd", metavar="PATH", help=f"default: etcd {etcd_release.NEWEST}, built from source")
    parser.add_argument("--flag", action="append", default=[], help="a further flag for all members, as in --flag=--log-level=debug")
    parser.add_argument("--data-megabytes", type=int, default=settings.data_megabytes, metavar="N", help="default: %(default)s")
    parser.add_argument("--memory-mebibytes", type=int, default=limits.memory_bytes >> 20, metavar="N", help="per member (default: %(default)s)")
    parser.add_argument("--cpus", type=float, default=limits.cpus, metavar="N", help="per member (default: %(default)s)")
    parser.add_argument("--descriptors", type=int, default=limits.descriptors, metavar="N", help="per member (default: %(default)s)")
    options = parser.parse_args()
    if options.data_megabytes < 20:
        parser.error("--data-megabytes must be at least 20, because the storms read that much")
    if min(*options.scales, options.seconds, options.memory_mebibytes, options.cpus, options.descriptors) <= 0:
        parser.error("scales, the duration and the limits must be positive")
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that members and control groups are removed
    limits = Limits(options.memory_mebibytes << 20, options.cpus, options.descriptors, cgroups.are_available())
    if not limits.uses_control_groups:
        print("Memory and CPU time are not limited: that needs root and control groups.", file=sys.stderr)
    settings = Settings(limits, options.data_megabytes, options.seconds, flags=tuple(options.flag))
    runs = [(storm, storm.usual_size * scale) for storm in STORMS if storm.name in options.storms for scale in sorted(set(options.scales))]
    rows: dict[tuple[int, int], list[str]] = {}
    try:
        for server in dict.fromkeys(options.servers):
            program = options.kvorum if server == "kvorum" else options.etcd or etcd_release.program(etcd_release.NEWEST)
            supported = [(storm, size) for storm, size in runs if server == "kvorum" or not storm.needs_v2]
            for storm, size, outcome in run_storms(server, program, settings, supported):
                line = row(storm.name, size, server, outcome)
                rows.setdefault((STORMS.index(storm), size), []).append(line)
                print(line, *notes(outcome), sep="\n", file=sys.stderr, flush=True)
    except ClientError as error:
        sys.exit(f"bench/overload.py: {error}")
    finally:
        print(f"| {' | '.join(COLUMNS)} |\n| --- | ---: | --- |{' ---: |' * (len(COLUMNS) - 3)}")
        for _, lines in sorted(rows.items()):
            print(*lines, sep="\n")


if __name__ == "__main__":
    main()
