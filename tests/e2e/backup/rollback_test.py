"""Rollback and undo: compaction must keep the history that they read, and they need space in the quota."""

import json
import time
from pathlib import Path

import pytest
from fleet import Fleet
from tool import alone

import cluster
from cluster import wait_until


def write_keys(tool, keys, size=400):
    """Returns the revision after the last write."""
    Path(tool.folder, "keys").write_text(
        "".join(json.dumps({"key": f"shop/{i:05}", "value": cluster.noise(size)}) + "\n" for i in range(keys)), encoding="ascii")
    tool.run("import", "keys")
    return tool.members[0].client().revision()


def roll_back(*, is_paused):
    with alone("kvorum", "--auto-maintenance", "--quota-backend-bytes=20000000", "--unsafe-no-fsync") as tool:
        keys = 24_000 if is_paused else 20_000
        (member,) = tool.members
        before = write_keys(tool, keys)
        if is_paused:
            tool.run("pause")
        tool.run("del", "--prefix", "shop/")
        tool.run("rollback", "shop/", "--to", str(before), "--yes")
        assert len(member.client().prefix("shop/")) == keys


@pytest.mark.busy
def test_a_rollback_keeps_the_history_that_it_reads():
    roll_back(is_paused=False)


@pytest.mark.busy
def test_a_rollback_has_room_during_a_pause():
    roll_back(is_paused=True)


@pytest.mark.busy
def test_a_rollback_is_not_stopped_by_one_members_flag(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--quota-backend-bytes=10000000", "--unsafe-no-fsync"])
    odd, *others = members.members
    for member in others:
        member.flags.append("--auto-maintenance")
    tool = Fleet.tool(members.start(), odd)
    wait_until(lambda: "tolerates 1 failure" in tool.run("status", status=None), "all are known")
    before = write_keys(tool, 10_000)
    tool.run("del", "--prefix", "shop/")
    tool.run("rollback", "shop/", "--to", str(before), "--yes")
    assert len(odd.client().prefix("shop/")) == 10_000
    odd.client().put("k", "v")


@pytest.mark.busy
def test_a_rollback_without_room_changes_nothing():
    for keys, size in ((12_000, 400), (2500, 2100)):
        with alone("kvorum", "--quota-backend-bytes=10000000", "--unsafe-no-fsync") as tool:
            before = write_keys(tool, keys, size)
            tool.run("del", "--prefix", "shop/")
            said = tool.run("rollback", "shop/", "--to", str(before), "--yes", status=1)
            assert "nothing was changed" in said and "may have been rolled back" not in said, said
            assert not tool.members[0].client().prefix("shop/")
            assert tool.run("export", "shop/", "--rev", str(before)).count('"shop/') == keys


@pytest.mark.busy
def test_a_rollback_on_etcd_outlasts_a_compaction():
    with alone("etcd", "--unsafe-no-fsync") as tool:
        client = tool.members[0].client()
        before = write_keys(tool, 20_000)
        tool.run("del", "--prefix", "shop/")
        with tool.running("rollback", "shop/", "--to", str(before), "--yes") as rollback:
            wait_until(lambda: client.get("shop/00000"), "it writes")
            tool.run("compaction", str(client.revision()))
            assert rollback.wait() == 0, rollback.output()[-500:]
        assert len(client.prefix("shop/")) == 20_000


def test_an_interrupted_undo_keeps_its_history():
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
