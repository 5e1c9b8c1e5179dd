"""What prefix quotas cost a put: python3 bench/prefix_quotas.py RELEASED_SERVER, after `scripts/build release`.

Three single members take the same load at the same time, so that a noisy machine slows all of them alike: a released server, this
build without quotas, and this build with 100 rules. Each key is covered by a rule.
"""

import concurrent.futures
import os
import statistics
import subprocess
import sys
import tempfile

from harness import BIN, Server, kvorum_bench

KEYS = 100_000
RATE = 5_000
ROUNDS = 25
# The load's keys are "bench/" and 26 digits. Each of these patterns covers a hundredth of the keys, and the last one covers the rest.
PATTERNS = [f"bench/{number:023}" for number in range(99)] + ["*/"]


def cpu_nanoseconds(server: Server) -> int:
    """Finer than Server.cpu_seconds, which counts clock ticks."""
    tasks = f"/proc/{server.process.pid}/task"
    total = 0
    for task in os.listdir(tasks):
        with open(f"{tasks}/{task}/schedstat", encoding="ascii") as figures:
            total += int(figures.read().split()[0])
    return total


def fill(server: Server) -> None:
    kvorum_bench(server.start(), "fill", keys=KEYS)


def microseconds_per_put(server: Server) -> float:
    before = cpu_nanoseconds(server)
    done = kvorum_bench(server, "run", workload="put", keys=KEYS, connections=4, streams=32, rate=RATE, seconds=2)
    return float((cpu_nanoseconds(server) - before) / 1000 / done["requests"])


def measure(programs: dict[str, str]) -> dict[str, float]:
    """Starts new processes, because the speed of a process also depends on where its memory happens to lie."""
    with tempfile.TemporaryDirectory() as directory, concurrent.futures.ThreadPoolExecutor() as pool:
        servers = [Server("kvorum", program, f"{directory}/{number}") for number, program in enumerate(programs.values())]
        try:
            list(pool.map(fill, servers))
            for pattern in PATTERNS:
                subprocess.run([os.path.join(BIN, "kvorumctl"), "--endpoints", servers[-1].target, "quota", "set", pattern, "--bytes=1GiB",
                                "--keys=200000"], stdout=subprocess.DEVNULL, check=True)
            return dict(zip(programs, pool.map(microseconds_per_put, servers), strict=True))
        finally:
            for server in servers:
                if server.process:
                    server.stop()


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    this = os.path.join(BIN, "kvorum")
    rounds = [measure({"released": sys.argv[1], "no quotas": this, "100 rules": this}) for _ in range(ROUNDS)]
    for name in rounds[0]:
        low, median, high = statistics.quantiles(one[name] / one["released"] for one in rounds)
        print(f"{name}: {statistics.median(one[name] for one in rounds):.1f} µs of CPU time for a put, "
              f"{median:.3f} times the released server's (quartiles {low:.3f} and {high:.3f})")


if __name__ == "__main__":
    main()
