"""The packaged service in virtual machines that lose power. Afterwards, the service must start by itself and have every acknowledged write."""

import contextlib
import os
import random
import secrets
import threading
import types
from typing import NamedTuple

import pytest
from guest import TIMEOUT_SECONDS

import cluster

pytestmark = [pytest.mark.part("judges-kernel"), pytest.mark.busy, pytest.mark.time_limit(2400)]

CUTS_PER_ACTIVITY = int(os.environ.get("KVORUM_POWER_CUTS", "2"))
MAX_ATTEMPTS = 30
FLUSH_SECONDS = 0.025  # long enough for the journal to report a snapshot while the snapshot is being saved
VALUE = "".join(f"- {{name: container-{number}, image: service, state: running}}\n" for number in range(20))
LISTENING = {"listen-client-urls": "http://0.0.0.0:2379"}
FREQUENT_SNAPSHOTS = {"snapshot-count": 30, "snapshot-catchup-entries": 5}
SLOW_ELECTIONS = {"heartbeat-interval": 500, "election-timeout": 5000}
SLOW_COMPACTIONS = {"compaction-batch-limit": 10, "compaction-sleep-interval": "50ms"}


class LostWritesError(AssertionError):
    """A service that has started lacks acknowledged writes."""


class Ledger:
    """Writes to the guests, and remembers what they have acknowledged."""

    def __init__(self, *guests):
        self.guests = guests
        self.revisions = {}  # by key
        self.compacted_revision = 0
        self.load = None

    @contextlib.contextmanager
    def writing(self):
        self.load = cluster.Load(types.SimpleNamespace(members=self.guests), writers=4, readers=0, prefix=f"load/{secrets.token_hex(4)}/",
                                 timeout=10, value=VALUE)
        try:
            self.wait_for(20)
            yield
        finally:
            self.revisions |= self.load.stop().acknowledged

    def wait_for(self, more):
        target = len(self.load.acknowledged) + more
        cluster.wait_until(lambda: len(self.load.acknowledged) >= target or self.load.bad, f"{more} more writes are acknowledged", TIMEOUT_SECONDS)

    def check(self):
        """A write that was repeated after a timeout may have taken effect more than once."""
        for guest in self.guests:
            guest.wait_until_serving()
            with contextlib.closing(guest.client()) as client:
                found = client.call("kv/range", {"key": cluster.text64("load/"), "range_end": cluster.text64("load0")}, TIMEOUT_SECONDS)
                spans = {cluster.plain(kv["key"]): range(int(kv["create_revision"]), int(kv["mod_revision"]) + 1)
                         for kv in found.get("kvs", []) if cluster.plain(kv["value"]) == VALUE}
                if lost := [key for key, revision in self.revisions.items() if revision not in spans.get(key, ())]:
                    raise LostWritesError(f"{guest.name} has lost {len(lost)} of {len(self.revisions)} acknowledged writes: {lost[:5]}")
                if self.compacted_revision:
                    with pytest.raises(cluster.Refused, match="has been compacted"):
                        client.call("kv/range", {"key": cluster.text64("any"), "revision": self.compacted_revision - 1}, TIMEOUT_SECONDS)


class Markers(NamedTuple):
    """How the server log shows an activity."""

    begin: str  # empty if the activity has already begun
    end: str


def snapshot(_guest, _ledger):
    return Markers("triggering snapshot", "saved snapshot to disk")


def compaction(guest, ledger):
    puts = [{"request_put": {"key": cluster.text64(f"old/{number}"), "value": cluster.text64("v")}} for number in range(100)]
    with contextlib.closing(guest.client()) as client:
        for _ in range(6):
            revision = int(client.call("kv/txn", {"success": puts}, TIMEOUT_SECONDS)["header"]["revision"])
        client.call("kv/compaction", {"revision": revision}, TIMEOUT_SECONDS)
    ledger.compacted_revision = revision
    return Markers("", f'"finished scheduled compaction","compact-revision":{revision},')


def defragmentation(guest, _ledger):
    def request():
        with contextlib.closing(guest.client()) as client, contextlib.suppress(cluster.Refused, *cluster.LOST):
            client.call("maintenance/defragment", {}, TIMEOUT_SECONDS)

    threading.Thread(target=request, daemon=True).start()
    return Markers('"defragmenting"', "finished defragmenting")


def snapshot_from_the_leader(guest, ledger):
    guest.run("systemctl stop kvorum")
    ledger.wait_for(2 * FREQUENT_SNAPSHOTS["snapshot-count"])
    guest.run("systemctl start --no-block kvorum")
    return Markers("receiving database snapshot", "applied snapshot")


def try_to_stall(guest, ledger, activity, flush):
    """Starts the activity, and stops the disk at this flush, or never if `flush` is 0.

    Returns whether the activity is unfinished, and the number of flushes since its beginning.
    """
    start = guest.console_position()
    markers = activity(guest, ledger)
    cluster.wait_until(lambda: markers.begin in guest.console(start), f"the {activity.__name__} begins", TIMEOUT_SECONDS)
    start += guest.console(start).rindex(markers.begin) if markers.begin else 0
    first_flush = guest.disk.flushes
    guest.disk.stall_at_flush(flush)
    cluster.wait_until(lambda: guest.disk.is_stalled or markers.end in guest.console(start), f"the {activity.__name__} ends", TIMEOUT_SECONDS)
    if guest.disk.is_stalled:
        guest.drain_journal()
    return markers.end not in guest.console(start), guest.disk.flushes - first_flush


