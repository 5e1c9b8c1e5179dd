"""Every method, by many clients at once, against the measured memory of a member with a limit of 512 MiB.

The member must stay within the limit, and must refuse or cut off nobody while less than half of the limit is in use.
"""

import base64
import concurrent.futures
import contextlib
import dataclasses
import functools
import json
import re
import resource
import socket
import subprocess
from pathlib import Path

import pytest
from calls import call, metric, refusal, request
from memory_limit import LIMIT, limited_member, measured
from secure import SecureCluster

import cluster
from cluster import text64

pytestmark = [pytest.mark.part("overload"), pytest.mark.time_limit(900)]

ROOT = Path(__file__).resolve().parents[3]
PROTOS = {path: path.read_text() for path in (ROOT / "proto").glob("*.proto")}
METHODS = {f"{service}/{method}": (path, re.search(r"package (.*);", text)[1], message)
           for path, text in PROTOS.items() for service, body in re.findall(r"^service (\w+) {(.*?)^}", text, re.MULTILINE | re.DOTALL)
           for method, message in re.findall(r"rpc (\w+)\((?:stream )?(\w+)", body)}
ALL = {"key": b"d/", "range_end": b"d0"}
ONE = {"key": b"d/" + b"0" * 98}
LEASE = 7
DATA = {"few_large_values": (100, 1_000_000), "many_small_values": (200_000, 100)}


@dataclasses.dataclass
class Row:
    method: str
    route: str
    body: dict
    clients: int = 6
    is_endless: bool = False  # the client disconnects after receiving half the size of the keys' data
    deletes: bool = False


def txn(*operations, **more):
    return {"success": [{f"request_{kind}": body} for kind, body in operations], **more}


MARK = ("put", {"key": b"mark", "value": b"x"})
ROWS = [
    Row("KV/Range", "kv/range", ONE | {"serializable": True}, 100),
    *(Row("KV/Range", "kv/range", ALL | options) for options in [
        {"revision": 0}, {"keys_only": True}, {"count_only": True}, {"sort_order": 2, "sort_target": 3}, {"sort_target": 4},
        {"sort_target": 2, "limit": 1}, {"min_mod_revision": 1, "max_mod_revision": 1 << 40, "min_create_revision": 1, "max_create_revision": 1 << 40}]),
    Row("KV/RangeStream", "", ALL),
    Row("KV/RangeStream", "", ALL | {"sort_target": 1}),
    Row("KV/Txn", "kv/txn", txn(("range", ALL))),
    Row("KV/Txn", "kv/txn", txn(MARK, ("range", ALL))),
    Row("KV/Txn", "kv/txn", txn(*[("range", ONE)] * 16), 40),
    Row("KV/Txn", "kv/txn", txn(MARK, compare=[ALL | {"result": 3, "target": 3}, ALL | {"result": 3, "target": 2}]), 20),
    Row("Watch/Watch", "watch", {"create_request": ALL | {"start_revision": 1}}, is_endless=True),
    Row("Lease/LeaseTimeToLive", "lease/timetolive", {"ID": LEASE, "keys": True}, 20),
    Row("Maintenance/Snapshot", "maintenance/snapshot", {}, 3),
    Row("Election/Observe", "election/observe", {"name": b"d"}, 40, is_endless=True),
    Row("KV/Put", "kv/put", ONE | {"prev_kv": True, "ignore_value": True, "ignore_lease": True}, 100),
    Row("KV/Put", "kv/put", {"key": b"upload", "value": b"v" * 1_000_000, "lease": 0}, 100),
    Row("Watch/Watch", "watch", {"create_request": ONE | {"start_revision": 1, "prev_kv": True, "fragment": True, "progress_notify": True,
                                                          "filters": [1], "watch_id": 1}}, 100, is_endless=True),
    Row("KV/DeleteRange", "kv/deleterange", ALL | {"prev_kv": True}, deletes=True),
    Row("Lease/LeaseRevoke", "lease/revoke", {"ID": LEASE}, 1, deletes=True),
]
# The other methods get an empty request, and may fail for another reason than memory. These would wait for ever.
WAITING = {"Lock/Lock": {"lease": 1}, "Election/Campaign": {"lease": 1}, "Health/Watch": None}


def text_format(body):
    def shown(value):
        return f"{{ {text_format(value)} }}" if isinstance(value, dict) else json.dumps(value.decode() if isinstance(value, bytes) else value)

    return " ".join(f"{name}: {shown(one)}" for name, value in body.items() for one in (value if isinstance(value, list) else [value]))


