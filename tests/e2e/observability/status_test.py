"""What `status`, `doctor` and the health checks say on bad days, and whether their advice works."""

import json
import os
import re
import signal
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "support"))
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "autopilot"))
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


def the_missing_are_named_where_nobody_can_log_in():
    with Fleet() as fleet:
        fleet.boot().says("can take 1 failure")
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
                return all(ids[one.name] in said and f"{one.endpoint} tells nothing" in said for one in others) and said

            said = wait_until(names_both, f"{command[0]} names both")
            assert "has no leader" in said and ids[last.name] not in said, said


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


def a_removal_that_would_cost_the_majority_is_refused():
    with Fleet() as fleet:
        fleet.boot().grow()
        fleet.says("nothing to do")
        leader, (frozen, leaving, *_) = fleet.leader(), [one for one in fleet.followers() if not one.status().get("isLearner")]
        wait_until(lambda: time.time() - metric(frozen, "process_start_time_seconds") > 7, "connections count as stable")
        frozen.signal(signal.SIGSTOP)
        assert "Nothing was changed" in fleet.tool(leader).run("member", "remove", leaving.name, status=1)
        leader.client().put("k", "v")
        assert len(leader.client().members()) == 4


def no_voter_may_stop_just_after_another_has_ended():
    with Fleet() as fleet:
        fleet.boot()
        for _ in range(3):
            fleet.says("can take 1 failure")
            leader, (ended, other) = fleet.leader(), fleet.followers()
            ended.kill()
            assert "must not be stopped" in fleet.tool(leader).run("status", other.name, status=1)
            fleet.boot(ended)


def members_that_reach_only_their_clients_are_not_called_dead():
    with cluster.Cluster(["kvorum"] * 3, proxied=True).start() as members:
        tool = Fleet.tool(members, members.leader())
        members.proxies.close_port(members.followers()[0])
        said = wait_until(lambda: "not the other members" in (said := tool.run("doctor", status=None)) and said, "doctor knows")
        assert "restart it" not in said
        for member in members.members:
            members.proxies.close_port(member)
        wait_until(lambda: "The cluster has no leader" in tool.run("status", status=None), "the status knows")
        assert "cannot reach each other" in tool.run("doctor", status=1)
        members.proxies.heal()
        wait_until(lambda: "can take 1 failure" in tool.run("status", status=None), "the advice works")


def the_status_names_an_alarm():
    with alone() as tool:
        (member,) = tool.members
        member.client().call("maintenance/alarm", {"action": "ACTIVATE", "memberID": str(member.id()), "alarm": "NOSPACE"})
        assert "the alarm NOSPACE is raised" in tool.run("status")


def stock(tool, keys, size=400):
    """Returns the revision that has them all."""
    Path(tool.folder, "keys").write_text(
        "".join(json.dumps({"key": f"shop/{i:05}", "value": cluster.noise(size)}) + "\n" for i in range(keys)), encoding="ascii")
    tool.run("import", "keys")
    return tool.members[0].client().revision()


def roll_back(*, is_paused):
    with alone("kvorum", "--auto-maintenance", "--quota-backend-bytes=20000000", "--unsafe-no-fsync") as tool:
        keys = 24_000 if is_paused else 20_000
        (member,) = tool.members
        before = stock(tool, keys)
        if is_paused:
            tool.run("pause")
        tool.run("del", "--prefix", "shop/")
        tool.run("rollback", "shop/", "--to", str(before), "--yes")
        assert len(member.client().prefix("shop/")) == keys


def a_rollback_keeps_the_history_that_it_reads():
    roll_back(is_paused=False)


def a_rollback_has_room_during_a_pause():
    roll_back(is_paused=True)


