"""The time from a snapshot file to the first linearizable read: the restore, and the start of one member."""

import base64
import contextlib
import subprocess
import time
from collections.abc import Iterable
from pathlib import Path

import backups
import kubernetes_corpus
import matrix
from harness import PATIENCE_SECONDS, Server, children_cpu_seconds, fail
from http2_client import Client

import cluster

Figures = dict[str, float]

# Both tools get the same flags. The first set is what Kvorum does by default.
RAISE = ("--bump-revision=1000000000", "--mark-compacted")
KEEP_HISTORY = ("--bump-revision=0",)
LAST_KEY = b"written last"


def write_history(server: Server, records: Iterable[tuple[bytes, bytes]]) -> None:
    """Writes the records in order. A transaction may put a key only once."""
    with contextlib.closing(Client(server.port, 16 << 20)) as client:
        batch: dict[bytes, bytes] = {}
        for key, value in records:
            if key in batch or len(batch) == 20:
                matrix.write(client, batch)
                batch.clear()
            batch[key] = value
        matrix.write(client, batch)


def save(server: Server) -> Path:
    """Takes a snapshot that includes LAST_KEY, and stops the server."""
    write_history(server, [(LAST_KEY, b"yes")])
    path = Path(server.directory, "snapshot")
    backups.save(server, str(path))
    server.stop()
    return path


def await_read(member: Server) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while (response := cluster.ask(member, "/v3/kv/range", {"key": base64.b64encode(LAST_KEY).decode()}, PATIENCE_SECONDS)) is None:
        if member.process.poll() is not None or time.monotonic() > deadline:
            fail(f"{member.kind} did not start after the restore: {member.last_words()}")
        time.sleep(0.002)
    if not response.get("kvs"):
        fail(f"{member.kind} has lost a key in the restore")


def recover(source: Server, snapshot: Path, flags: tuple[str, ...]) -> Figures:
    member = Server(source.kind, source.program, f"{source.directory}/restored{len(flags)}")
    command = [backups.tool(source, "utl"), "snapshot", "restore", str(snapshot), *flags, f"--data-dir={member.directory}/data",
               *member.cluster_flags, f"--initial-advertise-peer-urls={member.peer_url}"]
    subprocess.run(["sync", "--file-system", snapshot], check=True)
    begin, cpu = time.monotonic(), -children_cpu_seconds()
    subprocess.run(command, check=True, capture_output=True)
    cpu += children_cpu_seconds()
    member.launch()
    try:
        await_read(member)
        return {"seconds": time.monotonic() - begin, "CPU seconds": cpu + member.cpu_seconds()}
    finally:
        member.stop()


def kubernetes(server: Server, _: float) -> Figures:
    write_history(server, kubernetes_corpus.read(kubernetes_corpus.corpus()))
    snapshot = save(server)
    figures = recover(server, snapshot, RAISE)
    return figures | {f"{name}, with history": number for name, number in recover(server, snapshot, KEEP_HISTORY).items()}


def small_keys(server: Server, _: float) -> Figures:
    backups.fill(server)
    return recover(server, save(server), RAISE)


MEASUREMENTS = {"recovery of Kubernetes' data": kubernetes, "recovery of 1 M keys": small_keys}
