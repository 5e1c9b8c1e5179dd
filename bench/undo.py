"""Measures `kvorumctl changes` and `rollback` of a deleted namespace, from an archive of two sizes.

usage: python3 bench/undo.py [KEYS...]
"""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

from harness import BIN, Server, fail, kvorum_bench

VALUE_BYTES = 2048
WRITES_PER_KEY = 10
OBJECTS = 1000


def command(server: Server, *words: str) -> list[str]:
    return [f"{BIN}/kvorumctl", f"--endpoints={server.target}", "--command-timeout=5m", *words]


def kvorumctl(server: Server, *words: str, text: str = "") -> str:
    return subprocess.run(command(server, *words), input=text, capture_output=True, text=True, check=True).stdout


def compact(server: Server) -> int:
    revision = int(json.loads(kvorumctl(server, "put", "compact_rev_key", "", "-w", "json"))["header"]["revision"])
    kvorumctl(server, "compaction", "--physical", str(revision))
    return revision


def measure(server: Server, expected: str, *words: str) -> str:
    """Memory is anonymous resident memory, sampled every 20 ms."""
    with tempfile.TemporaryFile("w+") as output:
        begin, before, peak_kib = time.monotonic(), os.times(), 0
        with subprocess.Popen(command(server, *words), stdout=output, stderr=output) as process:
            while process.poll() is None:
                found = re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="ascii"))
                peak_kib = max(peak_kib, int(found[1]) if found else 0)
                time.sleep(0.02)
        seconds, after = time.monotonic() - begin, os.times()
        output.seek(0)
        if expected not in (text := output.read()):
            fail(f"{words[0]} has not printed {expected!r}: {text[-1000:]}")
    cpu = after.children_user + after.children_system - before.children_user - before.children_system
    return f"{words[0]}: {seconds:.1f} s, {cpu:.1f} s of CPU time, {peak_kib / 1024:.0f} MiB"


def run(keys: int, folder: str) -> None:
    server = Server("kvorum", f"{BIN}/kvorum", folder)
    server.kvorum_flags += [f"--archive={folder}/archive", "--unsafe-no-fsync"]
    server.start()
    try:
        names = ["namespaces/shop", *(f"secrets/shop/{number}" for number in range(OBJECTS))]
        objects = [{"key": f"/registry/{name}", "value": json.dumps({"metadata": {"uid": name}, "data": "x" * VALUE_BYTES})} for name in names]
        kvorumctl(server, "import", "-", text="\n".join(map(json.dumps, objects)))
        for _ in range(WRITES_PER_KEY):
            kvorum_bench(server, "fill", keys=keys, value_bytes=VALUE_BYTES, connections=4, streams=32)
            intact = compact(server)
        kvorumctl(server, "del", "--prefix", "/registry/")
        compact(server)
        archive_bytes = sum(path.stat().st_size for path in pathlib.Path(folder, "archive").rglob("*") if path.is_file())
        print(f"{keys} keys, {WRITES_PER_KEY * keys} writes, an archive of {archive_bytes / 1e6:.0f} MB",
              measure(server, f"{len(names)} keys", "changes", "/registry/", "--since=1d", "--deleted"),
              measure(server, f"{len(names)} keys were", "rollback", "--kubernetes-namespace=shop", f"--to={intact}", "--yes"),
              f"the member afterwards: {server.memory_bytes() >> 20} MiB", sep="\n  ", flush=True)
    finally:
        server.stop()


if __name__ == "__main__":
    for size in map(int, sys.argv[1:] or ("10000", "100000")):
        with tempfile.TemporaryDirectory() as name:
            run(size, name)
