"""One member under a real kube-apiserver, which gets the first requests of the Kubernetes load one at a time."""

from __future__ import annotations

import itertools
from pathlib import Path

import kubernetes_corpus
from harness import Server

import cluster

REQUESTS_PER_SECOND = 1000  # of --seconds; the API server is much slower


def measure(server: Server, seconds: float) -> dict[str, float]:
    with kubernetes_corpus.api_server(Path(server.directory), server.client_url) as api:
        requests = list(itertools.islice(kubernetes_corpus.prepare(api), int(seconds * REQUESTS_PER_SECOND)))
        before = server.cpu_seconds()
        for request in requests:
            kubernetes_corpus.call(api, request)
        return {"CPU ms per 1,000": (server.cpu_seconds() - before) * 1e6 / len(requests),
                "database MiB": int(cluster.status(server)["dbSize"]) / 2**20}


MEASUREMENTS = {"one member under a real kube-apiserver": measure}
