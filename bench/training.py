"""The load from which the compiler learns what the server does often (scripts/pgo).

Code that runs rarely here is compiled for size. So each kind of request comes both alone and in batches.
"""

import argparse
import contextlib
import os
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "tests/support"))

import h2load
import kubernetes_corpus
import kubernetes_load
import v2_api
from harness import fail, held, kvorum_bench, release

import cluster


@contextlib.contextmanager
def running(kind: Any, program: str) -> Iterator[Any]:
    """A server writes the profile on exit."""
    with tempfile.TemporaryDirectory(prefix="kvorum-training-") as directory:
        server = kind("kvorum", program, directory).start()
        try:
            yield server
        finally:
            server.stop()


def keys(server: Any, scale: float) -> None:
    kvorum_bench(server, "fill", keys=10_000)
    for workload in ("put", "get", "get-linearizable", "txn"):
        for connections, streams, seconds in ((1, 1, 3), (16, 1, 1), (16, 8, 0.5)):
            kvorum_bench(server, "run", workload=workload, connections=connections, streams=streams, seconds=seconds * scale)
    kvorum_bench(server, "run", workload="list", connections=1, streams=1, seconds=0.3 * scale)


def watches_and_leases(server: Any, scale: float) -> None:
    count = round(20_000 * scale)
    kvorum_bench(server, "watch-fanout", watchers=count // 20, watch_streams=10, events=100)
    kvorum_bench(server, "watch-keys", keys=count // 2, watch_streams=10, events=count, streams=100)
    release(held(server, "hold-leases", leases=count, connections=16, streams=8)[0])


def maintenance(server: Any) -> None:
    compaction = {"revision": cluster.status(server)["header"]["revision"], "physical": True}
    for path, body in (("/v3/maintenance/defragment", {}), ("/v3/maintenance/hashkv", {}), ("/v3/kv/compaction", compaction)):
        if cluster.ask(server, path, body, timeout=60) is None:
            fail(f"{path} failed: {server.last_words()}")


def kubernetes(three: cluster.Cluster, scale: float) -> None:
    corpus = Path(three.directory, "corpus")
    kubernetes_corpus.write(corpus, kubernetes_corpus.synthetic_pods(round(3000 * scale), 5))
    with kubernetes_load.api_servers(three, corpus, streams=2) as (process, _):
        kubernetes_load.go_on(process)
        time.sleep(kubernetes_load.MIN_SECONDS * scale)
        kubernetes_load.finish(process, three)


def train(program: str, scale: float) -> None:
    with running(v2_api.V2Server, program) as server:
        keys(server, scale)
        watches_and_leases(server, scale)
        v2_api.put(16)(server, 2 * scale)
        v2_api.get(16)(server, scale)
        server.stop()
        server.start()
        maintenance(server)
        h2load.Load(h2load.GET, 16, 1, requests=round(30_000 * scale), tls=True)(server, 0)
    with running(cluster.Cluster, program) as three:
        keys(three, scale)
        three.target = ",".join(member.target for member in three.followers())
        keys(three, scale / 2)
    with running(kubernetes_load.tls_cluster, program) as three:
        kubernetes(three, scale)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="the server")
    parser.add_argument("--scale", type=float, default=1, help="of the amount of each load")
    options = parser.parse_args()
    train(options.program, options.scale)


if __name__ == "__main__":
    main()
