"""Requirements on the machine that scripts/install cannot provide. scripts/test checks these first."""

import os
import pathlib
import platform
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterable
from typing import NamedTuple

CHECKOUT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(CHECKOUT / "tests/support"))
import cgroups


class Prerequisite(NamedTuple):
    text: str  # the requirement and the reason
    is_met: Callable[[], object]


def succeeds(*command: str) -> bool:
    return shutil.which(command[0]) is not None and subprocess.run(command, cwd=CHECKOUT, capture_output=True, check=False).returncode == 0


def is_debian_12() -> bool:
    try:
        system = platform.freedesktop_os_release()
    except OSError:
        return False
    return (system["ID"], system.get("VERSION_ID")) == ("debian", "12")


APT = Prerequisite("a system with apt", lambda: shutil.which("apt-get"))
DEBIAN_12 = Prerequisite("Debian 12, for its etcd 3.4; the container image debian:12 will do", is_debian_12)
AMD64 = Prerequisite("an x86-64 processor, because the virtual machines run this machine's build", lambda: platform.machine() == "x86_64")
ROOT_USER = Prerequisite("root, to mount small disks and create networks", lambda: os.geteuid() == 0)
NAMESPACES = Prerequisite("the right to create mount and network namespaces; start a container with --privileged",
                          lambda: os.geteuid() != 0 or succeeds("unshare", "--mount", "--net", "true"))  # ROOT_USER reports a user who is not root
TAP_DEVICES = Prerequisite("/dev/net/tun, for the network of the virtual machines and of Docker", pathlib.Path("/dev/net/tun").exists)
CONTROL_GROUPS = Prerequisite("writable control groups of version 1 or 2, for the Kubernetes nodes and for memory limits",
                              lambda: os.geteuid() != 0 or cgroups.are_available())
GO = Prerequisite("Go 1.27 (https://go.dev/dl), to build releases of etcd", lambda: shutil.which("go") or shutil.which("/usr/local/go/bin/go"))
NPM = Prerequisite("Node.js 26 with npm, for ESLint and etcd's Node client", lambda: shutil.which("node") and shutil.which("npm"))
MICROMAMBA = Prerequisite("micromamba, to install programs from conda-forge", lambda: shutil.which("micromamba"))
HISTORY = Prerequisite("a git checkout of this user with the whole history (git fetch --unshallow), for the lint and to build earlier releases",
                       lambda: succeeds("git", "cat-file", "-e", "23b5a82^{commit}"))


def missing(needs: Iterable[Prerequisite]) -> list[str]:
    return [need.text for need in dict.fromkeys(needs) if not need.is_met()]
