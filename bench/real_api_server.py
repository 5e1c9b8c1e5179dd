"""One member under a real kube-apiserver, which gets the first requests of the Kubernetes load one at a time."""

import itertools
import time
from pathlib import Path

import kubernetes_corpus
from harness import Server
from kubernetes_load import SETTLE_SECONDS

import cluster

REQUESTS = 4000


def measure(server: Server, _: float) -> dict[str, float]:
    with kubernetes_corpus.api_server(Path(server.directory), server.client_url) as api:
        requests = list(itertools.islice(kubernetes_corpus.prepare(api), REQUESTS))
        before = server.cpu_seconds()
        for request in requests:
            kubernetes_corpus.call(api, request)
        time.sleep(SETTLE_SECONDS)
        return {"CPU ms per 1,000": (server.cpu_seconds() - before) * 1e6 / len(requests),
                "database MiB": int(cluster.status(server)["dbSize"]) / 2**20}


MEASUREMENTS = {"one member under a real kube-apiserver": measure}
