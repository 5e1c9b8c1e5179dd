"""The clients of each etcd release work before, during and after a migration, and on the way back."""

import contextlib
import json
import os
import random
import re
import shutil
import subprocess
from pathlib import Path

import go_client
import pytest
from calls import call, fields, grpc, login, secure
from methods import ENDLESS, METHODS, QUEUE
from migration import DEBIAN_RELEASE, THREE_OF_ETCD, Migration, use_etcdctl_of
from packaged import PASSWORD
from tool import Process

import cluster
from cluster import text64, wait_until

ROOT = Path(__file__).resolve().parents[2]
RELEASES = (DEBIAN_RELEASE, "3.5", "3.6", "3.7")
ETCD_METHODS = [method for method in METHODS if not method.startswith(("kvorumpb.", "grpc.reflection."))]
# The first cell of the row under "Before you migrate" that lists the calls which Kvorum refuses to each caller.
ROW_OF_CALLER = {"nobody": "Calls without a valid login", "invalid": "Calls without a valid login", "ann": "Calls of users without the role `root`",
                 "root": None}
REFUSED, FAILED, ANSWERED = range(3)
REFUSAL = re.compile("permission denied|user name is empty|invalid auth token|unknown (method|service)|Not Found")


def cell(release, *arguments):
    marks = [pytest.mark.part("etcd"), *([pytest.mark.etcd(release)] if release != DEBIAN_RELEASE else [])]
    return pytest.param(release, *arguments, id="_".join((release, *arguments)), marks=marks)


def post(member, path, body, token=None):
    """The status and the first line of a JSON call."""
    with contextlib.closing(member.client().connect(cluster.PATIENCE)) as connection:
        connection.request("POST", "/v3/" + path, json.dumps(body), {"Authorization": token} if token else {})
        response = connection.getresponse()
        return response.status, response.readline().decode()


def log_in(member, user):
    return json.loads(post(member, "auth/authenticate", {"name": user, "password": PASSWORD if user == "root" else user})[1])["token"]


class Survey:
    """Makes every call of etcd's API at one member, as every kind of caller, over gRPC and as JSON."""

    def __init__(self, members, member):
        self.member, self.tls, self.tokens = member, ("--cacert", members.authority.file), {}
        # This URL is valid but taken, so no member is added.
        self.methods = METHODS | {"etcdserverpb.Cluster/MemberAdd": (None, "cluster/member/add", {"peerURLs": [member.peer_url]}, fields(member.peer_url))}

    def restore(self, method):
        """Undoes what a call of the method may have changed."""
        if method.endswith("/AuthDisable") or not self.tokens:
            post(self.member, "auth/enable", {})
            self.tokens = {"nobody": None, "invalid": "invalid.1"} | {user: log_in(self.member, user) for user in ("ann", "root")}
        if not method or re.search("Lease|Lock|Election", method):
            post(self.member, "lease/grant", {"ID": 7, "TTL": 3600}, self.tokens["root"])
            assert post(self.member, "lock/lock", QUEUE[0], self.tokens["root"])[0] == 200

    def send(self, method, caller, protocol):
        _, paths, body, message = self.methods[method]
        if method.endswith("/Compact"):
            revision = self.member.client().put("compacted", "")
            body, message = {"revision": revision}, fields(revision)
        if protocol == "gRPC":
            output = grpc(self.member.client_port, "/" + method, message, self.tokens[caller], endless=method.endswith(ENDLESS), tls=self.tls)
            has_failed, is_empty = re.search("grpc-status: [1-9]", output), "\r\n\r\n\0" not in output
        else:
            status, output = post(self.member, paths.split()[0], body, self.tokens[caller])
            has_failed, is_empty = status != 200, not output
        if REFUSAL.search(output) or (is_empty and not has_failed):  # etcd ends a refused Observe without an error
            return REFUSED
        return FAILED if has_failed else ANSWERED

    def outcomes(self):
        found = {}
        self.restore("")
        for method in ETCD_METHODS:
            for protocol in ("gRPC", "JSON") if METHODS[method][1] else ("gRPC",):
                for caller in ROW_OF_CALLER:
                    found[method, caller, protocol] = self.send(method, caller, protocol)
                    if found[method, caller, protocol] != REFUSED:
                        self.restore(method)
        assert set(found.values()) == {REFUSED, FAILED, ANSWERED}
        return found


