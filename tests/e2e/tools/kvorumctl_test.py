"""The features that kvorumctl adds to etcdctl, on real members: interactive use and bulk operations."""

import contextlib
import hashlib
import json
import os
import re
import signal
import subprocess
import tempfile

import pytest
import secure
from tool import KVORUMCTL, Tool, alone

import cluster

pytestmark = pytest.mark.part("features")


def test_values_are_readable_at_a_terminal() -> None:
    with alone() as tool:
        tool.run("put", "a/json", '{"b":[1]}')
        tool.run("put", "a/evil\x1b[2J", text="\x1b]0;x\x07")
        seen = tool.at_terminal("get", "--prefix", "a/")
        assert '\n  \x1b[34m"b"\x1b[0m: [\n' in seen, seen
        assert "a/evil\\x1b[2J\n\\x1b]0;x\\a (6 bytes)\n" in seen, seen
        assert tool.run("get", "a/json") == 'a/json\n{"b":[1]}\n', "a pipe gets what etcdctl prints"
        assert tool.run("get", "a/json", "-o", "raw") == '{"b":[1]}'
        assert json.loads(tool.run("get", "a/json", "-o", "json"))["value"] == '{"b":[1]}'
        assert "── a/" in tool.run("get", "--prefix", "", "-o", "tree")


def test_revisions_are_compared() -> None:
    with alone() as tool:
        for key in "abc":
            tool.run("put", f"x/{key}", "1")
        tool.run("put", "x/b", "2")
        tool.run("del", "x/c")
        tool.run("put", "x/d", "3")
        assert tool.run("diff", "x/", "--from", "4", status=1) == "- x/b: 1\n+ x/b: 2\n- x/c: 1\n+ x/d: 3\n"
        assert tool.run("diff", "x/", "--from", "7") == ""
        assert "--from REVISION" in tool.run("diff", "x/", status=128)
        for error in (["--from", "99"], ["--form", "4"], ["--with", "127.0.0.1", "--command-timeout=100ms"]):
            assert "Error: " in tool.run("diff", "x/", *error, status=2)
        for value in ("a\nb\nc", "a\nB\nc"):
            tool.run("put", "x/text", value)
        lines = "@@ line 1\n    a\n-   b\n+   B\n    c\n"
        assert tool.run("diff", "x/", "--from", "8", "--lines", status=1) == "~ x/text\n" + lines
        assert "\x1b[32m+   B\x1b[0m\n" in tool.at_terminal("diff", "x/", "--from", "8", status=1)
        assert lines in tool.run("history", "x/text", "--lines")


def test_keys_are_copied_and_renamed() -> None:
    with alone() as tool:
        for i in range(3):
            tool.run("put", f"old/{i}", str(i))
        assert tool.run("cp", "--prefix", "old/", "copy/") == "copied 3 keys\n"
        assert tool.run("mv", "--prefix", "old/", "new/") == "moved 3 keys\n"
        assert tool.run("get", "--prefix", "", "--keys-only").split() == [f"{p}/{i}" for p in ("copy", "new") for i in "012"]
        assert tool.run("mv", "new/1", "one") == "moved 1 key\n"
        assert tool.run("get", "one") == "one\n1\n"
        assert "does not exist" in tool.run("mv", "new/1", "one", status=1)
        assert "begins with the other" in tool.run("mv", "--prefix", "new/", "new/er/", status=128)


