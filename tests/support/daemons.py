"""etcd, nginx, Prometheus, PostgreSQL, containerd and Docker, which scripts/install unpacks into the cache instead of installing them as services."""

import os
from pathlib import Path

FOLDER = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvorum", "daemons")


def add_to_path() -> None:
    """Puts their programs first in the PATH of this process and its children."""
    path = os.environ.get("PATH", os.defpath).split(os.pathsep)
    new = [str(folder) for folder in sorted(FOLDER.glob("[!.]*/usr/*bin")) if str(folder) not in path]
    os.environ["PATH"] = os.pathsep.join(new + path)
