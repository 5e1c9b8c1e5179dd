"""Machines lose power or their network link under load. The cluster must recover, and `status` must be accurate.

Each machine has its own network namespace, so connections to a failed machine time out and are not refused.
KVORUM_TEST_SEED chooses another run.
"""

import http.client
import json
import os
import random
import shutil
import subprocess
import threading
import time

import pytest
from containers import Network, isolated, run
from running import Running
from tool import Tool

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("containers-packages"), pytest.mark.busy, pytest.mark.time_limit(600), pytest.mark.no_tsan]

ROUNDS = 6
DETECTION_SECONDS = 3  # seconds: three election timeouts


class Client(cluster.Client):
    def __init__(self, machine):
        super().__init__(2379)
        self.host = machine.network.address

    def connect(self, timeout):
        return http.client.HTTPConnection(self.host, self.port, timeout=timeout)


class Machine(Running):
    def __init__(self, name, folder):
        self.name, self.directory, self.log_path = name, folder / name, folder / f"{name}.log"
        self.network = Network()
        self.endpoint = f"{self.network.address}:2379"
        self.gone_since = None

    def boot(self, join):
        run("ip", "link", "set", self.network.name, "master", "bridge0")
        self.gone_since = None
        if self.alive():
            return
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*self.network.enter, cluster.KVORUM, "--name", self.name, "--data-dir", self.directory, "--join", join,
                 "--join-trust-network", "--listen-client-urls", f"http://{self.endpoint}", "--replace-after=2s",
                 "--promote-after=1s"], stdout=log, stderr=log)

    def unplug(self):
        run("ip", "link", "set", self.network.name, "nomaster")
        self.gone_since = time.monotonic()


class Writer(threading.Thread):
    def __init__(self, machine):
        super().__init__(daemon=True)
        self.machine, self.written, self.stop = machine, [], threading.Event()
        self.start()

    def run(self):
        client = Client(self.machine)
        while not self.stop.wait(0.01):
            key = f"k/{self.machine.name}/{len(self.written)}"
            try:
                client.put(key, "v", timeout=2)
                self.written.append(key)
            except (cluster.Refused, *cluster.LOST):
                pass


def true_status(machines, folder):
    """Empty if there is no response. Fails if the status is impossible."""
    gone = {one.name for one in machines if one.gone_since and time.monotonic() - one.gone_since > DETECTION_SECONDS}
    said = Tool(machines, folder).run("status", "-w", "json", status=None)
    status = json.loads(said.splitlines()[0]) if said.startswith("{") else {}
    assert status.get("service") != "down", said  # one machine is gone at most
    if status.get("service") != "works":
        return {}
    voters = [one for one in status["members"] if one["role"] != "standby"]
    there = [one for one in voters if one["name"] not in gone]
    assert all(one["state"] != "well" for one in status["members"] if one["name"] in gone), said
    assert status["failure_tolerance"] < len(there) - len(voters) // 2, said
    assert all(len(there) - 1 > len(voters) // 2 for one in there if one["may_stop"]), said
    return status


def test_the_cluster_heals_and_the_status_is_true():
    seed = int(os.environ.get("KVORUM_TEST_SEED", "1"))
    choose = random.Random(seed)

    def test(folder):
        machines = [Machine(f"m{i}", folder) for i in range(1, 5)]
        join = ",".join(one.network.address for one in machines[:3])

        def members_once(count):
            """The healthy members, once there are `count` of them and three are voters."""
            def look():
                status = true_status(machines, folder)
                here = {one.name for one in machines if not one.gone_since}
                well = {one["name"]: one["role"] for one in status.get("members", []) if one["state"] == "well" and one["name"] in here}
                voters = sum(role != "standby" for role in well.values())
                return len(well) == count and voters == 3 and status["failure_tolerance"] == 1 and well
            return wait_until(look, f"{count} members are well, and one may fail")

        for machine in machines:
            machine.boot(join)
        writers = [Writer(machine) for machine in machines]
        for _ in range(ROUNDS):
            roles = members_once(4)
            role, fault = choose.choice(["leader", "voter"]), choose.choice(["power", "power and disk", "link"])
            victim = choose.choice([one for one in machines if roles[one.name] == role])
            print(f"seed {seed}: the {role} {victim.name} loses its {fault}", flush=True)
            victim.unplug()
            if fault != "link":
                victim.kill()
            members_once(3)
            counts = {writer: len(writer.written) for writer in writers if writer.machine is not victim}
            wait_until(lambda counts=counts: all(len(one.written) > count for one, count in counts.items()), "the others write")
            if fault == "power and disk":
                shutil.rmtree(victim.directory)
            victim.boot(join)
        members_once(4)
        for writer in writers:
            writer.stop.set()
            writer.join()
        written = {key for writer in writers for key in writer.written}
        assert all(written <= set(Client(machine).prefix("k/")) for machine in machines)

    isolated(test)
