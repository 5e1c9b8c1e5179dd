"""Compressed values: clients and other members see plain bytes, and compression can be undone."""

import contextlib
import itertools
import json
import os
import re
import subprocess
from pathlib import Path

import pytest
from calls import call, metric, request
from compressible import (
    KEYS,
    KVORUMUTL,
    LINES,
    QUICK,
    VERSIONS,
    await_compressed_wal,
    check_content,
    exported,
    fill,
    restart,
    size,
    value_of,
    wal_growth,
)
from tool import Tool

import cluster
from cluster import plain, text64, wait_until


def test_every_way_of_reading_gives_plain_bytes(new_cluster):
    members = new_cluster(["kvorum"], flags=QUICK)
    (member,) = members.start().members
    written = fill(member)
    member.kill()
    restart(members, member)
    wait_until(lambda: size(member) < written / 3, "the database is small")
    check_content(member)
    everything = {"key": text64("pod/"), "range_end": text64("pod0")}
    by_value = call(member, "kv/range", everything | {"sort_target": "VALUE", "sort_order": "ASCEND", "revision": KEYS + 1})
    assert [plain(one["value"]) for one in by_value["kvs"]] == sorted(value_of(key, 0) for key in range(KEYS))
    for order in ({}, {"sort_target": "MOD", "sort_order": "DESCEND", "limit": 9}, {"sort_target": "VALUE", "sort_order": "DESCEND"}):
        whole = call(member, "kv/range", everything | order)["kvs"]
        assert call(member, "kv/range", everything | order | {"keys_only": True})["kvs"] == [
            {field: content for field, content in one.items() if field != "value"} for one in whole]
    assert call(member, "kv/txn", {"compare": [{"key": text64("pod/007"), "target": "VALUE", "value": text64(value_of(7, 2))}]})["succeeded"]

    watch = member.client().connect(cluster.PATIENCE)
    watch.request("POST", "/v3/watch", json.dumps({"create_request": everything | {"start_revision": KEYS + 2, "prev_kv": True}}))
    answers, events = watch.getresponse(), []
    while len(events) < KEYS:
        events += json.loads(answers.readline())["result"].get("events", [])
    watch.close()
    assert [(plain(one["prev_kv"]["value"]), plain(one["kv"]["value"])) for one in events[:KEYS]] == [
        (value_of(key, 0), value_of(key, 1)) for key in range(KEYS)]

    tool = Tool([member], members.folder)
    assert tool.run("get", "--prefix", "--stream", "pod/") == "".join(f"pod/{key:03}\n{value_of(key, VERSIONS - 1)}\n" for key in range(KEYS))
    tool.run("snapshot", "save", "backup.db")
    assert value_of(7, 0).encode() in Path(members.folder, "backup.db").read_bytes()
    member.terminate()
    restored = Path(members.folder, "restored")
    subprocess.run([KVORUMUTL, "snapshot", "restore", f"{members.folder}/backup.db", "--data-dir", restored], check=True)
    assert (restored / "member/backend/data.mdb").stat().st_size < written / 3
    for source in (f"{members.folder}/backup.db", member.directory, restored):
        got = subprocess.run([KVORUMUTL, "get", source, "pod/007"], capture_output=True, text=True, check=True).stdout
        assert value_of(7, 2) in got


def test_a_new_cluster_compresses_everything_until_it_is_turned_off(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=["--backend-batch-interval=1h"])
    follower = members.start().followers()[0]
    await_compressed_wal(members, follower)
    for member in members.members:
        member.kill()
    members.start().check_same()
    check_content(follower)  # from the WAL

    tool = Tool(members.members, members.folder)
    tool.run("settings", "set", "compression", "off")
    assert min(wal_growth(members, follower)) > 1
    tool.run("defrag")
    follower.terminate()
    subprocess.run([KVORUMUTL, "defrag", "--data-dir", follower.directory], check=True)
    restart(members, follower)
    assert min(map(size, members.members)) > 2 * KEYS * VERSIONS * len(value_of(0, 0)) * 0.9


