"""The Helm chart, installed by Helm on nodes with a real kubelet. The pods run from the real image."""

import json
import os
import re
import signal
from pathlib import Path

import pytest
from chart import (
    SERVICE,
    RenderedRelease,
    Witness,
    helm,
    kubectl,
    release_on,
    shell,
    wait_until,
)
from containers import run
from kubernetes import program, with_nodes

import cluster

pytestmark = [
    pytest.mark.part("containers-helm"),
    pytest.mark.busy,
    pytest.mark.time_limit(1500),
    pytest.mark.needs("bare_system", "kubernetes"),
    pytest.mark.no_tsan,
]


def test_a_new_user_follows_the_notes_and_the_refusals():
    def test(folder):
        release = release_on(folder)
        assert not release.upgrade()
        notes = run(program("helm"), "get", "notes", "kvorum")
        assert shell("\n".join(re.findall(r"^  ((?:kubectl|curl|\w+=).*)", notes, re.MULTILINE))).endswith("OK\nhello\n")
        password = release.secret("kvorum-root")["password"]
        assert run("etcdctl", f"--endpoints=https://{SERVICE}:2379", f"--cacert={folder}/ca.crt", f"--user=root:{password}", "get", "greeting")
        shell(f"kubectl exec kvorum-0 -- kvorumctl snapshot save - > backup.db; {Path(cluster.KVORUM).parent}/kvorumutl snapshot restore backup.db")
        assert release.ctl("--password=wrong", "get", "k") is None
        assert len({pod["spec"]["nodeName"] for pod in release.pods().values()}) == 3
        assert list(release.secret("kvorum-tls")) == ["ca.crt"]
        for name, content in release.secret("kvorum-server").items():
            (folder / name).write_text(content)
        assert run("curl", "-fsk", "--cert", folder / "tls.crt", "--key", folder / "tls.key",
                   "https://kvorum-0.kvorum-members.default.svc:2380/members", check=False) is None, "the server's key makes no member"

        with Witness(release) as witness:
            release.settles()
            before = release.uids()
            larger = ("quota=8GiB", "storage.size=32Gi")
            shell("\n".join(re.findall(r"^  (kubectl .*)", release.upgrade(*larger), re.MULTILINE)))
            assert release.uids() == before and not release.upgrade(*larger, "tls.extraNames={etcd.example.com,192.0.2.7}")
            release.settles()
            assert {claim["spec"]["resources"]["requests"]["storage"] for claim in release.kubernetes.items("persistentvolumeclaims")} == {"32Gi"}
            assert all("Prune=false" in json.dumps(claim) for claim in release.kubernetes.items("persistentvolumeclaims"))
            address = release.pods()["kvorum-0"]["status"]["podIP"]
            for name in ("etcd.example.com", "192.0.2.7"):
                wait_until(lambda name=name: run("curl", "-fsS", "--cacert", folder / "ca.crt", "--connect-to", f"::{address}:",
                                                 f"https://{name}:2379/version", check=False), f"the certificate is valid for {name}")

            release.values = larger
            before = release.uids()
            assert not release.upgrade() and not release.secrets_job() and release.uids() == before
            assert "do not trust CA 2 yet" in release.upgrade("tls.authorities={2}")
            assert "no CA in common" in release.upgrade("tls.existingPeerSecret=kvorum-server")
            assert "storage.className" in release.upgrade("storage.className=other")

            with release.pending("kvorum-0"):
                assert "would lose the majority" in release.upgrade("podLabels.a=b")
                assert not release.upgrade("podLabels.a=b", "updateStrategy=OnDelete")
                assert "would lose the majority" in release.upgrade("podLabels.a=b")
                kubectl("delete", "--wait=false", "pod/kvorum-2")
                server = int(run("pgrep", "-f", "^kvorum --name=kvorum-2"))
                witness.expects_majority = False
                os.kill(server, signal.SIGSTOP)
                for _ in range(2):
                    assert release.ctl("--command-timeout=6s", "put", "k", "v", pod="kvorum-1") is None
                os.kill(server, signal.SIGCONT)
                witness.goes_on(40)
                witness.expects_majority = True
                assert Path(f"/proc/{server}").exists(), "a stall does not end its wait"
            kubectl("wait", "--for=condition=Ready", "--timeout=5m", "pod/kvorum-0")
            assert not release.upgrade("podLabels.a=b")
            release.settles()

    with_nodes(test)


