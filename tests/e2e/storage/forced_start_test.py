"""What happens after a forced start or a restore: the other machines return, and the operator follows the messages."""

import json
import re
import shutil
import socket
import subprocess
from pathlib import Path

import etcd_release
import pytest
from fleet import Fleet, logs
from histories import (
    FORCE,
    await_history,
    await_identity_files,
    decoded_identity,
    force_after_outage,
    history_of,
    is_forced_out,
    recover_twice,
    refusal_of,
)
from storage import BIN, ctl, gauge, restore, restore_all

import cluster
from cluster import wait_until

ETCDS_DIRECTORIES = ("snap", "wal")


def restore_over(members, source):
    """The steps of docs/reference/recovery.md, "Undo a forced start"."""
    restored = Path(members.folder, "restored")
    subprocess.run([BIN / "kvorumutl", "restore", source, "--all-members", "--data-dir", restored, "--initial-cluster", members.initial_cluster()],
                   check=True, capture_output=True)
    for member in members.members:
        shutil.rmtree(member.directory)
        (restored / member.name).rename(member.directory)


def add_again(members, member, through):
    def is_listed():
        ctl(through, "member", "add", member.name, f"--peer-urls={member.peer_url}")
        listed = members.listed_by([through]) or []
        return any(member.peer_url in one["peerURLs"] for one in listed) and listed

    listed = wait_until(is_listed, f"{member.name} is added")
    member.start(",".join(f"{one.get('name', member.name)}={one['peerURLs'][0]}" for one in listed), state="existing")
    members.wait_ready([member])


def test_the_old_majority_stays_out_until_it_is_added_again(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER).start()
    survivor, *old = members.members
    force_after_outage(members, survivor)
    for member in old:
        member.start()
    assert all(is_forced_out(member) for member in old)
    survivor.terminate()
    for member in old:
        member.start()
    assert all(is_forced_out(member) for member in old)

    survivor.start()
    members.wait_ready([survivor])
    shutil.rmtree(old[0].directory)
    for name in ETCDS_DIRECTORIES:
        shutil.rmtree(Path(old[1].directory, "member", name))
    for member in old:
        add_again(members, member, survivor)
        assert member.client().get("k") == "forced"


def test_a_refused_start_discards_later_writes_only_after_the_step_in_the_message(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER).start()
    await_identity_files(members.members)
    leader, (stale, other) = members.leader(), members.followers()
    stale.client().put("k", "old")
    stale.terminate()
    spent_flag = Path(re.search(r"would cause split brain.* and delete (\S+)\.", refusal_of(stale))[1])
    leader.client().put("k", "new")
    leader.kill()
    other.kill()
    stale.start(extra=[FORCE])
    logs(stale, f"To force again, delete {spent_flag}")
    stale.kill()
    spent_flag.unlink()
    stale.start(extra=[FORCE])
    members.wait_ready([stale])
    assert stale.client().get("k") == "old"


def test_a_forgotten_flag_loses_no_write_in_a_power_cut(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER).start()
    forced = members.members[0]
    force_after_outage(members, forced)
    members.members = [forced]
    for _ in range(2):
        members.add("kvorum")
        members.wait_ready()
    forced.terminate()
    others = members.members[1:]
    members.wait_ready(others)
    others[0].client().put("k", "new")
    for member in others:
        member.kill()
    forced.start(extra=[FORCE])
    logs(forced, "ignoring force-new-cluster")
    for member in others:
        member.start()
    members.wait_ready()
    assert forced.client().get("k") == "new"
    findings = json.loads(ctl(forced, "doctor", "-w", "json", *cluster.LONG_TIMEOUTS).stdout)["findings"]
    assert any(one["code"] == "setting-ignored" and "member/refused-force" in one["what"] for one in findings), findings


def test_the_same_one_of_two_voters_is_forced_at_each_failure(new_cluster):
    """Pacemaker does this. The survivor has every write, so the revisions continue."""
    members = new_cluster(["kvorum"], flags=cluster.STABLE_LEADER).start()
    (survivor,) = members.members
    for failure in range(3):
        other = members.add("kvorum")
        members.wait_ready()
        revision = other.client().put("k", str(failure))
        for member in (other, survivor):
            member.kill()
        members.members = [survivor]
        survivor.start(extra=[FORCE])
        members.wait_ready()
        assert (survivor.client().get("k"), survivor.client().revision()) == (str(failure), revision)