def stall_during(guest, ledger, activity):
    """Stops the disk at a random flush that, according to the server log, comes after the activity's beginning and before its end."""
    flush = 0  # the first attempt only counts the flushes
    for _ in range(MAX_ATTEMPTS):
        is_unfinished, flushes = try_to_stall(guest, ledger, activity, flush)
        if is_unfinished:
            return f"at flush {flush} of a {activity.__name__}"
        guest.disk.resume()
        flush = random.randint(1, max(flushes, 1))
    raise AssertionError(f"no attempt has hit a {activity.__name__}")


def stall_during_writes(guest, ledger):
    ledger.wait_for(random.randint(1, 30))
    guest.disk.stall_at_flush(random.randint(1, 10))
    cluster.wait_until(lambda: guest.disk.is_stalled, "the writes cause a flush", TIMEOUT_SECONDS)
    return "during writes"


def cut_power(guests, when, lost_share=None):
    for guest in guests:
        guest.halt()
    for guest in guests:
        sectors = guest.cut_power(lost_share or random.choice([0.5, 1]))
        print(f"{guest.name} has lost power {when}, and with it {sectors} unflushed sectors", flush=True)


def single_member(new_guest, file_system, settings):
    guest = new_guest()
    guest.mount_data_disk(file_system)
    guest.configure(LISTENING | settings)
    guest.run("systemctl start kvorum; sync")
    guest.disk.flush_seconds = FLUSH_SECONDS
    return guest


@pytest.mark.parametrize("file_system", ["ext4", "xfs"])
def test_a_single_member_survives(new_guest, file_system):
    guest = single_member(new_guest, file_system, FREQUENT_SNAPSHOTS | SLOW_COMPACTIONS)
    ledger = Ledger(guest)
    for activity in [None, snapshot, compaction, defragmentation] * CUTS_PER_ACTIVITY:
        with ledger.writing():
            cut_power([guest], stall_during(guest, ledger, activity) if activity else stall_during_writes(guest, ledger))
        guest.power_on()
        ledger.check()
    print(f"{len(ledger.revisions)} acknowledged writes have survived")


@pytest.mark.parametrize(("settings", "mount_options"), [
    pytest.param({"unsafe-no-fsync": "true"}, "defaults", id="a_server_that_does_not_sync_is_detected"),
    pytest.param({}, "barrier=0", id="a_file_system_that_does_not_flush_is_detected")])
def test_a_power_cut_loses_data(new_guest, settings, mount_options):
    """The first case loses the guest's page cache, and the second the disk's write cache. A service that does not start proves no loss."""
    guest = single_member(new_guest, "ext4", settings)
    guest.run(f"mount -o remount,{mount_options} /var/lib/kvorum")  # the new data directory is durable by now
    ledger = Ledger(guest)
    with ledger.writing():
        cut_power([guest], "during writes", lost_share=1)
    guest.power_on()
    with pytest.raises(LostWritesError) as loss:
        ledger.check()
    print(loss.value)


def join_by_the_manual(guests):
    """The steps of docs/guide/cluster.md, "Without setup"."""
    settings = {"join": ",".join(guest.address for guest in guests), "join-secret-file": "/etc/kvorum/join.secret"}
    secret = secrets.token_hex(32)
    for guest, file_system in zip(guests, ("ext4", "xfs", "ext4"), strict=True):
        guest.mount_data_disk(file_system)
        guest.run(f"""rm -r /var/lib/kvorum/member
                      echo {secret} | install --owner=kvorum --mode=600 /dev/stdin /etc/kvorum/join.secret""")
        guest.configure(settings | LISTENING | FREQUENT_SNAPSHOTS | SLOW_ELECTIONS,
                        removed=("name", "listen-peer-urls", "initial-advertise-peer-urls", "initial-cluster", "advertise-client-urls"))
        guest.run("systemctl start --no-block kvorum")
        guest.disk.flush_seconds = FLUSH_SECONDS


def wait_until_healthy(guests):
    for guest in guests:
        guest.wait_until_serving()
    cluster.wait_until(lambda: "tolerates 1 failure" in guests[0].run("kvorumctl status || true"), "all members are healthy", TIMEOUT_SECONDS)


def is_leader(guest):
    with contextlib.closing(guest.client()) as client:
        status = client.status(TIMEOUT_SECONDS)
    return status.get("leader") == status["header"]["member_id"]


@pytest.mark.alone
def test_a_cluster_survives(new_guest):
    guests = [new_guest() for _ in range(3)]
    join_by_the_manual(guests)
    wait_until_healthy(guests)
    ledger = Ledger(*guests)

    leader = cluster.wait_until(lambda: next(filter(is_leader, guests), None), "there is a leader", TIMEOUT_SECONDS)
    with ledger.writing():
        cut_power([leader], stall_during_writes(leader, ledger))
        ledger.wait_for(20)
    leader.power_on()
    ledger.check()

    follower = next(guest for guest in guests if not is_leader(guest))
    with ledger.writing():
        cut_power([follower], stall_during(follower, ledger, snapshot_from_the_leader))
    follower.power_on()
    ledger.check()

    with ledger.writing():
        cut_power(guests, "with all others")
    for guest in guests:
        guest.power_on()
    ledger.check()
    wait_until_healthy(guests)
    print(f"{len(ledger.revisions)} acknowledged writes have survived")
