"""The C++ client library on clusters whose members die, and whose network is cut."""

import os
import subprocess
from collections.abc import Callable

import pytest
import wire

import cluster

pytestmark = pytest.mark.part("features")

PROGRAM = os.path.join(os.path.dirname(cluster.KVORUM), "client_under_faults")


def under(kinds: list[str], harm: Callable[[cluster.Cluster], None], ports: Callable[[cluster.Cluster], list[int]] =
          lambda members: [member.client_port for member in members.members]) -> None:
    """Checks the program's guarantees while `harm` runs. The program reaches the members through `ports`."""
    with cluster.Cluster(kinds) as members:
        members.start()
        members.wait_ready()
        with subprocess.Popen([PROGRAM, *[f"127.0.0.1:{port}" for port in ports(members)]], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as program:
            assert program.stdin is not None and program.stdout is not None
            first = program.stdout.readline()
            assert first == "ready\n", first
            try:
                harm(members)
                program.stdin.write("end\n")
                program.stdin.flush()
                said = program.stdout.read()
                assert program.wait(60) == 0, said
                print(said, end="")
            finally:
                program.kill()


def wait_for_writes(members: cluster.Cluster) -> None:
    """Waits until the program writes again."""
    client = members.any_client()
    try:
        def revision() -> int:
            return int(client.status()["header"]["revision"])  # answered without a leader, too

        before = revision()
        cluster.wait_until(lambda: revision() > before + 50, "the client goes on writing")
    finally:
        client.close()


def each_in_turn(members: cluster.Cluster) -> None:
    for member in list(members.members):
        member.kill()
        wait_for_writes(members)
        member.start()
        members.wait_ready()


def all_at_once(members: cluster.Cluster) -> None:
    for member in members.members:
        member.kill()
    for member in members.members:
        member.start()
    members.wait_ready()
    wait_for_writes(members)


def test_it_outlives_each_member() -> None:
    under(["kvorum"] * 3, each_in_turn)


def test_it_outlives_all_members() -> None:
    under(["kvorum"] * 3, all_at_once)


def test_it_outlives_members_of_etcd() -> None:
    under(["etcd"] * 3, each_in_turn)


def test_it_outlives_cuts_of_the_network() -> None:
    wires: list[wire.Wire] = []

    def through_wires(members: cluster.Cluster) -> list[int]:
        wires.extend(wire.Wire(member.client_port) for member in members.members)
        return [one.port for one in wires]

    def cut(members: cluster.Cluster) -> None:
        for one in wires:
            one.cut()
            wait_for_writes(members)
            one.repair()
        for one in wires:
            one.cut()
        for one in wires:
            one.repair()
        wait_for_writes(members)

    under(["kvorum"] * 3, cut, through_wires)
    for one in wires:
        one.close()
