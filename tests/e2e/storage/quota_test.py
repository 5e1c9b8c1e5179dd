"""The storage quota and its alarm, across member removal, restart, restore and compaction."""

import shutil

from calls import call, refusal
from storage import ctl, restore

import cluster
from cluster import Refused, text64, wait_until


def use_up_quota(member):
    def is_refused():
        try:
            member.client().put("big", cluster.noise(500_000))
        except Refused as error:
            return "space exceeded" in error.message
        return False

    wait_until(is_refused, "the quota is used up")
    wait_until(lambda: alarms(member), "the alarm is raised")


def alarms(member):
    return call(member, "maintenance/alarm").get("alarms", [])


def test_an_alarm_goes_with_its_member(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=[*cluster.STABLE_LEADER, "--strict-reconfig-check=false"])
    full = members.start().members[2]
    call(full, "maintenance/alarm", {"action": "ACTIVATE", "memberID": str(full.id()), "alarm": "NOSPACE"})
    assert "space exceeded" in refusal(members.members[0], "kv/put", {"key": text64("k")})
    members.remove(full)
    members.wait_ready()
    wait_until(lambda: not alarms(members.leader()), "the alarm is gone")
    members.leader().client().put("k", "v")


def test_an_alarm_stays_over_a_restart_but_not_over_a_restore(new_cluster):
    members = new_cluster(["kvorum"], flags=["--quota-backend-bytes=2000000"])
    member = members.start().members[0]
    use_up_quota(member)
    assert ctl(member, "snapshot", "save", members.folder + "/db").returncode == 0
    member.terminate()
    members.start()
    assert alarms(member)
    member.terminate()
    shutil.rmtree(member.directory)
    restore(members, member, members.folder + "/db")
    members.start(extra=["--quota-backend-bytes=9000000"])
    assert not alarms(member)
    member.client().put("k", "v")


def test_room_that_a_compaction_freed_is_used_and_the_quota_still_holds(new_cluster):
    members = new_cluster(["kvorum"], flags=["--quota-backend-bytes=8000000"])
    member = members.start().members[0]
    for _ in range(3):
        use_up_quota(member)
        assert "space exceeded" in refusal(member, "kv/put", {"key": text64("k")})
        call(member, "kv/compaction", {"revision": member.client().revision(), "physical": True})
        assert ctl(member, "alarm", "disarm").returncode == 0
        member.client().put("big", cluster.noise(500_000))
    assert int(member.status()["dbSize"]) < 10_600_000


def test_a_follower_whose_compactions_lag_accepts_writes_until_the_leader_is_full(new_cluster):
    """A member that catches up applies its log faster than it removes the compacted history."""
    quota = 4_000_000
    members = new_cluster(["kvorum"] * 2, flags=[*cluster.STABLE_LEADER, f"--quota-backend-bytes={quota}"]).start()
    leader = members.leader()
    slow = members.add("kvorum", flags=["--compaction-batch-limit=1", "--compaction-sleep-interval=1h"])
    wait_until(lambda: "ready to serve client requests" in slow.log(), "the member serves")
    for _ in range(6):
        for number in range(4):
            slow.client().put(f"big/{number}", cluster.noise(250_000))
        call(leader, "kv/compaction", {"revision": leader.client().revision(), "physical": True})
    assert int(slow.status()["dbSizeInUse"]) > 1.4 * quota
    assert not alarms(leader)
    use_up_quota(slow)
    assert str(slow.id()) not in [alarm["memberID"] for alarm in alarms(leader)]
    assert int(leader.status()["dbSizeInUse"]) < 1.5 * quota


def test_a_follower_enforces_the_quota_again_after_its_compaction(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=[*cluster.STABLE_LEADER, "--quota-backend-bytes=2000000"]).start()
    follower = members.followers()[0]
    follower.client().put("k", "v")
    call(follower, "kv/compaction", {"revision": follower.client().revision(), "physical": True})
    use_up_quota(follower)
    assert str(follower.id()) in [alarm["memberID"] for alarm in alarms(follower)]


def test_a_sole_voter_that_resumes_a_compaction_enforces_the_quota(new_cluster):
    members = new_cluster(["kvorum"], flags=["--quota-backend-bytes=2000000", "--compaction-batch-limit=1", "--compaction-sleep-interval=1h"])
    (member,) = members.start().members
    for _ in range(5):
        member.client().put("k", "v")
    call(member, "kv/compaction", {"revision": member.client().revision()})
    member.terminate()
    members.start()
    use_up_quota(member)
    assert int(member.status()["dbSizeInUse"]) < 2_600_000


def test_a_compaction_hardly_grows_the_file(new_cluster):
    """The deleted records are spread over all pages, so one commit would copy the whole database."""
    (member,) = new_cluster(["kvorum"], flags=["--unsafe-no-fsync", "--quota-backend-bytes=19000000"]).start().members
    for keys in (range(48_000), range(0, 48_000, 10)):
        for at in range(0, len(keys), 125):
            puts = [{"request_put": {"key": text64(f"key/{key:05}"), "value": text64(cluster.noise(200))}} for key in keys[at:at + 125]]
            call(member, "kv/txn", {"success": puts})
    member.terminate()
    member.start()
    wait_until(member.serves, "the member serves")
    before = int(member.status()["dbSize"])
    call(member, "kv/compaction", {"revision": member.client().revision(), "physical": True})
    member.client().put("k", "v")
    assert int(member.status()["dbSize"]) < 1.2 * before
