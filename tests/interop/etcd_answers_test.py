"""A Kvorum member and an etcd member must give the same responses to the same requests."""

import http.client
import json
import re
from typing import Any, Self

import pytest

from cluster import Cluster, Member, text64, wait_until

pytestmark = [pytest.mark.etcd("3.7"), pytest.mark.ctest_prefix("etcd_3.7_answers")]

# Fields that differ between any two members, in JSON and in text.
OWN = {"cluster_id", "member_id", "raft_term", "raftTerm", "raftIndex", "raftAppliedIndex", "dbSize", "dbSizeInUse",
       "leader", "version", "etcdserver"}


def b64(**fields: Any) -> dict[str, Any]:
    """A request whose texts are bytes fields."""
    return {name: text64(value) if isinstance(value, str) else value for name, value in fields.items()}


def put(key: str, value: str = "", **more: Any) -> dict[str, Any]:
    return {"request_put": b64(key=key, value=value) | more}


def get(key: str, **more: Any) -> dict[str, Any]:
    return {"request_range": b64(key=key) | more}


def delete(key: str, end: str = "") -> dict[str, Any]:
    return {"request_delete_range": b64(key=key, range_end=end)}


def compare(key: str, target: str | int, result: str | int = "EQUAL", **value: Any) -> dict[str, Any]:
    return b64(key=key) | {"target": target, "result": result} | value


ALL = text64("\0")

KEY_VALUE: list[tuple[str, Any]] = [
    *[("kv/put", b64(key=f"k{i}", value=f"v{9 - i}")) for i in range(1, 8)],
    ("kv/put", b64(key="k3", value="third")),
    ("kv/put", b64(key="k3", value="more", prev_kv=True)),
    ("kv/put", {}),
    ("kv/put", b64(key="k", ignore_value=True)),
    ("kv/put", b64(key="k1", value="x", ignore_value=True)),
    ("kv/put", b64(key="k1", ignore_value=True, prev_kv=True)),
    ("kv/put", b64(key="k", value="v", ignore_lease=True)),
    ("kv/put", b64(key="k1", value="v", ignore_lease=True, lease=5)),
    ("kv/put", b64(key="k1", value="v", lease=5)),
    ("kv/put", b64(key="k1", value="v", lease=-5)),
    ("kv/range", {}),
    ("kv/range", b64(key="k1")),
    ("kv/range", b64(key="none")),
    *[("kv/range", b64(key="k", range_end="l") | more) for more in (
        {}, {"limit": 2}, {"limit": "-2"}, {"limit": 7}, {"limit": 3, "sort_order": "DESCEND"},
        {"sort_target": "VALUE"}, {"sort_order": "ASCEND", "sort_target": "VALUE", "limit": 2},
        {"sort_order": 2, "sort_target": 4, "limit": 1}, {"sort_order": "DESCEND", "sort_target": "VERSION", "limit": 1},
        {"sort_order": "DESCEND", "sort_target": "MOD"}, {"sort_order": "DESCEND", "sort_target": "CREATE"},
        {"sort_order": 3}, {"sort_order": -1}, {"sort_target": 5}, {"sort_order": "SIDEWAYS"}, {"keys_only": True},
        {"keys_only": True, "sort_target": "VALUE"}, {"count_only": True}, {"count_only": True, "limit": 1},
        {"count_only": True, "min_mod_revision": 5}, {"min_mod_revision": 5}, {"max_mod_revision": 5},
        {"min_create_revision": 5}, {"max_create_revision": 5}, {"min_mod_revision": "-5"}, {"max_mod_revision": "-5"},
        {"min_mod_revision": 5, "limit": 1}, {"revision": 4}, {"revision": "-1"}, {"revision": 99}, {"revision": 0},
        {"serializable": True}, {"revision": 3, "count_only": True}, {"limit": "9223372036854775807"})],
    ("kv/range", b64(key="\0", range_end="\0", keys_only=True)),
    ("kv/range", b64(key="k5", range_end="\0", keys_only=True)),
    ("kv/range", b64(key="k5", range_end="k2")),
    ("kv/range", b64(key="k5", range_end="k5")),
    ("kv/deleterange", {}),
    ("kv/deleterange", b64(key="none")),
    ("kv/deleterange", b64(key="k7", prev_kv=True)),
    ("kv/deleterange", b64(key="k6", range_end="k5")),
    ("kv/deleterange", b64(key="k5", range_end="k7", prev_kv=True)),
]

