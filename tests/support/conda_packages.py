"""Packages from conda-forge, each in its own environment under $XDG_CACHE_HOME/kvorum (or ~/.cache/kvorum)."""

import fcntl
import os
import subprocess
from pathlib import Path


def conda_program(package, name=None):
    """The path of the program `name`, by default the package's name. `package` may have a version, as in "vault=2.0.1"."""
    folder = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvorum", package.replace("=", "-"))
    program = folder / "bin" / (name or package.partition("=")[0])
    folder.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{folder}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not program.exists():
            subprocess.run(["micromamba", "create", "-q", "-y", "-p", folder, "--override-channels", "-c", "conda-forge", package], check=True)
    return str(program)
