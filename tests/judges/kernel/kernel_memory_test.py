"""A storm of requests against the packaged service, under the MemoryMax that systemd enforces with control groups of version 2.

The storms of tests/support/storms.py use TLS and a fixed duration, so an emulated server runs out of CPU time long before it
runs out of memory. This storm lasts until the server has done a fixed amount of work.
"""

import asyncio
import collections
import contextlib
import json

import pytest
from guest import STORM_ADDRESS, TIMEOUT_SECONDS

import cluster

pytestmark = [pytest.mark.part("judges-kernel"), pytest.mark.busy, pytest.mark.time_limit(1800)]

MEMORY_MAX_BYTES = 512 << 20
GROUP = "/sys/fs/cgroup/system.slice/kvorum.service"
# The uploads alone exceed the limit. Version 2 also charges the buffers of the sockets to the service.
LISTS = 10  # of 13 MB as JSON, which the clients stop reading
UPLOADS = 450  # of 1.3 MB as JSON
REQUIRED_UPLOADS = 30


class OutOfMemoryError(AssertionError):
    """The kernel has killed the service at its memory limit."""


def put(key, size):
    return {"key": cluster.text64(key), "value": cluster.text64(cluster.noise(size))}


def encoded(path, request):
    body = json.dumps(request)
    return f"POST /v3/{path} HTTP/1.1\r\nHost: guest\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


async def send_and_hold(guest, name, request, statuses):
    """Counts the HTTP status of the response, and keeps the connection open without reading the rest."""
    reader, writer = await asyncio.open_connection(guest.address, 2379, local_addr=(STORM_ADDRESS, 0))
    try:
        writer.write(request)
        with contextlib.suppress(ConnectionError, asyncio.IncompleteReadError):
            statuses[name, int((await reader.readuntil(b"\r\n")).split()[1])] += 1
        await asyncio.Future()
    finally:
        writer.transport.abort()


def observe(guest):
    """The requests of a well-behaved client at another address, which must succeed. Returns the used part of the clients' memory."""
    value = cluster.noise(100)
    with contextlib.closing(guest.client()) as client:
        client.put("observer", value, TIMEOUT_SECONDS)
        assert client.get("observer", TIMEOUT_SECONDS) == value
    metrics = guest.metrics()
    return metrics["kvorum_client_memory_bytes"] / metrics["kvorum_client_memory_limit_bytes"]


async def run_storm(guest):
    """Returns the responses that the storm has received, and the results of `observe`."""
    statuses, used_parts, clients = collections.Counter(), [], []
    listing = encoded("kv/range", {"key": cluster.text64("listed/"), "range_end": cluster.text64("listed0")})
    for name, request, count, required in (("list", listing, LISTS, LISTS), ("upload", encoded("kv/put", put("large", 10**6)), UPLOADS, REQUIRED_UPLOADS)):
        clients += [asyncio.create_task(send_and_hold(guest, name, request, statuses)) for _ in range(count)]
        async with asyncio.timeout(TIMEOUT_SECONDS):
            while statuses[name, 200] < required:
                used_parts.append(await asyncio.to_thread(observe, guest))
    assert not [client.exception() for client in clients if client.done()]
    return statuses, used_parts


def limited_member(new_guest, settings):
    guest = new_guest()
    guest.mount_data_disk("ext4")
    # The server derives the time limit of a request from the election timeout.
    guest.configure({"listen-client-urls": "http://0.0.0.0:2379", "election-timeout": 30000} | settings)
    # On a busy host, an emulated thread under this load can take longer than the watchdog's 30 seconds for one round of its tasks.
    guest.run(f"""mkdir /etc/systemd/system/kvorum.service.d
                  printf '[Service]\\nMemoryMax={MEMORY_MAX_BYTES}\\nWatchdogSec=10min\\n' > /etc/systemd/system/kvorum.service.d/storm.conf
                  systemctl daemon-reload; systemctl start kvorum""")
    assert guest.run("stat --file-system --format=%T /sys/fs/cgroup") == "cgroup2fs"
    with contextlib.closing(guest.client()) as client:
        for batch in range(20):
            client.call("kv/txn", {"success": [{"request_put": put(f"listed/{batch}/{number}", 10000)} for number in range(50)]}, TIMEOUT_SECONDS)
    return guest


def judge_storm(guest):
    """Returns the results of `run_storm`. A kill takes precedence over the errors that it causes for the clients."""
    try:
        return asyncio.run(run_storm(guest))
    finally:
        guest.drain_journal()
        # The kernel reports the kill before the clients notice it, and systemd only afterwards.
        if "Memory cgroup out of memory: Killed process" in guest.console():
            raise OutOfMemoryError(guest.name)


def test_a_server_with_too_large_a_budget_is_detected(new_guest):
    guest = limited_member(new_guest, {"memory-budget-bytes": 16 * MEMORY_MAX_BYTES})
    with pytest.raises(OutOfMemoryError):
        judge_storm(guest)


def test_the_service_survives_a_storm(new_guest):
    guest = limited_member(new_guest, {})
    assert guest.metrics()["kvorum_memory_budget_bytes"] == MEMORY_MAX_BYTES / 2
    statuses, used_parts = judge_storm(guest)
    print(f"{dict(statuses)}; {len(used_parts)} observations; up to {max(used_parts):.0%} of the clients' memory in use; "
          f"memory.peak: {int(guest.run(f'cat {GROUP}/memory.peak')) >> 20} MiB")
    observe(guest)
    guest.drain_journal()
    assert not guest.has_failed()
    assert "oom_kill 0" in guest.run(f"cat {GROUP}/memory.events").splitlines()
    assert max(used_parts) > 0.5, "the storm has not overloaded the member"
    assert {status for _, status in statuses} <= {200, 429}
