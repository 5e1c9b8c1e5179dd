"""etcd's flags for corruption checks, and hash mismatches that need an operator."""

import shutil
import subprocess
from pathlib import Path

from hash_mismatch import falsify, start_as_kvorum, started_with_a_key
from storage import await_repair, ctl, file_of, small_disk

import cluster
from cluster import wait_until


def test_the_initial_check_compares_with_etcd(new_cluster):
    members = new_cluster(["etcd"] * 3, cluster.STABLE_LEADER)
    _, right, wrong = started_with_a_key(members)
    start_as_kvorum(right, "--feature-gates=InitialCorruptCheck=true")
    members.wait_ready()
    right.terminate()
    right.start()
    members.wait_ready()
    assert "finished peer corruption check" in right.log()
    falsify(wrong)
    start_as_kvorum(wrong, "--feature-gates=InitialCorruptCheck=true")
    assert wrong.wait() == 1
    assert "found data inconsistency with peers" in wrong.log()


def test_a_leader_raises_the_alarm_for_a_member_of_etcd(new_cluster):
    members = new_cluster(["etcd"] * 3, cluster.STABLE_LEADER)
    leader, _, wrong = started_with_a_key(members)
    start_as_kvorum(leader, "--corrupt-check-time=1s")
    members.wait_ready()
    members.move_leader(leader)
    wait_until(lambda: "finished peer corruption check" in leader.log(), "a check has run")
    assert "CORRUPT" not in ctl(leader, "alarm", "list").stdout
    wrong_id = wrong.id()
    falsify(wrong)
    wrong.start()
    wait_until(lambda: f"memberID:{wrong_id} alarm:CORRUPT" in ctl(leader, "alarm", "list").stdout, "the alarm is raised")


def test_a_mismatch_without_a_majority_raises_the_alarm_after_a_compaction(new_cluster):
    members = new_cluster(["etcd"] * 2, cluster.STABLE_LEADER)
    right, wrong = started_with_a_key(members)
    falsify(wrong)
    for member in (right, wrong):
        start_as_kvorum(member, "--feature-gates=CompactHashCheck=true", "--compact-hash-check-time=1s")
    members.wait_ready()
    wait_until(lambda: "finished compaction hash check" in right.log() + wrong.log(), "the leader logs each check")
    assert ctl(right, "compaction", "2").returncode == 0
    wait_until(lambda: "alarm:CORRUPT" in str(right.status().get("errors")), "the alarm is raised")


def test_outvoted_files_are_kept_until_an_operator_removes_them():
    with cluster.Cluster(["etcd"] * 3, cluster.STABLE_LEADER) as members, small_disk(members.members[2], 280):
        right, _, wrong = started_with_a_key(members)
        falsify(wrong)
        for member in members.members:
            start_as_kvorum(member, "--scrub-interval=1s")
        wait_until(lambda: "waiting for disk space" in wrong.log(), "the member waits instead of erasing its files")
        subprocess.run(["mount", "-o", "remount,size=2g", wrong.directory], check=True)
        await_repair(wrong)
        assert wrong.client().get("key") == "right-value"

        wrong.terminate()
        file_of(wrong, "backend/data.mdb").write_bytes(b"corrupt" * 10_000)
        wrong.start()
        await_repair(wrong, 2)
        assert b"wrong-value" in file_of(wrong, "backend/damaged/mismatch/data.mdb").read_bytes()
        wait_until(lambda: "files-kept" in ctl(right, "doctor").stdout, "doctor reports the files")
        for directory in list(Path(wrong.directory).glob("member/*/damaged/mismatch")):
            shutil.rmtree(directory)
        wait_until(lambda: "member-repaired" in (said := ctl(right, "doctor").stdout) and "files-kept" not in said, "the problem has gone")
