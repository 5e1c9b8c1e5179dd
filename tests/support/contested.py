"""Requests that etcd's releases apply differently, and a cluster in which to send them."""

import contextlib
import enum
import random
from collections.abc import Callable, Iterator
from typing import Any

from calls import call, login, metric, secure

import cluster
from cluster import Member, text64

Json = dict[str, Any]
# The user, the path and the body.
Request = tuple[str, str, Json]
LEASE = 7
ALL_KEYS = {"key": text64("\0"), "range_end": text64("\0")}


class Check(enum.IntEnum):
    """The values of the metric kvorum_server_etcd_check."""

    NONE, PASSED, UNCONFIRMED, SUSPECT, DISPUTED, OUTVOTED = range(6)


def check_of(member: Member) -> Check:
    return Check(int(metric(member, "kvorum_server_etcd_check") or 0))


def put(key: str, **fields: object) -> Json:
    return {"request_put": {"key": text64(key), "value": text64("v"), **fields}}


def txn(*operations: Json) -> Json:
    return {"success": list(operations)}


def nested_put(key: str) -> Request:
    return "ann", "kv/txn", txn({"request_txn": txn(put(key))})


EMPTY_GRANT: Request = ("root", "auth/role/grant", {"name": "ann", "perm": {"permType": "READ", "range_end": text64("\0")}})
# Each takes a suffix for keys and names.
ORDINARY: list[Callable[[str], Request]] = [
    lambda x: ("ann", "kv/put", put("ann/" + x)["request_put"]),
    lambda x: ("root", "kv/put", put("secret/" + x)["request_put"]),
    lambda x: ("root", "kv/put", put("secret/" + x, lease=LEASE)["request_put"]),
    lambda x: ("ann", "kv/deleterange", {"key": text64("ann/" + x)}),
    lambda x: ("ann", "kv/txn", txn(put("ann/" + x), {"request_txn": txn(put("ann/nested" + x))})),
    lambda x: ("root", "auth/role/add", {"name": x}),
]
DENIED: list[Callable[[str], Request]] = [
    lambda x: ("ann", "kv/put", put("secret/" + x)["request_put"]),
    lambda x: ("ann", "kv/txn", txn(put("secret/" + x))),
    lambda x: ("ann", "kv/deleterange", {"key": text64("secret/" + x)}),
    lambda x: ("ann", "auth/role/add", {"name": "by ann " + x}),
]
CONTESTED: list[Callable[[str], Request]] = [
    lambda x: nested_put("secret/" + x),
    lambda x: ("ann", "kv/txn", txn(put("inbox/" + x, prev_kv=True))),
    lambda x: ("ann", "kv/txn", txn(put("ann/" + x, lease=LEASE))),
    lambda x: ("ann", "kv/txn", txn({"request_range": {"key": text64("secret/" + x)}}, put("ann/" + x))),
    lambda x: ("root", "kv/txn", txn({"request_range": {"key": text64(x), "revision": 10**9}}, put("ann/" + x))),
    lambda _: EMPTY_GRANT,
]


def send(member: Member, request: Request) -> bool:
    """Whether the request has succeeded."""
    user, path, body = request
    try:
        call(member, path, body, login(member, user))
    except cluster.Refused:
        return False
    return True


def data_of(member: Member) -> tuple[object, ...] | None:
    """The revision, the auth revision and all keys, or None if the member does not serve."""
    try:
        found = call(member, "kv/range", ALL_KEYS, login(member, "root"), timeout=10)
        return found["header"]["revision"], metric(member, "etcd_debugging_auth_revision"), found.get("kvs")
    except (cluster.Refused, *cluster.LOST):
        return None


class RootMember(Member):
    """etcd 3.4 has no flag that hides its metrics, so a member may advertise a client URL at which nothing listens."""

    hides_metrics = False

    def command(self, argv: list[str]) -> list[str]:
        if self.hides_metrics and self.kind == "etcd":
            argv[argv.index("--advertise-client-urls") + 1] = f"http://127.0.0.1:{cluster.free_port()}"
        return argv

    def client(self) -> cluster.Client:
        return RootClient(self)


class RootClient(cluster.Client):
    def __init__(self, member: Member) -> None:
        super().__init__(member.client_port)
        self.member = member

    def call(self, path: str, body: Json, timeout: float = 10) -> Json:
        try:
            return call(self.member, path, body, timeout=timeout)
        except cluster.Refused as error:
            if error.message not in ("etcdserver: user name is empty", "etcdserver: permission denied"):
                raise
        return call(self.member, path, body, login(self.member, "root"), timeout)


class MixedCluster(cluster.Cluster):
    """ann may read and write below ann/, and write below inbox/. The lease LEASE has a key that ann may not write."""

    member_class = RootMember

    def __init__(self, kinds: list[str], *, hides_metrics: bool = False) -> None:
        self.hides_metrics = hides_metrics
        # A resync takes as many entries as snapshot-count.
        super().__init__(kinds, flags=[*cluster.STABLE_LEADER, "--bcrypt-cost=4", "--snapshot-count=6000", "--quota-backend-bytes=1000000000"])

    def new_member(self, kind: str, name: str | None = None, flags: Any = ()) -> Member:
        member = super().new_member(kind, name, flags)
        member.hides_metrics = self.hides_metrics
        return member

    def bootstrap(self) -> MixedCluster:
        first = self.start().members[0]
        secure(first)
        self.etcdctl_flags = ["--user=root:root"]
        inbox = {"permType": "WRITE", "key": text64("inbox/"), "range_end": text64("inbox0")}
        assert send(first, ("root", "auth/role/grant", {"name": "ann", "perm": inbox}))
        assert send(first, ("root", "lease/grant", {"ID": LEASE, "TTL": 3600}))
        assert send(first, ("root", "kv/put", put("secret/leased", lease=LEASE)["request_put"]))
        return self

    def of_kind(self, kind: str) -> list[Member]:
        return [member for member in self.members if member.kind == kind]

    def convert(self, member: Member) -> None:
        member.terminate()
        member.kind, member.program = "kvorum", cluster.KVORUM
        member.start(self.initial_cluster(), "existing")

    @contextlib.contextmanager
    def without_space(self) -> Iterator[None]:
        def change(action: str) -> None:
            request = ("root", "maintenance/alarm", {"action": action, "memberID": 1, "alarm": "NOSPACE"})
            cluster.wait_until(lambda: any(send(member, request) for member in self.members), f"{action} NOSPACE")

        change("ACTIVATE")
        yield
        change("DEACTIVATE")

    def send_random(self, generator: random.Random, makers: list[Callable[[str], Request]], members: list[Member], count: int) -> None:
        for _ in range(count):
            member, request = generator.choice(members), generator.choice(makers)(str(generator.randrange(4)))
            print(member.kind, member.name, request, send(member, request))
