"""The archive keeps diverging histories on separate timelines, repairs itself, encrypts its contents and reports its state."""

import contextlib
import json
import os
import re
import secrets
import shutil
import signal
import subprocess
from pathlib import Path

from archives import (
    FOLDER,
    QUICK,
    archiving,
    await_base_backup,
    failing,
    fill,
    run,
    start,
    start_empty,
)
from calls import metric

import cluster
from cluster import wait_until

THIRTY_DAYS = bytes.fromhex("68 80 90 fb d3 09")  # TimelineHead.default_keep_ms


def exported(place, *flags):
    """The number of keys with each value, or None if the export is refused."""
    done = subprocess.run([f"{FOLDER}/kvorumutl", "export", place, *flags], capture_output=True, text=True, check=False)
    values = [json.loads(line)["value"] for line in done.stdout.splitlines()]
    return {value: values.count(value) for value in values} if done.returncode == 0 else None


def test_a_forced_cluster_begins_a_timeline():
    with archiving(3) as (members, place):
        leader = await_base_backup(members.start().leader())
        behind = members.followers()[0]
        common = fill(leader, "both", 5)
        members.check_same()
        behind.terminate()
        lost = fill(leader, "lost", 20)
        for member in members.members:
            member.kill()
        start(behind, "--force-new-cluster", f"--abandon-revision={lost}")
        fill(behind, "new", 10)  # a log that is shorter than the archive
        behind.kill()
        start(behind)
        fill(behind, "more", 20)  # and longer
        found = [exported(place), exported(place, "--timeline=1"), exported(place, f"--to-revision={common - 1}")]
        assert found == [{"both": 5, "new": 10, "more": 20}, {"both": 5, "lost": 20}, {"both": 4}], (found, run("kvorumutl", "list", place))
        assert run("kvorumutl", "get", place, "new0") == "new"
        for command in ("list", "verify"):
            told = run("kvorumutl", command, place)
            assert re.search(r"timeline 2-\w+ follows timeline 1 after a recovery; the cluster continues from a forced start", told), told
            assert "timeline 3" not in told


def test_a_timeline_gets_no_default_retention_after_one_with_a_limit():
    with archiving(1) as (members, place):
        (member,) = members.members
        original, copy = f"{members.folder}/original", f"{members.folder}/copy"

        def defaults_after(prefix, *flags):
            start(member, *flags)
            fill(member, prefix, 5)
            member.terminate()
            return [THIRTY_DAYS in head.read_bytes() for head in sorted(Path(place).rglob("head"))]

        defaults_after("both")
        shutil.copytree(member.directory, copy)
        assert defaults_after("original") == [True]
        os.rename(member.directory, original)
        os.rename(copy, member.directory)
        assert defaults_after("copy", "--archive-keep=365d", "--abandon-revision=11") == [True, False]
        shutil.rmtree(member.directory)
        os.rename(original, member.directory)
        assert defaults_after("again") == [True, False, False]


def test_the_limit_of_a_lost_follower_ends_the_default_retention_of_the_next_timeline():
    with archiving(3) as (members, place):
        leader = members.start().leader()
        follower, other = members.followers()
        fill(leader, "before", 5)
        follower.terminate()
        start(follower, "--archive-keep=365d")
        wait_until(lambda: list(Path(place).rglob("has-limit")), "the follower has marked the timeline")
        for member in (leader, follower, other):
            member.kill()
        start(leader, "--force-new-cluster")
        fill(leader, "after", 5)
        leader.terminate()
        (_, head) = sorted(Path(place).rglob("head"))
        assert THIRTY_DAYS not in head.read_bytes()


def test_a_snapshot_that_is_restored_with_the_same_ids_begins_a_timeline():
    with archiving(1) as (members, place):
        member = members.start().members[0]
        fill(member, "both", 1)
        run("kvorumutl", "snapshot", "save", f"{place}.db", "--endpoints", member.endpoint)
        fill(member, "lost", 10)
        member.terminate()
        shutil.rmtree(member.directory)
        run("kvorumutl", "snapshot", "restore", f"{place}.db", "--all-members", "--data-dir", members.folder,
            "--initial-cluster", members.initial_cluster())
        start(member)
        fill(member, "new", 30)
        assert exported(place) == {"both": 1, "new": 30}
        assert exported(place, "--timeline=1") == {"both": 1, "lost": 10}
        assert "the cluster was restored to revision 2" in run("kvorumutl", "list", place)


