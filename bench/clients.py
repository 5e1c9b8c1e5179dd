#!/usr/bin/env python3
"""Compares the C++ client library with etcd's Go client, and with gRPC's own C++ library where that is installed, in
turns, against one member of Kvorum.

    python3 -B bench/clients.py [ROUNDS]
"""

import json
import os
import statistics
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from harness import BIN, ROOT, Server

sys.path.insert(0, os.path.join(ROOT, "tests", "support"))
import go_client

GETS = 100_000


def grpc_client(folder: str) -> str | None:
    """A program that sends gets with gRPC's C++ library, or None if Debian's libgrpc++-dev is not installed."""
    found = subprocess.run(["pkg-config", "--cflags", "--libs", "grpc++"], capture_output=True, text=True, check=False)
    if found.returncode != 0:
        return None
    program = os.path.join(folder, "client_gets_grpc")
    subprocess.run(["g++", "-std=c++23", "-O2", os.path.join(ROOT, "bench", "client_gets_grpc.cc"), "-o", program,
                    *found.stdout.split()], check=True)
    return program


def main() -> None:
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 3
    with tempfile.TemporaryDirectory() as folder:
        programs = {"this library": os.path.join(BIN, "client_gets"),
                    "clientv3": go_client.built(os.path.join(ROOT, "bench", "client_gets.go"))}
        by_grpc = grpc_client(folder)
        if by_grpc:
            programs["the gRPC library, as the existing C++ client uses it"] = by_grpc
        server = Server("kvorum", os.path.join(BIN, "kvorum"), os.path.join(folder, "member")).start()
        figures: dict[str, list[dict[str, float]]] = {name: [] for name in programs}
        try:
            for _ in range(rounds):
                for name, program in programs.items():
                    done = subprocess.run([program, server.target, str(GETS)], check=True, capture_output=True, text=True)
                    figures[name].append(json.loads(done.stdout))
        finally:
            server.stop()
    for name, rows in figures.items():
        median = {key: statistics.median(row[key] for row in rows) for key in rows[0]}
        print(f"{name}: {median['per_second']:,.0f} gets/s, {median['cpu_us']:.1f} µs of CPU each")


if __name__ == "__main__":
    main()
