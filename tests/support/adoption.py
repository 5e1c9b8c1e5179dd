"""A mock installation of etcd under systemd, and `kvorum adopt` on that installation."""

import subprocess
from pathlib import Path

import cluster

# Reports a running service, and records each other command.
SYSTEMCTL = """#!/bin/sh
[ "$1" != show ] || exec printf 'ActiveState=active\\nType=notify\\n'
echo "$1" >> "${0%/*}/commands"
"""


def install(root: Path, version: str, service: str) -> None:
    for name, text in {"bin/etcd": f"#!/bin/sh\necho 'etcd Version: {version}'\n", "bin/systemctl": SYSTEMCTL,
                       "etc/systemd/system/etcd.service": f"[Service]\n{service}\n"}.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
        (root / name).chmod(0o755)


def adopt(root: Path, *flags: str) -> str:
    done = subprocess.run([cluster.KVORUM, "adopt", f"--root={root}", *flags], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done
    return done.stdout
