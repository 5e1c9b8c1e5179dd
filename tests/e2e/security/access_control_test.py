"""Who may call each route of each port, and the effect of changed passwords and permissions on logins and tokens."""

import base64
import json
import os
import re
import signal
import subprocess

import pytest
from calls import basic, call, grpc, login, refusal, request, secure
from methods import ANYBODY, ENDLESS, METHODS, QUEUE, ROOT, SECRET

import cluster
from cluster import text64, wait_until

NOBODY = set()
DENIED = re.compile("permission denied|user name is empty|Insufficient credentials|only root may")

# For each plain route: an example path, and the access rule of each method. No other method may be served.
VERBS = ("GET", "HEAD", "POST", "PUT", "DELETE", "PATCH")
READ = {"GET": ANYBODY, "HEAD": ANYBODY}
ANY_VERB = dict.fromkeys(VERBS, ANYBODY)  # responds to every method
V2_USERS = dict.fromkeys(("GET", "HEAD", "POST", "PUT", "DELETE"), ROOT)  # v2 has no users of its own here
MEMBERS = READ | dict.fromkeys(("POST", "PUT", "DELETE"), ROOT)
HEALTH = {route: (route, READ) for route in (
    "/health", "/livez", "/livez/serializable_read", "/readyz", "/readyz/data_corruption", "/readyz/serializable_read",
    "/readyz/linearizable_read", "/readyz/non_learner")} | {"/metrics": ("/metrics", ANY_VERB)}
PAGES = {
    "metrics": HEALTH,
    "client": HEALTH | {
        "/version": ("/version", READ),
        "/debug/vars": ("/debug/vars", READ),
        "/config/local/log": ("/config/local/log", {"PUT": ROOT}),
        "/console": ("/console", READ),
        "/console/*": ("/console/", READ),
        "/v3": ("/v3", ANY_VERB),
        "/v3/*": ("/v3/nothing", {}),
        "/v3beta/*": ("/v3beta/auth/user/list", {"POST": ROOT}),
        "/v2/keys": ("/v2/keys", V2_USERS),
        "/v2/keys/*": ("/v2/keys/a", V2_USERS),
        "/v2/auth": ("/v2/auth", {}),
        "/v2/auth/*": ("/v2/auth/roles/a", dict.fromkeys(("GET", "PUT", "DELETE"), ROOT)),
        "/v2/members": ("/v2/members", MEMBERS),
        "/v2/members/*": ("/v2/%6dembers/7", MEMBERS),
        "/v2/machines": ("/v2/machines", READ),
        "/v2/stats": ("/v2/stats", {}),
        "/v2/stats/*": ("/v2/stats/self", READ),
        "/new": ("/new", dict.fromkeys(("GET", "POST", "PUT"), ROOT)),
    },
    # Peer certificates control access to the peer port. Users matter only for promotions.
    "peer": {
        "/version": ("/version", READ),
        "/members": ("/members", READ),
        "/members/promote/*": ("/members/promote/{learner}", {"POST": ROOT}),
        "/members/hashkv": ("/members/hashkv", READ),
        "/leases": ("/leases", {"POST": ANYBODY}),
        "/leases/internal": ("/leases/internal", {"POST": ANYBODY}),
        "/downgrade/enabled": ("/downgrade/enabled", READ),
        "/kvorum/leases": ("/kvorum/leases", {"POST": ANYBODY}),
        "/kvorum/report": ("/kvorum/report", ANY_VERB),
        "/kvorum/defragment": ("/kvorum/defragment", {}),  # without auto-maintenance
        "/kvorum/stop-turn": ("/kvorum/stop-turn", {"POST": ANYBODY}),
        "/kvorum/stopping": ("/kvorum/stopping", {"GET": ANYBODY}),
        "/raft": ("/raft", {"POST": NOBODY}),
        "/raft/snapshot": ("/raft/snapshot", {"POST": NOBODY}),
        "/raft/stream/*": ("/raft/stream/message/7", {"GET": NOBODY}),
        "/raft/probing": ("/raft/probing", ANY_VERB),
    },
}
CHEAP = ["--bcrypt-cost=4"]
NEW_HASH = text64("$2b$04$abcdefghijklmnopqrstuusf96eeUQLgQWR72RBesvIE8CjOJNM9O")  # of "new"


