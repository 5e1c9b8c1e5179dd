"""With default settings, no snapshot, restore or bootstrap loses data silently, or serves old data."""

import json
import shutil
import subprocess
from pathlib import Path

import etcd_release
import pytest
from calls import call, login, refusal, request, secure
from fleet import logs
from storage import BIN, ctl, restore, restore_all

import cluster
from cluster import text64, wait_until

RAISE = 1_000_000_000
IN_ARCHIVE = "whose data is in the archive"


def save(member, name, *flags):
    """Returns the path and the output."""
    path = Path(member.directory).with_name(name)
    done = ctl(member, "snapshot", "save", path, *cluster.LONG_TIMEOUTS, *flags)
    assert done.returncode == 0, done.stdout
    return path, done.stdout


def v2(member, method, path):
    status, body = request(member.client_port, method, f"/v2/keys/{path}")
    return status, json.loads(body)


def restore_with(program, members, member, *arguments):
    return subprocess.run([program, "snapshot", "restore", *arguments, "--name", member.name, "--data-dir", member.directory, "--initial-cluster",
                           members.initial_cluster(), "--initial-advertise-peer-urls", member.peer_url], capture_output=True, text=True, check=True)


def problem_codes(member):
    return [one["code"] for one in json.loads(ctl(member, "doctor", "-w", "json", *cluster.LONG_TIMEOUTS).stdout.splitlines()[0])["findings"]]


def test_a_restore_on_each_machine_raises_all_that_clients_remember(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=cluster.STABLE_LEADER).start()
    first = members.members[0]
    first.client().put("k", "kept")
    v2(first, "PUT", "k?value=kept")
    snapshot, _ = save(first, "backup.db")
    seen = first.client().put("k", "lost")
    seen_index = v2(first, "PUT", "k?value=lost")[1]["node"]["modifiedIndex"]
    term = int(first.status()["raftTerm"])

    restore_all(members, snapshot)
    assert first.client().get("k") == "kept"
    assert first.client().revision() > RAISE
    assert int(first.status()["raftTerm"]) > term
    assert "compacted" in refusal(first, "kv/range", {"key": text64("k"), "revision": seen})
    assert v2(first, "GET", "k")[1]["node"]["value"] == "kept"
    assert "outdated and cleared" in v2(first, "GET", f"k?wait=true&waitIndex={seen_index + 1}")[1]["message"]
    members.check_same()


def test_a_second_restore_of_one_backup_starts_above_the_first(new_cluster):
    members = new_cluster(["kvorum"]).start()
    (member,) = members.members
    snapshot, _ = save(member, "backup.db")
    restore_all(members, snapshot)
    seen = member.client().put("k", "lost")
    restore_all(members, snapshot)
    assert member.client().revision() > seen > RAISE


@pytest.mark.parametrize("by_name", [False, True], ids=["bump_revision_0_keeps_the_history", "etcdutl_keeps_the_history"])
def test_the_history_is_kept(new_cluster, by_name):
    members = new_cluster(["kvorum"]).start()
    (member,) = members.members
    first, last = (member.client().put("k", value) for value in ("first", "last"))
    snapshot, _ = save(member, "backup.db")
    member.kill()
    shutil.rmtree(member.directory)
    etcdutl = Path(members.folder, "etcdutl")
    etcdutl.symlink_to(BIN / "kvorumutl")
    restore_with(etcdutl if by_name else BIN / "kvorumutl", members, member, snapshot, *([] if by_name else ["--bump-revision=0"]))
    assert members.start().leader().client().revision() == last
    assert call(member, "kv/range", {"key": text64("k"), "revision": first})["kvs"][0]["value"] == text64("first")


def test_a_token_of_the_lost_history_does_not_survive_a_password_change(new_cluster, tmp_path):
    key = tmp_path / "jwt.key"
    key.write_text("a secret of the test", encoding="ascii")
    members = new_cluster(["kvorum"], flags=[f"--auth-token=jwt,priv-key={key},sign-method=HS256", "--bcrypt-cost=4"]).start()
    (member,) = members.members
    secure(member)
    snapshot, _ = save(member, "backup.db", "--user=root:root")
    for number in range(10):
        call(member, "auth/role/add", {"name": f"lost-{number}"}, login(member, "root"))
    token = login(member, "ann")
    member.kill()
    shutil.rmtree(member.directory)
    restore(members, member, snapshot)
    member.start()
    wait_until(lambda: ctl(member, "get", "k", "--user=root:root").returncode == 0, "the member serves")
    call(member, "auth/user/changepw", {"name": "ann", "password": "changed"}, login(member, "root"))
    assert refusal(member, "kv/put", {"key": text64("ann/k")}, token)
    call(member, "kv/put", {"key": text64("ann/k")}, login(member, "ann", "changed"))


@pytest.mark.needs("etcdutl_3.7")
def test_members_that_etcdutl_has_restored_to_different_revisions_form_no_cluster(new_cluster):
    source = new_cluster(["kvorum"]).start().leader()
    members = new_cluster(["kvorum"] * 2)
    for member in members.members:
        source.client().put("k", member.name)
        restore_with(etcd_release.program("3.7", "etcdutl"), members, member, save(source, f"{member.name}.db")[0])
        member.start()
    for member in members.members:
        logs(member, "the history IDs differ")
        assert not int((member.status() or {}).get("leader", 0))


