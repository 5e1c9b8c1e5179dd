"""An etcd cluster with a shadow beside it, and a client of etcd that repeats no request."""

import itertools
import json
import re
import shlex
import struct
import subprocess
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Self

from secure import SecureCluster
from tool import KVORUMCTL

import cluster
from cluster import text64, wait_until

CORRUPTION_CHECKS = {
    "3.4": ["--experimental-initial-corrupt-check", "--experimental-corrupt-check-time=1s"],
    "3.5": ["--experimental-initial-corrupt-check", "--experimental-corrupt-check-time=1s", "--experimental-compact-hash-check-enabled",
            "--experimental-compact-hash-check-time=1s"],
}
CURRENT_CHECKS = ["--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true", "--corrupt-check-time=1s", "--compact-hash-check-time=1s"]
SHADOW = ["--role=shadow", "--corrupt-check-time=1s"]


def crc32c(data: bytes) -> bytes:
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return struct.pack("<I", crc ^ 0xffffffff)


def falsify(member: cluster.Member) -> None:
    """Stops a Kvorum member, and changes "right-value" in its database to "wrong-value", with a valid checksum."""
    member.terminate()
    (path,) = (file for file in Path(member.directory, "member/backend").iterdir() if file.is_file() and b"right-value" in file.read_bytes())
    data = bytearray(path.read_bytes())
    records = [(start, found.end()) for found in re.finditer(b"right-value", data) for start in range(found.start() - 100, found.start())
               if crc32c(data[start:found.end()]) == data[found.end():found.end() + 4]]
    assert records, "no record ends with the value"
    for start, end in records:
        data[end - 11:end] = b"wrong-value"
        data[end:end + 4] = crc32c(data[start:end])
    path.write_bytes(data)


def run_kvorumctl(members: cluster.Cluster, at: Sequence[cluster.Member], *words: str) -> subprocess.CompletedProcess[str]:
    endpoints = ",".join(f"{member.client_scheme}://{member.endpoint}" for member in at)
    return subprocess.run([KVORUMCTL, f"--endpoints={endpoints}", *members.etcdctl_flags, *cluster.LONG_TIMEOUTS, *words],
                          capture_output=True, text=True, check=False, timeout=cluster.PATIENCE)


class Shadow:
    """A shadow that has been added to `members`. The shadow is not among `members.members`, which stay etcd's own."""

    def __init__(self, members: cluster.Cluster, flags: Sequence[str] = SHADOW, before_start: Callable[[cluster.Member], None] | None = None) -> None:
        self.members = members
        self.member = members.add("kvorum", "trial", learner=True, flags=flags, start=False)
        self.initial_cluster = members.initial_cluster()
        members.members.remove(self.member)
        self.id = next(int(listed["ID"]) for listed in members.members_listed() if self.member.peer_url in listed["peerURLs"])
        if before_start:
            before_start(self.member)
        self.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.member.kill()
        if failure:
            print(f"---- the shadow\n{cluster.tail(self.member.log_path)}")

    def start(self) -> None:
        self.member.start(self.initial_cluster, "existing")
        wait_until(self.serves, "the shadow serves")

    def serves(self) -> bool:
        assert self.member.alive(), self.member.log()[-3000:]
        try:
            return bool(self.member.client().call("console/session", {"serializable": True}))
        except (cluster.Refused, *cluster.LOST):
            return False

    def run(self, *words: str) -> subprocess.CompletedProcess[str]:
        return run_kvorumctl(self.members, [self.member], *words)

    def report(self) -> Any:
        done = self.run("shadow", "report", "-w", "json")
        assert done.stdout, done.stderr
        report = json.loads(done.stdout)
        assert (done.returncode == 0) == report["passed"] == (
            report["following"] and report["comparisons"] > 0 and report["differences"] == 0 and report["skipped_in_a_row"] < 5), report
        return report

    def differing_keys(self) -> str:
        """The output of the command that the report prints."""
        words = shlex.split(self.report()["diff_command"])[1:]
        return subprocess.run([KVORUMCTL, *words, *self.members.etcdctl_flags], capture_output=True, text=True, check=False).stdout

    def await_comparisons(self, count: int = 1) -> Any:
        """Returns the report after `count` more comparisons."""
        wanted = self.metric("kvorum_shadow_comparisons_total") + count
        wait_until(lambda: self.metric("kvorum_shadow_comparisons_total") >= wanted, f"the shadow has made {wanted} comparisons",
                   3 * cluster.PATIENCE)
        return self.report()

    def metric(self, name: str) -> float:
        connection = self.member.client().connect(cluster.PATIENCE)
        try:
            connection.request("GET", "/metrics")
            found = re.search(rf"^{name} (\S+)$", connection.getresponse().read().decode(), re.MULTILINE)
        finally:
            connection.close()
        assert found, name
        return float(found[1])