def grpc_frame(method, body):
    path, package, message = METHODS[method]
    encoded = subprocess.run(["protoc", f"-I{ROOT}", f"--encode={package}.{message}", path], input=text_format(body).encode(),
                             capture_output=True, check=True).stdout
    return len(encoded).to_bytes(5, "big") + encoded


def grpc_words(member, method):
    return ["--http2-prior-knowledge", "-Hcontent-type: application/grpc", "-Hte: trailers", f"http://{member.endpoint}/{METHODS[method][1]}.{method}"]


def ask(words, body, enough_bytes=0):
    """Returns the headers and trailers of a failed call."""
    with subprocess.Popen(["curl", "-sSN", "--noproxy", "*", "-m200", "-HExpect:", "-D/dev/stderr", *(["--data-binary", "@-"] if body else []), *words],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE if enough_bytes else subprocess.DEVNULL, stderr=subprocess.PIPE) as curl:
        curl.stdin.write(body)
        curl.stdin.close()
        while enough_bytes > 0 and (piece := curl.stdout.read1()):
            enough_bytes -= len(piece)
            if enough_bytes <= 0:
                curl.kill()
                return ""
        said = curl.stderr.read().decode()
        return "" if curl.wait() == 0 and not enough_bytes and re.search(r"HTTP/1.1 20|grpc-status: 0", said) else said


def storm(member, what, clients, one_call, counts=bool, max_bytes=LIMIT):
    failures = []
    with measured(member, what, failures, max_bytes), concurrent.futures.ThreadPoolExecutor(clients) as pool:
        failures += filter(counts, pool.map(lambda _: one_call(), range(clients)))


