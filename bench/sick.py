"""The measurements of scripts/bench for three members, one of which is unhealthy."""

import glob
import shutil
import subprocess
import time
from collections.abc import Callable

from harness import PATIENCE_SECONDS, Server, fail, kvorum_bench

from cluster import Cluster, ask, status

PUT = {"key": "aw==", "value": "dg=="}
HANG_SECONDS = 10


def wait_for(condition: Callable[[], object], what: str) -> None:
    end = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > end:
            fail(f"not in time: {what}")
        time.sleep(0.005)


def hanging_leader(cluster: Cluster, _: float) -> dict[str, float]:
    """The longest time between two puts at a follower, while the leader's syncs hang."""
    follower = cluster.followers()[0]
    hang = ["-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter=600s"]
    with subprocess.Popen(["strace", "-f", "-o", "/dev/null", *hang, "-p", str(cluster.leader().process.pid)],
                          stderr=subprocess.PIPE, text=True) as tracer:
        if tracer.stderr is None or "attached" not in tracer.stderr.readline():
            fail("strace cannot attach to the leader")
        begin = last = time.monotonic()
        longest = 0.0
        while time.monotonic() - begin < HANG_SECONDS:
            done = ask(follower, "/v3/kv/put", PUT, timeout=0.25) is not None
            longest = max(longest, time.monotonic() - last)
            if done:
                last = time.monotonic()
        tracer.kill()
    return {"seconds": longest}


def replace(cluster: Cluster, member: Server, member_id: str) -> None:
    """An operator's steps to replace a member, excluding the time to notice the failure."""
    leader = cluster.leader()
    wait_for(lambda: ask(leader, "/v3/cluster/member/remove", {"ID": member_id}), "the member is removed")
    shutil.rmtree(f"{member.directory}/data")
    wait_for(lambda: ask(leader, "/v3/cluster/member/add", {"peerURLs": [member.peer_url]}), "a member is added")
    member.cluster_flags = [*member.cluster_flags, "--initial-cluster-state=existing"]
    member.launch()


def corrupt_member(cluster: Cluster, _: float) -> dict[str, float]:
    """The time from starting a follower with a flipped bit in the WAL to that follower's first linearizable read."""
    # A new member of etcd that is more than 5,000 entries behind can spin for minutes on "too many requests".
    kvorum_bench(cluster, "fill", keys=4_000, value_bytes=6_400, connections=16, streams=16)
    member = cluster.followers()[0]
    member_id = status(member)["header"]["member_id"]
    member.stop()
    with open(max(glob.glob(f"{member.directory}/data/member/wal/*.wal")), "r+b") as log:
        content = log.read()
        middle = content.index(b"\x12", len(content.rstrip(b"\0")) // 2) + 100
        log.seek(middle)
        log.write(bytes([content[middle] ^ 1]))
    begin = time.monotonic()
    member.launch()

    def serves() -> bool:
        if member.process.poll() is not None:
            replace(cluster, member, member_id)
        return ask(member, "/v3/kv/range", {"key": PUT["key"]}, timeout=0.25) is not None

    wait_for(serves, "the damaged member serves")
    return {"seconds": time.monotonic() - begin}


MEASUREMENTS = {
    "three members: the leader's disk hangs: no writes for": hanging_leader,
    "three members: damaged member: serves again after": corrupt_member,
}
