"""A bare Debian 12 with systemd as process 1, in which a shell script installs packages and runs services.

The system is made once, kept under ~/.cache/kvorum, and never changed: each script gets a separate overlay
in memory, and no network.
"""

import contextlib
import fcntl
import glob
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence

import cgroups

CACHE = os.path.join(os.path.expanduser("~"), ".cache", "kvorum")
MIRROR = "http://deb.debian.org/debian"
SKIPPED = 77
TIMEOUT_SECONDS = 150

# Packages that scripts may install besides the tested ones, downloaded in advance because the system has no network.
DOWNLOADED = ["etcd-server", "etcd-client"]
# What the manual expects of any machine. A script that needs the SSH server starts it.
TOOLS = ["curl", "openssh-server", "openssl", "sudo"]

UNIT = """[Unit]
SuccessAction=exit-force
FailureAction=exit-force
[Service]
Type=oneshot
Environment=HOME=/root LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive
WorkingDirectory=/tmp
StandardOutput=append:/test/output
StandardError=append:/test/output
ExecStart=/bin/bash -e -u -o pipefail /test/script
TimeoutStartSec=infinity
TimeoutStopSec=1s
"""


def skip(reason: str) -> None:
    print(f"skipped: {reason}")
    sys.exit(SKIPPED)


def refusal() -> str:
    """Why run_script cannot work here, for example in a container that may not mount. Empty if run_script works."""
    if not shutil.which("systemd-nspawn"):
        return "systemd-nspawn is missing"
    return subprocess.run(["unshare", "--mount", "--pid", "--net", "--fork", "true"], capture_output=True, text=True,
                          check=False).stderr.strip()


def _run(*words: str, **variables: str) -> str:
    done = subprocess.run(words, capture_output=True, text=True, check=False, env=dict(os.environ, **variables))
    assert done.returncode == 0, f"{words}: {done.stdout[-8000:]}{done.stderr[-2000:]}"
    return done.stdout


