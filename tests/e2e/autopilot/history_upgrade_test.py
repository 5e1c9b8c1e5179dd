"""A cluster of release 0.3 gets a history ID during a rolling upgrade, and keeps the ID after a downgrade."""

import re

import kvorum_release
import pytest
from autopilot_test import Fleet, wipe
from calls import call
from join_releases_test import install

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("releases"), pytest.mark.needs("kvorum_release_0.3")]


def histories(fleet):
    return {report.get("history") for report in call(fleet.members[0], "console/members")["members"]}


def await_one_history(fleet):
    wait_until(lambda: re.fullmatch("[1-9a-f][0-9a-f]*/0/", " ".join(map(str, histories(fleet)))), "all members have one ID")
    return histories(fleet)


def test_a_once_forced_cluster_is_upgraded_and_goes_back():
    old, written = kvorum_release.program("0.3"), []
    with Fleet() as fleet:
        first, *others = fleet.members
        for member in fleet.members:
            member.program = old
        fleet.boot()
        for member in others:
            wipe(member)
        first.terminate()
        first.start(found_by=["--join", fleet.join, "--force-new-cluster"])
        fleet.wait_ready([first])
        fleet.boot(*others).says("tolerates 1 failure")

        for member in fleet.members:
            install(fleet, member, cluster.KVORUM, written)
        history = await_one_history(fleet)

        # The emptied machine joins members of this release as 0.3, which skips the entry with the ID.
        install(fleet, first, old, written)
        wipe(others[0])
        others[0].program = old
        fleet.boot(others[0]).settles()
        install(fleet, others[1], old, written)
        for member in (others[0], first, others[1]):
            install(fleet, member, cluster.KVORUM, written)
        assert await_one_history(fleet) == history
        for member in fleet.members:
            assert set(written) <= set(member.client().prefix("k/")) and "history conflict" not in member.log()
