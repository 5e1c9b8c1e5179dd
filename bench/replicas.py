"""What replicas cost the leader: python3 bench/replicas.py, after `scripts/build release`."""

import os
import statistics
import tempfile

from harness import BIN, Server, kvorum_bench

from cluster import Cluster

RATE = 10_000
ROUNDS = 3


def measure(replicas: int) -> dict[str, float]:
    """The leader's CPU microseconds for a request, at a fixed rate."""
    with tempfile.TemporaryDirectory() as directory:
        cluster = Cluster("kvorum", os.path.join(BIN, "kvorum"), directory)
        join = "--join=" + ",".join(member.peer_url for member in cluster.members)
        cluster.members += [Server("kvorum", cluster.program, f"{directory}/r{i}", f"r{i}") for i in range(replicas)]
        for i, member in enumerate(cluster.members):
            member.cluster_flags = [join, "--role=member" if i < 3 else "--role=replica"]
        try:
            leader = cluster.start().leader()
            kvorum_bench(cluster, "fill", keys=10_000)
            figures = {}
            for workload, readers in (("put", [leader]), ("get", cluster.members[3:] or [leader])):
                cluster.target = ",".join(member.target for member in readers)
                before = leader.cpu_seconds()
                done = kvorum_bench(cluster, "run", workload=workload, connections=16, rate=RATE, seconds=3)
                figures[workload] = (leader.cpu_seconds() - before) * 1e6 / done["requests"]
            return figures
        finally:
            cluster.stop()


def main() -> None:
    rounds = [{replicas: measure(replicas) for replicas in (0, 1, 4)} for _ in range(ROUNDS)]
    for replicas in rounds[0]:
        put, get = (statistics.median(one[replicas][workload] for one in rounds) for workload in ("put", "get"))
        print(f"{replicas} replicas: {put:.1f} µs for a put at the leader, {get:.1f} µs for a get at a replica (or the leader)")


if __name__ == "__main__":
    main()
