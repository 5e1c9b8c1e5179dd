"""Members whose disk stalls: leadership transfer, shutdown, lease renewal and the systemd watchdog."""

import contextlib
import json
import signal
import socket

from calls import call, fields, grpc, metric
from storage import can_hang, ctl, fill, hanging, page
from tool import Tool

import cluster
from cluster import LOST, Refused, wait_until


def test_a_leader_whose_disk_hangs_hands_over_and_says_why():
    with can_hang(cluster.Cluster(["kvorum"] * 3)) as members:
        members.start()
        sick, other = members.leader(), members.followers()[0]
        call(other, "lease/grant", {"ID": 7, "TTL": 2})
        why = "a disk write is stuck"

        def renewed_until(condition, what):
            wait_until(lambda: int(call(other, "lease/keepalive", {"ID": 7})["TTL"]) > 0 and condition(), what)

        with hanging(sick):
            other.client().put("k", "v")
            renewed_until(lambda: members.leader() is not sick, "another member leads")
            renewed_until(lambda: page(sick, "/livez")[0] == 503, "/livez fails")
            for path in ("/health", "/readyz", "/livez"):
                status, text = page(sick, path)
                assert status == 503 and why in text, (path, text)
            assert "\x08\x02" in grpc(sick.client_port, "/grpc.health.v1.Health/Check", fields()), "NOT_SERVING"
            for command in (["endpoint", "health"], ["doctor"]):
                result = ctl(sick, *command)
                assert result.returncode != 0 and why in result.stdout, result.stdout
            assert members.etcdctl("endpoint", "health", members=[sick], check=False).returncode != 0
            console = call(other, "console/members")
            assert why in json.dumps(console) and console.get("failure_tolerance", 0) == 0, console
            for _ in range(10):  # kvorumctl starts at a random endpoint
                Tool(members.members, members.folder).run("put", "k", "v", *cluster.LONG_TIMEOUTS)
            assert metric(sick, "kvorum_server_stalled") == 1 and page(other, "/health")[0] == 200
        wait_until(lambda: page(sick, "/health")[0] == 200, "it is well again")
        members.check_same()


def test_kvorumctl_falls_back_on_a_member_that_does_not_serve(new_cluster):
    members = new_cluster(["kvorum"] * 3).start()
    survivor, *silent = members.members
    survivor.client().put("k", "kept")
    for member in silent:
        member.signal(signal.SIGSTOP)
    wait_until(lambda: "\x08\x02" in grpc(survivor.client_port, "/grpc.health.v1.Health/Check", fields()), "NOT_SERVING")
    # One round of dials takes 6 s, and a second round would be too late.
    assert "kept" in Tool(members.members, members.folder).run("get", "k", "--consistency=s", "--dial-timeout=9s", "--command-timeout=11s")


def test_a_member_whose_disk_hangs_can_be_stopped():
    with can_hang(cluster.Cluster(["kvorum"] * 3)) as members:
        sick, other = members.start().followers()
        with hanging(sick):
            other.client().put("k", "v")
            wait_until(lambda: metric(sick, "kvorum_server_stalled") == 1, "it knows")
            assert sick.terminate() == -signal.SIGTERM
        sick.start()
        members.wait_ready()
        members.check_same()


def test_a_follower_whose_disk_hangs_renews_leases_and_answers():
    with can_hang(cluster.Cluster(["kvorum"] * 3)) as members:
        members.start()
        sick = members.followers()[0]
        fill(sick)
        call(sick, "lease/grant", {"ID": 7, "TTL": 60})
        term = sick.status()["raftTerm"]
        with hanging(sick):
            members.leader().client().put("k", "v")
            wait_until(lambda: page(sick, "/health")[0] == 503, "/health fails")
            assert call(sick, "lease/keepalive", {"ID": 7})["TTL"] == "60"
            assert sick.client().get("k") == "v" and sick.status()["raftTerm"] == term


def test_the_watchdog_hears_why_a_member_hangs():
    with can_hang(cluster.Cluster(["kvorum"])) as members, \
            socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        member = members.members[0]
        manager.bind(members.folder + "/notify")
        manager.settimeout(cluster.PATIENCE)
        member.environment |= {"NOTIFY_SOCKET": members.folder + "/notify", "WATCHDOG_USEC": "300000"}
        members.start()
        # With a learner, the WAL has a separate thread.
        members.add("kvorum", learner=True, start=False)
        with hanging(member):
            with contextlib.suppress(Refused, *LOST):
                member.client().put("k", "v", timeout=0.1)
            wait_until(lambda: manager.recv(99) == b"STATUS=a disk write is stuck", "the manager is told")
        assert [manager.recv(99), manager.recv(99)] == [b"STATUS=", b"WATCHDOG=1"]