def test_no_set_of_empty_pods_founds_a_second_cluster():
    def test(folder):
        release = release_on(folder, "oneMemberPerNode=false", "extraArgs={--replace-after=10s}")
        assert not release.upgrade("members=1")
        release.settles()
        with Witness(release) as witness:
            first = release.uids()["kvorum-0"]
            assert not release.upgrade("members=5") and release.settles() == 5 and release.uids()["kvorum-0"] == first
            release.roll_back()  # to one member: pods stop only while the others have a quorum
            wait_until(lambda: len(release.pods()) <= 3, "the spare pods stop")
            witness.goes_on(40)
            assert len(release.metrics()) >= 2
            assert not release.upgrade("members=5") and release.settles() == 5
            assert "would lose the majority" in release.upgrade("members=1")
            assert not release.upgrade("podLabels.a=b") and release.settles() == 3
            assert not release.upgrade("podLabels.a=b", "members=7") and release.settles() == 7
            release.roll_back()
            assert release.settles() == 3
        kubectl("wait", "--for=jsonpath={.data.ETCD_INITIAL_CLUSTER_STATE}=existing", "configmap/kvorum-founded")
        release.lose_volumes(*release.pods())
        wait_until(lambda: all(r'--initial-cluster-state is \"existing\"' in release.kubernetes.logs(pod) for pod in release.pods()), "all wait")
        wait_until(lambda: all(pod["status"].get("containerStatuses", [{}])[0].get("started") for pod in release.pods().values()), "they count as alive")
        assert not release.metrics()
        release.uninstall()
        assert not release.upgrade() and release.settles() == 3
        with release.pending("kvorum-0"):
            release.uninstall()

    with_nodes(test)


def test_a_failed_install_and_a_failed_upgrade_are_corrected():
    def test(folder):
        # The IDs are such as OpenShift assigns.
        release = release_on(folder, "podSecurityContext.runAsUser=1000770000", "podSecurityContext.runAsGroup=0",
                             "podSecurityContext.fsGroup=1000770000")
        assert not release.upgrade("image.repository=localhost/missing", "image.pullPolicy=Never")
        wait_until(lambda: len(release.pods()) == 3, "there are pods")
        assert not release.upgrade("extraArgs={--misspelled}")
        wait_until(lambda: all("--misspelled" in json.dumps(pod["spec"]) for pod in release.pods().values()), "all pods have the second mistake")
        assert not release.upgrade() and release.settles() == 3
        with Witness(release):
            assert helm("upgrade", "kvorum", release.chart, "--reuse-values", "--set=members=5", "--rollback-on-failure", "--timeout=20s"), \
                "two pods find no node"
            assert release.group()["spec"]["replicas"] == 3
            assert not release.upgrade() and release.settles() == 3

    with_nodes(test)


def test_a_release_is_reinstalled_rolled_back_and_restored_from_a_snapshot():
    def test(folder):
        release = release_on(folder, "oneMemberPerNode=false", "members=5")
        assert not release.upgrade("clusterDomain=wrong.example")
        wait_until(lambda: release.secret("kvorum-tls"), "there are certificates for the wrong names")
        release.uninstall()
        assert not release.upgrade() and release.settles() == 5
        assert not release.upgrade("service.annotations.a=b")
        assert release.ctl("put", "key", "kept")
        shell("mkdir -m 755 backups; kubectl exec kvorum-0 -- kvorumctl snapshot save - > backups/backup.db; chmod a+r backups/backup.db")

        release.set_password("changed")
        for apply_on_server in ("true", "false"):
            assert not helm("rollback", "kvorum", f"--server-side={apply_on_server}")
            assert release.secret("kvorum-root")["password"] == "changed"

        emptied = [f"kvorum-{number}" for number in range(3)]
        with release.pending("kvorum-3"), release.pending("kvorum-4"):
            release.lose_volumes(*emptied)
            wait_until(lambda: all("waiting" in release.kubernetes.logs(pod) for pod in emptied), "the empty majority waits")
            assert all(release.ctl("get", "key", pod=pod) is None for pod in emptied)

        release.uninstall()
        kubectl("delete", "pvc", "--all")
        kubectl("label", "--overwrite", "namespace", "default", "pod-security.kubernetes.io/warn=privileged")  # for the hostPath
        with_backups = ("members=3", f"archive.volume.hostPath.path={folder}/backups")
        assert not release.upgrade(*with_backups, "restore.from=/archive/missing")
        wait_until(lambda: any("there is no archive" in release.kubernetes.logs(pod) for pod in emptied), "the restore has failed")
        assert not release.upgrade(*with_backups, "restore.from=/archive/backup.db")
        assert release.settles() == 3 and release.ctl("get", "key") == "key\nkept\n"
        assert not helm("upgrade", "kvorum", release.chart, "--reuse-values")
        assert "--memory-budget-bytes=268435456" in json.dumps(release.group())

    with_nodes(test)


