"""A revision's timestamp comes from the leader's clock, is the same on every member and in every backup, and is never guessed."""

import re

from archives import archived, passing_second, restored, run

import cluster
from cluster import wait_until


def revision_at(member, moment, status=0):
    told = run("kvorumctl", "--endpoints", member.endpoint, "rollback", "none", "--to", moment, status=status)
    return int(re.search(r"is revision (\d+)", told)[1]) if status == 0 else told


def history(member):
    return run("kvorumctl", "--endpoints", member.endpoint, "history", "key")


def test_every_member_and_every_backup_tells_the_same(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=["--snapshot-count=10", "--snapshot-catchup-entries=1"])
    place = f"{members.folder}/archive"
    leader = members.start(extra=[f"--archive={place}"]).leader()
    away, other = members.followers()
    away.terminate()
    before = [other.client().put("key", "good") for _ in range(40)][-1]
    moment = passing_second()
    end = leader.client().put("key", "bad")
    dropped = passing_second()
    away.start()
    members.wait_ready()
    for member in members.members:
        assert revision_at(member, moment) == before and history(member) == history(leader)
    archived(place, end)
    run("kvorumutl", "snapshot", "save", f"{place}.db", "--endpoints", away.endpoint)
    away.terminate()
    for number, source in enumerate((place, f"{place}.db", away.directory)):
        assert run("kvorumutl", "get", source, "key", "--to-time", moment).startswith("good")
        assert '{"key":"key","value":"bad"}' in run("kvorumutl", "export", source, "k")
        changes = run("kvorumutl", "changes", source, "--around", moment, "--within=1h")
        assert changes.count("put key = good") == 40 and f"revision {end}  put key = bad" in changes
        new = restored(source, f"{members.folder}/new{number}")
        try:
            assert revision_at(new, moment) == before and history(new) == history(leader)
            since = passing_second()
            new.client().put("key", "a first mistake")
            assert revision_at(new, since) == end
            assert f"was restored to revision {end}" in revision_at(new, dropped, status=1)
        finally:
            new.kill()
    assert "there was no key other" in run("kvorumutl", "get", place, "other", status=1)


def test_changes_are_listed_though_they_were_compacted(new_cluster):
    members = new_cluster(["kvorum"])
    place = f"{members.folder}/archive"
    client = members.start(extra=[f"--archive={place}"]).any_client()
    archived(place, 1)
    client.put("key", "a\x1bb")
    client.call("kv/deleterange", {"key": cluster.text64("key")})
    end = client.put("other", "v")
    client.call("kv/compaction", {"revision": str(end), "physical": True})
    archived(place, client.put("other", "v"))
    told = run("kvorumutl", "changes", place, "key", "--from-revision=2")
    assert re.findall(r"  revision (.*)", told) == ["2  put key = a\\x1bb", "3  del key"], told
    archived(place, client.put("lock", "held", lease=client.call("lease/grant", {"TTL": "600"})["ID"]))
    assert "~ lock: skipped" in run("kvorumutl", "export", place)
    assert '"held"' in run("kvorumutl", "export", place, "--with-leased")
    run("kvorumutl", "snapshot", "save", f"{place}.db", "--endpoints", members.endpoints())
    assert "were compacted" in run("kvorumutl", "changes", f"{place}.db", "--from-revision=2", status=1)


def test_no_time_is_guessed_while_etcd_leads(new_cluster):
    members = new_cluster(["kvorum", "etcd"])
    ours, theirs = members.start().members
    members.move_leader(ours)
    first = theirs.client().put("key", "1")
    known = passing_second()
    theirs.client().put("key", "2")
    members.move_leader(theirs)
    ours.client().put("key", "3")
    unknown = passing_second()
    members.move_leader(ours)
    last = ours.client().put("key", "4")
    assert revision_at(ours, known) == first and revision_at(ours, "now") == last
    assert f"the times of revisions {last - 1} to {last - 1} are unknown" in revision_at(ours, unknown, status=1)
    members.check_same()


def test_a_time_behind_the_end_is_restored_only_if_nothing_is_missing(new_cluster):
    members = new_cluster(["kvorum"])
    place = f"{members.folder}/archive"
    member = members.start(extra=[f"--archive={place}"]).members[0]
    archived(place, member.client().put("key", "archived"))
    assert run("kvorumutl", "get", place, "key", "--to-time", passing_second()).startswith("archived")
    member.terminate()
    member.start()  # without the archive
    wait_until(member.serves, "it serves")
    member.client().put("key", "not archived")
    assert "; later changes may be missing" in run("kvorumutl", "get", place, "key", "--to-time", passing_second(), status=1)
