"""A member that was started with --join rejoins only if the advertised address leads to that member."""

import shutil

import pytest
from fleet import Fleet

import cluster
from cluster import wait_until

pytestmark = pytest.mark.part("features")


def copy_of(fleet, original):
    """Stops the original."""
    original.terminate()
    copy = fleet.new_member("kvorum")
    copy.advertised_port = original.advertised_port
    shutil.copytree(original.directory, copy.directory)
    return copy


def waits_for_its_address(member, times=1):
    wait_until(lambda: member.serves() or member.log().count(f"for the advertised peer URL {member.peer_url} to lead to this machine") >= times,
               "the member decides")
    return not member.serves()


def test_a_copy_with_the_address_of_its_original_stays_out():
    with Fleet() as fleet:
        fleet.boot()
        original = fleet.followers()[0]
        original_id = original.id()
        copy = copy_of(fleet, original)
        fleet.boot(copy, wait=False)
        assert waits_for_its_address(copy)
        fleet.boot(original)
        assert original.id() == original_id
        assert copy.wait() == 1 and "is already running" in copy.log()


def test_two_copies_do_not_vouch_for_each_other():
    with Fleet(5) as fleet:
        fleet.boot()
        copies = [copy_of(fleet, original) for original in fleet.followers()[:2]]
        for copy in copies:
            copy.start(found_by=["--join", ",".join(f"http://127.0.0.1:{one.listen_port}" for one in copies)])
        assert all(waits_for_its_address(copy, times=2) for copy in copies)


def test_a_member_with_a_broken_address_can_be_started_without_join():
    with Fleet() as fleet:
        fleet.boot()
        member = fleet.followers()[0]
        moved = copy_of(fleet, member)
        fleet.boot(moved, wait=False)
        assert waits_for_its_address(moved) and "without --join" in moved.log()
        moved.kill()
        moved.start(found_by=[])
        wait_until(moved.serves, "the member serves")


def test_a_member_that_cannot_reach_its_own_address_returns_when_it_is_called():
    with Fleet() as fleet:
        fleet.boot()
        member = fleet.followers()[0]
        member.terminate()
        # As behind NAT: the other members reach this one, but its own handshakes to the advertised address fail.
        member.advertised_port = cluster.free_port()
        fleet.boot(member, wait=False)
        wait_until(lambda: "starting etcd server" in member.log().split("closed etcd server")[-1], "the member starts")
