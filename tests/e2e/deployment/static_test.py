"""The static programs, from the tarball with etcd's layout: alone in an empty root, and under envtest."""

import json
import os
import re
import subprocess
import tarfile
from pathlib import Path

import dnsmasq
import go_client
import kubernetes
import pytest
from bucket import Bucket
from certificates import Authority
from conda_packages import conda_program
from installation import packages
from tool import run

import cluster

pytestmark = [pytest.mark.part("containers-packages"), pytest.mark.needs("bare_system"), pytest.mark.no_tsan]

CONTROLLER_RUNTIME = "sigs.k8s.io/controller-runtime@v0.22.4"
PROGRAMS = ("etcd", "etcdctl", "etcdutl")
DNS_PORT = 53
# Makes every algorithm unavailable, because the provider cannot be loaded.
ONLY_FIPS = """openssl_conf = init
[init]
providers = providers
alg_section = algorithms
[providers]
fips = fips
[fips]
activate = 1
[algorithms]
default_properties = fips=yes
"""


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    """The unpacked folder."""
    (path,) = Path(packages()).glob("etcd-*.tar.gz")
    folder = tmp_path_factory.mktemp("release")
    run("tar", "-C", folder, "-xzf", path)
    return folder / path.name.removesuffix(".tar.gz")


class Root:
    """A root directory without libraries, /dev or /proc."""

    def __init__(self, folder, release, *programs):
        self.path = folder / "root"
        self.path.mkdir()
        for name in programs:
            os.link(release / name, self.path / name)

    def write(self, name, text):
        path = self.path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="ascii")

    def command(self, words, variables):
        return ["env", "-i", *(f"{name}={value}" for name, value in variables.items()), "/usr/bin/unshare", f"--root={self.path}", *words]

    def run(self, *words, **variables):
        done = subprocess.run(self.command(words, variables), capture_output=True, text=True, check=False, timeout=cluster.PATIENCE)
        return done.stdout + done.stderr

    def server(self, members, **variables):
        (member,) = members.members
        member.program, member.directory = "/etcd", "/data"
        member.command = lambda words: self.command(words, variables)
        members.start()
        return member


def test_the_tarball_has_the_names_of_etcd(release):
    version = re.search(r"etcd Version: (\S+)", run(release / "etcd", "--version"))[1]
    assert release.name == f"etcd-v{version}-linux-amd64"
    with tarfile.open(*Path(packages()).glob("kvorum-*.tar.gz")) as ours:
        files = {entry.name.partition("/")[2]: entry for entry in ours}
        for name in PROGRAMS:
            assert (release / name).read_bytes() == ours.extractfile(files["bin/" + name.replace("etcd", "kvorum")]).read()
            assert (release / name.replace("etcd", "kvorum")).samefile(release / name)
            headers = run("readelf", "--wide", "--program-headers", "--dynamic", release / name)
            assert "INTERP" not in headers and "NEEDED" not in headers and "Position-Independent" in headers, headers


def test_the_server_runs_alone(release, tmp_path, new_cluster):
    root, members = Root(tmp_path, release, "etcd"), new_cluster(["kvorum"])
    member = root.server(members)
    member.client().put("greeting", "hello")
    threads = [path.read_text() for path in Path(f"/proc/{member.process.pid}/task").glob("*/comm")]
    assert "jemalloc_bg_thd\n" in threads, threads
    member.kill()
    assert members.start().any_client().get("greeting") == "hello"
    assert "Authentication Enabled" in "".join(
        run(release / "etcdctl", f"--endpoints={member.endpoint}", *words.split()) for words in ("user add root:secret", "auth enable"))
    assert "hello" in run(release / "etcdctl", f"--endpoints={member.endpoint}", *cluster.LONG_TIMEOUTS, "--user=root:secret", "get", "greeting")


def test_names_come_from_the_hosts_file_and_dns_whatever_nsswitch_says(release, tmp_path, new_cluster):
    root = Root(tmp_path, release, "etcd", "etcdctl")
    with dnsmasq.Dns([dnsmasq.host("dns.test")], DNS_PORT) as dns:
        root.write("etc/nsswitch.conf", "hosts: resolve [UNAVAIL=return] files dns\n")
        root.write("etc/hosts", "127.0.0.1 file.test\n")
        root.write("etc/resolv.conf", f"nameserver {dns.host}\nsearch test\n")
        member = root.server(new_cluster(["kvorum"]))
        for host in ("file.test", "dns.test", "dns"):
            assert root.run("/etcdctl", f"--endpoints={host}:{member.client_port}", *cluster.LONG_TIMEOUTS, "put", "k", "v") == "OK\n"
        assert "no such host" in root.run("/etcdctl", f"--endpoints=missing.test:{member.client_port}", "put", "k", "v")


@pytest.mark.parametrize("ca_file", ["etc/ssl/certs/ca-certificates.crt", "etc/pki/tls/certs/ca-bundle.crt",
                                     "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"])
