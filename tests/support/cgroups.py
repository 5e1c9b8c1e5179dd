"""Control groups of version 1 and 2, which tests create and remove.

With version 1, new groups are below those of this process. With version 2, a group that has processes cannot pass its controllers
on to children, so new groups are at the top of the mounted hierarchy.
"""

import contextlib
import os
import pathlib
import subprocess
import time
from collections.abc import Iterator

MOUNT = pathlib.Path("/sys/fs/cgroup")
IS_VERSION_2 = (MOUNT / "cgroup.controllers").exists()
CPU_PERIOD_MICROSECONDS = 100_000
REMOVAL_TIMEOUT_SECONDS = 60

# Version 2: passes on the controllers of the group in the working directory. The group's processes first move into a child, unless the
# group is the machine's root, which has no cgroup.type. The processes may exit or fork meanwhile.
DELEGATE = """
for attempt in 1 2 3 4 5; do
  [ -e cgroup.type ] || break
  for process in $(cat cgroup.procs); do mkdir -p init; echo $process > init/cgroup.procs || :; done 2> /dev/null
done
sed 's/[^ ]\\+/+&/g' cgroup.controllers > cgroup.subtree_control
"""


def parents() -> dict[str, pathlib.Path]:
    """Where groups are created: a folder in each hierarchy, by the hierarchy's comma-separated controllers."""
    if IS_VERSION_2:
        return {",".join((MOUNT / "cgroup.controllers").read_text(encoding="ascii").split()): MOUNT}
    lines = (line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text(encoding="ascii").splitlines())
    return {names: MOUNT / names.removeprefix("name=") / path[1:] for _, names, path in lines if names}


def are_available() -> bool:
    return {"memory", "cpu"} <= {name for names, folder in parents().items() if os.access(folder, os.W_OK) for name in names.split(",")}


def mount_commands() -> list[str]:
    """For a shell in new mount and cgroup namespaces: they mount the shell's group as the top of the hierarchy."""
    commands = [f"mount -t tmpfs tmpfs {MOUNT}"]
    if IS_VERSION_2:
        return [*commands, f"mount -t cgroup2 cgroup2 {MOUNT}", f"(cd {MOUNT}{DELEGATE})"]
    for names in parents():
        place = MOUNT / names.removeprefix("name=")
        commands += [f"mkdir {place}", f"mount -t cgroup -o {names.replace('name=', 'none,name=')} cgroup {place}"]
    return commands


class Group:
    def __init__(self, name: str, *, for_systemd: bool = False) -> None:
        """Creates the group. The name `a/b` is that of a child of the group `a`."""
        self.name = name
        self.folders = {controllers: parent / name for controllers, parent in parents().items()}
        if for_systemd and (MOUNT / "unified").is_dir():  # beside version 1, systemd tracks its services there
            self.folders[""] = MOUNT / "unified" / name
        for folder in self.folders.values():
            if IS_VERSION_2:
                subprocess.run(["sh", "-ec", DELEGATE], cwd=folder.parent, check=True)
            folder.mkdir()
            if not IS_VERSION_2 and (folder / "cpuset.cpus").exists():
                for setting in ("cpuset.cpus", "cpuset.mems"):
                    (folder / setting).write_bytes((folder.parent / setting).read_bytes())

    def enter(self) -> None:
        """Moves this process into the group."""
        for folder in self.folders.values():
            (folder / "cgroup.procs").write_text(str(os.getpid()), encoding="ascii")

    def launcher(self) -> list[str]:
        """A command prefix that runs a command in the group."""
        return ["sh", "-ec", "".join(f"echo $$ > '{folder}/cgroup.procs'; " for folder in self.folders.values()) + 'exec "$@"', "sh"]

    def container_launcher(self) -> list[str]:
        """A command prefix that runs a command as process 1 of new namespaces, in which the group is the top of the hierarchy."""
        # The first unshare stays outside of the group, because DELEGATE could not see that process to move it.
        return ["unshare", "--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc", *self.launcher(),
                "unshare", "--cgroup", "sh", "-ec", "\n".join([*mount_commands(), 'exec "$@"']), "sh"]

    def file(self, name: str) -> pathlib.Path:
        """A controller's file, such as cpu.stat."""
        return next(folder / name for controllers, folder in self.folders.items() if name.partition(".")[0] in controllers.split(","))

    def limit_memory(self, size_bytes: int) -> None:
        """The limit includes the page cache, and the group gets no swap."""
        limit, swap = ("memory.max", "memory.swap.max") if IS_VERSION_2 else ("memory.limit_in_bytes", "memory.swappiness")
        self.file(limit).write_text(str(size_bytes))
        if self.file(swap).exists():  # not in a kernel without swap
            self.file(swap).write_text("0")

    def limit_cpus(self, cpus: float) -> None:
        quota = int(cpus * CPU_PERIOD_MICROSECONDS)
        if IS_VERSION_2:
            self.file("cpu.max").write_text(f"{quota} {CPU_PERIOD_MICROSECONDS}")
        else:
            self.file("cpu.cfs_period_us").write_text(str(CPU_PERIOD_MICROSECONDS))
            self.file("cpu.cfs_quota_us").write_text(str(quota))

    def try_to_remove(self) -> bool:
        """Removes the group and its children, unless they still have processes."""
        for top in self.folders.values():
            for folder, _, _ in os.walk(top, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(folder)
        return not any(top.exists() for top in self.folders.values())


@contextlib.contextmanager
def temporary(name: str, *, for_systemd: bool = False) -> Iterator[Group]:
    """A new group, whose processes must exit before the context ends."""
    assert are_available(), "this needs root, and control groups with the controllers memory and cpu"
    group = Group(f"kvorum-test-{os.getpid()}-{name}", for_systemd=for_systemd)
    try:
        yield group
    finally:
        deadline = time.monotonic() + REMOVAL_TIMEOUT_SECONDS
        while not group.try_to_remove():
            assert time.monotonic() < deadline, f"the control group {group.name} still has processes"
            time.sleep(0.02)
