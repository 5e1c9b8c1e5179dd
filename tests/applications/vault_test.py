"""Two Vault servers in HA mode keep their secrets and their lock in Kvorum."""

import contextlib
import json
import urllib.request
from pathlib import Path

import pytest
from conda_packages import conda_program
from disruptions import disruptions
from tool import Process

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("applications"), pytest.mark.time_limit(600)]

VAULT = "vault=2.0.1"


class Vault(Process):
    def __init__(self, members):
        self.token = ""
        self.address, cluster_address = (f"127.0.0.1:{cluster.free_port()}" for _ in range(2))
        configuration = Path(members.folder, f"{self.address}.json")
        configuration.write_text(json.dumps({
            "storage": {"etcd": {"address": ",".join(f"http://{member.endpoint}" for member in members.members), "ha_enabled": "true"}},
            "listener": {"tcp": {"address": self.address, "cluster_address": cluster_address, "tls_disable": True}},
            "api_addr": f"http://{self.address}", "cluster_addr": f"https://{cluster_address}", "disable_mlock": True}))
        super().__init__([conda_program(VAULT), "server", f"-config={configuration}"], members.folder)

    def call(self, path, body=None):
        request = urllib.request.Request(f"http://{self.address}/v1/{path}", body and json.dumps(body).encode(), {"X-Vault-Token": self.token})
        with urllib.request.urlopen(request, timeout=cluster.PATIENCE) as response:
            return json.loads(response.read() or "{}")

    def is_active(self):
        with contextlib.suppress(*cluster.LOST):  # the status of a standby is 429
            return not self.call("sys/health")["standby"]

    def unseal(self, initialization):
        self.token = initialization["root_token"]
        assert not self.call("sys/unseal", {"key": initialization["keys"][0]})["sealed"]


def test_the_lock_moves_only_when_its_holder_dies(new_cluster):
    members = new_cluster(["kvorum"] * 3).start()
    with Vault(members) as active, Vault(members) as standby:
        for server in (active, standby):
            server.wait_for("Vault server started")
        initialization = active.call("sys/init", {"secret_shares": 1, "secret_threshold": 1})
        active.unseal(initialization)
        wait_until(active.is_active, "the first server is active")
        standby.unseal(initialization)
        active.call("sys/mounts/secret", {"type": "kv"})
        secrets = {}
        for number, event in enumerate(disruptions(members)):
            secrets[f"secret/{number}"] = {"event": event}
            active.call(f"secret/{number}", {"event": event})
            assert active.is_active() and not standby.is_active(), event
        assert (active.output() + standby.output()).count("acquired lock") == 1

        active.process.kill()
        wait_until(standby.is_active, "the standby takes over")
        assert {path: standby.call(path)["data"] for path in secrets} == secrets
