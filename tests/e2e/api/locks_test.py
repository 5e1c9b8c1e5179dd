"""Locks and elections stay mutually exclusive while members are killed, as shown by the holders' revisions."""

import http.client
import itertools
import os
import subprocess
import threading
import time
from typing import Any

import cluster

NAME = cluster.text64("l")
PASSING = (cluster.Refused, OSError, http.client.HTTPException)


class Contender(threading.Thread):
    """Acquires and releases the lock repeatedly, each time through another member."""

    def __init__(self, number: int, members: cluster.Cluster, stop: threading.Event) -> None:
        super().__init__()
        self.number = number
        self.members = members
        self.halt = stop
        self.held: list[tuple[int, int]] = []  # the revisions of each acquisition and release
        self.asked = 0

    def call(self, path: str, body: dict[str, Any]) -> Any:
        """Retries until a member responds. Waiting for a lock may take long."""
        end = time.monotonic() + cluster.PATIENCE
        while True:
            self.asked += 1
            client = self.members.members[(self.number + self.asked) % 3].client()
            try:
                return client.call(path, body, timeout=cluster.PATIENCE)
            except PASSING:
                assert time.monotonic() < end, f"{path} {body}"
                self.halt.wait(0.05)
            finally:
                client.close()

    def run(self) -> None:
        lease = self.call("lease/grant", {"TTL": "300"})["ID"]
        while not self.halt.is_set():
            # A retry with the same lease keeps the place in the queue.
            lock = self.call("lock/lock", {"name": NAME, "lease": lease})
            begin = int(lock["header"]["revision"])
            self.call("kv/put", {"key": cluster.text64("seen"), "value": cluster.text64(str(self.number))})
            gone = self.call("kv/deleterange", {"key": lock["key"]})
            # A call whose response was lost may have deleted the key already, at an unknown revision.
            self.held.append((begin, int(gone["header"]["revision"]) if "deleted" in gone else begin))


def test_one_holds_it_at_a_time(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    members.start()
    stop = threading.Event()
    contenders = [Contender(number, members, stop) for number in range(6)]
    for contender in contenders:
        contender.start()

    def taken() -> int:
        return sum(len(contender.held) for contender in contenders)

    try:
        for _ in range(3):
            before = taken()
            cluster.wait_until(lambda before=before: taken() > before + 30, "the lock goes round")
            leader = members.leader()
            leader.kill()
            before = taken()
            cluster.wait_until(lambda before=before: taken() > before + 30, "it does so without the leader")
            leader.start(members.initial_cluster())
            members.wait_ready([leader])
    finally:
        stop.set()
        for contender in contenders:
            contender.join()
    held = sorted(times for contender in contenders for times in contender.held)
    for (begin, end), (after, _) in itertools.pairwise(held):
        assert begin <= end <= after, f"held from {begin} to {end}, and from {after} on"


def test_etcdctl_holds_and_leads(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3)
    members.start()

    def ctl(*arguments: str) -> subprocess.Popen[str]:
        return subprocess.Popen(["etcdctl", f"--endpoints={members.endpoints()}", *arguments], text=True,
                                env=dict(os.environ, ETCDCTL_API="3"), stdout=subprocess.PIPE)

    holder = ctl("lock", "l")
    assert holder.stdout is not None
    assert holder.stdout.readline().startswith("l/")
    # The waiter gets the lock when the holder exits, and returns the command's exit code.
    waits = ctl("lock", "l", "false")
    cluster.wait_until(lambda: len(members.any_client().prefix("l/")) == 2, "the other one waits")
    holder.terminate()
    assert waits.wait(cluster.PATIENCE) == 1
    holder.wait()

    leader = ctl("elect", "e", "first")
    assert leader.stdout is not None
    assert leader.stdout.readline().startswith("e/")
    observer = ctl("elect", "--listen", "e")
    assert observer.stdout is not None
    assert [observer.stdout.readline().strip() for _ in range(2)][1] == "first"
    next_one = ctl("elect", "e", "second")
    leader.terminate()
    assert [observer.stdout.readline().strip() for _ in range(2)][1] == "second"
    for process in (leader, next_one, observer):
        process.terminate()
        process.wait()
