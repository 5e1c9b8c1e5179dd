"""The build for arm64, under qemu-user. `scripts/test --all arm64` builds what these tests need, and runs them."""

import concurrent.futures
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import lists
import pytest
from bucket import Bucket
from containers import Image, run
from tool import Tool

import cluster

pytestmark = [pytest.mark.part("arm64"), pytest.mark.busy, pytest.mark.time_limit(7200)]

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build/arm64"
SHIM = BUILD / "growing_maps.so"
SEEDS = range(1, 11)
WITH_MANY_DESCRIPTORS = """import os, resource, sys
resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
for number in range(3, 1100):
    os.dup2(1, number)
os.execvp(sys.argv[1], sys.argv[1:])"""


@pytest.fixture(scope="module")
def qemu():
    """The command that runs an arm64 program."""
    sysroot = json.loads((BUILD / "package/facts.json").read_text(encoding="utf-8"))["sysroot"]
    run("aarch64-linux-gnu-gcc", f"--sysroot={sysroot}", "-shared", "-fPIC", Path(__file__).with_name("growing_maps.c"), "-o", SHIM)
    return ["qemu-aarch64", "-L", sysroot, "-E", f"LD_PRELOAD={SHIM}"]


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as threads:
        return list(threads.map(function, items))


def test_unit_tests_pass(qemu):
    """Runs the unit tests of the folders below src/."""
    left_out = ":".join(lists.read(ROOT / "tests/suite/not_in_emulator.txt"))

    def failures(program):
        done = subprocess.run([*qemu, program, "--gtest_brief=1", f"--gtest_filter=-{left_out}"], capture_output=True, text=True,
                              errors="replace", check=False, timeout=4800, env=dict(os.environ, RC_PARAMS="seed=2379 max_success=20"))
        print(program.name, *re.findall(r"\[  PASSED  \].*", done.stdout), flush=True)
        return "" if done.returncode == 0 else f"{program.name}:\n{done.stdout[-4000:]}{done.stderr[-1000:]}\n"

    names = {name + "_test" for path in ROOT.glob("src/**/CMakeLists.txt") for name in re.findall(r"kvorum_library\((\w+)", path.read_text())}
    programs = [path for path in sorted(BUILD.glob("bin/*_test")) if path.name in names]
    failed = "".join(in_parallel(failures, programs))
    assert programs and not failed, failed


def test_seeds_have_the_same_traces(qemu):
    def trace_of(*program):
        done = subprocess.run(program, capture_output=True, text=True, check=True, timeout=1200)
        return re.findall(r"trace \w+", done.stdout)[-1]

    def trace(seed):
        here = trace_of(Path(cluster.KVORUM).with_name("kvorum-sim"), "--seed", str(seed))
        return here == trace_of(*qemu, BUILD / "bin/kvorum-sim", "--seed", str(seed))

    same = in_parallel(trace, SEEDS)
    assert all(same), dict(zip(SEEDS, same, strict=True))


def emulated(qemu, folder, page_bytes):
    path = Path(folder, f"kvorum-{page_bytes}")
    path.write_text(f'#!/bin/sh\nexec {" ".join(qemu)} -p {page_bytes} {BUILD}/bin/kvorum "$@"\n', encoding="utf-8")
    path.chmod(0o755)
    return str(path)


def test_a_cluster_has_both_and_its_directories_move(qemu):
    with cluster.Cluster(["kvorum"] * 3, ["--snapshot-count=20", "--snapshot-catchup-entries=5"]) as members:
        programs = [cluster.KVORUM, emulated(qemu, members.folder, 16384), emulated(qemu, members.folder, 65536)]
        tool, values = Tool(members.members, members.folder), {}
        for member, program in zip(members.members, programs, strict=True):
            member.program = program
        members.start()
        for turn in range(1, 4):
            for i, member in enumerate(members.members):
                member.terminate()
                other = members.members[i - 1].client()
                members.leader()
                for size in range(40):
                    values[f"k/{turn}/{i}/{size}"] = "é<" * size**2 * 5
                    other.put(f"k/{turn}/{i}/{size}", "é<" * size**2 * 5)
                member.program = programs[(i + turn) % 3]
                member.start(members.initial_cluster())
                members.wait_ready()
            # The emulator stops all threads while mapping a database.
            tool.run("defrag", "--command-timeout=60s", "--keepalive-timeout=60s")
            assert all(member.client().prefix("k/") == values for member in members.members)
        assert len({one["HashKV"]["hash"] for one in json.loads(tool.run("endpoint", "hashkv", "-w", "json"))}) == 1
        assert not any(re.search(r"damaged|\bcorrupt\b(?!-)", member.log()) for member in members.members)


def test_the_static_programs_verify_an_archive_of_amd64(new_cluster):
    """Their libcurl and their checksums come from a separate build. The bucket's socket gets a descriptor that select() cannot watch."""
    bucket = Bucket()
    members = new_cluster(["kvorum"], flags=["--archive=s3://b/a"])
    members.members[0].environment = bucket.variables()
    values = {f"k/{size}": cluster.noise(size**2) for size in range(1, 60)}
    client = members.start().any_client()
    revision = max(client.put(key, value) for key, value in values.items())
    cluster.wait_until(lambda: any(f"-{revision:016x}-" in name for name in bucket.objects.copy()), "the writes are archived")
    output = run(sys.executable, "-c", WITH_MANY_DESCRIPTORS, "env", *(f"{name}={value}" for name, value in bucket.variables().items()),
                 "qemu-aarch64", BUILD / "static/kvorumutl", "verify", "s3://b/a")
    assert str(revision) in output, output
    bucket.close()


def test_the_files_of_a_release_are_for_it():
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        run(ROOT / "scripts/release", "--as-built", "--arch", "arm64", "--output", folder / "files")
        fields = run("dpkg-deb", "--field", *folder.glob("files/kvorum_*_arm64.deb"))
        assert "Architecture: arm64" in fields and re.search("Depends: .*libjemalloc2.*liblmdb0", fields), fields
        for path in folder.glob("files/*-arm64.image.tar"):
            image = Image.load(path, folder)
            assert "linux/arm64" in run("qemu-aarch64", image.root / "usr/bin/kvorum", "--version")
        for tarball, program in (("kvorum", "bin/kvorumctl"), ("etcd", "etcdctl")):
            run("tar", "-C", folder, "--strip-components=1", "-xf", *folder.glob(f"files/{tarball}-*-arm64.tar.gz"))
            assert "API version" in run("qemu-aarch64", folder / program, "version")