class Production(SecureCluster):
    """Three etcd members with TLS, client certificates, authentication and every corruption check of their release."""

    def __init__(self) -> None:
        super().__init__([], flags=[*cluster.STABLE_LEADER, "--bcrypt-cost=4"])
        self.authority.make("client", cn="")  # etcd's JSON gateway refuses a certificate with a name
        self.trust()
        for _ in range(3):
            self.new_member("etcd", flags=CORRUPTION_CHECKS.get(cluster.ETCD_RELEASE or "3.4", CURRENT_CHECKS))

    def open(self) -> Self:
        self.start()
        self.etcdctl("put", "key", "right-value")
        for command in ("user add root:root", "user grant-role root root", "user add ann:ann", "role add ann", "user grant-role ann ann",
                        "role grant-permission ann --prefix read load/", "auth enable"):
            self.etcdctl(*command.split())
        self.etcdctl_flags = [*self.etcdctl_flags, "--user=root:root"]
        return self

    def logged_in(self, member: cluster.Member) -> cluster.Client:
        client = member.client()
        token = client.call("auth/authenticate", {"name": "root", "password": "root"}, cluster.PATIENCE)["token"]
        client.headers = lambda: {"Content-Type": "application/json", "Authorization": token}
        return client

    def listed_by(self, members: Sequence[cluster.Member]) -> Any:  # type: ignore[override]
        return self.logged_in(members[0]).members()

    def members_listed(self) -> Any:
        return self.listed_by(self.members)

    def statuses(self) -> list[Any]:
        return [found["Status"] for found in json.loads(self.etcdctl("endpoint", "status", "-w", "json"))]

    def leader_id(self) -> int:
        return int(self.statuses()[0].get("leader", 0))

    def leading_member(self) -> cluster.Member:
        return next(member for member, status in zip(self.members, self.statuses(), strict=True) if status["header"]["member_id"] == status["leader"])

    def transfer_leadership(self, to: int) -> None:
        self.etcdctl("move-leader", f"{to:x}", members=[self.leading_member()])

    def check_no_alarm(self) -> None:
        assert all(member.alive() for member in self.members)
        assert self.etcdctl("alarm", "list").strip() == ""


class Traffic:
    """Puts, transactions, deletes, leases, reads and compactions at one etcd member. The first failure ends the traffic and fails the test."""

    def __init__(self, members: Production) -> None:
        self.members = members
        self.client = members.logged_in(members.members[0])
        self.pause = threading.Lock()  # no request runs while a test holds this lock
        self.rounds = 0
        self.failure: Exception | None = None
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.stopped.set()
        self.thread.join(cluster.PATIENCE)
        assert failure or self.failure is None, repr(self.failure)

    def run(self) -> None:
        for number in itertools.count():
            if self.stopped.wait(0.03):
                return
            try:
                with self.pause:
                    self.one_round(number)
            except (cluster.Refused, AssertionError, *cluster.LOST) as error:
                self.failure = error
                return
            self.rounds += 1

    def one_round(self, number: int) -> None:
        key, value = f"load/{number % 20}", f"value {number}"
        puts = [{"request_put": {"key": text64(name), "value": text64(value)}} for name in (key, f"{key}/copy")]
        self.client.call("kv/txn", {"success": puts})
        assert self.client.get(key) == value
        if number % 5 == 0:
            lease = self.client.call("lease/grant", {"TTL": 2})["ID"]
            self.client.put(f"load/leased/{number}", value, lease=lease)
        revision = int(self.client.call("kv/deleterange", {"key": text64(f"load/{(number + 7) % 20}/copy")})["header"]["revision"])
        if number % 40 == 39:  # at the newest revision, which is often a deletion
            self.client.call("kv/compaction", {"revision": revision})

    def wait_for(self, rounds: int = 20) -> None:
        wanted = self.rounds + rounds
        wait_until(lambda: self.rounds >= wanted or self.failure, f"{rounds} more rounds of requests")
        assert self.failure is None, repr(self.failure)

    def restart_etcd(self) -> None:
        """Restarts each member while the traffic uses another one, which leads."""
        members = self.members
        ids = [status["header"]["member_id"] for status in members.statuses()]
        for number, member in enumerate(members.members):
            with self.pause:  # etcd drops the requests that arrive during a transfer
                members.transfer_leadership(ids[number - 1])
                self.client = members.logged_in(members.members[number - 1])
            member.terminate()
            self.wait_for(5)
            member.start(members.initial_cluster(), "existing")
            wait_until(lambda member=member: members.etcdctl("get", "key", members=[member], check=False).returncode == 0  # type: ignore[misc]
                       or not member.alive(), f"{member.name} serves")
            members.check_no_alarm()
