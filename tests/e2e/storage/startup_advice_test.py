"""Starts in an unusual environment: too little address space, a changed peer URL, other files in --wal-dir."""

import json
import resource

from storage import ctl

import cluster
from cluster import wait_until


def test_a_start_without_enough_address_space_says_so(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.members[0]
    member.preexec = lambda: resource.setrlimit(resource.RLIMIT_AS, (32 << 30, 32 << 30))
    member.start()
    assert member.wait() == 1 and "64 GiB of address space" in member.log().splitlines()[-1]


def test_a_small_address_space_is_enough_without_a_quota(new_cluster):
    members = new_cluster(["kvorum"], ["--quota-backend-bytes=-1"])
    member = members.members[0]
    member.preexec = lambda: resource.setrlimit(resource.RLIMIT_AS, (512 << 30, 512 << 30))  # as with 39-bit addresses
    members.start()
    member.client().put("k", "v")
    assert ctl(member, "defrag").returncode == 0
    assert member.client().get("k") == "v"


def test_a_member_that_has_moved_says_how_to_tell_the_cluster(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.start().members[0]
    member.terminate()
    assert "member update" not in member.log()
    member.listen_port = member.advertised_port = cluster.free_port()
    members.start()
    wait_until(lambda: "member update" in member.log(), "it warns")
    command = json.loads(next(line for line in member.log().splitlines() if "member update" in line))
    assert ctl(member, *command["if-it-has-moved"].split()[1:]).returncode == 0
    assert member.client().members()[0]["peerURLs"] == [member.peer_url]
