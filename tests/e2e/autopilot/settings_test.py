"""Cluster settings: commands, flags, rolling restarts and migrations."""

import json
import re

from calls import metric
from fleet import Fleet, plain_status, with_secret
from tool import alone

import cluster
from cluster import wait_until

QUOTA = "etcd_server_quota_backend_bytes"


def shown(tool, name):
    said = tool.run("settings", "-w", "json", status=None)
    return next(one for one in json.loads(said)["settings"] if one["name"] == name) if said.startswith("{") else {}


def problems(fleet):
    return [(one["code"], one.get("member")) for one in fleet.status().get("problems", []) if one["severity"] != "note"]


def await_quota(fleet, quota):
    wait_until(lambda: all(metric(member, QUOTA) == quota for member in fleet.members), f"all enforce {quota}")


def restart(fleet, member, *flags):
    member.terminate()
    member.flags = [*member.flags, *flags]
    fleet.boot(member)


def test_a_command_holds_until_most_flags_change():
    with Fleet(flags=["--quota-backend-bytes=4000000", "--auto-maintenance=false"]) as fleet:
        fleet.boot().says("tolerates 1 failure")
        tool = fleet.tool()
        while "OK" in tool.run("put", "k", text=cluster.noise(500_000), status=None):
            pass
        wait_until(lambda: "nospace-alarm" in dict(problems(fleet)), "the alarm is a problem")
        assert "more than 70%" in tool.run("settings", "set", "quota", "3MB", status=1)
        assert "rolling restart" in tool.run("settings", "set", "quota", "17GiB", status=1)
        assert "8GiB" in tool.run("settings", "set", "quota", "much", status=1)
        tool.run("settings", "set", "quota-backend-bytes", "40MB")
        await_quota(fleet, 40_000_000)
        tool.run("alarm", "disarm")
        tool.run("put", "k", text=cluster.noise(500_000))

        first, second, third = fleet.members
        restart(fleet, second)
        restart(fleet, first, "--quota-backend-bytes=80000000")
        wait_until(lambda: problems(fleet) == [("flag-differs", f"{first.id():x}")], "the odd flag is reported")
        assert shown(tool, "quota-backend-bytes") == {
            "name": "quota-backend-bytes", "value": "40MB", "source": "command", "flag": "4MB",
            "deviations": [{"id": f"{first.id():x}", "name": first.name, "flag": "80MB"}]}
        await_quota(fleet, 40_000_000)
        restart(fleet, second, "--quota-backend-bytes=80000000")
        await_quota(fleet, 80_000_000)
        restart(fleet, third, "--quota-backend-bytes=80000000")
        tool.run("settings", "set", "quota", "1GiB")
        assert re.search(r"quota-backend-bytes\W+80MB\W+flags", tool.run("settings", "reset", "quota"))
        await_quota(fleet, 80_000_000)
        wait_until(lambda: problems(fleet) == [], "nothing is reported")


def test_a_replica_without_the_quota_costs_no_history():
    with Fleet(1, flags=["--quota-backend-bytes=100000000"]) as fleet:
        client = fleet.boot().members[0].client()
        for _ in range(20):
            client.put("k", cluster.noise(500_000))
        replica = fleet.grow("--role=replica", "--quota-backend-bytes=1000000", "--auto-maintenance=false")
        await_quota(fleet, 100_000_000)
        replica.client().put("k", "v")
        wait_until(lambda: set(problems(fleet)) == {("flag-differs", f"{replica.id():x}")}, "only the flags are reported")
        assert fleet.tool().run("get", "k", "--rev=2", "--keys-only").startswith("k\n")


def test_the_voters_are_raised_online():
    with Fleet() as fleet:
        fleet.boot().grow()
        fleet.grow()
        wait_until(lambda: "settings set voters 5" in fleet.tool().run("doctor", status=None), "doctor notes the standbys")
        fleet.tool().run("settings", "set", "voters", "5")
        fleet.says("tolerates 2 failures")


def test_retention_survives_restarts():
    with alone("kvorum") as tool:
        (member,) = tool.members
        member.client().put("k", "old")
        tool.run("settings", "set", "retention", "3s")

        def restart_and_check():
            member.client().put("k", "new")
            member.terminate()
            member.start("")
            wait_until(member.serves, "it serves")
            wait_until(lambda: metric(member, "kvorum_cluster_voters") == 1, "the member has run its tasks")
            return metric(member, "etcd_debugging_mvcc_compact_revision") >= 2

        wait_until(restart_and_check, "history is compacted, although no process has run for 3 s")
        assert shown(tool, "auto-compaction-retention")["source"] == "command"


def test_after_a_migration_from_etcd_all_refuse_plaintext_peers():
    with Fleet(0) as fleet:
        for _ in range(3):
            fleet.new_member("etcd").flags = []
        fleet.start()
        fleet.join = ",".join(member.peer_url for member in fleet.members)
        with_secret(fleet)
        for member in fleet.members:
            member.terminate()
            member.kind, member.program = "kvorum", cluster.KVORUM
            fleet.boot(member)
            if member is fleet.members[0]:
                assert "runs etcd" in fleet.tool(member).run("settings", "set", "quota", "3GiB", status=1)
        wait_until(lambda: all(plain_status(member) == 401 for member in fleet.members), "all refuse plaintext peers")
        first, _, third = fleet.members
        wait_until(lambda: "3GiB" in fleet.tool().run("settings", "set", "quota", "3GiB", status=None), "the settings are in use")
        await_quota(fleet, 3 << 30)
        first.kill()
        restart(fleet, third)
        wait_until(lambda: metric(third, "kvorum_cluster_voters") == 3, "the member has run its tasks")
        assert plain_status(third) == 401 and metric(third, QUOTA) == 3 << 30
