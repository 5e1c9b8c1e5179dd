"""Requests while a member is partitioned, another server has its address, or the leader was just removed."""

import concurrent.futures
import http.server
import threading

import pytest
from calls import call, metric, refusal, request

import cluster
from cluster import text64, wait_until

pytestmark = pytest.mark.asan

FLAGS = [*cluster.STABLE_LEADER, "--bcrypt-cost=4"]
KEY = text64("k")


def test_a_member_that_is_cut_off_answers_only_about_itself():
    confirmed = [("kv/txn", {"compare": [{"key": KEY, "target": "VERSION", "version": 0}]}),
                 ("lease/leases", {}), ("lease/timetolive", {"ID": 7}), ("auth/status", {}), ("auth/user/list", {}),
                 ("election/leader", {"name": KEY})]
    optional = [("kv/range", {"key": KEY}), ("history/changes", {"key": KEY}), ("console/session", {}),
                ("console/level", {}), ("console/search", {"text": KEY}), ("console/recent", {})]
    with cluster.Cluster(["kvorum"] * 3, flags=FLAGS, proxied=True) as members:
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


class Forbidding(http.server.BaseHTTPRequestHandler):
    """An unrelated server at a member's former address."""

    def do_GET(self):
        self.send_error(410)

    def do_POST(self):
        self.send_error(403)

    def log_message(self, *_):
        pass


def test_a_wrong_address_ends_nobody_and_is_named():
    with cluster.Cluster(["kvorum"] * 3, flags=FLAGS) as members, cluster.Cluster(["kvorum"]) as foreign, \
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
            wait_until(lambda url=url: any("wrong server" in line and url in line for line in leader.log().splitlines()),
                       "the log names the address")
            members.wait_ready([leader, follower])
        server.shutdown()


def test_a_write_after_the_removal_of_the_leader_works(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=["--strict-reconfig-check=false"])
    members.start()
    leader, follower = members.leader(), members.followers()[0]
    call(follower, "cluster/member/remove", {"ID": str(leader.id())})
    assert call(follower, "kv/put", {"key": KEY})
    assert leader.wait() == 0
