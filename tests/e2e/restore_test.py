"""The tools that undo and restore, on a bad day: they do what they say, or fail."""

import os
import re
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
from archive_test import restored, run

import cluster


def grant(client):
    return int(client.call("lease/grant", {"TTL": "600"})["ID"])


def lease_of(client, key):
    return int(client.call("kv/range", {"key": cluster.text64(key)})["kvs"][0].get("lease", 0))


def a_rollback_puts_leases_back_and_revives_nothing():
    with cluster.Cluster(["kvorum"]) as members:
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


def a_rollback_does_no_more_than_its_preview():
    with cluster.Cluster(["kvorum"]) as members:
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


def a_time_is_repeated_as_it_was_understood():
    with cluster.Cluster(["kvorum"]) as members:
        members.start().any_client().put("a", "1")
        command = ("kvorumctl", "--endpoints", members.endpoints(), "rollback", "a", "--to")
        assert re.search(r"\d\d:\d\d:\d\d\+09:00 is revision 2\n", run(*command, "now", TZ="Asia/Tokyo"))
        assert "is in the future" in run(*command, "2999-01-01", status=128)
        for changed in ("2025-03-30 02:30", "2025-10-26 02:30"):
            assert "add its offset" in run(*command, changed, status=128, TZ="Europe/Berlin")


def whatever_reads_a_snapshot_checks_it():
    with cluster.Cluster(["kvorum"]) as members:
        members.start().any_client().put("a", "a value to be damaged")
        file = Path(members.folder, "snapshot")
        run("kvorumutl", "snapshot", "save", str(file), "--endpoints", members.endpoints())
        damaged = file.read_bytes().replace(b"be damaged", b"be dxmaged")
        for cut, status, text in ((0, 1, "expected sha256"), (10, 1, "is cut off"), (32, 0, "has no checksum")):
            file.write_bytes(damaged[:len(damaged) - cut])
            assert text in run("kvorumutl", "snapshot", "status", str(file), status=status)
            assert text in run("kvorumutl", "restore", str(file), "--data-dir", f"{file}.{cut}", status=status)


def a_snapshot_comes_from_the_member_that_is_furthest():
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


def the_directory_of_a_killed_member_has_its_last_write():
    with cluster.Cluster(["kvorum"]) as members:
        member = members.start().members[0]
        member.client().put("a", "last")
        member.kill()
        new = restored(member.directory, f"{members.folder}/new")
        try:
            assert new.client().get("a") == "last"
        finally:
            new.kill()


if __name__ == "__main__":
    cluster.run_tests([
        a_rollback_puts_leases_back_and_revives_nothing,
        a_rollback_does_no_more_than_its_preview,
        a_time_is_repeated_as_it_was_understood,
        whatever_reads_a_snapshot_checks_it,
        a_snapshot_comes_from_the_member_that_is_furthest,
        the_directory_of_a_killed_member_has_its_last_write,
    ])