TRANSACTIONS: list[tuple[str, Any]] = [
    ("kv/txn", {}),
    ("kv/txn", {"success": [{}]}),
    ("kv/txn", {"compare": [{}]}),
    ("kv/txn", {"success": [put("a", "1"), get("a"), put("b", "2"), get("a", range_end=ALL)]}),
    ("kv/txn", {"success": [put("a"), put("a")]}),
    ("kv/txn", {"success": [put("a"), delete("a")]}),
    ("kv/txn", {"success": [delete("a", "c"), put("b")]}),
    ("kv/txn", {"success": [delete("a", "\0"), put("z")]}),
    ("kv/txn", {"success": [put("a", "1"), put("b", "2", prev_kv=True)]}),
    ("kv/txn", {"success": [get("")]}),
    ("kv/txn", {"failure": [put("")]}),
    ("kv/txn", {"success": [get("a", sort_order=7)]}),
    ("kv/txn", {"success": [get("a", revision=999)]}),
    ("kv/txn", {"success": [put("a", "x", lease="77")]}),
    ("kv/txn", {"success": [{"request_put": b64(key="none", ignore_value=True)}]}),
    ("kv/txn", {"success": [{"request_txn": {"success": [put("n", "1"), get("n")]}}, get("n")]}),
    ("kv/txn", {"success": [{"request_txn": {"success": [put("n", "1")]}}, put("n", "2")]}),
    ("kv/txn", {"success": [{"request_txn": {"success": [put("n")], "failure": [put("n")]}}]}),
    ("kv/txn", {"success": [get("a")] * 129}),
    ("kv/txn", {"success": [get("a")] * 128, "compare": [compare("a", "VERSION", version=1)] * 3}),
    ("kv/txn", {"success": [{"request_txn": {"success": [get("a")] * 127}}] * 2}),
    *[("kv/txn", {"compare": [one], "success": [get("a")], "failure": [get("b")]}) for one in (
        compare("a", "VERSION", version=2), compare("a", "VERSION", "GREATER", version=1), compare("a", "VERSION"),
        compare("a", "CREATE", "LESS", create_revision=99), compare("a", "MOD", "NOT_EQUAL", mod_revision=1),
        compare("a", "VALUE", value=text64("1")), compare("a", "VALUE", "GREATER", value=text64("")),
        compare("a", "VALUE"), compare("a", "VALUE", version=5), compare("a", "LEASE", lease=0),
        compare("none", "VALUE", value=""), compare("none", "VERSION", version=0), compare("none", "MOD", "LESS",
                                                                                           mod_revision=1),
        compare("a", "VERSION", "GREATER", version=0, range_end=text64("c")),
        compare("a", "VERSION", version=1, range_end=ALL), compare("a", 9), compare("a", "VERSION", 9, version=5),
        compare("x", "VALUE", range_end=text64("y")), compare("c", "VERSION", range_end=text64("a")))],
]

COMPACTIONS: list[tuple[str, Any]] = [
    ("maintenance/hashkv", {}),
    ("maintenance/hashkv", {"revision": 8}),
    ("maintenance/hashkv", {"revision": 999}),
    ("maintenance/hashkv", {"revision": "-3"}),
    ("kv/compaction", {"revision": 8, "physical": True}),
    ("maintenance/hashkv", {"revision": 8}),
    ("maintenance/hashkv", {"revision": 7}),
    ("maintenance/hashkv", {"revision": 9}),
    ("maintenance/hashkv", {}),
    ("kv/compaction", {"revision": 8}),
    ("kv/compaction", {"revision": 3}),
    ("kv/compaction", {}),
    ("kv/compaction", {"revision": "-1"}),
    ("kv/compaction", {"revision": 9999}),
    ("kv/compaction", {"revision": 12, "physical": True}),
    ("maintenance/hashkv", {"revision": 12}),
    ("maintenance/hashkv", {"revision": 8}),
    ("kv/range", b64(key="k", range_end="l", revision=11)),
    ("kv/range", b64(key="k", range_end="l", revision=12)),
    ("kv/txn", {"success": [get("a", revision=3)]}),
    ("kv/txn", {"success": [put("a", "1"), get("a", revision=3)]}),
    ("kv/range", b64(key="a")),
]