def test_members_are_restored_to_one_point_or_refuse_each_other():
    with archiving(1) as (old, place), cluster.Cluster(["kvorum"] * 3) as members:
        fill(await_base_backup(old.start().members[0]), "key", 10)
        restore = ("kvorumutl", "restore", place, "--initial-cluster", members.initial_cluster(),
                   "--initial-cluster-token=again", "--bump-revision=0")
        run(*restore, "--all-members", "--to-revision=8", "--data-dir", members.folder)
        assert "not empty" in run(*restore, "--all-members", "--data-dir", members.folder, status=1)
        *good, odd = members.members
        shutil.rmtree(odd.directory)
        run(*restore, "--to-revision=9", "--data-dir", odd.directory, "--name", odd.name,
            "--initial-advertise-peer-urls", odd.peer_url)
        for member in members.members:
            member.start()
        members.wait_ready(good)
        assert [member.client().revision() for member in good] == [8, 8]
        for member in (odd, good[0]):
            wait_until(lambda member=member: re.search("history conflict.*restored from revision 9", member.log()), "it says why")
        assert not odd.serves()


def test_what_is_lost_or_damaged_is_mended():
    def flip(path):
        path.write_bytes(path.read_bytes()[:-1] + b"\x55")

    with archiving(1, QUICK) as (members, place):
        member = members.start().members[0]
        harms = (lambda: [part.unlink() for part in Path(place).glob("*/base/*/part-*")],
                 lambda: [flip(part) for part in Path(place).glob("*/base/*/part-*")],
                 lambda: flip(max(Path(place).glob("*/log/*"))))
        fill(member, "key", 1)
        for count, harm in enumerate(harms, 2):
            revision = fill(member, "key", count)
            harm()
            wait_until(lambda revision=revision, count=count: not failing(member) and exported(
                place, f"--to-revision={revision}") == {"key": count}, "it can be restored")


def remembers_archive(member):
    return '"name":"archive","value":"on"' in run("kvorumctl", "--endpoints", member.endpoint, "settings", "-w", "json")


def test_a_missing_archive_is_reported_and_not_started_anew():
    def garble():
        shutil.copytree(f"{place}.away", place)
        for path in Path(place).rglob("*"):
            if path.is_file():
                path.write_bytes(b"?")

    with archiving(3, QUICK) as (members, place):
        members.start()
        wait_until(lambda: all(map(remembers_archive, members.members)), "the cluster knows of its archive")
        for count, (harm, complaint) in enumerate([(lambda: None, "is missing"), (garble, "cannot be read back")], 1):
            for member in members.members:
                member.terminate()
            os.rename(place, f"{place}.away")
            harm()
            files = sorted(Path(place).rglob("*"))
            leader = members.start().leader()
            revision = leader.client().put(f"key{count}", "key")
            wait_until(lambda leader=leader, complaint=complaint: complaint in leader.log() and failing(leader), "an error")
            assert re.search(f"CRITICAL.*{complaint}", run("kvorumctl", "--endpoints", leader.endpoint, "doctor", status=1))
            assert sorted(Path(place).rglob("*")) == files
            shutil.rmtree(place, ignore_errors=True)
            os.rename(f"{place}.away", place)
            fill(leader, "later", 0)
            assert exported(place, f"--to-revision={revision}") == {"key": count}
        assert "timeline" not in run("kvorumutl", "verify", place)

        os.rename(place, f"{place}.lost")
        wait_until(lambda: failing(leader), "a running member notices")
        run("kvorumctl", "--endpoints", leader.endpoint, "settings", "reset", "archive")
        wait_until(lambda: not failing(leader) and exported(place) == {"key": 2}, "a new archive")
        wait_until(lambda: remembers_archive(leader), "the cluster knows of the new archive")


