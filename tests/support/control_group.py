"""Simulated control group limits: a program sees the test's files at /sys/fs/cgroup, and nothing is enforced."""

import pathlib
import shlex
import subprocess

from cluster import skip_unless

UNSHARE = ["unshare", "--map-root-user", "--mount"]


def need_namespaces() -> None:
    skip_unless(subprocess.run([*UNSHARE, "true"], check=False).returncode == 0, "no namespaces")


def limited(folder: str, command: list[str], memory_bytes: int = 1 << 50, cpus: int = 1 << 20) -> str:
    """The path of a script in `folder` that runs `command` with these limits, in both versions of control groups."""
    need_namespaces()
    inner = ("mount -t tmpfs none /sys/fs/cgroup && (cd /sys/fs/cgroup && mkdir memory cpu && "
             f"echo {memory_bytes} | tee memory.max > memory/memory.limit_in_bytes && echo {cpus}000 1000 > cpu.max && "
             f'echo {cpus}000 > cpu/cpu.cfs_quota_us && echo 1000 > cpu/cpu.cfs_period_us) && exec "$@"')
    script = pathlib.Path(folder, "limited")
    script.write_text(f'#!/bin/sh\nexec {shlex.join([*UNSHARE, "sh", "-c", inner, "sh", *command])} "$@"\n')
    script.chmod(0o700)
    return str(script)
