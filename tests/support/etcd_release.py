"""A release of etcd, or of one of its tools, as a program, built from its Go modules. usage: etcd_release.py MINOR [TOOL]

Prints where the program is. It is built once and kept under $XDG_CACHE_HOME/kvorum (or ~/.cache/kvorum); building
needs Go and its module proxy, and takes a minute or two.
"""

import fcntl
import os
import shutil
import subprocess
import sys

PACKAGES = {"etcd": "go.etcd.io/etcd/server/v3", "etcdctl": "go.etcd.io/etcd/etcdctl/v3",
            "etcdutl": "go.etcd.io/etcd/etcdutl/v3", "benchmark": "go.etcd.io/etcd/v3/tools/benchmark"}
RELEASES = {"3.5": "v3.5.37", "3.6": "v3.6.18", "3.7": "v3.7.5", "3.8": "v3.8.0-alpha.0"}
NEWEST = "3.7"
# The preview's own versions of these libraries do not compile together with Go 1.27.
NEWER_MODULES = {"3.8": ("google.golang.org/grpc@v1.83.2", "golang.org/x/net@v0.61.0")}


def go_program() -> str | None:
    return shutil.which("go") or shutil.which("/usr/local/go/bin/go")


def program(minor: str, name: str = "etcd") -> str:
    """The program's path. Errors: RuntimeError where it can't be built."""
    # The preview asks for an earlier release of the module that has its version.
    return go_built(name, PACKAGES[name], RELEASES[minor], f"go.etcd.io/etcd/api/v3@{RELEASES[minor]}", *NEWER_MODULES.get(minor, ()))


def go_built(name: str, package: str, release: str, *modules: str) -> str:
    """The same for any program of a Go module. `modules`: libraries with their versions, as MODULE@VERSION."""
    cache = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    folder = os.path.join(cache, "kvorum", f"{name}-{release}")
    path = os.path.join(folder, name)
    if os.path.exists(path):
        return path
    go = go_program()
    if not go:
        raise RuntimeError(f"{name} {release} is not there, nor Go to build it with")
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "lock"), "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if os.path.exists(path):
            return path
        with open(os.path.join(folder, "go.mod"), "w", encoding="utf-8") as file:
            file.write("module kvorum.etcd\n")
        for command in (["get", f"{package}@{release}", *modules],
                        ["build", "-buildvcs=false", "-o", path + ".part", package]):
            done = subprocess.run([go, *command], cwd=folder, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                raise RuntimeError(f"go {' '.join(command)}: {done.stderr.strip()[-2000:]}")
        os.rename(path + ".part", path)
    return path


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3) or sys.argv[1] not in RELEASES or (sys.argv[2:] or ["etcd"])[0] not in PACKAGES:
        sys.exit(f"usage: etcd_release.py {'|'.join(RELEASES)} [{'|'.join(PACKAGES)}]")
    try:
        print(program(*sys.argv[1:]))
    except RuntimeError as error:
        sys.exit(f"etcd_release.py: {error}")
