"""A shadow that restarts with another role, a lost data directory, wrong data or a small disk does not harm etcd."""

import http.client
import json
import re
import shlex
import shutil
from pathlib import Path

import pytest
from shadows import SHADOW, Shadow, falsify
from storage import small_disk
from tool import run

import cluster
from cluster import wait_until

IN_PART = pytest.mark.part("etcd")
SHORT_LOG = ["--snapshot-count=5", "--snapshot-catchup-entries=5"]


def refusal(member, initial_cluster, extra=()):
    """Starts a member that must exit, and returns its error."""
    member.start(initial_cluster, "existing", extra)
    assert member.wait() == 1
    return json.loads(member.log().splitlines()[-1])["error"]


def promote(members, number):
    wait_until(lambda: members.etcdctl("member", "promote", f"{number:x}", check=False).returncode == 0, "etcd promotes the learner")


def client_urls(members, name):
    (listed,) = (listed for listed in members.members_listed() if listed.get("name") == name)
    return listed.get("clientURLs")


def test_a_shadow_starts_only_as_a_shadow(new_cluster):
    members = new_cluster(["etcd"], cluster.STABLE_LEADER).start()
    with Shadow(members, ["--role=shadow"]) as shadow:
        shadow.member.kill()
        for role in ("member", "replica"):
            assert "belongs to a shadow. Set --role shadow" in refusal(shadow.member, shadow.initial_cluster, [f"--role={role}"])
        assert client_urls(members, "trial") is None
        shadow.start()
        assert "found invalid file" not in shadow.member.log()

        peer = http.client.HTTPConnection("127.0.0.1", shadow.member.listen_port, timeout=cluster.PATIENCE)
        peer.request("POST", f"/members/promote/{shadow.id}")
        assert peer.getresponse().status == 503
        peer.close()
        assert [listed.get("isLearner") for listed in members.members_listed() if listed["name"] == "trial"] == [True]


@IN_PART
def test_a_voter_does_not_become_a_shadow(new_cluster):
    members = new_cluster(["etcd", "etcd", "kvorum"]).start()
    _, etcd, kvorum = members.members
    for voter in (etcd, kvorum):
        program = voter.program
        voter.terminate()
        voter.kind, voter.program, kind = "kvorum", cluster.KVORUM, voter.kind
        assert "this member is a voter" in refusal(voter, members.initial_cluster(), SHADOW)
        voter.kind, voter.program = kind, program
        voter.start(members.initial_cluster(), "existing")
        members.wait_ready()
    kvorum.terminate()
    shutil.rmtree(kvorum.directory)
    assert "this member is a voter" in refusal(kvorum, members.initial_cluster(), SHADOW)
    assert client_urls(members, kvorum.name) and not Path(kvorum.directory, "shadow").exists()


@IN_PART
@pytest.mark.parametrize("loss", ["wiped", "stale"])
def test_the_advice_for_lost_data_keeps_the_record(new_cluster, loss):
    members = new_cluster(["etcd"], cluster.STABLE_LEADER).start()
    with Shadow(members) as shadow:
        data, older = Path(shadow.member.directory, "member"), Path(members.folder, "older")
        shadow.member.terminate()
        shutil.copytree(data, older)
        shadow.start()
        members.any_client().put("key", "value")
        assert shadow.member.client().get("key") == "value"
        before = shadow.await_comparisons(2)
        shadow.member.terminate()
        shutil.rmtree(data)
        if loss == "stale":
            older.rename(data)

        advice = refusal(shadow.member, shadow.initial_cluster)
        assert f'delete everything in {shadow.member.directory} except the folder "shadow"' in advice
        remove, add = (shlex.split(command) for command in re.findall("`etcdctl (.*?)`", advice))
        members.etcdctl(*remove)
        for entry in Path(shadow.member.directory).iterdir():
            if entry.name != "shadow":
                shutil.rmtree(entry)
        shadow.initial_cluster = re.search('ETCD_INITIAL_CLUSTER="(.*)"', members.etcdctl(*add))[1]
        shadow.start()
        report = shadow.await_comparisons()
        assert report["passed"] and not report["promoted"]
        assert report["comparisons"] > before["comparisons"] and report["since_unix_seconds"] == before["since_unix_seconds"]


@IN_PART
@pytest.mark.etcd("3.7")
def test_a_wiped_promoted_shadow_does_not_vote(new_cluster):
    members = new_cluster(["etcd"] * 2).start()
    leader, lagging = members.members
    with Shadow(members) as shadow:
        promote(members, shadow.id)
        shadow.member.terminate()
        shadow.start()
        members.move_leader(leader)
        members.wait_ready()
        lagging.terminate()
        leader.client().put("acknowledged", "value", cluster.PATIENCE)
        leader.kill()
        shadow.member.kill()
        shutil.rmtree(shadow.member.directory)
        lagging.start(shadow.initial_cluster, "existing")
        wait_until(lambda: "starting a new election" in lagging.log().rpartition("restarting local member")[2], "etcd campaigns")
        assert "replace this shadow" in refusal(shadow.member, shadow.initial_cluster)
        leader.start(shadow.initial_cluster, "existing")
        members.wait_ready()
        assert lagging.client().get("acknowledged") == "value"


@IN_PART
@pytest.mark.etcd("3.7")
def test_a_promoted_shadow_with_a_difference_sends_no_snapshot(new_cluster):
    members = new_cluster(["etcd"] * 2).start()
    leader, lagging = members.members
    leader.client().put("key", "right-value")
    with Shadow(members, [*SHADOW, *SHORT_LOG]) as shadow:
        falsify(shadow.member)
        shadow.start()
        wait_until(lambda: shadow.metric("kvorum_shadow_differences_total"), "the shadow has recorded a difference")
        promote(members, shadow.id)
        members.move_leader(leader)
        lagging.terminate()
        for number in range(60):
            leader.client().put(f"later/{number}", "value", cluster.PATIENCE)
        leader.kill()
        shadow.member.terminate()
        shadow.member.start(shadow.initial_cluster, "existing")  # the record outlives the process
        lagging.start(shadow.initial_cluster, "existing")
        wait_until(lambda: "not sending a snapshot" in shadow.member.log(), "the shadow leads, and withholds its snapshot")
        leader.start(shadow.initial_cluster, "existing")
        members.wait_ready()
        assert [lagging.client().get(key) for key in ("key", "later/59")] == ["right-value", "value"]


@IN_PART
@pytest.mark.etcd("3.7")
def test_restarts_on_a_small_disk_cost_etcd_one_snapshot(new_cluster):
    members = new_cluster(["etcd"], [*cluster.STABLE_LEADER, *SHORT_LOG]).start()
    (etcd,) = members.members
    for number in range(40):
        etcd.client().put(f"large/{number}", cluster.noise(1_000_000), cluster.PATIENCE)
    shadow = members.add("kvorum", learner=True, flags=SHADOW, start=False)
    with small_disk(shadow, 95):
        assert "the disk has no space for the leader's snapshot" in refusal(shadow, members.initial_cluster())
        for _ in range(3):
            assert "the shadow starts once at least" in refusal(shadow, members.initial_cluster())
        assert shadow.log().count('"receiving database snapshot"') == 1
        run("mount", "-o", "remount,size=1g", shadow.directory)
        shadow.start(members.initial_cluster(), "existing")
        members.wait_ready([shadow])
        assert not Path(shadow.directory, "shadow/needed-space").exists()
