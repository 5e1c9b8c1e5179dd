"""Members detect corrupt files, and either repair themselves or stop and say what to do.

KVORUM_TEST_FLIPS=1000 flips more bits, and KVORUM_TEST_SEED chooses other bits.
"""

import contextlib
import json
import os
import random
import signal
from pathlib import Path

import pytest
from calls import call, metric
from storage import (
    REPAIRS,
    await_repair,
    ctl,
    file_of,
    fill,
    gauge,
    page,
    restore,
    small_disk,
)

import cluster
from cluster import LOST, Refused, text64, wait_until

SCRUB = ["--scrub-interval=100ms"]


def flip(path, offset, bit=0):
    with open(path, "r+b", buffering=0) as file:
        file.seek(offset)
        byte = file.read(1)
        file.seek(offset)
        file.write(bytes([byte[0] ^ 1 << bit]) if byte else b"")


def corrupt(member, pattern, text):
    """Flips a bit in each copy of `text`, as soon as the file has one."""
    content = wait_until(lambda: text in (found := file_of(member, pattern).read_bytes()) and found, "it is written")
    at = -1
    while (at := content.find(text, at + 1)) >= 0:
        flip(file_of(member, pattern), at + len(text) - 1)


def test_damage_in_any_file_is_found_and_repaired_in_the_same_process(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=[*cluster.STABLE_LEADER, *SCRUB, "--snapshot-count=20"])
    members.start()
    sick = members.leader()
    keys = fill(sick)
    for count, pattern in enumerate(("backend/data.mdb", "wal/*.wal", "snap/*.snap"), 1):
        text = f"damage{count}"
        for _ in range(25):
            sick.client().put("changing", text)
        corrupt(sick, pattern, b"members" if pattern.endswith("snap") else text.encode())
        await_repair(sick, count)
        assert sick.client().prefix("fixed/", serializable=True) == keys
        assert pattern.split("/")[0] + "/" in json.dumps(call(sick, "console/members")), "the reason is shown"
    kept = [path.suffix for path in Path(sick.directory, "member").glob("*/damaged/*")]
    assert kept.count(".mdb") == kept.count(".wal") == 1 and ".snap" in kept, kept
    assert Path(f"/proc/{sick.process.pid}/comm").read_text() == "kvorum\n"
    assert "has repaired" in ctl(sick, "doctor").stdout
    members.check_same()


def test_a_database_that_is_cut_off_under_a_member_is_repaired(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=[*cluster.STABLE_LEADER, *SCRUB])
    members.start()
    sick = members.followers()[0]
    keys = fill(sick)
    os.truncate(file_of(sick, "backend/data.mdb"), 8192)
    await_repair(sick)
    assert sick.client().prefix("fixed/") == keys


def test_a_directory_of_an_earlier_release_is_repaired_without_flags_that_name_the_others(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=[*cluster.STABLE_LEADER, *SCRUB])
    sick = members.start().members[0]
    keys = fill(sick)
    for count, pattern in enumerate(("backend/data.mdb", "wal/*.wal"), 1):
        sick.client().put("changing", f"damage{count}")
        sick.terminate()
        Path(sick.directory, "member/identity").unlink()
        corrupt(sick, pattern, b"members_removed" if count == 1 else b"damage2")
        sick.start()
        wait_until(lambda count=count: sick.log().count("the repair of this member is complete") == count, "it is repaired")
        await_repair(sick)
        assert sick.client().prefix("fixed/") == keys


def test_a_repair_does_not_force_a_new_cluster_again(new_cluster):
    members = new_cluster(["kvorum"], flags=[*cluster.STABLE_LEADER, *SCRUB, "--strict-reconfig-check=false"])
    first = members.start().members[0]
    keys = fill(first)
    first.terminate()
    first.start(extra=["--force-new-cluster"])
    for _ in range(2):
        members.wait_ready()
        members.add("kvorum")
    members.wait_ready()
    corrupt(first, "backend/data.mdb", b"value007")
    await_repair(first)
    assert len(first.client().members()) == 3 and first.client().prefix("fixed/") == keys


def test_a_single_member_that_is_damaged_stops_and_names_the_restore(new_cluster):
    members = new_cluster(["kvorum"], flags=SCRUB)
    member = members.start().members[0]
    fill(member)
    corrupt(member, "backend/data.mdb", b"value007")
    assert member.wait() == 1
    last = member.log().splitlines()[-1]
    assert "checksum mismatch" in last and "kvorumutl snapshot restore" in last, last
    assert not list(Path(member.directory, "member").glob("*/damaged"))


