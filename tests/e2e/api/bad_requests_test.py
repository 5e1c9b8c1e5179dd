"""Requests that are unusual, exceed a limit, or read a corrupt record."""

import contextlib
import json
import pathlib
from collections.abc import Iterator
from typing import Any

import pytest

from cluster import (
    PATIENCE,
    Client,
    Cluster,
    Member,
    Refused,
    noise,
    plain,
    text64,
    wait_until,
)

Json = dict[str, Any]

TO_THE_END = "\0"
RESOURCE_EXHAUSTED = 8
MEGABYTE = "x" * 1_000_000
# A value that is too large to be read at startup.
NEEDLE = noise(20_000)


def keys(key: str, end: str = "", **more: Any) -> Json:
    return {"key": text64(key), "range_end": text64(end), **more}


def put(key: str, value: str = "", **more: Any) -> Json:
    return {"request_put": {"key": text64(key), "value": text64(value), **more}}


def get(key: str, end: str = "", **more: Any) -> Json:
    return {"request_range": keys(key, end, **more)}


def delete(key: str, end: str = "", **more: Any) -> Json:
    return {"request_delete_range": keys(key, end, **more)}


def txn(client: Client, *success: Json) -> Json:
    answer: Json = client.call("kv/txn", {"success": success}, PATIENCE)
    return answer


def refusal(client: Client, path: str, request: Json) -> Refused:
    try:
        answer = client.call(path, request, PATIENCE)
    except Refused as error:
        return error
    raise AssertionError(f"{path} was answered: {str(answer)[:300]}")


@contextlib.contextmanager
def single() -> Iterator[Client]:
    with Cluster(["kvorum"], ["--unsafe-no-fsync"]) as cluster:
        yield cluster.start().members[0].client()


def watch(client: Client, *requests: Json) -> Iterator[Json]:
    """The responses of a stream with these requests, without those that confirm a watch."""
    with contextlib.closing(client.connect(PATIENCE)) as connection:
        connection.request("POST", "/v3/watch", "".join(map(json.dumps, requests)))
        for line in connection.getresponse():
            if not (response := json.loads(line)["result"]).get("created"):
                yield response


def create(key: str, start: int, end: str = "", **more: Any) -> Json:
    return {"create_request": keys(key, end, start_revision=start, **more)}


def corrupt_needle(cluster: Cluster, member: Member) -> None:
    member.terminate()
    with open(next(pathlib.Path(member.directory).rglob("data.mdb")), "r+b") as file:
        file.seek(file.read(64 << 20).index(NEEDLE[:3000].encode()) + 3000)
        file.write(b"!")
    member.start(cluster.initial_cluster())
    cluster.wait_ready([member])


def test_a_member_that_cannot_compare_repairs_itself(new_cluster) -> None:
    cluster = new_cluster(["kvorum"] * 3)
    leader = cluster.start().leader()
    follower = cluster.followers()[0]
    revision = leader.client().put("big", NEEDLE)
    assert follower.client().get("big") == NEEDLE
    corrupt_needle(cluster, follower)
    unchanged = [{"key": text64("big"), "target": "MOD", "mod_revision": revision}]
    assert leader.client().call("kv/txn", {"compare": unchanged, "success": [put("swapped")]})["succeeded"]
    wait_until(lambda: "the repair of this member is complete" in follower.log(), "the follower is repaired")
    assert "checksum mismatch" in follower.log()
    cluster.check_same()


def test_a_watch_that_needs_a_damaged_record_ends(new_cluster) -> None:
    cluster = new_cluster(["kvorum"])
    (member,) = cluster.start().members
    damaged = member.client().put("big", NEEDLE)
    corrupt_needle(cluster, member)
    replaced = member.client().put("big", "small")
    assert len(next(watch(member.client(), create("big", replaced)))["events"]) == 1
    for request in (create("big", damaged), create("big", replaced, prev_kv=True)):
        response = next(watch(member.client(), request))
        assert "checksum mismatch" in response.get("cancel_reason", ""), response
        assert response["canceled"]
        assert "compact_revision" not in response, response
        assert member.wait() == 1
        cluster.start()


def test_a_put_cannot_keep_what_its_transaction_deleted() -> None:
    with single() as client:
        client.put("keep", "precious")
        request = {"success": [delete("a", TO_THE_END), put("keep", ignore_value=True)]}
        assert "duplicate key" in refusal(client, "kv/txn", request).message
        assert client.get("keep") == "precious"


def test_a_compaction_keeps_all_events_of_its_revision(new_cluster) -> None:
    cluster = new_cluster(["kvorum"])
    (member,) = cluster.start().members
    client = member.client()
    client.put("k", "old")
    revision = int(txn(client, delete("a", TO_THE_END), put("k", "new"))["header"]["revision"])
    before = next(watch(client, create("k", revision)))["events"]
    assert [event.get("type", "PUT") for event in before] == ["DELETE", "PUT"]
    client.call("kv/compaction", {"revision": revision, "physical": True})
    assert next(watch(client, create("k", revision)))["events"] == before
    member.terminate()
    client = cluster.start().members[0].client()
    assert next(watch(client, create("k", revision)))["events"] == before
    assert client.get("k") == "new"


def test_hashes_equal_etcds_after_such_a_compaction(new_cluster) -> None:
    cluster = new_cluster(["kvorum", "kvorum", "etcd"])
    client = cluster.start().members[0].client()
    client.put("k", "old")
    revision = txn(client, delete("a", TO_THE_END), put("k", "new"))["header"]["revision"]
    client.put("later", "")
    cluster.members[2].client().call("kv/compaction", {"revision": revision, "physical": True})
    cluster.check_same()


