"""What `status`, `doctor` and the health checks say on bad days, and whether their advice works."""

import json
import os
import re
import signal
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
from autopilot_test import Fleet, wipe
from calls import metric, request
from tool import alone

import cluster
from cluster import wait_until


def doctor_says(fleet, text, *members):
    return wait_until(lambda: text in (said := fleet.tool(*members).run("doctor", status=None)) and said, f"doctor says {text!r}")


def all_say_the_same_of_a_frozen_voter():
    with Fleet() as fleet:
        fleet.boot().says("can take 1 failure")
        leader, (other, frozen) = fleet.leader(), fleet.followers()
        frozen.signal(signal.SIGSTOP)
        for asked in (leader, other):
            tool = fleet.tool(asked)
            wait_until(lambda tool=tool: "can take no failure" in tool.run("status"), "the status knows")
            assert re.search(rf"{frozen.name} .* silent", tool.run("status"))
            assert f"{frozen.name} (http://{frozen.endpoint}) does not answer" in tool.run("doctor", status=1)
            assert f"{frozen.endpoint} is unhealthy" in tool.run("endpoint", "health", "--cluster", status=1)
            shown = asked.client().call("console/members", {})
            assert shown["service"] == "works" and sorted(one["state"] for one in shown["members"]) == ["silent", "well", "well"]
            wait_until(lambda asked=asked: metric(asked, "kvorum_cluster_failure_tolerance") == 0, "the metric knows")


def the_advice_on_a_silent_member_works():
    with Fleet() as fleet:
        fleet.boot().says("can take 1 failure")
        victim = fleet.followers()[0]
        victim.kill()
        doctor_says(fleet, "restart it with its data")
        fleet.boot(victim).says("can take 1 failure")
        wipe(victim)
        doctor_says(fleet, "start a new machine with --join")
        fleet.boot(victim).says("can take 1 failure; it runs itself, and has nothing to do")


def the_advice_on_a_lost_majority_destroys_nothing_if_the_view_was_wrong():
    with Fleet() as fleet:
        fleet.boot().says("can take 1 failure")
        last, *others = fleet.members
        last.client().put("k", "v")
        for member in others:
            member.kill()
        said = doctor_says(fleet, "is in an unknown state")
        assert "Start the members again with their data" in said and "remove it" not in said
        assert fleet.status()["service"] == "unknown"
        fleet.boot(*others).says("can take 1 failure")

        last.terminate()
        last.start(found_by=["--join", fleet.join, "--force-new-cluster"])
        assert last.wait() == 1 and "would make a second cluster" in last.log()
        for member in others:
            wipe(member)
        last.start(found_by=["--join", fleet.join, "--force-new-cluster"])
        fleet.boot(*others).settles()
        assert others[0].client().get("k") == "v"


def a_pause_is_shown_and_its_advice_works():
    with Fleet() as fleet:
        fleet.boot().says("it runs itself")
        fleet.tool().run("pause")
        assert re.search(r"paused.*\n.*kvorumctl.* resume", fleet.tool().run("doctor", status=1))
        wait_until(lambda: all(metric(member, "kvorum_cluster_paused") == 1 for member in fleet.members), "the metric knows")
        fleet.tool().run("resume")
        assert "paused" not in fleet.tool().run("doctor", status=None)


def a_pause_that_a_member_would_ignore_is_refused():
    with cluster.Cluster(["kvorum", "kvorum", "etcd"]).start() as members:
        said = Fleet.tool(members, members.members[0]).run("pause", status=1)
        assert "m3" in said, said
        assert re.search(r"m3 .* etcd 3\.", Fleet.tool(members, members.members[0]).run("status"))


def five_voters_stay_five_until_fewer_are_asked_for():
    with Fleet(5) as fleet:
        fleet.start()
        for member in fleet.members:
            member.terminate()
            fleet.boot(member)
        fleet.says("can take 2 failures; it runs itself, and has nothing to do")
        assert "demoting" not in "".join(member.log() for member in fleet.members)
        for member in fleet.members:
            member.terminate()
            member.flags.append("--voters=3")
            fleet.boot(member)
        wait_until(lambda: [role for _, role in fleet.roles()].count("standby") == 2, "two stand by")


