"""Members that start with a stale or empty data directory must not cost the cluster an acknowledged write."""

import contextlib
import shutil
import signal
import tempfile

import pytest
from calls import call, request
from storage import await_repair, ctl, file_of, fill, page, restore
from tool import Tool

import cluster
from cluster import LOST, wait_until


def await_peer_port(member):
    def answers():
        with contextlib.suppress(*LOST):
            return request(member.listen_port, "GET", "/members", timeout=1)[0] == 200

    wait_until(answers, f"{member.name} responds to peers")


def test_a_member_that_has_forgotten_waits_for_the_one_with_the_write():
    for how in ("empty", "old"):
        with cluster.Cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER) as members, tempfile.TemporaryDirectory() as image:
            members.start()
            leader, (forgetful, behind) = members.leader(), members.followers()
            forgetful.terminate()
            shutil.copytree(forgetful.directory, image, dirs_exist_ok=True)
            fill(leader, 10)
            forgetful.start()
            members.wait_ready()
            behind.terminate()
            behind.start()  # a starting member requests the others' log positions
            members.wait_ready()
            call(behind, "console/members")
            behind.terminate()
            leader.client().put("k", "acknowledged")
            for member in (leader, forgetful):
                member.kill()
            shutil.rmtree(forgetful.directory)
            if how == "old":
                shutil.copytree(image, forgetful.directory)
            behind.start()
            await_peer_port(behind)
            forgetful.start(members.initial_cluster(), state="existing")
            wait_until(lambda member=forgetful: "waiting for other members before starting the repair" in member.log(), how)
            wait_until(lambda member=forgetful: "no response from" in page(member, "/health")[1], "/health says why")
            assert page(forgetful, "/livez")[0] == 200
            leader.start()
            await_repair(forgetful)
            assert [member.client().get("k") for member in members.members] == ["acknowledged"] * 3
            leader.kill()
            wait_until(forgetful.serves, "it votes again")


def test_an_empty_member_does_not_resync_from_a_voter_that_missed_a_removal(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=[*cluster.STABLE_LEADER, "--strict-reconfig-check=false"]).start()
    leader, (removed, lagging) = members.leader(), members.followers()
    learner = members.add("kvorum", learner=True)
    wait_until(learner.status, "the learner runs")
    lagging.terminate()
    leader.client().put("k", "acknowledged")
    call(leader, "cluster/member/remove", {"ID": str(removed.id())})
    removed.wait()
    applied = int(leader.status()["raftIndex"])
    wait_until(lambda: int(learner.status()["raftAppliedIndex"]) >= applied, "the learner knows of the removal")
    leader.kill()
    shutil.rmtree(leader.directory)
    lagging.start()

    def has_decided():
        # As with etcd, the start fails if the outdated member list arrives first.
        if not leader.alive():
            leader.start(",".join(f"{member.name}={member.peer_url}" for member in (leader, lagging, learner)), state="existing")
        return "latest membership change" in leader.log() or "repairing this member" in leader.log()

    wait_until(has_decided, "the empty member decides")
    assert f"--force-new-cluster on {learner.name}" in leader.log()
    for member in (leader, lagging, learner):
        member.terminate()
    learner.flags.append("--force-new-cluster")
    learner.start()
    members.wait_ready([learner])
    assert learner.client().get("k") == "acknowledged"


def test_a_member_without_its_wal_waits_for_a_voter_that_only_its_identity_file_lists(new_cluster):
    members = new_cluster(["kvorum"] * 2, flags=[*cluster.STABLE_LEADER, "--strict-reconfig-check=false"]).start()
    first, lagging = members.members
    lagging.terminate()
    image = shutil.copytree(lagging.directory, members.folder + "/image")
    lagging.start()
    members.wait_ready()
    added = members.add("kvorum")
    members.wait_ready()
    first.client().put("k", "acknowledged")
    wait_until(lambda: added.client().get("k") and added.peer_url.encode() in file_of(first, "identity").read_bytes(), "the change is stored")
    for member in members.members:
        member.kill()
    shutil.rmtree(lagging.directory)
    shutil.copytree(image, lagging.directory)
    shutil.rmtree(file_of(first, "wal"))
    lagging.start()
    first.start(members.initial_cluster(), state="existing")
    wait_until(lambda: "latest membership change" in first.log() or "repairing this member" in first.log(), "the member decides")
    assert f"no response from {added.peer_url}" in first.log()


@pytest.mark.parametrize("restarts", [False, True], ids=["running", "restarted"])
def test_an_empty_member_does_not_resync_from_a_voter_with_an_unapplied_change(new_cluster, restarts):
    """For all the empty member knows, it has committed the change, and then further writes together with the new voter."""
    members = new_cluster(["kvorum"] * 2, flags=[*cluster.STABLE_LEADER, "--strict-reconfig-check=false"], proxied=True).start()
    leader, (empty,) = members.leader(), members.followers()
    leader.client().put("k", "acknowledged")
    url = f"http://127.0.0.1:{cluster.free_port()}"
    members.proxies.lost = {url.encode(): empty}
    with pytest.raises((cluster.Refused, *LOST)):
        leader.client().call("cluster/member/add", {"peerURLs": [url]})
    empty.kill()
    members.proxies.lost = {}
    if restarts:
        leader.terminate()
        leader.start()
        await_peer_port(leader)
    shutil.rmtree(empty.directory)
    empty.start(members.initial_cluster(), state="existing")
    wait_until(lambda: "latest membership change" in empty.log() or "repairing this member" in empty.log(), "the empty member decides")
    assert "repairing this member" not in empty.log()
    for member in members.members:
        member.terminate()
    leader.start(extra=["--force-new-cluster"])
    members.wait_ready([leader])
    assert leader.client().get("k") == "acknowledged"


