"""Clusters with --join of release 0.2 and of this one."""

from pathlib import Path

import kvorum_release
import pytest
from autopilot_test import Fleet, wipe, writing
from join_test import plain_status, with_secret

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("releases"), pytest.mark.needs("kvorum_release_0.2")]


def install(fleet, member, program, written):
    with writing(next(other for other in fleet.members if other is not member), written):
        member.terminate()
        member.program = program
        fleet.boot(member).says("tolerates 1 failure")


def test_a_cluster_with_a_secret_is_upgraded_and_goes_back():
    old, written = kvorum_release.program("0.2"), []
    with Fleet() as fleet:
        for member in fleet.members:
            member.program = old
        with_secret(fleet).boot().says("autopilot is on")
        ids = [member.id() for member in fleet.members]
        for _ in range(2):
            for member in fleet.members:
                assert [plain_status(one) for one in fleet.members] == [200] * 3
                install(fleet, member, cluster.KVORUM, written)
                assert not Path(member.directory, "member/peers").exists()
            wait_until(lambda: all(plain_status(member) == 401 for member in fleet.members), "all refuse plain peers")

            first = fleet.members[0]
            first.flags.append("--disable-abilities=peer-encryption")
            install(fleet, first, cluster.KVORUM, written)
            first.flags.pop()
            wait_until(lambda: all(plain_status(member) == 200 for member in fleet.members), "all take plain peers")
            for member in fleet.members:
                install(fleet, member, old, written)
        assert [member.id() for member in fleet.members] == ids
        wipe(first)
        fleet.boot(first).settles()
        assert all(set(written) <= set(member.client().prefix("k/")) for member in fleet.members)


def test_both_releases_found_and_join_one_cluster():
    with Fleet() as fleet:
        a, b, c = with_secret(fleet).members
        a.program = b.program = kvorum_release.program("0.2")
        fleet.boot().says("autopilot is on")
        c.client().put("k", "v")
        for member in (a, c):
            wipe(member)
            fleet.boot(member).settles()
            assert member.client().get("k") == "v"


def test_a_token_on_the_named_machine_alone_founds_no_second_cluster():
    with Fleet(1) as fleet:
        (named,) = fleet.members
        named.flags.append("--initial-cluster-token=production")
        fleet.new_member("kvorum")
        fleet.new_member("kvorum")
        for member in fleet.members:
            member.program = kvorum_release.program("0.2")
        fleet.boot().settles()
        named.client().put("k", "v")
        for member in fleet.members:
            install(fleet, member, cluster.KVORUM, [])
        wipe(named)
        assert fleet.boot(named).members[0].client().get("k") == "v"


def test_release_0_2_joins_whatever_the_token():
    with Fleet(1) as fleet:
        fleet.members[0].flags.append("--initial-cluster-token=staging")
        fleet.boot().members[0].client().put("k", "v")
        old = fleet.new_member("kvorum", flags=["--initial-cluster-token=production"])
        old.program = kvorum_release.program("0.2")
        fleet.boot(old)
        assert old.client().get("k") == "v"


def test_a_member_without_join_goes_back_and_gets_it():
    with Fleet(1) as fleet:
        (member,) = fleet.start().members
        member.client().put("k", "v")
        own = member.id()
        member.terminate()
        member.program = kvorum_release.program("0.2")
        fleet.boot()
        assert member.id() == own and member.client().get("k") == "v"
