"""Go programs that use etcd's own client, built from source.

Each is built once and kept under $XDG_CACHE_HOME/kvorum (or ~/.cache/kvorum); that needs Go and the module proxy.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess

CLIENT = "go.etcd.io/etcd/client/v3@v3.7.3"


def built(source: str, *more_sources: str) -> str:
    """The program built from these files. Errors: RuntimeError if the build fails."""
    files = {"main.go": pathlib.Path(source).read_bytes()} | {path.name: path.read_bytes() for path in map(pathlib.Path, more_sources)}
    text = b"".join(files.values())
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "kvorum"
    folder = cache / f"go-{pathlib.Path(source).stem}-{hashlib.sha256(text + CLIENT.encode()).hexdigest()[:12]}"
    program = folder / "program"
    if program.exists():
        return str(program)
    go = shutil.which("go") or shutil.which("/usr/local/go/bin/go")
    if not go:
        raise RuntimeError("there is no Go")
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if program.exists():
            return str(program)
        for name, content in files.items():
            (folder / name).write_bytes(content)
        (folder / "go.mod").write_text("module kvorum.client\n", encoding="utf-8")
        for command in (["get", CLIENT], ["mod", "tidy"], ["build", "-o", "program.part", "."]):
            done = subprocess.run([go, *command], cwd=folder, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                raise RuntimeError(f"go {' '.join(command)}: {done.stderr.strip()[-2000:]}")
        (folder / "program.part").rename(program)
    return str(program)
