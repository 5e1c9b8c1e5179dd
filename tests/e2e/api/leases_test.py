"""Lease expiry and renewal across leader changes, restarts and crashes."""

import concurrent.futures
import threading

import pytest
from calls import call, fields, metric, start_grpc

import cluster
from cluster import text64, wait_until

pytestmark = pytest.mark.asan

FLAGS = [*cluster.STABLE_LEADER, "--bcrypt-cost=4"]
COUNTDOWN = 'kvorum_ability_in_use{name="lease-countdown"}'


def time_left(member, lease):
    return int(call(member, "lease/timetolive", {"ID": lease}).get("TTL", 0))


def test_a_lease_that_nobody_renews_ends_while_leaders_move(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=FLAGS)
    members.start()
    call(members.leader(), "lease/grant", {"ID": 7, "TTL": 5})

    def is_over():
        members.move_leader(members.followers()[0])
        return time_left(members.leader(), 7) == -1

    wait_until(is_over, "the lease ends")


def test_a_restart_keeps_the_time_of_a_lease_and_a_crash_its_renewal(new_cluster):
    members = new_cluster(["kvorum"], flags=FLAGS)
    member = members.start().members[0]
    wait_until(lambda: metric(member, COUNTDOWN) == 1, "countdowns are in use")
    call(member, "lease/grant", {"ID": 7, "TTL": 600})
    wait_until(lambda: time_left(member, 7) <= 595, "the lease runs down")
    member.terminate()
    members.start()
    assert time_left(member, 7) <= 596
    assert call(member, "lease/keepalive", {"ID": 7})["TTL"] == "600"
    member.kill()
    members.start()
    assert time_left(member, 7) > 596


def test_a_lease_whose_keys_are_gone_is_not_renewed():
    with cluster.Cluster(["kvorum"], flags=["--unsafe-no-fsync"]) as members, \
            concurrent.futures.ThreadPoolExecutor(1) as pool:
        member = members.start().members[0]
        client = member.client()
        with start_grpc(member.client_port, "/etcdserverpb.Watch/Watch", fields(fields("k", "l", 0, 0, b"", 1))) as watch:
            threading.Thread(target=watch.stdout.read, daemon=True).start()
            try:
                for lease in range(1, 6):
                    client.call("lease/grant", {"ID": lease, "TTL": 600})
                    for first in range(0, 5000, 125):
                        client.call("kv/txn", {"success": [{"request_put": {"key": text64(f"k{first + i}"), "lease": lease}}
                                                           for i in range(125)]})
                    revoked = pool.submit(call, member, "lease/revoke", {"ID": lease})
                    while client.get("k0") is not None:
                        pass
                    assert "TTL" not in client.call("lease/keepalive", {"ID": lease})["result"]
                    revoked.result()
            finally:
                watch.kill()