def test_a_bucket_is_reached_over_tls_with_the_cas_of_the_system(release, tmp_path, new_cluster, ca_file):
    root, authority = Root(tmp_path, release, "etcd", "etcdutl"), Authority(str(tmp_path))
    authority.make("bucket", "DNS:s3.test")
    bucket = Bucket((authority.path("bucket.pem"), authority.path("bucket.key")))
    variables = bucket.variables(AWS_ENDPOINT_URL=bucket.url.replace("127.0.0.1", "s3.test"), AWS_S3_ADDRESSING_STYLE="path")
    with dnsmasq.Dns([dnsmasq.host("s3.test")], DNS_PORT) as dns:
        root.write("etc/resolv.conf", f"nameserver {dns.host}\n")
        root.write("usr/lib/ssl/openssl.cnf", ONLY_FIPS)
        root.write(ca_file, Path(Authority(str(tmp_path), "other").path("other.pem")).read_text())
        assert "AWS_CA_BUNDLE" in root.run("/etcdutl", "list", "s3://b/a", **variables) and not bucket.requests

        root.write(ca_file, Path(authority.path("ca.pem")).read_text())
        member = root.server(new_cluster(["kvorum"], flags=["--archive=s3://b/a"]), **variables)
        revision = member.client().put("greeting", "hello")
        cluster.wait_until(lambda: any(f"-{revision:016x}-" in name for name in bucket.objects.copy()), "the write is archived")
        assert all(request.headers["Authorization"].startswith("AWS4-HMAC-SHA256") for request in bucket.requests)
        member.kill()
        output = root.run("/etcdutl", "restore", "s3://b/a", "--data-dir=/restored", **variables)
        assert (root.path / "restored/member/snap").is_dir(), output
    bucket.close()


@pytest.mark.parametrize("ca_file", ["usr/lib/ssl/cert.pem", "etc/pki/tls/certs/ca-bundle.crt", "etc/ssl/ca-bundle.pem"], ids="cas_in_{}".format)
def test_a_member_is_verified_with_the_cas_of_the_system(release, tmp_path, new_cluster, ca_file):
    root, authority = Root(tmp_path, release, "etcdctl"), Authority(str(tmp_path))
    authority.make("member", "IP:127.0.0.1")
    url = f"https://127.0.0.1:{cluster.free_port()}"
    members = new_cluster(["kvorum"], flags=[f"--cert-file={authority.path('member.pem')}", f"--key-file={authority.path('member.key')}"])
    members.members[0].flags.append(f"--listen-client-urls={url},http://{members.members[0].endpoint}")
    members.start()
    put = ("/etcdctl", f"--endpoints={url}", *cluster.LONG_TIMEOUTS, "put", "k", "v")
    assert "unknown authority" in root.run(*put)
    root.write(ca_file, Path(authority.path("ca.pem")).read_text())
    assert root.run(*put) == "OK\n"
    root.write("fips.cnf", ONLY_FIPS)
    assert "OPENSSL_CONF" in root.run(*put, OPENSSL_CONF="/fips.cnf")


def test_openssl_conf_applies(release, tmp_path):
    root, authority = Root(tmp_path, release, "etcdutl"), Authority(str(tmp_path))
    authority.make("bucket", "IP:127.0.0.1")
    bucket = Bucket((authority.path("bucket.pem"), authority.path("bucket.key")))
    root.write("etc/ssl/certs/ca-certificates.crt", Path(authority.path("ca.pem")).read_text())
    root.write("strict.cnf", "openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\nCipherString = DEFAULT:@SECLEVEL=5\n")
    assert "there is no archive" in root.run("/etcdutl", "list", "s3://b/a", **bucket.variables())
    assert "SSL" in root.run("/etcdutl", "list", "s3://b/a", **bucket.variables(OPENSSL_CONF="/strict.cnf"))
    bucket.close()


def test_every_linked_library_has_a_license_and_the_lgpl_ones_have_sources(release):
    components = json.loads((release / "Documentation/sbom.cdx.json").read_text())["components"]
    licenses = release / "Documentation/licenses"
    assert {one["name"] for one in components} == {path.name.removesuffix(".copyright") for path in licenses.glob("*.copyright")}
    assert (licenses / "NOTICE").is_file() and (licenses / "common-licenses/LGPL-2.1").is_file()
    versions = {re.search(r"(?:upstream=|pkg:generic/)([^@]+)", one["purl"])[1]: one["version"] for one in components}
    assert {"gcc", "glibc", "openssl", "curl", "fmtlib", "libisal", "wslay", "lmdb", "jemalloc", "abseil"} <= set(versions)
    with tarfile.open(*Path(packages()).glob("kvorum-*-sources.tar")) as sources:
        names = {name.partition("/")[2] for name in sources.getnames()}
    assert {"kvorum/scripts/tarball", *(f"libraries/{name}_{versions[name].split(':')[-1]}.dsc" for name in ("glibc", "libxcrypt"))} <= names


@pytest.mark.busy
@pytest.mark.time_limit(900)
def test_envtest_starts_a_control_plane(release, tmp_path):
    os.link(release / "etcd", tmp_path / "etcd")
    (tmp_path / "kube-apiserver").symlink_to(conda_program(f"kubernetes-server={kubernetes.VERSION}", "kube-apiserver"))
    launcher = go_client.built(str(Path(__file__).with_name("envtest.go")), modules=[CONTROLLER_RUNTIME])
    assert run(launcher, KUBEBUILDER_ASSETS=str(tmp_path), KUBEBUILDER_CONTROLPLANE_START_TIMEOUT="300s") == "hello\n"
