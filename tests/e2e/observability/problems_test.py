"""The list of problems in `status`, `doctor`, `endpoint health` and the metrics. src/node/health/problems_test.cc provokes every code."""

import contextlib
import json
import re
import time
import urllib.request
from pathlib import Path

import pytest
from calls import metric, request, secure
from fleet import Fleet, wipe, with_secret, writing

import cluster
from cluster import wait_until

pytestmark = pytest.mark.part("features")

# The test machine's disk may really be slow.
LATENCY_PROBLEMS = {"disk-slow", "slow-requests"}


def found_by(tool, command):
    said = tool.run(command, "-w", "json", status=None)
    report = json.loads(said.splitlines()[0]) if said.startswith("{") else {"problems": [{"code": said, "severity": "critical"}]}
    return {one["code"] for one in report.get("problems", report.get("findings")) if one["severity"] != "note"} - LATENCY_PROBLEMS


def exported_by(member):
    with urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=cluster.PATIENCE) as response:
        text = response.read().decode()
    return set(re.findall(r'kvorum_problem_severity\{code="([^"]+)"\} [23]', text)) - LATENCY_PROBLEMS


def test_a_busy_cluster_with_every_feature_has_no_problem():
    with Fleet(flags=["--compression", "--corrupt-check-time=2s", "--auto-compaction-retention=5s", "--unsafe-no-fsync"]) as fleet:
        for member in fleet.members:
            member.flags += [f"--archive={fleet.folder}/archive", f"--wal-dir={fleet.folder}/wal-{member.name}"]
        with_secret(fleet).boot()
        tool = fleet.tool()

        def found():
            return found_by(tool, "doctor").union(found_by(tool, "status"), *map(exported_by, fleet.members))

        wait_until(lambda: not found(), "the cluster has settled")
        with writing(fleet.leader(), []):
            began = time.monotonic()

            def is_archived():
                assert not found()
                lag = max(metric(member, "kvorum_archive_lag_seconds") for member in fleet.members)
                return lag < time.monotonic() - began - 5

            wait_until(is_archived, "the followers see the archive advance, although writes never pause")


def test_a_member_that_restarts_without_quorum_says_what_is_missing():
    with Fleet() as fleet:
        first, second, third = fleet.boot().members
        ids = [f"{member.id():x}" for member in (second, third)]
        secure(first)
        for member in fleet.members:
            member.kill()
        fleet.boot(first, wait=False)
        tool = fleet.tool(first)
        wait_until(lambda: found_by(tool, "doctor") == {"quorum-lost"}, "doctor answers")
        said = tool.run("status", status=1)
        assert "lost quorum" in said and all(missing in said for missing in ids), said
        # The member may or may not know that authentication was committed.
        wait_until(lambda: exported_by(first) == {"quorum-lost", "member-unreachable", "member-starting"}, "the metrics agree")
        assert [request(first.client_port, "GET", path)[0] for path in ("/livez", "/readyz", "/health")] == [200, 503, 503]
        assert request(first.client_port, "POST", "/v3/kv/range", '{"key": "aw==", "serializable": true}')[0] == 503
        fleet.boot(second, wait=False)
        wait_until(lambda: "OK" in tool.run("put", "k", "v", "--user=root:root", status=None), "the member serves")


def test_clients_avoid_a_restarted_member_that_cannot_rejoin():
    with Fleet() as fleet:
        lost = with_secret(fleet).boot().members[0]
        lost.terminate()
        Path(fleet.folder, "other").write_text("a secret that the others do not have", encoding="ascii")
        lost.flags.append(f"--join-secret-file={fleet.folder}/other")
        fleet.boot(lost, wait=False)
        wait_until(lambda: found_by(fleet.tool(lost), "doctor") == {"quorum-lost"}, "its client port is open")
        fleet.wait_ready(fleet.members[1:])
        for _ in range(15):
            fleet.etcdctl("put", "k", "v")
            fleet.tool().run("put", "k", "v")
        status, body = request(lost.client_port, "POST", "/v3/kv/put", '{"key": "aw=="}')
        assert (status, json.loads(body)["code"]) == (503, 14)
        with contextlib.suppress(ConnectionError):
            raise AssertionError(f"a v2 client gets {request(lost.client_port, 'PUT', '/v2/keys/k')}, and may stay with this member")


def test_a_reinstalled_member_is_unhealthy_until_it_votes():
    with Fleet(flags=["--promote-after=3s"]) as fleet:
        fleet.boot().says("tolerates 1 failure")
        victim = fleet.followers()[0]
        wipe(victim)
        fleet.boot(victim)
        wait_until(lambda: " is healthy" in fleet.tool(victim).run("endpoint", "health", status=None), "it is healthy")
        assert not victim.status().get("isLearner")
