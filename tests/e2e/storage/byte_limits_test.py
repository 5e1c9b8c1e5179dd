"""Large writes stay within the WAL's bound on disk, and within the memory budget while running and starting."""

import re
import signal
from pathlib import Path

import pytest
from calls import grpc, metric

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("features"), pytest.mark.busy]

MIB = 1 << 20
MAX_WAL_BYTES = 512_000_000
FLAGS = ["--unsafe-no-fsync", "--scrub-interval=0", "--max-request-bytes=2100000", f"--memory-budget-bytes={64 * MIB}"]


def field(number: int, data: bytes) -> bytes:
    """A protobuf field with a length of up to 2 MiB."""
    size = len(data)
    return bytes([number << 3 | 2, size & 127 | 128, size >> 7 & 127 | 128, size >> 14]) + data


def write(member: cluster.Member, megabytes: int) -> None:
    """Fills the Raft log but not the database, with transactions whose failure branch is not executed."""
    put = field(1, b"unused") + field(2, b"v" * 2_000_000)
    transaction = field(3, field(2, put))
    for _ in range(megabytes // 2):
        answer = grpc(member.client_port, "/etcdserverpb.KV/Txn", transaction)
        assert "grpc-status: 0" in answer, answer


def wal_bytes(member: cluster.Member) -> int:
    total = 0
    for path in Path(member.directory, "member/wal").iterdir():
        try:
            total += path.stat().st_size
        except FileNotFoundError:
            continue  # purged meanwhile
    return total


def peak_memory(member: cluster.Member) -> int:
    assert member.process is not None
    found = re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{member.process.pid}/status").read_text())
    assert found
    return int(found[1]) << 10


def test_the_wal_stays_within_the_space_that_the_member_asks_for(new_cluster) -> None:
    members = new_cluster(["kvorum"], flags=FLAGS)
    (member,) = members.start().members
    wait_until(lambda: metric(member, "kvorum_disk_needed_bytes"), "the member has measured its disk")
    allowed = wal_bytes(member) + metric(member, "kvorum_disk_needed_bytes")
    assert MAX_WAL_BYTES <= allowed < MAX_WAL_BYTES + MIB, allowed
    for _ in range(12):
        write(member, 50)
        assert wal_bytes(member) <= MAX_WAL_BYTES


@pytest.mark.part("ci")
def test_a_long_wal_is_replayed_within_the_budget(new_cluster) -> None:
    members = new_cluster(["kvorum"], flags=FLAGS)
    (member,) = members.start().members
    idle = peak_memory(member)
    write(member, 280)
    member.client().put("last", "value")
    member.kill()
    # With only the oldest snapshot, the replay is as long as in a directory of an earlier release.
    for snapshot in sorted(Path(member.directory, "member/snap").glob("*.snap"))[1:]:
        snapshot.unlink()
    members.start()
    assert member.client().prefix("last") == {"last": "value"}
    assert peak_memory(member) - idle < 64 * MIB, peak_memory(member) // MIB


def test_a_paused_follower_costs_the_leader_no_more_than_its_budget(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3, flags=FLAGS)
    leader = members.start().leader()
    paused = members.followers()[0]
    idle = peak_memory(leader)
    paused.signal(signal.SIGSTOP)
    write(leader, 150)
    paused.signal(signal.SIGCONT)
    leader.client().put("last", "value")
    members.check_same()
    assert peak_memory(leader) - idle < 64 * MIB, peak_memory(leader) // MIB
