"""A restore keeps what the source had, follows each of its flags, and stops when the intent is unclear."""

import datetime
import json
import secrets
import shutil
import subprocess
import time
from pathlib import Path

from archives import archiving, await_base_backup, fill, restored, run, start_empty
from calls import metric

import cluster
from cluster import wait_until


def joining(members):
    return ["--join", ",".join(member.peer_url for member in members.members)]


def test_a_restore_keeps_the_compression_of_its_source():
    for is_on in (True, False):
        with archiving(1, f"--compression={is_on}") as (members, place):
            member = members.start().members[0]
            member.client().put("large", "value " * 10_000)
            fill(member, "key", 1)
            member.terminate()
            for number, (source, given, expected) in enumerate([
                    (place, [], is_on), (member.directory, [], is_on),
                    (place, [f"--compression={not is_on}"], not is_on)]):
                new = restored(source, f"{members.folder}/new{number}", *given)
                found = metric(new, "kvorum_database_compresses")
                new.kill()
                assert found == expected, (is_on, source, given)


def test_a_start_reads_a_source_with_other_keys():
    for is_encrypted in (False, True):
        with archiving(1, *["--archive-key-file={folder}/old"] * is_encrypted) as (old, place), cluster.Cluster(["kvorum"]) as members:
            for name in ("old", "new"):
                Path(old.folder, name).write_text(secrets.token_hex(32), encoding="ascii")
            fill(old.start().members[0], "key", 1)
            old.members[0].terminate()
            member = members.members[0]
            flags = [*joining(members), f"--restore-from={place}", f"--archive={place}2", f"--archive-key-file={old.folder}/new"]
            member.start(found_by=flags)
            assert member.wait() == 1 and "--restore-key-file=none" in member.log()
            member.start(found_by=[*flags, "--restore-key-file", f"{old.folder}/old" if is_encrypted else "none"])
            members.wait_ready()
            fill(member, "later", 1)
            assert run("kvorumutl", "get", f"{place}2", "key0", f"--archive-key-file={old.folder}/new").startswith("key")


def test_an_age_counts_from_the_first_start_of_the_first_machine():
    with archiving(1) as (old, place), cluster.Cluster(["kvorum"] * 2) as members:
        client = old.start().any_client()
        fill(old.members[0], "key", 1)
        client.put("k", "good")
        good = int(time.time())
        wait_until(lambda: time.time() >= good + 1, "the next second")
        flags = [*joining(members), f"--restore-from={place}", "--restore-to=1s"]
        first, second = members.members
        first.start(found_by=flags)
        saved = Path(first.directory, "member/restore-time")
        moment = int(wait_until(lambda: saved.exists() and saved.read_text(encoding="ascii"), "the time is resolved").split()[0])
        wait_until(lambda: time.time() >= moment + 1, "that second is over")
        client.put("k", "bad")
        bad = time.time()
        first.kill()
        wait_until(lambda: time.time() >= bad + 2, "the age has passed the mistake")
        for member in (second, first):
            member.start(found_by=flags)
        members.wait_ready()
        assert first.client().get("k") == "good" and not saved.exists()
        told = next(json.loads(line)["moment"] for line in (first.log() + second.log()).splitlines() if '"moment"' in line)
        assert datetime.datetime.fromisoformat(told).timestamp() == moment