def test_the_operator_turns_it_on_without_a_restart(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=["--unsafe-no-fsync"])
    first, plain_wal, _ = members.members
    plain_wal.flags.append("--compression=false")
    members.start()
    assert min(wal_growth(members, first)) > 1
    Tool([first], members.folder).run("settings", "set", "compression", "on")
    wait_until(lambda: max(wal_growth(members, first)[::2]) < 0.5, "the other two WALs are compressed")
    assert wal_growth(members, first)[1] > 1
    assert all(metric(member, "kvorum_database_compresses") == 1 for member in members.members)


def test_a_defragmentation_removes_deleted_values_from_the_dictionaries(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=["--unsafe-no-fsync"])
    writer = members.start().followers()[0]

    def holders():
        return [LINES[7].encode() in Path(member.directory, "member/backend/data.mdb").read_bytes() for member in members.members]

    fill(writer)
    wait_until(lambda: all(holders()), "every database has a dictionary")
    revision = call(writer, "kv/deleterange", {"key": text64("pod/"), "range_end": text64("pod0")})["header"]["revision"]
    call(writer, "kv/compaction", {"revision": revision, "physical": True})
    tool = Tool(members.members, members.folder)
    wait_until(lambda: tool.run("defrag") and not any(holders()), "every member has compacted, and lost the samples")
    for number in range(3 * KEYS):  # enough for the writer's next dictionary
        writer.client().put("new", value_of(number, 0).upper())
    members.check_same()
    for member in members.members:
        member.terminate()
    assert not any(holders())


def test_a_new_member_gets_no_compacted_values_from_the_log(new_cluster):
    members = new_cluster(["kvorum"], flags=["--unsafe-no-fsync", "--compression=false"])
    (first,) = members.start().members
    first.client().put("secret", "the-old-password")
    revision = call(first, "kv/deleterange", {"key": text64("secret")})["header"]["revision"]
    call(first, "kv/compaction", {"revision": revision, "physical": True})
    new = members.add("kvorum")
    members.wait_ready()
    new.terminate()
    files = [path for path in Path(new.directory).rglob("*") if path.is_file()]
    assert files and not [path for path in files if b"the-old-password" in path.read_bytes()]


@pytest.mark.part("features")
def test_a_large_compressed_database_is_not_converted_unasked(new_cluster):
    members = new_cluster(["kvorum"], flags=["--unsafe-no-fsync"])
    (member,) = members.members
    program = Path(members.folder, "etcd")  # under this name, --leave-for-etcd is the default
    program.symlink_to(cluster.KVORUM)
    restart(members, member, str(program))
    for _ in range(200):
        member.client().put("big", "v" * 1_400_000)
    member.terminate()
    assert "too large to convert" in member.log() and not Path(member.directory, "member/snap/db").exists()


def test_the_tools_warn_if_the_plain_data_exceeds_the_quota(new_cluster):
    members = new_cluster(["kvorum"], flags=["--unsafe-no-fsync"])
    (member,) = members.start().members
    tool = Tool([member], members.folder)
    written = fill(member)
    wait_until(lambda: size(member) < written / 3, "the values are committed")
    tool.run("settings", "set", "quota-backend-bytes", "4000000")
    tool.run("settings", "reset", "compression")
    tool.run("snapshot", "save", "backup.db")
    member.terminate()
    for command in (["snapshot", "restore", "backup.db", "--data-dir=new", "--compression=false", "--bump-revision=0"],
                    ["migrate", "--data-dir", member.directory, "--to=etcd-3.7"]):
        done = subprocess.run([KVORUMUTL, *command], cwd=members.folder, capture_output=True, text=True, check=True)
        assert "exceeds the quota" in done.stderr, done
    subprocess.run([KVORUMUTL, "snapshot", "restore", "backup.db", "--data-dir=fits", "--bump-revision=0"], cwd=members.folder, check=True)
    assert Path(members.folder, "fits/member/backend/data.mdb").stat().st_size < written / 3


