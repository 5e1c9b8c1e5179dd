"""Compression does not change what compaction, defragmentation, a restore or one bad page mean. KVORUM_TEST_SEED chooses the run."""

import contextlib
import ctypes
import os
import random
import re
import shutil
import struct
import subprocess
import threading
from pathlib import Path

import etcd_release
import pytest
from calls import call, metric
from compressible import KVORUMUTL, exported
from storage import file_of
from tool import Tool

import cluster
from cluster import text64, wait_until

pytestmark = [pytest.mark.part("sweeps"), pytest.mark.registered_in_cmake]

SEED = int(os.environ.get("KVORUM_TEST_SEED", "1"))
PAGE = 4096
SECRET = re.compile(rb"PASSWORD-[0-9a-f]{16}")
DICTIONARY_MAGIC, FRAME_MAGIC = b"\x37\xa4\x30\xec", b"\x28\xb5\x2f\xfd"
PAGE_HEADER = 16
LEAF_FLAG = 2
# The sizes of two databases with the same content differ by the tables' roots and by the chance of sampling.
SLACK = 300_000


def dictionaries_in(content):
    """The offset and the size of each dictionary, found through the nodes of LMDB's table of tables."""
    # The unused end of a value's page can hold a partly overwritten copy of a node.
    leaves = b"".join(content[at:at + PAGE] for at in range(0, len(content), PAGE)
                      if struct.unpack_from("<Q2xH", content, at) == (at // PAGE, LEAF_FLAG))
    nodes = re.findall(rb"(....)\x01\x00\x0d\x00dictionary/\d\d(.{8})", leaves, re.DOTALL)
    places = {(struct.unpack("<Q", page)[0] * PAGE + PAGE_HEADER, struct.unpack("<I", size)[0] - 4) for size, page in nodes}
    return sorted(place for place in places if content.startswith(DICTIONARY_MAGIC, place[0]))


def recoverable_secrets(content):
    """Searches the raw bytes, and each Zstandard frame with each dictionary, including free pages."""
    zstd, pointer, size = ctypes.CDLL("libzstd.so.1"), ctypes.c_void_p, ctypes.c_size_t
    zstd.ZSTD_createDCtx.restype = pointer
    zstd.ZSTD_decompress_usingDict.argtypes = [pointer] + [pointer, size] * 3
    context, plain = zstd.ZSTD_createDCtx(), ctypes.create_string_buffer(1 << 16)
    dictionaries = [b"", *(content[at:at + length] for at, length in dictionaries_in(content))]
    found = set(SECRET.findall(content))
    for match in re.finditer(re.escape(FRAME_MAGIC), content):
        frame = content[match.start():match.start() + len(plain)]
        frame = frame[:max(zstd.ZSTD_findFrameCompressedSize(frame, size(len(frame))), 0)]
        for dictionary in dictionaries:
            length = zstd.ZSTD_decompress_usingDict(context, plain, len(plain), frame, len(frame), dictionary, len(dictionary))
            found.update(SECRET.findall(plain[:max(length, 0)]))
    return found


class Run:
    def __init__(self, members):
        self.members, self.chance = members, random.Random(SEED)
        self.tool = Tool(members.members[:1], members.folder)
        self.keys = {}
        self.secrets = set()  # all that were ever written

    def value(self, workload, secret=""):
        """Resembles the other values of its workload, and nothing else."""
        names = random.Random(f"{SEED}/{workload}")
        parts = [names.randbytes(130).hex() for _ in range(names.randrange(4, 24))]
        return secret + "".join(f"{part}{self.chance.getrandbits(64):x}\n" for part in parts)

    def write(self, workloads):
        names = self.chance.choice((200, 2000))
        for _ in range(self.chance.randrange(15, 30)):
            workload, batch = self.chance.choice(workloads), {}
            for name in self.chance.sample(range(names), 50):
                secret = f"PASSWORD-{self.chance.getrandbits(64):016x}"
                self.secrets.add(secret.encode())
                batch[f"{workload}/{name}"] = self.value(workload, secret)
            puts = [{"request_put": {"key": text64(key), "value": text64(value)}} for key, value in batch.items()]
            call(self.members.members[workload % 2], "kv/txn", {"success": puts})
            self.keys |= batch

    def delete(self, prefix):
        self.tool.run("del", "--prefix", prefix, *cluster.LONG_TIMEOUTS)
        self.keys = {key: value for key, value in self.keys.items() if not key.startswith(prefix)}

    @contextlib.contextmanager
    def steady_writes(self, workload):
        self.keys["steady"] = value = self.value(workload)
        stop = threading.Event()

        def write_everywhere():
            for member in self.members.members:
                member.client().put("steady", value, cluster.PATIENCE)

        def repeat():
            while not stop.wait(0.2):
                write_everywhere()

        thread = threading.Thread(target=repeat)
        thread.start()
        try:
            yield write_everywhere
        finally:
            stop.set()
            thread.join()

    def purge(self, workload):
        with self.steady_writes(workload) as write_everywhere:
            call(self.members.members[0], "kv/compaction", {"revision": self.members.any_client().revision()})
            for member in self.chance.sample(self.members.members, 3):
                before = stored_size(member)
                call(member, "maintenance/defragment")
                assert stored_size(member) < before + SLACK, f"{member.name} has grown from {before} to {stored_size(member)} bytes"
                write_everywhere()
        live = set(SECRET.findall("".join(self.keys.values()).encode()))
        for member in self.members.members:
            stored_size(member)
            assert recoverable_secrets(file_of(member, "backend/data.mdb").read_bytes()) & self.secrets == live, member.name

    def check_restores(self):
        folder, source = self.members.folder, self.members.members[0]
        self.tool.run("settings", "set", "auto-compaction-retention", "100h", *cluster.LONG_TIMEOUTS)
        self.tool.run("snapshot", "save", "backup.db", *cluster.LONG_TIMEOUTS)
        quota, applied = stored_size(source) + SLACK, int(source.status()["raftAppliedIndex"])
        wait_until(lambda: metric(self.members.leader(), "kvorum_archive_position") >= applied, "the archive is complete")
        for member in self.members.members:
            member.terminate()
        damaged = shutil.copytree(source.directory, f"{folder}/damaged-copy")
        self.lose_dictionary_page(Path(damaged, "member/backend/data.mdb"))
        routes = {"kvorumutl": [KVORUMUTL, "snapshot", "restore", "backup.db"],
                  "etcdutl": [etcd_release.program("3.7", "etcdutl"), "snapshot", "restore", "backup.db"],
                  "archive": [KVORUMUTL, "restore", "archive"],
                  "directory": [KVORUMUTL, "restore", source.directory],
                  "salvage": [KVORUMUTL, "salvage", damaged],
                  "startup": None}
        results = {name: self.restore(command, quota) for name, command in routes.items()}
        print(quota, results)
        sizes = [size for size, _ in results.values()]
        assert max(sizes) < min(quota, 1.2 * min(sizes) + SLACK)
        assert all(settings == results["kvorumutl"][1] for _, settings in results.values())

    def lose_dictionary_page(self, file):
        content = bytearray(file.read_bytes())
        for at, length in dictionaries_in(bytes(content)):
            page = (at + self.chance.randrange(length)) // PAGE * PAGE
            content[page:page + PAGE] = self.chance.randbytes(PAGE)
        assert content != file.read_bytes(), "there is no dictionary"
        file.write_bytes(content)

    def restore(self, command, quota):
        """The size and the settings of the restored member."""
        with cluster.Cluster(["kvorum"], [f"--quota-backend-bytes={quota}", "--auto-maintenance=false", "--unsafe-no-fsync"]) as members:
            (member,) = members.members
            if command:
                subprocess.run([*command, "--name", member.name, "--data-dir", member.directory, "--initial-cluster", members.initial_cluster(),
                                "--initial-advertise-peer-urls", member.peer_url], cwd=self.members.folder, check=True, capture_output=True)
            member.start(found_by=None if command else ["--join", member.peer_url, f"--restore-from={self.members.folder}/backup.db"])
            members.wait_ready()
            member.client().put("steady", self.keys["steady"], cluster.PATIENCE)
            size = int(member.status()["dbSize"])
            shown = Tool([member], members.folder).run("settings", *cluster.LONG_TIMEOUTS).splitlines()
            member.terminate()
            assert exported(member.directory) == self.keys, command
            assert not [file for file in Path(member.directory).glob("member/snap/db*") if file.stat().st_size], "a plain copy is left"
            return size, [line.split()[:2] for line in shown if line.startswith(("compression", "auto-compaction"))]


def stored_size(member):
    """Until a commit, which a snapshot waits for, values count with their plain size."""
    member.client().revision(cluster.PATIENCE)
    with contextlib.closing(member.client().connect(cluster.PATIENCE)) as connection:
        connection.request("POST", "/v3/maintenance/snapshot", "{}")
        assert connection.getresponse().readline()
    return int(member.status()["dbSize"])


def test_changing_workloads_keep_the_operators_expectations(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync", *cluster.STABLE_LEADER])
    run = Run(members.start(extra=[f"--archive={members.folder}/archive"]))
    for workload in range(1, 5):
        run.write([workload, run.chance.randint(1, workload)])
        run.delete(f"{run.chance.randint(1, workload)}/{run.chance.choice(('1', '2', '' if workload < 4 else '3'))}")
        if workload == 3 or run.chance.random() < 0.4:
            run.purge(workload)
    run.check_restores()


def test_a_defragmented_follower_stays_small_after_a_snapshot(new_cluster):
    members = new_cluster(["kvorum"] * 3, ["--unsafe-no-fsync", "--snapshot-count=20", "--snapshot-catchup-entries=5", *cluster.STABLE_LEADER])
    run = Run(members.start())
    leader, follower = members.leader(), members.followers()[0]
    for workload in range(4):
        run.write([workload])
    for member in (leader, follower):
        call(member, "kv/compaction", {"revision": member.client().put("k", "v", cluster.PATIENCE)})
        call(member, "maintenance/defragment")
    before = stored_size(follower)
    follower.terminate()
    for _ in range(200):
        leader.client().put("k", "v", cluster.PATIENCE)
    follower.start()
    wait_until(lambda: "replaced the database" in follower.log(), "the follower has a snapshot")
    members.wait_ready()
    assert stored_size(follower) < 1.25 * before + SLACK, (before, stored_size(follower))