LEASES: list[tuple[str, Any]] = [
    ("lease/grant", {"TTL": 1000, "ID": 7}),
    ("lease/grant", {"TTL": 1000, "ID": 7}),
    ("lease/grant", {"TTL": 0, "ID": 8}),
    ("lease/grant", {"TTL": "-5", "ID": 9}),
    ("lease/grant", {"TTL": "9000000001", "ID": 10}),
    ("lease/grant", {"TTL": "9000000000", "ID": 11}),
    ("lease/grant", {"TTL": 1000, "ID": "-12"}),
    ("kv/put", b64(key="leased", value="v", lease=7)),
    ("kv/put", b64(key="leased", value="w", ignore_lease=True, prev_kv=True)),
    ("kv/put", b64(key="other", value="v", lease=7)),
    ("lease/timetolive", {"ID": 7, "keys": True}),
    ("kv/lease/timetolive", {"ID": 7}),
    ("lease/timetolive", {"ID": 99, "keys": True}),
    ("lease/timetolive", {}),
    ("lease/keepalive", {"ID": 7}),
    ("lease/keepalive", {"ID": 99}),
    ("lease/keepalive", {}),
    ("lease/leases", {}),
    ("lease/revoke", {"ID": 99}),
    ("lease/revoke", {}),
    ("kv/lease/revoke", {"ID": 7}),
    ("kv/range", b64(key="leased")),
    ("lease/revoke", {"ID": "-12"}),
]

ALARMS: list[tuple[str, Any]] = [
    ("maintenance/status", {}),
    ("maintenance/alarm", {}),
    ("maintenance/alarm", {"action": "ACTIVATE"}),
    ("maintenance/alarm", {"action": "ACTIVATE", "alarm": 9}),
    ("maintenance/alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE"}),
    ("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": 5}),
    ("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": 5}),
    ("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE"}),
    ("maintenance/alarm", {"alarm": "NOSPACE"}),
    ("maintenance/alarm", {"alarm": "CORRUPT"}),
    ("maintenance/status", {}),
    ("kv/put", b64(key="full", value="v")),
    ("kv/txn", {"success": [put("full")]}),
    ("kv/txn", {"failure": [put("full")]}),
    ("kv/txn", {"success": [delete("full")]}),
    ("kv/deleterange", b64(key="full")),
    ("lease/grant", {"TTL": 100, "ID": 20}),
    ("maintenance/alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE", "memberID": 5}),
    ("maintenance/alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE"}),
    ("maintenance/alarm", {"action": "ACTIVATE", "alarm": "CORRUPT", "memberID": 5}),
    ("kv/put", b64(key="corrupt", value="v")),
    ("kv/range", b64(key="a")),
    ("kv/deleterange", b64(key="corrupt")),
    ("kv/txn", {"success": [get("a")]}),
    ("kv/txn", {"success": [put("a")]}),
    ("kv/compaction", {"revision": 13}),
    ("lease/grant", {"TTL": 100, "ID": 21}),
    ("lease/revoke", {"ID": 8}),
    ("maintenance/alarm", {"action": "DEACTIVATE", "alarm": "CORRUPT", "memberID": 5}),
]

CLUSTER: list[tuple[str, Any]] = [
    ("maintenance/transfer-leadership", {}),
    ("maintenance/transfer-leadership", {"targetID": 5}),
    *[("maintenance/downgrade", {"action": action, "version": version}) for action, version in (
        ("VALIDATE", ""), ("VALIDATE", "3"), ("VALIDATE", "x.y"), ("VALIDATE", "3.5"), ("VALIDATE", "3.7.0"),
        ("VALIDATE", "3.6"), ("VALIDATE", "3.6.9"), ("VALIDATE", "v3.6"), ("CANCEL", ""), (7, "3.6"), ("ENABLE", "3.5"),
        ("ENABLE", ""))],
    ("cluster/member/list", {}),
    ("cluster/member/list", {"linearizable": True}),
    ("cluster/member/add", {}),
    ("cluster/member/add", {"peerURLs": [""]}),
    ("cluster/member/add", {"peerURLs": ["127.0.0.1:5"]}),
    ("cluster/member/add", {"peerURLs": ["ftp://127.0.0.1:5"]}),
    ("cluster/member/add", {"peerURLs": ["http://127.0.0.1"]}),
    ("cluster/member/add", {"peerURLs": ["http://127.0.0.1:5/path"]}),
    ("cluster/member/add", {"peerURLs": ["http://127.0.0.1:5", "http://127.0.0.1:5"], "isLearner": True}),
    ("cluster/member/add", {"peerURLs": ["http://127.0.0.1:6"], "isLearner": True}),
    ("cluster/member/remove", {"ID": 5}),
    ("cluster/member/remove", {}),
    ("cluster/member/promote", {"ID": 5}),
    ("cluster/member/promote", {}),
    ("cluster/member/update", {"ID": 5, "peerURLs": ["http://127.0.0.1:9"]}),
]

