"""Under adverse conditions, the undo and restore tools either do what they report, or fail."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest
from archives import FOLDER, archived, restored, run
from fleet import Fleet
from tool import Tool, alone

import cluster

pytestmark = pytest.mark.time_limit(300)


def grant(client):
    return int(client.call("lease/grant", {"TTL": "600"})["ID"])


def lease_of(client, key):
    return int(client.call("kv/range", {"key": cluster.text64(key)})["kvs"][0].get("lease", 0))


def test_a_rollback_puts_leases_back_and_revives_nothing(new_cluster):
    members = new_cluster(["kvorum"])
    client = members.start().any_client()
    living, ending = grant(client), grant(client)
    client.put("a/permanent", "v")
    client.put("a/leased", "v", lease=living)
    before = client.put("a/lock", "held", lease=ending)
    client.call("lease/revoke", {"ID": str(ending)})
    client.put("a/permanent", "v", lease=living)
    client.put("a/leased", "v")
    command = ("kvorumctl", "--endpoints", members.endpoints(), "rollback", "a/", "--to", str(before))
    for told in (run(*command), run(*command, "--yes")):
        assert "~ a/lock: left out" in told and "\n2 keys w" in told, told
    assert client.get("a/lock") is None
    assert (lease_of(client, "a/permanent"), lease_of(client, "a/leased")) == (0, living)


def test_a_rollback_leaves_locks_and_elections_alone(new_cluster):
    members = new_cluster(["kvorum"])
    client = members.start().any_client()
    first, second = grant(client), grant(client)

    def lock(lease):
        return client.call("lock/lock", {"name": cluster.text64("a/lock"), "lease": str(lease)})["key"]

    released = lock(first)
    client.put("a/leader", "first", lease=first)
    before = client.put("a/setting", "good")
    client.call("lock/unlock", {"key": released})
    held = lock(second)
    client.call("election/campaign", {"name": cluster.text64("a/election"), "lease": str(second)})
    client.put("a/leader", "second", lease=second)
    client.put("a/setting", "bad")
    expected = client.prefix("a/") | {"a/setting": "good"}
    told = run("kvorumctl", "--endpoints", members.endpoints(), "rollback", "a/", "--to", str(before), "--yes")
    assert client.prefix("a/") == expected, told
    assert told.count("may be a lock") == 4 and f"~ {cluster.plain(held)}: left out" in told, told


def test_a_rollback_does_no_more_than_its_preview(new_cluster):
    members = new_cluster(["kvorum"])
    client = members.start().any_client()
    client.put("a/1", "old")
    before = client.put("a/2", "old")
    client.put("a/1", "wrong")
    client.put("a/2", "wrong")
    command = ("kvorumctl", "--endpoints", members.endpoints(), "rollback", "a/")
    flags = re.search(r"--to \d+ --as-of \d+ --yes", run(*command, "--to", str(before)))[0]
    client.put("a/2", "mended by hand")
    client.put("a/3", "new")
    assert "! a/2" in run(*command, *flags.split(), status=1)
    assert client.prefix("a/") == {"a/1": "old", "a/2": "mended by hand", "a/3": "new"}


def test_a_time_is_repeated_as_it_was_understood(new_cluster):
    members = new_cluster(["kvorum"])
    members.start().any_client().put("a", "1")
    command = ("kvorumctl", "--endpoints", members.endpoints(), "rollback", "a", "--to")
    assert re.search(r"\d\d:\d\d:\d\d\+09:00 is revision 2\n", run(*command, "now", TZ="Asia/Tokyo"))
    assert "is in the future" in run(*command, "2999-01-01", status=128)
    for changed in ("2025-03-30 02:30", "2025-10-26 02:30"):
        assert "add the UTC offset" in run(*command, changed, status=128, TZ="Europe/Berlin")


def test_whatever_reads_a_snapshot_checks_it(new_cluster):
    members = new_cluster(["kvorum"])
    members.start().any_client().put("a", "a value to be damaged")
    file = Path(members.folder, "snapshot")
    run("kvorumutl", "snapshot", "save", str(file), "--endpoints", members.endpoints())
    damaged = file.read_bytes().replace(b"be damaged", b"be dxmaged")
    for cut, status, text in ((0, 1, "expected sha256"), (10, 1, "is truncated"), (32, 0, "has no checksum")):
        file.write_bytes(damaged[:len(damaged) - cut])
        assert text in run("kvorumutl", "snapshot", "status", str(file), status=status)
        assert text in run("kvorumutl", "restore", str(file), "--data-dir", f"{file}.{cut}", status=status)


def test_a_snapshot_comes_from_the_member_that_is_furthest():
    with cluster.Cluster(["kvorum"] * 3) as members, cluster.Cluster(["kvorum"]) as other:
        down, *running = members.start().members
        down.terminate()
        members.wait_ready(running)
        running[0].client().put("a", "1")
        file = f"{members.folder}/snapshot"
        save = ("kvorumutl", "snapshot", "save", file, "--command-timeout=3s", "--endpoints")
        run(*save, ",".join(member.endpoint for member in members.members))
        assert "different clusters" in run(*save, f"{running[0].endpoint},{other.start().endpoints()}", status=5)
        volume = Path(members.folder, "volume")
        (volume / "lost+found").mkdir(parents=True)
        new = restored(file, str(volume))
        try:
            assert new.client().get("a") == "1"
        finally:
            new.kill()


def test_the_directory_of_a_killed_member_has_its_last_write(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.start().members[0]
    member.client().put("a", "last")
    member.kill()
    new = restored(member.directory, f"{members.folder}/new")
    try:
        assert new.client().get("a") == "last"
    finally:
        new.kill()


def test_a_directory_is_only_read():
    def files():
        return {path: (path.stat().st_mtime_ns, path.stat().st_size) for path in Path(member.directory).rglob("*")}

    with cluster.Cluster(["kvorum"], ["--snapshot-count=5"]) as members:
        member = members.start().members[0]
        for i in range(20):
            member.client().put("a", str(i))
        assert "in use by another process" in run("kvorumutl", "get", member.directory, "a", status=1)
        member.kill()
        Path(member.directory, "member/kvorum.lock").unlink()
        max(Path(member.directory).glob("member/snap/*.snap")).write_bytes(b"damaged")
        before = files()
        assert run("kvorumutl", "get", member.directory, "a").startswith("19")
        assert files() == before


def test_the_log_of_another_member_is_refused():
    with cluster.Cluster(["kvorum"]) as one, cluster.Cluster(["kvorum"]) as other:
        logs = [Path(members.start().members[0].directory, "member/wal") for members in (one, other)]
        for members in (one, other):
            members.any_client().put("k", "v")
            members.members[0].terminate()
        shutil.rmtree(logs[0])
        assert "there is no WAL" in run("kvorumutl", "export", one.members[0].directory, status=1)
        logs[0].symlink_to(logs[1])
        assert "belongs to member" in run("kvorumutl", "export", one.members[0].directory, status=1)
        Path(one.members[0].directory, "member/identity").unlink()
        assert "belongs to member" in run("kvorumutl", "export", one.members[0].directory, status=1)


def test_the_log_may_go_into_an_empty_directory(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.start().members[0]
    member.client().put("a", "saved")
    member.terminate()
    disk = Path(members.folder, "disk")
    (disk / "lost+found").mkdir(parents=True)
    inode = disk.stat().st_ino
    run("kvorumutl", "restore", member.directory, "--data-dir", f"{members.folder}/new", f"--wal-dir={disk}", "--to-revision=9", status=1)
    run("kvorumutl", "restore", member.directory, "--data-dir", f"{members.folder}/new", f"--wal-dir={disk}")
    assert disk.stat().st_ino == inode and (disk / "lost+found").exists()
    member.directory = f"{members.folder}/new"
    assert members.start(extra=[f"--wal-dir={disk}"]).any_client().get("a") == "saved"


def test_a_second_try_removes_only_what_the_first_has_made(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.start().members[0]
    run("kvorumutl", "snapshot", "save", f"{members.folder}/db", "--endpoints", member.endpoint)
    member.client().put("k", "nowhere else")
    member.terminate()
    restore = ("kvorumutl", "restore", f"{members.folder}/db", "--data-dir")
    mark = Path(member.directory, "restoring")
    mark.touch()
    assert "not created by the interrupted restore" in run(*restore, member.directory, status=1)
    mark.unlink()
    assert members.start().any_client().get("k") == "nowhere else"
    other = Path(members.folder, "other")
    other.mkdir()
    for name in ("restoring", "notes"):
        (other / name).touch()
    assert "not empty" in run(*restore, str(other), status=1) and (other / "restoring").exists()
    assert "--bump-revision is too large" in run(*restore, f"{other}2", f"--bump-revision={2**63 - 1}", "--mark-compacted", status=1)


def test_a_second_try_spares_a_log_that_another_member_has_got(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.start().members[0]
    run("kvorumutl", "snapshot", "save", f"{members.folder}/db", "--endpoints", member.endpoint)
    first, log = Path(members.folder, "first"), Path(members.folder, "log")
    restore = ("kvorumutl", "restore", f"{members.folder}/db", f"--wal-dir={log}", "--data-dir")

    def interrupt():
        for folder in (first, log):
            folder.mkdir(exist_ok=True)
            (folder / "restoring").write_text(f"{first}/")

    interrupt()
    run(*restore, f"{members.folder}/second")
    files = sorted(log.iterdir())
    assert "exists" in run(*restore, str(first), status=1) and sorted(log.iterdir()) == files
    interrupt()
    run(*restore, str(first))
    assert not list(Path(members.folder).glob("*/restoring"))


@pytest.mark.part("features")
@pytest.mark.busy
def test_memory_does_not_grow_with_the_log(new_cluster):
    members = new_cluster(["kvorum"], ["--unsafe-no-fsync"])
    place = f"{members.folder}/archive"
    member = members.start(extra=[f"--archive={place}"]).members[0]
    archived(place, 1)
    revision = [member.client().put(f"k{i}", "v" * 1_000_000) for i in range(400)][-1]
    archived(place, revision)
    large, later = set(Path(place).glob("*/log/*")), set()

    def have_been_merged():
        """Merging goes from old pieces to new ones, and must not make any too large to restore."""
        member.client().put("small", "v")
        later.update(path for path in Path(place).glob("*/log/*") if re.fullmatch("[0-9a-f-]+", path.name) and path.name > max(large).name)
        return not all(path.exists() for path in later)

    cluster.wait_until(have_been_merged, "pieces are merged", 120)
    member.terminate()
    # The limit does not count the database's map.
    subprocess.run(["prlimit", f"--data={256 << 20}", f"{FOLDER}/kvorumutl", "restore", place, "--data-dir", f"{members.folder}/new"], check=True)


def test_whatever_put_takes_is_imported_and_rolled_back():
    with alone("kvorum", "--max-request-bytes=100000") as tool:
        client = tool.members[0].client()
        size = next(size for size in range(100_000, 0, -1) if "OK" in tool.run("put", "a/1", text="v" * size, status=None))
        keys = {"a/1": "v" * size, "a/2": "w" * size}
        before = client.put("a/2", keys["a/2"])
        saved = tool.run("export", "a/")
        for command, text in ((("import", "-"), saved), (("rollback", "a/", "--to", str(before), "--yes"), "")):
            tool.run("del", "a/1")
            client.put("a/2", "wrong")
            tool.run(*command, text=text)
            assert client.prefix("a/") == keys, command


def test_a_rollback_can_be_run_again():
    with alone() as tool:
        client = tool.members[0].client()
        before = client.put("a/changed", "good")
        client.put("a/changed", "bad")
        command = ("rollback", "a/", "--to", str(before), "--as-of", str(client.put("a/added", "bad")), "--yes")
        assert "2 keys were" in tool.run(*command) and "0 keys were" in tool.run(*command)


def test_a_mirror_knows_a_cluster_by_its_history():
    with cluster.Cluster(["kvorum"]) as members, cluster.Cluster(["kvorum"]) as twins:
        source, copy = members.start().members[0], twins.members[0]
        copy.advertised_port = source.advertised_port  # so that the copy has the same IDs
        twins.start()
        tool = Tool([source], members.folder)
        assert "its own output" in tool.run("make-mirror", f"http://localhost:{source.client_port}", status=128)
        with tool.running("make-mirror", copy.endpoint) as mirror:
            source.client().put("consumed", "v")
            cluster.wait_until(lambda: copy.client().get("consumed"), "it is copied")
            Tool([copy], twins.folder).run("del", "consumed")
            copy.client().call("kv/compaction", {"revision": copy.client().revision()})
            for key in ("saved", "lost"):
                Tool([copy], twins.folder).run("snapshot", "save", "before.db")
                source.client().put(key, "v")
                cluster.wait_until(lambda key=key: copy.client().get(key), "it is copied")
            source.client().put("next", "v")
            cluster.wait_until(lambda: copy.client().get("next"), "the mirror has got the response to the lost write")
            copy.kill()
            shutil.rmtree(copy.directory)
            run("kvorumutl", "snapshot", "restore", f"{twins.folder}/before.db", "--all-members", "--data-dir", twins.folder,
                "--initial-cluster", twins.initial_cluster(), "--bump-revision=1000000000", "--mark-compacted")
            twins.start()
            source.client().put("later", "v")
            mirror.wait_for("was restored or replaced")


def test_a_snapshot_comes_from_replicas_alone():
    with Fleet(1) as fleet:
        fleet.boot()
        replicas = [fleet.grow("--role=replica") for _ in range(2)]
        assert "Snapshot saved" in fleet.tool(*replicas).run("snapshot", "save", "db")