def test_a_v2_backup_leaves_compressed_entries_out(new_cluster):
    members = new_cluster(["kvorum"], flags=["--unsafe-no-fsync", "--snapshot-count=500"])
    (member,) = members.start().members
    await_compressed_wal(members, member)
    assert request(member.client_port, "PUT", "/v2/keys/k?value=v")[0] == 201
    member.client().put("last", value_of(0, 0))
    member.terminate()
    source, member.directory = member.directory, f"{members.folder}/copy"
    subprocess.run(["etcdctl", "backup", "--data-dir", source, "--backup-dir", member.directory], env=os.environ | {"ETCDCTL_API": "2"}, check=True)
    restart(members, member, extra=["--force-new-cluster"])
    assert request(member.client_port, "GET", "/v2/keys/k")[0] == 200 and member.client().get("last") is None


def test_members_with_and_without_it_agree(new_cluster):
    members = new_cluster(["kvorum", "kvorum", "kvorum", "etcd"], flags=["--snapshot-count=100"])
    leader, other, without, etcd = members.members
    for member in (leader, other):
        member.flags.append("--compression")
    members.start().move_leader(leader)
    written = fill(leader)
    members.check_same()

    def sent(member):
        return metric(leader, f'etcd_network_peer_sent_bytes_total{{To="{member.id():x}"}}')

    assert max(sent(other), sent(without)) < written / 3 < written < sent(etcd)
    wait_until(lambda: size(other) < written / 3 < written < size(without), "only one database is small")
    advice = Tool([leader], members.folder).run("doctor", status=None)
    assert re.search(rf"compression is on for some members, but off for .*{without.name}", advice), advice


def test_a_member_that_is_behind_gets_it_compressed(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=QUICK)
    leader, late = members.start().leader(), members.followers()[0]
    late.kill()
    written = fill(leader)
    restart(members, late)
    members.check_same()
    check_content(late)
    (received,) = (json.loads(line) for line in late.log().splitlines() if "incoming-snapshot-size-bytes" in line)
    assert received["incoming-snapshot-size-bytes"] < written / 5 and size(late) < written / 3


def test_compressing_what_fills_the_quota_clears_the_alarm(new_cluster):
    members = new_cluster(["kvorum"], flags=["--auto-maintenance", "--quota-backend-bytes=4000000", "--compression=false"])
    (member,) = members.start().members
    client = member.client()
    with contextlib.suppress(cluster.Refused):
        for key in itertools.count():
            client.put(f"pod/{key}", value_of(key, 0))
    member.terminate()
    restart(members, member, extra=["--compression"])
    tool = Tool([member], members.folder)
    wait_until(lambda: "live data takes" in tool.run("status", status=None) or not tool.run("alarm", "list"), "it is measured")
    wait_until(lambda: "Finished" in tool.run("defrag", status=None), "it is defragmented")
    wait_until(lambda: not tool.run("alarm", "list"), "the alarm is cleared")
    assert member.client().put("k", "v")


def test_an_archive_goes_on_with_it(new_cluster):
    members = new_cluster(["kvorum"], flags=["--unsafe-no-fsync"])
    (member,) = members.members
    place, sizes = Path(members.folder, "archive"), []
    member.flags.append(f"--archive={place}")
    for flags in (["--compression=false"], ["--compression"]):
        restart(members, member, extra=flags)
        written = fill(member)
        member.terminate()
        sizes.append(sum(file.stat().st_size for file in place.rglob("*") if file.is_file()))
    assert sizes[1] - sizes[0] < written / 5
    assert {file.read_bytes()[:16] for file in place.glob("*/log/*")} == {b"kvorum archive 1", b"kvorum archive 3"}
    subprocess.run([KVORUMUTL, "verify", place], check=True)
    assert exported(place) == {f"pod/{key:03}": value_of(key, VERSIONS - 1) for key in range(KEYS)}


