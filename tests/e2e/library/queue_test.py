"""The library's queue loses no value under failures, and shares its values with the recipe of etcd's Go client."""

import contextlib
import subprocess
from pathlib import Path

import go_client
import pytest
from tool import Process

import cluster
from cluster import wait_until

pytestmark = [pytest.mark.part("clients"), pytest.mark.time_limit(400)]

PROGRAM = str(Path(cluster.KVORUM).with_name("client_that_waits"))


def command(members, call):
    return [PROGRAM, members.endpoints(), "", "2", call, "app/jobs"]


def push(members, values):
    subprocess.run(command(members, "push"), input="".join(f"{value}\n" for value in values), text=True, check=True)


def taken_by(workers):
    return [line for worker in workers for line in worker.output().splitlines()]


def await_empty(members):
    wait_until(lambda: not members.any_client().prefix("app/"), "the queue has left no key")


@pytest.mark.parametrize("call", ["consume", "work"], ids=["pop", "take"])
def test_no_value_is_lost_when_leaders_and_workers_die(new_cluster, call):
    members = new_cluster(["kvorum"] * 3).start()
    values = [f"job-{number}" for number in range(3000)]
    push(members, values)
    with contextlib.ExitStack() as stack:
        def start():
            return stack.enter_context(Process(command(members, call), members.folder))

        workers = [start() for _ in range(4)]
        for step in range(1, 7):
            wait_until(lambda step=step: len(taken_by(workers)) >= 400 * step, "the workers make progress")
            leader = members.leader()
            leader.kill()
            if call == "work":
                workers[step - 1].process.kill()
                workers.append(start())
            leader.start(members.initial_cluster())
            members.wait_ready()
        await_empty(members)
        wait_until(lambda: set(taken_by(workers)) == set(values), "each value was taken")
        assert call == "work" or len(taken_by(workers)) == len(values)


@pytest.mark.etcd("3.7")
@pytest.mark.parametrize("kind", ["kvorum", "etcd"])
def test_go_shares_the_queue(new_cluster, kind):
    members = new_cluster([kind], ["--unsafe-no-fsync"]).start()
    go = [go_client.built(str(Path(__file__).with_name("queue_client.go"))), members.endpoints(), "app/jobs"]
    ours, theirs = [f"c{number}" for number in range(500)], [f"go{number}" for number in range(500)]
    with contextlib.ExitStack() as stack:
        workers = [stack.enter_context(Process(words, members.folder)) for words in (go, command(members, "consume"), command(members, "work"))]
        push(members, ours)
        subprocess.run([*go, *theirs], check=True)
        wait_until(lambda: len(taken_by(workers)) >= len(ours + theirs), "each value was taken")
        await_empty(members)
        assert sorted(taken_by(workers)) == sorted(ours + theirs)
