"""Exporting keys to files and importing them again, with kvorumctl."""

import base64
import json
import random
import re
import signal
import subprocess
from pathlib import Path

import pytest
from tool import KVORUMCTL, alone

import cluster

pytestmark = pytest.mark.part("features")


def lines(pairs):
    return "".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in pairs)


def output(tool, *arguments):
    return subprocess.check_output([KVORUMCTL, "--endpoints", tool.endpoints, *arguments])


def stored(tool):
    found = json.loads(output(tool, "get", "", "--prefix", "-w", "json"))
    return [(pair["key"], pair.get("value"), pair.get("lease")) for pair in found.get("kvs", [])]


def test_any_keys_go_to_files_and_back():
    chance = random.Random(1)
    pieces = [bytes([i]) for i in range(256)] + [c.encode() for c in "ä\u0085\u009b\u2028\ufeff\uffff😀"] * 40
    with alone() as there, alone("etcd") as back:
        client = there.members[0].client()
        lease = client.call("lease/grant", {"TTL": 600})["ID"]
        for i in range(300):
            key, value = (base64.b64encode(b"".join(chance.choices(pieces, k=count))).decode() for count in (3, i % 7))
            client.call("kv/put", {"key": key, "value": value, "lease": lease if i % 9 == 0 else 0})
        count = len(stored(there))
        forms = [["export"], ["export", "-o", "yaml"], ["get", "", "--prefix", "-o", "json"],
                 ["get", "", "--prefix", "-w", "json"]]
        for form in forms:
            Path(back.folder, "keys").write_bytes(output(there, *form))
            assert f"would write {count} keys" in back.run("import", "--dry-run", "keys") and not stored(back)
            assert f"wrote {count} keys, 0 are the same" in back.run("import", "keys")
            assert stored(back) == stored(there), form
            assert back.run("import", "keys") == f"wrote 0 keys, {count} are the same\n"
            assert there.run("diff", "--with", back.endpoints) == ""
            back.run("del", "--prefix", "")


def test_nothing_is_written_before_the_file_is_checked():
    with alone() as tool:
        good = lines((f"k/{i}", "x" * 1000) for i in range(6000))  # more than stays in memory
        assert 'line 6001: "value" is missing' in tool.run("import", "-", text=good + '{"key":"b"}', status=3)
        assert "line 6001: this pair has" in tool.run("import", "-", text=good + lines([("big", "x" * 3_000_000)]), status=3)
        assert "Is a directory" in tool.run("import", tool.folder, status=1)
        assert "TMPDIR" in tool.run("import", "-", text=good, status=1, TMPDIR="/nowhere")
        assert not stored(tool)
        assert tool.run("import", "-", text=good) == "wrote 6000 keys, 0 are the same\n"
        assert tool.run("import", "-", text=lines([("k/7", "earlier")]) + good) == "wrote 0 keys, 6000 are the same\n"
        whole = tool.run("get", "k/0", "-w", "json")
        for flags in ("--keys-only -o json", "--keys-only -w json", "--limit=1 -w json"):
            tool.run("import", "-", text=whole + tool.run("get", "--prefix", "k/11", *flags.split()), status=3)


def test_leases_are_carried_or_named():
    with alone() as tool:
        lease = tool.run("lease", "grant", "600").split()[1]
        tool.run("put", "node", "weight=1", "--lease", lease)
        exported, dumped = tool.run("export"), tool.run("get", "node", "-w", "json")
        assert "wrote 1 key" in tool.run("import", "-", text=lines([("node", "weight=1")]))
        tool.run("lease", "revoke", lease)
        assert tool.run("del", "node") == "1\n", "a key without a lease in the file is permanent"
        assert not stored(tool)
        assert "--ignore-leases" in tool.run("import", "-", text=dumped, status=3)
        assert "1 is left out" in tool.run("import", "-", text=tool.run("export", "--rev", "2")) and not stored(tool)
        assert "1 lease was granted" in tool.run("import", "-", text=exported) and tool.run("export") == exported
        tool.run("import", "-", "--ignore-leases", text=dumped)
        assert "lease" not in tool.run("export")
        tool.run("import", "-", text='{"key":"short","value":"","ttl":2}')
        cluster.wait_until(lambda: len(stored(tool)) == 1, "the key with a TTL ends")


def test_counts_are_true_after_an_error_or_an_interrupt():
    def written(said):
        return int(re.search(r"(\d+) (?:key was|keys were) written before the error\.", said)[1])

    with alone("kvorum", "--bcrypt-cost=4") as tool:
        Path(tool.folder, "keys").write_text(lines((f"k/{i:06}", "") for i in range(100_000)), encoding="utf-8")
        with tool.running("import", "keys", "--max-txn-ops=1") as importing:
            cluster.wait_until(lambda: stored(tool), "it writes")
            importing.process.send_signal(signal.SIGINT)
            assert importing.wait() == 5 and written(importing.output()) == len(stored(tool)) < 100_000
        for command in ("del --prefix k/", "role add r", "role grant-permission r readwrite k/000000 k/000300", "user add u:pw",
                        "user grant-role u r", "user add root:pw", "auth enable"):
            tool.run(*command.split())
        assert written(tool.run("import", "keys", "--user=u:pw", status=1)) == 256
        assert len(tool.run("ls", "k/", "--user=root:pw").split()) == 256


@pytest.mark.busy
def test_memory_does_not_grow_with_the_values():
    def peak(*arguments):
        # A direct child would inherit this process's peak memory usage.
        done = subprocess.run(["/usr/bin/time", "-f", "%M", KVORUMCTL, "--endpoints", tool.endpoints, "--command-timeout=60s", *arguments],
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, cwd=tool.folder, check=False)
        assert done.returncode in (0, 1) and "Error" not in done.stderr, done.stderr
        return int(done.stderr.split()[-1]) << 10

    with alone("kvorum", "--unsafe-no-fsync") as tool:
        # Small values first, so that the pages have grown when the large ones come.
        tool.run("import", "-", text=lines([*((f"a/{i}", "") for i in range(3000)),
                                            *((f"b/{i}", "x" * 1_000_000) for i in range(150))]))
        Path(tool.folder, "keys").write_bytes(output(tool, "export", "-o", "yaml"))
        Path(tool.folder, "small").write_text(lines((f"b/{i}", "") for i in range(150)), encoding="utf-8")
        revision = str(tool.members[0].client().revision())
        for i in range(150):
            tool.members[0].client().put("c", str(i % 10) * 1_000_000)
        for command in (["get", "--prefix", "b/", "-o", "tree"], ["history", "--limit=0", "c"]):
            assert peak(*command) < 100 << 20, command
        for command in (["export"], ["diff", "--from", revision], ["rollback", "", "--to", revision], ["import", "keys"],
                        ["import", "small"]):
            assert peak(*command) < 100 << 20, command
