"""`kvorumctl top` and `kvorumctl doctor` name the heaviest clients and prefixes, to administrators only."""

import contextlib
import http.client
import json
import re
import socket
from typing import Any

import calls
import pytest
from grpc_proxy import GrpcProxy
from secure import SecureClient, SecureCluster
from tool import Tool, alone

import cluster

pytestmark = pytest.mark.part("features")

HEAVY = "127.0.0.77"
TOP = ("top", "--count=1", "--interval=1")


class HeavyClient(cluster.Client):
    """Connects from another address than kvorumctl."""

    def connect(self, timeout: float) -> http.client.HTTPConnection:
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=timeout, source_address=(HEAVY, 0))


def write(client: cluster.Client, prefix: str) -> None:
    for number in range(3):
        client.put(f"{prefix}{number}", cluster.noise(200_000))


def lists_of_top(tool: Tool, *flags: str) -> dict[str, Any]:
    *members, lists = map(json.loads, tool.run(*TOP, "-w", "json", *flags).splitlines())
    assert members and all("member" in line and "database_bytes" in line for line in members), members
    return dict(lists)


def test_top_adds_up_an_address_over_the_members(new_cluster) -> None:
    members = new_cluster(["kvorum", "kvorum", "etcd"])
    members.start()
    tool = Tool(members.members[:2], members.folder)
    for member in members.members:
        write(HeavyClient(member.client_port), "/jobs/\x1b[2J\n/")
    lists = lists_of_top(tool)
    client = lists["clients"][0]
    assert client["name"] == f"address {HEAVY}" and client["address"].startswith(HEAVY), lists
    assert 1_200_000 <= client["total_written_bytes"] < 1_300_000, "the writes through both Kvorum members"
    assert client["prefix"] == lists["prefixes"][0]["name"] == "/jobs/\x1b[2J\n/", lists
    assert lists["missing"] == "m3 (etcd and proxies do not report clients)", lists

    members.members[2].kill()
    members.wait_ready(tool.members)
    write(HeavyClient(members.members[0].client_port), "/jobs/\x1b[2J\n/")
    shown = tool.run(*TOP, "--command-timeout=1s", "--dial-timeout=1s")
    assert f"address {HEAVY} (/jobs/\\x1b[2J\\n/)\n" in shown and "\x1b" not in shown, shown
    assert "PUTS/S" in shown and "do not include m3 (unreachable)" in shown, shown


def test_top_works_without_the_lists() -> None:
    with alone() as tool:
        assert [json.loads(line)["member"] for line in tool.run(*TOP, "--heaviest=0", "-w", "json").splitlines()] == ["m1"]
        assert "must not be negative" in tool.run(*TOP, "--heaviest=-1", status=128)
        with GrpcProxy("kvorum", tool.endpoints) as proxy:
            tool.endpoints = proxy.endpoint
            shown = tool.run(*TOP)
            assert "PUTS/S" in shown and re.search("No list of clients from .*prox", shown), shown


def test_top_names_a_certificate() -> None:
    with SecureCluster(["kvorum"]) as members:
        members.authority.make("apiserver")
        members.start()
        write(SecureClient(members.members[0].client_port, members.context_of("apiserver")), "/registry/pods/")
        tool = Tool(members.members, members.folder)
        tool.endpoints = members.endpoints()
        client = lists_of_top(tool, *members.ctl_flags())["clients"][0]
        assert (client["name"], client["prefix"]) == ("certificate apiserver", "/registry/pods/"), client


@pytest.mark.part("ci")
def test_only_administrators_see_who_filled_the_quota() -> None:
    with alone("kvorum", "--quota-backend-bytes=2000000", "--bcrypt-cost=4") as tool:
        member = tool.members[0]
        calls.secure(member)
        token = calls.login(member, "ann")
        calls.call(member, "auth/user/add", {"name": "bob", "password": "bob"}, calls.login(member, "root"))

        def is_full() -> bool:
            put = {"key": cluster.text64(f"ann/logs/{cluster.noise(8)}"), "value": cluster.text64(cluster.noise(200_000))}
            try:
                calls.call(member, "kv/put", put, token)
            except cluster.Refused as error:
                assert "space exceeded" in error.message, error
                return True
            return False

        cluster.wait_until(is_full, "the quota is full")
        assert lists_of_top(tool, "--user=root:root")["clients"][0]["name"] == "user ann"
        said = tool.run("doctor", "--user=root:root", status=1)
        assert re.search(r"written most .*: user ann \([\d.]+ MB\)", said), said

        shown = tool.run(*TOP, "--user=bob:bob")
        assert "PUTS/S" in shown and "No list of clients from m1 (only users with the root role" in shown, shown
        said = tool.run("doctor", "--user=bob:bob", status=1)
        assert "only administrators can see which clients" in said, said
        assert not re.search("user ann|ann/", shown + said), shown + said


def overload(member: cluster.Member) -> None:
    """Begins large requests and does not finish them, until the member refuses one."""
    head = b"POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n"
    body = b'{"value": "' + b"A" * 1_000_000
    before = calls.metric(member, "kvorum_requests_refused_total")
    with contextlib.ExitStack() as connections:

        def is_refused() -> bool:
            connection = connections.enter_context(
                socket.create_connection(("127.0.0.1", member.client_port), cluster.PATIENCE, (HEAVY, 0)))
            with contextlib.suppress(ConnectionError):
                connection.sendall(head + b"%x\r\n" % len(body) + body)
            return bool(calls.metric(member, "kvorum_requests_refused_total") > before)

        cluster.wait_until(is_refused, "a request is refused")


def test_doctor_warns_of_refusals_but_not_of_load() -> None:
    with alone("kvorum", f"--memory-budget-bytes={32 << 20}") as tool:
        member = tool.members[0]
        write(HeavyClient(member.client_port), "jobs/")
        assert "No problems found" in tool.run("doctor")
        overload(member)
        said = tool.run("doctor", status=1)
        assert re.search(rf"WARNING: m1 .* is overloaded.* Refused: address {HEAVY} .*Heaviest: .*{HEAVY}", said), said
        overload(member)
        refused = [client["name"] for client in lists_of_top(tool)["clients"] if client["refused_per_second"] > 0]
        assert refused == [f"address {HEAVY}"], refused
