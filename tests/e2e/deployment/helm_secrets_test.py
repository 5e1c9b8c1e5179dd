"""The Helm chart's secrets, with rendered manifests: lost secrets, refused CA changes, and the user's own certificates."""

import re
from pathlib import Path

import pytest
from certificates import Authority
from chart import RenderedRelease, Witness, kubectl, release_on, wait_until
from containers import run
from kubernetes import with_nodes

pytestmark = [
    pytest.mark.part("containers-helm"),
    pytest.mark.busy,
    pytest.mark.time_limit(1500),
    pytest.mark.needs("bare_system", "kubernetes"),
    pytest.mark.no_tsan,
]

MANUAL = Path(__file__).resolve().parents[3] / "docs/guide/helm.md"


def test_lost_secrets_are_replaced_or_the_job_says_what_to_do():
    def test(folder):
        release = release_on(folder, kind=RenderedRelease)

        def secrets():
            return {name: release.secret(f"kvorum-{name}") for name in ("root", "tls", "server", "peer")}

        def run_job():
            return release.secrets_job(release.start_secrets_job())

        def set_authorities(numbers):
            release.upgrade(f"tls.authorities={{{numbers}}}")
            return release.secrets_job()

        assert not release.upgrade() and not release.secrets_job() and release.settles() == 3
        first, pods = secrets(), release.uids()
        with Witness(release):
            assert not release.upgrade() and not run_job() and (secrets(), release.uids()) == (first, pods), "a second sync changes nothing"
            for name in ("tls", "server", "peer"):
                kubectl("delete", "secret", f"kvorum-{name}")
                assert not run_job() and secrets()[name]["ca.crt"] == first[name]["ca.crt"]
            before = secrets()
            assert "set tls.authorities to {1,2}" in set_authorities("2") and secrets() == before
            release.settles()

            kubectl("delete", "secret", "kvorum-authority-1")
            assert not release.upgrade() and not release.secrets_job() and secrets() == before, "a lost CA stays trusted"
            kubectl("annotate", "--overwrite", "secret", "kvorum-server", "kvorum/day=1")
            assert "set tls.authorities to {1,N}" in run_job() and secrets() == before
            release.settles()
            assert "the key of CA 1 is missing" in set_authorities("1,2")
            assert secrets()["tls"]["ca.crt"].startswith(first["tls"]["ca.crt"]) and secrets()["tls"] != first["tls"]
            release.settles()
            assert not set_authorities("2") and first["tls"]["ca.crt"] not in secrets()["tls"]["ca.crt"]
            release.settles()
            assert not set_authorities("2,3") and not set_authorities("3")
            release.settles()
            before = secrets()
            assert "CA 2 was replaced" in set_authorities("3,2") and secrets() == before, "a rollback brings no CA back"
            assert not release.upgrade() and release.settles() == 3

        assert release.ctl("put", "key", "kept")
        kubectl("delete", "secret", "kvorum-tls", "kvorum-server", "kvorum-peer", "kvorum-authority-3")
        release.upgrade("tls.authorities={4}", "updateStrategy=OnDelete")
        wait_until(lambda: "delete all pods with --now" in (kubectl("logs", "--selector=app.kubernetes.io/name=kvorum-job", check=False) or ""), "the job refuses")
        assert not release.secret("kvorum-peer") and release.ctl("get", "key") == "key\nkept\n"
        kubectl("delete", "--now", "pods", *release.pods())
        assert not release.secrets_job() and release.settles() == 3 and release.ctl("get", "key") == "key\nkept\n"
        assert secrets()["root"] == first["root"]

    with_nodes(test)


def test_the_certificate_names_of_the_manual_are_enough():
    def test(folder):
        release = release_on(folder, "tls.existingSecret=own-server", "tls.existingPeerSecret=own-peer", "auth.existingSecret=own-root",
                             kind=RenderedRelease)
        rows = re.findall(r"^\| (server|peer) \|(.*?)\|", MANUAL.read_text(encoding="utf-8"), re.MULTILINE)
        assert [kind for kind, _ in rows] == ["server", "peer"]
        for kind, names in rows:
            ca = Authority(folder, f"{kind}-ca")
            certificate, key = ca.make(kind, ",".join(f"DNS:{name}" for name in re.findall(r"`(.*?)`", names.replace("NAMESPACE", "default"))))
            kubectl("create", "secret", "generic", f"own-{kind}", f"--from-file=tls.crt={certificate},tls.key={key},ca.crt={ca.file}")
        kubectl("create", "secret", "generic", "own-root", "--from-literal=password=own")
        assert not release.upgrade() and release.settles() == 3 and "kvorum-secrets" not in release.manifests
        assert release.ctl("put", "key", "value")
        client = ("etcdctl", "--endpoints=https://kvorum.default.svc:2379", f"--cacert={folder}/server-ca.pem", "--user=root:own")
        assert run(*client, "get", "key") == "key\nvalue\n"
        # Not --cluster: with that flag, etcdctl 3.4 asks for the member list without logging in.
        advertised = re.findall(r"https://\S+:2379", run(*client, "member", "list"))
        assert len(advertised) == 3
        for url in advertised:
            assert run("etcdctl", f"--endpoints={url}", *client[2:], "get", "key") == "key\nvalue\n"
        pods = release.uids()
        kubectl("delete", "pod", "kvorum-2", "--timeout=60s")
        assert release.settles() == 3 and release.uids()["kvorum-2"] != pods["kvorum-2"]

    with_nodes(test)