def base(packages: list[str]) -> str:
    """The folder of a system that has what these packages need."""
    if os.geteuid() != 0 or not shutil.which("mmdebstrap"):
        skip("a system of its own needs root and mmdebstrap")
    needs = "".join(_run("dpkg-deb", "-f", package, "Depends", "Recommends") for package in packages)
    names = sorted(set(re.findall(r"(?:^\w+: |, )([a-z0-9.+-]+)", needs, re.MULTILINE)))
    folder = os.path.join(CACHE, "debian-12-" + hashlib.sha256(repr((names, DOWNLOADED, TOOLS)).encode()).hexdigest()[:12])
    os.makedirs(CACHE, exist_ok=True)
    with open(folder + ".lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if os.path.isdir(folder):
            return folder
        new = folder + ".new"
        shutil.rmtree(new, ignore_errors=True)
        _run("mmdebstrap", "--variant=apt", "--include=" + ",".join(["systemd-sysv", *names, *TOOLS]), "--skip=cleanup/apt",
             "--dpkgopt=force-unsafe-io", '--aptopt=APT::Keep-Downloaded-Packages "true"',
             f"""--customize-hook=rm "$1"/var/cache/apt/archives/*.deb
             chroot "$1" apt-get install --quiet=2 --download-only --no-install-recommends {" ".join(DOWNLOADED)}
             chroot "$1" systemctl disable ssh
             echo 127.0.0.1 localhost > "$1/etc/hosts"
             : > "$1/etc/resolv.conf" """, "bookworm", new, MIRROR)
        # apt reads the package list at every call, and a short list saves a second each time.
        for path in glob.glob(new + "/var/lib/apt/lists/*_Packages"):
            with open(path, encoding="utf-8") as file:
                entries = file.read().split("\n\n")
            with open(path, "w", encoding="utf-8") as file:
                file.write("\n\n".join(entry for entry in entries if entry.split("\n")[0][9:] in DOWNLOADED) + "\n\n")
        for path in glob.glob(new + "/var/cache/apt/*.bin"):
            os.remove(path)
        os.rename(new, folder)
    return folder


@contextlib.contextmanager
def _namespace() -> Iterator[int]:
    """The ID of a process in a new network namespace."""
    with subprocess.Popen(["unshare", "--net", "sh", "-c", "ip link set lo up && echo && exec sleep infinity"],
                          stdout=subprocess.PIPE) as process:
        assert process.stdout and process.stdout.readline()
        try:
            yield process.pid
        finally:
            process.kill()


def _network_flag(process: int) -> str:
    return f"--network-namespace-path=/proc/{process}/ns/net"


@contextlib.contextmanager
def network() -> Iterator[str]:
    """A loopback network that several machines share."""
    with _namespace() as process:
        yield _network_flag(process)


@contextlib.contextmanager
def switched_network(numbers: Sequence[int]) -> Iterator[list[str]]:
    """A flag for each of several machines on one isolated switch. Machine N has the addresses 10.0.0.N and fd00::N."""
    with contextlib.ExitStack() as stack:
        switch, *machines = (stack.enter_context(_namespace()) for _ in range(len(numbers) + 1))
        _run("nsenter", f"--target={switch}", "--net", "sh", "-ec", "ip link add name switch type bridge; ip link set switch up")
        for number, process in zip(numbers, machines, strict=True):
            _run("nsenter", f"--target={switch}", "--net", "sh", "-ec",
                 f"ip link add name port{number} type veth peer name eth0 netns {process}; ip link set port{number} master switch up")
            _run("nsenter", f"--target={process}", "--net", "sh", "-ec",
                 f"ip address add 10.0.0.{number}/24 dev eth0; ip address add fd00::{number}/64 dev eth0 nodad; ip link set eth0 up")
        yield [_network_flag(process) for process in machines]


def run_script(system: str, script: str, files: str, network_flag: str = "--private-network", *, flags: Sequence[str] = (),
               timeout_seconds: int = TIMEOUT_SECONDS) -> str:
    """Runs a shell script as root in the system, and returns the output. `files` appears as /files, and `flags` are for
    systemd-nspawn. Fails if the script fails."""
    with tempfile.TemporaryDirectory(prefix="kvorum-machine-") as folder:
        for name, text in (("script", script), ("output", ""), ("unit", UNIT)):
            with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
                file.write(text)
        # `timeout` also lets the system's processes shut down cleanly.
        command = ["timeout", "--kill-after=10", str(timeout_seconds), "systemd-nspawn", "--quiet", "--volatile=overlay",
                   "--register=no", "--keep-unit", network_flag, "--capability=CAP_IPC_LOCK", *flags,
                   "--machine=" + os.path.basename(folder).replace("_", "x"), "--directory=" + system,
                   f"--bind={folder}:/test", f"--bind-ro={files}:/files",
                   f"--bind-ro={folder}/unit:/etc/systemd/system/kvorum-test.service", "--boot",
                   "systemd.wants=kvorum-test.service", "systemd.show_status=false"]
        # In one control group, each system's service would contain the processes of the other systems.
        with cgroups.temporary(os.path.basename(folder), for_systemd=True) as group:
            done = subprocess.run([*group.launcher(), *command], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        with open(os.path.join(folder, "output"), encoding="utf-8", errors="replace") as file:
            output = file.read()
        assert done.returncode == 0, f"exit status {done.returncode}\n{output[-8000:]}\n{done.stderr[-500:]}"
        return output


def run_in_chroot(system: str, script: str, files: str) -> str:
    """A fallback for run_script, without systemd and with this machine's network."""
    with tempfile.TemporaryDirectory(prefix="kvorum-machine-") as folder:
        root = os.path.join(folder, "root")
        _run("cp", "--archive", "--reflink=auto", system, root)
        shutil.copytree(files, os.path.join(root, "files"))
        return _run("timeout", str(TIMEOUT_SECONDS), "chroot", root, "/bin/bash", "-e", "-u", "-o", "pipefail", "-c",
                    "exec 2>&1; cd /tmp\n" + script, DEBIAN_FRONTEND="noninteractive", HOME="/root",
                    PATH="/usr/sbin:/usr/bin:/sbin:/bin")
