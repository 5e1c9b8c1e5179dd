"""A disk image of Debian 13 on which the package is installed. The base system is kept in the cache, and the image in the build directory.

The package is the one that scripts/package makes on Debian 12, so the system also gets a few of Debian 12's libraries.
"""

import contextlib
import fcntl
import hashlib
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path

import machine
from guest import Guest, private_network

ROOT = Path(__file__).resolve().parents[3]
BUILD = ROOT / "build/release"
# tiny-initramfs only satisfies the kernel's dependency.
PACKAGES = "systemd-sysv linux-image-cloud-amd64 tiny-initramfs iproute2 e2fsprogs xfsprogs"
ONLY_IN_DEBIAN_12 = r"lib(?:absl|fmt|boost)[\w.-]+"

# Each process costs the emulator about a second. The system therefore has no initrd and no udev, and starts only the units that it needs.
REMOVED = ("usr/lib/systemd/system-generators", "usr/lib/systemd/system/*.target.wants", "etc/systemd/system/*.wants")
FILES = {
    "etc/hosts": "127.0.0.1 localhost\n",
    "etc/systemd/journald.conf": "[Journal]\nStorage=volatile\n",
    "etc/systemd/system/multi-user.target.d/guest.conf": "[Unit]\nWants=systemd-journald.service devices.service shell.service\n",
    "etc/systemd/system/devices.service": """[Unit]
Before=network.target kvorum.service shell.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -e /etc/set-up-devices
""",
    "etc/set-up-devices": """modprobe --all virtio_blk virtio_net
ip address add $ADDRESS/24 dev eth0
ip link set eth0 up
""",
    "etc/systemd/system/shell.service": "[Service]\nExecStart=bash /etc/serial-shell\n",
    # The other end is Guest.run.
    "etc/serial-shell": r"""exec <>/dev/ttyS1 >&0 2>&0
stty raw -echo
printf '\0'
while IFS= read -r -d '' script; do
  (set -e -o pipefail; eval "$script") </dev/null
  printf '\0%d\0' $?
done
""",
}


def run(*command: str | Path, cwd: Path | None = None, **variables: str) -> str:
    done = subprocess.run(command, cwd=cwd, env=os.environ | variables, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{command}: {done.stdout[-4000:]}{done.stderr[-4000:]}"
    return done.stdout


def cached(folder: Path, inputs: object, create: Callable[[Path], None]) -> Path:
    """Lets `create` fill the folder, unless the folder was made from the same inputs."""
    digest = hashlib.sha256(repr(inputs).encode()).hexdigest()
    folder.parent.mkdir(parents=True, exist_ok=True)
    with folder.with_suffix(".state").open("a+", encoding="ascii") as state:
        fcntl.flock(state, fcntl.LOCK_EX)
        state.seek(0)
        if state.read() != digest or not folder.is_dir():
            state.truncate(0)
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            create(folder)
            state.write(digest)
    return folder


def built_package() -> Path:
    def create(folder: Path) -> None:
        run(ROOT / "scripts/package", "--as-built", "--output", folder, DPKG_DEB_COMPRESSOR_TYPE="none")

    sources = [*(BUILD / "bin" / name for name in ("kvorum", "kvorumctl", "kvorumutl")), ROOT / "scripts/package",
               *sorted((ROOT / "packaging").rglob("*"))]
    (package,) = cached(BUILD / "guest-package", [(path, path.stat().st_mtime_ns) for path in sources], create).glob("kvorum_*.deb")
    return package


def base_system(dependencies: str) -> Path:
    def create(folder: Path) -> None:
        libraries = folder / "libraries"
        libraries.mkdir()
        run("apt-get", "download", "-o", "APT::Sandbox::User=root", *re.findall(ONLY_IN_DEBIAN_12, dependencies), cwd=libraries)
        run("mmdebstrap", "--variant=apt", f"--include={PACKAGES}", "--dpkgopt=force-unsafe-io", f"--customize-hook=copy-in {libraries} /tmp",
            """--customize-hook=chroot "$1" sh -ec 'apt-get install -y /tmp/libraries/*.deb; apt-get satisfy -y "$DEPENDENCIES"'""",
            "trixie", folder / "system", machine.MIRROR, DEPENDENCIES=dependencies, INITRD="No")

    return cached(Path(machine.CACHE, "debian-13-guest"), (PACKAGES, ONLY_IN_DEBIAN_12, dependencies), create) / "system"


def write_image(package: Path, folder: Path) -> None:
    """Writes the kernel, and a file system that has the package as a file."""
    system = folder / "system"
    run("cp", "--archive", base_system(run("dpkg-deb", "--field", package, "Depends").strip()), system)
    for pattern in REMOVED:
        for path in system.glob(pattern):
            shutil.rmtree(path)
    for name, text in FILES.items():
        (system / name).parent.mkdir(exist_ok=True)
        (system / name).write_text(text, encoding="utf-8")
    shutil.copy(package, system / "kvorum.deb")
    (kernel,) = system.glob("boot/vmlinuz-*")
    shutil.copy(kernel, folder / "vmlinuz")
    run("mke2fs", "-q", "-t", "ext4", "-d", system, folder / "system.raw", "1G")


def installed() -> Path:
    """The image after a running guest has installed the package. The service is enabled, and has the data of a single member."""
    package = built_package()

    def create(folder: Path) -> None:
        with tempfile.TemporaryDirectory(prefix="kvorum-guests-") as name:
            work = Path(name)
            write_image(package, work)
            with private_network(), contextlib.closing(Guest(work, work)) as guest:
                guest.power_on()
                guest.run("dpkg --install /kvorum.deb; systemctl is-active kvorum; systemctl stop kvorum; sync")
            shutil.move(guest.system_path, folder)
            shutil.move(work / "vmlinuz", folder)

    return cached(BUILD / "guest-image", (package.stat().st_mtime_ns, Path(__file__).read_bytes()), create)