def test_an_edit_overwrites_nobody() -> None:
    with alone() as tool:
        tool.run("put", "k", "one two")
        assert tool.run("edit", "k", EDITOR="sed -i s/two/three/", VISUAL="") == "OK\n"
        assert tool.run("get", "k") == "k\none three\n"
        assert tool.run("edit", "k", EDITOR="true", VISUAL="") == "not changed\n"
        # Another client writes while the editor is open.
        script = os.path.join(tool.folder, "editor")
        with open(script, "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\n{KVORUMCTL} put k theirs >/dev/null\necho ours >"$1"\n')
        os.chmod(script, 0o755)
        said = tool.run("edit", "k", EDITOR=script, VISUAL="", status=1)
        assert "changed in the meantime" in said, said
        kept = re.search(r"Your text is in (\S+)", said)
        assert kept, said
        with open(kept[1], encoding="utf-8") as file:
            assert file.read() == "ours\n"
        os.remove(kept[1])
        assert tool.run("get", "k") == "k\ntheirs\n"


def test_a_doctor_says_what_is_wrong(new_cluster) -> None:
    members = new_cluster(["kvorum", "etcd", "kvorum"])
    members.start()
    members.wait_ready()
    with tempfile.TemporaryDirectory() as folder:
        tool = Tool(members.members, folder)
        tool.run("put", "shop/a", "1")
        healthy = tool.run("doctor", status=None)  # doctor may report the test machine's slow disk
        assert "CRITICAL" not in healthy and "1 key; most are under: shop/ (1)" in healthy, healthy
        top = tool.run("top", "--count", "1", "--interval", "1")
        assert top.count("leader") == 1 and "PUTS/S" in top, top
        members.followers()[0].kill()
        ill = tool.run("doctor", "--command-timeout=1s", status=1)
        assert re.search(r"CRITICAL: .* is unreachable: ", ill), ill
        for command in ("status", "doctor"):
            seen = re.sub(r"\x1b\[\d+m", "", tool.at_terminal(command, "--command-timeout=1s", status=None))
            assert "│ unreachable │" in seen and max(map(len, seen.splitlines())) <= 80, seen


def test_a_doctor_sees_certificates_end() -> None:
    with secure.SecureCluster(["kvorum"]) as members:
        members.authority.make("server", secure.LOCAL, days=3, age_days=360)
        members.start()
        tool = Tool(members.members, members.folder)
        shown = [f"--endpoints=https://{members.members[0].endpoint}", *members.ctl_flags()]
        said = tool.run("doctor", *shown, status=1)
        assert re.search(r"the certificate of .* expires in [23] days", said), said


def test_a_doctor_sees_the_certificates_of_peers_and_authorities() -> None:
    with secure.SecureCluster(["kvorum", "etcd"]) as members:
        members.authority.make("peer", secure.LOCAL, days=3, age_days=360)
        members.start()
        shown = [f"--endpoints=https://{members.members[0].endpoint}", *members.ctl_flags()]
        tool = Tool(members.members, members.folder)
        said = tool.run("doctor", *shown, status=1)
        assert len(re.findall(r"the peer certificate of m[12] expires in [23] days", said)) == 2, said
        with open(members.authority.file, "a", encoding="ascii") as file:
            file.write(subprocess.check_output(
                ["faketime", "-f", "-360d", "openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", "/dev/null", "-subj", "/CN=old",
                 "-days", "362"], text=True, stderr=subprocess.DEVNULL))
        cluster.wait_until(lambda: re.search(r"a peer CA certificate of m1 expires in (1 day|2 days)",
                                             tool.run("doctor", *shown, status=1)), "a changed file is seen")
        assert "a CA certificate of --cacert expires" in tool.run("doctor", *shown, status=1)


def test_a_doctor_tells_history_from_keys() -> None:
    for kind in ("kvorum", "etcd"):
        for has_history in (True, False):
            with alone(kind, "--quota-backend-bytes=4000000") as tool:
                client = tool.members[0].client()
                # With larger values, etcd's free pages can take so much of the quota that the database does not count as full.
                with contextlib.suppress(cluster.Refused):
                    for count in range(10_000):
                        client.put("k" if has_history else f"k{count}", cluster.noise(20_000))
                # etcd's bytes in use rise and fall with its commits, so both checks look at the same report.
                report = cluster.wait_until(lambda tool=tool: "of its quota" in (text := tool.run("doctor", status=1)) and text,
                                            "it is committed")
                assert ("history fills the quota" in report) == has_history, (kind, report)


def test_long_lists_come_page_by_page() -> None:
    with alone() as tool:
        for i in range(60):
            tool.run("put", f"key {i:02}", "x")
        seen = tool.at_terminal("get", "--prefix", "key", rows=24, PAGER="sed 's/^/|/'")
        assert "|key 00\n" in seen and "|key 59\n" in seen, seen
        few = tool.at_terminal("get", "key 01", rows=24, PAGER="sed 's/^/|/'")
        assert few == "key 01\nx\n", few
        assert "key 59\n" in tool.at_terminal("get", "--prefix", "key", rows=24, PAGER="no-such-program")


def test_a_mirror_follows() -> None:
    with alone() as source, alone("etcd") as target:
        source.run("put", "a/1", "1")
        source.run("put", "b/1", "1")
        environment = dict(os.environ, ETCDCTL_ENDPOINTS=source.endpoints)
        with subprocess.Popen([KVORUMCTL, "make-mirror", "--prefix", "a/", "--dest-prefix", "m/", target.endpoints],
                              env=environment) as mirror:
            try:
                cluster.wait_until(lambda: target.run("get", "m/1") == "m/1\n1\n", "what there was is copied")
                source.run("txn", text='\nput a/2 2\ndel a/1\n\n\n')
                cluster.wait_until(lambda: target.run("get", "--prefix", "") == "m/2\n2\n", "changes are copied")
            finally:
                mirror.kill()


def test_a_restarted_mirror_keeps_no_deleted_key() -> None:
    with alone() as source, alone() as target:
        theirs = target.members[0].client()
        for key in ("a/1", "a/3"):
            source.run("put", key, "new")
        before = dict.fromkeys(("m/1", "m/2", "m/4", "other"), "old")
        for key, value in before.items():
            theirs.put(key, value)
        mirror = ["make-mirror", "--prefix", "a/", "--dest-prefix", "m/", target.endpoints]
        said = source.run(*mirror, status=1)
        assert '2 keys that the source lacks, such as "m/2"' in said and theirs.prefix("m") == {"m/1": "old", "m/2": "old", "m/4": "old"}
        for flags in (["--keep-extra", "--delete-extra"], ["--delete-extra", "--rev=2"]):
            source.run(*mirror, *flags, status=128)
        for flag, expected in (("--keep-extra", {"m/2": "old", "m/4": "old"}), ("--delete-extra", {}), ("--rev=0", {})):
            theirs.put("m/1", "old")
            with source.running(*mirror, flag):
                wanted = {"m/1": "new", "m/3": "new", **expected}
                cluster.wait_until(lambda wanted=wanted: theirs.prefix("m/") == wanted, f"the mirror has run with {flag}")
        assert theirs.get("other") == "old"
        said = source.run("make-mirror", "--prefix", "a/", "--no-dest-prefix", "--delete-extra", source.endpoints, status=128)
        assert "would delete the source" in said and source.run("ls", "a/").split() == ["a/1", "a/3"]


def test_history_reaches_past_deletions() -> None:
    for kind in ("kvorum", "etcd"):
        with alone(kind) as tool:
            for command in ("put k first", "put other 1", "put k second", "del k", "put k third", "del k", "put other 2"):
                tool.run(*command.split())

            def changes(*flags: str, tool: Tool = tool) -> list[str]:
                return [json.loads(line).get("value", "-") for line in tool.run("history", "k", "-w", "json", *flags).splitlines()]

            assert changes() == ["-", "third", "-", "second", "first"], kind
            assert changes("--limit=2") == ["-", "third"]
            tool.run("compaction", "3", "--physical")
            tool.run("put", "k", "fourth")
            assert changes() == ["fourth", "-", "third", "-", "second", "first"], kind
            assert "no history" in tool.run("history", "never", status=1)


def test_names_are_listed_by_depth() -> None:
    for kind in ("kvorum", "etcd"):
        with alone(kind) as tool:
            keys = ["/registry/pods/a", "a", "a/", "a/b/c", "a/b/d", "a/e", "z", *(f"many/{i:04}" for i in range(3000))]
            tool.run("import", "-", text=json.dumps([{"key": key, "value": ""} for key in keys]))
            assert tool.run("ls").split() == ["/registry/", "a", "a/", "many/", "z"]
            assert tool.run("ls", "a/").split() == ["a/", "a/b/", "a/e"]
            assert tool.run("ls", "a", "--depth", "2").split() == ["a", "a/", "a/b/", "a/e"]
            assert tool.run("ls", "--depth", "0").split() == sorted(keys)


def test_a_key_is_put_for_a_while() -> None:
    with alone() as tool:
        assert tool.run("put", "k", "v", "--ttl", "2m") == "OK\n"
        assert json.loads(tool.run("export"))["ttl"] == 120
        tool.run("put", "k", "v", "--ttl", "2")
        cluster.wait_until(lambda: tool.run("get", "k") == "", "it ends")
        assert "--ttl takes seconds or a duration above 0" in tool.run("put", "k", "v", "--ttl", "0", status=128)
        leases = tool.run("lease", "list")
        tool.run("put", "missing", "--ignore-value", "--ttl", "60", status=1)
        assert tool.run("lease", "list") == leases


def test_members_are_found_by_name(new_cluster) -> None:
    members = new_cluster([])
    for name in ("db1", "left", "right"):
        members.new_member("kvorum", name)
    tool = Tool(members.start().members, members.folder)
    for member in members.members:
        assert f"to {member.id():x}" in tool.run("move-leader", member.name)
    assert 'The members are "' in tool.run("member", "remove", "nobody", status=128)
    gone = members.members[0].id()
    cluster.wait_until(lambda: f"{gone:x} removed" in tool.run("member", "remove", "db1", status=None), "it is removed")


def test_contexts_keep_clusters_apart() -> None:
    with alone() as first, alone("kvorum", "--bcrypt-cost=4") as second:
        for command in ("user add root:secret", "user grant-role root root", "put who second", "auth enable"):
            second.run(*command.split())
        first.run("put", "who", "first")

        def run(*arguments: str, status: int = 0, endpoints: str = "") -> str:
            tool = Tool([], first.folder)
            tool.endpoints = endpoints
            return tool.run(*arguments, status=status, XDG_CONFIG_HOME=first.folder)

        run("context", "set", "one", "--endpoints", first.endpoints)
        run("context", "set", "two", "--endpoints", second.endpoints)
        run("context", "set", "two", "--user", "root:secret")
        run("context", "use", "two")
        assert run("get", "who") == "who\nsecond\n" and run("get", "who", "--context", "one") == "who\nfirst\n"
        assert run("get", "who", endpoints=first.endpoints) == "who\nfirst\n"
        assert run("get", "who", "--context", "two", endpoints=first.endpoints).startswith("who\nsecond\n")
        assert "user name is empty" in run("get", "who", "--endpoints", second.endpoints, status=1), "no password leaves"
        assert "two" in run("context", "list") and "secret" not in run("context", "list")
        assert os.stat(f"{first.folder}/kvorum/contexts/two.yaml").st_mode & 0o077 == 0
        run("context", "delete", "two")
        assert "there is no context two" in run("get", "who", "--context", "two", status=128)
        assert "not a valid context name" in run("context", "use", "../one", status=128)


def test_endpoints_are_taken_as_etcdctl_takes_them() -> None:
    with alone() as tool:
        port = tool.members[0].client_port
        for form in (":{}", '"127.0.0.1:{}"', '"http://localhost:{0}","127.0.0.1:{0}"', "HTTP://127.0.0.1:{}/", "http://:{}",
                     "http://user@127.0.0.1:{}?a=b", " 127.0.0.1:{},"):
            assert tool.run("put", "k", "v", "--endpoints", form.format(port)).startswith("OK"), form


def test_success_means_that_it_was_done() -> None:
    with alone() as tool:
        tool.run("put", "k", "1")
        assert "kvorumutl snapshot restore" in tool.run("snapshot", "restore", "file", "--data-dir", "new", status=1)
        for command in ("member lst", "lease keepalive 1", "--no-such-flag", "member --no-such-flag"):
            assert "unknown" in tool.run(*command.split(), status=1)
        for command in ("history k", "diff --from 1", "doctor", "top --count 1 --interval 1", "ls", "export", "cp k copy",
                        "mv copy moved", "rollback k --to 1", "import -", "edit k", "context list"):
            said = tool.run(*command.split(), "-w", "json", status=None, EDITOR="true", VISUAL="", HOME=tool.folder)
            assert all(json.loads(line) for line in said.splitlines() if "--as-of" not in line), (command, said)
            assert "not supported" in tool.run(*command.split(), "-w", "fields", status=4)
        assert "does not print json" in tool.run("compaction", "2", "-w", "json")
        for command in ("put k", "txn", "import -", "user add u --interactive=false"):
            with open("/dev/zero", "rb") as endless:
                done = subprocess.run([KVORUMCTL, "--endpoints", tool.endpoints, *command.split()], stdin=endless,
                                      capture_output=True, timeout=60, check=False)
            assert done.returncode in (1, 3) and b"Error: " in done.stderr, command
        for command in ("export", "watch k --rev 2", "diff --from 2 --to 3"):
            with open("/dev/full", "wb") as full:
                done = subprocess.run([KVORUMCTL, "--endpoints", tool.endpoints, *command.split()], stdout=full,
                                      stderr=subprocess.PIPE, timeout=60, check=False)
            assert done.returncode == 1 + command.startswith("diff") and b"standard output" in done.stderr, command
        tool.run("user", "add", "root", "--interactive=false", text="correct horse battery\r\n")
        tool.run("auth", "enable")
        tool.run("get", "k", "--user", "root:correct horse battery")


def test_no_name_controls_a_terminal() -> None:
    evil = "x\x1b]0;title\x07\u009b\nfake"
    with cluster.Cluster([], flags=["--bcrypt-cost=4"]) as members:
        members.new_member("kvorum", evil).log_path = members.folder + "/log"
        tool = Tool(members.start().members, members.folder)
        lease = tool.run("lease", "grant", "600").split()[1]
        commands = [["put", evil, evil, "--lease", lease], ["role", "add", evil], ["user", "add", f"{evil}:pw"],
                    ["role", "grant-permission", evil, "read", evil, "--prefix"], ["user", "grant-role", evil, evil],
                    ["role", "get", evil], ["role", "list"], ["user", "get", evil, "--detail"], ["user", "get", evil],
                    ["user", "list"], ["lease", "timetolive", lease, "--keys"], ["member", "list"], ["doctor"], ["ls"],
                    ["top", "--count=1", "--interval=1"], ["get", evil], ["get", evil, "-o", "json"], ["export"],
                    ["history", evil], ["diff", "--from=1"], ["rollback", evil, "--to=1"], ["member", "remove", "none"],
                    ["member", "add", "new", "--learner", "--peer-urls", f"http://127.0.0.1:{cluster.free_port()}"]]
        for command in commands:
            for form in ("simple", "fields", "json", "table", "protobuf"):
                seen = tool.at_terminal(*command, "-w", form, status=None)
                assert not re.search("\x1b]|\x07|\u009b", seen), (command, form, seen)
                assert "\nfake" not in seen, (command, form, seen)
        assert all(len(line) <= 80 for line in tool.at_terminal("endpoint", "status", "-w", "table").split("\n"))
        tool.run("put", "deep", text="[" * 999 + ",".join(["1"] * 9000) + "]" * 999)
        assert len(tool.at_terminal("get", "deep")) < 50 * 20_000


def test_a_lock_passes_signals_on_and_is_given_back() -> None:
    with alone() as tool:
        program = ["sh", "-c", "trap 'echo reloaded' HUP; trap 'exit 7' TERM; echo held; while :; do sleep 0.05; done"]
        with tool.running("lock", "--ttl=600", "job", "--", *program) as holder:
            holder.wait_for("held")
            with tool.running("lock", "--ttl=600", "job", "echo", "ran") as waiter:
                cluster.wait_until(lambda: len(tool.run("ls", "job/").split()) == 2, "it waits")
                waiter.process.terminate()
                assert waiter.wait() == 1 and "ran" not in waiter.output() and len(tool.run("ls", "job/").split()) == 1
            holder.process.send_signal(signal.SIGHUP)
            holder.wait_for("reloaded")
            holder.process.terminate()
            assert holder.wait() == 7 and tool.run("ls", "job/") == ""


def test_a_reload_signal_spares_the_children_of_a_lock_program() -> None:
    program = "trap 'echo reloaded' USR1; (trap 'echo child stopped; exit' TERM; echo held; while :; do sleep 0.05; done) & wait; wait"
    with alone() as tool, tool.running("lock", "job", "--", "sh", "-c", program) as holder:
        holder.wait_for("held")
        holder.process.send_signal(signal.SIGUSR1)
        holder.wait_for("reloaded")
        holder.process.terminate()
        cluster.wait_until(lambda: "child stopped" in holder.output(), "the child has lived until SIGTERM")


def test_a_lost_lock_is_told_at_once() -> None:
    for kind, lose in (("kvorum", lambda key: ["del", key]), ("etcd", lambda key: ["lease", "revoke", key[4:]])):
        with alone(kind) as tool:
            waits = "echo held; until [ -e end ]; do sleep 0.05; done"
            with tool.running("lock", "--ttl=600", "--stop-when-lost=false", "job", "--", "sh", "-c", waits) as holder:
                holder.wait_for("held")
                tool.run(*lose(tool.run("ls", "job/").strip()))
                holder.wait_for("the lock was lost")
                open(f"{tool.folder}/end", "wb").close()
                assert holder.wait() == 1, "although the program has ended well"
            stubborn = """(setsid sh -c 'trap "" TERM; echo $$ > child; echo held; exec sleep 600' &); sleep 600"""
            with tool.running("lock", "--kill-after=200ms", "job", "--", "sh", "-c", stubborn) as holder:
                holder.wait_for("held")
                tool.run(*lose(tool.run("ls", "job/").strip()))
                assert holder.wait() != 0 and "stopping the program" in holder.output()
            state = f"ps -o state= -p $(cat {tool.folder}/child)"
            cluster.wait_until(lambda state=state: subprocess.getoutput(state) in ("", "Z"), "what it started has ended")


def test_a_snapshot_goes_to_standard_output(new_cluster) -> None:
    members = new_cluster(["kvorum"])
    members.start().any_client().put("key", "value")
    tool = Tool(members.members, members.folder)
    save = [KVORUMCTL, "--endpoints", members.endpoints(), "snapshot", "save", "-"]
    piped = subprocess.run(save, capture_output=True, cwd=members.folder, check=True).stdout
    assert hashlib.sha256(piped[:-32]).digest() == piped[-32:] and b"value" in piped
    assert not os.path.exists(os.path.join(members.folder, "-"))
    assert "is a terminal" in tool.at_terminal("snapshot", "save", "-", status=128)
    assert "{" not in tool.at_terminal("snapshot", "save", os.path.join(members.folder, "backup.db"))
    with open("/dev/full", "wb") as full:
        failed = subprocess.run(save, stdout=full, stderr=subprocess.PIPE, text=True, check=False)
    assert failed.returncode != 0 and "write standard output: No space left on device" in failed.stderr, failed.stderr
