"""Runs commands in a minimal Debian in a folder. The system shares this machine's network, so that apt works."""

import contextlib
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

import machine

ROOT = Path(__file__).resolve().parents[2]
SUITES = {12: "bookworm", 13: "trixie"}


@contextlib.contextmanager
def workspace():
    """A folder for several gigabytes. With KVORUM_TEST_KEEP, the folder is kept."""
    folder = Path(tempfile.mkdtemp(prefix="kvorum-machine-", dir="/var/tmp"))
    folder.chmod(0o755)
    try:
        yield folder
    finally:
        if os.environ.get("KVORUM_TEST_KEEP"):
            print(f"kept: {folder}")
        else:
            shutil.rmtree(folder)


@contextlib.contextmanager
def timed(what):
    begin = time.monotonic()
    yield
    print(f"== {what}: {time.monotonic() - begin:.0f} s", flush=True)


def create(release, folder, packages=()):
    """Only the essential packages, apt and `packages`. The system trusts this machine's own CAs, which a proxy may need."""
    subprocess.run(["mmdebstrap", "--quiet", "--variant=apt", "--dpkgopt=force-unsafe-io", *(f"--include={name}" for name in packages),
                    '--customize-hook=echo 127.0.0.1 localhost "$(hostname)" > "$1/etc/hosts"',
                    "--customize-hook=copy-in /usr/local/share/ca-certificates /usr/local/share",
                    SUITES[release], folder, machine.MIRROR], check=True)
    return folder


def command(system, script, user="root"):
    """The command that runs a bash script in `system`, in the user's home, with /tmp on tmpfs. Child processes end with the script."""
    prepare = """mount --bind "$0" "$0"; mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"; mount --rbind /sys "$0/sys"
                 mount -t tmpfs -o mode=1777 tmpfs "$0/tmp"; exec env -i /usr/sbin/chroot "$0" "$@" """
    return ["unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-ec", prepare, str(system),
            "/bin/su", "--login", user, "--shell", "/bin/bash", "--command", f"set -euo pipefail\n{script}"]


def run(system, script, user="root"):
    """Returns the script's output. Fails if the script fails."""
    done = subprocess.run(command(system, script, user), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", check=False)
    assert done.returncode == 0, f"exit status {done.returncode} of:\n{script}\n{done.stdout[-12000:]}"
    return done.stdout
