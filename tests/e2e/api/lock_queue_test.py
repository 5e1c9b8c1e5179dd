"""The queues of the lock and election services: callers that disconnect, retry or lose access."""

import concurrent.futures
import contextlib
import json
import signal

import pytest
from calls import call, fields, login, metric, refusal, secure, start_grpc

import cluster
from cluster import text64, wait_until

pytestmark = pytest.mark.asan

FLAGS = [*cluster.STABLE_LEADER, "--bcrypt-cost=4"]
KEY = text64("k")


def queue_of(member, token=None):
    answer = call(member, "kv/range", {"key": text64("ann/job/"), "range_end": text64("ann/job0")}, token)
    return [int(pair["lease"]) for pair in answer.get("kvs", [])]


def lock(member, lease, token=None):
    return call(member, "lock/lock", {"name": text64("ann/job"), "lease": lease}, token)


def test_an_abandoned_call_leaves_the_lock_to_its_retry(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=FLAGS)
    members.start()
    leader, frozen = members.leader(), members.followers()[0]
    for lease in (1, 2):
        call(leader, "lease/grant", {"ID": lease, "TTL": 600})
    lock(leader, 1)
    with start_grpc(frozen.client_port, "/v3lockpb.Lock/Lock", fields("ann/job", 2)) as first:
        wait_until(lambda: metric(frozen, "etcd_debugging_mvcc_watcher_total") == 1, "the first call waits")
        frozen.signal(signal.SIGSTOP)
        first.kill()
    call(leader, "lease/revoke", {"ID": 1})
    lock(leader, 2)
    frozen.signal(signal.SIGCONT)
    wait_until(lambda: metric(frozen, "etcd_debugging_mvcc_watcher_total") == 0, "the first call has ended")
    # This put is ordered after any proposal of the first call.
    call(frozen, "kv/put", {"key": KEY})
    assert queue_of(leader) == [2]


def test_a_caller_who_has_gone_leaves_the_queue():
    with cluster.Cluster(["kvorum"], flags=FLAGS) as members, concurrent.futures.ThreadPoolExecutor(1) as pool:
        member = members.start().members[0]
        for lease in (1, 2, 3):
            call(member, "lease/grant", {"ID": lease, "TTL": 600})
        lock(member, 1)
        connection = member.client().connect(cluster.PATIENCE)
        connection.request("POST", "/v3/lock/lock", f'{{"name": "{text64("ann/job")}", "lease": 2}}')
        wait_until(lambda: queue_of(member) == [1, 2], "the second waits")
        connection.close()
        wait_until(lambda: queue_of(member) == [1], "who closed the connection has left")

        secure(member)
        root = login(member, "root")
        waiting = pool.submit(lock, member, 3, login(member, "ann"))
        wait_until(lambda: queue_of(member, root) == [1, 3], "the third waits")
        call(member, "auth/user/changepw", {"name": "ann", "password": "new"}, root)
        call(member, "lease/revoke", {"ID": 1}, root)
        assert "invalid auth token" in waiting.exception().message
        assert queue_of(member, root) == []


def test_callers_who_leave_during_an_outage_do_not_win(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=FLAGS)
    members.start()
    leader, followers = members.leader(), members.followers()
    for lease in (1, 2, 3):
        call(leader, "lease/grant", {"ID": lease, "TTL": 600})
    lock(leader, 1)
    with start_grpc(leader.client_port, "/v3lockpb.Lock/Lock", fields("ann/job", 2)) as waiting:
        wait_until(lambda: queue_of(leader) == [1, 2], "the second waits")
        for follower in followers:
            follower.kill()
        assert "timed out" in refusal(leader, "lock/lock", {"name": text64("ann/job"), "lease": 3})
        waiting.kill()
    failed = metric(leader, "etcd_server_proposals_failed_total")
    wait_until(lambda: metric(leader, "etcd_server_proposals_failed_total") > failed, "a removal has timed out")
    # With one follower, only the member that has the third key in its log can be elected.
    followers[0].start(members.initial_cluster())
    members.wait_ready([leader, followers[0]])
    wait_until(lambda: queue_of(leader) == [1], "both have left")


def test_an_observer_who_is_shut_out_is_told_why(new_cluster):
    members = new_cluster(["kvorum"], flags=FLAGS)
    member = members.start().members[0]
    call(member, "lease/grant", {"ID": 1, "TTL": 600})
    won = call(member, "election/campaign", {"name": text64("ann/job"), "lease": 1})
    secure(member)
    root = login(member, "root")
    with contextlib.closing(member.client().connect(cluster.PATIENCE)) as connection:
        connection.request("POST", "/v3/election/observe", json.dumps({"name": text64("ann/job")}),
                           {"Authorization": login(member, "ann")})
        answers = connection.getresponse()
        assert "result" in json.loads(answers.readline())
        call(member, "auth/user/changepw", {"name": "ann", "password": "other"}, root)
        call(member, "election/proclaim", {"leader": won["leader"], "value": KEY}, root)
        assert "error" in json.loads(answers.readline())


def test_the_key_of_a_leader_keeps_its_lease(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.start().members[0]
    call(member, "lease/grant", {"ID": 7, "TTL": 600})
    leader = call(member, "election/campaign", {"name": KEY, "lease": 7})["leader"]
    del leader["lease"]
    call(member, "election/proclaim", {"leader": leader, "value": KEY})
    assert call(member, "election/leader", {"name": KEY})["kv"]["lease"] == "7"
    call(member, "lease/revoke", {"ID": 7})
    del leader["rev"]
    assert refusal(member, "election/proclaim", {"leader": leader}) == "election: not leader"
    assert refusal(member, "election/leader", {"name": KEY}) == "election: no leader"
