"""`changes` finds a mistake and `rollback` undoes it, from the member's history or from the cluster's archive."""

import json
import re
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from archives import archived, passing_second, run
from calls import fields, grpc, request, secure
from stored_files import ran_in_own_network
from tool import KVORUMCTL, Tool

from cluster import PATIENCE

ROOT, ANN = "--user=root:root", "--user=ann:ann"


def start(new_cluster, *flags, has_archive=True):
    members = new_cluster(["kvorum"], ["--unsafe-no-fsync", *flags])
    place = f"{members.folder}/archive"
    members.start(extra=[f"--archive={place}"] if has_archive else [])
    if has_archive:
        archived(place, 1)
    return Tool(members.members, members.folder), members.members[0].client(), place


def compact(tool, *flags):
    """Returns the compacted revision, which no other change has."""
    revision = json.loads(tool.run(*flags, "put", "compacted", "here", "-w", "json"))["header"]["revision"]
    tool.run(*flags, "compaction", "--physical", str(revision))
    return revision


def listed(text):
    return re.findall(r"(?m)^\d{4}-\S+ \S+  .*", text)


def undo_commands(text):
    return [shlex.split(command) for command in re.findall(r"(?m)^  kvorumctl (rollback .*)", text)]


def test_a_write_while_the_archive_is_read_survives_the_rollback(new_cluster):
    tool, client, _ = start(new_cluster)
    client.put("app/b", "good")
    client.put("app/a", "good")
    intact = client.revision()
    for key in ("app/a", "app/b"):
        client.put(key, "bad")
    compact(tool)
    command = [KVORUMCTL, f"--endpoints=127.0.0.1:{client.port}", "rollback", "app/", f"--to={intact}", "--yes"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as rollback:
        assert "reading the cluster's archive" in rollback.stdout.readline()
        rollback.send_signal(signal.SIGSTOP)
        client.put("app/b", "mine")
        client.put("app/c", "mine")
        rollback.send_signal(signal.SIGCONT)
        rollback.communicate(timeout=PATIENCE)
    assert client.prefix("app/") == {"app/a": "good", "app/b": "mine", "app/c": "mine"}


def test_an_undo_is_refused_if_the_archive_begins_within_the_deletion(new_cluster):
    tool, client, place = start(new_cluster, has_archive=False)
    for key in ("app/a", "app/b"):
        client.put(key, "v")
    tool.run("del", "app/a")
    first = client.revision()
    compact(tool)
    (member,) = tool.members
    member.kill()
    member.start(extra=[f"--archive={place}"])
    archived(place, first + 1)
    tool.run("del", "app/b")
    assert "complete only after" in tool.run("rollback", "app/", f"--deleted={first}-{first + 2}", "--yes", status=1)
    assert not member.client().prefix("app/")


def test_a_deletion_is_found_and_undone_before_and_after_a_compaction(new_cluster, tmp_path):
    (tmp_path / "keys").write_text("ab" * 32)
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync"])
    place, key_flag = f"{members.folder}/archive", f"--archive-key-file={tmp_path}/keys"
    tool = Tool(members.start(extra=[f"--archive={place}", key_flag]).followers()[:1], members.folder)
    secure(members.leader())
    archived(place, 1)
    for key in ("ann/shop/a", "ann/shop/b", "ann/shop/c/1", "private"):
        tool.run(ROOT, "put", key, "apple")
    tool.run(ANN, "del", "--prefix", "ann/shop/")
    before = tool.run(ROOT, "changes", "ann/", "--since=1h")
    assert [line[21:].split() for line in listed(before)[2:4]] == [["root", "5", "B", "revision", "4", "put", "ann/shop/c/1"],
                                                                   ["ann", "-", "revision", "6", "del", "ann/shop/a"]]
    assert re.search(r"3 +3 +0  ann/shop/\n", before)
    assert undo_commands(before) == [["rollback", "ann/shop/", "--deleted", "6"]]
    assert listed(tool.run(ROOT, "changes", "--by=ann")) == listed(tool.run(ROOT, "changes", "--deleted")) == listed(before)[3:]
    as_ann = tool.run(ANN, "changes")
    assert len(listed(as_ann)) == 6
    assert "private" not in as_ann
    assert "root" not in as_ann
    assert "left out 6 changes without a known user" in tool.run(ANN, "changes", "--by=ann")

    compact(tool, ROOT)
    tool.run(ROOT, "put", "ann/shop/b", "pear")
    tool.run(ROOT, "put", "ann/shop/new", "plum")
    after = tool.run(ROOT, "changes", "ann/", "--since=1h")
    assert listed(after)[:6] == listed(before)
    assert len(listed(after)) == 8
    assert [line.partition(" = ")[0] for line in listed(run("kvorumutl", "changes", place, "ann/", "--from-revision=2", key_flag))][:6] == listed(before)
    (undo,) = undo_commands(after)
    for command in (["changes", "ann/", "--since=1h"], undo):
        assert "needs the role root" in tool.run(ANN, *command, status=1)
    assert "2 restored, 0 changed, 0 deleted\n2 keys would be" in tool.run(ROOT, *undo)
    said = tool.run(ROOT, *undo, "--yes")
    assert "~ ann/shop/b: left out, because it was written since\n" in said
    assert "2 keys were restored" in said
    assert tool.run(ROOT, "get", "--prefix", "ann/").split() == ["ann/shop/a", "apple", "ann/shop/b", "pear", "ann/shop/c/1", "apple", "ann/shop/new", "plum"]
    assert "0 keys were" in tool.run(ROOT, *undo, "--yes")
    assert "2 keys were rolled back to revision 5" in tool.run(ROOT, "rollback", "ann/shop/", "--to=5", "--yes")
    assert tool.run(ROOT, "get", "--prefix", "ann/").split() == ["ann/shop/a", "apple", "ann/shop/b", "apple", "ann/shop/c/1", "apple"]


@pytest.mark.parametrize("is_compacted", [False, True], ids=["patterns_in_the_history", "patterns_in_the_archive"])
def test_patterns_select_keys_and_the_rules_for_leases_and_writes_stay(new_cluster, is_compacted):
    tool, client, _ = start(new_cluster)
    others = [f"t/{tenant}/{kind}/{number}" for tenant in "abc" for kind in ("cache", "logs-old", "zoo") for number in range(40)]
    wanted = ["t/a/logs/1", "t/c/logs/1", "t/c/logs/2", "u,v/1"]
    tool.run("import", "-", text="".join(json.dumps({"key": key, "value": "v"}) + "\n" for key in [*others, *wanted, "t/b/logs/1", "u1"]))
    lease = client.call("lease/grant", {"TTL": "600"})["ID"]
    client.put("t/a/logs/leased", "v", lease=lease)
    moment = passing_second()
    client.call("lease/revoke", {"ID": lease})
    tool.run("del", "--from-key", "t")
    if is_compacted:
        compact(tool)
    command = ["rollback", "--pattern=t/*/logs/", "--pattern", "u,v/", "--exclude=t/b/", "--exclude=typo/", "--to", moment]
    preview = tool.run(*command)
    assert ("reading the cluster's archive" in preview) == is_compacted
    assert "4 restored, 0 changed, 0 deleted" in preview
    assert "~ t/a/logs/leased: left out, because its lease has ended" in preview
    assert "--exclude typo/ matches no selected key" in preview
    client.put("t/c/logs/2", "newer")
    done = tool.run(*command[:-2], *re.search(r"use: (.*)", preview)[1].split(), status=1)
    assert "! t/c/logs/2" in done and done.count("reading the cluster's archive") == is_compacted
    assert client.prefix("t") | client.prefix("u") == dict.fromkeys(wanted, "v") | {"t/c/logs/2": "newer"}
    assert "use --pattern 't/*/logs/'" in tool.run("rollback", "t/*/logs/", "--to", moment, "--yes", status=128)
    assert "whole segment" in tool.run("rollback", "--pattern=t/a*/", "--to", moment, status=128)
    assert "the prefix is literal" in tool.run("changes", "t/*/logs/", status=128)
    assert "1 key was" in tool.run("rollback", "--exact", "t/a/zoo/1", "--to", moment, "--yes")


@pytest.mark.parametrize("has_archive", [False, True], ids=["without_an_archive", "with_a_lost_archive"])
def test_an_error_says_how_far_back_the_history_reaches(new_cluster, has_archive):
    tool, client, place = start(new_cluster, has_archive=has_archive)
    client.put("k", "old")
    moment = passing_second()
    assert len(listed(tool.run("changes", "--since=1d"))) == 1
    reach = f"reaches back to revision {compact(tool)}, 20"
    revision = client.put("k", "new")
    if has_archive:
        archived(place, revision)
        for part in Path(place).glob("*/base/*/part-*"):
            part.write_bytes(b"corrupt")
    for target in ("2", moment):
        assert reach in tool.run("rollback", "k", "--to", target, "--yes", status=1)
    said = tool.run("changes", "--since", moment, status=1)
    assert reach in said
    assert len(listed(said)) == 1
    assert client.get("k") == "new"


@pytest.mark.busy
def test_a_revision_of_several_pages_is_listed_once(new_cluster):
    tool, _, _ = start(new_cluster, has_archive=False)
    keys = [f"jobs/{number:05}" for number in range(25_000)]
    tool.run("import", "-", text="".join(json.dumps({"key": key, "value": ""}) + "\n" for key in keys))
    tool.run("del", "--prefix", "jobs/")
    *changes, group, undo = map(json.loads, tool.run("changes", "jobs/", "--deleted", "-w", "json").splitlines())
    assert [change["key"] for change in changes] == keys
    assert group == {"prefix": "jobs/", "deleted": len(keys), "created": 0, "changed": 0}
    assert undo["undo"] == f"kvorumctl rollback jobs/ --deleted {changes[0]['revision']}"


def test_without_a_login_the_archive_is_not_for_other_machines(new_cluster):
    if ran_in_own_network():
        return
    subprocess.run(["ip", "address", "add", "192.0.2.1/32", "dev", "lo"], check=True)
    members = new_cluster(["kvorum"], ["--unsafe-no-fsync"])
    (member,) = members.members
    members.start(extra=[f"--archive={members.folder}/archive", f"--listen-client-urls=http://0.0.0.0:{member.client_port}"])
    archived(f"{members.folder}/archive", 1)
    tool = Tool([member], members.folder)
    tool.run("put", "secret", "purged")
    tool.run("del", "secret")
    compact(tool)
    assert "purged" in tool.run("rollback", "secret", "--to=2")
    tool.endpoints = f"192.0.2.1:{member.client_port}"
    said = tool.run("rollback", "secret", "--to=2", status=1)
    assert "needs a client certificate" in said
    assert "purged" not in said


def test_a_member_relays_only_its_own_archive(new_cluster):
    tool, _, place = start(new_cluster, "--enable-v2", "--bcrypt-cost=4")
    (member,), (own,) = tool.members, Path(place).iterdir()
    other = own.with_name("cluster-0000000000000001")
    shutil.copytree(own, other)
    (own / "notes").write_text("private")

    def relayed(*message):
        return grpc(member.client_port, "/kvorumpb.History/Archive", fields(*message))

    assert "grpc-status: 0" in relayed("", f"{own.name}/head")
    for name in (f"{other.name}/head", f"{own.name}/notes", f"{own.name}/../{other.name}/head"):
        assert "no such object" in relayed("", name)
    everything = relayed("")
    assert f"{own.name}/head" in everything
    for names in (everything, relayed(other.name), relayed(f"{own.name}/../")):
        assert f"{other.name}/" not in names
        assert "notes" not in names
    assert request(member.client_port, "PUT", "/v2/auth/users/root", {"user": "root", "password": "root"})[0] == 201
    assert request(member.client_port, "PUT", "/v2/auth/enable")[0] == 200
    assert "protected v2 keys" in relayed("", f"{own.name}/head")


def test_a_refused_kubernetes_object_prevents_every_write(new_cluster):
    tool, client, _ = start(new_cluster, has_archive=False)
    key = "/registry/example.com/widgets/shop/w"
    revision = client.put(key, json.dumps({"apiVersion": "example.com/v1", "metadata": {"name": "w", "namespace": "shop", "uid": "1"}}))
    tool.run("del", key)
    last = [client.put(f"/a/{number}", "newer") for number in range(5)][-1]
    assert "its definition widgets.example.com is gone" in tool.run("rollback", "/", "--to", str(revision), "--max-txn-ops=1", "--yes", status=1)
    assert "deleted none of the selected keys" in tool.run("rollback", "/typo/", "--deleted", str(revision + 1), "--yes", status=1)
    assert client.revision() == last
