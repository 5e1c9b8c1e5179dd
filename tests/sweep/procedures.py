"""The subjects of the sweep: disk states, and procedures that start from a state and call `rig.arm()` at some point."""

import dataclasses
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from rig import PROGRAMS, Rig

from cluster import text64

# ---- States.


def empty(_):
    pass


def fill(rig, **how):
    rig.start(*rig.members, **how)
    rig.check(*rig.members)
    rig.write_more()
    if rig.setup.compression and rig.victim.kind == "kvorum":
        rig.train_dictionary()
    rig.write(60)
    rig.check(*rig.members)


def stopped(rig):
    fill(rig)
    rig.stop(*rig.members)


def crashed(rig):
    """More than half of the writes are only in the WAL."""
    stopped(rig)
    rig.start(*rig.members, flags=["--backend-batch-interval=1h", "--snapshot-count=1000"])
    rig.write(90)
    rig.check(*rig.members)


def with_full_segment(rig):
    """Less than a megabyte of the WAL segment is free."""
    fill(rig)
    rig.write_megabytes(63)
    rig.until(lambda: rig.call("kv/deleterange", {"key": text64("filler")}), "the filler is deleted")
    rig.until(lambda: rig.call("maintenance/defragment") is not None, "it is defragmented")
    rig.stop(*rig.members)


def with_obsolete_segment(rig):
    with_full_segment(rig)
    rig.start(*rig.members)
    rig.write_megabytes(1)
    rig.write(30)
    rig.stop(*rig.members)
    assert len(list(rig.disks.root.rglob("*.wal"))) == 2


def behind(rig):
    fill(rig)
    rig.stop(rig.victim)
    rig.write(40, rig.others[0])
    rig.check(*rig.others)
    rig.stop(*rig.others)


def refilled(rig):
    """The victim has resynced from the leader, and has applied writes since."""
    behind(rig)
    rig.start(*rig.members)
    rig.check(rig.victim)
    assert "applied snapshot" in rig.victim.log()
    rig.write(3)
    rig.stop(*rig.members)


def damaged(rig):
    stopped(rig)
    rig.disks.harm(Path(rig.victim.directory, "member/backend/data.mdb"), "short")


def of_etcd(rig):
    fill(rig, kind="etcd")
    rig.stop(*rig.members)


def saved(rig):
    """Only a snapshot is left."""
    fill(rig)
    subprocess.run([PROGRAMS / "kvorumctl", "--endpoints", rig.victim.endpoint, "snapshot", "save", rig.disks.root / "saved.db"],
                   check=True, capture_output=True)
    rig.kill(rig.victim)
    for directory in rig.disks.root.glob("m1*"):
        shutil.rmtree(directory)
    rig.ledger.has_v2_key = False


def empty_with_join(rig):
    rig.use_join()


def joined(rig):
    rig.use_join()
    stopped(rig)


def emptied(rig):
    joined(rig)
    for directory in rig.disks.root.glob("m1*"):
        shutil.rmtree(directory)


def without_log(rig):
    joined(rig)
    for segment in rig.disks.root.glob("m1*/**/*.wal"):
        segment.unlink()


def removed(rig):
    """The victim has not yet learned of the removal."""
    rig.use_join()
    fill(rig)
    member = rig.victim.id()
    rig.stop(rig.victim)
    rig.until(lambda: all(int(one["ID"]) != member for one in rig.call("cluster/member/list", {}, rig.others[0])["members"]) or
              rig.call("cluster/member/remove", {"ID": member}, rig.others[0]), "it is removed", needs=rig.others)
    rig.write(1, rig.others[0])
    rig.check(*rig.others)
    rig.stop(*rig.others)


def to_restore_from(rig):
    saved(rig)
    rig.use_join("--restore-from", str(rig.disks.root / "saved.db"))


# ---- Procedures.

UNSCRUBBED = ["--scrub-interval=0"]  # the scrub has a separate sweep


def start(rig):
    rig.arm()
    rig.start(*rig.members, flags=UNSCRUBBED)
    rig.check(rig.victim)
    rig.write(1)


def start_on_shared_storage(rig):
    rig.exposed = rig.members
    start(rig)


def run(rig, flags=UNSCRUBBED):
    rig.start(*rig.members, flags=flags)
    rig.check(rig.victim)
    rig.arm()


def write_and_stop(rig):
    run(rig, [*UNSCRUBBED, "--snapshot-count=3", "--max-snapshots=1"])
    rig.write(5)
    rig.stop(rig.victim)


def begin_segment(rig):
    run(rig)
    rig.write_megabytes(1)
    rig.write(2)
    assert rig.is_hit() or len(list(rig.disks.root.rglob("*.wal"))) == 2


