"""Clients in other languages, logged in with a password, get the same results from Kvorum and from etcd."""

import os
import re
import subprocess

import go_client
import pytest
import secure
from python_packages import python_with

pytestmark = [pytest.mark.part("clients"), pytest.mark.etcd("3.7")]

FOLDER = os.path.dirname(os.path.abspath(__file__))
CLIENTS = os.path.join(FOLDER, "..", "e2e", "clients")
PATRONI = "patroni[etcd3,psycopg2-binary]==4.1.6"

USERS = """
user add root:rootpw
user grant-role root root
user add pat:pw
role add pat
role grant-permission pat --prefix=true readwrite /service/
role grant-permission pat --prefix=true readwrite /locks/
user grant-role pat pat
auth enable
"""


def same_on_both(command: list[str], expected: list[str]) -> None:
    """Runs the command with each server's CA and ports appended. The outputs must be equal, and contain `expected`."""
    said = []
    for kind in ("etcd", "kvorum"):
        tls = ("--cert-file={folder}/server.pem", "--key-file={folder}/server.key")
        with secure.SecureCluster([kind] * 3, client_tls=tls) as members:
            members.trust(certificate="")
            members.start()
            for line in USERS.strip().splitlines():
                members.etcdctl(*line.split(), members=members.members[:1])
            ports = [str(member.client_port) for member in members.members]
            if command[0].endswith("program"):
                ports = [f"https://127.0.0.1:{port}" for port in ports]
            else:
                ports = ports[:1]
            done = subprocess.run([*command, members.authority.file, *ports], capture_output=True, text=True,
                                  timeout=120, check=False)
            assert done.returncode == 0, f"{kind}: {done.stdout}{done.stderr}"
            assert kind == "etcd" or "invalid auth token" not in done.stderr, f"tried again: {done.stderr}"
            said.append(re.sub(r"\d{10,}|(?<='raft_term': ')\d+", "N", done.stdout))
    assert said[0] == said[1], f"etcd:\n{said[0]}\nkvorum:\n{said[1]}"
    for line in expected:
        assert line in said[0].splitlines(), said[0]


def test_python_etcd3() -> None:
    same_on_both(["/usr/bin/python3", "-B", os.path.join(CLIENTS, "users_etcd3.py")],
                 ["get: b'1'", "locked: True", "watch: b'seen'"])


def test_go() -> None:
    same_on_both([go_client.built(os.path.join(CLIENTS, "users.go"))],
                 ["put: <nil>", "put what was granted: <nil>", "watch: seen", "leads: me", "after the session: 0",
                  "put elsewhere: etcdserver: permission denied"])


def test_patroni() -> None:
    same_on_both([python_with(PATRONI), "-B", os.path.join(CLIENTS, "users_patroni.py")],
                 ["the leader: n1 of 123 ['n1']", "which wakes the replica: True"])