def test_a_copy_is_read_before_an_older_one_is_removed():
    with archiving(1) as (members, place):
        member = members.start(extra=["--archive-base-interval=1s"]).members[0]
        wait_until(lambda: fill(member, "key", 1) and len(list(Path(place).glob("*/base/*/info"))) > 1, "there are two copies")
        member.terminate()
        for part in sorted(Path(place).glob("*/base/*/part-*"))[1:]:
            part.write_bytes(part.read_bytes()[:-1] + b"\x55")
        start(member, "--archive-keep-bytes=1")
        wait_until(lambda: "cannot be read" in member.log(), "it reads the newer copy")
        member.terminate()
        assert exported(place) == {"key": 1}


def rewrite_large_value(member, size):
    """The archived log grows, and the database does not. Returns the revision of the write, once the write is archived."""
    revision = member.client().put("large", secrets.token_urlsafe(size))
    member.client().call("kv/deleterange", {"key": cluster.text64("large")})
    member.client().call("kv/compaction", {"revision": revision + 1, "physical": True})
    fill(member, "", 0)
    return revision


def test_the_size_limit_holds_between_scheduled_base_backups():
    limit, value_bytes = 7 << 20, 700_000

    def fits():
        with contextlib.suppress(FileNotFoundError):  # pruned meanwhile
            return sum(path.stat().st_size for path in Path(place).rglob("*") if path.is_file()) <= limit
        return False

    with archiving(1, f"--archive-keep-bytes={limit}") as (members, place):
        member = await_base_backup(members.start().members[0])
        revisions = []
        for _ in range(2 * limit // value_bytes):
            revisions.append(rewrite_large_value(member, value_bytes))
            wait_until(fits, "the archive is within its limit")
        member.terminate()
        run("kvorumutl", "verify", place)
        assert exported(place, f"--to-revision={revisions[-3]}")


def test_the_size_limit_spares_the_timeline_of_a_cluster_that_was_just_wiped():
    with archiving(1) as (members, place):
        member = members.start(extra=[QUICK]).members[0]
        fill(member, "key", 3)
        start_empty(member, "--archive-keep-bytes=1")
        for _ in range(14):  # each takes a turn of the archiver; the old timeline counts as active for nine turns
            rewrite_large_value(member, 1_100_000)
        assert exported(place, "--timeline=1") == {"key": 3}


def test_a_member_that_has_got_a_snapshot_stays_on_the_timeline():
    with archiving(3, QUICK, "--snapshot-count=10", "--snapshot-catchup-entries=1") as (members, place):
        leader = members.start().leader()
        behind = members.followers()[0]
        behind.signal(signal.SIGSTOP)
        for i in range(40):
            leader.client().put(f"large{i}", "v" * 500_000)
        fill(leader, "key", 1200)
        behind.signal(signal.SIGCONT)
        members.check_same()
        members.move_leader(behind)
        fill(behind, "key", 0)
        assert "timeline" not in run("kvorumutl", "verify", place)


def test_the_cluster_that_goes_on_has_the_newest_timeline():
    with archiving(1) as (members, place):
        member = members.start().members[0]
        good, image = f"{member.directory}.good", f"{member.directory}.image"
        fill(member, "both", 1)
        member.terminate()
        shutil.copytree(member.directory, image)
        for name, leaves, comes in (("good", good, image), ("wrong", image, good)):
            start(member, "--abandon-revision=4")
            fill(member, name, 2)
            member.terminate()
            os.rename(member.directory, leaves)
            os.rename(comes, member.directory)
        start(member)
        fill(member, "again", 1)
        assert exported(place) == {"both": 1, "good": 2, "again": 1}


def test_everything_tells_the_range_or_the_error():
    with archiving(1, QUICK) as (members, place):
        member = members.start().members[0]
        revision = fill(member, "key", 3)
        doctor = ("kvorumctl", "--endpoints", member.endpoint, "doctor")
        assert "the archive allows a point-in-time restore from" in run(*doctor)
        assert 0 < metric(member, "kvorum_archive_restorable_from_timestamp_seconds") <= metric(
            member, "kvorum_archive_restorable_to_timestamp_seconds")
        wait_until(lambda: member.client().call("console/session", {}).get("archive_to_revision") == str(revision), "it is told")
        os.rename(place, f"{place}.away")
        Path(place).touch()
        wait_until(lambda: "cannot write to the archive" in member.log(), "an idle member notices")
        assert failing(member) and metric(member, "kvorum_archive_restorable_to_timestamp_seconds") == 0
        assert re.search(f"CRITICAL: the archive of .* is failing: .*{place}", run(*doctor, status=1))
        os.remove(place)
        os.rename(f"{place}.away", place)
        wait_until(lambda: not failing(member), "it heals")


def test_a_file_system_that_hangs_does_not_delay_a_stop():
    with archiving(1, QUICK) as (members, place):
        member = members.start().members[0]
        fill(member, "key", 1)
        head = wait_until(lambda: next(Path(place).glob("*/head"), None), "there is a head")
        member.terminate()
        head.rename(f"{place}.head")
        os.mkfifo(head)  # opening a FIFO blocks forever
        start(member)
        revision = member.client().put("key1", "key")
        member.terminate()
        assert "is not responding" in member.log() and "the latest changes may not be archived" in member.log()
        os.rename(f"{place}.head", head)
        start(member)
        fill(member, "key", 0)
        assert exported(place, f"--to-revision={revision}") == {"key": 2}


def test_an_encrypted_archive_keeps_its_secrets_while_keys_change():
    with archiving(1) as (members, place):
        member = members.start().members[0]
        fill(member, "plain", 1)
        member.terminate()
        keys, first, second = Path(members.folder, "keys"), secrets.token_hex(32), secrets.token_hex(32)
        keys.write_text(first)
        key_flag = f"--archive-key-file={keys}"
        start(member, key_flag)
        fill(member, "secret", 2)
        keys.with_suffix(".new").write_text(f"{second}\n{first}\n")
        keys.with_suffix(".new").rename(keys)
        fill(member, "later", 3)
        member.terminate()
        objects = [path.read_bytes() for path in Path(place).glob("*/timeline-*/**/*") if path.is_file()]
        assert objects and all(content.startswith(b"kvorum encrypted 1\n") and b"secret" not in content for content in objects)
        assert exported(place, key_flag) == {"plain": 1, "secret": 2, "later": 3}
        assert exported(place, "--timeline=1") == {"plain": 1}
        assert "is not encrypted" in run("kvorumutl", "export", place, key_flag, "--timeline=1", status=1)
        assert "--archive-key-file" in run("kvorumutl", "export", place, status=1)
        assert "timeline 1 is not encrypted" in run("kvorumutl", "verify", place, key_flag)
        keys.write_text(second)
        assert "a key that is not in --archive-key-file" in run("kvorumutl", "verify", place, key_flag, "--timeline=2", status=1)
        start(member, key_flag)  # the old key was dropped too early
        fill(member, "later", 3)
        assert exported(place, key_flag) == {"plain": 1, "secret": 2, "later": 3}
        member.terminate()
        start(member)
        wait_until(lambda: "the archive is encrypted" in member.log(), "a member without the key writes nothing")
        assert failing(member)


def test_what_the_first_releases_wrote_goes_on(new_cluster):
    members = new_cluster([])
    stored = Path(__file__).resolve().parents[1] / "testdata" / "archive-1.tar.xz"
    subprocess.run(["tar", "-xJf", stored, "-C", members.folder], check=True)
    place = f"{members.folder}/archive"
    before = exported(place)
    member = members.new_member("kvorum", "data", [f"--archive={place}"])
    start(member)
    fill(member, "new", 3)
    assert exported(place) == before | {"new": 3}
    assert "timeline" not in run("kvorumutl", "verify", place)


def test_what_version_2_stored_is_restored(new_cluster):
    members = new_cluster([])
    stored = Path(__file__).resolve().parents[1] / "testdata" / "archive-2.tar.xz"
    subprocess.run(["tar", "-xJf", stored, "-C", members.folder], check=True)
    place, key_flag = f"{members.folder}/archive", f"--archive-key-file={members.folder}/keys"
    assert "branches from timeline 1" in run("kvorumutl", "verify", place, key_flag)
    assert exported(place, key_flag) == exported(f"{members.folder}/data") == {"both": 3, "new": 2}
    assert exported(place, key_flag, "--timeline=1") == {"both": 3, "lost": 4}
    for source in ((place, key_flag), (f"{members.folder}/data",)):
        changes = run("kvorumutl", "changes", *source, "--from-revision=2", TZ="UTC")
        time = re.search(r"^(2026-\S+ \S+) .* revision 5  put new0", changes, re.MULTILINE)[1]
        assert exported(*source, f"--to-time={time} UTC") == {"both": 3, "new": 1}


def test_a_member_that_never_leads_keeps_the_archive_up(new_cluster):
    members = new_cluster(["kvorum"] * 2)
    leader, writer = members.members
    place = f"{members.folder}/archive"
    writer.flags += ["--leader-priority=0", f"--archive={place}", "--archive-base-interval=1s", "--archive-keep-bytes=1"]
    members.start()
    first = wait_until(lambda: next(Path(place).glob("*/base/*/info"), None), "there is a copy")
    wait_until(lambda: leader.client().put("key", "key") and not first.exists(), "a newer copy takes its place")
    assert members.leader() is leader


def test_the_timeline_of_a_quiet_cluster_is_not_pruned_by_its_copy():
    with archiving(1) as (members, place):
        old = members.start().members[0]
        fill(old, "both", 1)
        old.terminate()
        drill = members.new_member("kvorum", flags=[*old.flags, "--force-new-cluster", "--archive-base-interval=1s", "--archive-keep-bytes=1"])
        shutil.copytree(old.directory, drill.directory)
        start(old)
        revision = fill(old, "old", 1)
        wait_until(lambda: "idle until" in run("kvorumutl", "list", place), "it is quiet")
        old.signal(signal.SIGSTOP)  # as between two of the member's checks of the archive
        start(drill, f"--abandon-revision={revision}")
        wait_until(lambda: drill.client().put("k", "drill") and drill.log().count("removed the oldest part") > 10, "the copy prunes")
        assert exported(place, "--timeline=1") == {"both": 1, "old": 1}


def test_a_restore_warns_of_a_cluster_that_was_started_empty():
    with archiving(1) as (members, place):
        member = members.start().members[0]
        fill(member, "key", 3)
        start_empty(member)
        fill(member, "key", 0)
        assert "started empty by mistake, use --timeline 1" in run("kvorumutl", "export", place)


def test_a_stop_says_what_the_archive_lacks():
    for lost in ("nothing", "*/base/*/info", "*/log/*", "**/*"):
        with archiving(1) as (members, place):
            member = members.start().members[0]
            for _ in range(2):
                fill(member, "key", 1)
            for path in Path(place).glob(lost):
                if path.is_file():
                    path.unlink(missing_ok=True)
            member.client().put("key1", "key")
            member.terminate()
            has_all = exported(place) == {"key": 2}
            assert has_all != ("may not be archived" in member.log()) and (has_all or lost != "nothing"), lost


def test_a_key_that_is_wrong_for_a_moment_spoils_nothing():
    with archiving(1, "--archive-key-file={folder}/keys") as (members, place):
        keys, right = Path(members.folder, "keys"), secrets.token_hex(32)
        member = members.start().members[0]
        wait_until(lambda: "--archive-key-file" in member.log() and failing(member), "it serves without its keys")
        for count, key in enumerate((right, secrets.token_hex(32), right)):
            keys.with_suffix(".new").write_text(key)
            keys.with_suffix(".new").rename(keys)
            member.client().put(f"key{count}", "key")
            wait_until(lambda key=key: failing(member) == (key != right), "it says how the archive is")
        member.terminate()
        assert exported(place, f"--archive-key-file={keys}") == {"key": 3}
        assert "timeline" not in run("kvorumutl", "verify", place, f"--archive-key-file={keys}")


@contextlib.contextmanager
def two_at_once():
    """The member with the first timeline, and a copy of that member with the second."""
    with archiving(1, QUICK) as (members, place):
        old = members.start().members[0]
        fill(old, "both", 1)
        old.terminate()
        new = members.new_member("kvorum", flags=[*old.flags, "--force-new-cluster"])
        shutil.copytree(old.directory, new.directory)
        start(old)
        start(new, f"--abandon-revision={fill(old, 'old', 2)}")
        fill(new, "new", 2)
        wait_until(lambda: fill(old, "old", 2) and exported(place) is None, "a restore cannot tell which is meant")
        yield old, new, place


def test_a_restore_follows_the_cluster_that_is_left():
    with two_at_once() as (old, _, place):
        old.kill()
        wait_until(lambda: exported(place) == {"both": 1, "new": 2}, "no choice is needed")


def test_a_start_has_the_choices_of_a_restore():
    with two_at_once() as (old, new, place), cluster.Cluster(["kvorum"]) as members:
        for member in (new, old):
            member.kill()
        member = members.members[0]
        flags = ["--join", member.peer_url, f"--restore-from={place}"]
        member.start(found_by=flags)
        assert member.wait() == 1 and "choose one with --restore-timeline" in member.log()
        index = re.search(r"timeline 1\n.*?log up to .*? log entry (\d+)", run("kvorumutl", "list", place), re.DOTALL)[1]
        member.start(found_by=[*flags, "--restore-timeline=1", f"--restore-to-index={index}"])
        members.wait_ready()
        assert [member.client().get(key) for key in ("old1", "new1")] == ["old", None]
        assert "ignoring --restore-from" not in member.log()
        member.terminate()
        member.start(found_by=flags)
        wait_until(lambda: "ignoring --restore-from" in member.log(), "it says why it does not restore")


def test_a_paused_cluster_comes_back_from_a_snapshot():
    with archiving(1) as (old, place), cluster.Cluster(["kvorum"] * 2, [f"--archive={place}.new"]) as members:
        member = old.start().members[0]
        run("kvorumctl", "--endpoints", member.endpoint, "pause")
        fill(member, "key", 1)
        run("kvorumutl", "snapshot", "save", f"{place}.db", "--endpoints", member.endpoint)
        member.terminate()
        for one in members.members:
            one.start(found_by=["--join", ",".join(each.peer_url for each in members.members), f"--restore-from={place}.db"])
        members.wait_ready()
        assert [one.client().get("key0") for one in members.members] == ["key"] * 2


def test_kvorumutl_on_a_member_knows_the_key_and_prints_only_the_answer():
    with archiving(1) as (members, place):
        member = members.start().members[0]
        fill(member, "plain", 1)
        member.terminate()
        keys, config = Path(members.folder, "keys"), Path(members.folder, "kvorum.yaml")
        keys.write_text(secrets.token_hex(32))
        config.write_text(f"archive-key-file: {keys}\n")
        on_member = {"ETCD_CONFIG_FILE": str(config)}
        assert run("kvorumutl", "get", place, "plain0", **on_member) == "plain"
        start(member, f"--archive-key-file={keys}")
        fill(member, "secret", 2)
        member.terminate()
        assert run("kvorumutl", "get", place, "secret0", **on_member) == run("kvorumutl", "get", member.directory, "secret0", **on_member) == "secret"
        assert run("kvorumutl", "get", place, "plain0", "--timeline=1", **on_member) == "plain"
        assert "can be restored" in run("kvorumutl", "verify", place, **on_member)
        assert "is encrypted" in run("kvorumutl", "get", place, "secret0", "--archive-key-file=", status=1, **on_member)
        assert '"level":"info"' in run("kvorumutl", "restore", place, f"--data-dir={members.folder}/restored", **on_member)
