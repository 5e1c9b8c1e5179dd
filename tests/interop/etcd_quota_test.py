"""A member that joins etcd does not stop the cluster with a quota that nobody chose."""

import json
import os
import subprocess

import pytest
from secure import SecureCluster

from cluster import (
    KVORUM,
    PATIENCE,
    STABLE_LEADER,
    Cluster,
    free_port,
    noise,
    wait_until,
)

GIB = 1 << 30


def kvorumctl(cluster, member, *words):
    program = os.path.join(os.path.dirname(KVORUM), "kvorumctl")
    done = subprocess.run([program, *cluster.etcdctl_flags, "--endpoints", cluster.endpoints([member]), *words],
                          capture_output=True, text=True, timeout=PATIENCE, check=False)
    return done.stdout


def quota_setting(cluster, member):
    settings = json.loads(kvorumctl(cluster, member, "settings", "-w", "json") or '{"settings": [{}]}')["settings"]
    return next((setting for setting in settings if setting.get("name") == "quota-backend-bytes"), {})


def quota_of(member):
    return int((member.status() or {}).get("dbSizeQuota", 0))


def test_etcds_quota_is_taken_and_outlasts_etcd():
    with SecureCluster([], flags=STABLE_LEADER) as cluster:
        etcd = cluster.new_member("etcd", flags=[f"--quota-backend-bytes={8 * GIB}"])
        cluster.start()
        member = cluster.add("kvorum", flags=["--cluster-version-limit=3.4"])
        wait_until(lambda: quota_of(member) == 8 * GIB, "the member has etcd's quota")
        wait_until(lambda: "taking etcd's quota" in member.log(), "the quota is recorded")
        setting = quota_setting(cluster, member)
        assert (setting["value"], setting["source"]) == ("8GiB", "etcd"), setting
        assert {one["name"]: one["flag"] for one in setting["deviations"]}[etcd.name] == "8GiB", setting
        assert "flag-differs" not in kvorumctl(cluster, member, "doctor")

        cluster.move_leader(member)
        cluster.remove(etcd)
        member.terminate()
        member.start(state="existing")
        wait_until(lambda: quota_of(member) == 8 * GIB, "the quota is kept after a restart")
        returned = cluster.add("etcd", learner=True)
        wait_until(lambda: "stops all writes at 2GiB" in " ".join(kvorumctl(cluster, member, "doctor").split()), "doctor warns on the way back")
        returned.kill()
        cluster.remove(returned)
        kvorumctl(cluster, member, "settings", "reset", "quota-backend-bytes")
        wait_until(lambda: quota_of(member) == 2 * GIB, "the operator can return to the flags")


def test_a_new_member_does_not_join_while_etcds_quota_is_unknown():
    with Cluster([], flags=STABLE_LEADER) as cluster:
        cluster.new_member("etcd", flags=[f"--advertise-client-urls=http://127.0.0.1:{free_port()}"])
        cluster.start()
        member = cluster.add("kvorum", learner=True)
        for _ in range(2):  # as under a supervisor
            assert member.wait() == 1
            assert "Set --quota-backend-bytes" in member.log().splitlines()[-1]
            member.start(cluster.initial_cluster(), state="existing")
        member.wait()
        member.start(cluster.initial_cluster(), state="existing", extra=["--quota-backend-bytes=2GiB"])
        wait_until(lambda: quota_of(member) == 2 * GIB, "the member has joined")


@pytest.mark.parametrize("is_readable", [True, False], ids=["known_quota", "unknown_quota"])
def test_a_learner_with_a_small_quota_stops_instead_of_etcd(is_readable):
    with Cluster([], flags=STABLE_LEADER) as cluster:
        etcd = cluster.new_member("etcd", flags=["--quota-backend-bytes=100000000"])
        learner_port = None
        if not is_readable:
            # As with http://localhost:2379 on every machine, etcd's client URL leads to the learner itself.
            learner_port = cluster.new_member("kvorum").client_port
            cluster.members.pop()
            etcd.flags.append(f"--advertise-client-urls=http://127.0.0.1:{learner_port}")
        cluster.start()
        learner = cluster.add("kvorum", learner=True, flags=["--role=replica", "--quota-backend-bytes=2000000"], start=False)
        learner.client_port = learner_port or learner.client_port
        learner.start(cluster.initial_cluster(), state="existing")
        wait_until(learner.serves, "the learner serves")
        if not is_readable:
            deviations = wait_until(lambda: quota_setting(cluster, learner).get("deviations"), "the flags are listed")
            assert {one["name"]: one["flag"] for one in deviations}[etcd.name] == "unknown", deviations

        client = etcd.client()
        for i in range(20):
            client.put(f"key{i}", noise(200_000))
        wait_until(lambda: not learner.alive(), "the learner stops")
        assert learner.process.returncode == 1
        last_line = learner.log().splitlines()[-1]
        assert ("--quota-backend-bytes=100000000" if is_readable else "could not be read") in last_line, last_line
        client.put("key", "value")
        assert not cluster.etcdctl("alarm", "list", members=[etcd]).strip()