AUTHENTICATION: list[tuple[str, Any]] = [
    ("auth/status", {}),
    ("auth/enable", {}),
    ("auth/disable", {}),
    ("auth/authenticate", {}),
    ("auth/authenticate", {"name": "root", "password": "secret"}),
    ("auth/user/add", {}),
    ("auth/user/get", {"name": "u"}),
    ("auth/user/list", {}),
    ("auth/user/delete", {"name": "u"}),
    ("auth/user/changepw", {"name": "u", "password": "p"}),
    ("auth/user/grant", {"user": "u", "role": "r"}),
    ("auth/user/revoke", {"name": "u", "role": "r"}),
    ("auth/role/add", {}),
    ("auth/role/get", {"role": "r"}),
    ("auth/role/get", {"role": "root"}),
    ("auth/role/list", {}),
    ("auth/role/delete", {"role": "r"}),
    ("auth/role/grant", {"name": "r"}),
    ("auth/role/grant", {"name": "r", "perm": {}}),
    ("auth/role/grant", {"name": "r", "perm": b64(key="b", range_end="a")}),
    ("auth/role/grant", {"name": "r", "perm": b64(key="b", range_end="\0")}),
    ("auth/role/grant", {"name": "r", "perm": b64(key="b")}),
    ("auth/role/revoke", {"role": "r"}),
    ("auth/status", {}),
]


class Pair:
    """A member of each program."""

    def __init__(self, *flags: str):
        self.clusters = [Cluster((kind,), flags) for kind in ("etcd", "kvorum")]
        self.differences: list[str] = []

    def __enter__(self) -> Self:
        for cluster in self.clusters:
            cluster.__enter__().start()
        self.etcd, self.kvorum = (cluster.members[0] for cluster in self.clusters)
        # etcd records the storage version up to four seconds after the cluster version.
        wait_until(lambda: self.etcd.status().get("storageVersion") == self.kvorum.status()["storageVersion"],
                   "etcd has the version of its storage")
        self.ids = {member: str(member.id()) for member in (self.etcd, self.kvorum)}
        return self

    def __exit__(self, *error: object) -> None:
        for cluster in self.clusters:
            cluster.__exit__(*error)

    def expect_same(self, what: str, expected: Any, came: Any) -> None:
        if expected != came:
            self.differences.append(f"{what}\n  etcd:   {expected}\n  kvorum: {came}")

    def check(self) -> None:
        assert not self.differences, f"{len(self.differences)} answers differ:\n" + "\n".join(self.differences)


def send_request(member: Member, method: str, path: str, body: str | None = None,
        headers: dict[str, str] | None = None) -> tuple[int, dict[str, str], str]:
    connection = http.client.HTTPConnection("127.0.0.1", member.client_port, timeout=20)
    try:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        fields = {name.lower(): value for name, value in response.getheaders()}
        return response.status, fields, response.read().decode()
    finally:
        connection.close()


def common(answer: Any) -> Any:
    """The response without the fields that differ between any two members."""
    if isinstance(answer, dict):
        found: dict[str, Any] = {name: "…" if name in OWN else common(value) for name, value in answer.items()}
        if "errors" in found:  # unordered, and with random spacing
            found["errors"] = sorted(" ".join(error.split()) for error in found["errors"])
        for name in ("keys", "alarms", "members"):  # in no order
            if name in found:
                found[name].sort(key=str)
        return found
    return [common(one) for one in answer] if isinstance(answer, list) else answer


