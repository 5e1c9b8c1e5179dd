"""How members and proxies handle HEAD, pings and clients that disconnect."""

import collections
import contextlib
import json
import re
import socket
import ssl
import struct
import subprocess

import pytest
from calls import request
from grpc_proxy import GrpcProxy
from hostile import ACK, PING, SETTINGS, frame, message
from secure import SecureCluster
from tcp_gateway import Gateway

from cluster import PATIENCE, STABLE_LEADER, Cluster, Member, text64, wait_until
from proxy import Proxy

pytestmark = pytest.mark.asan

PATHS = ("/metrics", "/health", "/readyz", "/version", "/debug/vars", "/console/", "/v2/keys/", "/v2/keys/none",
         "/v2/members", "/v3/kv/range", "/proxy/metrics", "//health", "/nothing")
NAME = text64("job")


def connect(port: int, context: ssl.SSLContext | None = None) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
    return context.wrap_socket(connection, server_hostname="127.0.0.1") if context else connection


def test_head_has_no_body(new_cluster) -> None:
    cluster = new_cluster(["kvorum"])
    (member,) = cluster.start().members
    with Proxy("kvorum", cluster) as proxy, GrpcProxy("kvorum", member.endpoint) as grpc_proxy:
        for port in (member.client_port, member.listen_port, proxy.client_port, grpc_proxy.client_port):
            for path in PATHS:
                with connect(port) as connection:
                    connection.sendall(f"HEAD {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".encode())
                    assert connection.makefile("rb").read().split(b"\r\n\r\n", 1)[1] == b"", (port, path)
                # curl fails if the response has a body.
                subprocess.run(["curl", "-sSI", "--http2-prior-knowledge", f"http://127.0.0.1:{port}{path}"],
                               stdout=subprocess.DEVNULL, timeout=PATIENCE, check=True)


def test_an_idle_tls_connection_may_ping() -> None:
    with SecureCluster(["kvorum"]) as cluster:
        (member,) = cluster.start().members
        with connect(member.client_port, cluster.context) as connection, connection.makefile("rb") as answers:
            connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0))
            for _ in range(10):
                connection.sendall(frame(PING, 0, 0, b"still on"))
                head = b""
                while head[3:5] != bytes([PING, ACK]):
                    head = answers.read(9)
                    assert head, "the connection was closed"
                    answers.read(int.from_bytes(head[:3], "big"))
            connection.sendall(frame(PING, 0, 0, b"flooding") * 1500)
            assert b"too_many_pings" in answers.read()


def test_debug_vars_show_the_progress_of_followers(new_cluster) -> None:
    members = new_cluster(["kvorum"] * 3, STABLE_LEADER).start()

    def progress(member):
        return json.loads(request(member.client_port, "GET", "/debug/vars")[1])["raft.status"]["progress"]

    leader = members.leader()
    leader.client().put("k", "v")
    index, ids = int(leader.status()["raftIndex"]), {f"{member.id():x}" for member in members.members}
    wait_until(lambda: {name for name, one in progress(leader).items() if one["match"] >= index and one["state"] == "StateReplicate"} == ids,
               "all members have the write")
    assert progress(members.followers()[0]) == {}


def test_hanging_up_in_a_handshake_is_worth_no_warning() -> None:
    with SecureCluster(["kvorum"], flags=["--log-level=debug"]) as cluster:
        (member,) = cluster.start().members
        for port in (member.client_port, member.listen_port):
            for sent in (b"", b"\x16\x03\x01\x02"):
                for resets in (0, 1):
                    with connect(port) as connection:
                        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
                        connection.sendall(sent)
        with connect(member.client_port) as connection:
            connection.sendall(b"GET / HTTP/1.1\r\n\r\n")

            def levels() -> list[str]:
                return sorted(re.findall(r'"level":"(\w+)".*rejected connection', member.log()))

            wait_until(lambda: len(levels()) == 9, "each connection is logged")
        assert levels() == ["debug"] * 8 + ["warn"], levels()


