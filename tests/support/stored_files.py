"""The files that releases have written (tests/e2e/testdata), and clusters that run on those files."""

import contextlib
import io
import os
import subprocess
import tempfile
from pathlib import Path

import rerun

import cluster

TESTDATA = Path(__file__).resolve().parents[1] / "e2e/testdata"
FIRST_PEER_PORT = 41381
COMPACTED_REVISION = 350
REVISION_AGES_FIELD = 22  # of proto/record.proto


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


def read_varint(stream):
    value = shift = 0
    while (byte := stream.read(1)[0]) >= 0x80:
        value, shift = value | (byte & 0x7F) << shift, shift + 7
    return value | byte << shift


def fields_of(message):
    """The numbers and values of a protocol buffer that has only varints and bytes."""
    stream = io.BytesIO(message)
    while stream.tell() < len(message):
        tag, value = read_varint(stream), read_varint(stream)
        yield tag >> 3, stream.read(value) if tag & 7 == 2 else value


def revision_ages(directory):
    """The nanoseconds for each revision in the identity file."""
    record = dict(fields_of(Path(directory, "member/identity").read_bytes()))[2]
    ages = [dict(fields_of(value)) for number, value in fields_of(record) if number == REVISION_AGES_FIELD]
    return {age[1]: age.get(2, 0) for age in ages}


def check_epochs_and_parity(folder):
    for name in ("m1", "m2", "m3"):
        database = (folder / name / "member/backend/data.mdb").read_bytes()
        for part in (f"kvorum-epoch:{COMPACTED_REVISION:016x}".encode(), b"dictionary-epoch" + COMPACTED_REVISION.to_bytes(8, "big"),
                     b"dictionary-parity/01"):
            assert database.count(part), f"{name} lacks {part}"


@contextlib.contextmanager
def stored_etcd(folder):
    with cluster.Cluster(["etcd"]) as etcd:
        (member,) = etcd.members
        member.directory = str(folder / member.name)
        member.listen_port = member.advertised_port = FIRST_PEER_PORT
        yield etcd


def place_shadow(member, folder):
    member.directory = str(folder / member.name)
