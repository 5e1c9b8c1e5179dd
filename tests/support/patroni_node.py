"""Patroni with a real PostgreSQL, on a test's cluster."""

import contextlib
import json
import tempfile
from pathlib import Path

import daemons
from tool import Process

import cluster

DEBIAN_PYTHON = ["env", f"PYTHONPATH={daemons.FOLDER}/patroni/usr/lib/python3/dist-packages", "/usr/bin/python3", "-B"]
IS_LEADER = "the leader with the lock"
TTL_SECONDS = 20  # Patroni's minimum


def link_postgres_programs(folder):
    programs = list(daemons.FOLDER.glob("postgresql*/usr/lib/postgresql/*/bin/*"))
    assert programs, "PostgreSQL is missing: run scripts/install --applications"
    for program in programs:
        Path(folder, program.name).symlink_to(program)


@contextlib.contextmanager
def configured_patroni(api, members, **access):
    """Yields a folder with the configuration, and PostgreSQL's port."""
    with tempfile.TemporaryDirectory() as folder:
        link_postgres_programs(folder)
        port = cluster.free_port()
        rest, postgres = f"127.0.0.1:{cluster.free_port()}", f"127.0.0.1:{port}"
        Path(folder, "patroni.yml").write_text(json.dumps({
            "scope": "shop", "name": "primary", api: {"hosts": [member.endpoint for member in members], **access},
            "restapi": {"listen": rest, "connect_address": rest},
            "bootstrap": {"dcs": {"ttl": TTL_SECONDS, "loop_wait": 2, "retry_timeout": 9}, "initdb": ["no-sync", {"locale": "C"}]},
            "postgresql": {"listen": postgres, "connect_address": postgres, "data_dir": f"{folder}/data", "pgpass": f"{folder}/pgpass",
                           "bin_dir": folder, "parameters": {"unix_socket_directories": folder},
                           "authentication": {role: {"username": role, "password": "secret"} for role in ("superuser", "replication")}},
            "watchdog": {"mode": "off"}}))
        yield folder, port


@contextlib.contextmanager
def started_patroni(python, folder):
    # PostgreSQL does not run as root. The PID namespace ends PostgreSQL together with Patroni.
    isolated = ["unshare", "--map-user=nobody", "--map-group=nogroup", "--pid", "--mount-proc", "--kill-child"]
    with Process([*isolated, *python, "-m", "patroni", "patroni.yml"], folder) as patroni:
        try:
            yield patroni
        finally:
            print(patroni.output()[-5000:])
