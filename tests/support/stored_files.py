"""The files that releases have written (tests/e2e/testdata), and clusters that run on those files."""

import contextlib
import os
import subprocess
import tempfile
from pathlib import Path

import rerun

import cluster

TESTDATA = Path(__file__).resolve().parents[1] / "e2e/testdata"
FIRST_PEER_PORT = 41381


@contextlib.contextmanager
def unpacked(name):
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["tar", "-xJf", TESTDATA / f"{name}.tar.xz", "-C", folder], check=True)
        yield Path(folder)


def ran_in_own_network():
    """Runs the current test in a new process with a network namespace of its own. In that process, returns False instead."""
    if "KVORUM_TEST_OWN_NETWORK" in os.environ:
        return False
    subprocess.run(["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh",
                    *rerun.current_command()], env=os.environ | {"KVORUM_TEST_OWN_NETWORK": "1"}, check=True)
    return True


@contextlib.contextmanager
def stored_members(folder, *flags, size=3):
    """The members m1, m2, … of `folder`, which are killed at the end. Their ports are stored, so this needs `ran_in_own_network`."""
    with cluster.Cluster(["kvorum"] * size, flags) as members:
        for port, member in enumerate(members.members, FIRST_PEER_PORT):
            member.directory = str(folder / member.name)
            member.listen_port = member.advertised_port = port
        yield members


@contextlib.contextmanager
def stored_cluster(folder, *flags, size=3):
    """Runs the `stored_members` with --join."""
    with stored_members(folder, *flags, size=size) as members:
        for member in members.members:
            member.start(found_by=["--join", ",".join(one.peer_url for one in members.members)])
        members.wait_ready()
        yield members
