"""Backups and sizes reveal no credentials, and no other user's values."""

import json
import random
import subprocess
import zlib
from pathlib import Path

import pytest
from calls import call, login, metric, refusal, secure
from compressible import fill_with_similar_values
from tool import Tool, run

import cluster
from cluster import text64, wait_until

PASSWORDS = {"root": "first-long-password", "ann": "second-long-password", "changed": "third-long-password"}


def archived_entries(folder):
    bodies = b""
    for path in Path(folder).glob("*/log/*"):
        data = path.read_bytes()
        start = data.index(b"\n") + 1
        body = data[start + 8 + int.from_bytes(data[start:start + 4], "little") + 12:]
        try:
            bodies += zlib.decompress(body, -15)
        except zlib.error:
            bodies += subprocess.run(["zstd", "-dc"], input=body, capture_output=True, check=False).stdout or body
    return bodies


@pytest.mark.parametrize("kind", ["etcd", "kvorum"], ids="credentials_given_to_{}".format)
def test_the_archive_has_no_token_and_no_plain_password(new_cluster, tmp_path, kind):
    """At cluster version 3.4, the Raft log has plain passwords. etcd writes no hash beside them."""
    members = new_cluster(["etcd"])
    archive = f"{tmp_path}/archive"
    member = members.new_member("kvorum", flags=[f"--archive={archive}", "--bcrypt-cost=4"])
    members.start().move_leader(member)
    wait_until(lambda: metric(member, "kvorum_archive_position"), "the archive has begun")
    at = members.members[0] if kind == "etcd" else member

    def wait_until_archived():
        applied = float(call(member, "maintenance/status", {}, tokens[-1] if tokens else None)["raftAppliedIndex"])
        wait_until(lambda: metric(member, "kvorum_archive_position") >= applied, "the archive has caught up")

    def restart():
        """The member must recognize the archive's last entry as its own."""
        wait_until_archived()
        member.terminate()
        starts = member.log().count("ready to serve client requests")
        member.start(members.initial_cluster())
        wait_until(lambda: member.log().count("ready to serve client requests") > starts, "the member serves")

    tokens = []
    for name in ("root", "ann"):
        call(at, "auth/user/add", {"name": name, "password": PASSWORDS[name]})
    call(at, "auth/user/changepw", {"name": "root", "password": PASSWORDS["changed"]})
    member.client().get("k")
    restart()
    call(at, "auth/user/grant", {"user": "root", "role": "root"})
    call(at, "auth/enable")
    tokens.append(login(at, "root", PASSWORDS["changed"]))
    restart()
    tokens.append(login(member, "root", PASSWORDS["changed"]))
    call(member, "kv/put", {"key": text64("the-last-key")}, tokens[-1])
    wait_until_archived()
    member.terminate()

    entries = archived_entries(archive)
    assert b"the-last-key" in entries and len([path for path in Path(archive).iterdir() if path.is_dir()]) == 1
    assert [secret for secret in (*PASSWORDS.values(), *(token[:12] for token in tokens)) if secret.encode() in entries] == []
    assert len([path for path in Path(archive).glob("*/base/*")]) == 1, "no restart has begun a timeline"
    run(cluster.KVORUM + "utl", "verify", archive)
    restored = new_cluster(["kvorum"])
    (new,) = restored.members
    run(cluster.KVORUM + "utl", "restore", archive, "--data-dir", new.directory, "--name", new.name, "--initial-cluster", restored.initial_cluster(),
        "--initial-advertise-peer-urls", new.peer_url)
    new.start()
    wait_until(lambda: "ready to serve client requests" in new.log(), "the restored member serves")
    assert login(new, "root", PASSWORDS["changed"]) and login(new, "ann", PASSWORDS["ann"])
    assert "authentication failed" in refusal(new, "auth/authenticate", {"name": "root", "password": PASSWORDS["root"]})


def settings(number, password):
    options = {f"option_{i}": i * number % 7 for i in range(120)}
    return json.dumps({"service": f"shop-{number}", "database": f"postgres://shop:{password}@db.internal/shop", "options": options})


def stored_bytes(member, prefix, token):
    return int(call(member, "console/usage", {"prefix": text64(prefix)}, token)["stored_bytes"])


