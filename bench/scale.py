#!/usr/bin/env python3
"""Times the commands whose work depends on the number of keys, on members of several sizes whose keys were written in random order.

Prints CPU seconds: the member's, and that of the tool or the proxy. The last column is the growth between the last two sizes, divided by
the growth of the input, so a figure well above 1 shows work that grows faster than its input.
"""

import argparse
import base64
import contextlib
import functools
import http.client
import random
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parent.parent / "tests/support"))

import matrix
import proxies
from harness import BIN, PATIENCE_SECONDS, Server, children_cpu_seconds, fail
from http2_client import Client, message

import cluster

VALUE_BYTES, PAGE_KEYS, KEYS_PER_V2_KEY = 300, 500, 20
CONTROL = (
    "get --prefix /d/", "get --prefix /d/ --keys-only", "get --prefix /d/ --count-only -w fields",
    "get --prefix /d/ --sort-by=MODIFY --limit=10",
    "get --prefix /d/ -w json", "ls /d/", "du /d/", "quota set /d/*/ --keys=100000000", "quota list", "quota delete /d/*/",
    "export /d/", "diff /d/ --from=1", "rollback /d/ --to=2", "endpoint hashkv", "status", "doctor", "snapshot save snapshot", "defrag",
    "cp --prefix /d/1 /copy/", "mv --prefix /copy/ /moved/", "del --prefix /moved/",
)
UTILITY = (
    "snapshot status snapshot", "hashkv snapshot", "get snapshot {key}", "export snapshot /d/",
    "snapshot restore snapshot --data-dir=restored", "restore snapshot --data-dir=rebuilt", "defrag --data-dir=restored",
    "salvage restored --data-dir=salvaged",
)
Operation = Callable[[], object]


def names(keys: int) -> list[bytes]:
    chance = random.Random(keys)
    return [b"/d/%x/%x/%x" % (chance.getrandbits(6), chance.getrandbits(8), chance.getrandbits(64)) for _ in range(keys)]


def fill(server: Server, client: Client, keys: list[bytes]) -> None:
    chance = random.Random(1)
    for at in range(0, len(keys), 10_000):
        matrix.write(client, {key: chance.randbytes(VALUE_BYTES // 2).hex().encode() for key in keys[at:at + 10_000]})
    with contextlib.closing(http.client.HTTPConnection(server.target)) as connection:
        for key in keys[::KEYS_PER_V2_KEY]:
            connection.request("PUT", f"/v2/keys{key.decode()}?value={key.hex()}")
            connection.getresponse().read()


def list_in_pages(server: Server, client: Client, starts: list[bytes], writes: bool) -> None:
    """With `writes`, other keys in the range change between the pages, which are then read at an old revision."""
    revision = int(cluster.status(server)["header"]["revision"])
    for start in starts:
        if writes:
            client.call("KV/Put", message({1: random.choice(starts), 2: b"changed"}))
        client.call("KV/Range", message({1: start, 2: b"/d0", 3: PAGE_KEYS, 4: revision}))


def fetch(url: str, body: bytes | None = None) -> None:
    with urllib.request.urlopen(url, body, PATIENCE_SECONDS) as response:
        while response.read(1 << 20):
            pass


def through_proxy(server: Server, arguments: tuple[str, ...], read: Callable[[Server], None]) -> None:
    with proxies.Proxy(server, *arguments) as proxy:
        read(proxy)


def run(server: Server, program: str, words: str) -> None:
    flags = [f"--endpoints={server.target}", f"--command-timeout={PATIENCE_SECONDS}s"] if program == "kvorumctl" else []
    done = subprocess.run([Path(BIN, program), *flags, *words.split()], cwd=server.directory, stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True, check=False)
    # These two report their findings with the status 1.
    if done.returncode != 0 and not (done.returncode == 1 and words.startswith(("diff", "doctor"))):
        fail(f"{program} {words}: {done.stderr}")


def operations(server: Server, client: Client, keys: list[bytes]) -> Iterator[tuple[str, Operation]]:
    def list_keys(target: Server) -> None:
        with contextlib.closing(Client(target.port, 16 << 20)) as other:
            other.call("KV/RangeStream", message({1: b"/d/", 2: b"/d0"}), len(keys) * VALUE_BYTES // 2)

    def list_v2_keys(target: Server) -> None:
        fetch(f"http://{target.target}/v2/keys/d?recursive=true&sorted=true")

    starts = sorted(keys)[::PAGE_KEYS]
    yield "paginated list", functools.partial(list_in_pages, server, client, starts, writes=False)
    yield "paginated list, with writes", functools.partial(list_in_pages, server, client, starts, writes=True)
    yield "streamed list", functools.partial(list_keys, server)
    yield "list through grpc-proxy", functools.partial(through_proxy, server, proxies.GRPC_PROXY, list_keys)
    yield "list through gateway", functools.partial(through_proxy, server, proxies.GATEWAY, list_keys)
    body = b'{"key":"%s","range_end":"%s"}' % (base64.b64encode(b"/d/"), base64.b64encode(b"/d0"))
    yield "JSON list", functools.partial(fetch, f"{server.client_url}/v3/kv/range", body)
    yield "v2 list", functools.partial(list_v2_keys, server)
    yield "v2 list through the proxy", functools.partial(through_proxy, server, proxies.HTTP_PROXY, list_v2_keys)
    for program, commands in (("kvorumctl", CONTROL), ("kvorumutl", UTILITY)):
        for words in commands:
            yield f"{program} {words}", functools.partial(run, server, program, words.format(key=keys[0].decode()))


def measure(count: int, words: list[str]) -> Iterator[tuple[str, tuple[float, float]]]:
    with tempfile.TemporaryDirectory(prefix="kvorum-bench-") as directory:
        server, keys = Server("kvorum", str(Path(BIN, "kvorum")), directory), names(count)
        server.kvorum_flags = ["--enable-v2", "--unsafe-no-fsync", "--scrub-interval=0"]
        server.start()
        try:
            with contextlib.closing(Client(server.port, 16 << 20)) as client:
                fill(server, client, keys)
                for name, operation in operations(server, client, keys):
                    if any(word in name for word in words):
                        member, tool = server.cpu_seconds(), children_cpu_seconds()
                        operation()
                        yield name, (server.cpu_seconds() - member, children_cpu_seconds() - tool)
        finally:
            server.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, nargs="+", default=[1000, 200_000, 2_000_000], help="the sizes, ascending")
    parser.add_argument("--only", default="", help="operations whose name has one of these words, separated by commas")
    options = parser.parse_args()
    sizes = [dict(measure(count, options.only.split(","))) for count in options.keys]
    print(f"{'':60}" + "".join(f"{count:>15,}" for count in options.keys))
    for name in sizes[0]:
        line = f"{name:60}" + "".join(f"{size[name][0]:8.2f} +{size[name][1]:5.2f}" for size in sizes)
        if len(sizes) > 1:
            line += f"{sum(sizes[-1][name]) / sum(sizes[-2][name]) * options.keys[-2] / options.keys[-1]:8.1f}"
        print(line)


if __name__ == "__main__":
    main()