def listed_calls(caller):
    page = (ROOT / "docs/reference/etcd-differences.md").read_text(encoding="utf-8")
    section = page.partition("## Before you migrate")[2].partition("\n#")[0]
    rows = {cells[1].strip(): cells[2] for line in section.splitlines() if len(cells := line.split("|")) > 2}
    return re.findall(r"\w+", rows[ROW_OF_CALLER[caller]]) if ROW_OF_CALLER[caller] else []


def check_calls(found, of_etcd):
    lost = [case for case, outcome in found.items() if outcome < of_etcd[case]]
    assert not [case for case in lost if case[0].endswith("/MemberList")]
    unlisted = [f"{case}: {found[case]}, etcd {of_etcd[case]}" for case in lost if case[0].partition("/")[2] not in listed_calls(case[1])]
    assert not unlisted, "\n".join(unlisted)
    # older-clients opens nothing else.
    open_to_all = {method for (method, caller, _), outcome in found.items() if caller == "nobody" and outcome == ANSWERED}
    assert all("stranger" in METHODS[method][0] or method.endswith("/MemberList") for method in open_to_all), open_to_all


def error_fields(member):
    """The fields of an error, and those of an error in a stream, as a JSON client sees them."""
    unary = json.loads(post(member, "kv/range", {"key": text64("ann/json")})[1])
    streamed = json.loads(post(member, "maintenance/snapshot", {})[1])["error"]
    return unary, set(streamed)


def check_json_client(members, stage, errors_of_etcd):
    for issuer in members.members:
        token = log_in(issuer, "ann")
        for member in members.members:
            # etcd 3.5 and later may check a token just before they apply the login.
            assert member.serves()
            assert post(member, "kv/put", {"key": text64("ann/json"), "value": text64(stage)}, token)[0] == 200, f"from {issuer.kind} to {member.kind}"
        unary, streamed = error_fields(issuer)
        assert unary == errors_of_etcd[0]
        assert streamed >= errors_of_etcd[1]


def check_etcdctl(members, stage):
    members.etcdctl("put", "etcdctl", stage)
    assert members.etcdctl("get", "etcdctl", "--print-value-only").strip() == stage
    assert len(members.etcdctl("member", "list").splitlines()) == len(members.members)
    # With --cluster, etcdctl 3.4 asks for the member list without a login.
    members.etcdctl("endpoint", "health", "--cluster")
    assert len(members.etcdctl("endpoint", "status", "--cluster").splitlines()) == len(members.members)


@contextlib.contextmanager
def running_go_client(members):
    """Yields a function that makes the client use the cluster."""
    program = go_client.built(str(Path(__file__).with_name("migration_client.go")), release=members.release)
    words = [program, members.authority.file, "ann:ann", *members.endpoints().split(",")]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        def use(stage):
            print(stage, file=process.stdin, flush=True)
            assert process.stdout.readline() == "ok\n", stage

        try:
            yield use
        finally:
            process.kill()


@pytest.mark.busy
@pytest.mark.time_limit(900)
@pytest.mark.parametrize(("release", "method"), [cell(release, method) for release in RELEASES for method in ("in_place", "member_by_member")])
def test_clients_work_throughout(new_cluster, release, method):
    use_etcdctl_of(release)
    members = new_cluster(cluster_class=Migration).bootstrap()
    assert members.release == release
    calls_of_etcd, errors_of_etcd = Survey(members, members.members[0]).outcomes(), error_fields(members.members[0])
    with running_go_client(members) as use_go_client:
        def check(stage):
            use_go_client(stage)
            check_etcdctl(members, stage)
            check_json_client(members, stage, errors_of_etcd)

        check("before")
        for kind in ("kvorum", "etcd"):
            for replaced, _ in enumerate(getattr(members, method)(kind), 1):
                check(f"{replaced} of {kind}")
                if kind == "kvorum" and replaced != 2:  # beside etcd, and without etcd
                    newest = [member for member in members.members if member.kind == kind][-1]
                    check_calls(Survey(members, newest).outcomes(), calls_of_etcd)
    assert {member.kind for member in members.members} == {"etcd"}
    members.check_same()


