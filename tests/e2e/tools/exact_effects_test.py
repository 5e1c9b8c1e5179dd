"""kvorumctl uses all of its input, acts with the identity that it was given, and touches only what it was told to."""

import json
import os
import signal
import subprocess
from pathlib import Path

import pytest
import secure
from tool import KVORUMCTL, Process, Tool, alone

import cluster

pytestmark = pytest.mark.part("features")

ADD_USERS = ("user add root:secret", "user add ann:ann", "user grant-role root root")


def test_input_that_would_be_dropped_is_refused():
    with alone() as tool:
        for words, text, status in (
                ("txn", "\nput a 1\n\n\nput b 2\n\n", 3), ("txn", '\nput a {"port": 80}\n\n\n', 128),
                ("user add ann --interactive=false", "one\ntwo\n", 3), ("user add ann --no-password --new-user-password=x", "", 128),
                ("watch -i --prefix", "watch a\n", 128), ("get a -o json --count-only", "", 128), ("put a 1 --password=x", "", 128),
                ("-- put a 1", "", 128), (f"make-mirror {tool.endpoints} --dest-key=key.pem", "", 128)):
            assert "Error: " in tool.run(*words.split(), text=text, status=status), words
        assert tool.run("ls") == tool.run("user", "list") == ""
        tool.run("user", "add", "ann", "--interactive=false", text="same\nsame\n")
        # A writer may keep the pipe open until it has the result.
        with subprocess.Popen([KVORUMCTL, "--endpoints", tool.endpoints, "txn"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as txn:
            txn.stdin.write(b"\nput a 1\n\n\n")
            txn.stdin.flush()
            assert txn.wait(cluster.PATIENCE) == 0


def test_a_given_certificate_replaces_the_login_of_the_context():
    with secure.SecureCluster(["kvorum"], flags=["--bcrypt-cost=4"]) as members:
        members.authority.make("ann")
        tool = Tool([], members.start().folder)
        home = {"XDG_CONFIG_HOME": members.folder}
        for command in (f"context set site --endpoints={members.endpoints()} --user=root:secret {' '.join(members.ctl_flags())}",
                        "context use site", *ADD_USERS, "auth enable", "put a 1"):
            tool.run(*command.split(), **home)
        certificate, key = members.path("ann.pem"), members.path("ann.key")
        assert "permission denied" in tool.run("del", "a", "--cert", certificate, "--key", key, status=1, **home)
        for variables in ({"ETCDCTL_CERT": certificate, "ETCDCTL_KEY": key}, {"ETCDCTL_USER": "ann:ann"}):
            assert "permission denied" in tool.run("del", "a", status=1, **home, **variables)
        plain = f"http://{members.members[0].endpoint}"
        assert "is not encrypted" in tool.run("get", "a", "--context=site", "--endpoints", plain, status=128, **home)
        assert "is not encrypted" in tool.run("make-mirror", plain, f"--dest-cacert={members.authority.file}", status=128, **home)


def test_a_login_goes_only_to_its_own_cluster():
    with alone("kvorum", "--bcrypt-cost=4") as first, alone("kvorum", "--bcrypt-cost=4") as second:
        for tool in (first, second):
            for command in (*ADD_USERS, "auth enable"):
                tool.run(*command.split())
        assert first.run("diff", "--user=root:secret", "--with", first.endpoints) == ""
        said = first.run("diff", "--user=root:secret", "--with", second.endpoints, status=2)
        assert "user name is empty" in said and "give --with a context" in said
        first.run("context", "set", "second", "--endpoints", second.endpoints, "--user=root:secret", XDG_CONFIG_HOME=first.folder)
        assert first.run("diff", "--user=root:secret", "--with=second", XDG_CONFIG_HOME=first.folder) == ""


def test_the_password_of_a_url_is_never_logged(new_cluster):
    members = new_cluster(["kvorum"])
    member = members.members[0]
    address = f"127.0.0.1:{cluster.free_port()}"
    member.environment["AWS_ENDPOINT_URL"] = f"http://{address}"
    discovery = [[f"--discovery=http://ann:hunter2@{address}/token"], [f"--discovery=http://{address}/token", f"--discovery-proxy=ann:hunter2@{address}"]]
    for flags in discovery:
        member.start(found_by=flags)
        assert member.wait() != 0
    for flag in ("archive", "restore-from"):
        member.start(extra=[f"--{flag}=s3://ann:hunter2/hunter2@bucket/prefix"])
        assert member.wait() != 0 and "must not contain credentials" in member.log()
    members.start().members[0].terminate()
    member.start(found_by=discovery[0])  # a member with data ignores the URL
    cluster.wait_until(member.serves, "the member serves")
    listed = subprocess.run([cluster.KVORUM + "utl", "list", "s3://ann:hunter2@bucket"], env=member.environment, capture_output=True, text=True, check=False)
    assert listed.returncode == 128 and "hunter2" not in member.log() + listed.stderr


@pytest.mark.parametrize("command", ["cp", "mv"], ids=["cp_replaces_only_on_request", "mv_replaces_only_on_request"])
def test_a_key_is_replaced_only_on_request(command):
    with alone() as tool:
        client = tool.members[0].client()
        for key, value in {"old/a": "1", "old/b": "2", "old/c": "3", "new/0": "other", "new/b": "2", "new/c": "newer"}.items():
            revision = client.put(key, value)
        for names in (["--prefix", "old/", "new/"], ["old/a", "new/c"]):
            assert '"new/c" already exists' in tool.run(command, *names, status=1) and client.revision() == revision
        tool.run(command, "old/b", "new/b")  # as after an interruption
        tool.run(command, "--prefix", "--overwrite", "old/", "new/")
        assert client.prefix("new/") == {"new/0": "other", "new/a": "1", "new/b": "2", "new/c": "3"}


@pytest.mark.parametrize("command", ["cp --max-txn-ops=1", "mv"], ids=["cp_spares_a_new_key", "mv_spares_a_new_key"])
def test_a_key_that_is_created_meanwhile_is_not_replaced(command):
    with alone("kvorum", "--max-txn-ops=2") as tool:  # so that mv has to move one key at a time
        client = tool.members[0].client()
        tool.run("import", "--max-txn-ops=2", "-", text=json.dumps([{"key": f"old/{i:04}", "value": ""} for i in range(3000)]))
        with tool.running(*command.split(), "--prefix", "old/", "new/") as process:
            cluster.wait_until(lambda: client.get("new/0000") is not None, "the command has begun")
            client.put("new/2999", "newer")
            assert process.wait() == 1 and "in the meantime" in process.output()
        assert client.get("new/2999") == "newer" and client.get("old/2999") == ""


def test_mv_takes_few_transactions_and_stops_at_the_first_refused_key():
    with alone() as tool:
        client = tool.members[0].client()
        tool.run("import", "-", text=json.dumps([{"key": f"old/{i:04}", "value": str(i)} for i in range(640)]))
        before = client.revision()
        assert tool.run("mv", "--prefix", "old/", "new/") == "moved 640 keys\n" and client.revision() == before + 10
        assert client.prefix("new/") == {f"new/{i:04}": str(i) for i in range(640)} and not client.prefix("old/")
        tool.run("quota", "set", "small/", "--keys=100")
        assert "100 keys were moved" in tool.run("mv", "--prefix", "new/", "small/", status=1)
        assert list(client.prefix("small/")) == [f"small/{i:04}" for i in range(100)] and len(client.prefix("new/")) == 540


def test_a_program_of_watch_gets_the_revision_of_its_event():
    with alone() as tool:
        revisions = [tool.members[0].client().put("a", value) for value in "123"]
        with tool.running("watch", "a", "--rev=1", "--", "sh", "-c", "echo revision $ETCD_WATCH_REVISION") as watch:
            watch.wait_for("revision", times=3)
            assert [int(line.split()[1]) for line in watch.output().splitlines() if "revision" in line] == revisions


def test_an_editor_leaves_no_copy_of_the_value(tmp_path):
    with alone() as tool:
        tool.run("put", "a", "secret")
        for editor, status in (('f() { cp "$1" "$1~"; return 3; }; f', 3), ("kill -INT $PPID; :", -signal.SIGINT)):
            tool.run("edit", "a", EDITOR=editor, VISUAL="", TMPDIR=str(tmp_path), status=status)
            cluster.wait_until(lambda: not list(tmp_path.iterdir()), "the temporary files are removed")


def test_a_snapshot_is_written_to_a_new_file():
    with alone() as tool:
        part, other = Path(tool.folder, "backup.db.part"), Path(tool.folder, "other")
        other.write_text("kept", encoding="ascii")
        other.chmod(0o644)
        for link in (os.link, os.symlink):
            link(other, part)
            tool.run("snapshot", "save", "backup.db")
            assert Path(tool.folder, "backup.db").lstat().st_mode & 0o077 == 0 and other.read_text(encoding="ascii") == "kept"
        tool.members[0].signal(signal.SIGSTOP)
        with Process([KVORUMCTL, "--endpoints", tool.endpoints, "--dial-timeout=60s", "snapshot", "save", "backup.db"], tool.folder) as save:
            save.wait_for("fetching snapshot")
            save.process.terminate()
            assert save.wait() == -signal.SIGTERM and not part.exists()
