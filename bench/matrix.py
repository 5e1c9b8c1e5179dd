"""The server's CPU time for each kind of request, at three value sizes and with three kinds of content."""

import base64
import contextlib
import functools
import itertools
import json
import random
import subprocess
import time
import urllib.request
from collections.abc import Callable

import backups
import heat_map
from harness import Server, children_cpu_seconds
from http2_client import DEFAULT_WINDOW, Client, message

import cluster

DATA_BYTES = 24_000_000
SECONDS = 0.25
COMMIT_SECONDS = 0.7
PREFIX: dict[int, int | bytes] = {1: b"/data/", 2: b"/data0"}
FUTURE = 1 << 30

Operations = dict[str, Callable[[], object]]


@functools.lru_cache(maxsize=1)
def data_of(content: str) -> bytes:
    chance = random.Random(content)
    if content != "JSON":
        noise = chance.randbytes(DATA_BYTES)
        return base64.b64encode(noise) if content == "base64" else noise
    words = [chance.randbytes(4).hex() for _ in range(300)]
    return json.dumps([{"name": chance.choice(words), "namespace": chance.choice(words[:9]), "port": chance.randrange(9999),
                        "protocol": "TCP", "enabled": True} for _ in range(DATA_BYTES // 90)]).encode()


def values_of(content: str, size: int) -> dict[bytes, bytes]:
    return {b"/data/%06d" % index: data_of(content)[index * size:(index + 1) * size] for index in range(DATA_BYTES // size)}


def write(client: Client, values: dict[bytes, bytes]) -> None:
    puts = [message({2: message({2: message({1: key, 2: value})})}) for key, value in values.items()]
    step = min(100, max(1, 500_000 // len(puts[0])))
    for at in range(0, len(puts), step):
        client.call("KV/Txn", b"".join(puts[at:at + step]))


def reads(server: Server, client: Client, narrow: Client, keys: list[bytes]) -> Operations:
    """The numbers are the fields of etcd's rpc.proto."""
    key, size = itertools.cycle(keys), DATA_BYTES // len(keys)
    few = max(len(keys) // 50, 1)
    last_keys = PREFIX | {1: keys[-few]}

    revision = int(cluster.status(server)["header"]["revision"])

    def get_json() -> None:
        with urllib.request.urlopen(f"{server.client_url}/v3/kv/range", b'{"key":"%s"}' % base64.b64encode(next(key))) as response:
            response.read()

    return {
        "get": lambda: client.call("KV/Range", message({1: next(key)}), size),
        "get, JSON gateway": get_json,
        "200 gets of one key": lambda: client.call("KV/Range", message({1: keys[-1]}), size, count=200),
        "200 gets of one key, 64 KiB window": lambda: narrow.call("KV/Range", message({1: keys[-1]}), size, count=200),
        "compare a revision": lambda: client.call("KV/Txn", message({1: message({2: 2, 3: next(key), 6: 1})})),
        "compare a prefix": lambda: client.call("KV/Txn", message({1: message({1: 2, 2: 2, 3: PREFIX[1], 6: FUTURE, 64: PREFIX[2]})})),
        "list": lambda: client.call("KV/Range", message(PREFIX), DATA_BYTES),
        "list, 64 KiB window": lambda: narrow.call("KV/Range", message(PREFIX), DATA_BYTES),
        "list, streamed": lambda: client.call("KV/RangeStream", message(PREFIX), DATA_BYTES),
        "list in a transaction": lambda: client.call("KV/Txn", message({2: message({1: message(PREFIX)})}), DATA_BYTES),
        "list, keys only": lambda: client.call("KV/Range", message(PREFIX | {8: 1})),
        "oldest key": lambda: client.call("KV/Range", message(PREFIX | {3: 1, 5: 1, 6: 2}), size),
        "keys changed since": lambda: client.call("KV/Range", message(PREFIX | {10: revision}), size),
        "watch from the start": lambda: client.call("Watch/Watch", message({1: message(PREFIX | {3: 1})}), DATA_BYTES),
        "watch one key from the start": lambda: client.call("Watch/Watch", message({1: message({1: keys[-1], 3: 1})}), size),
        "watch 2 % of the keys from the start": lambda: client.call("Watch/Watch", message({1: message(last_keys | {3: 1})}), few * size),
        "hashkv": lambda: client.call("Maintenance/HashKV", b""),
        "snapshot save": lambda: client.call("Maintenance/Snapshot", b"", DATA_BYTES),
        "defrag": lambda: client.call("Maintenance/Defragment", b""),
    }


def cost(server: Server, operation: Callable[[], object], writes: bool = False) -> float:
    """CPU seconds per call. A write runs once, and includes the database commit."""
    before, end, count = server.cpu_seconds(), time.monotonic() + SECONDS, 0
    while time.monotonic() < end:
        operation()
        count += 1
        if writes:
            time.sleep(COMMIT_SECONDS)
    return float(server.cpu_seconds() - before) / count


def restore_cost(server: Server) -> float:
    snapshot = f"{server.directory}/snapshot"
    backups.save(server, snapshot)
    command = [backups.tool(server, "utl"), "snapshot", "restore", snapshot, "--bump-revision=0", f"--data-dir={server.directory}/restored"]
    before = children_cpu_seconds()
    subprocess.run(command, check=True, capture_output=True)
    return float(children_cpu_seconds() - before)


def measure(content: str, size: int, server: Server, _: float) -> dict[str, float]:
    values = values_of(content, size)
    keys = list(values)
    middle = keys[len(keys) // 2]
    with contextlib.closing(Client(server.port, 16 << 20)) as client, contextlib.closing(Client(server.port, DEFAULT_WINDOW)) as narrow:
        costs = {"write": cost(server, lambda: write(client, values), writes=True)}
        costs |= {name: cost(server, operation) for name, operation in reads(server, client, narrow, keys).items()}
        costs["snapshot restore"] = restore_cost(server)

        revisions = itertools.count(int(cluster.status(server)["header"]["revision"]) + 1)

        def purge() -> None:
            client.call("KV/Put", message({1: b"counter"}))
            client.call("KV/Compact", message({1: next(revisions), 2: 1}))
            client.call("Maintenance/Defragment", b"")

        costs["defrag after a compaction"] = cost(server, purge)

        def replace() -> None:
            for key in keys[:200]:
                client.call("KV/Put", message({1: key, 2: values[key], 4: 1}), size)

        changes: Operations = {
            "put with prev_kv": replace,
            "delete": lambda: client.call("KV/DeleteRange", message(PREFIX | {2: middle})),
            "delete with prev_kv": lambda: client.call("KV/DeleteRange", message(PREFIX | {3: 1}), DATA_BYTES // 2),
        }
        costs |= {name: cost(server, operation, writes=True) for name, operation in changes.items()}
    return {name + heat_map.UNIT: seconds * 1e6 for name, seconds in costs.items()}


MEASUREMENTS = {heat_map.measurement(content, size): functools.partial(measure, content, size) for content, size in heat_map.COLUMNS}
