"""What `status`, `doctor` and the health checks report during failures, and whether their advice works."""

import os
import re
import signal

import pytest
from calls import metric
from fleet import Fleet, wipe
from tool import alone

import cluster
from cluster import wait_until

pytestmark = pytest.mark.part("features")


def doctor_reports(fleet, text, *members):
    return wait_until(lambda: text in (said := fleet.tool(*members).run("doctor", status=None)) and said, f"doctor says {text!r}")


def test_all_say_the_same_of_a_frozen_voter():
    with Fleet() as fleet:
        fleet.boot().says("tolerates 1 failure")
        leader, (other, frozen) = fleet.leader(), fleet.followers()
        frozen.signal(signal.SIGSTOP)
        for asked in (leader, other):
            tool = fleet.tool(asked)
            wait_until(lambda tool=tool: "tolerates 0 failures" in tool.run("status"), "the status knows")
            assert re.search(rf"{frozen.name} +[│|] .* unreachable", tool.run("status"))
            assert f"{frozen.name} is unreachable" in tool.run("doctor", status=1)
            assert f"{frozen.endpoint} is unhealthy" in tool.run("endpoint", "health", "--cluster", status=1)
            shown = asked.client().call("console/members", {})
            assert shown["service"] == "works" and sorted(one["state"] for one in shown["members"]) == ["silent", "well", "well"]
            wait_until(lambda asked=asked: metric(asked, "kvorum_cluster_failure_tolerance") == 0, "the metric knows")


def test_the_advice_on_a_silent_member_works():
    with Fleet() as fleet:
        fleet.boot().says("tolerates 1 failure")
        victim = fleet.followers()[0]
        victim.kill()
        doctor_reports(fleet, "restart the member with its existing data directory")
        fleet.boot(victim).says("tolerates 1 failure")
        wipe(victim)
        doctor_reports(fleet, "start a new machine with --join")
        fleet.boot(victim).says("tolerates 1 failure; autopilot is on and has nothing to do")


def test_the_advice_on_a_lost_majority_destroys_nothing_if_the_view_was_wrong():
    with Fleet() as fleet:
        fleet.boot().says("tolerates 1 failure")
        last, *others = fleet.members
        last.client().put("k", "v")
        for member in others:
            member.kill()
        said = doctor_reports(fleet, "may have lost quorum: as seen from")
        assert "Restart the failed members with their existing data directories" in said and "remove it" not in said
        assert fleet.status()["service"] == "unknown"
        fleet.boot(*others).says("tolerates 1 failure")

        last.terminate()
        last.start(found_by=["--join", fleet.join, "--force-new-cluster"])
        assert last.wait() == 1 and "would cause split brain" in last.log()
        for member in others:
            wipe(member)
        os.remove(f"{last.directory}/member/refused-force")
        last.start(found_by=["--join", fleet.join, "--force-new-cluster"])
        fleet.boot(*others).settles()
        assert others[0].client().get("k") == "v"


def test_the_missing_are_named_where_nobody_can_log_in():
    with Fleet() as fleet:
        fleet.boot().says("tolerates 1 failure")
        last, *others = fleet.members
        ids = {one["name"]: f"{int(one['ID']):x}" for one in last.client().call("cluster/member/list", {})["members"]}
        tool = fleet.tool()
        for command in ("user add root:secret", "user grant-role root root", "auth enable"):
            tool.run(*command.split())
        others[0].kill()
        others[1].signal(signal.SIGSTOP)
        for command in (["status"], ["doctor", "--user=root:secret"]):
            def names_both(command=command):
                said = tool.run(*command, "--command-timeout=1s", "--dial-timeout=1s", status=None)
                return all(ids[one.name] in said and f"{one.endpoint} is unreachable" in said for one in others) and said

            said = wait_until(names_both, f"{command[0]} names both")
            assert "has no leader" in said and ids[last.name] not in said, said


def test_a_pause_is_shown_and_its_advice_works():
    with Fleet() as fleet:
        fleet.boot().says("autopilot is on")
        fleet.tool().run("pause")
        assert re.search(r"paused.*\n.*kvorumctl.* resume", fleet.tool().run("doctor", status=1))
        wait_until(lambda: all(metric(member, "kvorum_cluster_paused") == 1 for member in fleet.members), "the metric knows")
        fleet.tool().run("resume")
        assert "paused" not in fleet.tool().run("doctor", status=None)


def test_a_pause_that_a_member_would_ignore_is_refused():
    with cluster.Cluster(["kvorum", "kvorum", "etcd"]).start() as members:
        said = Fleet.tool(members, members.members[0]).run("pause", status=1)
        assert "m3" in said, said
        assert re.search(r"m3 .* etcd 3\.", Fleet.tool(members, members.members[0]).run("status"))


def test_no_voter_may_stop_just_after_another_has_ended():
    with Fleet() as fleet:
        fleet.boot()
        for _ in range(3):
            fleet.says("tolerates 1 failure")
            leader, (ended, other) = fleet.leader(), fleet.followers()
            ended.kill()
            assert "must not be stopped" in fleet.tool(leader).run("status", other.name, status=1)
            fleet.boot(ended)


def test_a_member_that_receives_only_heartbeats_is_not_called_healthy():
    with cluster.Cluster(["kvorum"] * 3, proxied=True).start() as members:
        leader, (other, congested) = members.leader(), members.followers()
        members.proxies.lost = {b"large entry": congested, b"/kvorum/report": leader}
        leader.client().put("large entry", "v")
        # A broken connection can lower the tolerance for a moment, before the member has lagged for long enough.
        wait_until(lambda: f"{congested.name} is lagging" in Fleet.tool(members, leader).run("status"), "the leader knows")
        assert "tolerates 0 failures" in Fleet.tool(members, leader).run("status")
        tool = Fleet.tool(members, congested)
        assert f"{congested.name} is lagging" in tool.run("status")
        assert f"{congested.name} is lagging" in tool.run("doctor", status=None)
        assert "must not be stopped" in tool.run("status", other.name, status=1)


def test_members_that_reach_only_their_clients_are_not_called_dead():
    with cluster.Cluster(["kvorum"] * 3, proxied=True).start() as members:
        tool = Fleet.tool(members, members.leader())
        members.proxies.close_port(members.followers()[0])
        said = wait_until(lambda: "unreachable for the other members" in (said := tool.run("doctor", status=None)) and said, "doctor knows")
        assert "restart the member" not in said
        for member in members.members:
            members.proxies.close_port(member)
        wait_until(lambda: "The cluster has no leader" in tool.run("status", status=None), "the status knows")
        assert "cannot reach each other" in tool.run("doctor", status=1)
        members.proxies.heal()
        wait_until(lambda: "tolerates 1 failure" in tool.run("status", status=None), "the advice works")


def test_the_status_names_an_alarm():
    with alone() as tool:
        (member,) = tool.members
        member.client().call("maintenance/alarm", {"action": "ACTIVATE", "memberID": str(member.id()), "alarm": "NOSPACE"})
        assert "the NOSPACE alarm is active" in tool.run("status")
