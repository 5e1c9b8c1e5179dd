"""`kvorumutl salvage` copies the intact data of a corrupt single member, and lists the rest."""

import contextlib
import struct
from pathlib import Path

import v2
from archives import run
from calls import call, login, refusal, secure

import cluster
from cluster import text64, wait_until

# The database gets no commit until the member is stopped.
LATE_COMMITS = "--backend-batch-interval=1h"
DATA_LOST = 6  # the exit status
PAGE = 4096
TRANSACTION_OFFSET = 144  # in one of LMDB's two meta pages


def corrupt(member, text, replacement):
    file = Path(member.directory, "member/backend/data.mdb")
    content = file.read_bytes()
    assert text in content and len(text) == len(replacement)
    file.write_bytes(content.replace(text, replacement))


def zero_page(file, number):
    with file.open("r+b") as content:
        content.seek(number * PAGE)
        content.write(bytes(PAGE))


def files_of(member):
    return {path: path.read_bytes() for path in Path(member.directory).rglob("*") if path.is_file()}


@contextlib.contextmanager
def salvaged(old, *flags, source="", server_flags=(), status=DATA_LOST):
    """The new member, which runs, and the output of the command."""
    with cluster.Cluster(["kvorum"], server_flags) as members:
        new = members.members[0]
        before = files_of(old)
        said = run("kvorumutl", "salvage", old.directory + source, "--data-dir", new.directory, "--name", new.name, *flags,
                   "--initial-cluster", members.initial_cluster(), "--initial-advertise-peer-urls", new.peer_url, status=status)
        assert files_of(old) == before
        new.start()
        wait_until(lambda: "ready to serve client requests" in new.log(), "the new member serves")
        yield new, said


def test_a_corrupt_old_revision_costs_only_history():
    for replacement, line in ((b"needle-valud", "corrected  key\n"), (b"needle-#####", 'revision 2 of the key "key" is lost')):
        with cluster.Cluster(["kvorum"], ["--scrub-interval=1s"]) as members:
            old = members.start().members[0]
            for key, value in (("key", "needle-value"), ("key", "newer"), ("other", "precious")):
                revision = old.client().put(key, value)
            v2.v2(old).put("/v2", "too")
            old.terminate()
            corrupt(old, b"needle-value", replacement)
            old.start()
            assert old.wait() == 1 and "kvorumutl salvage" in old.log()
            assert run("kvorumutl", "get", old.directory, "other").startswith("precious")
            with salvaged(old, "--bump-revision=0", status=0) as (new, said):
                assert line in said and "All current keys were copied" in said, said
                client = new.client()
                assert (client.get("key"), client.get("other"), client.revision()) == ("newer", "precious", revision)
                assert v2.v2(new).get("/v2").node["value"] == "too"
                first = {"key": text64("key"), "revision": "2"}
                if "corrected" in line:
                    assert call(new, "kv/range", first)["kvs"][0]["value"] == text64("needle-value")
                else:
                    assert "compacted" in refusal(new, "kv/range", first)


def test_an_old_value_never_replaces_a_corrupt_one(new_cluster):
    members = new_cluster(["kvorum"], [LATE_COMMITS])
    old = members.start().members[0]
    for key in ("lost", "rewritten", "deleted"):
        for value in ("old", "needle-value"):
            old.client().put(key, value)
    old.client().put("intact", "precious")
    old.terminate()
    client = members.start().any_client()
    client.put("rewritten", "only in the WAL")
    client.call("kv/deleterange", {"key": text64("deleted")})
    client.put("jobs/1", "to be deleted")
    depends = {"key": text64("lost"), "target": "VALUE", "result": "EQUAL", "value": text64("needle-value")}
    branches = {name: [{"request_put": {"key": text64("dependent"), "value": text64(name)}}] for name in ("success", "failure")}
    branches["success"].append({"request_delete_range": {"key": text64("jobs/"), "range_end": text64("jobs0")}})
    revision = int(client.call("kv/txn", {"compare": [depends]} | branches)["header"]["revision"])
    old.kill()
    corrupt(old, b"needle-value", b"needle-#####")
    assert "kvorumutl salvage" in run("kvorumutl", "export", old.directory, status=1)
    with salvaged(old) as (new, said):
        assert said.startswith("lost       lost\nuncertain  dependent\nuncertain  jobs/1\n") and "--keep-uncertain" in said, said
        found = {key: new.client().get(key) for key in ("lost", "rewritten", "intact", "dependent", "jobs/1")}
        assert found == {"lost": None, "rewritten": "only in the WAL", "intact": "precious", "dependent": None, "jobs/1": None}
        assert "compacted" in refusal(new, "kv/range", {"key": text64("intact"), "revision": str(revision)})
    with salvaged(old, "--keep-uncertain") as (new, said):
        assert new.client().get("dependent") is not None and "uncertain  dependent\n" in said


