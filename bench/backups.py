"""The backup and restore measurements of scripts/bench."""

import contextlib
import os
import shutil
import subprocess
import time
from typing import Any

import etcd_release
from harness import BIN, Server, fail, kvorum_bench

KEYS = 1_000_000
Figures = dict[str, float]


def tool(server: Server, name: str) -> str:
    """The server's own tool: kvorumctl for etcdctl, kvorumutl for etcdutl."""
    if server.kind == "kvorum":
        return os.path.join(BIN, f"kvorum{name}")
    program: str = etcd_release.program(etcd_release.NEWEST, f"etcd{name}")
    return program


def save(server: Server, path: str) -> None:
    command = [tool(server, "ctl"), f"--endpoints={server.target}", "--command-timeout=120s", "snapshot", "save", path]
    subprocess.run(command, check=True, capture_output=True)


def fill(server: Server, keys: int = KEYS) -> None:
    kvorum_bench(server, "fill", keys=keys, key_bytes=32, value_bytes=256, connections=16, streams=32)


def drop_page_cache() -> None:
    """Drops the page cache, if run as root, so that later reads come from the disk."""
    os.sync()
    with contextlib.suppress(OSError), open("/proc/sys/vm/drop_caches", "w", encoding="ascii") as caches:
        caches.write("3")


def restore(server: Server, arguments: list[str]) -> Figures:
    """Times a restore, and compares the time with that of copying the restored directory on the same disk."""
    directory = os.path.join(server.directory, "restored")
    command = [tool(server, "utl"), *arguments, "--bump-revision=0", f"--data-dir={directory}"]
    drop_page_cache()
    begin = time.monotonic()
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    took = time.monotonic() - begin
    if done.returncode != 0:
        fail(f"{server.kind}: {' '.join(arguments)}: {done.stderr}")
    drop_page_cache()
    begin = time.monotonic()
    shutil.copytree(directory, f"{directory}.copy")
    os.sync()
    return {"seconds": took, "share of a copy's speed": (time.monotonic() - begin) / took}


def snapshot(server: Server, _: float) -> Figures:
    fill(server)
    tool(server, "ctl")  # may have to be built
    begin = time.monotonic()
    save(server, os.path.join(server.directory, "snapshot"))
    return {"seconds": time.monotonic() - begin}


def snapshot_restored(server: Server, _: float) -> Figures:
    fill(server)
    path = os.path.join(server.directory, "snapshot")
    save(server, path)
    return restore(server, ["snapshot", "restore", path])


def archive_restored(server: Server, _: float) -> Figures:
    """etcd has no archive, so etcd restores a snapshot instead."""
    if server.kind == "etcd":
        return snapshot_restored(server, _)
    archive = f"{server.directory}/archive"
    server.stop()
    server.cluster_flags.append(f"--archive={archive}")
    server.start()
    fill(server)
    server.stop()
    return restore(server, ["restore", archive])


def put_while_backed_up(server: Server, seconds: float) -> Figures:
    """Kvorum archives every change. etcd saves snapshots back to back."""
    fill(server, keys=100_000)
    load: dict[str, Any] = {"workload": "put", "connections": 16, "streams": 8, "keys": 100_000}
    usual = kvorum_bench(server, "run", **load, seconds=seconds)["per_second"]
    if server.kind == "kvorum":
        server.stop()
        server.cluster_flags.append(f"--archive={server.directory}/archive")
        server.start()
        kvorum_bench(server, "run", **load, seconds=seconds)  # the first base backup, which is made once a day
        return {"share of usual rate": kvorum_bench(server, "run", **load, seconds=seconds)["per_second"] / usual}
    path = os.path.join(server.directory, "snapshot")
    command = [tool(server, "ctl"), f"--endpoints={server.target}", "snapshot", "save", path]
    snapshots = subprocess.Popen(["sh", "-c", 'while "$@"; do :; done', "sh", *command],
                                 stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
    rate = kvorum_bench(server, "run", **load, seconds=seconds)["per_second"]
    os.killpg(snapshots.pid, 9)
    snapshots.wait()
    return {"share of usual rate": rate / usual}


MEASUREMENTS = {
    "snapshot of 1 M keys, saved": snapshot,
    "snapshot of 1 M keys, restored": snapshot_restored,
    "archive of 1 M keys, restored": archive_restored,
    "put, 16 × 8, while backups are made": put_while_backed_up,
}
