"""The kernel enforces the limits that other tests rely on, with this machine's version of control groups."""

import re
import signal
import subprocess
import sys

import cgroups
import pytest
import rerun

import cluster

pytestmark = pytest.mark.part("overload")


def allocate(group, mebibytes):
    return subprocess.run([sys.executable, "-c", f"b'x' * ({mebibytes} << 20)"], preexec_fn=group.enter, check=False).returncode


def test_memory_is_limited():
    with cgroups.temporary("memory") as group:
        group.limit_memory(64 << 20)
        assert (allocate(group, 8), allocate(group, 128)) == (0, -signal.SIGKILL)


def test_cpu_time_is_limited():
    with cgroups.temporary("cpu") as group, subprocess.Popen([*group.launcher(), "sh", "-c", "while :; do :; done"]) as busy:
        try:
            group.limit_cpus(0.05)
            cluster.wait_until(lambda: re.search("nr_throttled [1-9]", group.file("cpu.stat").read_text()), "the loop is throttled")
        finally:
            busy.kill()


def test_a_node_can_limit_its_own_processes():
    with cgroups.temporary("nodes") as nodes:
        node = cgroups.Group(f"{nodes.name}/node")
        command = rerun.pytest_command(f"{__file__}::test_memory_is_limited", f"{__file__}::test_cpu_time_is_limited")
        subprocess.run([*node.container_launcher(), *command], check=True)
    assert not any(folder.exists() for folder in nodes.folders.values())
