"""A release of Kvorum, built from this repository's history. usage: kvorum_release.py [VERSION [PROGRAM]]

Prints the server's path. The release is built once and kept under $XDG_CACHE_HOME/kvorum (or ~/.cache/kvorum); building takes
some minutes.
"""

import fcntl
import os
import pathlib
import shutil
import subprocess
import sys

COMMITS = {"1.1.0": "d7bf1ae7"}
PROGRAMS = ("kvorum", "kvorumctl", "kvorumutl")
ROOT = pathlib.Path(__file__).resolve().parents[2]
# The programs also run on bare systems, whose libstdc++ may be older: see cmake/Package.cmake.
LINK_FLAGS = f"-static-libstdc++ -Wl,--as-needed,--exclude-libs,libstdc++.a -Wl,--version-script,{ROOT}/packaging/private_runtime.map"


def program(version: str = "1.1.0", name: str = "kvorum") -> str:
    """The path of the server, or of another program. Errors: RuntimeError if the build fails."""
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
    folder = cache / "kvorum" / f"kvorum-{COMMITS[version]}"
    path = folder / name
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if path.exists():
            return str(path)
        source = folder / "source"
        shutil.rmtree(source, ignore_errors=True)
        source.mkdir()
        try:
            # -O1 without debug information compiles in about half the time of a release build.
            for command in (["git", "clone", "--quiet", "--no-checkout", str(ROOT), "."],
                            ["git", "checkout", "--quiet", COMMITS[version]],
                            ["cmake", "-S.", "-Bbuild", "-GNinja", "-DCMAKE_BUILD_TYPE=None", "-DKVORUM_UNITY=ON",
                             "-DCMAKE_CXX_FLAGS=-O1 -DNDEBUG -w", "-DKVORUM_TESTS=OFF",
                             f"-DCMAKE_EXE_LINKER_FLAGS={LINK_FLAGS}"],
                            ["ninja", "-Cbuild", f"-j{len(os.sched_getaffinity(0))}", *PROGRAMS]):
                done = subprocess.run(command, cwd=source, capture_output=True, text=True, check=False)
                if done.returncode != 0:
                    raise RuntimeError(f"{' '.join(command)}: {(done.stdout + done.stderr).strip()[-2000:]}")
            for built in PROGRAMS:
                (source / "build" / "bin" / built).rename(folder / built)
        finally:
            shutil.rmtree(source)
    return str(path)


if __name__ == "__main__":
    try:
        print(program(*sys.argv[1:]))
    except RuntimeError as error:
        sys.exit(f"kvorum_release.py: {error}")