def test_a_restore_and_a_reset_keep_the_database_small(new_cluster):
    members = new_cluster(["kvorum"], flags=["--unsafe-no-fsync", "--compression=false"])
    (member,) = members.members
    place, restored = Path(members.folder, "archive"), Path(members.folder, "restored")
    restart(members, member, extra=[f"--archive={place}"])
    wait_until(lambda: metric(member, "kvorum_archive_position") > 0, "there is a base backup without compression")
    tool = Tool([member], members.folder)
    tool.run("settings", "set", "compression", "on")
    written = fill(member)
    applied = int(member.status()["raftAppliedIndex"])
    wait_until(lambda: metric(member, "kvorum_archive_position") >= applied, "the values are archived")
    subprocess.run([KVORUMUTL, "restore", place, "--data-dir", restored], check=True)
    assert (restored / "member/backend/data.mdb").stat().st_size < written / 2
    tool.run("settings", "reset", "compression")
    tool.run("defrag")
    assert size(member) < written / 3


def test_what_archive_version_3_stored_is_restored(new_cluster):
    members = new_cluster([])
    subprocess.run(["tar", "-xJf", Path(__file__).resolve().parents[1] / "testdata" / "archive-3.tar.xz", "-C", members.folder], check=True)
    assert exported(f"{members.folder}/archive") == {f"pod/{key:03}": value_of(key, 0) for key in range(6)}


def test_it_outlasts_a_snapshot_and_a_repair_without_the_flag(new_cluster):
    # Such a cluster is bootstrapped without the setting.
    members = new_cluster(["kvorum"] * 3, flags=[*QUICK, "--compression", "--cluster-version-limit=3.4"])
    member, other, _ = members.start().members
    written = fill(member)
    member.flags.remove("--compression")
    for is_lost in (False, True):
        member.terminate()
        written += fill(other)
        if is_lost:
            Path(member.directory, "member/backend/data.mdb").write_bytes(b"")
        restart(members, member)
        assert metric(member, "etcd_snap_db_fsync_duration_seconds_count") > 0 and size(member) < written / 3
        wait_until(lambda: not list(Path(member.directory).glob("member/snap/*.snap.db")), "the database has one name")


@pytest.mark.part("features")
@pytest.mark.busy
def test_memory_is_bounded_by_plain_sizes(new_cluster):
    members = new_cluster(["kvorum"], flags=[*QUICK, "--scrub-interval=0"])
    (member,) = members.start().members
    process, value = Path(f"/proc/{member.process.pid}"), "v" * 1_000_000
    for key in range(300):
        member.client().put(f"big/{key:03}", value)
    call(member, "kv/compaction", {"revision": 2, "physical": True})
    everything = {"key": text64("big/"), "range_end": text64("big0")}

    @contextlib.contextmanager
    def at_most(megabytes):
        (process / "clear_refs").write_text("5")
        before = member.memory()
        yield
        peak = int(re.search(r"VmHWM:\s+(\d+)", (process / "status").read_text())[1]) << 10
        assert peak - before < megabytes << 20, f"{(peak - before) >> 20} MiB"

    for target, order, keys in (("KEY", "DESCEND", (299, 298)), ("MOD", "ASCEND", (0, 1)), ("VERSION", "DESCEND", (0, 1))):
        with at_most(100):
            answer = call(member, "kv/range", everything | {"sort_target": target, "sort_order": order, "limit": 2})
        assert [(plain(one["key"]), plain(one["value"])) for one in answer["kvs"]] == [(f"big/{key:03}", value) for key in keys]
        assert answer["more"] and answer["count"] == "300"
    with at_most(100):
        assert member.client().prefix("big/0") == {f"big/{key:03}": value for key in range(100)}
    watch = member.client().connect(cluster.PATIENCE)
    watch.request("POST", "/v3/watch", json.dumps({"create_request": everything | {"prev_kv": True, "fragment": True}}))
    answers = watch.getresponse()
    assert json.loads(answers.readline())["result"]["created"]
    Tool([member], members.folder).run("settings", "set", "compression", "off")  # the records stay compressed
    deleted = []
    with at_most(150):
        call(member, "kv/deleterange", everything)
        while len(deleted) < 300:
            events = json.loads(answers.readline())["result"]["events"]
            deleted += [(plain(one["prev_kv"]["key"]), plain(one["prev_kv"]["value"]) == value) for one in events]
    assert deleted == [(f"big/{key:03}", True) for key in range(300)]
