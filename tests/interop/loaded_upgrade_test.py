"""Clusters of the last release are upgraded under load, and go back. No acknowledged write is lost, no read is stale, and no alarm is raised."""

import contextlib
import re
import shlex
import ssl
import subprocess
from pathlib import Path

import kvorum_release
import pytest
from secure import SecureClient
from stored_files import ran_in_own_network
from tool import KVORUMCTL, run
from v2 import v2

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("releases"), pytest.mark.needs("last_release"), pytest.mark.busy, pytest.mark.time_limit(600)]

COMPRESSIBLE_VALUE = " ".join(f"field-{number}" for number in range(200))
# A member that was down needs a snapshot from the other release, and members compare their hashes while releases are mixed.
SETTINGS = {"snapshot-count": 200, "snapshot-catchup-entries": 50, "corrupt-check-time": "2s"}
FLAGS = [f"--{name}={value}" for name, value in SETTINGS.items()]


def call(member, path, body):
    with contextlib.closing(member.client()) as client:
        return client.call(path, body, timeout=cluster.PATIENCE)


def roll(members, load, program):
    for member in members.members:
        member.terminate()
        load.wait_for(400)
        member.program = program
        member.start()
        members.wait_ready()
        members.move_leader(member)  # so that each release leads the other
        load.wait_for(300)
        call(member, "kv/compaction", {"revision": max(load.acknowledged.copy().values())})
        load.wait_for(300)
        assert not call(member, "maintenance/alarm", {}).get("alarms")


def go_there_and_back(members, load, check):
    """`check` runs on each release."""
    load.wait_for(1000)
    for member in members.members:
        run(cluster.KVORUM, "--check-config", *member.process.args[1:], **member.environment)
    check()
    for program in (cluster.KVORUM, kvorum_release.program()):
        roll(members, load, program)
        check()
    load.stop().check()
    members.check_same()
    for member in members.members:
        assert not call(member, "maintenance/alarm", {}).get("alarms")
        assert "applied snapshot" in member.log()
        assert not re.findall(r'.*(?:"level":"fatal"|hash mismatch|CORRUPT|being repaired).*', member.log())


def test_there_and_back(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=FLAGS)
    for member in members.members:
        member.program = kvorum_release.program()
    members.start()
    assert v2(members.members[0]).put("/old", "value").status == 201

    def has_the_v2_key():
        assert all(v2(member).get("/old", quorum=True).node["value"] == "value" for member in members.members)

    go_there_and_back(members, cluster.Load(members, value=COMPRESSIBLE_VALUE), has_the_v2_key)


class MachineClient(SecureClient):
    def __init__(self, address, context):
        super().__init__(2379, context)
        self.address = address

    def connect(self, timeout):
        connection = super().connect(timeout)
        connection.host = self.address
        return connection


class Machine(cluster.Member):
    """A member with the files from `setup`. The member's name is its address."""

    context = None

    @property
    def endpoint(self):
        return f"https://{self.name}:2379"

    def install(self, site):
        text = (site / "kvorum.yaml").read_text().replace("/etc/kvorum/server.", f"{site}/machines/{self.name}.")
        text = text.replace("/etc/kvorum", str(site)).replace("/var/lib/kvorum", self.directory).replace("0.0.0.0", self.name)
        text = text.replace("/srv", str(site.parent))
        text += f"listen-peer-urls: http://{self.name}:2380\n" + "".join(f"{name}: {value}\n" for name, value in SETTINGS.items())
        Path(self.directory + ".yaml").write_text(text)
        self.context = ssl.create_default_context(cafile=site / "ca.pem")
        self.context.load_cert_chain(site / "root.pem", site / "root.key")

    def command(self, argv):
        return [argv[0], "--config-file", self.directory + ".yaml"]

    def client(self):
        return MachineClient(self.name, self.context)


def test_a_cluster_from_setup(new_cluster, tmp_path):
    if ran_in_own_network():
        return
    site, archive, addresses = tmp_path / "site", tmp_path / "archive", ["127.0.1.1", "127.0.1.2", "127.0.1.3"]
    released_tool = kvorum_release.program("kvorumutl")
    run(released_tool, "setup", "--out", site, "--archive", "/srv/archive", *addresses, HOME=str(tmp_path), XDG_CONFIG_HOME=str(tmp_path))
    members = new_cluster([])
    members.member_class = Machine
    members.etcdctl_flags = [f"--cacert={site}/ca.pem", f"--cert={site}/root.pem", f"--key={site}/root.key"]
    for address in addresses:
        machine = members.new_member("kvorum", address)
        machine.program = kvorum_release.program()
        machine.install(site)
        machine.start()
    members.wait_ready()

    def is_healthy():
        done = subprocess.run([KVORUMCTL, *members.etcdctl_flags, f"--endpoints={members.endpoints()}", "doctor"], capture_output=True, text=True, check=False)
        print(done.stdout, done.stderr)
        return done.returncode == 0

    wait_until(lambda: sum(not one.get("isLearner") for one in members.members_listed()) == 3, "all members vote")
    go_there_and_back(members, cluster.Load(members, value=COMPRESSIBLE_VALUE), lambda: wait_until(is_healthy, "doctor finds nothing"))
    for member in members.members:
        member.terminate()
    for tool in (released_tool, cluster.KVORUM + "utl"):
        run(tool, "verify", archive)


def adopt_with_the_release(member, root):
    """Gives the member the program and the variables that `adopt` writes into the service of Debian's etcd."""
    unit = root / "etc/systemd/system/etcd.service"
    unit.parent.mkdir(parents=True)
    unit.write_text(f"[Service]\nExecStart=/etcd {shlex.join(member.process.args[1:])}\n")
    (root / "etcd").write_text(f'#!/bin/sh\nexec {cluster.ETCD} "$@"\n')
    (root / "etcd").chmod(0o755)
    run(kvorum_release.program(), "adopt", "--yes", f"--root={root}")
    member.environment = dict(re.findall(r"^Environment=(\w+)=(.*)$", Path(f"{unit}.d/zz-kvorum.conf").read_text(), re.MULTILINE))
    member.kind, member.program = "kvorum", kvorum_release.program()
    member.flags += FLAGS


def test_a_cluster_that_was_adopted_from_etcd(new_cluster, tmp_path):
    members = new_cluster(["etcd"] * 3).start()
    load = cluster.Load(members, value=COMPRESSIBLE_VALUE)
    for member in members.members:
        load.wait_for(300)
        member.terminate()
        adopt_with_the_release(member, tmp_path / member.name)
        member.start()
        members.wait_ready()

    def is_as_with_etcd():
        assert all(member.cluster_version() == "3.4.0" and v2(member).get("/").status == 404 for member in members.members)

    go_there_and_back(members, load, is_as_with_etcd)