def counts(member: Member) -> collections.Counter[str]:
    """How many calls of each method were started and cancelled: "started Lock", "Canceled Lock"."""
    with contextlib.closing(member.client().connect(PATIENCE)) as connection:
        connection.request("GET", "/metrics")
        text = connection.getresponse().read().decode()
    found = re.findall(r'^grpc_server_(?:(started)_total{|handled_total{grpc_code="(Canceled)",)grpc_method="(\w+)".* (\d+)$',
                       text, re.MULTILINE)
    sums: collections.Counter[str] = collections.Counter()
    for started, code, method, count in found:
        sums[f"{started or code} {method}"] += int(count)
    return sums


def post(connection: socket.socket, path: str, body: str) -> None:
    connection.sendall(f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())


def stop_sending(connection: socket.socket) -> None:
    """A server cannot distinguish this from a close."""
    if isinstance(connection, ssl.SSLSocket):
        connection.setblocking(False)
        with contextlib.suppress(ssl.SSLWantReadError):
            connection.unwrap()
    else:
        connection.shutdown(socket.SHUT_WR)


def is_open(connection: socket.socket) -> bool:
    connection.setblocking(False)
    try:
        return connection.recv(1) != b""
    except (BlockingIOError, ssl.SSLWantReadError):
        return True


def check_that_leaving_cancels(member: Member, port: int, context: ssl.SSLContext | None = None) -> None:
    """The call must be cancelled at once: before a watch whose client left earlier, and which gets the usual grace period."""
    def check(path: str, method: str) -> None:
        lease = member.client().call("lease/grant", {"TTL": 600})["ID"]
        before = counts(member)
        with connect(port, context) as watch, connect(port, context) as waiter:
            post(watch, "/v3/watch", "")
            post(waiter, path, json.dumps({"name": NAME, "lease": lease}))
            wait_until(lambda: (counts(member) - before)[f"started {method}"], f"{method} waits")
            stop_sending(watch)
            stop_sending(waiter)
            wait_until(lambda: (counts(member) - before)[f"Canceled {method}"], f"{method} is cancelled")
            assert is_open(watch)

    check("/v3/lock/lock", "Lock")
    check("/v3beta/election/campaign", "Campaign")


def test_a_json_call_that_waits_is_cancelled_when_its_client_leaves() -> None:
    with Cluster(["kvorum"]) as cluster:
        (member,) = cluster.start().members
        member.client().call("lock/lock", {"name": NAME})
        with Proxy("kvorum", cluster) as proxy, Gateway(f"--endpoints={member.endpoint}") as gateway:
            for server in (member, proxy, gateway):
                check_that_leaving_cancels(member, server.client_port)
    with SecureCluster(["kvorum"]) as cluster:
        (member,) = cluster.start().members
        member.client().call("lock/lock", {"name": NAME})
        check_that_leaving_cancels(member, member.client_port, cluster.context)


def test_a_grpc_call_is_cancelled_through_the_proxies(new_cluster) -> None:
    cluster = new_cluster(["kvorum"])
    (member,) = cluster.start().members
    member.client().call("lock/lock", {"name": NAME})
    with Proxy("kvorum", cluster) as proxy, GrpcProxy("kvorum", member.endpoint) as grpc_proxy:
        for number, server in enumerate((proxy, grpc_proxy), 1):
            with subprocess.Popen(["curl", "-s", "--http2-prior-knowledge", "-Hcontent-type: application/grpc",
                                   "--data-binary", "@-", f"http://{server.endpoint}/v3lockpb.Lock/Lock"],
                                  stdin=subprocess.PIPE) as curl:
                try:
                    curl.stdin.write(message(b"\x0a\x03job"))
                    curl.stdin.close()
                    wait_until(lambda number=number: counts(member)["started Lock"] > number, "the call waits")
                finally:
                    curl.kill()
            wait_until(lambda number=number: counts(member)["Canceled Lock"] == number, "the call is cancelled")


def test_a_client_that_only_stops_sending_gets_its_answer() -> None:
    with Cluster(["kvorum"]) as cluster, connect(cluster.start().members[0].client_port) as connection:
        post(connection, "/v3/kv/put", json.dumps({"key": NAME}))
        stop_sending(connection)
        assert connection.makefile("rb").read().startswith(b"HTTP/1.1 200 ")
