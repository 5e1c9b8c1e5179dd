"""Three members as an operator runs them: with flags in a configuration, a supervisor, and a client that has all endpoints."""

import dataclasses
import itertools
import os
import shutil
import subprocess
import threading
import time

import etcd_release

import cluster
from cluster import LOST, Refused, wait_until

RESTART_SECONDS = 0.5
WRITE_SECONDS = 0.02
# A state counts as final after lasting this long. Elections and the waits at startup are shorter.
STABLE_SECONDS = 8


@dataclasses.dataclass(frozen=True)
class Outcome:
    serving: tuple[str, ...]  # the members that acknowledge a write
    is_split: bool  # one of them does not see another's write
    has_data: bool  # each of them has the data from before the event

    def is_good(self):
        return bool(self.serving) and not self.is_split and self.has_data


def attempt(member, action, timeout=3):
    """The result of `action(client, timeout)`, or None if the request fails."""
    client = member.client()
    try:
        return action(client, timeout)
    except (Refused, *LOST):
        return None
    finally:
        client.close()


def put(member, key, timeout=3):
    return attempt(member, lambda client, timeout: client.put(key, "v", timeout), timeout)


def keys_of(member):
    return attempt(member, lambda client, timeout: set(client.prefix("/", timeout)))


class Deployment(cluster.Cluster):
    """`setup` is "static", "grown" (from one member, as by kubeadm) or "join"."""

    def __init__(self, kind, setup, proxied=False):
        super().__init__([kind] * (1 if setup == "grown" else 3), ["--promote-after=1s"] if setup == "join" else [], proxied)
        self.kind, self.setup = kind, setup
        self.snapshot = os.path.join(self.folder, "snapshot.db")
        self.configured = {}  # the flags of each member
        self.enabled = set()  # the members that the supervisor keeps running
        self.acknowledged = set()
        self.numbers = itertools.count()
        self.lock = threading.Lock()
        self.closing = threading.Event()
        self.threads = []

    def __exit__(self, *error):
        self.closing.set()
        for thread in self.threads:
            thread.join()
        super().__exit__(*error)

    def deploy(self):
        self.repeat(RESTART_SECONDS, self.enable)
        for member in self.members:
            self.configure(member, "new")
        self.enable(*self.members)
        self.await_all()
        while len(self.members) < 3:
            self.add_again(self.new_member(self.kind))
            self.await_all()
        wait_until(lambda: put(self.members[0], "/data"), "the data is written")
        self.etcdctl("snapshot", "save", self.snapshot, members=self.members[:1])
        self.wait_ready()
        for member in self.members:
            self.repeat(WRITE_SECONDS, lambda member=member: self.write(member))
        wait_until(lambda: len(self.acknowledged) >= 100, "the client writes")

    def repeat(self, seconds, action):
        def run():
            while not self.closing.wait(seconds):
                action()

        self.threads.append(threading.Thread(target=run))
        self.threads[-1].start()

    def write(self, member):
        """The key, if the member has acknowledged the write."""
        key, acknowledged = f"/{next(self.numbers)}", self.acknowledged
        if not put(member, key):
            return None
        acknowledged.add(key)
        return key

    # ---- The operator's steps.

    def configure(self, member, state):
        self.configured[member] = (["--join", ",".join(one.peer_url for one in self.members)] if self.setup == "join" else
                                   ["--initial-cluster", self.initial_cluster(), "--initial-cluster-state", state])

    def enable(self, *members):
        with self.lock:
            self.enabled.update(members)
            for member in self.enabled:
                if not member.alive():
                    member.start(found_by=self.configured[member])

    def disable(self, *members):
        with self.lock:
            self.enabled.difference_update(members)
            for member in members:
                member.kill()

    def erase(self, *members):
        self.disable(*members)
        for member in members:
            shutil.rmtree(member.directory, ignore_errors=True)

    def accept_data_loss(self):
        """A restore or a forced start gives up the latest writes on purpose."""
        self.acknowledged = set()

    def restore(self, member, tool, directory=None, members=None):
        """etcd cannot open what kvorumutl restores, and so always gets etcdutl."""
        uses_ours = tool == "kvorumutl" and self.kind == "kvorum"
        program = cluster.KVORUM + "utl" if uses_ours else etcd_release.program("3.7", "etcdutl")
        subprocess.run([program, "snapshot", "restore", self.snapshot, "--name", member.name, "--data-dir", directory or member.directory,
                        "--initial-cluster", self.initial_cluster(members), "--initial-advertise-peer-urls", member.peer_url],
                       check=True, capture_output=True)

    def add_again(self, member):
        """Adds a machine with an empty data directory to the cluster of the first member."""
        def is_listed():
            self.etcdctl("member", "add", member.name, f"--peer-urls={member.peer_url}", members=self.members[:1], check=False)
            return any(member.peer_url in one["peerURLs"] for one in self.listed_by(self.members[:1]) or [])

        if self.setup != "join":
            wait_until(is_listed, f"{member.name} is added")
            self.configure(member, "existing")
        self.enable(member)

    # ---- What clients see.

    def await_all(self):
        wait_until(lambda: all(put(member, "/ready") for member in self.members), "all members serve")

    def observe(self):
        written = {member: key for member in self.members if (key := self.write(member))}
        found = {member.name: keys for member in written if (keys := keys_of(member)) is not None}
        return Outcome(tuple(found), is_split=any(not keys >= set(written.values()) for keys in found.values()),
                       has_data=all("/data" in keys for keys in found.values()))

    def settle(self):
        """The stable outcome, or the last outcome if none is stable."""
        deadline = time.monotonic() + cluster.PATIENCE
        outcome, since = None, 0
        while True:
            if (seen := self.observe()) != outcome:
                outcome, since = seen, time.monotonic()
            if time.monotonic() > min(deadline, since + STABLE_SECONDS * (1 if outcome.serving else 3)):
                return outcome
            self.closing.wait(RESTART_SECONDS)

    def lost_writes(self, name):
        member = next(one for one in self.members if one.name == name)
        acknowledged = set(self.acknowledged)
        return acknowledged - wait_until(lambda: keys_of(member), f"{name} responds")
