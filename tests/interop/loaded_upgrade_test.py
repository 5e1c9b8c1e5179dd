"""A cluster of an earlier release is upgraded under load, and goes back. No acknowledged write is lost, and no read is stale."""

import json

import kvorum_release
import pytest
from calls import refusal
from tool import Tool

import cluster

pytestmark = [pytest.mark.part("releases"), pytest.mark.busy]

COMPRESSIBLE_VALUE = " ".join(f"field-{number}" for number in range(200))


def start_under_load(new_cluster, program):
    members = new_cluster(["kvorum"] * 3, flags=["--snapshot-count=500"])
    for member in members.members:
        member.program = program
    load = cluster.Load(members.start(), value=COMPRESSIBLE_VALUE)
    load.wait_for(1000)
    return members, load


def roll(members, load, program):
    for member in members.members:
        member.terminate()
        load.wait_for(300)
        member.program = program
        member.start()
        members.wait_ready()
        members.move_leader(member)  # so that each release leads the other
        load.wait_for(700)


@pytest.mark.parametrize("release", [pytest.param(release, marks=pytest.mark.needs(f"kvorum_release_{release}"))
                                     for release in ("0.3", "0.4", "1.0.0-rc.1", "1.0.0", "1.1.0")])
def test_there_and_back(new_cluster, release):
    released = kvorum_release.program(release)
    members, load = start_under_load(new_cluster, released)
    roll(members, load, cluster.KVORUM)
    roll(members, load, released)
    load.stop().check()
    members.check_same()


@pytest.mark.needs("kvorum_release_1.0.0")
def test_prefix_quotas_survive_the_way_back(new_cluster):
    """After the second upgrade, the quotas apply again, and count the keys that 1.0.0 has added."""
    released = kvorum_release.program("1.0.0")
    members, load = start_under_load(new_cluster, released)
    first, tool = members.members[0], Tool(members.members, members.folder)
    roll(members, load, cluster.KVORUM)
    for pattern, keys in ((load.prefix, "10m"), ("full/", "1")):
        cluster.wait_until(lambda pattern=pattern, keys=keys: "upgrade all members" not in tool.run("quota", "set", pattern, "--keys", keys, status=None),
                           "all members have reported their release")
    first.client().put("full/1", "v")

    roll(members, load, released)
    first.client().put("full/2", "v")
    roll(members, load, cluster.KVORUM)
    load.stop().check()
    members.check_same()
    for member in members.members:
        assert "prefix quota exceeded" in refusal(member, "kv/put", {"key": cluster.text64("full/3")})
    counted = {one["pattern"]: one["fullest"][0]["keys"] for one in json.loads(tool.run("quota", "list", "-w", "json"))["quotas"]}
    assert counted == {load.prefix: len(first.client().prefix(load.prefix)), "full/": 2}
