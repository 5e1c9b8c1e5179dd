"""The number of voters, the promotion of standbys, and removals that would lose quorum."""

import signal
import time

import pytest
from calls import metric, request
from fleet import Fleet, wipe

from cluster import wait_until

pytestmark = pytest.mark.part("features")


def test_five_voters_stay_five_until_fewer_are_asked_for():
    with Fleet(5) as fleet:
        fleet.start()
        for member in fleet.members:
            member.terminate()
            fleet.boot(member)
        fleet.says("tolerates 2 failures; autopilot is on and has nothing to do")
        assert "demoting" not in "".join(member.log() for member in fleet.members)
        for member in fleet.members:
            member.terminate()
            member.flags.append("--voters=3")
            fleet.boot(member)
        wait_until(lambda: [role for _, role in fleet.roles()].count("standby") == 2, "two stand by")


def test_new_machines_grow_a_single_voter_without_its_restart():
    with Fleet(1) as fleet:
        fleet.members[0].flags.append("--voters=1")
        fleet.boot()
        for _ in range(2):
            fleet.grow("--voters=0")
        fleet.says("tolerates 1 failure")


def test_a_replacement_is_not_ready_before_it_votes():
    with Fleet(flags=["--promote-after=3s"]) as fleet:
        fleet.boot().says("tolerates 1 failure")
        victim = fleet.followers()[0]
        wipe(victim)
        fleet.boot(victim)
        wait_until(lambda: request(victim.client_port, "GET", "/readyz")[0] == 200, "it is ready")
        assert not victim.status().get("isLearner")
        standby = fleet.grow()
        wait_until(lambda: request(standby.client_port, "GET", "/readyz")[0] == 200, "a true standby is ready")
        assert standby.status()["isLearner"]


def test_a_standby_votes_before_a_voter_is_removed():
    with Fleet() as fleet:
        fleet.boot().grow()
        fleet.says("nothing to do")
        leader, leaving = fleet.leader(), fleet.followers()[0]
        wait_until(lambda: "removed" in fleet.tool(leader).run("member", "remove", leaving.name, status=None), "it is removed")
        members = leader.client().members()
        assert len(members) == 3 and not any(one.get("isLearner") for one in members), members
        assert leaving.wait() == 0


def test_a_standby_that_has_just_failed_takes_no_vote():
    with Fleet() as fleet:
        standby = fleet.boot().grow()
        fleet.says("nothing to do")
        leader, leaving = fleet.leader(), fleet.followers()[0]
        wait_until(lambda: time.time() - metric(standby, "process_start_time_seconds") > 7, "connections count as stable")
        standby.signal(signal.SIGSTOP)
        wait_until(lambda: "removed" in fleet.tool(leader).run("member", "remove", leaving.name, status=None), "it is removed")
        assert [one["name"] for one in leader.client().members() if one.get("isLearner")] == [standby.name]


def test_a_removal_that_would_cost_the_majority_is_refused():
    with Fleet() as fleet:
        fleet.boot().grow()
        fleet.says("nothing to do")
        leader, (frozen, leaving, *_) = fleet.leader(), [one for one in fleet.followers() if not one.status().get("isLearner")]
        wait_until(lambda: time.time() - metric(frozen, "process_start_time_seconds") > 7, "connections count as stable")
        frozen.signal(signal.SIGSTOP)
        assert "Nothing was changed" in fleet.tool(leader).run("member", "remove", leaving.name, status=1)
        leader.client().put("k", "v")
        assert len(leader.client().members()) == 4
