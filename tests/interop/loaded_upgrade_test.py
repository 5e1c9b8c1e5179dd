"""A cluster of an earlier release is upgraded under load, and goes back. No acknowledged write is lost, and no read is stale."""

import kvorum_release
import pytest

import cluster

pytestmark = [pytest.mark.part("releases"), pytest.mark.busy]

COMPRESSIBLE_VALUE = " ".join(f"field-{number}" for number in range(200))


@pytest.mark.parametrize("release", [pytest.param(release, marks=pytest.mark.needs(f"kvorum_release_{release}"))
                                     for release in ("0.3", "0.4", "1.0.0-rc.1", "1.0.0")])
def test_there_and_back(new_cluster, release):
    released = kvorum_release.program(release)
    members = new_cluster(["kvorum"] * 3, flags=["--snapshot-count=500"])
    for member in members.members:
        member.program = released
    load = cluster.Load(members.start(), value=COMPRESSIBLE_VALUE)
    load.wait_for(1000)
    for program in (cluster.KVORUM, released):
        for member in members.members:
            member.terminate()
            load.wait_for(300)
            member.program = program
            member.start()
            members.wait_ready()
            members.move_leader(member)  # so that each release leads the other
            load.wait_for(700)
    load.stop().check()
    members.check_same()