@pytest.mark.etcd("3.7")
@pytest.mark.needs("etcdutl_3.7")
def test_etcd_ignores_the_v2_keys_which_then_go_stale(new_cluster):
    source = new_cluster(["kvorum"]).start().leader()
    source.client().put("k", "v3")
    v2(source, "PUT", "k?value=v2")
    snapshot, _ = save(source, "backup.db")
    subprocess.run([etcd_release.program("3.7", "etcdutl"), "snapshot", "status", snapshot], check=True)
    members = new_cluster(["etcd"])
    (etcd,) = members.members
    restore_with(etcd_release.program("3.7", "etcdutl"), members, etcd, snapshot)
    assert members.start().leader().client().get("k") == "v3"
    etcd.client().put("k", "newer")
    etcd.terminate()

    # Until etcd's database has grown, its file ends as the snapshot did.
    stale = Path(members.folder, "stale.db")
    stale.write_bytes(Path(etcd.directory, "member/snap/db").read_bytes() + snapshot.read_bytes()[:-32][-4096:])
    members = new_cluster(["kvorum"])
    (member,) = members.members
    assert "ignoring the v2 keys" in restore_with(BIN / "kvorumutl", members, member, stale, "--skip-hash-check").stderr
    assert members.start().leader().client().get("k") == "newer" and v2(member, "GET", "k")[0] == 404


def test_a_restore_at_startup_has_the_v2_keys_of_a_snapshot(new_cluster):
    source = new_cluster(["kvorum"]).start().leader()
    v2(source, "PUT", "k?value=v2")
    members = new_cluster(["kvorum"])
    (member,) = members.members
    member.start(found_by=["--join", member.peer_url, f"--restore-from={save(source, 'backup.db')[0]}"])
    members.wait_ready()
    assert v2(member, "GET", "k")[1]["node"]["value"] == "v2"


def test_a_caller_who_may_not_read_v2_gets_the_v3_keys_and_is_told(new_cluster):
    members = new_cluster(["kvorum"], flags=["--bcrypt-cost=4"]).start()
    (member,) = members.members
    member.client().put("k", "v3")
    v2(member, "PUT", "k?value=a-v2-secret")
    assert request(member.client_port, "PUT", "/v2/auth/users/root", {"user": "root", "password": "root"})[0] == 201
    assert request(member.client_port, "PUT", "/v2/auth/enable")[0] == 200
    partial, output = save(member, "partial.db")
    assert "lacks the v2 keys" in output and b"a-v2-secret" not in partial.read_bytes()
    assert "snapshot-incomplete" in problem_codes(member)

    secure(member)
    whole, output = save(member, "whole.db", "--user=root:root")
    assert "v2" not in output and b"a-v2-secret" in whole.read_bytes()
    member.kill()
    shutil.rmtree(member.directory)
    assert "lacks the cluster's v2 keys" in restore_with(BIN / "kvorumutl", members, member, partial).stderr
    assert members.start().leader().client().get("k") == "v3"


def test_a_snapshot_is_current_or_reported(new_cluster):
    members = new_cluster(["kvorum"] * 3, proxied=True).start()
    apart, other = members.followers()
    members.proxies.cut_off(apart)
    other.client().put("k", "written meanwhile")
    wait_until(lambda: members.etcdctl("snapshot", "save", f"{members.folder}/stale.db", members=[apart], check=False).returncode == 0,
               "the member serves without a leader")
    assert "no leader" in ctl(apart, "snapshot", "save", f"{members.folder}/refused.db").stdout
    members.proxies.heal()
    wait_until(lambda: int(apart.status().get("leader", 0)), "the member has a leader")
    wait_until(lambda: "snapshot-incomplete" in problem_codes(other), "doctor reports the snapshot")
    current, output = save(apart, "current.db")
    assert "stale" not in output and b"written meanwhile" in current.read_bytes()
    wait_until(lambda: "snapshot-incomplete" not in problem_codes(other), "the newer snapshot counts")


def await_archived(archive, value):
    wait_until(lambda: subprocess.run([BIN / "kvorumutl", "get", archive, "k"], capture_output=True, text=True, check=False).stdout.strip() == value,
               "the write is archived")


def test_an_empty_member_waits_beside_its_archive(new_cluster, tmp_path):
    members = new_cluster(["kvorum"], flags=[f"--archive={tmp_path}"]).start()
    (member,) = members.members
    member.client().put("k", "old")
    snapshot, _ = save(member, "old.db")
    member.client().put("k", "new")
    await_archived(tmp_path, "new")
    joining = ["--join", member.peer_url]

    def start_empty(found_by):
        member.kill()
        shutil.rmtree(member.directory, ignore_errors=True)
        Path(member.log_path).unlink()
        member.start(found_by=found_by)

    old_id = f"{int(member.status()['header']['cluster_id']):x}"
    for found_by in (None, joining, [*joining, f"--restore-from={snapshot}"]):
        start_empty(found_by)
        logs(member, IN_ARCHIVE)
    leftover = [*joining, f"--restore-from={tmp_path}/", f"--restore-cluster={old_id}"]
    start_empty(leftover)
    members.wait_ready()
    assert member.client().get("k") == "new"

    wait_until(lambda: len(list(tmp_path.rglob("head"))) == 2, "the restored cluster is archived")
    start_empty(leftover)
    logs(member, IN_ARCHIVE)


def test_an_empty_member_waits_for_an_archive_that_cannot_be_read(new_cluster):
    members = new_cluster(["kvorum"], flags=["--archive=s3://bucket/archive"])
    (member,) = members.members
    member.environment = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{cluster.free_port()}", "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key"}
    member.start()
    logs(member, "for the archive to become readable")


def test_the_late_third_member_of_a_new_cluster_starts_beside_the_archive(new_cluster, tmp_path):
    members = new_cluster(["kvorum"] * 3, flags=[f"--archive={tmp_path}"])
    *early, late = members.members
    for member in early:
        member.start(members.initial_cluster())
    members.wait_ready(early)
    early[0].client().put("k", "v")
    await_archived(tmp_path, "v")
    late.start(members.initial_cluster())
    members.wait_ready()
    assert late.client().get("k") == "v"
