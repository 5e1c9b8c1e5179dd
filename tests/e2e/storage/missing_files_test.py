"""Members whose snapshot files, WAL or whole data directory disappear."""

import contextlib
import os
import shutil
import signal
import subprocess
from pathlib import Path

from calls import refusal, request
from storage import await_repair, ctl, file_of, fill, page, restore

import cluster
from cluster import LOST, text64, wait_until


def test_a_missing_snapshot_file_loses_no_v2_key(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=[*cluster.STABLE_LEADER, "--enable-v2", "--snapshot-count=10"])
    sick = members.start().members[0]
    wait_until(lambda: request(sick.client_port, "PUT", "/v2/keys/k?value=v")[0] < 300, "a v2 key is written")
    fill(sick)
    sick.terminate()
    for path in Path(sick.directory, "member/snap").glob("*.snap"):
        path.unlink()
    sick.start()
    await_repair(sick)
    assert page(sick, "/v2/keys/k")[0] == 200


def test_a_single_member_needs_its_snapshot_file_only_for_v2_keys(new_cluster):
    members = new_cluster(["kvorum"], flags=["--enable-v2", "--snapshot-count=10"])
    member = members.start().members[0]
    for has_v2_key in (False, True):
        assert not has_v2_key or request(member.client_port, "PUT", "/v2/keys/k?value=v")[0] == 201
        keys = fill(member)
        wait_until(lambda: list(Path(member.directory).glob("member/snap/*.snap")), "there is a snapshot")
        member.terminate()
        members.start()
        # Without the snapshot, the log would be replayed on the wrong keys.
        assert not has_v2_key or request(member.client_port, "DELETE", "/v2/keys/k?prevValue=v")[0] == 200
        member.terminate()
        shutil.rmtree(Path(member.directory, "member/snap"))
        if has_v2_key:
            member.start()
            assert member.wait() == 1 and "--force-new-cluster" in member.log().splitlines()[-1]
        assert members.start(extra=["--force-new-cluster"] * has_v2_key).any_client().prefix("fixed/") == keys


def remove_beneath(member):
    """Removes the files of a running member. The member is paused meanwhile, so that no new file appears in a folder being emptied."""
    member.signal(signal.SIGSTOP)
    os.waitid(os.P_PID, member.process.pid, os.WSTOPPED)
    shutil.rmtree(member.directory)
    member.signal(signal.SIGCONT)


def test_a_single_member_whose_files_vanish_says_so_while_it_can_be_saved(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.start().members[0]
    keys = fill(member)
    remove_beneath(member)
    wait_until(lambda: "save a snapshot now" in page(member, "/health")[1], "it says so")
    assert [page(member, path)[0] for path in ("/readyz", "/livez", "/health?serializable=true")] == [503, 200, 200]
    for command in (["endpoint", "health"], ["doctor"]):
        result = ctl(member, *command)
        assert result.returncode != 0 and "save a snapshot now" in result.stdout, result.stdout
    assert "corrupt" in refusal(member, "kv/put", {"key": text64("k")})
    assert ctl(member, "snapshot", "save", members.folder + "/db").returncode == 0
    member.terminate()
    restore(members, member, members.folder + "/db")
    assert members.start().any_client().prefix("fixed/") == keys


def test_a_member_keeps_its_process_name_when_it_restarts_to_repair_itself(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    member = members.members[0]
    member.program = os.path.join(members.folder, "renamed")
    os.symlink(os.path.abspath(cluster.KVORUM), member.program)
    keys = fill(members.start().members[1])
    remove_beneath(member)
    wait_until(lambda: "restarting in the same process" in member.log(), "the member restarts")
    members.wait_ready()
    assert member.client().prefix("fixed/") == keys
    assert Path(f"/proc/{member.process.pid}/comm").read_text() == "renamed\n"


def test_a_single_voter_without_its_files_takes_no_write_through_a_learner(new_cluster):
    members = new_cluster(["kvorum"], flags=cluster.STABLE_LEADER)
    voter = members.start().members[0]
    replica = members.add("kvorum", learner=True)
    wait_until(replica.status, "it has joined")
    remove_beneath(voter)
    wait_until(lambda: "save a snapshot now" in page(voter, "/health")[1], "it says so")
    with contextlib.suppress(*LOST):
        assert request(replica.client_port, "PUT", "/v2/keys/k?value=v", timeout=2)[0] >= 500
    assert request(voter.client_port, "GET", "/v2/keys/k")[0] == 404


def test_a_single_member_outlives_its_snapshot_files(new_cluster):
    members = new_cluster(["kvorum"], flags=["--enable-v2", "--snapshot-count=10", "--scrub-interval=0"])
    member = members.start().members[0]
    assert request(member.client_port, "PUT", "/v2/keys/k?value=v")[0] == 201
    shutil.rmtree(Path(member.directory, "member/snap"))
    keys = fill(member)
    member.terminate()
    assert members.start().any_client().prefix("fixed/") == keys
    assert request(member.client_port, "GET", "/v2/keys/k")[0] == 200

    member.terminate()
    file_of(member, "backend/data.mdb").rename(members.folder + "/db")
    member.start()
    assert member.wait() == 1
    file_of(member, "backend/data.mdb").rename(members.folder + "/empty")
    shutil.rmtree(member.directory)
    try:
        restore(members, member, members.folder + "/empty")
    except subprocess.CalledProcessError as error:
        assert b"is an empty database" in error.stderr
    else:
        raise AssertionError("what the failed start has left passes for a backup")


def test_members_that_started_without_their_logs_go_on_when_these_are_back(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    keys = fill(members.start().members[0])
    for member in members.members:
        member.kill()
    for member in members.members:
        Path(member.directory, "member/wal").rename(member.directory + ".unmounted")
        member.start()
        wait_until(lambda member=member: "waiting for other members" in member.log(), "it waits")
    for member in members.members:
        Path(member.directory + ".unmounted").rename(Path(member.directory, "member/wal"))
    members.wait_ready()
    assert all(member.client().prefix("fixed/") == keys for member in members.members)
