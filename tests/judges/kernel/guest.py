"""Virtual machines under QEMU's software emulation, in a network namespace that has no connection to the outside."""

import contextlib
import ctypes
import http.client
import os
import re
import socket
import subprocess
import uuid
from collections.abc import Iterator
from pathlib import Path

from volatile_disk import VolatileDisk

import cluster

TIMEOUT_SECONDS = 600
HOST_ADDRESS = "10.0.0.1"
STORM_ADDRESS = "10.0.0.2"  # lets the host appear as a second client
CLONE_NEWNET = 0x40000000
KERNEL_OPTIONS = (
    "root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet panic=-1 systemd.show_status=false systemd.journald.forward_to_console=1 "
    # A busy host delays the guest's timers.
    "no_timer_check tsc=reliable nowatchdog "
    # These options shorten the emulation. Without random addresses, QEMU reuses its translations of shared libraries.
    "norandmaps nokaslr mitigations=off cryptomgr.notests audit=0 lsm=capability init_on_alloc=0 "
    "initcall_blacklist=tracer_init_tracefs,trace_eval_init,ftrace_check_for_weak_functions,init_kprobes,slab_sysfs_init")
# In the emulator, most requests would cause a warning, and the serial console would slow the server down further.
NO_WARNINGS_ABOUT_SPEED = {"warning-apply-duration": "1h", "warning-unary-request-duration": "1h"}


def ip(arguments: str) -> None:
    subprocess.run(["ip", *arguments.split()], check=True)