class Callers:
    """The three callers and their tokens. Each iteration first restores the state that root's calls may have changed."""

    def __init__(self, member):
        self.member = member

    def __iter__(self):
        if not call(self.member, "auth/status").get("enabled"):
            call(self.member, "auth/enable")
        root = login(self.member, "root")
        if call(self.member, "lease/timetolive", {"ID": 7}, root)["TTL"] == "-1":
            call(self.member, "lease/grant", {"ID": 7, "TTL": 3600}, root)
        call(self.member, "lock/lock", QUEUE[0], root)
        return iter((("stranger", None), ("ann", login(self.member, "ann")), ("root", root)))


def registered_routes(member):
    lines = [json.loads(line) for line in member.log().splitlines() if '"serving routes"' in line]
    return {line["listener"]: set(line["routes"]) for line in lines}


def check_methods(member):
    callers = Callers(member)
    for method, (allowed, paths, body, message) in METHODS.items():
        let_in = {name for name, token in callers if not DENIED.search(
            grpc(member.client_port, "/" + method, message, token, endless=method.endswith(ENDLESS)))}
        assert let_in == allowed, f"{method} lets in {let_in}"
        for path in paths.split():
            for verb in VERBS:
                answers = {name: request(member.client_port, verb, "/v3/" + path, body, token) for name, token in callers}
                let_in = {name for name, (status, text) in answers.items() if status != 501 and not DENIED.search(text)}
                assert let_in == (allowed if verb == "POST" else NOBODY), f"{verb} /v3/{path}: {answers}"


def check_pages(member, port, pages, learner):
    for path, verbs in pages.values():
        for verb in VERBS:
            answers = {name: request(port, verb, path.format(learner=learner), "{}", token)
                       for name, token in Callers(member)}
            let_in = {name for name, (status, text) in answers.items()
                      if status not in (401, 412) and not DENIED.search(text)}
            if verb in verbs:
                assert let_in == verbs[verb], f"{verb} {path}: {answers}"
            else:
                assert all(status in (404, 405, 501) for status, _ in answers.values()), f"{verb} {path}: {answers}"


def start_learner(members):
    """Returns the ID once the learner has caught up."""
    learner = members.add("kvorum", learner=True)
    applied = int(members.members[0].status()["raftAppliedIndex"])
    wait_until(lambda: int((learner.status() or {}).get("raftAppliedIndex", 0)) > applied, "the learner has published")
    return learner.id()


def test_every_route_lets_in_whom_its_row_says():
    metrics_port = cluster.free_port()
    with cluster.Cluster(["kvorum"], flags=CHEAP) as members:
        members.start(extra=["--log-level=debug", "--serve-discovery", "--unsafe-no-fsync",
                             f"--listen-metrics-urls=http://127.0.0.1:{metrics_port}"])
        member = members.members[0]
        rows = {listener: set(pages) for listener, pages in PAGES.items()}
        rows["grpc"] = {"/" + method for method in METHODS}
        rows["client"] |= {"/v3/" + path for row in METHODS.values() for path in row[1].split()}
        routes = registered_routes(member)
        assert routes == rows, {listener: routes.get(listener, set()) ^ rows.get(listener, set())
                                for listener in routes | rows}
        learner = start_learner(members)
        secure(member)
        check_methods(member)
        for listener, port in (("client", member.client_port), ("metrics", metrics_port), ("peer", member.listen_port)):
            check_pages(member, port, PAGES[listener], learner)


@pytest.mark.asan
def test_only_the_root_of_v3_changes_members_through_v2(new_cluster):
    members = new_cluster(["kvorum"], flags=CHEAP)
    member = members.start().members[0]
    port = member.client_port
    assert request(port, "PUT", "/v2/auth/users/root", {"user": "root", "password": "root"})[0] == 201
    assert request(port, "PUT", "/v2/auth/enable")[0] == 200
    path, body = f"/v2/members/{member.id():x}", {"peerURLs": [member.peer_url]}
    assert request(port, "PUT", path, body, basic("root", "root"))[0] == 204
    secure(member)
    assert request(port, "PUT", "/v2/auth/users/root", {"user": "root", "password": "two"}, basic("root", "root"))[0] == 200
    shown = (None, basic("root", "two"), basic("ann", "ann"), basic("root", "root"), login(member, "root"))
    assert [request(port, "PUT", path, body, each)[0] for each in shown] == [401, 401, 401, 204, 204]


@pytest.mark.asan
def test_a_follower_promotes_for_root(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=CHEAP)
    members.start()
    follower = members.followers()[0]
    learner = start_learner(members)
    secure(follower)
    answer = call(follower, "cluster/member/promote", {"ID": str(learner)}, login(follower, "root"))
    assert [member.get("isLearner") for member in answer["members"]] == [None] * 4, answer


