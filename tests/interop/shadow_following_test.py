"""A shadow follows etcd's membership, and its report passes only while the shadow applies etcd's log."""

import shutil
import signal

import pytest
from shadows import SHADOW, Production, Shadow

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("etcd"), pytest.mark.etcd("3.7")]


def listed(member: cluster.Member) -> list[object]:
    member.client().get("key")  # waits until the member has applied the log
    return [(one["ID"], one.get("name"), one["peerURLs"], one.get("clientURLs"), one.get("isLearner")) for one in member.client().members()]


def promote(members: cluster.Cluster, learner: cluster.Member) -> None:
    number = next(int(one["ID"]) for one in members.members[0].client().members() if learner.peer_url in one["peerURLs"])
    wait_until(lambda: members.etcdctl("member", "promote", f"{number:x}", members=members.members[:1], check=False).returncode == 0,
               "etcd promotes the learner")
    learner.learner = False


def test_a_stuck_shadow_does_not_pass(new_cluster: type[cluster.Cluster]) -> None:
    """etcd cannot connect to the shadow, so no snapshot arrives."""
    members = new_cluster(["etcd"], [*cluster.STABLE_LEADER, "--snapshot-count=100", "--snapshot-catchup-entries=10", "--unsafe-no-fsync"]).start()
    with Shadow(members, [*SHADOW, f"--listen-peer-urls=http://127.0.0.1:{cluster.free_port()}"]) as shadow:
        assert shadow.await_comparisons()["passed"]
        shadow.member.signal(signal.SIGSTOP)
        etcd = members.any_client()
        for number in range(1000):  # more than Raft has in flight
            etcd.put(f"key/{number}", "v" * 30_000)
        shadow.member.signal(signal.SIGCONT)
        wait_until(lambda: shadow.metric("kvorum_shadow_comparisons_skipped_total") > 1, "the shadow stops comparing")
        done = shadow.run("shadow", "report", "--command-timeout=3s")
        assert done.returncode == 1 and "NOT FOLLOWING" in done.stdout and "cannot catch up: " in done.stdout, done


def test_a_report_with_a_password_explains_a_missing_leader(new_cluster: type[cluster.Cluster]) -> None:
    members = new_cluster(cluster_class=Production).open()  # type: ignore[call-arg,attr-defined]
    with Shadow(members) as shadow:
        assert shadow.await_comparisons()["passed"]
        assert "authentication failed" in shadow.run("shadow", "report", "--user=root:wrong").stderr
        for member in members.members:
            member.kill()
        done = shadow.run("shadow", "report", "--command-timeout=3s", "--dial-timeout=3s")
        assert done.returncode == 1 and "NOT FOLLOWING" in done.stderr and "and 0 differences" in done.stderr, done
        # Without its counts, the shadow has never observed a leader.
        shadow.member.kill()
        shutil.rmtree(f"{shadow.member.directory}/shadow")
        shadow.member.start(shadow.initial_cluster, "existing")
        wait_until(lambda: "NOT FOLLOWING" in shadow.run("shadow", "report", "--command-timeout=1s", "--dial-timeout=1s").stderr, "the report explains")


def test_a_shadow_knows_a_second_learner_that_is_promoted(new_cluster: type[cluster.Cluster]) -> None:
    members = new_cluster(["etcd"], [*cluster.STABLE_LEADER, "--snapshot-count=5"]).start()
    (first,) = members.members
    first.terminate()
    first.start(extra=["--max-learners=2"])
    members.wait_ready()
    with Shadow(members) as shadow:
        second = members.add("etcd", learner=True, flags=["--max-learners=2"])
        wait_until(lambda: any(one.get("name") == second.name for one in first.client().members()), "the learner has started")
        for _ in range(40):  # each is refused, because both slots are taken
            with pytest.raises(cluster.Refused, match="too many learner"):
                first.client().call("cluster/member/add", {"peerURLs": [f"http://127.0.0.1:{cluster.free_port()}"], "isLearner": True})
        listed(shadow.member)
        shadow.member.kill()
        shadow.start()
        promote(members, second)
        for _ in range(2):
            assert listed(shadow.member) == listed(first)
            shadow.member.terminate()
            shadow.start()
        members.move_leader(second)
        members.remove(first)
        second.client().put("key", "from the new member", cluster.PATIENCE)
        assert shadow.member.client().get("key", cluster.PATIENCE) == "from the new member" and shadow.await_comparisons()["passed"]


def test_a_shadow_can_be_the_second_learner(new_cluster: type[cluster.Cluster]) -> None:
    members = new_cluster(["etcd"], cluster.STABLE_LEADER).start()
    (first,) = members.members
    first.terminate()
    first.start(extra=["--max-learners=2"])
    members.wait_ready()
    members.add("etcd", learner=True, start=False)
    with Shadow(members) as shadow:
        assert shadow.await_comparisons()["passed"] and listed(shadow.member) == listed(first)
