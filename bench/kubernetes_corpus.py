"""A history of Kubernetes objects, written by a real API server. As a script, creates the file and prints the path.

The file has a record for each put, in the order of revisions: the key's size, the key, the value's size, the value.
Sizes are 4 bytes, little-endian.
"""

import base64
import contextlib
import hashlib
import http.client
import json
import os
import random
import ssl
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

import kubernetes_objects
from harness import BIN, PATIENCE_SECONDS, Server, fail, free_port

import cluster

VERSION = "1.34.3"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "kvorum")
API_SERVER = CACHE / f"kubernetes-{VERSION}/bin/kube-apiserver"
RESOURCES = tuple(f"/registry/{name}/".encode() for name in
                  ("pods", "minions", "leases/kube-node-lease", "events", "example.com/releases", "secrets"))
ENCRYPTED = b"k8s:enc:aescbc:v1:key1:"


def call(api: http.client.HTTPSConnection, request: kubernetes_objects.Request) -> None:
    kind = "strategic-merge-patch+json" if request.path.startswith("/api/") else "merge-patch+json"
    api.request(request.method, f"{request.path}?fieldManager={request.manager}", json.dumps(request.body).encode(), {
        "Authorization": "Bearer token", "Content-Type": f"application/{kind if request.method == 'PATCH' else 'json'}",
        "Accept": "application/vnd.kubernetes.protobuf, application/json"})
    response = api.getresponse()
    answer = response.read()
    if response.status >= 300:
        fail(f"kube-apiserver refused {request.method} {request.path}: {answer[:1000]!r}")


def serves(api: http.client.HTTPSConnection, path: str) -> bool:
    try:
        api.request("GET", path, headers={"Authorization": "Bearer token"})
        response = api.getresponse()
        response.read()
    except OSError:
        api.close()
        return False
    return response.status == 200


def wait_for(api: http.client.HTTPSConnection, path: str) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not serves(api, path):
        if time.monotonic() > deadline:
            fail(f"kube-apiserver does not serve {path}")
        time.sleep(0.2)


@contextlib.contextmanager
def api_server(folder: Path, store_url: str, *flags: str) -> Iterator[http.client.HTTPSConnection]:
    """An API server that encrypts secrets and never compacts."""
    key, tokens, encryption, port = folder / "key.pem", folder / "tokens.csv", folder / "encryption.json", free_port()
    subprocess.run(["openssl", "genrsa", "-out", key], check=True, capture_output=True)
    tokens.write_text("token,admin,admin,system:masters\n", encoding="ascii")
    provider = {"aescbc": {"keys": [{"name": "key1", "secret": base64.b64encode(os.urandom(32)).decode()}]}}
    encryption.write_text(json.dumps({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
                                      "resources": [{"resources": ["secrets"], "providers": [provider]}]}), encoding="ascii")
    command = [str(API_SERVER), f"--etcd-servers={store_url}", "--etcd-compaction-interval=0", *flags,
               "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", f"--secure-port={port}",
               f"--cert-dir={folder}", f"--token-auth-file={tokens}", f"--encryption-provider-config={encryption}",
               f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}", "--service-account-issuer=bench",
               "--service-cluster-ip-range=10.96.0.0/16", "--enable-priority-and-fairness=false"]
    tls = ssl.create_default_context()
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    with (folder / "api.log").open("wb") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", port, context=tls)) as api:
                wait_for(api, "/api/v1/namespaces/kube-node-lease")
                yield api
        finally:
            process.kill()


def puts(target: str, last_revision: int) -> Iterator[tuple[bytes, bytes]]:
    """The keys and values of a member's whole history."""
    with contextlib.closing(http.client.HTTPConnection(target, timeout=PATIENCE_SECONDS)) as connection:
        connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": "AA==", "range_end": "AA==", "start_revision": 1}}))
        for line in connection.getresponse():
            for event in json.loads(line)["result"].get("events", []):
                if "value" in event["kv"]:
                    yield base64.b64decode(event["kv"]["key"]), base64.b64decode(event["kv"]["value"])
                if int(event["kv"]["mod_revision"]) >= last_revision:
                    return
    fail("the watch ended before the history did")


def write(path: Path, records: Iterable[tuple[bytes, bytes]]) -> None:
    """Renames the file into place once complete."""
    with path.with_suffix(".new").open("wb") as file:
        file.writelines(struct.pack("<I", len(part)) + part for record in records for part in record)
    path.with_suffix(".new").rename(path)


def read(path: Path) -> Iterator[tuple[bytes, bytes]]:
    with path.open("rb") as file:
        parts = (file.read(struct.unpack("<I", size)[0]) for size in iter(lambda: file.read(4), b""))
        yield from zip(parts, parts, strict=True)


def synthetic_pods(pods: int, versions: int) -> Iterator[tuple[bytes, bytes]]:
    """Records of 8 KB that a dictionary compresses well. They need no API server."""
    lines = [f"field-{random.Random(i).getrandbits(64):x}: " for i in range(300)]
    for version in range(versions):
        for number in range(pods):
            chance = random.Random(f"{number}/{version}")
            value = "".join(f"{line}{chance.random() if i % 40 == 0 else i}\n" for i, line in enumerate(lines))
            yield f"/registry/pods/default/{number}".encode(), value.encode()


def prepare(api: http.client.HTTPSConnection) -> Iterable[kubernetes_objects.Request]:
    """Creates what the requests of the history need, and returns those requests."""
    objects = kubernetes_objects.Objects(seed=1)
    for request in objects.foundation():
        call(api, request)
    wait_for(api, "/apis/example.com/v1/releases")
    return objects.history()


def make(path: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="kvorum-bench-") as folder:
        store = Server("kvorum", str(Path(BIN, "kvorum")), folder)
        store.cluster_flags.append("--unsafe-no-fsync")
        store.start()
        try:
            with api_server(Path(folder), store.client_url, "--watch-cache=false") as api:
                for request in prepare(api):
                    call(api, request)
            history = puts(store.target, int(cluster.status(store)["header"]["revision"]))
            write(path, ((key, value) for key, value in history if key.startswith(RESOURCES)))
        finally:
            store.stop()


def corpus() -> Path:
    """Creates the corpus unless cached, which takes some minutes."""
    generator = hashlib.sha256(Path(kubernetes_objects.__file__).read_bytes()).hexdigest()[:12]
    path = CACHE / f"kubernetes-corpus-{VERSION}-{generator}.bin"
    if not path.exists():
        if not API_SERVER.exists():
            fail("there is no kube-apiserver: python3 tests/support/kubernetes.py installs it")
        print(f"making {path}", file=sys.stderr)
        make(path)
    return path


def encrypted_corpus() -> Path:
    """A corpus with the same sizes, as stored by an API server that encrypts every object."""
    path = corpus().with_suffix(".encrypted")
    if not path.exists():
        chance = random.Random(1)
        write(path, ((key, ENCRYPTED + chance.randbytes(len(value) - len(ENCRYPTED))) for key, value in read(corpus())))
    return path


if __name__ == "__main__":
    print(corpus())