def test_a_release_recovers_from_quorum_loss():
    def test(folder):
        release = release_on(folder)
        assert not release.upgrade() and release.settles() == 3 and release.ctl("put", "key", "kept", pod="kvorum-1")
        kubectl("wait", "--for=jsonpath={.data.ETCD_INITIAL_CLUSTER_STATE}=existing", "configmap/kvorum-founded")
        release.lose_volumes("kvorum-0", "kvorum-2")
        wait_until(lambda: release.ctl("--command-timeout=3s", "get", "key", pod="kvorum-1") is None, "the quorum is lost")

        kubectl("delete", "--wait=false", "pvc/data-kvorum-0", "pvc/data-kvorum-2")
        assert not release.upgrade("extraArgs={--force-new-cluster}")
        release.replace_pods(release.pods())
        wait_until(lambda: release.ctl("put", "other", "forced", pod="kvorum-1"), "the chosen member serves")
        assert not helm("upgrade", "kvorum", release.chart, "--set-json", "extraArgs=[]")
        release.replace_pods(release.pods())
        assert release.settles() == 3
        assert {release.ctl("get", "--from-key", "key", pod=pod) for pod in release.pods()} == {"key\nkept\nother\nforced\n"}

    with_nodes(test)


def copy_to_namespace(release, namespace):
    """The objects and volumes, as a backup tool restores them into another namespace."""
    kubectl("create", "namespace", namespace)
    objects = json.loads(kubectl("get", "serviceaccount,role,rolebinding,secret,configmap,service,pvc,cronjob,statefulset", "-o", "json"))["items"]
    claims = {one["metadata"]["name"]: one["spec"].pop("volumeName") for one in objects if one["kind"] == "PersistentVolumeClaim"}
    for one in objects:
        one["metadata"] = {key: one["metadata"][key] for key in ("name", "labels", "annotations")
                           if key in one["metadata"] and (key, one["kind"]) != ("annotations", "PersistentVolumeClaim")}
        if one["kind"] == "Service" and one["spec"]["clusterIP"] != "None":
            del one["spec"]["clusterIP"], one["spec"]["clusterIPs"]

    def create(is_wanted):
        items = [one for one in objects if is_wanted(one["kind"]) and one["metadata"]["name"] not in ("default", "kube-root-ca.crt", "kubernetes")]
        run(program("kubectl"), "create", f"--namespace={namespace}", "--filename=-", text=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))

    create(lambda kind: kind != "StatefulSet")
    for claim, volume in claims.items():
        copy = wait_until(lambda claim=claim: kubectl("get", f"--namespace={namespace}", "pvc", claim, "-o", "jsonpath={.spec.volumeName}"), "a volume")
        run("cp", "-aT", "--sparse=always", release.kubernetes.folder / volume, release.kubernetes.folder / copy)
    create(lambda kind: kind == "StatefulSet")


def test_new_volumes_meet_the_disk_rule_and_old_ones_keep_their_size():
    def test(folder):
        release = release_on(folder)

        def size():
            return release.group()["spec"]["volumeClaimTemplates"][0]["spec"]["resources"]["requests"]["storage"]

        assert not helm("install", "other", release.chart, "--namespace=other", "--create-namespace", "--set=members=1")
        assert "storage: 13Gi" in run(program("helm"), "get", "manifest", "other", "--namespace=other")
        assert not helm("uninstall", "other", "--namespace=other")
        assert not release.upgrade("storage.size=10Gi")  # the default of earlier charts
        assert not release.upgrade() and size() == "10Gi" and release.settles() == 3
        release.remove()
        assert not release.upgrade() and size() == "10Gi", "the claims outlive the release"

    with_nodes(test)


def test_a_copy_in_another_namespace_stays_a_copy():
    def test(folder):
        release = release_on(folder, kind=RenderedRelease)
        assert not release.upgrade() and release.settles() == 3 and release.ctl("put", "key", "original")
        copy_to_namespace(release, "drill")

        def in_copy(*words):
            return kubectl("exec", "--namespace=drill", "kvorum-1", "--", "kvorumctl", *words, check=False)

        with Witness(release), release.pending("kvorum-1"):
            wait_until(lambda: "kvorum-1.kvorum-members.drill.svc.cluster.local:2380 to lead to this machine" in release.kubernetes.logs("kvorum-1"),
                       "the copy waits, because its certificate is for the original")
            assert in_copy("del", "key") is None
            assert not release.secrets_job(release.start_secrets_job("drill"), "drill")
            wait_until(lambda: in_copy("get", "key") == "key\noriginal\n", "the copy runs as a cluster of its own")
            assert in_copy("del", "key") == "1\n" and release.ctl("get", "key") == "key\noriginal\n"
        assert release.settles() == 3 and "drill" not in release.ctl("member", "list")
        assert release.ctl("get", "key", pod="kvorum-1") == "key\noriginal\n" and in_copy("get", "key") == ""

    with_nodes(test)