def test_two_voters_that_both_have_the_flag_stay_one_cluster(new_cluster):
    members = new_cluster(["kvorum"] * 2, flags=[*cluster.STABLE_LEADER, FORCE]).start()
    await_identity_files(members.members)
    for member in members.members:
        wait_until(lambda member=member: re.search(r"^      6: 1", decoded_identity(member), re.MULTILINE), "the other voter's flag is saved")
    for member in members.members:
        member.kill()
    for member in members.members:
        member.start()
        logs(member, "ignoring force-new-cluster")
    members.wait_ready()
    assert len(members.members_listed()) == 2


def test_a_start_that_fails_early_spends_the_flag(new_cluster):
    members = new_cluster(["kvorum"] * 3).start()
    member = members.members[0]
    for one in members.members:
        one.kill()
    with socket.create_server(("127.0.0.1", member.client_port)):
        member.start(extra=[FORCE])
        assert member.wait() == 1 and "has spent --force-new-cluster" in member.log()
    member.start(extra=[FORCE])
    logs(member, "ignoring force-new-cluster")


def test_a_restore_after_a_forced_start_leads_higher_and_does_not_renew_the_flag(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER).start()
    forced, snapshot = members.members[0], members.folder + "/db"
    assert ctl(forced, "snapshot", "save", snapshot, *cluster.LONG_TIMEOUTS).returncode == 0
    force_after_outage(members, forced)
    forced.flags.append(FORCE)
    for _ in range(2):
        seen = forced.client().put("k", "lost"), int(forced.status()["raftTerm"])
        restore_all(members, snapshot)
        assert forced.client().revision() > seen[0] and int(forced.status()["raftTerm"]) > seen[1] and len(members.members_listed()) == 3
        assert ctl(forced, "snapshot", "save", snapshot, *cluster.LONG_TIMEOUTS).returncode == 0


def test_verify_reports_changes_that_a_forced_start_has_kept_from_the_archive(new_cluster, tmp_path):
    members = new_cluster(["kvorum"] * 3, flags=[*cluster.STABLE_LEADER, f"--archive={tmp_path}"]).start()
    survivor = members.members[0]
    wait_until(lambda: list(tmp_path.rglob("info")), "the archive has a base backup")
    for member in members.members:
        member.terminate()
    members.start(extra=["--archive="])
    survivor.client().put("k", "not archived")
    force_after_outage(members, survivor)
    wait_until(lambda: "gap: timeline 2" in subprocess.run([BIN / "kvorumutl", "verify", tmp_path], capture_output=True, text=True, check=False).stdout,
               "the gap is reported")


def test_status_shows_where_the_log_of_a_survivor_ends(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER).start()
    survivor = members.leader()
    survivor.client().put("k", "v")
    status = survivor.status()
    for member in members.followers():
        member.kill()
    with pytest.raises((cluster.Refused, *cluster.LOST)):
        survivor.client().put("k", "only in the WAL", timeout=1)

    def shows_uncommitted_entry():
        found = re.search(r"ends at term (\d+), index (\d+)", " ".join(ctl(survivor, "status").stdout.split()))
        return found and found[1] == status["raftTerm"] and int(found[2]) > int(status["raftIndex"])

    wait_until(shows_uncommitted_entry, "the running member shows its last entry")
    survivor.kill()
    survivor.start()
    wait_until(shows_uncommitted_entry, "the restarted member shows its last entry")
    assert gauge(survivor, "kvorum_server_last_log_term") == int(status["raftTerm"]) > 0


def swap(client, key, count):
    """Compare-and-swap writes, whose results depend on the revisions."""
    revision = client.put(key, "0")
    for number in range(count):
        done = client.call("kv/txn", {"compare": [{"key": cluster.text64(key), "target": "MOD", "mod_revision": revision}],
                                      "success": [{"request_put": {"key": cluster.text64(key), "value": cluster.text64(str(number))}}]})
        assert done["succeeded"]
        revision = int(done["header"]["revision"])
    return revision


