"""What one client sees of a member's memory budget and fair queues."""

import contextlib
import json
import selectors
import socket

import pytest
from calls import call, metric

import cluster
from cluster import Cluster, plain, text64, wait_until

pytestmark = pytest.mark.asan

SMALL_BUDGET = "--memory-budget-bytes=32MiB"
KEYS = 200
VALUE_BYTES = 100_000


def begin_slow_list(member):
    """Returns the values and the unread response, once the member holds no database page for the response."""
    values = {f"list/{number:03}": str(number % 10) * VALUE_BYTES for number in range(KEYS)}
    client = member.client()
    for key, value in values.items():
        client.put(key, value)
    connection = client.connect(cluster.PATIENCE)
    connection.request("POST", "/v3/kv/range", json.dumps({"key": text64("list/"), "range_end": text64("list0")}))
    response = connection.getresponse()
    wait_until(lambda: metric(member, "etcd_mvcc_db_open_read_transactions") == 0, "the slow reader holds no read transaction")
    assert metric(member, "kvorum_client_memory_bytes") < 1 << 20
    return values, response


def test_a_slow_reader_gets_the_revision_that_it_asked_for(new_cluster):
    running = new_cluster(["kvorum"])
    (member,) = running.start().members
    values, response = begin_slow_list(member)
    member.client().put(f"list/{KEYS - 1}", "changed")
    member.client().put("list/999", "added")
    call(member, "kv/deleterange", {"key": text64(f"list/{KEYS - 2}")})
    assert {plain(pair["key"]): plain(pair["value"]) for pair in json.load(response)["kvs"]} == values


def test_a_slow_list_completes_across_a_compaction(new_cluster):
    running = new_cluster(["kvorum"])
    (member,) = running.start().members
    values, response = begin_slow_list(member)
    call(member, "kv/deleterange", {"key": text64("list/150"), "range_end": text64("list/190")})
    call(member, "kv/compaction", {"revision": member.client().put(f"list/{KEYS - 1}", "changed"), "physical": True})
    call(member, "maintenance/defragment")
    assert {plain(pair["key"]): plain(pair["value"]) for pair in json.load(response)["kvs"]} == values


def test_the_client_that_holds_the_memory_is_refused_and_no_other():
    with Cluster(["kvorum"], flags=[SMALL_BUDGET]) as running, contextlib.ExitStack() as sockets:
        (member,) = running.start().members
        assert metric(member, "kvorum_memory_budget_bytes") == 32 << 20
        incomplete = b'POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n100000\r\n{"value":"' + b"A" * 500_000
        answered = sockets.enter_context(selectors.DefaultSelector())
        for _ in range(120):
            greedy = sockets.enter_context(socket.create_connection(("127.0.0.1", member.client_port), cluster.PATIENCE, ("127.0.0.77", 0)))
            with contextlib.suppress(ConnectionError):  # a refusal closes the connection
                greedy.sendall(incomplete)
            answered.register(greedy, selectors.EVENT_READ)
        answer = answered.select(cluster.PATIENCE)[0][0].fileobj.recv(1000)
        assert answer.startswith(b"HTTP/1.1 429"), answer
        assert metric(member, "kvorum_client_memory_bytes") < 1.25 * metric(member, "kvorum_memory_budget_bytes")
        member.client().put("other", "v" * VALUE_BYTES)
        wait_until(lambda: '"client":"address 127.0.0.77"' in member.log(), "the log names the client")
        sockets.close()
        wait_until(lambda: metric(member, "kvorum_client_memory_bytes") < 100_000, "the memory is free again")


def test_watchers_of_the_gateway_stay_within_the_budget():
    with Cluster(["kvorum"], flags=[SMALL_BUDGET]) as running, contextlib.ExitStack() as stack:
        (member,) = running.start().members
        client, responses = member.client(), []
        for number in range(20):
            client.put(f"list/{number}", "v" * VALUE_BYTES)
        prefix = {"key": text64("list/"), "range_end": text64("list0")}
        for _ in range(30):
            connection = stack.enter_context(contextlib.closing(client.connect(cluster.PATIENCE)))
            connection.request("POST", "/v3/watch", json.dumps({"create_request": prefix | {"prev_kv": True}}))
            responses.append(connection.getresponse())
            assert json.loads(responses[-1].readline())["result"]["created"]
        call(member, "kv/deleterange", prefix)
        for response in responses:
            assert metric(member, "kvorum_client_memory_bytes") < metric(member, "kvorum_client_memory_limit_bytes")
            assert len(json.loads(response.readline())["result"]["events"]) == 20


def test_a_request_larger_than_the_budget_still_works(new_cluster):
    running = new_cluster(["kvorum"], flags=[SMALL_BUDGET, "--max-request-bytes=30MiB"])
    (member,) = running.start().members
    value = "v" * (20 << 20)
    member.client().put("large", value, timeout=cluster.PATIENCE)
    assert member.client().get("large", timeout=cluster.PATIENCE) == value
    for number in range(4):
        member.client().put(f"many/{number}", value[:4 << 20], timeout=cluster.PATIENCE)
    deleted = call(member, "kv/deleterange", {"key": text64("many/"), "range_end": text64("many0"), "prev_kv": True})
    assert len(deleted["prev_kvs"]) == 4