def test_losing_the_only_source_of_a_resync_is_reported_as_quorum_loss():
    with cluster.Cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER, proxied=True).start() as members:
        leader, (resyncing, lagging) = members.leader(), members.followers()
        leader.client().put("early", "v")
        wait_until(lambda: lagging.client().get("early"), "all members have the first write")
        members.proxies.lost = {b"second write": lagging}
        leader.client().put("second write", "v")
        resyncing.kill()
        shutil.rmtree(resyncing.directory)
        members.proxies.lost = {b"second write": leader}
        resyncing.start(members.initial_cluster(), state="existing")
        tool = Tool([lagging], members.folder)
        wait_until(lambda: "resyncing" in tool.run("status", status=None), "the resync has begun")
        leader.kill()
        members.proxies.lost = {}
        said = wait_until(lambda: "has lost quorum" in (said := tool.run("status", status=None)) and said, "status knows")
        assert f"{resyncing.name} is resyncing" in said and "force-new-cluster" in said, said
        for member in (resyncing, lagging):
            member.terminate()
        lagging.flags.append("--force-new-cluster")
        lagging.start()
        members.wait_ready([lagging])
        assert lagging.client().get("early") == "v"


def test_an_empty_member_that_is_started_as_new_says_what_to_do(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    members.start()
    member = members.followers()[0]
    keys = fill(member)
    member.kill()
    shutil.rmtree(member.directory)
    member.start(members.initial_cluster())
    assert member.wait() == 1 and "start the member with --initial-cluster-state=existing" in member.log()
    member.start(members.initial_cluster(), state="existing")
    await_repair(member)
    assert member.client().prefix("fixed/") == keys


def test_an_old_image_of_the_only_voter_names_the_other_leader(new_cluster):
    members = new_cluster(["kvorum"], flags=cluster.STABLE_LEADER)
    (first,) = members.start().members
    first.terminate()
    shutil.copytree(first.directory, members.folder + "/image")
    first.start()
    members.wait_ready()
    others = []
    for _ in range(2):
        others.append(members.add("kvorum"))
        members.wait_ready()
    first.client().put("k", "true")
    first.terminate()
    members.wait_ready(others)
    for member in others:
        member.signal(signal.SIGSTOP)
    shutil.rmtree(first.directory)
    shutil.copytree(members.folder + "/image", first.directory)
    first.start()
    members.wait_ready([first])
    fill(first)
    for member in others:
        member.signal(signal.SIGCONT)
    wait_until(lambda: "history conflict" in first.log(), "it is named")
    first.terminate()
    shutil.rmtree(first.directory)
    first.start(members.initial_cluster(), state="existing")
    members.wait_ready()
    assert first.client().get("k") == "true"


def test_an_old_image_of_the_only_voter_is_not_followed_by_its_learner(new_cluster):
    members = new_cluster(["kvorum"], flags=[*cluster.STABLE_LEADER, "--snapshot-count=10", "--snapshot-catchup-entries=5"])
    (first,) = members.start().members
    second = members.add("kvorum", learner=True)
    promote = ("member", "promote", f"{second.id():x}")
    first.terminate()
    shutil.copytree(first.directory, members.folder + "/image")
    first.start()
    wait_until(lambda: members.etcdctl(*promote, members=[first], check=False).returncode == 0, "it is promoted")
    members.wait_ready()
    second.client().put("k", "true")
    first.terminate()
    second.signal(signal.SIGSTOP)
    shutil.rmtree(first.directory)
    shutil.copytree(members.folder + "/image", first.directory)
    first.start()
    members.wait_ready([first])
    fill(first)
    first.terminate()
    first.start()
    second.signal(signal.SIGCONT)
    wait_until(lambda: "leads from a copy of the time when it was the only voter" in second.log(), "it is named")
    first.terminate()
    shutil.rmtree(first.directory)
    first.start(members.initial_cluster(), state="existing")
    members.wait_ready()
    assert first.client().get("k") == "true"


def test_a_member_among_etcds_ends_and_says_what_to_do(new_cluster):
    members = new_cluster(["etcd", "etcd", "kvorum"])
    member = members.start().members[2]
    member.kill()
    shutil.rmtree(member.directory)
    member.start(members.initial_cluster(), state="existing")
    assert member.wait() == 1 and "kvorumctl member remove" in member.log().splitlines()[-1]


def test_a_member_that_was_left_out_of_a_restore_is_ignored(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    *restored, old = members.start().members
    old.client().put("k", "saved")
    assert ctl(old, "snapshot", "save", members.folder + "/db").returncode == 0
    fill(old)
    old.terminate()
    old.start()  # a starting member requests the others' log positions
    members.wait_ready()
    for member in (old, *restored):
        member.terminate()
    for member in restored:
        shutil.rmtree(member.directory)
        restore(members, member, members.folder + "/db")
        member.start()
    members.wait_ready(restored)
    restored[0].client().put("k", "after the restore")
    old.start()
    wait_until(lambda: any("the history IDs differ" in member.log() for member in restored), "it is named")
    members.wait_ready(restored)
    assert restored[1].client().get("k") == "after the restore"
    assert not any("corrupt, missing or stale" in member.log() for member in restored)