def test_a_member_with_a_damaged_log_serves_until_it_can_be_repaired(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=[*cluster.STABLE_LEADER, *SCRUB])
    sick, _, down = members.members
    # The WAL directory is a symbolic link, given with a trailing slash.
    fast_disk = Path(members.folder, "fast")
    members.start()
    sick.terminate()
    Path(sick.directory, "member/wal").rename(fast_disk)
    Path(sick.directory, "member/wal").symlink_to(fast_disk)
    sick.start(extra=[f"--wal-dir={sick.directory}/member/wal/"])
    members.wait_ready()
    keys = fill(sick)
    down.kill()
    corrupt(sick, "wal/*.wal", b"value007")
    wait_until(lambda: "the repair is postponed" in sick.log(), "the damage is found")
    wait_until(sick.serves, "it goes on serving")
    assert metric(sick, "kvorum_server_awaits_repair") == 1
    down.start()
    await_repair(sick)
    assert sick.client().prefix("fixed/") == keys and list(fast_disk.glob("*.wal"))


def test_a_single_member_with_a_damaged_log_is_restored_from_its_database(new_cluster):
    members = new_cluster(["kvorum"], flags=SCRUB)
    member = members.start().members[0]
    keys = fill(member)
    corrupt(member, "wal/*.wal", b"value007")
    wait_until(lambda: page(member, "/health")[0] == 503, "it says so")
    member.terminate()
    member.start()
    assert member.wait() == 1 and "member/backend/data.mdb" in member.log().splitlines()[-1]
    old = Path(member.directory).rename(member.directory + ".old")
    restore(members, member, old / "member/backend/data.mdb")
    assert members.start().any_client().prefix("fixed/") == keys