def answer_to(pair: Pair, member: Member, path: str, request: Any) -> tuple[int, Any]:
    status, _, text = send_request(member, "POST", "/v3/" + path, json.dumps(request))
    for own, name in ((pair.ids[member], "ID"), (str(member.client_port), "CLIENTS"), (str(member.listen_port), "PEERS")):
        text = text.replace(own, name)
    if added := re.search(r'"member":\s*{"ID":\s*"(\d+)"', text):  # the ID depends on the time
        text = text.replace(added[1], "ADDED")
    try:
        return status, [common(json.loads(line)) for line in text.splitlines()]
    except ValueError:
        return status, text


def test_requests_are_answered_alike() -> None:
    with Pair() as pair:
        for path, request in KEY_VALUE + TRANSACTIONS + COMPACTIONS + LEASES + AUTHENTICATION + ALARMS + CLUSTER:
            pair.expect_same(f"{path} {json.dumps(request)[:300]}",
                             *(answer_to(pair, member, path, request) for member in (pair.etcd, pair.kvorum)))
        pair.check()


PAGES = [
    "/", "/health", "/health?", "/health?serializable=true", "/health?exclude=NOSPACE", "/health?exclude=", "/health/",
    "/healthz", "/livez", "/livez?verbose", "/livez/serializable_read", "/livez/data_corruption", "/livez/nothing",
    "/livez?exclude=serializable_read", "/livez?exclude=nothing&verbose", "/readyz", "/readyz/data_corruption",
    "/readyz/serializable_read", "/readyz/linearizable_read", "/readyz/non_learner", "/readyz?allow_success=true",
    "/readyz/non_learner?verbose", "/version", "/version/", "/version?x=y", "/debug/pprof/", "/debug/requests", "/v3",
    "/v3/", "/v3/kv/range", "/v3/kv", "/v3/nothing", "/v3beta/kv/range", "/v3alpha/kv/range", "/metrics/", "/members",
    "/debug", "/debug/vars/", "//health", "/health//", "/a/../health", "/favicon.ico"
]
HEADERS = ("content-type", "allow", "x-content-type-options", "location", "access-control-allow-origin",
           "access-control-allow-methods", "access-control-allow-headers", "www-authenticate",
           "grpc-metadata-content-type", "vary")


def test_pages_are_alike() -> None:
    with Pair("--cors=*") as pair:
        for alarm in (0, 9, 1, 2):
            for member in (pair.etcd, pair.kvorum):  # one at a time, because etcd reports an arbitrary one of several
                for past in (9, 1):
                    answer_to(pair, member, "maintenance/alarm", {"action": "DEACTIVATE", "alarm": past})
                answer_to(pair, member, "maintenance/alarm", {"action": "ACTIVATE", "alarm": alarm})
            for path in PAGES if not alarm else [page for page in PAGES if re.match("/(health|livez|readyz)", page)]:
                for method in ("GET",) if alarm else ("GET", "POST", "HEAD", "PUT", "OPTIONS"):
                    answers = []
                    for member in (pair.etcd, pair.kvorum):
                        status, headers, text = send_request(member, method, path, "{}" if method == "POST" else None)
                        content: Any = sorted(text.splitlines())  # checks are in no order
                        if "json" in headers.get("content-type", ""):
                            content = common(json.loads(text)) if text else ""
                        answers.append((status, {name: headers[name] for name in HEADERS if name in headers}, content))
                    pair.expect_same(f"{method} {path} {alarm}", *answers)
        pair.check()


def families_of(text: str) -> dict[str, tuple[str, tuple[str, ...]]]:
    """The type and label names of each metric."""
    found: dict[str, tuple[str, tuple[str, ...]]] = {}
    name = kind = ""
    for line in text.splitlines():
        if line.startswith("# TYPE "):
            name, kind = line.removeprefix("# TYPE ").split()
        elif not line.startswith("#"):
            found.setdefault(name, (kind, tuple(label for label in re.findall(r'(\w+)="', line) if label != "le")))
    return found


def test_metrics_are_alike() -> None:
    with Pair("--metrics=extensive") as pair:
        families = []
        for member in (pair.etcd, pair.kvorum):
            for path, request in KEY_VALUE + LEASES + ALARMS:
                answer_to(pair, member, path, request)
            for page in ("/health", "/livez", "/readyz", "/metrics"):
                text = send_request(member, "GET", page)[2]
            families.append(families_of(text))
        etcd, kvorum = families
        for name, family in sorted(etcd.items()):
            if not name.startswith("go_"):  # only a Go runtime has these metrics
                pair.expect_same(name, family, kvorum.get(name))
        pair.check()
