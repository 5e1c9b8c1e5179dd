"""A member reads the machine's hosts file and CAs as etcd does."""

import shlex
import subprocess
from pathlib import Path

import pytest
from certificates import Authority
from control_group import UNSHARE, need_namespaces
from secure import SecureCluster

import cluster


def with_etc(folder: Path, program: str, files: dict[str, str]) -> str:
    """The path of a script that runs `program` with only these files in /etc."""
    need_namespaces()
    for name, text in files.items():
        (folder / "etc" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "etc" / name).write_text(text)
    command = [*UNSHARE, "sh", "-c", 'mount --bind "$0" /etc && exec "$@"', str(folder / "etc"), program]
    script = folder / "run"
    script.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
    script.chmod(0o700)
    return str(script)


@pytest.mark.parametrize("kind", ["etcd", "kvorum"], ids="wildcard_at_{}".format)
def test_any_name_of_a_peers_address_may_match(tmp_path: Path, kind: str) -> None:
    hosts = "127.0.0.1 localhost\n127.0.0.2 a a.site.test\n127.0.0.3 b\n127.0.0.3 b.site.test.\n127.0.0.4 c c.other.test\n"
    with SecureCluster([kind]) as members:
        (member,) = members.members
        member.program = with_etc(tmp_path, member.program, {"hosts": hosts})
        members.start()
        members.authority.make("wildcard", "DNS:*.site.test")
        accepted = ["peerURLs" in members.curl(f"{member.peer_url}/members", "--http1.1", "--interface", f"127.0.0.{number}", certificate="wildcard")
                    for number in (2, 3, 4)]
        assert accepted == [True, True, False]


def test_a_peer_url_with_a_final_dot_is_found_in_the_hosts_file(tmp_path: Path) -> None:
    program = with_etc(tmp_path, cluster.KVORUM, {"hosts": "127.0.0.1 localhost a.site.test\n"})
    subprocess.run([program, "--check-config", "--name=a", f"--data-dir={tmp_path}/data", "--initial-advertise-peer-urls=http://127.0.0.1:2380",
                    "--initial-cluster=a=http://a.site.test.:2380"], check=True, timeout=cluster.PATIENCE)


def test_the_cas_of_the_system_are_found_where_go_looks(tmp_path: Path) -> None:
    authority = Authority(str(tmp_path))
    certificate, key = authority.make("peer", "IP:127.0.0.1")
    url = "https://127.0.0.1:2380"
    for number, path in enumerate(["pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "pki/tls/cacert.pem", "ssl/ca-bundle.pem", "ssl/cert.pem",
                                   "ssl/certs/any name", "pki/tls/certs/own.crt", "elsewhere.pem"]):
        files = {"hosts": "127.0.0.1 localhost\n", "ssl/certs/README": "no certificate", path: Path(authority.file).read_text()}
        done = subprocess.run([with_etc(tmp_path / str(number), cluster.KVORUM, files), "--check-config", f"--data-dir={tmp_path}/data",
                               f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}", f"--initial-cluster=default={url}",
                               f"--peer-cert-file={certificate}", f"--peer-key-file={key}"], capture_output=True, text=True, check=True, env={})
        assert ("unknown authority" in done.stderr) == (path == "elsewhere.pem"), (path, done)
