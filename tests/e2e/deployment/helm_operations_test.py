"""Runs operations such as upgrade, scale and drain in random order, also while a pod is Pending.

One test uses Helm, and the other applies rendered manifests, so that none of the chart's checks can see the cluster.
No acknowledged write may be lost, no second cluster may form, and no step may lose quorum. KVORUM_SEED chooses
another order.
"""

import contextlib
import itertools
import json
import os
import random
import subprocess

import pytest
from chart import (
    Client,
    Release,
    RenderedRelease,
    Witness,
    kubectl,
    release_on,
    wait_until,
)
from kubernetes import program, with_nodes

import cluster

pytestmark = [
    pytest.mark.part("containers-operations"),
    pytest.mark.busy,
    pytest.mark.time_limit(3000),
    pytest.mark.needs("bare_system", "kubernetes"),
    pytest.mark.no_tsan,
]

# Long enough for Kubernetes to begin an operation, counted in the witness's writes.
SETTLE_WRITES = 40


class Operations:
    """Each step begins an operation, and yields when the missing pod, if any, may return."""

    def __init__(self, release, witness, chance):
        self.release, self.witness, self.chance = release, witness, chance
        self.numbers = itertools.count(2)
        self.missing, self.archive = None, "/archive/1"

    def change(self, *values):
        """Whether the change was accepted. A change may only be refused to protect the quorum."""
        refusal = self.release.change(*values)
        assert not refusal or "lose the majority" in refusal, refusal
        assert not refusal or self.missing, refusal
        return not refusal

    def upgrade(self):
        self.change(f"podAnnotations.day=d{next(self.numbers)}")
        yield

    def restart(self):
        kubectl("rollout", "restart", "statefulset/kvorum")
        yield

    def roll_back(self):
        good = [number for number, values in self.release.revisions().items() if "limits" not in values]
        password = self.release.secret("kvorum-root")
        self.release.roll_back(self.chance.choice(good))
        self.release.secrets_job()
        assert self.release.secret("kvorum-root") == password
        yield

    def scale(self):
        self.change(f"members={8 - self.release.group()['spec']['replicas']}")
        yield

    def drain(self):
        node = self.chance.choice(sorted({pod["spec"]["nodeName"] for pod in self.release.pods().values() if "nodeName" in pod["spec"]}))
        with subprocess.Popen([program("kubectl"), "drain", node], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as drain:
            try:
                yield
                assert drain.wait(5 * cluster.PATIENCE) == 0
            finally:
                drain.kill()
        kubectl("uncordon", node)

    def delete_all_pods(self):
        """As when a drain coincides with an upgrade."""
        kubectl("delete", "--wait=false", "pods", *self.release.pods())
        yield

    def lose_a_volume(self):
        self.release.lose_volumes(self.missing or self.chance.choice(sorted(self.release.pods())))
        yield

    def exceed_the_memory(self):
        is_taken = self.change("resources.limits.memory=12Mi", "resources.requests.memory=12Mi")
        yield
        if is_taken:
            wait_until(lambda: "OOM" in json.dumps([pod["status"] for pod in self.release.pods().values()]), "a pod is killed")
            self.witness.goes_on(SETTLE_WRITES)
            self.release.roll_back()

    def change_the_password(self):
        password = f"password{next(self.numbers)}"
        self.release.set_password(password)
        yield from self.restart()
        self.release.settles()
        Client(self.release).log_in(password)

    def change_the_authority(self):
        old = kubectl("get", "secret", "kvorum-tls", "-o", "jsonpath={.metadata.annotations.kvorum/authorities}")
        new = next(self.numbers)
        for step in (f"{old},{new}", f"{new},{old}", f"{new}"):
            self.release.settles()
            assert self.change(f"tls.authorities={{{step}}}") and not self.release.secrets_job()
            assert kubectl("get", "secret", "kvorum-tls", "-o", "jsonpath={.metadata.annotations.kvorum/authorities}") == step
        yield

    def uninstall_and_restore(self):
        self.witness.expects_majority = False
        archive, self.archive = self.archive, f"/archive/{next(self.numbers)}"
        self.release.uninstall()
        kubectl("delete", "pvc", "--all")
        self.witness.clusters.clear()
        assert not self.release.upgrade(f"archive.url={self.archive}", f"restore.from={archive}")
        self.release.settles()
        self.witness.expects_majority = True
        yield

    def do(self, step, is_pod_missing):
        self.missing = self.chance.choice(sorted(self.release.pods())[:3]) if is_pod_missing else None
        print(step.__name__, f"without {self.missing}" * is_pod_missing, flush=True)
        work = step()
        with self.release.pending(self.missing) if is_pod_missing else contextlib.nullcontext():
            next(work)
            self.witness.goes_on(SETTLE_WRITES if is_pod_missing else 1)
        self.missing = None
        next(work, None)
        self.release.settles()
        self.witness.check()


def run_operations(folder, kind):
    seed = int(os.environ.get("KVORUM_SEED", "1"))
    print("seed", seed)
    (folder / "archive").mkdir()
    (folder / "archive").chmod(0o777)
    release = release_on(folder, "oneMemberPerNode=false", "archive.url=/archive/1", f"archive.volume.hostPath.path={folder}/archive",
                         "archive.keySecret=keys", "extraArgs={--replace-after=10s}", kind=kind)
    kubectl("create", "secret", "generic", "keys", "--from-literal=keys=" + "ab" * 32)
    assert not release.upgrade()
    release.settles()
    with Witness(release) as witness:
        day = Operations(release, witness, random.Random(seed))
        alone = [day.delete_all_pods, day.change_the_authority, day.uninstall_and_restore]
        either = [day.upgrade, day.restart, day.roll_back, day.scale, day.drain, day.lose_a_volume, day.exceed_the_memory,
                  day.change_the_password]
        steps = [(step, False) for step in alone + either] + [(step, True) for step in either]
        day.chance.shuffle(steps)
        for step, is_pod_missing in steps:
            day.do(step, is_pod_missing)


def test_nothing_that_people_do_costs_data_or_the_majority():
    with_nodes(lambda folder: run_operations(folder, Release))


def test_rendered_manifests_cost_no_data_and_no_majority():
    with_nodes(lambda folder: run_operations(folder, RenderedRelease))