def repair(rig):
    start(rig)
    rig.until(lambda: "the repair of this member is complete" in rig.victim.log(), "the repair ends")


def defragment(rig):
    run(rig)
    rig.write(1)
    rig.until(lambda: rig.call("maintenance/defragment") is not None, "it is defragmented")
    rig.write(1)
    rig.check(rig.victim)


def scrub(rig):
    run(rig, [])
    rig.until(lambda: rig.metric("kvorum_server_scrubs_total") > 0, "a scrub ends")
    rig.check(rig.victim)


def leave(rig):
    rig.arm()
    rig.tool("migrate", "--to", "etcd-3.4")


def after_leaving(rig):
    rig.start(rig.victim, kind="etcd" if rig.has_succeeded else "kvorum")
    rig.recover()


def run_restore(rig):
    rig.tool("snapshot", "restore", rig.disks.root / "saved.db", "--name", rig.victim.name, "--initial-cluster", rig.initial_cluster,
             "--initial-advertise-peer-urls", rig.victim.peer_url, *["--compression"] * rig.setup.compression)


def restore(rig):
    rig.arm()
    run_restore(rig)


def after_restoring(rig):
    """A failed restore leaves no partial directory that could start, and the same command then succeeds."""
    if not rig.has_succeeded and any(path.is_file() for path in rig.disks.root.glob("m1*/**/*")):
        rig.start(rig.victim)
        rig.until(lambda: not rig.victim.alive() or rig.has_everything(rig.victim), "it serves or refuses")
    if not rig.has_succeeded and not rig.victim.alive():
        run_restore(rig)
    rig.recover()


def run_forced(rig):
    rig.start(rig.victim, flags=["--force-new-cluster", *UNSCRUBBED])
    rig.check(rig.victim)
    rig.write(1)


def force_again(rig):
    """An attempt that fails before it changes data has spent the flag. Any later failure is repeated without an operator."""
    rig.start(rig.victim, flags=["--force-new-cluster", *UNSCRUBBED])
    rig.until(lambda: "ignoring force-new-cluster" in rig.victim.log() or rig.has_everything(rig.victim), "it is forced, or ignores the flag")
    rig.kill(rig.victim)
    Path(rig.victim.directory, "member/refused-force").unlink()
    run_forced(rig)


def force(rig):
    rig.arm()
    run_forced(rig)


def hear_of_removal(rig):
    rig.start(*rig.others)
    rig.check(*rig.others)
    rig.arm()
    rig.start(rig.victim)
    rig.until(lambda: not rig.victim.alive(), "it ends", needs=[])
    rig.has_succeeded = rig.victim.process.poll() == 0


def after_removal(rig):
    """A member that has reported its removal remembers the removal without the other members."""
    rig.kill(*rig.others)
    if rig.has_succeeded:
        rig.start(rig.victim)
        rig.until(lambda: "this removed member may rejoin" in rig.victim.log(), "it stays out")


@dataclasses.dataclass(frozen=True)
class Procedure:
    state: Callable
    act: Callable
    sizes: tuple = (1, 3)
    recover: Callable = Rig.recover
    sets_files_aside: bool = False


PROCEDURES = {
    "first-start": Procedure(empty, start),
    "restart": Procedure(crashed, start),
    "restart-all": Procedure(stopped, start_on_shared_storage, (3,)),
    "stop": Procedure(stopped, write_and_stop),
    "next-segment": Procedure(with_full_segment, begin_segment, (1,)),
    "receive": Procedure(behind, start, (3,)),
    "repair": Procedure(damaged, repair, (3,), sets_files_aside=True),
    "defragment": Procedure(stopped, defragment),
    "scrub": Procedure(stopped, scrub),
    "take-over": Procedure(of_etcd, start),
    "leave": Procedure(stopped, leave, (1,), after_leaving),
    "restore": Procedure(saved, restore, (1,), after_restoring),
    "force": Procedure(stopped, force, (3,), force_again),
    "found": Procedure(empty_with_join, start),
    "restart-with-join": Procedure(joined, start, (3,)),
    "join": Procedure(emptied, start, (3,)),
    "join-anew": Procedure(without_log, start, (3,), sets_files_aside=True),
    "restore-from": Procedure(to_restore_from, start, (1,)),
    "removal": Procedure(removed, hear_of_removal, (3,), after_removal),
}
AT_REST = {"stopped": (stopped, (1, 3)), "crashed": (crashed, (1, 3)), "refilled": (refilled, (3,)),
           "obsolete": (with_obsolete_segment, (1,)), "running": (stopped, (1, 3))}
