"""Go programs that use etcd's own client, built from source.

Each is built once and kept under $XDG_CACHE_HOME/kvorum (or ~/.cache/kvorum); that needs Go and the module proxy.
"""

import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess

from etcd_release import NEWEST, RELEASES

PACKAGE = "go.etcd.io/etcd/client/v3"
# etcd 3.4 has no tags that Go accepts. This commit is 3.4.13, which needs a gRPC library of its time.
MODULES_OF_3_4 = ["go.etcd.io/etcd@v0.5.0-alpha.5.0.20200910180754-dd1b699fc489", "google.golang.org/grpc@v1.26.0"]


def built(source: str, *more_sources: str, release: str = NEWEST, modules: list[str] | None = None) -> str:
    """The program built from these files, with the client of that release, or else with `modules`.
    Errors: RuntimeError if the build fails."""
    modules = modules or (MODULES_OF_3_4 if release == "3.4" else [f"{PACKAGE}@{RELEASES[release]}"])
    files = {"main.go": pathlib.Path(source).read_bytes()} | {path.name: path.read_bytes() for path in map(pathlib.Path, more_sources)}
    if release == "3.4":
        files = {name: content.replace(PACKAGE.encode(), b"go.etcd.io/etcd/clientv3") for name, content in files.items()}
    text = b"".join(files.values())
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "kvorum"
    folder = cache / f"go-{pathlib.Path(source).stem}-{hashlib.sha256(text + modules[0].encode()).hexdigest()[:12]}"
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
        for command in (["get", *modules], ["mod", "tidy"], ["build", "-o", "program.part", "."]):
            done = subprocess.run([go, *command], cwd=folder, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                raise RuntimeError(f"go {' '.join(command)}: {done.stderr.strip()[-2000:]}")
        (folder / "program.part").rename(program)
    return str(program)
