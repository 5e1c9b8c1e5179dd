"""A release of the last Helm chart, with that release's own programs, is upgraded under a client's writes."""

import re
from pathlib import Path

import kvorum_release
import pytest
from chart import RenderedRelease, Witness, helm, kubectl, release_on, shell
from containers import run
from kubernetes import with_nodes
from node import image_of

pytestmark = [
    pytest.mark.part("containers-upgrades"),
    pytest.mark.busy,
    pytest.mark.time_limit(3000),
    pytest.mark.needs("bare_system", "kubernetes"),
    pytest.mark.no_tsan,
]

SECRETS = ("kvorum-tls", "kvorum-root", "kvorum-server", "kvorum-peer")


def install_old(folder, programs, *values):
    run("sh", "-ec", f"git -C {kvorum_release.ROOT} archive {kvorum_release.COMMIT} packaging/helm | tar -xC {folder}")
    tag = re.search(r'^appVersion: "?([\w.-]+)', (folder / "packaging/helm/kvorum/Chart.yaml").read_text(), re.MULTILINE)[1]
    image = image_of(folder / "old.tar", f"localhost/old:{tag}", {f"/usr/bin/{name}": kvorum_release.program(name) for name in programs})
    release = release_on(folder, *values, more_images=[image])
    arguments = ["kvorum", folder / "packaging/helm/kvorum", *(f"--set={value}" for value in ("image.repository=localhost/old", *values))]
    assert not helm("install", *arguments)
    release.settles()
    return release


def run_from_manual(beginning):
    manual = Path(kvorum_release.ROOT, "docs/guide/helm.md").read_text(encoding="utf-8")
    return shell(re.search(f"^{beginning} .*?(?=^```)", manual, re.MULTILINE | re.DOTALL)[0].replace("NAMESPACE", "default"))


def upgrade_with_old_values(release):
    assert not helm("upgrade", "kvorum", release.chart, "--reuse-values", "--set=image.repository=kvorum-etcd")
    assert not release.secrets_job()
    release.settles()


def test_a_release_keeps_its_secrets_and_moves_to_rendered_manifests():
    def test(folder):
        values = ("tls.extraNames={etcd.example.com}", "tls.days=90", "commonLabels.team=a", "podAnnotations.a=b")
        release = install_old(folder, ["kvorum", "kvorumctl"], *values, "tls.authorities={3}")
        secrets = [release.secret(name) for name in SECRETS]
        with Witness(release):
            upgrade_with_old_values(release)
            release.roll_back(1)
            release.settles()
            rendered = RenderedRelease(release.kubernetes, release.chart, *values, "storage.size=13Gi")
            assert not rendered.upgrade()
            # kubectl prunes only what it has applied, so Helm's finished job is still there.
            assert not rendered.secrets_job(re.search(r"name: (kvorum-secrets-\w+)", rendered.manifests)[1])
            rendered.settles()
            assert 'job.batch "secrets-now" deleted' in run_from_manual("kubectl create job")
            assert secrets == [release.secret(name) for name in SECRETS]
            kubectl("annotate", "--overwrite", "secret", "kvorum-server", "kvorum/day=1")
            assert not rendered.secrets_job(rendered.start_secrets_job())
            for name, content in release.secret("kvorum-server").items():
                (folder / name).write_text(content)
            assert (folder / "tls.crt").read_text() != secrets[2]["tls.crt"] and (folder / "ca.crt").read_text() == secrets[0]["ca.crt"]
            run("openssl", "verify", "-x509_strict", "-verify_hostname", "etcd.example.com", "-CAfile", folder / "ca.crt", folder / "tls.crt")

    with_nodes(test)
