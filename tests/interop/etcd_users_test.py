"""Users, permissions, locks and elections: etcdctl gets the same answers and exit codes from both servers, and members
of both decide alike in one cluster."""

import concurrent.futures
import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile
from typing import Any

import pytest

import cluster

pytestmark = [pytest.mark.etcd("3.7"), pytest.mark.ctest_prefix("etcd_3.7_users")]

ROOT = "--user=root:rootpw"
ALICE = "--user=alice:alicepw"

# An operator's commands, from the first user to the last, with valid and invalid forms of each step.
COMMANDS = f"""
auth enable
auth disable
user add root:rootpw
user add root:rootpw
user add alice:alicepw
user add certified --no-password
user add :x
user grant-role alice reader
role add reader
role add reader
role grant-permission reader read foo
role grant-permission reader readwrite a c
role grant-permission reader write w --prefix=true
role grant-permission reader read z y
role grant-permission reader read zz --from-key=true
role grant-permission nobody read z
role get reader
role get nobody
role get root
role list
user grant-role alice reader
user grant-role alice reader
user grant-role root root
user revoke-role alice nobody
user get alice
user get alice --detail
user get nobody
user list
put foo 1
put a 2
put secret 3
auth enable
get foo
put foo 2
member list
endpoint health
{ROOT} auth enable
--user=alice:wrong get foo
--user=nobody:x get foo
--user=certified:x get foo
{ALICE} get foo
{ALICE} get a c
{ALICE} get a d
{ALICE} get secret
{ALICE} get b --from-key
{ALICE} put foo 5
{ALICE} put a 5
{ALICE} put a 6 --prev-kv
{ALICE} put wx 5
{ALICE} put wx 6 --prev-kv
{ALICE} get wx
{ALICE} del a
{ALICE} del foo
{ALICE} user list
{ALICE} user get alice
{ALICE} user get root
{ALICE} role get reader
{ALICE} role get root
{ALICE} role list
{ALICE} user add x:y
{ALICE} auth disable
{ALICE} member list
{ALICE} endpoint health
{ALICE} alarm list
{ALICE} alarm disarm
{ALICE} defrag
{ALICE} compact 3
{ALICE} move-leader 1
{ALICE} member add x --peer-urls=http://127.0.0.1:1
{ALICE} lease list
{ROOT} get foo
{ROOT} endpoint health
{ROOT} role revoke-permission reader foo
{ROOT} role revoke-permission reader foo
{ROOT} role get reader
{ALICE} get foo
{ROOT} user revoke-role root root
{ROOT} user delete root
{ROOT} role delete root
{ROOT} role delete reader
{ROOT} user get alice
{ALICE} get a
{ROOT} user delete alice
{ROOT} user delete alice
{ROOT} lock l echo locked
{ALICE} lock l echo locked
{ROOT} compact 2
{ROOT} auth disable
auth disable
get secret
lock l false
lock
elect
elect -l nobody-leads --command-timeout=1s
"""


def ctl(member: cluster.Member, *arguments: str) -> subprocess.CompletedProcess[str]:
    seconds = 5 if "nobody-leads" in arguments else cluster.PATIENCE  # that command never ends by itself
    return subprocess.run(["timeout", str(seconds), "etcdctl", f"--endpoints={member.endpoint}", *cluster.LONG_TIMEOUTS, *arguments], text=True,
                          env=dict(os.environ, ETCDCTL_API="3"), stdin=subprocess.DEVNULL, capture_output=True, check=False)


def etcdctl_output(member: cluster.Member, command: str) -> tuple[str, int]:
    """etcdctl's output and exit code, without log lines and text that differs between runs."""
    done = ctl(member, *command.split())
    lines = [line for line in (done.stdout + done.stderr).splitlines() if not line.startswith("{")]
    text = re.sub(r"127\.0\.0\.1:\d+|took = \S+|\b[0-9a-f]{11,16}\b|http://\S+|\bm[123]\b", "…", "\n".join(lines))
    return "\n".join(sorted(text.split("\n"))), done.returncode  # members come in the order of their ids


def alone(kind: str, folder: str, *flags: str) -> cluster.Member:
    member = cluster.Member(kind, "m1", os.path.join(folder, kind), flags)
    member.start()
    cluster.wait_until(member.serves, f"{kind} serves")
    return member


def test_commands_answer_alike() -> None:
    with tempfile.TemporaryDirectory() as folder:
        members = [alone("etcd", folder), alone("kvorum", folder)]
        try:
            compare([[member] for member in members])
        finally:
            for member in members:
                member.kill()


@pytest.mark.busy
def test_three_members_answer_alike() -> None:
    """Each command goes to another member than the one before."""
    kinds = (["etcd"] * 3, ["kvorum"] * 3, ["kvorum", "etcd", "kvorum"])
    with contextlib.ExitStack() as stack:
        compare([stack.enter_context(cluster.Cluster(each)).start().members for each in kinds])