def test_a_limit_is_applied_after_sorting() -> None:
    with single() as client:
        for key in "dcba":
            client.put(key, "")
        oldest = get("a", "z", sort_target="CREATE", limit=1)
        answers = [client.call("kv/range", oldest["request_range"]),
                   txn(client, oldest)["responses"][0]["response_range"],
                   txn(client, oldest, put("z"))["responses"][0]["response_range"]]
        for answer in answers:
            assert [plain(pair["key"]) for pair in answer["kvs"]] == ["d"], answer
            assert answer["more"]


def test_a_negative_revision_is_the_newest() -> None:
    with single() as client:
        client.call("kv/compaction", {"revision": client.put("k", "v")})
        for others in ([], [put("other")]):
            found = txn(client, get("k", revision=-1), *others)["responses"][0]["response_range"]
            assert plain(found["kvs"][0]["value"]) == "v"


def test_a_deep_transaction_is_answered() -> None:
    depth = 127
    with single() as client:
        operation = put("deep", "yes")
        for _ in range(depth):
            operation = {"request_txn": {"success": [operation]}}
        answer = txn(client, operation)
        for _ in range(depth):
            assert answer["succeeded"]
            answer = answer["responses"][0]["response_txn"]
        assert answer["responses"] == [{"response_put": {"header": {"revision": "2"}}}]


def test_old_events_come_together_and_then_the_progress() -> None:
    with single() as client:
        for i in range(2500):
            client.put(f"k/{i}", "")
            last = client.put("other", "")
        seen = []
        for response in watch(client, create("k/", 2, "k0"), {"progress_request": {}}):
            seen.append((len(response.get("events", [])), int(response["header"]["revision"])))
            if response.get("watch_id") == "-1":
                break
        # A client that resumes after the revision in a header must not miss anything.
        assert seen == [(1000, 2000), (1000, 4000), (500, last), (0, last)], seen
        quiet = next(watch(client, create("none", 2), {"progress_request": {}}))
        assert (quiet["watch_id"], int(quiet["header"]["revision"])) == ("-1", last)


def test_large_old_events_come_together_as_far_as_clients_take_them() -> None:
    with single() as client:
        revisions = [client.put("k", MEGABYTE) for _ in range(10)]
        seen = []
        for response in watch(client, create("k", 1)):
            seen.append([int(event["kv"]["mod_revision"]) for event in response["events"]])
            assert int(response["header"]["revision"]) == seen[-1][-1]
            if seen[-1][-1] == revisions[-1]:
                break
        assert [revision for events in seen for revision in events] == revisions
        assert 2 <= len(seen[0]) and max(map(len, seen)) <= 3, seen


def test_a_progress_request_is_answered_when_a_future_start_has_come() -> None:
    with single() as client:
        responses = watch(client, create("quiet", 4), {"progress_request": {}}, create("k", 1))
        client.put("k", "")
        assert "events" in next(responses)
        for _ in range(5):
            client.put("other", "")
        assert next(responses)["watch_id"] == "-1"


def test_a_transaction_that_reads_too_much_is_refused() -> None:
    with single() as client:
        for key in "abcde":
            last = client.put(key, MEGABYTE)
        everything = [get("a", "z")] * 64
        for request in ({"success": everything},
                        {"success": [put("z"), *everything]},
                        {"compare": [keys("a", "z", result="GREATER", target="VALUE")] * 64, "success": [put("z")]},
                        {"success": [put("z", MEGABYTE), *[{"request_txn": {"success": [get("z")] * 100}}] * 3]}):
            error = refusal(client, "kv/txn", request)
            assert error.code == RESOURCE_EXHAUSTED, error
            assert "reads more than" in error.message, error
        assert client.revision() == last
        for others in ([], [put("z")]):
            responses = txn(client, *[get("a", "z", keys_only=True)] * 64, *others)["responses"]
            assert [len(response["response_range"]["kvs"]) for response in responses[:64]] == [5] * 64


@pytest.mark.part("features")
@pytest.mark.busy
def test_a_delete_that_returns_too_much_is_refused() -> None:
    with single() as client:
        for i in range(280):
            client.put(f"k/{i:03}", MEGABYTE)
        assert refusal(client, "kv/deleterange", keys("k/", "k0", prev_kv=True)).code == RESOURCE_EXHAUSTED
        newest = client.call("kv/range", keys("k/", "k0", sort_target="MOD", sort_order="DESCEND", limit=2), PATIENCE)
        assert [(plain(pair["key"]), plain(pair["value"])) for pair in newest["kvs"]] == [
            ("k/279", MEGABYTE), ("k/278", MEGABYTE)]
        assert len(client.call("kv/range", keys("k/", "k0", keys_only=True), PATIENCE)["kvs"]) == 280
        assert len(client.call("kv/deleterange", keys("k/000", "k/006", prev_kv=True), PATIENCE)["prev_kvs"]) == 6
        assert client.call("kv/deleterange", keys("k/", "k0"))["deleted"] == "274"


def test_the_console_copes_with_long_names() -> None:
    """Work that grows with the square of these lengths would take hours."""
    with single() as client:
        client.put("a" * 1_400_000, "")
        client.put("/" * 1_400_000, "")
        assert client.call("console/search", {"text": text64("a" * 700_000 + "b")}, PATIENCE)["searched"] == "2"
        assert len(client.call("console/search", {"text": text64("A" * 700_000)}, PATIENCE)["found"]) == 1
        assert len(client.call("console/level", {}, PATIENCE)["entries"]) == 2
        assert "too long" in refusal(client, "console/level", {"separator": text64("a" * 65)}).message
