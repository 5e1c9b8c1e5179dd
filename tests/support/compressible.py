"""Values that a dictionary compresses, and checks of the members that store those values."""

import json
import os
import random
import subprocess

from calls import metric

import cluster
from cluster import wait_until

KVORUMUTL = os.path.join(os.path.dirname(cluster.KVORUM), "kvorumutl")
QUICK = ["--unsafe-no-fsync", "--snapshot-count=100", "--snapshot-catchup-entries=10"]
LINES = [f"field-{random.Random(i).getrandbits(64):x}: " for i in range(300)]
KEYS, VERSIONS = 200, 3


def value_of(key, version):
    """About 8 KB, which a dictionary shrinks far more than the value alone could."""
    chance = random.Random(f"{key}/{version}")
    return "".join(f"{line}{chance.random() if i % 40 == 0 else i}\n" for i, line in enumerate(LINES))


def fill(member):
    """The number of bytes written."""
    client = member.client()
    values = [(f"pod/{key:03}", value_of(key, version)) for version in range(VERSIONS) for key in range(KEYS)]
    for key, value in values:
        client.put(key, value)
    return sum(len(value) for _, value in values)


def check_content(member):
    assert member.client().prefix("pod/") == {f"pod/{key:03}": value_of(key, VERSIONS - 1) for key in range(KEYS)}


def size(member):
    return int(member.status()["dbSizeInUse"])


def restart(members, member, program=cluster.KVORUM, extra=()):
    member.program = program
    member.start(members.initial_cluster(), extra=extra)
    members.wait_ready([member])


def wal_growth(members, through):
    """For each member, the share of the values' bytes that its WAL takes."""
    def written():
        return [metric(member, "etcd_disk_wal_write_bytes_total") for member in members.members]

    members.check_same()
    before, value_bytes = written(), fill(through)
    members.check_same()
    return [(now - then) / value_bytes for now, then in zip(written(), before, strict=True)]


def await_compressed_wal(members, through):
    """A WAL changes its format one commit after the first compressed value."""
    wait_until(lambda: max(wal_growth(members, through)) < 0.5, "every WAL is compressed")


def exported(*source):
    lines = subprocess.run([KVORUMUTL, "export", *source], capture_output=True, text=True, check=True).stdout.splitlines()
    return {record["key"]: record["value"] for record in map(json.loads, lines)}


def fill_with_similar_values(member):
    """Writes 6 MB that only a dictionary can compress."""
    chosen = random.Random(1)
    common = "".join(chosen.choices([chr(code) for code in range(40, 90)], k=4000))
    client = member.client()
    for number in range(1500):
        client.put(f"similar/{number}", f"{number} {common} {'-' * 400}")
