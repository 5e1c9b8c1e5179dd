"""Members on failing disks, a client that records acknowledged writes, and the check of every run."""

import contextlib
import copy
import dataclasses
import json
import os
import subprocess
import time
from pathlib import Path

from calls import request
from disks import Disks, written

import cluster
from cluster import LOST, Refused, plain, text64

PROGRAMS = Path(cluster.KVORUM).parent
FLAGS = ["--heartbeat-interval=10", "--election-timeout=100", "--snapshot-count=25", "--enable-v2"]
OURS = ["--snapshot-catchup-entries=5", "--io-threads=1", "--scrub-interval=20ms", "--backend-batch-interval=10ms"]
LEASE = 7
WATCHED_SECONDS = 0.6  # how long to watch a member that neither exits nor makes progress under a fault
TIMEOUT_SECONDS = int(os.environ.get("KVORUM_SWEEP_PATIENCE", cluster.PATIENCE))


@dataclasses.dataclass(frozen=True)
class Setup:
    members: int
    log_apart: bool
    compression: bool

    def __str__(self):
        return f"{self.members}{'w' * self.log_apart}{'c' * self.compression}"


@dataclasses.dataclass
class Ledger:
    """Every key is put once, with a value derived from the key."""

    revisions: dict = dataclasses.field(default_factory=dict)  # of the puts that were acknowledged
    tried: int = 0
    has_more: bool = False  # a lease and a role
    has_v2_key: bool = False
    join_flags: tuple = ()  # with which all members are started, in place of --initial-cluster


class Stuck(Exception):
    """The fault has ended the procedure."""


def value_of(key):
    return f"<{key}>" * (500 if key.endswith("0") else 60)


