"""A real kube-apiserver on a test's cluster, and a client for that server."""

import contextlib
import http.client
import json
import ssl
from pathlib import Path

from kubernetes import api_server_flags, program
from tool import Process

import cluster
from cluster import wait_until

TIMEOUT_SECONDS = 5 * cluster.PATIENCE
WIDGET_DEFINITION = {"metadata": {"name": "widgets.example.com"}, "spec": {
    "group": "example.com", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
    "versions": [{"name": "v1", "served": True, "storage": True,
                  "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}}
MAPS = "/api/v1/namespaces/default/configmaps"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"


class Api:
    def __init__(self, port):
        self.port = port
        self.tls = ssl.create_default_context()
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE

    @contextlib.contextmanager
    def request(self, method, path, body=None):
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=TIMEOUT_SECONDS)) as connection:
            connection.request(method, path, body and json.dumps(body), {"Authorization": "Bearer token", "Content-Type": "application/json"})
            yield connection.getresponse()

    def call(self, method, path, body=None):
        with self.request(method, path, body) as response:
            assert response.status < 300, f"{method} {path}: {response.read()[:500]}"
            return json.load(response)

    def serves(self, path):
        with contextlib.suppress(OSError), self.request("GET", path) as response:
            return response.status == 200
        return False


@contextlib.contextmanager
def api_server(members, compaction_interval):
    api = Api(cluster.free_port())
    command = [program("kube-apiserver"), *api_server_flags(Path(members.folder), [member.endpoint for member in members.members]),
               "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", f"--secure-port={api.port}",
               f"--etcd-compaction-interval={compaction_interval}"]
    with Process(command, members.folder):
        wait_until(lambda: api.serves("/readyz") and api.serves("/api/v1/namespaces/default"), "the API server is ready", TIMEOUT_SECONDS)
        yield api


def renew_lease(api, stop):
    """Returns the number of renewals. A renewal that fails is not repeated, but fails the test."""
    lease, renewals = api.call("POST", LEASES, {"metadata": {"name": "node"}}), 0
    while not stop.wait(0.05):
        renewals += 1
        lease = api.call("PUT", f"{LEASES}/node", lease | {"spec": {"leaseTransitions": renewals}})
    return renewals
