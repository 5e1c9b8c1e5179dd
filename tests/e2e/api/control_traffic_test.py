"""Lease renewals, probes and peer connections while a client floods a member."""

import concurrent.futures
import contextlib
import functools
import json
import os
import resource
import socket
from collections.abc import Iterator

import pytest
from calls import call, request
from secure import SecureCluster

import cluster
from cluster import PATIENCE, wait_until

pytestmark = pytest.mark.asan

RENEWALS = 2000


def descriptors(member: cluster.Member) -> int:
    return len(os.listdir(f"/proc/{member.process.pid}/fd"))


def renew_on_one_stream(member: cluster.Member) -> list[str]:
    """The TTLs of the responses."""
    with contextlib.closing(member.client().connect(PATIENCE)) as connection:
        connection.request("POST", "/v3/lease/keepalive", '{"ID":7}' * RENEWALS)
        return [json.loads(line)["result"]["TTL"] for line in connection.getresponse().read().splitlines()]


def check_storm_of_renewals(members: cluster.Cluster, fewer_than: int = 30) -> None:
    leader, follower = members.members
    members.start().move_leader(leader)
    follower.client().call("lease/grant", {"ID": 7, "TTL": 600})
    before = most = descriptors(follower)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        ttls = pool.submit(renew_on_one_stream, follower)
        while concurrent.futures.wait([ttls], timeout=0.002).not_done:
            most = max(most, descriptors(follower))
    assert ttls.result() == ["600"] * RENEWALS, set(ttls.result())
    assert most - before < fewer_than, (before, most)


def test_renewals_reach_the_leader_over_few_connections() -> None:
    with SecureCluster(["kvorum", "kvorum"]) as members:
        check_storm_of_renewals(members)


def test_renewals_reach_an_etcd_leader_over_few_connections(new_cluster) -> None:
    members = new_cluster(["etcd", "kvorum"])
    # etcd takes one renewal per HTTP/1.1 request, and a follower keeps at most 64 of them in flight.
    check_storm_of_renewals(members, fewer_than=64 + 10)


@contextlib.contextmanager
def leaking(member: cluster.Member, count: int) -> Iterator[None]:
    """Holds more connections, from another address, than the member admits."""
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            stack.enter_context(socket.create_connection(("127.0.0.1", member.client_port), PATIENCE, ("127.0.0.77", 0)))
        wait_until(lambda: '"top-remote-addr":"127.0.0.77"' in member.log(), "the log names the leaking address")
        yield


def test_leaked_connections_keep_out_no_probe_peer_or_other_client() -> None:
    probes = cluster.free_port()
    with cluster.Cluster(["kvorum"] * 2, flags=["--io-threads=2"]) as members:
        member, peer = members.members
        member.flags.append(f"--listen-metrics-urls=http://127.0.0.1:{probes}")
        member.preexec = functools.partial(resource.setrlimit, resource.RLIMIT_NOFILE, (300, 300))
        members.start()
        established = member.client()
        established.put("k", "before")
        with leaking(member, 400):
            peer.terminate()
            peer.start(members.initial_cluster())
            members.wait_ready()
            for port in (probes, member.client_port):
                for path in ("/livez", "/readyz", "/health"):
                    wait_until(lambda port=port, path=path: request(port, "GET", path)[0] == 200, f"{path} is answered")
            established.put("k", "after")
            assert member.client().get("k") == "after"


def test_the_memory_budget_bounds_connections() -> None:
    """An idle connection counts as 16 KiB."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with cluster.Cluster(["kvorum"], flags=[f"--memory-budget-bytes={32 << 20}"]) as members:
        member = members.start().members[0]
        with leaking(member, 2500):
            assert call(member, "kv/put", {"key": "aw=="})
            assert descriptors(member) < 2200, descriptors(member)
