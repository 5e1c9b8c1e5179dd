"""The release files of this build, and a bare Debian on which a script installs the packages."""

import fcntl
import glob
import hashlib
import os
import re
import shutil

import machine
from tool import run

import cluster

ROOT = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
BUILD = os.path.dirname(os.path.dirname(os.path.abspath(cluster.KVORUM)))

# The pages assume a user who is not root, and who confirms each installation.
PRELUDE = """
sudo() { "$@"; }
apt() { apt-get --yes --quiet=2 "$@" 2>&1 | grep -v '^(Reading database'; }
cp /files/*.deb .
"""


def newer(package: str, folder: str) -> None:
    """Writes the same package with a higher version."""
    unpacked = os.path.join(folder, "unpacked")
    run("dpkg-deb", "--raw-extract", package, unpacked)
    control = os.path.join(unpacked, "DEBIAN", "control")
    with open(control, encoding="utf-8") as file:
        text = file.read()
    with open(control, "w", encoding="utf-8") as file:
        file.write(re.sub(r"(?m)^Version: .*$", r"\g<0>+newer", text))
    run("dpkg-deb", "--root-owner-group", "-Znone", "--build", unpacked, folder)
    shutil.rmtree(unpacked)


def packages() -> str:
    """A cached folder with the release files of this build. newer/ has the server's package with a higher version."""
    parts = [os.path.join(BUILD, folder, name) for folder in ("bin", "static") for name in ("kvorum", "kvorumctl", "kvorumutl")]
    parts += [os.path.join(ROOT, "scripts", name) for name in ("package", "tarball", "image", "release")]
    for top in ("packaging", "docs", "examples", "monitoring"):
        parts += [os.path.join(folder, name) for folder, _, names in os.walk(os.path.join(ROOT, top)) for name in names]
    state = hashlib.sha256(repr([(part, os.stat(part).st_mtime_ns) for part in sorted(parts)]).encode()).hexdigest()
    folder = os.path.join(BUILD, "tested-packages")
    with open(folder + ".state", "a+", encoding="ascii") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        if file.read() == state:
            return folder
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
        # The files must work for ordinary users even if they were built with a strict umask.
        run("sh", "-c", 'umask 027; exec "$0" "$@"', os.path.join(ROOT, "scripts", "release"), "--as-built", "--arch", "amd64",
            "--output", folder, GZIP="-1", DPKG_DEB_COMPRESSOR_TYPE="none")
        os.makedirs(os.path.join(folder, "newer"))
        newer(*glob.glob(os.path.join(folder, "kvorum_*.deb")), os.path.join(folder, "newer"))
        file.truncate(0)
        file.write(state)
    return folder


def run_script(script: str, *, systemd: bool = True) -> str:
    if systemd and (reason := machine.refusal()):
        machine.skip(f"services need a system of their own: {reason}")
    how = machine.run_script if systemd else machine.run_in_chroot
    return how(bare_system(), PRELUDE + script, packages())


def bare_system() -> str:
    files = packages()
    return machine.base([os.path.join(files, name) for name in os.listdir(files) if re.fullmatch("kvorum_.*deb", name)])