def test_an_age_from_an_abandoned_attempt_needs_a_choice(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.members[0]
    saved = Path(member.directory, "member/restore-time")
    saved.parent.mkdir(parents=True)
    saved.write_text(f"{int(time.time()) - 86400} 15m", encoding="ascii")
    member.start(found_by=[*joining(members), f"--restore-from={members.folder}/archive", "--restore-to=15m"])
    assert member.wait() == 1 and "use one of these times" in member.log()


def test_a_restore_asks_after_the_cluster_was_started_empty():
    with archiving(1) as (members, place):
        member = members.start().members[0]
        fill(member, "key", 3)
        for writes in (0, 10):
            start_empty(member)
            fill(member, "heartbeat", writes)
        member.terminate()
        said = run("kvorumutl", "restore", place, f"--data-dir={members.folder}/new", status=1)
        assert "started empty by mistake, use --timeline 1" in said and not Path(members.folder, "new").exists(), said
        new = restored(place, f"{members.folder}/new", "--timeline=1")
        found = new.client().prefix("key")
        new.kill()
        assert len(found) == 3


def test_a_restore_asks_if_the_empty_cluster_crashed_before_its_first_head():
    with archiving(1) as (members, place):
        member = members.start().members[0]
        fill(member, "key", 3)
        start_empty(member)
        await_base_backup(member).terminate()
        _, head = sorted(Path(place).rglob("head"))
        head.unlink()
        said = run("kvorumutl", "restore", place, f"--data-dir={members.folder}/new", status=1)
        assert "started empty by mistake, use --timeline 1" in said, said


def test_a_raised_revision_adds_no_key(new_cluster):
    members = new_cluster(["kvorum"]).start()
    (member,) = members.members
    member.client().put("k", "v" * 100_000)
    snapshot = f"{members.folder}/snapshot"
    run("kvorumutl", "snapshot", "save", snapshot, "--endpoints", member.endpoint)
    member.terminate()
    shutil.rmtree(member.directory)
    member.start(found_by=[*joining(members), f"--restore-from={snapshot}"])
    members.wait_ready()
    assert member.client().revision() > 1000
    assert json.loads(run("kvorumctl", "--endpoints", member.endpoint, "du", "-w", "json"))["total"]["keys"] == 1


def test_an_export_to_a_full_disk_names_the_cause(new_cluster):
    members = new_cluster(["kvorum"]).start()
    members.any_client().put("k", "v" * 100_000)
    members.members[0].terminate()
    with open("/dev/full", "wb") as full:
        done = subprocess.run([f"{cluster.KVORUM}utl", "export", members.members[0].directory], stdout=full, stderr=subprocess.PIPE, check=False)
    assert (done.returncode, done.stderr) == (1, b"Error: write standard output: No space left on device\n")


def test_no_restore_flag_is_ignored_silently():
    with cluster.Cluster(["kvorum"]) as old, cluster.Cluster(["kvorum"] * 2) as members:
        old.start().any_client().put("k", "v")
        snapshot = f"{old.folder}/snapshot"
        run("kvorumutl", "snapshot", "save", snapshot, "--endpoints", old.endpoints())
        old.members[0].terminate()
        directory = old.members[0].directory
        assert "contains no cluster ID" in run("kvorumutl", "get", snapshot, "k", "--cluster=1", status=1)
        assert "belongs to cluster" in run("kvorumutl", "get", directory, "k", "--cluster=1", status=1)
        assert "lacks the member's latest writes" in run(
            "kvorumutl", "snapshot", "restore", f"{directory}/member/backend/data.mdb", f"--data-dir={old.folder}/new")

        first, second = members.members
        client = f"http://{first.endpoint}"
        file = Path(members.folder, "kvorum.yaml")
        file.write_text(json.dumps({"name": first.name, "data-dir": first.directory, "join": first.peer_url,
                                    "listen-peer-urls": first.peer_url, "initial-advertise-peer-urls": first.peer_url,
                                    "listen-client-urls": client, "advertise-client-urls": client}), encoding="ascii")
        first.start(found_by=[f"--config-file={file}", f"--restore-from={snapshot}"])
        members.wait_ready([first])
        assert first.client().get("k") == "v" and "ignoring flags beside the configuration file" in first.log()
        second.start(found_by=["--join", first.peer_url, f"--restore-from={directory}"])
        wait_until(lambda: "ignoring --restore-from, because this machine joins" in second.log(), "a warning")


def test_an_archive_without_the_v2_index_names_what_may_be_missing(new_cluster):
    members = new_cluster([])
    stored = Path(__file__).parent.parent / "testdata/archive-without-v2-index.tar.xz"
    subprocess.run(["tar", "-xJf", stored, "-C", members.folder], check=True)
    place = f"{members.folder}/archive"
    doubt = "check these v2 keys and directories: /counter, /queue"
    assert doubt in run("kvorumutl", "verify", place, status=1)
    assert doubt in run("kvorumutl", "restore", place, f"--data-dir={members.folder}/new")
    assert "v2" not in run("kvorumutl", "get", place, "before", "--to-revision=2")