def doctor(member, *arguments):
    program = os.path.join(os.path.dirname(cluster.KVORUM), "kvorumctl")
    return subprocess.run([program, "--endpoints", member.endpoint, *arguments, "doctor"], capture_output=True,
                          text=True, check=False, timeout=cluster.PATIENCE)


def test_an_empty_password_never_logs_in(new_cluster):
    members = new_cluster(["kvorum"], flags=CHEAP)
    member = members.start().members[0]
    call(member, "auth/user/add", {"name": "careless"})
    call(member, "auth/user/grant", {"user": "careless", "role": "root"})
    secure(member)
    assert "authentication failed" in refusal(member, "auth/authenticate", {"name": "careless", "password": ""})
    assert request(member.client_port, "GET", "/v2/keys", None, basic("careless", ""))[0] == 401
    assert "empty password" not in doctor(member, "--user", "root:root").stdout
    assert "accounts were not checked" in doctor(member, "--user", "ann:ann").stdout


def test_a_permission_with_an_empty_key_covers_nothing(new_cluster):
    """Debian's etcd 3.4 still stores such a permission."""
    members = new_cluster(["etcd"], flags=CHEAP)
    member = members.start().members[0]
    secure(member)
    call(member, "auth/role/grant", {"name": "ann", "perm": {"permType": "READWRITE", "key": "", "range_end": "AA=="}}, login(member, "root"))
    assert "permission denied" in refusal(member, "kv/range", {"key": SECRET}, login(member, "ann"))
    member.terminate()
    member.kind, member.program = "kvorum", cluster.KVORUM
    starts = member.log().count("ready to serve client requests")
    member.start()
    wait_until(lambda: member.log().count("ready to serve client requests") > starts, "Kvorum serves")
    assert len(call(member, "auth/role/get", {"role": "ann"}, login(member, "root"))["perm"]) == 2
    for path in ("kv/range", "kv/put"):
        assert "permission denied" in refusal(member, path, {"key": SECRET}, login(member, "ann"))


@pytest.mark.asan
def test_no_way_of_setting_a_password_opens_the_account(new_cluster):
    members = new_cluster(["kvorum"], flags=CHEAP)
    member = members.start().members[0]
    call(member, "auth/user/add", {"name": "added", "hashedPassword": NEW_HASH})
    for name, change in (("changed", {"hashedPassword": NEW_HASH}), ("emptied", {})):
        call(member, "auth/user/add", {"name": name, "password": "old"})
        call(member, "auth/user/changepw", {"name": name} | change)
    assert "NUL" in refusal(member, "auth/user/add", {"name": "x", "password": "a\0b"})
    assert "not a bcrypt hash" in refusal(member, "auth/user/add", {"name": "x", "hashedPassword": text64("new")})
    slow = base64.b64decode(NEW_HASH).decode().replace("$04$", "$31$")
    assert "cost" in refusal(member, "auth/user/changepw", {"name": "added", "hashedPassword": text64(slow)})
    secure(member)
    for name in ("added", "changed"):
        assert login(member, name, "new")
    for name in ("added", "changed", "emptied"):
        for password in ("", "old", base64.b64decode(NEW_HASH).decode() + "new"):
            assert "authentication failed" in refusal(member, "auth/authenticate", {"name": name, "password": password})


@pytest.mark.asan
def test_etcd_3_4_lets_nobody_in_without_the_password(new_cluster):
    members = new_cluster(["etcd", "kvorum"], flags=CHEAP)
    old, member = members.start().members
    cluster.wait_until(lambda: '"cluster-version":"3.4"' in old.log(), "the version is agreed on")
    member.client().get("k")
    call(member, "auth/user/add", {"name": "hashed", "hashedPassword": NEW_HASH})
    secure(member)
    cluster.wait_until(lambda: "enabled authentication" in old.log(), "etcd has it")
    for name in ("root", "hashed"):
        assert "authentication failed" in refusal(old, "auth/authenticate", {"name": name, "password": ""})
    assert login(old, "root") and login(member, "root") and login(member, "hashed", "new")


def test_an_anonymous_nested_transaction_does_not_reach_etcd_3_4(new_cluster):
    """etcd 3.4 applies such a transaction without checking a permission."""
    members = new_cluster(["etcd", "kvorum"], flags=CHEAP)
    old, member = members.start().members
    secure(member)
    nested = {"success": [{"request_txn": {"success": [{"request_put": {"key": SECRET}}]}}]}
    assert DENIED.search(refusal(member, "kv/txn", nested))
    assert "kvs" not in call(old, "kv/range", {"key": SECRET}, login(old, "root"))


