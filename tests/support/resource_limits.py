"""Limits on the memory, CPU time and file descriptors of a process, which the kernel enforces."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import pathlib
import resource
from collections.abc import Callable, Iterator

from node import own_groups

CPU_PERIOD_MICROSECONDS = 100_000


@dataclasses.dataclass(frozen=True)
class Limits:
    memory_bytes: int = 512 << 20  # including the page cache
    cpus: float = 1
    descriptors: int = 1024
    uses_control_groups: bool = True  # without control groups, only the limit on descriptors is enforced


def parent_group(controller: str) -> pathlib.Path | None:
    """This process's control group of version 1, if this process may create groups below it."""
    groups = (folder for names, folder in own_groups().items() if controller in names.split(","))
    return next((folder for folder in groups if os.access(folder, os.W_OK)), None)


def can_create_control_groups() -> bool:
    return all(parent_group(controller) for controller in ("memory", "cpu"))


@contextlib.contextmanager
def enforced(limits: Limits, name: str) -> Iterator[Callable[[], None]]:
    """Yields a `preexec_fn` that applies the limits. The process must end before the context does."""
    settings = {
        "memory": {"memory.limit_in_bytes": limits.memory_bytes, "memory.swappiness": 0},
        "cpu": {"cpu.cfs_period_us": CPU_PERIOD_MICROSECONDS, "cpu.cfs_quota_us": int(limits.cpus * CPU_PERIOD_MICROSECONDS)},
    } if limits.uses_control_groups else {}
    groups = []

    def apply() -> None:
        resource.setrlimit(resource.RLIMIT_NOFILE, (limits.descriptors, limits.descriptors))
        for group in groups:
            (group / "cgroup.procs").write_text(str(os.getpid()), encoding="ascii")

    with contextlib.ExitStack() as cleanup:
        for controller, values in settings.items():
            parent = parent_group(controller)
            assert parent, f"limits need root and control groups of version 1, with the controller {controller}"
            group = parent / f"kvorum-test-{os.getpid()}-{name}"
            group.mkdir()
            cleanup.callback(group.rmdir)
            groups.append(group)
            for file, value in values.items():
                (group / file).write_text(str(value), encoding="ascii")
        yield apply
