"""Long-running commands and library calls survive restarts, compactions and other events, on Kvorum and on etcd.

All calls run side by side through one event. Afterwards no call may have missed anything.
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from calls import metric
from tool import KVORUMCTL, Process, Tool

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("features"), pytest.mark.etcd("3.7")]

BIN = Path(cluster.KVORUM).parent
LOGIN = "--user=root:root"


class Scene:
    """A cluster with authentication, and the running calls."""

    def __init__(self, members, stack, ttl):
        self.members, self.stack, self.ttl = members, stack, str(ttl)
        self.tool = Tool(members.members, members.folder)
        self.processes = []
        self.keys = []  # below w/, in the order in which they were written

    def ctl(self, *arguments, text=""):
        """Retries until success, so the command must be idempotent."""
        def answer():
            done = subprocess.run([KVORUMCTL, "--endpoints", self.tool.endpoints, LOGIN, *arguments], input=text, text=True,
                                  capture_output=True, check=False)
            return [done.stdout] if done.returncode == 0 else None

        return wait_until(answer, f"{arguments} works")[0]

    def write(self, count=1):
        keys = [f"w/{len(self.keys) + i:05}" for i in range(count)]
        self.ctl("import", "--max-txn-ops=1", "-", text="".join(f'{{"key":"{key}","value":""}}' for key in keys))
        self.keys += keys

    def count(self, prefix):
        return len(self.ctl("ls", prefix).split())

    def start(self, *words):
        self.processes.append(self.stack.enter_context(Process(list(words), self.members.folder)))
        return self.processes[-1]

    def command(self, *arguments):
        return self.start(KVORUMCTL, "--endpoints", self.tool.endpoints, LOGIN, *arguments)

    def call(self, *arguments):
        return self.start(str(BIN / "client_that_waits"), self.tool.endpoints, "root", self.ttl, *arguments)

    def signal(self, number):
        for process in self.processes:
            process.process.send_signal(number)


# The calls. Each is a generator that starts the call before the first yield. The generator then receives `False` for each
# check that the call still works, and `True` when the call may end.

def watches(scene, process):
    while True:
        process.wait_for(scene.keys[-1])
        assert re.findall(r"^w/\d+", process.output(), re.MULTILINE) == scene.keys
        yield


def holds(scene, process, prefix):
    process.wait_for("held")
    while True:
        assert scene.count(prefix) == 1 and process.process.poll() is None and "lost" not in process.output(), process.output()
        yield


def keeps_alive(scene):
    lease = scene.ctl("lease", "grant", scene.ttl).split()[1]
    process = scene.command("lease", "keep-alive", lease)
    process.wait_for("keepalived")
    while not (yield):
        if int(scene.ttl) < 60:
            process.wait_for("keepalived", process.output().count("keepalived") + 1)
        assert "remaining" in scene.ctl("lease", "timetolive", lease) and process.process.poll() is None, process.output()
    yield


def waits_in_queue(scene, name, start, sign):
    scene.ctl("put", f"{name}/first", "")
    process = start()
    wait_until(lambda: scene.count(f"{name}/") == 2, f"{name} waits")
    while not (yield):
        assert scene.count(f"{name}/") == 2 and sign not in process.output() and process.process.poll() is None, process.output()
    scene.ctl("del", f"{name}/first")
    process.wait_for(sign)
    yield


def waits_for(scene, process, *command):
    while not (yield):
        assert process.process.poll() is None, process.output()
    scene.ctl(*command)
    process.wait_for("through")
    yield


def listens(scene):
    scene.ctl("put", "post/0", "leader0")
    process = scene.command("elect", "--listen", "post")
    for i in range(1, 100):
        process.wait_for(f"leader{i - 1}")
        yield
        scene.ctl("txn", text=f"\nput post/{i} leader{i}\ndel post/{i - 1}\n\n\n")


def mirrors(scene):
    """Mirrors into the same cluster, so that the destination goes through the event, too."""
    process = scene.command("make-mirror", "--prefix=w/", "--dest-prefix=copy/", "--dest-user=root:root", scene.tool.endpoints)
    while True:
        wait_until(lambda: scene.count("copy/") == len(scene.keys) or process.process.poll() is not None, "the copy follows")
        assert process.process.poll() is None, process.output()
        yield


def runners(scene):
    scene.ctl("put", "gate", "")
    return [
        watches(scene, scene.command("watch", "--prefix", "w/", "--rev=1")),
        watches(scene, scene.call("watch", "w/")),
        keeps_alive(scene),
        holds(scene, scene.call("lease", "alive/key"), "alive/"),
        holds(scene, scene.command("lock", "--ttl", scene.ttl, "a", "--", "sh", "-c", "echo held; exec sleep 999"), "a/"),
        holds(scene, scene.command("elect", "b", "held"), "b/"),
        holds(scene, scene.call("lock", "c"), "c/"),
        waits_in_queue(scene, "d", lambda: scene.command("lock", "--ttl", scene.ttl, "d", "echo", "held"), "held"),
        waits_in_queue(scene, "e", lambda: scene.command("elect", "e", "held"), "held"),
        waits_in_queue(scene, "f", lambda: scene.call("lock", "f"), "held"),
        waits_for(scene, scene.call("pop", "jobs"), "put", "jobs/1700000000000000000", "job"),
        waits_for(scene, scene.call("barrier", "gate"), "del", "gate"),
        listens(scene),
        mirrors(scene),
    ]


# The events. `check()` writes a key, and checks that all calls still work.

def restart(scene, between=lambda: None):
    for member in scene.members.members:
        member.kill()
    between()
    for member in scene.members.members:
        member.start()


def restarts(scene, check):
    restart(scene, lambda: scene.processes[0].wait_for("still trying"))
    check()
    scene.processes[0].wait_for("is available again")


def compactions(scene, check):
    check()  # the mirror's watch has caught up
    scene.ctl("put", "other", "1")
    revision = re.search(r'"revision":(\d+)', scene.ctl("put", "other", "2", "-w", "json"))[1]
    scene.ctl("compaction", revision)

    def answers():
        labels = 'grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"'
        return metric(scene.members.members[0], f"grpc_server_msg_sent_total{{{labels}}}")

    before = answers()
    wait_until(lambda: answers() > before + 10 * len(scene.processes), "every watch has been told its progress")
    restart(scene)
    check()


def ended_tokens(scene, check):
    for _ in range(2):
        scene.ctl("role", "grant-permission", "root", "read", "any")
        scene.ctl("user", "passwd", "root", "--interactive=false", text="root\n")
        check()


def frozen_members(scene, check):
    for member in scene.members.members:
        member.signal(signal.SIGSTOP)
        check()
        if member.kind == "etcd":
            # An etcd leader that resumes revokes the leases that its successor has renewed in the meantime.
            member.kill()
            starts = member.log().count("ready to serve client requests")
            member.start()
            wait_until(lambda member=member, starts=starts: member.log().count("ready to serve client requests") > starts,
                       "the member serves again")
        else:
            member.signal(signal.SIGCONT)


def a_learner(_, check):
    check()


def a_backlog(scene, check):
    """etcd sends a backlog in batches of a thousand revisions."""
    scene.signal(signal.SIGSTOP)
    restart(scene)
    scene.write(1200)
    scene.signal(signal.SIGCONT)
    check()


@contextlib.contextmanager
def staged(kind, size, ttl, with_learner=False):
    with cluster.Cluster([kind] * size, flags=["--bcrypt-cost=4"]) as members, contextlib.ExitStack() as stack:
        members.start()
        if with_learner:
            learner = members.add(kind, learner=True)
            wait_until(learner.status, "the learner answers")
        scene = Scene(members, stack, ttl)
        for command in ("user add root:root", "role add root", "user grant-role root root", "auth enable"):
            scene.tool.run(*command.split())
        scene.write()
        yield scene


def outlasts(kind, event, size=1, ttl=120):
    with staged(kind, size, ttl, with_learner=event is a_learner) as scene:
        running = runners(scene)
        for runner in running:
            next(runner)

        def check(may_end=False):
            scene.write()
            for runner in running:
                runner.send(may_end)

        event(scene, check)
        check(may_end=True)


def test_all_outlast_restarts():
    for kind in ("kvorum", "etcd"):
        outlasts(kind, restarts)


def test_all_outlast_compactions():
    for kind in ("kvorum", "etcd"):
        outlasts(kind, compactions)


def test_all_outlast_ended_tokens():
    for kind in ("kvorum", "etcd"):
        outlasts(kind, ended_tokens, ttl=12)


def test_all_outlast_frozen_members_of_kvorum():
    outlasts("kvorum", frozen_members, size=3, ttl=24)


def test_all_outlast_frozen_members_of_etcd():
    outlasts("etcd", frozen_members, size=3, ttl=24)


def test_all_avoid_a_learner():
    for kind in ("kvorum", "etcd"):
        outlasts(kind, a_learner)


def test_all_catch_up_with_a_backlog():
    for kind in ("kvorum", "etcd"):
        outlasts(kind, a_backlog)


def test_what_cannot_go_on_ends_with_an_error():
    def fail(processes, text):
        for process in processes:
            assert process.wait() != 0 and re.search(text, process.output()), process.output()

    def watchers():
        started = [scene.command("watch", "--prefix", "w/", "--rev=1"), scene.call("watch", "w/")]
        for process in started:
            process.wait_for(scene.keys[-1])
        return started

    for kind in ("kvorum", "etcd"):
        with staged(kind, 1, ttl=3) as scene:
            member = scene.members.members[0]
            scene.ctl("put", "queue/first", "")
            lease = scene.ctl("lease", "grant", "60").split()[1]
            revoked = scene.command("lease", "keep-alive", lease)
            revoked.wait_for("keepalived")
            scene.ctl("lease", "revoke", lease)

            # The member returns with older data and the same IDs.
            member.kill()
            shutil.copytree(member.directory, member.directory + ".old")
            member.start()
            fail([revoked], "expired or revoked")
            scene.write(5)
            watching = watchers()
            holders = [scene.call("lease", "alive"), scene.call("lock", "a"), scene.command("lock", "--ttl=3", "b")]
            waiters = [scene.call("lock", "queue"), scene.command("lock", "--ttl=3", "queue", "true")]
            wait_until(lambda scene=scene: scene.count("queue/") == 3 and scene.count("a") == 2 and scene.count("b/"), "all run")
            member.kill()
            fail(holders, "lost|session expired")
            fail(waiters, "the lease ended")
            shutil.rmtree(member.directory)
            os.rename(member.directory + ".old", member.directory)
            member.start()
            fail(watching, "the cluster was restored")

            scene.write()
            watching = watchers()
            scene.ctl("user", "passwd", "root", "--interactive=false", text="other\n")
            restart(scene)
            fail(watching, "authentication failed")


@pytest.mark.part("ci")
def test_a_restore_is_noticed_although_the_revision_has_caught_up():
    for kind in ("kvorum", "etcd"):
        with staged(kind, 1, ttl=60) as scene:
            member = scene.members.members[0]
            restart(scene, lambda member=member: shutil.copytree(member.directory, member.directory + ".old"))
            scene.write(3)
            watch = scene.command("watch", "--prefix", "w/", "--rev=1")
            watch.wait_for(scene.keys[-1])
            scene.signal(signal.SIGSTOP)
            member.kill()
            shutil.rmtree(member.directory)
            os.rename(member.directory + ".old", member.directory)
            member.start()
            scene.write(20)
            scene.signal(signal.SIGCONT)
            assert watch.wait() != 0 and "now holds a different change" in watch.output(), watch.output()
