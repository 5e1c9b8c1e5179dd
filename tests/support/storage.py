"""A member's files and disk: fills the member, stalls the disk or measures reads, restores a snapshot, and waits for a repair."""

import contextlib
import os
import shutil
import subprocess
from pathlib import Path

from calls import metric, request

import cluster
from cluster import LOST, Member, wait_until

REPAIRS = "kvorum_server_repairs_total"
BIN = Path(cluster.KVORUM).parent
NO_SCRUB = "--scrub-interval=0"  # pages that a scrub has mapped cannot be dropped from the cache


def ctl(member, *arguments):
    return subprocess.run([BIN / "kvorumctl", "--endpoints", member.endpoint, *arguments], text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def page(member, path):
    return request(member.client_port, "GET", path)


def gauge(member, name):
    """None while the member does not answer."""
    assert member.alive(), f"{member.name} ended with {member.process.returncode}"
    try:
        return metric(member, name)
    except LOST:
        return None


def await_repair(member, count=1):
    wait_until(lambda: (gauge(member, REPAIRS) or 0) >= count and member.serves(), f"{member.name} is repaired")
    wait_until(lambda: member.log().count("the repair of this member is complete") >= count, f"{member.name} says so")


def file_of(member, pattern):
    return max(Path(member.directory, "member").glob(pattern))


def fill(member, count=60):
    keys = {f"fixed/{i:03}": f"value{i:03}" + "v" * (5000 if i % 10 == 0 else 40) for i in range(count)}
    client = member.client()
    for key, value in keys.items():
        client.put(key, value)
    return keys


def restore(members, member, source, *flags):
    subprocess.run([BIN / "kvorumutl", "snapshot", "restore", source, *flags, "--name", member.name, "--data-dir",
                    member.directory, "--initial-cluster", members.initial_cluster(),
                    "--initial-advertise-peer-urls", member.peer_url], check=True, capture_output=True)


def restore_all(members, source, *flags):
    """Replaces the running cluster, with a restore on each machine."""
    for member in members.members:
        member.kill()
        shutil.rmtree(member.directory)
        restore(members, member, source, *flags)
    members.start()


@contextlib.contextmanager
def small_disk(member, megabytes):
    os.mkdir(member.directory)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m,mode=700", "disk", member.directory], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", member.directory], check=True)


def database(member: Member) -> Path:
    return next(Path(member.directory).rglob("data.mdb"))


def drop_from_memory(member: Member) -> None:
    with open(database(member), "rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def bytes_read(process: int | str) -> int:
    lines = Path(f"/proc/{process}/io").read_text().splitlines()
    return int(dict(line.split(": ") for line in lines)["read_bytes"])


def can_hang(members):
    for member in members.members:
        member.environment = {"LD_PRELOAD": cluster.SLOW_DISK, "KVORUM_HANG_FILE": member.directory + ".hang"}
    return members


@contextlib.contextmanager
def hanging(member):
    Path(member.directory + ".hang").touch()
    yield
    Path(member.directory + ".hang").unlink()
