"""A member under a simulated memory limit, and the measurement of that member's peak memory."""

import concurrent.futures
import contextlib
import re
import threading
from pathlib import Path

from calls import metric
from control_group import limited

import cluster

LIMIT = 512 << 20


@contextlib.contextmanager
def measured(member, what, failures=(), max_bytes=LIMIT):
    done, peak = threading.Event(), 0

    def sample():
        nonlocal peak
        while not done.wait(0.005):
            peak = max(peak, int(re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{member.process.pid}/status").read_text())[1]) << 10)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        sampling = pool.submit(sample)
        try:
            yield
        finally:
            done.set()
    sampling.result()
    print(f"{peak >> 20:4} MiB, {len(failures)} failed: {what:.150}", flush=True)
    assert peak < max_bytes
    assert not failures or (peak >= LIMIT // 2 and metric(member, "kvorum_requests_refused_total") > 0), failures[0]


@contextlib.contextmanager
def limited_member(kind=cluster.Cluster, limit=LIMIT):
    # The request timeout grows with the election timeout, and twenty scans of all keys take long on a slow machine.
    with kind(["kvorum"], flags=["--election-timeout=30000", "--max-txn-ops=2000", "--unsafe-no-fsync", "--enable-v2"]) as running:
        (member,) = running.members
        member.program = limited(running.folder, [member.program], limit)
        running.start()
        yield member
