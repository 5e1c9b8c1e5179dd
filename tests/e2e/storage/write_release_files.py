"""Writes release.tar.xz into the working directory: the files of a release for tests/e2e/testdata, and the release's responses.

usage: KVORUM_PROGRAM=SERVER_OF_THE_RELEASE write_release_files.py
"""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from calls import call, metric, request
from compressible import fill, value_of
from histories import (
    await_identity_files,
    force_after_outage,
    recover_twice,
    refusal_of,
)
from shadows import Shadow, falsify
from storage import ctl
from stored_files import (
    COMPACTED_REVISION,
    check_epochs_and_parity,
    place_shadow,
    ran_in_own_network,
    revision_ages,
    stored_cluster,
    stored_etcd,
    stored_members,
)

import cluster
from cluster import text64, wait_until

PODS = {"key": text64("pod/"), "range_end": text64("pod0")}
LEASE = 77


def recorded(member, *requests):
    return [(path, body, {field: value for field, value in call(member, path, body).items() if field not in ("header", "TTL")})
            for path, body in requests]


def data_of(member):
    return recorded(member, ("kv/range", PODS), ("lease/timetolive", {"ID": LEASE, "keys": True}), ("auth/user/get", {"name": "app"}),
                    ("auth/role/get", {"role": "reader"}))


def history_of(member):
    revision = member.client().revision()
    return recorded(member, ("maintenance/hashkv", {"revision": revision}), ("kv/range", PODS | {"revision": revision - 30}))


def write_everything(member):
    fill(member)
    client = member.client()
    call(member, "lease/grant", {"ID": LEASE, "TTL": 9_000_000_000})
    client.put("pod/leased", "small", lease=LEASE)
    client.put("pod/incompressible", cluster.noise(5000))
    client.put("pod/padded", "0" * 100_000)
    call(member, "kv/deleterange", {"key": text64("pod/003")})
    call(member, "kv/compaction", {"revision": COMPACTED_REVISION, "physical": True})
    for command in ("user add app:password", "role add reader", "role grant-permission reader read pod/ --prefix", "user grant-role app reader",
                    "settings set quota-backend-bytes 8GiB", "settings set auto-compaction-retention 720h", "quota set full/ --keys 1",
                    "put full/1 v"):
        ctl(member, *command.split()).check_returncode()
    assert request(member.client_port, "PUT", "/v2/keys/old?value=api")[0] == 201


def defragment(members):
    """A defragmentation after the compaction records the lowest epoch."""
    for member in members.members:
        wait_until(lambda member=member: "finished scheduled compaction" in member.log(), f"{member.name} has compacted")
        call(member, "maintenance/defragment")


def write_tail(members, folder, **more_responses):
    """Writes compressed entries that only the WALs and the archive have, and records the responses."""
    leader = members.leader()
    before = metric(leader, "etcd_disk_wal_write_bytes_total")
    for key in range(20):
        leader.client().put(f"pod/tail-{folder.name}/{key}", value_of(key, 9))
    assert metric(leader, "etcd_disk_wal_write_bytes_total") - before < 20 * 1500, "the WAL uses no dictionary"
    index = int(leader.status()["raftAppliedIndex"])
    wait_until(lambda: metric(leader, "kvorum_archive_position") >= index, "everything is archived")
    expected = {"data": data_of(leader), "history": history_of(leader), "ids": {member.name: member.id() for member in members.members}}
    (folder / "expected.json").write_text(json.dumps(expected | more_responses), encoding="utf-8")
    for member in members.members:
        database = Path(member.directory, "member/backend/data.mdb").read_bytes()
        assert b"dictionary/01" in database and f"pod/tail-{folder.name}/19".encode() not in database


def write_forced_starts(folder):
    """The identity files get ancestors, the member that a member has yielded to, and a history beside which members have served."""
    with stored_members(folder / "forced-twice") as three:
        forced, yielded, _ = three.start().members
        recover_twice(three, forced)
        three.members.append(yielded)
        yielded.start()
        yielded.wait()
    with stored_members(folder / "served-beside") as three:
        forced, *old = three.start().members
        forced.client().put("k", "old")
        force_after_outage(three, forced)
        forced.terminate()
        for member in old:
            member.start()
        three.wait_ready(old)
        forced.start()
        for member in old:
            wait_until(lambda member=member: "history conflict" in member.log(), f"{member.name} serves beside the forced member")
        for member in three.members:
            member.terminate()


def write_refusal(folder):
    """The first member lacks the last write, and has been refused."""
    with stored_members(folder / "refused") as three:
        refused, *others = three.start().members
        await_identity_files(three.members)
        refused.terminate()
        three.wait_ready(others)
        others[0].client().put("k", "new")
        assert "would cause split brain" in refusal_of(refused)
        assert Path(refused.directory, "member/refused-force").exists()


def write_shadow(folder):
    """The shadow has found a difference, and has kept its database."""
    (folder / "shadow").mkdir()
    with stored_etcd(folder / "shadow") as etcd, Shadow(etcd.start(), before_start=lambda member: place_shadow(member, folder / "shadow")) as shadow:
        etcd.members[0].client().put("key", "right-value")
        shadow.await_comparisons(2)
        falsify(shadow.member)
        shadow.start()
        wait_until(lambda: shadow.report().get("kept_file"), "the database is kept")
        (folder / "shadow/expected.json").write_text(json.dumps(shadow.await_comparisons(0)), encoding="utf-8")
        shadow.member.terminate()


def write_totals(folder):
    """A member that has stopped cleanly, and the size that the release reads from the record totals at the next start."""
    with stored_members(folder / "totals", size=1) as single:
        (member,) = single.start().members
        for size in (100, 2000, 20_000):
            member.client().put(f"noise/{size}", cluster.noise(size))
        member.terminate()
        single.start()
        (folder / "totals/expected.json").write_text(json.dumps({"in_use": int(member.status()["dbSizeInUse"])}), encoding="utf-8")
        member.terminate()


def main():
    if ran_in_own_network():
        return
    flags = ["--backend-batch-interval=1h", "--snapshot-count=500"]
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary, "cluster")
        restored = folder / "restored"
        restored.mkdir(parents=True)
        with stored_cluster(folder, *flags, f"--archive={folder}/archive") as three:
            leader = three.leader()
            write_everything(leader)
            defragment(three)
            wait_until(lambda: all(revision_ages(member.directory) for member in three.members), "the ages are saved", 120)
            ctl(leader, "snapshot", "save", folder / "snapshot.db").check_returncode()
            write_tail(three, folder, snapshot=data_of(leader) + history_of(leader))
        check_epochs_and_parity(folder)
        (restored / "archive.keys").write_text(os.urandom(32).hex(), encoding="ascii")
        with stored_cluster(restored, *flags, f"--restore-from={folder}/archive", "--restore-key-file=none", f"--archive={restored}/archive",
                            f"--archive-key-file={restored}/archive.keys", size=1) as single:
            fill(single.leader())
            write_tail(single, restored)
        write_forced_starts(folder)
        write_refusal(folder)
        write_shadow(folder)
        write_totals(folder)
        subprocess.run(["find", folder, "-size", "+1M", "-exec", "fallocate", "--dig-holes", "{}", ";"], check=True)
        subprocess.run(["tar", "--sparse", "--sort=name", "-I", "xz -9", "-cf", "release.tar.xz", "-C", folder, "."], check=True)


if __name__ == "__main__":
    main()