class Rig:
    def __init__(self, folder, setup):
        self.folder, self.setup = folder, setup
        self.disks = Disks(folder, PROGRAMS)
        self.members = [cluster.Member("kvorum", f"m{n}", str(self.disks.root / f"m{n}")) for n in range(1, setup.members + 1)]
        for member in self.members:
            member.log_path = str(folder / f"{member.name}.log")
        self.victim, *self.others = self.members
        self.initial_cluster = ",".join(f"{member.name}={member.peer_url}" for member in self.members)
        self.states = {}
        self.reset({}, Ledger())

    def reset(self, image, ledger):
        self.kill(*self.members)
        self.disks.load(image)
        for member in self.members:
            member.process = None
            Path(member.log_path).write_bytes(b"")
        self.ledger = copy.deepcopy(ledger)
        self.exposed = [self.victim]
        self.may_lose_power = False
        self.fault = None  # the arguments of Disks.arm
        self.is_armed = False
        self.has_succeeded = False  # by the exit status of a tool

    def load(self, make_state):
        """The files and the ledger that `make_state` leaves, which runs once. Returns the image."""
        if make_state not in self.states:
            self.reset({}, Ledger())
            make_state(self)
            self.kill(*self.members)
            self.states[make_state] = self.disks.image(), self.ledger
        self.reset(*self.states[make_state])
        return self.states[make_state][0]

    def arm(self):
        self.disks.arm(*self.fault)
        self.is_armed = True

    def heal(self):
        self.disks.heal()
        self.is_armed = self.may_lose_power = False

    # ---- Processes.

    def log_flags(self, member):
        return [f"--wal-dir={member.directory}-log/wal"] * self.setup.log_apart

    def start(self, *members, flags=(), kind="kvorum"):
        for member in members:
            member.kind, member.program = kind, cluster.KVORUM if kind == "kvorum" else cluster.ETCD
            is_exposed = member in self.exposed and kind == "kvorum"
            member.environment = self.disks.environment(member.name, self.may_lose_power) if is_exposed else {}
            ours = OURS + [f"--compression={self.setup.compression}"] + ["--unsafe-no-fsync"] * (not is_exposed)
            member.start(self.initial_cluster, extra=[*FLAGS, *self.log_flags(member), *ours * (kind == "kvorum"), *flags],
                         found_by=list(self.ledger.join_flags))

    def use_join(self, *flags):
        self.ledger.join_flags = ("--join", ",".join(member.peer_url for member in self.members), "--promote-after=100ms", *flags)

    def kill(self, *members):
        for member in members:
            member.kill()

    def stop(self, *members):
        for member in members:
            member.process.terminate()
            self.until(lambda member=member: not member.alive(), f"{member.name} stops", needs=[])

    def tool(self, *arguments):
        """Runs kvorumutl on the victim's directory."""
        with open(self.victim.log_path, "ab") as log:
            done = subprocess.run([PROGRAMS / "kvorumutl", *arguments, "--data-dir", self.victim.directory, *self.log_flags(self.victim)],
                                  env=os.environ | self.disks.environment(self.victim.name, self.may_lose_power),
                                  stdout=log, stderr=log, timeout=TIMEOUT_SECONDS, check=False)
        self.has_succeeded = done.returncode == 0
        assert self.has_succeeded or self.is_hit(), f"kvorumutl {arguments[0]} fails without a fault"

    def is_hit(self):
        return self.is_armed and self.disks.hits() > 0

    def until(self, condition, what, needs=None):
        """An error from a member counts as "not yet". Only the fault may keep the condition from coming true."""
        end = time.monotonic() + TIMEOUT_SECONDS
        while True:
            has_ended = not all(member.alive() for member in ([self.victim] if needs is None else needs))
            with contextlib.suppress(Refused, *LOST):
                if result := condition():
                    return result
            if self.is_hit():
                end = min(end, time.monotonic() + WATCHED_SECONDS)
            if has_ended or time.monotonic() > end:
                assert self.is_hit(), f"{'a member has ended before' if has_ended else 'not in time'}: {what}"
                raise Stuck
            time.sleep(0.01)

    # ---- The client.

    def timeout(self):
        return WATCHED_SECONDS if self.is_hit() else 2

    def call(self, path, body=None, member=None):
        with contextlib.closing((member or self.victim).client()) as client:
            return client.call(path, body or {}, self.timeout())

    def put(self, member=None):
        self.ledger.tried += 1
        key = f"key{self.ledger.tried:04}"
        answer = self.call("kv/put", {"key": text64(key), "value": text64(value_of(key))}, member)
        self.ledger.revisions[key] = answer["header"]["revision"]
        return True

    def write(self, count, member=None):
        for _ in range(count):
            self.until(lambda: self.put(member), "a put is acknowledged", needs=[member or self.victim])

    def write_megabytes(self, count):
        """The data stays only in the WAL."""
        def put():
            revision = self.call("kv/put", {"key": text64("filler"), "value": text64(cluster.noise(1_000_000))})["header"]["revision"]
            return self.call("kv/compaction", {"revision": revision})

        for _ in range(count):
            self.until(put, "a large put is acknowledged")

    def train_dictionary(self):
        """Afterwards, the victim's WAL has a dictionary, and all further values need that dictionary."""
        sample = cluster.noise(2000) * 15
        puts = [{"request_put": {"key": text64(f"sample/{number}"), "value": text64(sample)}} for number in range(40)]

        def wal_has(text):
            return any(text.encode() in written(path) for path in self.disks.root.glob("m1*/**/*.wal"))

        def forget():
            deleted = self.call("kv/deleterange", {"key": text64("sample/"), "range_end": text64("sample0")})
            return self.call("kv/compaction", {"revision": deleted["header"]["revision"], "physical": True})

        self.until(lambda: self.put() and not wal_has(value_of(max(self.ledger.revisions))), "the WAL is compressed")
        self.until(lambda: self.call("kv/txn", {"success": puts}), "the samples are written")
        self.until(lambda: self.put() and wal_has(sample[:4000]), "a value uses the dictionary")
        self.until(lambda: self.put() and forget(), "the samples are deleted")

    def write_more(self):
        """Writes each other kind of state. The v2 value is not UTF-8, so etcd's snapshots alter that value."""
        self.until(lambda: self.call("lease/leases").get("leases") or self.call("lease/grant", {"ID": LEASE, "TTL": 10**6}), "a lease")
        self.until(lambda: self.call("auth/role/list").get("roles") or self.call("auth/role/add", {"name": "role"}), "a role")
        self.until(lambda: request(self.victim.client_port, "PUT", "/v2/keys/k?value=v%e9")[0] < 300, "a v2 key")
        self.ledger.has_more = self.ledger.has_v2_key = True

    def has_everything(self, member):
        """True, unless the member does not respond. Missing or extra data fails the run."""
        answer = self.call("kv/range", {"key": text64("key"), "range_end": text64("kez")}, member)
        found = {plain(kv["key"]): kv for kv in answer.get("kvs", [])}
        lost = [key for key in self.ledger.revisions if key not in found]
        assert not lost, f"{member.name} serves without {len(lost)} of {len(self.ledger.revisions)} acknowledged keys"
        for key, kv in found.items():
            is_right = plain(kv["value"]) == value_of(key) and kv["mod_revision"] == self.ledger.revisions.get(key, kv["mod_revision"])
            assert is_right and kv["version"] == "1", f"{member.name} has a wrong {key}: version {kv['version']}"
        if self.ledger.has_more:
            assert self.call("lease/leases", {}, member).get("leases") == [{"ID": str(LEASE)}], f"{member.name} lacks the lease"
            assert self.call("auth/role/list", {}, member).get("roles") == ["role"], f"{member.name} lacks the role"
        if self.ledger.has_v2_key:
            status, text = request(member.client_port, "GET", "/v2/keys/k", timeout=self.timeout())
            assert status >= 500 or json.loads(text).get("node", {}).get("value") == "v\ufffd", f"{member.name} lacks the v2 key"
            return status == 200
        return True

    def check(self, *members):
        for member in members:
            self.until(lambda member=member: self.has_everything(member), f"{member.name} serves", needs=[member])

    def is_healthy(self):
        with contextlib.suppress(*LOST):
            return request(self.victim.client_port, "GET", "/health", timeout=self.timeout())[0] == 200
        return False

    def metric(self, name):
        with contextlib.closing(self.victim.client().connect(self.timeout())) as connection:
            connection.request("GET", "/metrics")
            lines = connection.getresponse().read().decode().splitlines()
        return next((float(line.split()[1]) for line in lines if line.startswith(name + " ")), 0)

    def recover(self):
        """Checks that the restarted member has every acknowledged write, and accepts new writes."""
        self.start(*[member for member in self.members if not member.alive()])
        self.check(*self.members)
        self.write(1)
