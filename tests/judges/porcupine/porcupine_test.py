"""Porcupine checks the histories of etcd's Go client, on three members with default settings under the faults of tests/robustness."""

import json
import os
import random
import urllib.request
from pathlib import Path

import go_module
import pytest
from robustness import FAILURES, Plan, Play

import cluster

pytestmark = [pytest.mark.busy, pytest.mark.time_limit(900)]
in_the_part = pytest.mark.part("judges-porcupine")

SECONDS = 20
NEW_SEEDS = 8
# The mean number of seconds between two faults of a kind.
FAULTS = {
    "crashes": {"kill": 4, "power_cut": 4, "all_down": 10},
    "partitions_and_pauses": {"cut": 3, "stop": 4, "slow_link": 5, "move_leader": 4},
    "failing_disks": {"sync_error": 5, "full_disk": 5, "slow_disk": 4, "power_cut": 6, "defragment": 3},
}


class PorcupinePlay(Play):
    def __init__(self, command, seed, plan, **options):
        super().__init__(seed, plan, **options)
        self.command = command

    def flags(self, _kind):
        return []

    def judge_command(self):
        endpoints = ",".join(member.endpoint for member in self.cluster.members)
        return [*self.command, f"--endpoints={endpoints}", f"--seed={self.seed}", f"--picture={self.cluster.folder}/history.html"]

    def settle(self):
        verdict, text = super().settle()
        if verdict == "good":
            report = json.loads(text)
            report["wal_bytes"] = max(check_compression(member, report["logged_bytes"]) for member in self.cluster.members)
            text = json.dumps(report)
        return verdict, text


def check_compression(member, logged_bytes):
    """Returns the size of the WAL."""
    with urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=cluster.PATIENCE) as metrics:
        assert b"\nkvorum_database_compresses 1\n" in metrics.read(), f"the database of {member.name} does not compress"
    # A segment is preallocated with zeros. These runs are too short for a segment to be purged.
    wal_bytes = sum(len(path.read_bytes().rstrip(b"\0")) for path in Path(member.directory).glob("member/wal/*.wal"))
    assert 0 < wal_bytes < logged_bytes * 2 / 3, f"the WAL of {member.name} has {wal_bytes} bytes for {logged_bytes} bytes of values"
    return wal_bytes


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    return go_module.built(Path(__file__).parent, tmp_path_factory.mktemp("judge"))


def check_linearizable(program, seed, plan):
    folder = os.path.realpath(os.path.join(FAILURES, f"porcupine-{seed}"))
    verdict, text = PorcupinePlay([program], seed, plan).run(folder)
    assert verdict == "good", f"seed {seed}: {verdict}: {text}\n{plan}\nThe history, the logs and the faults are in {folder}"
    print(f"seed {seed}: {text}")
    return json.loads(text)


def test_a_short_history_is_linearizable(program):
    report = check_linearizable(program, 4, Plan(seconds=10, kill=3, power_cut=4, cut=3))
    assert report["logged_bytes"] > 0


@in_the_part
@pytest.mark.parametrize("faults", FAULTS)
def test_histories_are_linearizable(program, faults):
    report = check_linearizable(program, 1 + list(FAULTS).index(faults), Plan(seconds=SECONDS, **FAULTS[faults]))
    assert report["lost_writes"] > 0, "no fault has reached a client"


@in_the_part
def test_new_seeds_are_linearizable(program):
    """KVORUM_PORCUPINE_SEEDS="7 8" repeats the faults of these seeds."""
    for seed in map(int, os.environ.get("KVORUM_PORCUPINE_SEEDS", "").split() or random.sample(range(10**9), NEW_SEEDS)):
        plan = Plan.draw(seed)
        plan.members, plan.early = 3, False
        check_linearizable(program, seed, plan)


@in_the_part
def test_serializable_reads_are_detected(program, tmp_path):
    verdict, text = PorcupinePlay([program, "--serializable"], 1, Plan(seconds=6, cut=1, slow_link=1)).run(tmp_path)
    assert verdict == "SAFETY", text
    assert (tmp_path / "history.html").stat().st_size > 0


@in_the_part
def test_lost_writes_are_detected(program, tmp_path):
    """All disks falsely report data as synced, and then lose power."""
    verdict, text = PorcupinePlay([program], 1, Plan(seconds=9, torn=False), lies=True).run(tmp_path)
    assert verdict == "SAFETY", text
