"""Automatic compaction when members have different settings, or when history is on hold."""

import time

from calls import metric
from fleet import Fleet
from tool import alone

import cluster
from cluster import wait_until


def test_one_members_retention_costs_the_others_no_history():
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


def test_retention_goes_up_to_what_is_held():
    with alone("kvorum", "--auto-compaction-retention=2s") as tool:
        (member,) = tool.members
        client = member.client()
        client.put("k", "v")
        held = client.revision()
        client.call("history/hold", {"revision": held, "key": "aw=="})
        client.put("k", "w")
        wait_until(lambda: metric(member, "etcd_debugging_mvcc_compact_revision") == held, "what is older is compacted")


def test_a_leader_with_other_settings_makes_room_for_the_others():
    with Fleet(flags=["--quota-backend-bytes=8000000"]) as fleet:
        odd = fleet.members[0]
        odd.flags = [*odd.flags, "--auto-maintenance=false", "--leader-priority=2"]
        fleet.boot().says("tolerates 1 failure")
        wait_until(lambda: fleet.leader() is odd, "it leads")
        for _ in range(62):
            odd.client().put("k", cluster.noise(100_000))
        wait_until(lambda: metric(odd, "etcd_debugging_mvcc_compact_revision") > 0, "it compacts")
