"""Limits on the memory, CPU time and file descriptors of a process, which the kernel enforces."""

import contextlib
import dataclasses
import resource
from collections.abc import Callable, Iterator

import cgroups


@dataclasses.dataclass(frozen=True)
class Limits:
    memory_bytes: int = 512 << 20  # including the page cache
    cpus: float = 1
    descriptors: int = 1024
    uses_control_groups: bool = True  # without control groups, only the limit on descriptors is enforced


@contextlib.contextmanager
def enforced(limits: Limits, name: str) -> Iterator[Callable[[], None]]:
    """Yields a `preexec_fn` that applies the limits. The process must end before the context does."""
    with cgroups.temporary(name) if limits.uses_control_groups else contextlib.nullcontext() as group:
        if group:
            group.limit_memory(limits.memory_bytes)
            group.limit_cpus(limits.cpus)

        def apply() -> None:
            resource.setrlimit(resource.RLIMIT_NOFILE, (limits.descriptors, limits.descriptors))
            if group:
                group.enter()

        yield apply
