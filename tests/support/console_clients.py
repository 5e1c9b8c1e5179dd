"""What happens to a cluster while a test uses the console: other clients write, and members pause."""

import contextlib
import itertools
import signal
import threading
from collections.abc import Callable, Iterable, Iterator

import cluster

TXN_OPERATIONS = 100


def put_many(client: cluster.Client, pairs: Iterable[tuple[str, str]]) -> None:
    puts = [{"request_put": {"key": cluster.text64(key), "value": cluster.text64(value)}} for key, value in dict(pairs).items()]
    for begin in range(0, len(puts), TXN_OPERATIONS):
        client.call("kv/txn", {"success": puts[begin:begin + TXN_OPERATIONS]})


def delete(client: cluster.Client, key: str, *, prefix: bool = False) -> int:
    """Returns the revision of the deletion."""
    end = key[:-1] + chr(ord(key[-1]) + 1) if prefix else ""
    return int(client.call("kv/deleterange", {"key": cluster.text64(key), "range_end": cluster.text64(end)})["header"]["revision"])


@contextlib.contextmanager
def repeating(request: Callable[[int], object], per_second: float) -> Iterator[None]:
    """Calls `request` with 0, 1, 2, … in another thread. A request may fail, because tests stop members."""
    stopped = threading.Event()

    def work() -> None:
        for i in itertools.count():
            with contextlib.suppress(cluster.Refused, *cluster.LOST):
                request(i)
            if stopped.wait(1 / per_second):
                return

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def writing(member: cluster.Member, prefix: str = "busy/") -> contextlib.AbstractContextManager[None]:
    """Another client, which keeps creating keys."""
    client = member.client()
    return repeating(lambda i: client.put(f"{prefix}{i}", "x", timeout=2), per_second=4)


@contextlib.contextmanager
def paused(member: cluster.Member) -> Iterator[None]:
    member.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        member.signal(signal.SIGCONT)