def a_rollback_is_not_stopped_by_one_members_flag():
    with cluster.Cluster(["kvorum"] * 3, ["--quota-backend-bytes=10000000", "--unsafe-no-fsync"]) as members:
        odd, *others = members.members
        for member in others:
            member.flags.append("--auto-maintenance")
        tool = Fleet.tool(members.start(), odd)
        wait_until(lambda: "can take 1 failure" in tool.run("status", status=None), "all are known")
        before = stock(tool, 10_000)
        tool.run("del", "--prefix", "shop/")
        tool.run("rollback", "shop/", "--to", str(before), "--yes")
        assert len(odd.client().prefix("shop/")) == 10_000
        odd.client().put("k", "v")


def a_rollback_without_room_changes_nothing():
    # Values of 2100 bytes take twice as much.
    for keys, size in ((12_000, 400), (1400, 2100)):
        with alone("kvorum", "--quota-backend-bytes=10000000", "--unsafe-no-fsync") as tool:
            before = stock(tool, keys, size)
            tool.run("del", "--prefix", "shop/")
            said = tool.run("rollback", "shop/", "--to", str(before), "--yes", status=1)
            assert "nothing was changed" in said and "may have been rolled back" not in said, said
            assert not tool.members[0].client().prefix("shop/")
            assert tool.run("export", "shop/", "--rev", str(before)).count('"shop/') == keys


def a_rollback_on_etcd_outlasts_a_compaction():
    with alone("etcd", "--unsafe-no-fsync") as tool:
        client = tool.members[0].client()
        before = stock(tool, 20_000)
        tool.run("del", "--prefix", "shop/")
        with tool.running("rollback", "shop/", "--to", str(before), "--yes") as rollback:
            wait_until(lambda: client.get("shop/00000"), "it writes")
            tool.run("compaction", str(client.revision()))
            assert rollback.wait() == 0, rollback.said()[-500:]
        assert len(client.prefix("shop/")) == 20_000


def one_members_retention_costs_the_others_no_history():
    with Fleet() as fleet:
        odd = fleet.members[0]
        fleet.boot().says("nothing to do")
        odd.terminate()
        odd.flags = [*odd.flags, "--auto-compaction-retention=2s", "--leader-priority=2"]
        fleet.boot(odd)
        wait_until(lambda: fleet.leader() is odd, "it leads")
        first, since = odd.client().put("k", "v"), time.monotonic()
        wait_until(lambda: odd.client().put("k", "w") and time.monotonic() > since + 6, "three periods have passed")
        assert fleet.tool(odd).run("get", "k", f"--rev={first}") == "k\nv\n"


def an_interrupted_undo_keeps_its_history():
    with alone("kvorum", "--auto-compaction-retention=2s") as tool:
        (member,) = tool.members
        client = member.client()
        before = client.put("k", "v")
        client.call("history/hold", {"revision": before, "key": "aw==", "rollback": "BEGUN"})
        since = time.monotonic()
        client.put("k", "w")
        wait_until(lambda: time.monotonic() > since + 65, "the hold of a reader has ended", 90)
        tool.run("rollback", "k", "--to", str(before), "--yes")
        assert client.get("k") == "v"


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
        the_advice_on_a_lost_majority_destroys_nothing_if_the_view_was_wrong, the_missing_are_named_where_nobody_can_log_in,
        a_pause_is_shown_and_its_advice_works,
        a_pause_that_a_member_would_ignore_is_refused, five_voters_stay_five_until_fewer_are_asked_for,
        a_replacement_is_not_ready_before_it_votes, a_standby_votes_before_a_voter_is_removed,
        a_standby_that_has_just_failed_takes_no_vote, a_rollback_keeps_the_history_that_it_reads,
        a_rollback_has_room_during_a_pause, retention_goes_up_to_what_is_held,
        a_leader_with_other_settings_makes_room_for_the_others, a_removal_that_would_cost_the_majority_is_refused,
        no_voter_may_stop_just_after_another_has_ended, members_that_reach_only_their_clients_are_not_called_dead,
        the_status_names_an_alarm, a_rollback_is_not_stopped_by_one_members_flag, a_rollback_without_room_changes_nothing,
        a_rollback_on_etcd_outlasts_a_compaction, one_members_retention_costs_the_others_no_history,
        an_interrupted_undo_keeps_its_history])