def test_no_size_confirms_a_guess_of_another_users_value(new_cluster):
    (member,) = new_cluster(["kvorum"], flags=["--bcrypt-cost=4", "--unsafe-no-fsync"]).start().members
    chosen = random.Random(1)
    # The database pads a value that a good dictionary makes very small. The padding would hide a short secret.
    secret = "".join(chosen.choices("abcdefghijklmnopqrstuvwxyz0123456789", k=64))
    prefixes = [f"ann/{number}/" for number in range(6)]
    client = member.client()
    for number in range(2000):
        client.put(f"settings/{number}", settings(number, secret))

    def written_bytes(prefix, guess, token):
        """The mean of many writes, because the record of a write's commit index may follow the response."""
        writes = 20
        before = metric(member, "etcd_disk_wal_write_bytes_total")
        for _ in range(writes):
            call(member, "kv/put", {"key": text64(prefix + "k"), "value": text64(settings(1, guess))}, token)
        return (metric(member, "etcd_disk_wal_write_bytes_total") - before) / writes

    def advantage(token):
        """By how many bytes the right guess is smaller than the smallest wrong one: in the WAL, and in the database."""
        # The wrong guesses are new each time, because a dictionary may have learned the earlier ones.
        guesses = [secret, *("".join(chosen.sample(secret, len(secret))) for _ in prefixes[1:])]
        in_wal = [written_bytes(prefix, guess, token) for prefix, guess in zip(prefixes, guesses, strict=True)]
        wait_until(lambda: stored_bytes(member, prefixes[-1], token) < 1000, "the database has compressed the values")
        stored = [stored_bytes(member, prefix, token) for prefix in prefixes]
        return min(in_wal[1:]) - in_wal[0], min(stored[1:]) - stored[0]

    noise = 16  # The WAL aligns its records to 8 bytes.
    wait_until(lambda: min(advantage(None)) > 2 * noise, "the guess shows while dictionaries are in use")
    secure(member)
    root = login(member, "root")
    assert max(advantage(root)) <= noise
    sizes = [stored_bytes(member, prefix, root) for prefix in prefixes]
    call(member, "maintenance/defragment", {}, root)
    assert [stored_bytes(member, prefix, root) for prefix in prefixes] == sizes
    assert max(advantage(root)) <= noise
    assert stored_bytes(member, "ann/0/", login(member, "ann")) > len(settings(1, secret)) > stored_bytes(member, "ann/0/", root)
    assert metric(member, "kvorum_database_keeps_dictionaries") == 0


def test_dictionaries_stay_until_the_quota_has_room_without_them(new_cluster):
    members = new_cluster(["kvorum"], flags=["--bcrypt-cost=4", "--unsafe-no-fsync", "--quota-backend-bytes=8000000"]).start()
    (member,) = members.members
    fill_with_similar_values(member)
    secure(member)
    wait_until(lambda: metric(member, "kvorum_database_keeps_dictionaries") == 1, "the member keeps its dictionaries")
    Tool(members.members, members.folder).run(*cluster.LONG_TIMEOUTS, "--user=root:root", "settings", "set", "quota", "64MiB")
    wait_until(lambda: metric(member, "kvorum_database_keeps_dictionaries") == 0, "the member gives its dictionaries up")


HISTORY_QUOTA = 12 << 20
HISTORY_FLAGS = ["--bcrypt-cost=4", "--unsafe-no-fsync", f"--quota-backend-bytes={HISTORY_QUOTA}"]


def write_long_history(member):
    """Writes 50 live keys, whose history fits HISTORY_QUOTA only with dictionaries."""
    chosen = random.Random(1)
    common = "".join(chosen.choices([chr(code) for code in range(40, 90)], k=4000))
    for version in range(90):
        puts = [{"request_put": {"key": text64(f"k/{key}"), "value": text64(f"{version} {key} {common} {'-' * 400}")}} for key in range(50)]
        call(member, "kv/txn", {"success": puts})


def database_bytes(member, token):
    return int(call(member, "maintenance/status", {}, token)["dbSize"])


def test_a_defragmentation_keeps_the_history_small_after_a_user_is_added(new_cluster):
    (member,) = new_cluster(["kvorum"], flags=HISTORY_FLAGS).start().members
    write_long_history(member)
    call(member, "maintenance/defragment")
    before = database_bytes(member, None)
    secure(member)
    root = login(member, "root")
    for _ in range(2):
        call(member, "maintenance/defragment", {}, root)
        assert database_bytes(member, root) < before * 1.25
    assert metric(member, "kvorum_database_keeps_dictionaries") == 0


@pytest.mark.parametrize("source", ["log", "snapshot"])
def test_a_member_that_catches_up_after_a_user_is_added_stays_within_the_quota(new_cluster, source):
    short_log = ["--snapshot-count=20", "--snapshot-catchup-entries=5"] if source == "snapshot" else []
    members = new_cluster(["kvorum"] * 3, flags=HISTORY_FLAGS + short_log).start()
    leader, late = members.leader(), members.followers()[0]
    wait_until(lambda: all(metric(member, "kvorum_database_compresses") for member in members.members), "all members compress")
    if source == "log":
        late.terminate()
    write_long_history(leader)
    if source == "snapshot":
        # After this, the member refuses the leader's dictionaries, and compresses the snapshot again.
        call(late, "kv/compaction", {"revision": 6, "physical": True})
        call(late, "maintenance/defragment")
    secure(leader)
    root = login(leader, "root")
    if source == "snapshot":
        call(late, "kv/range", {"key": text64("k/0")}, root)
        late.terminate()
        for number in range(200):
            call(leader, "kv/put", {"key": text64(f"later/{number}")}, root)
    starts = late.log().count("ready to serve client requests")
    late.start(members.initial_cluster())
    wait_until(lambda: late.log().count("ready to serve client requests") > starts, "the member has caught up")
    assert ("replaced the database" in late.log()) == (source == "snapshot")
    root = login(late, "root")
    assert database_bytes(late, root) < HISTORY_QUOTA * 3 / 4
    assert "database space exceeded" not in late.log()
    call(late, "kv/put", {"key": text64("after")}, root)