@contextlib.contextmanager
def private_network() -> Iterator[None]:
    """Moves this thread, and the threads and processes that it starts, into a new network namespace with one bridge."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net", "rb") as original:
        assert libc.unshare(CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())
        try:
            ip("link add guests address 52:54:00:00:00:01 up type bridge")
            ip(f"address add {HOST_ADDRESS}/24 dev guests")
            ip(f"address add {STORM_ADDRESS}/24 dev guests")
            ip("link set lo up")
            yield
        finally:
            assert libc.setns(original.fileno(), CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())


class GuestClient(cluster.Client):
    def __init__(self, address: str) -> None:
        super().__init__(2379)
        self.address = address

    def connect(self, timeout: float) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(self.address, self.port, timeout=timeout)


class Guest:
    """A machine with a copy of the system image, and a volatile disk as /dev/vda. REQUIRES: `private_network`."""

    # For cluster.Load.
    kind = "kvorum"
    learner = False

    def __init__(self, image: Path, folder: Path, number: int = 1) -> None:
        """`image` is a folder with the files vmlinuz and system.raw."""
        self.name = f"guest{number}"
        self.address = f"10.0.0.{10 + number}"
        self.folder = folder / self.name
        self.folder.mkdir()
        self.system_path = self.folder / "system.raw"
        self.disk = VolatileDisk(self.folder)
        self._console_path = self.folder / "console.log"
        self._process: subprocess.Popen[bytes] | None = None
        self._shell: socket.socket | None = None
        self._is_shell_ready = False
        subprocess.run(["cp", "--sparse=always", image / "system.raw", self.system_path], check=True)
        ip(f"tuntap add {self.name} mode tap")
        ip(f"link set {self.name} master guests up")
        options = f"{KERNEL_OPTIONS} systemd.hostname={self.name} systemd.machine_id={uuid.uuid4().hex} systemd.setenv=ADDRESS={self.address}"
        # Nehalem is the oldest processor that Kvorum supports. The kernel needs no initrd for ext4 on NVMe.
        self._command = [
            "setpriv", "--pdeathsig=KILL",
            "qemu-system-x86_64", "-accel", "tcg", "-cpu", "Nehalem,+rdrand", "-m", "1024", "-nodefaults", "-display", "none", "-no-reboot",
            "-kernel", image / "vmlinuz", "-append", options,
            "-drive", f"id=system,if=none,format=raw,cache=unsafe,file={self.system_path}", "-device", "nvme,drive=system,serial=system",
            "-drive", f"if=virtio,format=raw,cache=writeback,file=nbd:unix:{self.disk.socket_path}",
            "-netdev", f"tap,id=network,ifname={self.name},script=no,downscript=no",
            "-device", f"virtio-net-pci,netdev=network,mac=52:54:00:00:01:{number:02x},romfile=",
            "-chardev", f"file,id=console,append=on,path={self._console_path}", "-serial", "chardev:console"]
        self._console_path.touch()

    def power_on(self) -> None:
        self.disk.power_on()
        self._shell, other_end = socket.socketpair()
        self._shell.settimeout(TIMEOUT_SECONDS)
        self._is_shell_ready = False
        with other_end:
            self._process = subprocess.Popen([*self._command, "-chardev", f"socket,id=shell,fd={other_end.fileno()}", "-serial", "chardev:shell"],
                                             stdin=subprocess.DEVNULL, pass_fds=[other_end.fileno()])

    def halt(self) -> None:
        """The first half of a power cut, so that several machines can stop at once."""
        self._process.kill()

    def cut_power(self, lost_share: float = 1) -> int:
        """Returns how many sectors the disk has lost."""
        self.halt()
        self._process.wait()
        self._shell.close()
        return self.disk.cut_power(lost_share)

    def close(self) -> None:
        if self._process:
            self.cut_power()

    def _receive_field(self) -> str:
        field = bytearray()
        while (byte := self._shell.recv(1)) != b"\0":
            assert byte, f"QEMU has exited: {self.name}"
            field += byte
        return field.decode(errors="replace")

    def run(self, script: str) -> str:
        """Waits for the boot, and runs a bash script as root. Returns the output. Fails if the script fails."""
        if not self._is_shell_ready:
            self._receive_field()
            self._is_shell_ready = True
        self._shell.sendall(script.encode() + b"\0")
        output, status = self._receive_field(), self._receive_field()
        assert status == "0", f"exit status {status} on {self.name} of:\n{script}\n{output}"
        return output.strip()

    def console(self, start: int = 0) -> str:
        """The kernel's warnings and the journal of all boots, from this position."""
        with self._console_path.open("rb") as file:
            file.seek(start)
            return file.read().decode("latin-1")

    def console_position(self) -> int:
        return self._console_path.stat().st_size

    def drain_journal(self) -> None:
        """Waits until the console has everything that was logged before the call."""
        start, marker = self.console_position(), uuid.uuid4().hex
        self.run(f"journalctl --sync; echo {marker} > /dev/console")
        cluster.wait_until(lambda: marker in self.console(start), f"the console of {self.name} is up to date", TIMEOUT_SECONDS)

    def mount_data_disk(self, file_system: str) -> None:
        """Stops the service, and moves its data directory to a new file system on the volatile disk."""
        mount = f"mount -t {file_system} /dev/vda /var/lib/kvorum"
        self.run(f"""systemctl stop kvorum
                     mkfs.{file_system} -q /dev/vda
                     echo '{mount}' >> /etc/set-up-devices
                     mv /var/lib/kvorum /var/lib/kvorum.old; mkdir /var/lib/kvorum; {mount}
                     cp --archive /var/lib/kvorum.old/. /var/lib/kvorum""")

    def configure(self, settings: dict[str, object], removed: tuple[str, ...] = ()) -> None:
        """Edits kvorum.yaml, and makes all files durable."""
        settings = settings | NO_WARNINGS_ABOUT_SPEED
        lines = "".join(f"{name}: {value}\n" for name, value in settings.items())
        self.run(f"""sed -E -i '/^({"|".join([*settings, *removed])}):/d' /etc/kvorum/kvorum.yaml
                     echo '{lines}' >> /etc/kvorum/kvorum.yaml; sync""")

    def has_failed(self) -> bool:
        """Whether systemd has reported a failure of the service, in any boot."""
        return "kvorum.service: Failed with result" in self.console()

    def client(self) -> GuestClient:
        return GuestClient(self.address)

    def serves(self) -> bool:
        with contextlib.closing(self.client()) as client, contextlib.suppress(cluster.Refused, *cluster.LOST):
            return client.revision() > 0
        return False

    def wait_until_serving(self) -> None:
        """Fails unless the service gets there at its first attempt."""
        self.run("")
        cluster.wait_until(lambda: self.has_failed() or self.serves(), f"{self.name} serves", TIMEOUT_SECONDS)
        assert not self.has_failed(), f"the service has failed on {self.name}"

    def metrics(self) -> dict[str, float]:
        """Those without labels."""
        with contextlib.closing(self.client().connect(TIMEOUT_SECONDS)) as connection:
            connection.request("GET", "/metrics")
            return {name: float(value) for name, value in re.findall(r"^(\w+) (\S+)$", connection.getresponse().read().decode(), re.MULTILINE)}
