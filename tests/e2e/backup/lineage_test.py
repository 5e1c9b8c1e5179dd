"""After a recovery, no write is forgotten and no client is misled."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import etcd_release
import pytest
from archives import (
    QUICK,
    archiving,
    await_base_backup,
    fall_behind_archive,
    fill,
    run,
    start,
)
from calls import metric, request
from fleet import logs
from grpc_proxy import GrpcProxy
from histories import FORCE
from storage import ctl, restore_all
from tool import Process

import cluster
from cluster import wait_until

FAR_AHEAD = 10**9
ABOVE_ALL_REVISIONS = 2**63 - 2


def advised(member):
    """The flag that the refusal of a start advises."""
    assert member.wait() == 1
    return re.findall(r"--abandon-revision=\d+", member.log())[-1]


def go_back(members, keeps_current=False):
    """Leaves the only member stopped, on a copy that lacks archived writes. Returns the last revision."""
    (member,) = members.start().members
    fill(member, "old", 1)
    member.terminate()
    shutil.copytree(member.directory, f"{members.folder}/stale")
    start(member)
    revision = fill(member, "new", 3)
    member.terminate()
    if keeps_current:
        shutil.copytree(member.directory, f"{members.folder}/current")
    shutil.rmtree(member.directory)
    shutil.copytree(f"{members.folder}/stale", member.directory)
    return revision


def files_in(directory):
    return {path.relative_to(directory): path.read_bytes() for path in Path(directory).rglob("*") if path.is_file()}


def v2_status(member, method="GET", query=""):
    return request(member.client_port, method, f"/v2/keys/k{query}")[0]


def test_a_stale_sole_voter_changes_nothing_until_the_writes_are_given_up():
    with archiving(1) as (members, _):
        revision = go_back(members)
        (member,) = members.members
        member.start()
        flag = advised(member)
        assert flag == f"--abandon-revision={revision}"
        assert files_in(member.directory) == files_in(f"{members.folder}/stale")

        start(member, flag)
        assert (member.client().get("old0"), member.client().get("new0")) == ("old", None)
        raised = fill(member, "after", 1)
        assert raised > FAR_AHEAD
        assert metric(member, "kvorum_archive_ahead_revision") == 0
        member.terminate()
        start(member, flag)
        assert member.client().revision() == raised

        # The flag that was left over gives up no later writes.
        member.terminate()
        shutil.rmtree(member.directory)
        os.rename(f"{members.folder}/stale", member.directory)
        member.start(extra=[flag])
        assert advised(member) == f"--abandon-revision={raised}"


def test_a_stale_member_is_refused_under_a_new_address_too():
    with archiving(1) as (members, _):
        revision = go_back(members)
        (member,) = members.members
        member.client_port = cluster.free_port()
        member.start()
        assert advised(member) == f"--abandon-revision={revision}"


def test_a_flag_that_has_ended_a_late_report_gives_up_no_later_writes():
    with archiving(1) as (members, _):
        (member,) = members.start().members
        flag = f"--abandon-revision={fall_behind_archive(member, 20)}"
        wait_until(lambda: metric(member, "kvorum_archive_ahead_revision"), "the member reports the writes")
        member.terminate()
        member.flags.append(flag)
        go_back(members)
        member.start()
        assert advised(member) != flag


def test_a_directory_that_was_once_current_is_refused_the_second_time():
    with archiving(1) as (members, _):
        (member,) = members.start().members
        fill(member, "old", 1)
        member.terminate()
        image = shutil.copytree(member.directory, f"{members.folder}/image")
        for writes in (0, 3):
            start(member)
            revision = fill(member, "new", writes)
            member.terminate()
            shutil.rmtree(member.directory)
            shutil.copytree(image, member.directory)
        member.start()
        assert advised(member) == f"--abandon-revision={revision}"


def test_a_return_to_the_abandoned_data_is_reported():
    with archiving(1) as (members, place):
        revision = go_back(members, keeps_current=True)
        (member,) = members.members
        start(member, f"--abandon-revision={revision}")
        raised = fill(member, "after", 1)
        member.terminate()
        shutil.rmtree(member.directory)
        os.rename(f"{members.folder}/current", member.directory)
        start(member)
        wait_until(lambda: metric(member, "kvorum_archive_ahead_revision") == raised, "the member reports the writes")
        member.terminate()
        assert "lacks acknowledged writes" in run("kvorumutl", "restore", place, "--data-dir", f"{members.folder}/new", status=1)


def force_and_go_back(members, writes, at_new_address=False):
    """Forces the leader, and leaves all members stopped, on their data from before. Returns that member and its last revision."""
    survivor = await_base_backup(members.start().leader())
    fill(survivor, "old", 1)
    members.check_same()
    for member in members.members:
        member.terminate()
    image, port = shutil.copytree(survivor.directory, f"{members.folder}/image"), survivor.client_port
    survivor.client_port = cluster.free_port() if at_new_address else port
    start(survivor, FORCE)
    await_base_backup(survivor)
    revision = fill(survivor, "new", writes)
    survivor.kill()
    survivor.client_port = port
    shutil.rmtree(survivor.directory)
    os.rename(image, survivor.directory)
    return survivor, revision


def test_a_second_forced_start_of_the_same_data_is_refused():
    with archiving(3) as (members, _):
        survivor, revision = force_and_go_back(members, writes=1)
        survivor.start(extra=[FORCE])
        assert advised(survivor) == f"--abandon-revision={revision}"


def test_a_forced_start_without_writes_can_be_repeated():
    with archiving(3) as (members, _):
        survivor, revision = force_and_go_back(members, writes=0)
        start(survivor, FORCE)
        assert fill(survivor, "after", 1) > revision
        assert metric(survivor, "kvorum_archive_ahead_revision") == 0


def test_old_members_report_the_writes_of_a_survivor_at_another_address():
    with archiving(3, QUICK) as (members, _):
        _, revision = force_and_go_back(members, writes=1, at_new_address=True)
        members.start()
        wait_until(lambda: metric(members.leader(), "kvorum_archive_ahead_revision") == revision, "the leader reports the writes")


def test_a_forced_restore_with_the_same_ids_is_a_decision():
    with archiving(1) as (members, _):
        go_back(members)
        (member,) = members.members
        shutil.rmtree(member.directory)
        run("kvorumutl", "restore", f"{members.folder}/stale", "--keep-ids", "--data-dir", member.directory, "--name", member.name,
            "--initial-cluster", members.initial_cluster(), "--initial-advertise-peer-urls", member.peer_url)
        start(member, FORCE)
        fill(member, "after", 1)
        assert metric(member, "kvorum_archive_ahead_revision") == 0


def test_the_advised_restore_keeps_the_writes():
    with archiving(1) as (members, place):
        go_back(members)
        (member,) = members.members
        member.start()
        assert advised(member) and f"restore the cluster from the archive {place}" in member.log()
        shutil.rmtree(member.directory)
        run("kvorumutl", "restore", place, "--data-dir", member.directory, "--name", member.name, "--initial-cluster", members.initial_cluster(),
            "--initial-advertise-peer-urls", member.peer_url)
        start(member)
        assert member.client().get("new2") == "new"


def test_a_survivor_that_lagged_is_forced_only_on_purpose():
    with archiving(3) as (members, _):
        leader = await_base_backup(members.start().leader())
        behind = members.followers()[0]
        members.check_same()
        behind.terminate()
        seen = fill(leader, "lost", 3)
        for member in members.members:
            member.kill()
        behind.start(extra=[FORCE])
        flag = advised(behind)
        behind.start(extra=[FORCE])  # as a supervisor does
        logs(behind, "ignoring force-new-cluster, because the archive has acknowledged writes")
        behind.kill()
        start(behind, FORCE, flag)
        assert behind.client().revision() > seen + FAR_AHEAD


def test_a_copy_that_has_written_to_the_archive_does_not_stop_the_original():
    with archiving(1) as (members, place):
        original = members.start().members[0]
        fill(original, "both", 1)
        original.terminate()
        copy = members.new_member("kvorum", flags=[f"--archive={place}", FORCE])
        shutil.copytree(original.directory, copy.directory)
        start(copy)
        fill(copy, "copy", 3)
        start(original)
        fill(original, "original", 1)
        original.terminate()
        fill(copy, "more", 10)
        start(original)
        assert original.client().get("original0") == "original"


def test_an_archive_that_hangs_does_not_keep_a_member_from_starting():
    with archiving(1) as (members, place):
        go_back(members)
        (member,) = members.members
        (head,) = Path(place).rglob("head")
        head.unlink()
        os.mkfifo(head)
        start(member)
        assert "without knowing whether the archive has later writes" in member.log()


def test_the_guides_copy_of_the_member_folder_can_be_read(new_cluster):
    members = new_cluster(["kvorum"]).start()
    (member,) = members.members
    first, _ = (member.client().put("k", value) for value in ("first", "second"))
    member.terminate()
    copy = shutil.copytree(Path(member.directory, "member"), f"{members.folder}/kvorum-old")
    assert run("kvorumutl", "get", copy, "k", f"--to-revision={first}").endswith("first")


@pytest.mark.etcd("3.7")
def test_members_that_were_restored_twice_agree_with_each_other_and_with_a_new_etcd(new_cluster):
    members = new_cluster(["kvorum"] * 3, cluster.STABLE_LEADER).start()
    snapshot = f"{members.folder}/backup.db"
    members.leader().client().put("k", "kept")
    assert ctl(members.leader(), "snapshot", "save", snapshot, *cluster.LONG_TIMEOUTS).returncode == 0
    seen = 0
    for _ in range(2):
        restore_all(members, snapshot)
        assert members.leader().client().revision() > seen
        members.check_same()
        seen = members.leader().client().put("k", "lost")
    members.members[0].kill()
    members.members[0].start()
    members.wait_ready()
    members.add("etcd")
    members.wait_ready()
    members.check_same()


@pytest.mark.etcd("3.7")
@pytest.mark.parametrize("proxy_kind", [None, "kvorum", "etcd"], ids=["foreign_watch", "foreign_watch_through_the_proxy", "foreign_watch_through_etcds_proxy"])
def test_a_watch_from_another_lineage_is_told_to_read_again(new_cluster, proxy_kind):
    members = new_cluster(["kvorum"]).start()
    (member,) = members.members

    def check(endpoint):
        def watch(revision, key="k"):
            return ["etcdctl", "watch", key, f"--rev={revision}", f"--endpoints={endpoint}"]

        with Process(watch(ABOVE_ALL_REVISIONS), members.folder) as above, Process(watch(member.client().revision() + 2), members.folder) as near:
            # etcd's proxy never asks the cluster about a key that the proxy watches already.
            key = "other" if proxy_kind == "etcd" else "k"
            told = subprocess.run(watch(FAR_AHEAD, key), capture_output=True, text=True, timeout=cluster.PATIENCE, check=False)
            assert "compacted" in told.stderr, told
            wait_until(lambda: member.client().put("k", "event") and "event" in near.output(), "the other watch goes on")
            assert above.process.poll() is None

    if proxy_kind is None:
        check(member.endpoint)
        return
    with GrpcProxy(proxy_kind, members.endpoints()) as proxy:
        check(proxy.endpoint)


@pytest.mark.needs("etcdutl_3.7")
def test_a_member_says_that_etcds_restore_has_dropped_the_v2_keys(new_cluster):
    members = new_cluster(["kvorum"]).start()
    (member,) = members.members
    assert v2_status(member, "PUT", "?value=v") == 201
    snapshot = f"{members.folder}/backup.db"
    assert ctl(member, "snapshot", "save", snapshot, *cluster.LONG_TIMEOUTS).returncode == 0
    member.kill()
    shutil.rmtree(member.directory)
    subprocess.run([etcd_release.program("3.7", "etcdutl"), "snapshot", "restore", snapshot, "--name", member.name, "--data-dir", member.directory,
                    "--initial-cluster", members.initial_cluster(), "--initial-advertise-peer-urls", member.peer_url], check=True, capture_output=True)
    start(member)
    assert "the v2 keys of the snapshot's cluster are gone" in member.log()
    assert v2_status(member, "PUT", "?value=v") == 201


@pytest.mark.etcd("3.7")
def test_a_member_whose_data_came_from_etcd_refuses_v2_requests(new_cluster):
    members = new_cluster(["kvorum"] * 3, cluster.STABLE_LEADER).start()
    intact, behind = members.leader(), members.followers()[0]
    assert v2_status(intact, "PUT", "?value=v") == 201
    etcd = members.add("etcd", flags=["--snapshot-count=10", "--snapshot-catchup-entries=5"])
    members.wait_ready()
    members.move_leader(etcd)
    behind.kill()
    for number in range(200):
        etcd.client().put("k", str(number))
    for _ in range(2):
        behind.start()
        members.wait_ready()
        status, body = request(behind.client_port, "GET", "/v2/keys/k")
        assert (status, v2_status(intact)) == (503, 200)
        assert "lacks the cluster's v2 keys" in json.loads(body)["message"]
        behind.kill()
    for member in members.members:
        member.kill()
    start(behind, FORCE)
    assert "v2 keys are gone" in behind.log() and v2_status(behind) == 404
