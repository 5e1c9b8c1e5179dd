"""Reads at a member that is cut off, leases across leaders, wrong addresses, and callers of locks who have gone."""

import concurrent.futures
import contextlib
import http.server
import json
import os
import signal
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "support"))
from calls import call, fields, login, metric, refusal, request, secure, start_grpc

import cluster
from cluster import text64, wait_until

QUICK = ["--heartbeat-interval=50", "--election-timeout=500", "--bcrypt-cost=4"]
COUNTDOWN = 'kvorum_ability_in_use{name="lease-countdown"}'
KEY = text64("k")


def a_member_that_is_cut_off_answers_only_about_itself():
    confirmed = [("kv/txn", {"compare": [{"key": KEY, "target": "VERSION", "version": 0}]}),
                 ("lease/leases", {}), ("lease/timetolive", {"ID": 7}), ("auth/status", {}), ("auth/user/list", {}),
                 ("election/leader", {"name": KEY})]
    optional = [("kv/range", {"key": KEY}), ("history/changes", {"key": KEY}), ("console/session", {}),
                ("console/level", {}), ("console/search", {"text": KEY}), ("console/recent", {})]
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK, proxied=True) as members:
        members.start()
        alone = members.followers()[0]
        members.proxies.cut_off(alone)
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            v2_users = pool.submit(request, alone.client_port, "GET", "/v2/auth/users")
            asked = [*confirmed, *optional, ("history/at", {})]
            for (path, _), message in zip(asked, pool.map(lambda each: refusal(alone, *each), asked), strict=True):
                assert "timed out" in message or "no leader" in message or "deadline" in message, (path, message)
            assert v2_users.result()[0] == 500
        for path, body in optional:
            assert call(alone, path, body | {"serializable": True})
        for path in ("maintenance/status", "maintenance/hashkv", "maintenance/snapshot", "cluster/member/list"):
            assert call(alone, path)


def time_left(member, lease):
    return int(call(member, "lease/timetolive", {"ID": lease}).get("TTL", 0))


def a_lease_that_nobody_renews_ends_while_leaders_move():
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members:
        members.start()
        call(members.leader(), "lease/grant", {"ID": 7, "TTL": 5})

        def is_over():
            members.move_leader(members.followers()[0])
            return time_left(members.leader(), 7) == -1

        wait_until(is_over, "the lease ends")


def a_restart_keeps_the_time_of_a_lease_and_a_crash_its_renewal():
    with cluster.Cluster(["kvorum"], flags=QUICK) as members:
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


def a_lease_whose_keys_are_gone_is_not_renewed():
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


class Forbidding(http.server.BaseHTTPRequestHandler):
    """Has a member's old address now."""

    def do_GET(self):
        self.send_error(410)

    def do_POST(self):
        self.send_error(403)

    def log_message(self, *_):
        pass


def a_wrong_address_ends_nobody_and_is_named():
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members, cluster.Cluster(["kvorum"]) as foreign, \
            http.server.ThreadingHTTPServer(("127.0.0.1", 0), Forbidding) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        members.start()
        foreign.start()
        leader, (follower, gone) = members.leader(), members.followers()
        number = gone.id()
        gone.kill()
        for port in (follower.listen_port, foreign.members[0].listen_port, server.server_port):
            url = f"http://localhost:{port}"
            call(leader, "cluster/member/update", {"ID": str(number), "peerURLs": [url]})
            failures = f'etcd_network_peer_sent_failures_total{{To="{number:x}"}}'
            before = metric(members.leader(), failures) or 0
            wait_until(lambda failures=failures, before=before: (metric(members.leader(), failures) or 0) > before + 20,
                       "the leader has been refused there")
            wait_until(lambda url=url: any("wrong address" in line and url in line for line in leader.log().splitlines()),
                       "the log names the address")
            members.wait_ready([leader, follower])
        server.shutdown()


def a_write_after_the_removal_of_the_leader_works():
    with cluster.Cluster(["kvorum"] * 3, flags=["--strict-reconfig-check=false"]) as members:
        members.start()
        leader, follower = members.leader(), members.followers()[0]
        call(follower, "cluster/member/remove", {"ID": str(leader.id())})
        assert call(follower, "kv/put", {"key": KEY})
        assert leader.wait() == 0


def queue_of(member, token=None):
    answer = call(member, "kv/range", {"key": text64("ann/job/"), "range_end": text64("ann/job0")}, token)
    return [int(pair["lease"]) for pair in answer.get("kvs", [])]


def lock(member, lease, token=None):
    return call(member, "lock/lock", {"name": text64("ann/job"), "lease": lease}, token)


def an_abandoned_call_leaves_the_lock_to_its_retry():
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members:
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
        # Behind whatever that has proposed.
        call(frozen, "kv/put", {"key": KEY})
        assert queue_of(leader) == [2]


def a_caller_who_has_gone_leaves_the_queue():
    with cluster.Cluster(["kvorum"], flags=QUICK) as members, concurrent.futures.ThreadPoolExecutor(1) as pool:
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


def callers_who_leave_during_an_outage_do_not_win():
    with cluster.Cluster(["kvorum"] * 3, flags=QUICK) as members:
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


def an_observer_who_is_shut_out_is_told_why():
    with cluster.Cluster(["kvorum"], flags=QUICK) as members:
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


def the_key_of_a_leader_keeps_its_lease():
    with cluster.Cluster(["kvorum"]) as members:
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


if __name__ == "__main__":
    cluster.run_tests([a_member_that_is_cut_off_answers_only_about_itself,
                       a_lease_that_nobody_renews_ends_while_leaders_move,
                       a_restart_keeps_the_time_of_a_lease_and_a_crash_its_renewal,
                       a_lease_whose_keys_are_gone_is_not_renewed, a_wrong_address_ends_nobody_and_is_named,
                       a_write_after_the_removal_of_the_leader_works, an_abandoned_call_leaves_the_lock_to_its_retry,
                       a_caller_who_has_gone_leaves_the_queue, callers_who_leave_during_an_outage_do_not_win,
                       an_observer_who_is_shut_out_is_told_why, the_key_of_a_leader_keeps_its_lease])