def test_a_corrupt_name_does_not_expose_an_old_value(new_cluster):
    members = new_cluster(["kvorum"])
    old = members.start().members[0]
    client = old.client()
    client.put("other", "precious")
    client.call("kv/txn", {"success": [{"request_put": {"key": text64(key), "value": text64("old")}} for key in ("node1", "node2")]})
    client.put("node1", "new")
    old.terminate()
    corrupt(old, b"node1\x10\x03\x18\x04", b"node2\x10\x03\x18\x04")
    with salvaged(old) as (new, said):
        assert "uncertain  node1\n" in said and new.client().get("node1") is None, said


def test_a_lost_record_does_not_turn_authentication_off(new_cluster):
    members = new_cluster(["kvorum"])
    old = members.start().members[0]
    old.client().put("k", "secret")
    secure(old)
    old.terminate()
    corrupt(old, b"authEnabled", b"authEna####")
    with salvaged(old) as (new, said):
        assert "authentication is turned on" in said, said
        assert "user name is empty" in refusal(new, "kv/range", {"key": text64("k")})
        assert call(new, "kv/range", {"key": text64("k")}, login(new, "root"))["count"] == "1"


def test_a_lost_root_user_can_get_a_new_password(new_cluster):
    members = new_cluster(["kvorum"], [LATE_COMMITS])
    old = members.start().members[0]
    old.client().put("k", "secret")
    call(old, "auth/user/add", {"name": "root", "password": "old"})
    call(old, "auth/user/grant", {"user": "root", "role": "root"})
    old.terminate()
    members.start()
    call(old, "auth/enable")
    old.kill()
    corrupt(old, b"$2a$10$", b"#######")
    with salvaged(old) as (new, said):
        assert "authentication is turned on" in said and "--root-password-file" in said, said
        assert "user name is empty" in refusal(new, "kv/range", {"key": text64("k")})
        assert all("authentication failed" in refusal(new, "auth/authenticate", {"name": "root", "password": guess}) for guess in ("", "*"))
    Path(members.folder, "password").write_text("new", encoding="ascii")
    with salvaged(old, server_flags=[f"--root-password-file={members.folder}/password"]) as (new, _):
        assert call(new, "kv/range", {"key": text64("k")}, login(new, "root", "new"))["count"] == "1"


def test_an_empty_result_is_a_failure(new_cluster):
    members = new_cluster(["kvorum"])
    old = members.start().members[0]
    for number in range(200):
        old.client().put(f"key {number}", f"value {number}".ljust(100))
    old.terminate()
    file = Path(old.directory, "member/backend/data.mdb")
    while (found := file.read_bytes().find(b"value 199")) >= 0:
        zero_page(file, found // PAGE)
    said = run("kvorumutl", "salvage", old.directory, f"--data-dir={members.folder}/new", status=1)
    assert "no key is certain to be current" in said, said


def test_the_unfinished_copy_of_a_defragmentation_is_not_salvaged(new_cluster):
    members = new_cluster(["kvorum"])
    old = members.start().members[0]
    for key, value in (("k", "old"), ("filler", cluster.noise(1_000_000)), ("k", "new")):
        old.client().put(key, value)
    old.terminate()
    run("kvorumutl", "defrag", "--data-dir", old.directory)
    file = Path(old.directory, "member/backend/data.mdb")
    content = file.read_bytes()
    zero_page(file, max((0, 1), key=lambda page: struct.unpack_from("<Q", content, page * PAGE + TRANSACTION_OFFSET)))
    said = run("kvorumutl", "salvage", old.directory, f"--data-dir={members.folder}/new", status=1)
    assert "nothing can be salvaged" in said and "as the source" not in said, said


def test_access_that_may_be_back_is_reported(new_cluster):
    members = new_cluster(["kvorum"], [LATE_COMMITS])
    old = members.start().members[0]
    old.client().put("k", "v")
    call(old, "auth/user/add", {"name": "alice", "password": "secret"})
    old.terminate()
    members.start()
    call(old, "auth/user/delete", {"name": "alice"})
    old.client().put("later", "v")
    old.kill()
    corrupt(old, b"$2a$10$", b"#######")
    assert "revoked access may be back" in run("kvorumutl", "salvage", old.directory, f"--data-dir={members.folder}/new", status=DATA_LOST)


def test_a_database_without_its_wal_is_not_called_current(new_cluster):
    members = new_cluster(["kvorum"])
    old = members.start().members[0]
    revision = old.client().put("k", "v")
    old.terminate()
    corrupt(old, b"consistent_index", b"consistent_#####")
    assert "data.mdb as the source" in run("kvorumutl", "salvage", old.directory, f"--data-dir={members.folder}/new", status=1)
    with salvaged(old, source="/member/backend/data.mdb") as (new, said):
        assert "the WAL was not read" in said and "All current keys" not in said, said
        assert new.client().get("k") == "v" and new.client().revision() > revision