AFTER_THE_GUIDE = """
for i in 11 12 13; do [ "$(curl -s -o /dev/null -w '%{http_code}' "http://10.0.0.$i:2379/v2/keys/k" -X PUT)" = 404 ]; done
etcdctl endpoint health --cluster
kvorumctl status | grep "^All members run Kvorum"
for i in 1 2 3; do join etcd "back$i" "10.0.0.$i"; leave "10.0.0.1$i"; done
[ "$(etcdctl get greeting --print-value-only)" = hello ]
"""


@pytest.mark.time_limit(600)
@pytest.mark.parametrize(("release", "_"), [cell(release, "guide") for release in RELEASES])
def test_the_commands_of_the_guide_work_and_leave_v2_off(tmp_path, release, _):
    use_etcdctl_of(release)
    os.environ["PATH"] = os.pathsep.join([str(Path(cluster.KVORUM).parent), str(Path(shutil.which(cluster.ETCD)).parent), os.environ["PATH"]])
    network = f"127.{random.SystemRandom().randrange(2, 255)}.{random.SystemRandom().randrange(255)}."
    page = (ROOT / "docs/guide/migration.md").read_text(encoding="utf-8")
    section = page.partition("## Member by member")[2].partition("\n## ")[0]
    first, rest = re.findall(r"<!-- run[a-z ]* -->\n```\n(.*?)```", section, re.DOTALL)
    functions = (ROOT / "examples/migration_functions.sh").read_text(encoding="utf-8")
    preparations = re.findall(r"`([^`]*etcdctl [^`]*)`", page.partition("## Before you start")[2].partition("\n#")[0])
    assert len(preparations) == 2
    script = "\n".join([THREE_OF_ETCD, re.sub("(?m)^source .*", lambda _: functions, first), *preparations, rest, AFTER_THE_GUIDE])
    script = script.replace("--cluster-version-limit=3.4", "" if release == "3.7" else f"--cluster-version-limit={release}")
    with Process(["bash", "-exc", script.replace("10.0.0.", network).replace("/var/lib", str(tmp_path))], str(tmp_path)) as shell:
        assert shell.process.wait(540) == 0


def check_tokens(members, flags_of_kvorum, tokens):
    if tokens == "jwt":
        Path(members.folder, "jwt.key").write_text("a secret that all members share", encoding="ascii")
    for member in members.members:
        member.flags += ["--bcrypt-cost=4", *(flags_of_kvorum if member.kind == "kvorum" else [])]
        member.flags += [f"--auth-token=jwt,sign-method=HS256,priv-key={members.folder}/jwt.key"] if tokens == "jwt" else []
    secure(members.start().members[0])

    def accepts(member, token):
        with contextlib.suppress(cluster.Refused):
            return bool(call(member, "kv/put", {"key": text64("ann/k")}, token))

    def spread(token):
        for member in members.members:
            wait_until(lambda member=member: accepts(member, token), f"{member.program} accepts {token}", 10)
        return token

    issued = [spread(login(member, "ann")) for member in members.members]
    call(members.members[0], "auth/user/changepw", {"name": "ann", "password": "new"}, spread(login(members.members[0], "root")))
    spread(login(members.members[-1], "ann", "new"))
    assert not [(member.program, token) for member in members.members for token in issued if accepts(member, token)]


@pytest.mark.parametrize(("release", "tokens"), [cell(release, tokens) for release in RELEASES for tokens in ("simple", "jwt")])
def test_tokens_are_valid_on_all_members(new_cluster, release, tokens):
    check_tokens(new_cluster(["etcd", "kvorum", "kvorum"]), [] if release == "3.7" else [f"--cluster-version-limit={release}"], tokens)
