"""Packages from PyPI, each set in a separate environment under $XDG_CACHE_HOME/kvorum (or ~/.cache/kvorum)."""

import fcntl
import os
import re
import subprocess
import sys
from pathlib import Path


def python_with(*packages):
    """The path of a Python interpreter that has the packages."""
    folder = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvorum", re.sub(r"\W+", "-", " ".join(packages)))
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "installed", "a+", encoding="ascii") as state:
        fcntl.flock(state, fcntl.LOCK_EX)
        if state.seek(0, os.SEEK_END) == 0:
            subprocess.run([sys.executable, "-m", "venv", folder], check=True)
            subprocess.run([folder / "bin/pip", "install", "--quiet", "--disable-pip-version-check", *packages], check=True)
            state.write("yes")
    return str(folder / "bin/python")
