"""The last release of Kvorum, built from this repository's history. usage: kvorum_release.py [PROGRAM]

Prints the program's path. The release is built once and kept under $XDG_CACHE_HOME/kvorum (or ~/.cache/kvorum); building takes
about ten minutes.
"""

import fcntl
import os
import pathlib
import shutil
import subprocess
import sys

COMMIT = "630257bb"  # 2.0.0
PROGRAMS = ("kvorum", "kvorumctl", "kvorumutl")
ROOT = pathlib.Path(__file__).resolve().parents[2]


def program(name: str = "kvorum") -> str:
    """The path of the server, or of another program. Errors: RuntimeError if the build fails."""
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
    folder = cache / "kvorum" / f"kvorum-{COMMIT}"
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
            for command in (["git", "clone", "--quiet", "--no-checkout", str(ROOT), "."],
                            ["git", "checkout", "--quiet", COMMIT],
                            ["scripts/build", "release", *PROGRAMS]):
                done = subprocess.run(command, cwd=source, capture_output=True, text=True, check=False)
                if done.returncode != 0:
                    raise RuntimeError(f"{' '.join(command)}: {(done.stdout + done.stderr).strip()[-2000:]}")
            for built in PROGRAMS:
                (source / "build/release/bin" / built).rename(folder / built)
        finally:
            shutil.rmtree(source)
    return str(path)


if __name__ == "__main__":
    try:
        print(program(*sys.argv[1:]))
    except RuntimeError as error:
        sys.exit(f"kvorum_release.py: {error}")
