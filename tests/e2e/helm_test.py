"""The Helm chart, installed by Helm in a real control plane. Its pods run from the real image."""

import json
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
from containers import Image, isolated, run
from install_test import packages
from kubernetes import ControlPlane, Kubelet, program

import cluster

PATIENCE = 3 * cluster.PATIENCE


def chart():
    return next(Path(packages()).glob("kvorum-*.tgz"))


class Release:
    def __init__(self, folder):
        self.api = ControlPlane(folder)
        self.kubelet = Kubelet(self.api, Image.load(next(Path(packages()).glob("kvorum-etcd-*.image.tar")), folder))
        self.api.call("PATCH", "/api/v1/namespaces/default", {"metadata": {"labels": {"pod-security.kubernetes.io/warn": "restricted"}}})

    def helm(self, *values):
        done = subprocess.run([program("helm"), "upgrade", "--install", "kvorum", chart(), *(f"--set={value}" for value in values)],
                              capture_output=True, text=True, check=False)
        return done.stdout + done.stderr

    def kubectl(self, *words, check=True):
        return run(program("kubectl"), *words, check=check)

    def ctl(self, *words, pod="kvorum-0"):
        """None if it fails."""
        found = self.kubelet.pod(pod)
        return found and found.container.run("kvorumctl", *words, check=False)

    def settles(self, members):
        def ids():
            status = json.loads(self.ctl("status", "-w", "json") or "{}")
            is_calm = status.get("failure_tolerance") == members // 2 and "nothing to do" in status["summary"]
            return is_calm and len(status["members"]) == members and {one["name"]: one["id"] for one in status["members"]}

        self.kubectl("rollout", "status", "statefulset/kvorum", f"--timeout={PATIENCE}s")
        return cluster.wait_until(ids, f"{members} members vote", PATIENCE)

    def evict(self, pod):
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        return run(program("kubectl"), "create", "--raw", f"/api/v1/namespaces/default/pods/{pod}/eviction", "-f", "-",
                   text=json.dumps(body), check=False)


def it_mends_itself_and_is_drained_upgraded_and_scaled():
    def test(folder):
        release = Release(folder)
        said = release.helm()
        assert "Clients connect to https://kvorum.default.svc:2379" in said and "PodSecurity" not in said, said
        before = release.settles(3)
        pods = release.api.call("GET", "/api/v1/pods")["items"]
        assert {int(pod["spec"]["nodeName"].removeprefix("node")) % 3 for pod in pods} == {0, 1, 2}, "each zone has one"
        first = release.kubelet.pod("kvorum-0")
        assert first.network.passes(first.spec["containers"][0]["livenessProbe"], first.spec["containers"][0])
        assert release.ctl("--endpoints=https://kvorum.default.svc:2379", "put", "k", "v") == "OK\n"
        assert release.ctl("--password=wrong", "get", "k") is None

        release.kubectl("delete", "--wait=false", "pvc/data-kvorum-0", "pod/kvorum-0")
        cluster.wait_until(lambda: release.kubelet.pod("kvorum-0") not in (None, first), "there is a new pod", PATIENCE)
        after = release.settles(3)
        assert after["kvorum-0"] != before["kvorum-0"] and release.ctl("get", "k") == "k\nv\n"

        cluster.wait_until(lambda: release.evict("kvorum-1"), "one may be evicted")
        assert release.evict("kvorum-2") is None, "but no second one"
        quick = "extraArgs={--replace-after=2s}"
        release.helm(quick)
        assert release.settles(3) == after

        release.helm(quick, "members=5")
        release.settles(5)
        assert "would lose the majority" in release.helm(quick, "members=1")
        release.helm(quick)
        assert release.settles(3) == after and release.ctl("get", "k", pod="kvorum-2") == "k\nv\n"
        assert not release.kubelet.restarts

    isolated(test)


def a_lost_cluster_is_restored_by_a_value():
    def test(folder):
        release = Release(folder)
        (folder / "archive").mkdir()
        (folder / "archive").chmod(0o777)
        release.kubectl("create", "secret", "generic", "keys", "--from-literal=keys=" + "ab" * 32)
        values = ["archive.url=/archive/a", f"archive.volume.hostPath.path={folder}/archive", "archive.keySecret=keys"]
        release.helm(*values, "members=1")
        release.settles(1)
        release.ctl("put", "k", "v")
        container = release.kubelet.pod("kvorum-0").container
        cluster.wait_until(lambda: list(folder.glob("archive/a/cluster-*/base/*/info")), "there is a copy")
        run(program("helm"), "uninstall", "kvorum")
        release.kubectl("delete", "pvc/data-kvorum-0")
        assert not container.is_running()

        release.helm(*values)
        cluster.wait_until(lambda: release.kubelet.pod("kvorum-2") and "which is in the archive" in
                           (folder / "kvorum-2.log").read_text(), "no empty cluster is founded", PATIENCE)
        waiting = release.kubelet.pod("kvorum-2")
        (spec,) = waiting.spec["containers"]
        assert waiting.network.passes(spec["livenessProbe"], spec) and not waiting.network.passes(spec["readinessProbe"], spec)
        run(program("helm"), "uninstall", "kvorum", "--cascade=foreground", "--wait")
        release.helm(*values, "restore.from=/archive/a")
        release.settles(3)
        assert release.ctl("get", "k", pod="kvorum-1") == "k\nv\n"

    isolated(test)


def values_are_checked():
    template = [program("helm"), "template", "x", chart()]
    for value in ("members=2", "member=3", "archive.url=/archive/a", "archive.url=bucket", "quota=2Gi", "quota=20GiB",
                  "storage.size=10GB", "archive.url=s3://", "restore.to=5"):
        assert run(*template, f"--set={value}", check=False) is None, value
    text = run(*template, "--set=enabled=true,monitoring.podMonitor=true,tls.existingSecret=own,auth.existingSecret=own,restore.from=s3://b",
               "--set-json=restore.to=12345678")
    assert "kind: PodMonitor" in text and "kind: Secret" not in text and "--restore-to=12345678" in text


if __name__ == "__main__":
    cluster.run_tests([it_mends_itself_and_is_drained_upgraded_and_scaled, a_lost_cluster_is_restored_by_a_value, values_are_checked])