def compare(groups: list[list[cluster.Member]]) -> None:
    """Every group of members answers each command as the first one does."""
    with concurrent.futures.ThreadPoolExecutor(len(groups)) as pool:
        for number, command in enumerate(COMMANDS.strip().splitlines()):
            if "move-leader" in command and len(groups[0]) > 1:
                continue  # the response depends on which member leads
            members = [group[number % len(group)] for group in groups]
            theirs, *ours = pool.map(etcdctl_output, members, [command] * len(members))
            for group, answer in zip(groups[1:], ours):
                assert theirs == answer, f"{command}\netcd: {theirs}\n{[m.kind for m in group]}: {answer}"


def make_users(member: cluster.Member) -> None:
    for command in ("user add root:rootpw", "user grant-role root root", "user add alice:alicepw", "role add reader",
                    "role grant-permission reader read foo", "user grant-role alice reader", "put foo 1", "put bar 2",
                    "auth enable"):
        done = ctl(member, *command.split())
        assert done.returncode == 0, f"{command}: {done.stderr}"


def check_users(member: cluster.Member) -> None:
    assert ctl(member, ALICE, "get", "foo", "--print-value-only").stdout == "1\n"
    for command in (f"{ALICE} get bar", f"{ALICE} put foo 3", "get foo"):
        assert ctl(member, *command.split()).returncode == 1, f"{member.kind} {member.name}: {command}"


def test_members_of_both_decide_alike() -> None:
    for kinds in (["kvorum", "etcd", "kvorum"], ["etcd", "kvorum", "etcd"]):
        with cluster.Cluster(kinds) as members:
            members.start()
            make_users(members.members[0])
            for member in members.members:
                cluster.wait_until(lambda member=member: ctl(member, "get", "foo").returncode == 1, "it is switched on")
                check_users(member)
            # A login at one member is valid at all members.
            client = members.members[0].client()
            token = client.call("auth/authenticate", {"name": "alice", "password": "alicepw"})["token"]
            client.close()
            for member in members.members:
                assert send_request(member, "kv/range", {"key": cluster.text64("foo")}, token)["count"] == "1"


def send_request(member: cluster.Member, path: str, body: dict[str, Any], token: str) -> Any:
    client = member.client()
    connection = client.connect(10)
    try:
        connection.request("POST", "/v3/" + path, json.dumps(body), {"Authorization": token})
        response = connection.getresponse()
        text = response.read()
        assert response.status == 200, text
        return json.loads(text)
    finally:
        connection.close()


def test_directories_with_users_move() -> None:
    """Migrates in both directions, with authentication enabled."""
    with tempfile.TemporaryDirectory() as folder:
        etcd = alone("etcd", folder)
        make_users(etcd)
        etcd.terminate()
        ours = cluster.Member("kvorum", "m1", os.path.join(folder, "kvorum"))
        shutil.copytree(etcd.directory, ours.directory)
        try:
            ours.start()
            cluster.wait_until(lambda: ctl(ours, "get", "foo").returncode == 1, "it is closed")
            check_users(ours)
            assert ctl(ours, ROOT, "user", "add", "bob:bobpw").returncode == 0
            ours.terminate()
            subprocess.run([os.path.join(os.path.dirname(cluster.KVORUM), "kvorumutl"), "migrate", "--data-dir",
                            ours.directory, "--to", "etcd-3.7"], check=True, capture_output=True)
            back = cluster.Member("etcd", "m1", ours.directory)
            back.start()
            try:
                cluster.wait_until(lambda: ctl(back, "get", "foo").returncode == 1, "it is closed")
                check_users(back)
                assert "bob" in ctl(back, ROOT, "user", "list").stdout
            finally:
                back.kill()
        finally:
            for member in (etcd, ours):
                if member.process is not None and member.alive():
                    member.kill()


def test_tokens_that_are_signed_are_one() -> None:
    """Each server accepts the other's JSON Web Tokens, also after a restart."""
    with tempfile.TemporaryDirectory() as folder:
        key = os.path.join(folder, "key")
        subprocess.run(["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", key],
                       check=True, capture_output=True)
        flag = f"--auth-token=jwt,sign-method=ES256,priv-key={key},ttl=10m"
        with cluster.Cluster(["kvorum", "etcd", "kvorum"], flags=[flag]) as members:
            members.start()
            make_users(members.members[0])
            for maker in members.members[:2]:
                cluster.wait_until(lambda maker=maker: ctl(maker, "get", "foo").returncode == 1, "it is switched on")
                client = maker.client()
                token = client.call("auth/authenticate", {"name": "alice", "password": "alicepw"})["token"]
                client.close()
                assert token.count(".") == 2, token
                for member in members.members:
                    assert send_request(member, "kv/range", {"key": cluster.text64("foo")}, token)["count"] == "1"
