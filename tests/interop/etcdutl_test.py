"""kvorumutl accepts etcdutl's arguments, and prints the same output."""

import shutil
import subprocess
from pathlib import Path

import etcd_release
import pytest
from tool import Process, alone

import cluster

pytestmark = [pytest.mark.etcd("3.7"), pytest.mark.needs("etcdutl_3.7")]

KVORUMUTL = Path(cluster.KVORUM).parent / "kvorumutl"


def run(program, *arguments):
    done = subprocess.run([program, *arguments], capture_output=True, text=True, check=False)
    return done.returncode, done.stdout


def test_hashes_are_etcdutls():
    etcdutl = etcd_release.program("3.7", "etcdutl")
    for kind in ("kvorum", "etcd"):
        with alone(kind) as tool:
            for command in ("put a 1", "put b 2", "del a", "put b 3", "compaction 4 --physical", "put c 4"):
                tool.run(*command.split())
                if command in ("put b 2", "put c 4"):
                    tool.run("snapshot", "save", "db")
                    for flags in ([], ["--rev=5"], ["--rev=2"], ["-w", "json"], ["-w", "fields"], ["-w", "table", "--timeout=1s"]):
                        copy = shutil.copy(f"{tool.folder}/db", f"{tool.folder}/copy")  # etcdutl modifies the file
                        assert run(KVORUMUTL, *flags, "hashkv", copy) == run(etcdutl, *flags, "hashkv", copy), (kind, command, flags)
            assert run(KVORUMUTL, "--data-dir", f"{tool.folder}/new", "snapshot", "restore", f"{tool.folder}/db")[0] == 0
            assert Path(tool.folder, "new/member").exists()
    for words in (["snapshot", "restor"], ["--no-such-flag"], ["hashkv", "missing"], ["defrag", "--data-dir=missing"]):
        assert run(KVORUMUTL, *words)[0] == 1, words


def test_a_stopped_member_is_defragmented():
    for kind, database in (("kvorum", "backend/data.mdb"), ("etcd", "snap/db")):
        with alone(kind) as tool:
            member = tool.members[0]
            for _ in range(30):
                revision = member.client().put("k", cluster.noise(500_000))
            tool.run("compaction", str(revision), "--physical")
            words = ["defrag", "--data-dir", member.directory]
            assert run(KVORUMUTL, *words, "--timeout=200ms")[0] == 1, "it runs"
            before = tool.run("endpoint", "hashkv")
            with Process([str(KVORUMUTL), *words, "--timeout=0"], tool.folder) as waiting:
                member.terminate()
                assert waiting.wait() == 0, waiting.output()
            assert Path(member.directory, "member", database).stat().st_blocks * 512 < 5_000_000
            member.start()
            cluster.wait_until(member.serves, "it serves")
            assert tool.run("endpoint", "hashkv") == before