def a_replacement_is_not_ready_before_it_votes():
    with Fleet(flags=["--promote-after=3s"]) as fleet:
        fleet.boot().says("can take 1 failure")
        victim = fleet.followers()[0]
        wipe(victim)
        fleet.boot(victim)
        wait_until(lambda: request(victim.client_port, "GET", "/readyz")[0] == 200, "it is ready")
        assert not victim.status().get("isLearner")
        standby = fleet.grow()
        wait_until(lambda: request(standby.client_port, "GET", "/readyz")[0] == 200, "a true standby is ready")
        assert standby.status()["isLearner"]


def a_standby_votes_before_a_voter_is_removed():
    with Fleet() as fleet:
        fleet.boot().grow()
        fleet.says("nothing to do")
        leader, leaving = fleet.leader(), fleet.followers()[0]
        wait_until(lambda: "removed" in fleet.tool(leader).run("member", "remove", leaving.name, status=None), "it is removed")
        members = leader.client().members()
        assert len(members) == 3 and not any(one.get("isLearner") for one in members), members
        assert leaving.wait() == 0


def a_standby_that_has_just_failed_takes_no_vote():
    with Fleet() as fleet:
        standby = fleet.boot().grow()
        fleet.says("nothing to do")
        leader, leaving = fleet.leader(), fleet.followers()[0]
        wait_until(lambda: time.time() - metric(standby, "process_start_time_seconds") > 7, "connections count as stable")
        standby.signal(signal.SIGSTOP)
        wait_until(lambda: "removed" in fleet.tool(leader).run("member", "remove", leaving.name, status=None), "it is removed")
        assert [one["name"] for one in leader.client().members() if one.get("isLearner")] == [standby.name]


def roll_back(*, is_paused):
    with alone("kvorum", "--auto-maintenance", "--quota-backend-bytes=20000000", "--unsafe-no-fsync") as tool:
        keys = 24_000 if is_paused else 20_000
        Path(tool.folder, "keys").write_text(
            "".join(json.dumps({"key": f"shop/{i:05}", "value": cluster.noise(400)}) + "\n" for i in range(keys)), encoding="ascii")
        tool.run("import", "keys")
        (member,) = tool.members
        before = member.client().revision()
        if is_paused:
            tool.run("pause")
        tool.run("del", "--prefix", "shop/")
        tool.run("rollback", "shop/", "--to", str(before), "--yes")
        assert len(member.client().prefix("shop/")) == keys


def a_rollback_keeps_the_history_that_it_reads():
    roll_back(is_paused=False)


def a_rollback_has_room_during_a_pause():
    roll_back(is_paused=True)


def retention_goes_up_to_what_is_held():
    with alone("kvorum", "--auto-compaction-retention=2s") as tool:
        (member,) = tool.members
        client = member.client()
        client.put("k", "v")
        held = client.revision()
        client.call("history/hold", {"revision": held, "key": "aw=="})
        client.put("k", "w")
        wait_until(lambda: metric(member, "etcd_debugging_mvcc_compact_revision") == held, "what is older is compacted")


def a_leader_with_other_settings_makes_room_for_the_others():
    with Fleet(flags=["--quota-backend-bytes=8000000"]) as fleet:
        odd = fleet.members[0]
        odd.flags = [*odd.flags, "--auto-maintenance=false", "--leader-priority=2"]
        fleet.boot().says("can take 1 failure")
        wait_until(lambda: fleet.leader() is odd, "it leads")
        for _ in range(62):
            odd.client().put("k", cluster.noise(100_000))
        wait_until(lambda: metric(odd, "etcd_debugging_mvcc_compact_revision") > 0, "it compacts")


if __name__ == "__main__":
    cluster.run_tests([
        all_say_the_same_of_a_frozen_voter, the_advice_on_a_silent_member_works,
        the_advice_on_a_lost_majority_destroys_nothing_if_the_view_was_wrong, a_pause_is_shown_and_its_advice_works,
        a_pause_that_a_member_would_ignore_is_refused, five_voters_stay_five_until_fewer_are_asked_for,
        a_replacement_is_not_ready_before_it_votes, a_standby_votes_before_a_voter_is_removed,
        a_standby_that_has_just_failed_takes_no_vote, a_rollback_keeps_the_history_that_it_reads,
        a_rollback_has_room_during_a_pause, retention_goes_up_to_what_is_held,
        a_leader_with_other_settings_makes_room_for_the_others])
