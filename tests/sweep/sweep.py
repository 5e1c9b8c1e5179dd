"""Fails each file operation of each procedure in turn, and corrupts each file at rest. See README.md.

A run is named PROCEDURE/SETUP/FAULT/NUMBER or STATE/SETUP/HARM/NUMBER, such as restart/3wc/power/17.
"""

import argparse
import collections
import contextlib
import os
import signal
import sys
import tempfile
from pathlib import Path

sys.path[1:1] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("support", "robustness")]
from disks import COUNT, FAULTS, HARMS
from procedures import AT_REST, PROCEDURES
from rig import Rig, Setup, Stuck
from runner import is_named, run_sweep

import cluster

Run = collections.namedtuple("Run", "subject setup fault number")
ORDERLY_ENDS = (None, 1, -signal.SIGTERM, -signal.SIGKILL)
rigs = {}  # of this process


@contextlib.contextmanager
def rig_of(folder, setup):
    if setup not in rigs:
        rigs[setup] = Rig(Path(tempfile.mkdtemp(dir=folder)), setup)
    try:
        yield rigs[setup]
    finally:
        rigs[setup].kill(*rigs[setup].members)


def fail_operation(rig, run):
    procedure = PROCEDURES[run.subject]
    rig.load(procedure.state)
    rig.fault, rig.may_lose_power = (*FAULTS[run.fault], run.number), run.fault == "power"
    with contextlib.suppress(Stuck):
        procedure.act(rig)
    for member in rig.members:
        is_out = member is rig.victim and run.subject == "removal" and member.process and member.process.poll() == 0
        assert is_out or member.process is None or member.process.poll() in ORDERLY_ENDS, f"{member.name} ends with {member.process.poll()}"
    rig.kill(*rig.exposed)
    rig.disks.cut_power(run.number)
    rig.heal()
    procedure.recover(rig)
    # A member that discards intact files may be discarding the last copy.
    assert procedure.sets_files_aside or not list(rig.disks.root.rglob("damaged")), "sound files were set aside"


def files_of(rig, image):
    return [path for path, what in image.items() if what is not None and str(path).startswith(rig.victim.directory)]


def harm_file(rig, run, image, path):
    zeros = rig.disks.harm(path, run.fault)
    if not rig.others and run.subject == "crashed" and path.suffix == ".wal" and run.fault in ("short", "end"):
        # The lost end of the WAL leaves no trace (docs/internals/formats.md, "What cannot be detected").
        left = path.read_bytes()
        rig.ledger.revisions = dict([one for one in rig.ledger.revisions.items() if one[0].encode() in left][:-1])
    rig.start(*rig.members)
    rig.until(lambda: not rig.victim.alive() or rig.has_everything(rig.victim), "it serves or refuses")
    if rig.victim.alive():
        rig.until(lambda: not rig.victim.alive() or rig.metric("kvorum_server_scrubs_total") or
                  (not rig.others and rig.metric("kvorum_server_awaits_repair")), "it is scrubbed")
    if not rig.victim.alive():
        assert not rig.others, "it ends, although the others have the data"
        assert rig.victim.process.poll() == 1, f"it ends with {rig.victim.process.poll()}"
        assert str(path.parent) in cluster.tail(rig.victim.log_path, 1), "it refuses, and does not name the file"
        rig.heal()
        if zeros and path.suffix == ".mdb":  # the member may have committed more before reading the zeros
            with open(path, "r+b") as file:
                file.seek(zeros[0])
                file.write(image[path][0][zeros[0]:sum(zeros)])
        else:
            rig.disks.put_back(image, path)
    rig.recover()


def harm_while_running(rig, run, path):
    """A member that reports itself healthy after a scrub must be able to restart, and keep the writes accepted since."""
    def has_looked():
        has_found = "the repair of this member is complete" in rig.victim.log() if rig.others else not rig.is_healthy()
        return has_found or rig.metric("kvorum_server_scrubs_total") >= scrubs + 2

    rig.start(*rig.members, flags=["--snapshot-count=1000"])
    rig.check(*rig.members)
    scrubs = rig.metric("kvorum_server_scrubs_total")
    if path.exists():
        rig.disks.harm(path, run.fault)
    rig.until(lambda: not rig.victim.alive() or has_looked(), "it has looked at its files")
    assert rig.victim.alive() or (not rig.others and rig.victim.process.poll() == 1), f"it ends with {rig.victim.process.poll()}"
    with contextlib.suppress(cluster.Refused, *cluster.LOST):
        rig.has_everything(rig.victim)
        rig.put()
    if run.fault == "unreadable" and path.suffix == ".mdb":
        rig.heal()  # a running member reads the database through a memory map, where the shim cannot inject faults
    if rig.others or rig.is_healthy():
        rig.kill(rig.victim)
        rig.recover()


def explain(rig, error):
    grave = [line for line in rig.victim.log().splitlines() if '"level":"info"' not in line and '"caller":"peer/' not in line]
    return "\n    ".join([str(error), *grave[-3:]])


def plan(folder, subject, setup):
    """Counts the files, or the operations of a run without a fault."""
    with rig_of(folder, setup) as rig:
        if subject in AT_REST:
            counts = dict.fromkeys(HARMS, len(files_of(rig, rig.load(AT_REST[subject][0]))))
        else:
            rig.load(PROCEDURES[subject].state)
            rig.fault = (COUNT,)
            try:
                PROCEDURES[subject].act(rig)
            except AssertionError as error:
                raise AssertionError(f"{subject}/{setup}: {explain(rig, error)}") from error
            effects = [effect for effect, _ in rig.disks.trace()]
            # One more kill comes after the last operation.
            counts = {fault: sum(effect >= least for effect in effects) + (fault in ("kill", "power")) for fault, (_, least) in FAULTS.items()}
    assert any(count > 1 for count in counts.values()), f"{subject} touches no file"
    return [Run(subject, setup, fault, number) for fault, count in counts.items() for number in range(1, count + 1)]


def execute(folder, run):
    """Returns the target that the fault has hit, and the failure. Either may be empty."""
    met = problem = ""
    with rig_of(folder, run.setup) as rig:
        try:
            if run.subject in PROCEDURES:
                fail_operation(rig, run)
            else:
                image = rig.load(AT_REST[run.subject][0])
                for path in files_of(rig, image)[run.number - 1:run.number]:
                    met = str(path.relative_to(rig.disks.root))
                    if run.subject == "running":
                        harm_while_running(rig, run, path)
                    else:
                        harm_file(rig, run, image, path)
        except AssertionError as error:
            problem = explain(rig, error)
        return met or "".join(what for _, what in rig.disks.trace()), problem


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", default=["*"], help="beginnings of names, such as 'repair/*/full'")
    parser.add_argument("--sample", type=int, help="so many runs of each procedure, state and setup")
    parser.add_argument("--seed", type=int, help="of the sample; by default, each run draws a new sample")
    parser.add_argument("--jobs", type=int, default=3 * len(os.sched_getaffinity(0)))
    given = parser.parse_args()
    sizes = {name: procedure.sizes for name, procedure in PROCEDURES.items()} | {name: state[1] for name, state in AT_REST.items()}
    # The WAL's location and compression are independent.
    pairs = [(subject, Setup(size, other, other)) for subject in sizes for size in sizes[subject] for other in (False, True)]
    pairs = [pair for pair in pairs if is_named(pair, given.patterns)]
    if not pairs:
        parser.error(f"nothing has such a name; there are {', '.join(sizes)}")
    return run_sweep(given, pairs, plan, execute)


if __name__ == "__main__":
    sys.exit(main())