@pytest.mark.etcd("3.7")
def test_new_members_and_the_archive_have_the_hash_of_a_forced_leader(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    archive = Path(members.folder, "archive")
    for member in members.members:
        member.flags.append(f"--archive={archive}")
    survivor = members.start().members[0]

    def archived(*command):
        return subprocess.run([BIN / "kvorumutl", *command], capture_output=True, text=True, check=False).stdout

    before = swap(survivor.client(), "before", 5)
    wait_until(lambda: archived("get", archive, "before").strip() == "4", "the writes are archived")
    force_after_outage(members, survivor)
    members.members = [survivor]
    revision = swap(survivor.client(), "after", 5)
    assert revision > before + 100_000_000
    for kind in ("kvorum", "etcd"):
        members.add(kind)
        members.wait_ready()
    members.check_same()

    wait_until(lambda: archived("get", archive, "after").strip() == "4", "the new timeline has the writes")
    expected = survivor.client().call("maintenance/hashkv", {"revision": revision})["hash"]
    single = new_cluster(["kvorum"])
    (restored,) = single.members
    subprocess.run([BIN / "kvorumutl", "restore", archive, "--bump-revision=0", "--data-dir", restored.directory, "--name", restored.name,
                    "--initial-cluster", single.initial_cluster(), "--initial-advertise-peer-urls", restored.peer_url], check=True)
    assert single.start().leader().client().call("maintenance/hashkv", {"revision": revision})["hash"] == expected
    assert archived("get", archive, "before", f"--to-revision={before - 1}").strip() == "3"
    subprocess.run([BIN / "kvorumutl", "verify", archive], check=True)


@pytest.mark.parametrize("extra", [[], [FORCE]], ids=["removed_member_is_restored", "removed_member_is_restored_after_a_forced_start"])
def test_the_data_of_a_removed_member_is_recovered_as_the_message_says(new_cluster, extra):
    members = new_cluster(["kvorum"] * 2, flags=cluster.STABLE_LEADER).start()
    removed, (lost,) = members.leader(), members.followers()
    removed.client().put("k", "v")
    members.members.append(members.remove(removed))
    assert removed.wait() == 0
    lost.kill()
    removed.start(extra=extra)
    assert removed.wait() == 0 and "`kvorumutl restore DATA_DIR --data-dir" in cluster.tail(removed.log_path, 1)
    restore_directory(removed)
    removed.start()
    members.wait_ready([removed])
    assert removed.client().get("k") == "v"


def restore_directory(member, *flags):
    source = Path(member.directory).rename(member.directory + ".old")
    subprocess.run([BIN / "kvorumutl", "restore", source, *flags, "--data-dir", member.directory, "--name", member.name,
                    "--initial-cluster", f"{member.name}={member.peer_url}", "--initial-advertise-peer-urls", member.peer_url], check=True)


@pytest.mark.part("recovery")
def test_the_original_members_stay_out_after_two_recoveries(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER).start()
    survivor, *old = members.members
    recover_twice(members, survivor)
    members.members += old
    for member in old:
        member.start()
    assert all(is_forced_out(member) for member in old)


def test_a_mistaken_forced_start_is_undone_as_the_message_says(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER).start()
    forced, *old = members.members
    old[0].client().put("k", "old")
    force_after_outage(members, forced)
    for member in old:
        member.start()
        assert is_forced_out(member)
    seen = forced.client().revision()
    forced.terminate()
    restore_over(members, old[0].directory)
    assert members.start().leader().client().revision() > seen
    assert [member.client().get("k") for member in members.members] == ["old"] * 3


@pytest.mark.part("recovery")
def test_members_with_join_rejoin_and_can_go_back_to_the_files_that_they_kept():
    with Fleet() as fleet:
        forced, *old = fleet.boot().members
        old[0].client().put("k", "old")
        force_after_outage(fleet, forced, ["--join", fleet.join])
        fleet.boot(*old).settles()
        assert [member.client().get("k") for member in old] == ["forced"] * 2

        for member in fleet.members:
            member.kill()
        kept = Path(fleet.folder, "kept")
        for name in ("backend", *ETCDS_DIRECTORIES):
            shutil.copytree(Path(old[0].directory, "member", name, "damaged/mismatch"), kept / name)
        restore_over(fleet, kept)
        fleet.boot(*fleet.members).settles()
        assert [member.client().get("k") for member in fleet.members] == ["old"] * 3


@pytest.mark.part("recovery")
@pytest.mark.parametrize(("restores", "has_wal_dir"), [(False, False), (True, False), (False, True)],
                         ids=["second_site", "second_site_after_a_restore_with_the_same_ids", "second_site_with_wal_dir"])
def test_a_replica_takes_over_and_the_primary_site_returns(restores, has_wal_dir):
    """The steps of docs/guide/disaster-recovery.md, "Take over at a second site"."""
    with Fleet() as fleet:
        primary = list(fleet.boot().members)
        wal_dir = Path(fleet.folder, "wal")
        wal_flags = [f"--wal-dir={wal_dir}"] * has_wal_dir
        replicas = chosen, behind = [fleet.grow("--role=replica", *wal_flags), fleet.grow("--role=replica")]
        await_identity_files(fleet.members)
        behind.terminate()
        primary[0].client().put("k", "replicated")
        assert chosen.client().get("k") == "replicated"
        chosen.terminate()
        seen = max(primary[0].client().put("k", "lost") for _ in range(20))

        for member in replicas:
            member.flags.remove("--role=replica")
        if restores:
            restore_directory(chosen, "--keep-ids", "--bump-revision=1000000000", "--mark-compacted")
        assert "would cause split brain" in refusal_of(chosen, ["--join", fleet.join])
        for member in primary:
            member.kill()
        Path(chosen.directory, "member/refused-force").unlink()
        chosen.start(found_by=["--join", fleet.join, FORCE])
        fleet.wait_ready([chosen])
        chosen.terminate()
        fleet.boot(chosen)
        assert chosen.client().get("k") == "replicated"
        assert chosen.client().put("k", "second site") > seen
        with pytest.raises(cluster.Refused, match="compacted"):
            chosen.client().call("kv/range", {"key": cluster.text64("k"), "revision": seen})

        fleet.boot(behind, *primary, wait=False)
        fleet.wait_ready(patience=2 * cluster.PATIENCE)
        assert [member.client().get("k") for member in fleet.members] == ["second site"] * 5
        fleet.says("tolerates 1 failure")


def test_a_restored_and_forced_member_does_not_yield_to_its_old_peers(new_cluster):
    members = new_cluster(["kvorum"]).start()
    first, snapshot = members.members[0], members.folder + "/db"
    old = []
    for _ in range(2):
        old.append(members.add("kvorum"))
        members.wait_ready()
    await_identity_files(members.members)
    assert ctl(first, "snapshot", "save", snapshot, *cluster.LONG_TIMEOUTS).returncode == 0
    for member in members.members:
        member.kill()
    shutil.rmtree(first.directory)
    members.members = [first]
    restore(members, first, snapshot)
    members.members += old
    first.start(extra=[FORCE])
    members.wait_ready([first])
    first.client().put("k", "forced")
    first.terminate()
    for member in old:
        member.start()
    members.wait_ready(old)
    first.start()
    logs(first, "the history IDs differ")
    assert first.client().get("k") == "forced"


def test_a_member_is_added_again_after_only_etcds_directories_were_deleted(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER).start()
    await_identity_files(members.members)
    leader, member = members.leader(), members.followers()[0]
    leader.client().put("k", "v")
    old_id = member.id()
    members.members.append(members.remove(member))
    assert member.wait() == 0
    for name in ETCDS_DIRECTORIES:
        shutil.rmtree(Path(member.directory, "member", name))
    add_again(members, member, leader)
    assert member.id() != old_id and member.client().get("k") == "v"


@pytest.mark.part("recovery")
@pytest.mark.etcd("3.7")
@pytest.mark.needs("etcdutl_3.7")
def test_a_snapshot_that_was_restored_on_etcd_and_kvorum_gives_one_history(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER).start()
    first, *migrated = members.members
    original, snapshot = await_history(members.members)[0], members.folder + "/db"
    assert ctl(first, "snapshot", "save", snapshot, *cluster.LONG_TIMEOUTS).returncode == 0
    for member in members.members:
        member.kill()
        shutil.rmtree(member.directory)
        subprocess.run([etcd_release.program("3.7", "etcdutl"), "snapshot", "restore", snapshot, "--name", member.name, "--data-dir", member.directory,
                        "--initial-cluster", members.initial_cluster(), "--initial-advertise-peer-urls", member.peer_url], check=True, capture_output=True)
    for member in migrated:
        member.program = cluster.ETCD
    members.start().move_leader(migrated[0])
    members.add("kvorum")  # gets a snapshot from etcd
    members.wait_ready()
    for member in migrated:
        member.terminate()
        member.program = cluster.KVORUM
        member.start()
        members.wait_ready()
    assert await_history(members.members)[0] != original and history_of(first)[1] == original
