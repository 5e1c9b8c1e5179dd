"""The Helm chart, installed by Helm on nodes with a real kubelet. Its pods run from the real image."""

import os
import re
import signal
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "support"))
import kvorum_release
from chart import SERVICE, Client, Release, Witness, helm, kubectl, wait_until
from containers import run
from install_test import packages
from kubernetes import FOLDER, Kubernetes, program, with_nodes
from node import image_of

import cluster


def chart():
    return next(Path(packages()).glob("kvorum-*.tgz"))


def release_on(folder, *values, more_images=()):
    images = [next(Path(packages()).glob("kvorum-etcd-*.image.tar")), *more_images]
    return Release(Kubernetes(folder, 3, images), chart(), *values)


def shell(commands):
    return run("bash", "-ec", "cd $KVORUM_TEST_FOLDER\n" + commands, PATH=f"{FOLDER}/bin:{os.environ['PATH']}")


def a_new_user_follows_the_notes_and_the_refusals():
    def test(folder):
        release = release_on(folder)
        assert not release.upgrade()
        notes = run(program("helm"), "get", "notes", "kvorum")
        assert shell("\n".join(re.findall(r"^  ((?:kubectl|curl|\w+=).*)", notes, re.MULTILINE))).endswith("OK\nhello\n")
        password = release.secret("kvorum-root")["password"]
        assert run("etcdctl", f"--endpoints=https://{SERVICE}:2379", f"--cacert={folder}/ca.crt", f"--user=root:{password}", "get", "greeting")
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
            address = release.pods()["kvorum-0"]["status"]["podIP"]
            for name in ("etcd.example.com", "192.0.2.7"):
                run("curl", "-fsS", "--cacert", folder / "ca.crt", "--connect-to", f"::{address}:", f"https://{name}:2379/version")

            release.values = larger
            assert not release.upgrade()
            certificate, before = release.secret("kvorum-server"), release.uids()
            assert not release.upgrade() and release.secret("kvorum-server") == certificate
            kubectl("annotate", "--overwrite", "secret", "kvorum-server", "kvorum/day=1")
            assert not release.upgrade() and release.secret("kvorum-server")["tls.crt"] != certificate["tls.crt"], "it is renewed"
            assert release.uids() == before

            with release.pending("kvorum-0"):
                assert "would lose the majority" in release.upgrade("podLabels.a=b")
                assert "cause quorum loss" in release.roll_back()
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


def no_set_of_empty_pods_founds_a_second_cluster():
    def test(folder):
        release = release_on(folder, "oneMemberPerNode=false", "extraArgs={--replace-after=10s}")
        assert not release.upgrade("members=1")
        release.settles()
        with Witness(release):
            first = release.uids()["kvorum-0"]
            assert not release.upgrade("members=5") and release.settles() == 5 and release.uids()["kvorum-0"] == first
            assert "would remove the running member" in release.roll_back()
            assert "would lose the majority" in release.upgrade("members=1")
            assert not release.upgrade("podLabels.a=b") and release.settles() == 3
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


def a_release_of_0_2_0_is_upgraded_and_gets_new_secrets():
    def test(folder):
        image = image_of(folder / "old.tar", "localhost/old:0.2.0", kvorum_release.program("0.2"), "/usr/bin/kvorum")
        release = release_on(folder, more_images=[image])
        run("sh", "-ec", f"git -C {kvorum_release.ROOT} archive {kvorum_release.COMMITS['0.2']} packaging/helm | tar -xC {folder}")
        assert not helm("install", "kvorum", folder / "packaging/helm/kvorum", "--set=image.repository=localhost/old")
        release.settles()
        secrets = [release.secret(name) for name in ("kvorum-tls", "kvorum-root")]
        with Witness(release):
            assert "not all pods" in release.upgrade("tls.authorities={0,1}")
            assert not helm("upgrade", "kvorum", release.chart, "--reuse-values", "--set=image.repository=kvorum-etcd")
            release.settles()
            assert secrets == [release.secret(name) for name in ("kvorum-tls", "kvorum-root")]
            assert not release.roll_back(1)
            release.settles()
            assert not release.upgrade()
            release.settles()
            assert "{0,1}, {1,0} and {1}" in run(program("helm"), "get", "notes", "kvorum")
            assert "three upgrades" in release.upgrade("tls.authorities={1}")
            for step in ("{0,1}", "{1,0}"):
                assert not release.upgrade(f"tls.authorities={step}")
                release.settles()
            assert not release.upgrade("tls.authorities={1}")
            release.settles()
            assert list(release.secret("kvorum-tls")) == ["ca.crt"]
            assert secrets[0]["ca.crt"] not in release.secret("kvorum-peer")["ca.crt"]
            Client(release).log_in()

    with_nodes(test)


def values_are_checked():
    template = [program("helm"), "template", "x", chart()]
    for value in ("members=2", "member=3", "archive.url=/archive/a", "archive.url=bucket", "quota=2Gi", "quota=20GiB",
                  "storage.size=10GB", "archive.url=s3://", "restore.to=5", "tls.authorities={0}", "tls.existingSecret=a,tls.extraNames={b}"):
        assert run(*template, f"--set={value}", check=False) is None, value
    text = run(*template, "--set=enabled=true,monitoring.podMonitor=true,tls.existingSecret=own,auth.existingSecret=own,restore.from=s3://b",
               "--set-json=restore.to=12345678")
    assert "kind: PodMonitor" in text and "pre-install" not in text and "--restore-to=12345678" in text
    values = ["commonLabels.a", "commonAnnotations.a", "podLabels.b", "service.annotations.b", "extraEnv[0].name", "tls.existingPeerSecret",
              "extraEnvFrom[0].secretRef.name", "extraVolumes[0].name", "extraVolumeMounts[0].name", "affinity.nodeAffinity.a"]
    text = run(*template, "--set=foundOnce=false,podAnnotations=null,serviceAccount.annotations=null", *(f"--set={name}=value{number}" for number, name in enumerate(values)))
    assert all(f"value{number}" in text for number in range(len(values))) and "kind: Role" not in text


if __name__ == "__main__":
    cluster.run_tests([a_new_user_follows_the_notes_and_the_refusals, no_set_of_empty_pods_founds_a_second_cluster,
                       a_release_of_0_2_0_is_upgraded_and_gets_new_secrets, values_are_checked])