def check_that_tokens_end(members):
    """One member gets the change from the log, and the other from a snapshot."""
    members.start()
    leader, (follower, late) = members.leader(), members.followers()
    secure(leader)
    old, ann = login(late, "root"), login(late, "ann")
    watch = subprocess.Popen(["curl", "-sN", "--noproxy", "*", "-H", f"Authorization: {old}", "-d",
                              json.dumps({"create_request": {"key": SECRET}}), f"http://{late.endpoint}/v3/watch"],
                             stdout=subprocess.PIPE, text=True)
    try:
        assert '"created":true' in watch.stdout.readline()
        before_cut = len(leader.log())
        members.proxies.cut_off(late)
        call(leader, "auth/role/add", {"name": "other"}, old)
        call(leader, "auth/user/changepw", {"name": "root", "password": "new"}, old)
        new = login(leader, "root", "new")
        # The log is kept for members that are connected.
        wait_until(lambda: call(leader, "kv/put", {"key": SECRET}, new) and "became inactive" in leader.log()[before_cut:],
                   "the leader misses it")
        for _ in range(1100):
            call(leader, "kv/put", {"key": SECRET}, new)
        members.proxies.heal()
        for member in (leader, follower, late):
            wait_until(lambda member=member: request(member.client_port, "POST", "/v3/auth/status", {})[0] == 200,
                       "it has caught up")
            for path in ("auth/user/list", "lease/leases", "maintenance/status", "kv/compaction", "lease/grant"):
                assert re.search("invalid auth token|auth store is old", refusal(member, path, {}, old))
            assert call(member, "maintenance/status", {}, ann)
        wait_until(lambda: "sent database snapshot" in leader.log() + follower.log(), "the change has come in a snapshot")
        told = json.loads(watch.stdout.readline())["result"]
        assert told.get("canceled") and "events" not in told, told
    finally:
        watch.kill()
        watch.wait()


SHORT_LOG = [*CHEAP, "--snapshot-count=5", "--snapshot-catchup-entries=1", "--unsafe-no-fsync"]


@pytest.mark.asan
def test_a_changed_password_ends_simple_tokens(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=SHORT_LOG, proxied=True)
    check_that_tokens_end(members)


@pytest.mark.asan
def test_a_changed_password_ends_signed_tokens(new_cluster):
    members = new_cluster([], proxied=True)
    key = os.path.join(members.folder, "key")
    with open(key, "w", encoding="ascii") as file:
        file.write("0123456789abcdef" * 2)
    for _ in range(3):
        members.new_member("kvorum", flags=[*SHORT_LOG, f"--auth-token=jwt,sign-method=HS256,priv-key={key},ttl=1h"])
    check_that_tokens_end(members)


@pytest.mark.asan
def test_a_lowered_permission_is_lowered(new_cluster):
    members = new_cluster(["kvorum"], flags=CHEAP)
    member = members.start().members[0]
    secure(member)
    root, key = login(member, "root"), {"key": text64("app/config")}
    for kind, end in (("READ", ""), ("READWRITE", "apq"), ("READ", "apq")):
        call(member, "auth/role/grant",
             {"name": "ann", "perm": {"permType": kind, "key": text64("app"), "range_end": text64(end)}}, root)
    assert "permission denied" in refusal(member, "kv/put", key, login(member, "ann"))
    assert call(member, "kv/range", key, login(member, "ann"))


@pytest.mark.asan
def test_a_member_that_lags_lets_nobody_in_whom_the_leader_keeps_out(new_cluster):
    members = new_cluster(["kvorum"] * 3, flags=CHEAP)
    members.start()
    leader, late = members.leader(), members.followers()[0]
    call(leader, "lease/grant", {"ID": 7, "TTL": 600})
    late.signal(signal.SIGSTOP)
    secure(leader)
    call(leader, "kv/put", {"key": SECRET, "lease": 7}, login(leader, "root"))
    # The requests wait in the member's sockets until the member resumes.
    connections = []
    for path, body in (("kv/compaction", {"revision": 2}), ("lease/timetolive", {"ID": 7, "keys": True}),
                       ("lease/leases", {}), ("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE"})):
        connections.append(late.client().connect(cluster.PATIENCE))
        connections[-1].request("POST", "/v3/" + path, json.dumps(body))
    late.signal(signal.SIGCONT)
    for connection in connections:
        text = connection.getresponse().read().decode()
        assert DENIED.search(text), text
