"""Measures repeated requests with h2load, and TLS connections. nghttpd, serving a static file, is the baseline."""

import functools
import os
import re
import socket
import ssl
import struct
import subprocess
import time
from collections.abc import Callable
from typing import Any

import certificates
from harness import Running, fail, free_port, kvorum_bench
from http2_client import message

Figures = dict[str, float]

KEYS = 10_000
CONNECTIONS = 2_000

ONE_KEY = b"bench/" + b"0" * 26
SERIALIZABLE = b"\x38\x01"
GET = ("/etcdserverpb.KV/Range", message({1: ONE_KEY}) + SERIALIZABLE)
LIST = ("/etcdserverpb.KV/Range", message({1: b"bench/", 2: b"bench0"}) + SERIALIZABLE)
PUT = ("/etcdserverpb.KV/Put", message({1: ONE_KEY, 2: b"v" * 256}))


class FileServer(Running):  # type: ignore[misc]  # harness.py has no types
    """nghttpd with one file."""

    kind = "nothing"

    def __init__(self, directory: str, size: int, tls: bool, trailer: bool) -> None:
        self.directory = directory
        self.port = free_port()
        self.tls = tls
        self.trailer = trailer
        os.makedirs(os.path.join(directory, "files"))
        with open(os.path.join(directory, "files", "answer"), "wb") as file:
            file.write(b"v" * size)

    @property
    def client_url(self) -> str:
        return f"{'https' if self.tls else 'http'}://127.0.0.1:{self.port}"

    def start(self) -> FileServer:
        command = ["nghttpd", "--workers=2", f"--htdocs={self.directory}/files"]
        if self.trailer:
            command.append("--trailer=grpc-status: 0")
        if self.tls:
            certificate, key = certificates.Authority(self.directory).make("server", "IP:127.0.0.1")
            command += [str(self.port), key, certificate]
        else:
            command += ["--no-tls", str(self.port)]
        self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
        while self.process.poll() is None:
            try:
                socket.create_connection(("127.0.0.1", self.port)).close()
                return self
            except ConnectionRefusedError:
                time.sleep(0.002)
        fail("nghttpd did not start")
        return self


def use_tls(server: Any) -> None:
    server.stop()
    certificates.Authority(server.directory).make("server", "IP:127.0.0.1")
    server.certificate = os.path.join(server.directory, "server")
    server.launch()
    server.wait_ready()


class Load:
    """Repeats one request. With `same_frames`, nghttpd also receives the request body, and responds with a trailer."""

    def __init__(self, request: tuple[str, bytes], connections: int, streams: int, *, requests: int = 200_000,
                 value_bytes: int = 256, tls: bool = False, same_frames: bool = False) -> None:
        self.request = request
        self.connections = connections
        self.streams = streams
        self.requests = requests
        self.value_bytes = value_bytes
        self.tls = tls
        self.same_frames = same_frames

    def baseline(self, directory: str) -> FileServer | None:
        if self.request is PUT:
            return None
        keys = KEYS if self.request is LIST else 1
        return FileServer(directory, keys * (len(ONE_KEY) + self.value_bytes), self.tls, self.same_frames)

    def __call__(self, server: Any, _: float) -> Figures:
        log = os.path.join(server.directory, "h2load")
        command = ["h2load", "-n", str(self.requests), "-c", str(self.connections), "-m", str(self.streams),
                   f"--log-file={log}"]
        path, message = self.request
        if server.kind == "nothing":
            path = "/answer"
        else:
            kvorum_bench(server, "fill", keys=KEYS, value_bytes=self.value_bytes)
            if self.tls:
                use_tls(server)
        if server.kind != "nothing" or self.same_frames:
            body = os.path.join(server.directory, "request")
            with open(body, "wb") as file:
                file.write(b"\0" + struct.pack(">I", len(message)) + message)
            command += ["-d", body, "-H", "content-type: application/grpc", "-H", "te: trailers"]
        command.append(f"{server.client_url}{path}")
        before = server.cpu_seconds()
        out = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        cpu = server.cpu_seconds() - before
        rates = re.findall(r"([\d.]+) req/s", out)
        if not rates or f"{self.requests} 2xx" not in out:
            fail(f"h2load against {server.kind}: {out}")
        with open(log, encoding="ascii") as lines:
            micros = sorted(int(line.split()[2]) for line in lines)
        return {"per second": float(rates[0]), "p50 µs": micros[len(micros) // 2], "p99 µs": micros[len(micros) * 99 // 100],
                "CPU ms per 1,000": cpu * 1e6 / self.requests}


def tls_connections(server: Any, _: float, resume: bool = False) -> Figures:
    """Each connection sends one small request, so that the server completes the handshake."""
    use_tls(server)
    context = ssl.create_default_context(cafile=os.path.join(server.directory, "ca.pem"))
    context.set_ecdh_curve("prime256v1")  # the default curve differs between machines
    before = server.cpu_seconds()
    session = None
    for _ in range(CONNECTIONS):
        plain = socket.create_connection(("127.0.0.1", server.port))
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with context.wrap_socket(plain, server_hostname="127.0.0.1", session=session) as connection:
            connection.sendall(b"GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
            connection.recv(4096)
            if session and not connection.session_reused:
                fail(f"{server.kind} did not resume a TLS session")
            session = connection.session if resume else None
    return {"CPU ms per 1,000": (server.cpu_seconds() - before) * 1e6 / CONNECTIONS}


LOADS = {
    "get of one key, h2load 16 × 1": Load(GET, 16, 1),
    "get of one key, h2load 16 × 8": Load(GET, 16, 8),
    "get of one key, h2load 16 × 8, same frames for nghttpd": Load(GET, 16, 8, same_frames=True),
    "get of one key, h2load 16 × 64": Load(GET, 16, 64),
    "put of one key, h2load 16 × 8": Load(PUT, 16, 8),
    "get of one key under TLS, h2load 16 × 8": Load(GET, 16, 8, tls=True),
    "put of one key under TLS, h2load 16 × 8": Load(PUT, 16, 8, tls=True),
    "list of 10,000 keys × 1 KiB, h2load 4 × 1": Load(LIST, 4, 1, requests=400, value_bytes=1024),
    "list of 10,000 keys × 1 KiB under TLS, h2load 4 × 1": Load(LIST, 4, 1, requests=200, value_bytes=1024, tls=True),
}
MEASUREMENTS: dict[str, Callable[[Any, float], Figures]] = {
    **LOADS,
    "TLS connections": tls_connections,
    "TLS connections, resumed": functools.partial(tls_connections, resume=True),
}


def nothing_for(name: str, directory: str) -> FileServer | bool | None:
    """The baseline server, whose file has the size of the response. Without a directory, returns only whether a baseline exists."""
    load = LOADS.get(name)
    if load is None or load.request is PUT:
        return None
    return load.baseline(directory) if directory else True