def fill(member, keys, value_bytes, lease=LEASE):
    if lease and not call(member, "lease/leases").get("leases"):
        call(member, "lease/grant", {"ID": lease, "TTL": 10_000})
    step = min(2000, 1_000_000 // value_bytes)
    for first in range(0, keys, step):
        value = text64(str(first).ljust(value_bytes, "v"))
        call(member, "kv/txn", txn(*(("put", {"key": text64(f"d/{number:098}"), "value": value, "lease": lease}) for number in range(first, first + step))))


@pytest.mark.parametrize(("keys", "value_bytes", "protocol", "pace"), [
    pytest.param(*DATA[data], protocol, pace, id=f"{data}_over_{protocol}_with_{pace}_readers")
    for data in DATA for protocol in ("grpc", "json") for pace in ("prompt", "slow")])
def test_every_row_stays_within_the_memory_limit(keys, value_bytes, protocol, pace):
    with limited_member() as member:
        fill(member, keys, value_bytes)
        for row in (row for row in ROWS if row.route or protocol == "grpc"):
            words, body = ((grpc_words(member, row.method), grpc_frame(row.method, row.body)) if protocol == "grpc" else
                           ([f"http://{member.endpoint}/v3/{row.route}"], json.dumps(row.body, default=lambda data: base64.b64encode(data).decode()).encode()))
            if pace == "slow":
                words += ["--limit-rate", f"{200 // row.clients}M"]
            enough = row.is_endless * (value_bytes + 100) * (keys if "range_end" in str(row.body) else 2) // 2
            storm(member, f"{row.method} {row.body}", row.clients, functools.partial(ask, words, body, enough))
            if row.deletes:
                fill(member, keys, value_bytes)
        for method in sorted(METHODS.keys() - {row.method for row in ROWS}) if (protocol, pace) == ("grpc", "prompt") else ():
            if (body := WAITING.get(method, {})) is not None:
                storm(member, method, 10, functools.partial(ask, grpc_words(member, method), grpc_frame(method, body)),
                      counts=lambda said: re.search(r"grpc-status: 8|curl:", said))


@pytest.mark.part("ci")
def test_every_option_of_the_key_value_requests_has_a_row():
    for message in ("RangeRequest", "PutRequest", "DeleteRangeRequest", "WatchCreateRequest"):
        fields = re.findall(r" ([a-z_]+) = \d+", re.search(rf"message {message} {{(.*?)^}}", PROTOS[ROOT / "proto/rpc.proto"], re.MULTILINE | re.DOTALL)[1])
        bodies = " ".join(text_format(row.body) for row in ROWS if METHODS[row.method][2] == message.replace("Create", ""))
        assert fields and not [field for field in fields if f"{field}:" not in bodies], message


def test_v2_requests_are_served():
    with limited_member() as member:
        url, value = f"http://{member.endpoint}/v2/keys/d", b"value=" + b"v" * 1_000_000
        storm(member, "create", 40, functools.partial(ask, [url], value))
        assert request(member.client_port, "PUT", "/v2/keys/d/one?value=v")[0] == 201
        for pace in ([], ["--limit-rate", "20M"]):
            storm(member, "list", 20, functools.partial(ask, [f"{url}?recursive=true&sorted=true", *pace], b""))
            # The history has a size limit, so the watchers ask for the newest large value.
            nodes = json.loads(request(member.client_port, "GET", "/v2/keys/d")[1])["node"]["nodes"]
            index = max(node["modifiedIndex"] for node in nodes if len(node["value"]) == 1_000_000)
            storm(member, "watch", 100, functools.partial(ask, [f"{url}?recursive=true&wait=true&waitIndex={index}", *pace], b""))
            storm(member, "set", 40, functools.partial(ask, ["-XPUT", f"{url}/one", *pace], value))


def test_a_million_keys_are_deleted_beside_a_watcher_and_again_after_a_kill():
    with limited_member() as member, contextlib.closing(member.client().connect(cluster.PATIENCE)) as connection:
        fill(member, 1_000_000, 20, lease=0)
        connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": text64(f"d/{999_999:098}")}}))
        events = connection.getresponse()
        events.readline()
        with measured(member, "delete"):
            assert call(member, "kv/deleterange", {"key": text64("d/"), "range_end": text64("d0")})["deleted"] == "1000000"
            assert b"DELETE" in events.readline()
        member.kill()
        member.start()
        with measured(member, "restart"):
            cluster.wait_until(member.serves, "the member serves")
        assert not member.client().prefix("d/")


@pytest.mark.part("ci")
def test_a_request_that_cannot_fit_is_refused_with_advice():
    with limited_member(limit=128 << 20) as member:
        fill(member, 150, 1_000_000)
        everything = {"key": text64("d/"), "range_end": text64("d0")}
        assert "split the request" in refusal(member, "kv/deleterange", everything | {"prev_kv": True})
        assert call(member, "kv/deleterange", everything)["deleted"] == "150"


@pytest.mark.part("ci")
def test_the_budget_follows_the_memory_limit():
    with limited_member(limit=128 << 20) as member:
        def limit_to(limit):
            for name in ("memory.max", "memory/memory.limit_in_bytes"):
                Path(f"/proc/{member.process.pid}/root/sys/fs/cgroup", name).write_text(str(limit))
            cluster.wait_until(lambda: metric(member, "kvorum_memory_budget_bytes") == limit // 2, "the budget is half of the new limit")
            assert metric(member, "kvorum_client_memory_limit_bytes") == limit // 32 * 5

        fill(member, 150, 1_000_000)
        list_in_txn = txn(("range", {"key": text64("d/"), "range_end": text64("d0")}))
        limit_to(2 << 30)
        assert call(member, "kv/txn", list_in_txn)["responses"][0]["response_range"]["count"] == "150"
        limit_to(128 << 20)
        assert "raise the memory limit" in refusal(member, "kv/txn", list_in_txn)


def next_chunk(response):
    return json.loads(response.fp.read(int(response.fp.readline(), 16) + 2))["result"]


@pytest.mark.part("ci")
def test_a_json_watch_has_one_chunk_for_each_message():
    """etcd3gw relies on that."""
    with limited_member() as member, contextlib.closing(member.client().connect(cluster.PATIENCE)) as connection:
        connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": text64("d/"), "range_end": text64("d0")}}))
        response = connection.getresponse()
        assert next_chunk(response)["created"]
        for keys, value_bytes in ((1, 1_000_000), (2000, 100)):
            fill(member, keys, value_bytes)
            assert len(next_chunk(response)["events"]) == keys


@pytest.mark.parametrize(("watchers", "keys", "value_bytes"), [
    pytest.param(4, 1500, 10_000, id="several_watchers_get_one_chunk_of_15_mb", marks=pytest.mark.part("ci")),
    pytest.param(1, 40, 1_000_000, id="a_watcher_gets_one_chunk_of_40_mb"),
    pytest.param(1, 100_000, 1, id="a_watcher_gets_one_chunk_of_small_events")])
def test_a_large_revision_is_one_chunk_while_memory_is_free(watchers, keys, value_bytes):
    everything = {"key": text64("d/"), "range_end": text64("d0")}
    with limited_member() as member, contextlib.ExitStack() as stack:
        fill(member, keys, value_bytes)
        responses = []
        for _ in range(watchers):
            connection = stack.enter_context(contextlib.closing(member.client().connect(cluster.PATIENCE)))
            connection.request("POST", "/v3/watch", json.dumps({"create_request": everything | {"prev_kv": True}}))
            responses.append(connection.getresponse())
            assert next_chunk(responses[-1])["created"]
        with measured(member, "one chunk", max_bytes=LIMIT // 2):
            call(member, "kv/deleterange", everything)
            assert [len(next_chunk(response)["events"]) for response in responses] == [keys] * watchers


def test_a_compaction_keeps_no_more_than_the_budget_for_a_paused_watcher(new_cluster):
    budget = 64 << 20
    (member,) = new_cluster(["kvorum"], flags=[f"--memory-budget-bytes={budget}", "--unsafe-no-fsync"]).start().members
    everything = {"key": text64("d/"), "range_end": text64("d0")}
    fill(member, 2500, 100_000)
    with contextlib.closing(member.client().connect(cluster.PATIENCE)) as connection:
        connection.request("POST", "/v3/watch", json.dumps({"create_request": everything | {"prev_kv": True}}))
        response = connection.getresponse()
        assert next_chunk(response)["created"]
        call(member, "kv/deleterange", everything)
        call(member, "kv/compaction", {"revision": member.client().put("other", ""), "physical": True})
        status = Path(f"/proc/{member.process.pid}/status")
        cluster.wait_until(lambda: int(re.search(r"RssAnon:\s*(\d+)", status.read_text(encoding="ascii"))[1]) << 10 < 2 * budget, "the events are released")


def test_a_revision_larger_than_the_memory_limit_reaches_its_watcher():
    with limited_member() as member:
        fill(member, 800, 1_000_000)
        watch = grpc_frame("Watch/Watch", {"create_request": ALL | {"prev_kv": True, "start_revision": member.client().revision() + 1}})
        call(member, "kv/deleterange", {"key": text64("d/"), "range_end": text64("d0")})
        storm(member, "watch", 3, functools.partial(ask, grpc_words(member, "Watch/Watch"), watch, 800_000_000))


def test_json_watchers_of_a_large_revision_are_all_served():
    """One such message fits into memory as a single chunk, but all of them do not."""
    with limited_member() as member:
        fill(member, 50, 1_000_000)
        everything = {"key": text64("d/"), "range_end": text64("d0")}
        watch = json.dumps({"create_request": everything | {"prev_kv": True, "start_revision": member.client().revision() + 1}})
        call(member, "kv/deleterange", everything)
        storm(member, "watch", 20, functools.partial(ask, [f"http://{member.endpoint}/v3/watch"], watch.encode(), 60_000_000),
              max_bytes=LIMIT // 4)


def test_five_thousand_tls_clients_keep_a_lease_and_a_watch():
    def frame(kind, flags, stream, data):
        return len(data).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + data

    def begin(stream, method, body):
        head = {":method": "POST", ":scheme": "https", ":path": f"/etcdserverpb.{method}", "content-type": "application/grpc", "te": "trailers"}
        return frame(1, 4, stream, "".join(f"\0{len(k):c}{k}{len(v):c}{v}" for k, v in head.items()).encode()) + frame(0, 0, stream, grpc_frame(method, body))

    def expect(client, marker):
        while marker not in (data := client.recv(10_000)):
            assert data

    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    lease = sum(0x55 << 7 * place for place in range(6))
    opening = (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + frame(4, 1, 0, b"")
               + begin(1, "Watch/Watch", {"create_request": {"key": b"k"}}) + begin(3, "Lease/LeaseKeepAlive", {"ID": lease}))
    with limited_member(SecureCluster) as member, contextlib.ExitStack() as stack, measured(member, "5,000 clients"):
        member.client().call("lease/grant", {"ID": lease, "TTL": 1000})
        clients = []
        for number in range(5000):
            plain = socket.create_connection(("127.0.0.1", member.client_port), cluster.PATIENCE, (f"127.1.{number // 250}.{number % 250 + 1}", 0))
            clients.append(stack.enter_context(member.context.wrap_socket(plain, server_hostname="127.0.0.1")))
            clients[-1].sendall(opening)
            expect(clients[-1], b"\xd5" * 5)
        member.client().put("k", "for everybody")
        for client in clients:
            expect(client, b"for everybody")