def test_a_damaged_note_of_a_repair_costs_no_files(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    member = members.start().members[0]
    keys = fill(member)
    member.terminate()
    Path(member.directory, "member/repair").write_bytes(b"damaged")
    member.start(extra=["--force-new-cluster"])
    assert member.wait() == 1 and "remove that file" in member.log().splitlines()[-1]
    member.start()
    await_repair(member)
    assert member.client().prefix("fixed/") == keys
    assert b"value010" in file_of(member, "backend/damaged/data.mdb").read_bytes()


def test_without_room_for_both_a_member_erases_only_after_a_proof():
    flags = [*cluster.STABLE_LEADER, "--scrub-interval=0"]
    with cluster.Cluster(["kvorum"] * 3, flags=flags) as members, small_disk(members.members[1], 150):
        leader, small, down = members.start().members
        members.move_leader(leader)
        keys = fill(down)
        down.terminate()
        corrupt(leader, "backend/data.mdb", b"value010")
        corrupt(small, "backend/data.mdb", b"value020")
        with contextlib.suppress(Refused, *LOST):
            small.client().get("fixed/020")
        wait_until(lambda: "no other member has verified" in small.log(), "it waits")
        assert b"value010" in file_of(small, "backend/data.mdb").read_bytes()
        down.start()
        for member in (leader, small):
            await_repair(member)
            assert member.client().prefix("fixed/") == keys
        assert not list(Path(small.directory).rglob("damaged/*"))


def loses_all_files(flags, harm_database):
    with cluster.Cluster(["kvorum"] * 3, flags=flags) as members:
        sick = members.start().members[0]
        keys = fill(sick)
        sick.terminate()
        sick.start()  # no flag names the other members
        members.wait_ready()
        sick.signal(signal.SIGSTOP)
        with open(Path(sick.directory, "member/identity"), "r+b") as file:
            file.write(b"damaged")
        for file in Path(sick.directory, "member/wal").glob("*.wal"):
            flip(file, 20, 0)
        harm_database(sick)
        sick.signal(signal.SIGCONT)
        members.wait_ready(members.members[1:])
        members.members[1].client().put("a commit", "meets the damage")
        await_repair(sick)
        assert sick.client().prefix("fixed/") == keys


def test_a_member_whose_files_are_all_damaged_still_finds_the_others():
    loses_all_files([*cluster.STABLE_LEADER, *SCRUB], lambda sick: corrupt(sick, "backend/data.mdb", b"peerURLs"))
    loses_all_files(cluster.STABLE_LEADER, lambda sick: os.truncate(file_of(sick, "backend/data.mdb"), 8192))


class LoadOnDamage(cluster.Load):
    def _is_of_etcd(self, error):
        return error.code == 15  # a read of corrupt data fails with DataLoss


def flip_somewhere(member, chance):
    """Flips a bit in the used part of a file, and returns the file's name. Favours database page headers, which have no checksum."""
    files = [path for path in Path(member.directory).rglob("*") if "damaged" not in path.parts]
    path = chance.choice(files + [file for file in files if file.name == "data.mdb"] * 5)
    try:
        with open(path, "rb") as file:
            used = len(file.read(32 << 20).rstrip(b"\0"))
        offset = chance.randrange(used)
        if path.name == "data.mdb" and chance.random() < 0.6:
            offset = offset // 4096 * 4096 + chance.randrange(chance.choice((16, 40, 160)))
        flip(path, offset, chance.randrange(8))
    except (OSError, ValueError):  # a directory, empty, or gone meanwhile
        return None
    return path.name


def start_unaided(member, members, harmed):
    """Starts with flags that name no other member. The member may require such flags only if every file that names the others is `harmed`."""
    member.start()
    if not ("identity" in harmed and "data.mdb" in harmed and any(name.endswith((".wal", ".snap")) for name in harmed)):
        return

    def serves_or_has_ended():
        with contextlib.suppress(AssertionError):  # the member has just exited
            return not member.alive() or member.serves()

    wait_until(serves_or_has_ended, f"{member.name} serves or has ended")
    if not member.alive():
        assert "the member list is lost" in cluster.tail(member.log_path, 3), member.log()
        member.start(members.initial_cluster())


def test_a_member_that_was_stopped_with_all_files_damaged_asks_for_the_others(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER)
    sick = members.start().members[0]
    keys = fill(sick)
    sick.terminate()
    for pattern in ("identity", "wal/*.wal"):
        flip(file_of(sick, pattern), 20)
    os.truncate(file_of(sick, "backend/data.mdb"), 8192)
    start_unaided(sick, members, ["identity", "data.mdb", ".wal"])
    await_repair(sick)
    assert "the member list is lost" in sick.log() and sick.client().prefix("fixed/") == keys


def test_a_corrupt_page_count_does_not_raise_nospace(new_cluster):
    members = new_cluster(["kvorum"]).start()
    (member,) = members.members
    keys = fill(member)
    member.terminate()
    free_list_leaf_pages = 56  # the offset of that count in each meta page
    for meta_page in (0, 4096):
        flip(file_of(member, "backend/data.mdb"), meta_page + free_list_leaf_pages + 3)
    member.start()
    members.wait_ready()
    member.client().put("k", "v")
    assert int(member.status()["dbSize"]) < 10 << 20
    assert member.client().prefix("fixed/") == keys


@pytest.mark.busy
def test_flipped_bits_give_no_wrong_answer_and_lose_nothing():
    chance = random.Random(os.environ.get("KVORUM_TEST_SEED", "1"))
    flags = [*cluster.STABLE_LEADER, *SCRUB, "--snapshot-count=200", "--snapshot-catchup-entries=50"]
    with cluster.Cluster(["kvorum"] * 3, flags=flags) as members:
        sick = members.start().members[0]
        keys = fill(sick, 200)
        left = int(os.environ.get("KVORUM_TEST_FLIPS", "30"))
        while left > 0:
            load = LoadOnDamage(members, writers=1, readers=1, prefix=f"load{left}/")
            load.wait_for(30)
            at_rest = chance.random() < 0.4
            if at_rest:
                sick.kill()
            harmed = [name for _ in range(chance.randint(1, 5)) if (name := flip_somewhere(sick, chance))]
            left -= len(harmed)
            if at_rest:
                start_unaided(sick, members, harmed)
            load.wait_for(30)
            load.stop()

            def is_right():
                try:
                    assert sick.client().prefix("fixed/") == keys
                except (Refused, *LOST):
                    return False
                return True

            # A whole round of the scrub that began after the flips, in one run of the member.
            first = {}

            def is_scrubbed(first=first):
                repairs, rounds = gauge(sick, REPAIRS), gauge(sick, "kvorum_server_scrubs_total")
                if None in (repairs, rounds) or not is_right():
                    return False
                return rounds >= first.setdefault(repairs, rounds + (2 if rounds else 1))

            wait_until(is_scrubbed, "the member is sound")
            load.check()
            prefix = {"key": text64(load.prefix), "range_end": text64(load.prefix[:-1] + "0")}
            call(sick, "kv/compaction", {"revision": call(sick, "kv/deleterange", prefix)["header"]["revision"]})
        print(f"repairs: {metric(sick, REPAIRS):.0f}")
        assert metric(sick, REPAIRS) > 0 and not any(metric(member, REPAIRS) for member in members.members[1:])
        members.check_same()
