"""A cluster of the last release is upgraded under load, and goes back. No acknowledged write is lost, and no read is stale."""

import kvorum_release
import pytest

import cluster

pytestmark = [pytest.mark.part("releases"), pytest.mark.needs("kvorum_release_1.1.0"), pytest.mark.busy]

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


def test_there_and_back(new_cluster):
    released = kvorum_release.program()
    members, load = start_under_load(new_cluster, released)
    roll(members, load, cluster.KVORUM)
    roll(members, load, released)
    load.stop().check()
    members.check_same()
