"""With --namespace, the gRPC proxy translates or refuses each method that could reach keys."""

import contextlib
import re
import subprocess
from pathlib import Path

import pytest
from calls import fields, grpc
from grpc_proxy import GrpcProxy
from tool import Tool

import cluster

PROTO = Path(__file__).parents[3] / "proto"
REFUSED = {"/etcdserverpb.Maintenance/Snapshot", "/kvorumpb.History/Archive", "/kvorumpb.History/Log", "/later.Service/Method",
           "/kvorumpb.History/Deletions", "/kvorumpb.History/PlanUndo",
           *(f"/kvorumpb.Console/{name}" for name in ("Level", "Search", "Usage", "Recent", "Watchers", "Clients", "Quotas"))}


@contextlib.contextmanager
def namespaced(namespace="app/"):
    with cluster.Cluster(["kvorum"]) as members:
        client = members.start().any_client()
        for prefix, value in (("", "outside"), (namespace, "inside")):
            for key in ("k", "k/1"):
                client.put(prefix + key, value)
        with GrpcProxy("kvorum", members.endpoints(), [f"--namespace={namespace}"]) as proxy:
            yield client, proxy


def methods_in(folder):
    for path in folder.glob("*.proto"):
        text = path.read_text(encoding="utf-8")
        for service, body in re.findall(r"^service (\w+) \{(.*?)^\}", text, re.MULTILINE | re.DOTALL):
            package = re.search(r"^package ([\w.]+);", text, re.MULTILINE)[1]
            yield from (f"/{package}.{service}/{name}" for name in re.findall(r"rpc (\w+)\(", body))


def refusal_of(proxy, method):
    """Sends no message, because curl drops a response that arrives while it is still sending."""
    return subprocess.run(["curl", "-si", "--noproxy", "*", "--http2-prior-knowledge", "-XPOST", "-H", "content-type: application/grpc",
                           f"http://{proxy.endpoint}{method}"], capture_output=True, text=True, check=True).stdout


@pytest.mark.asan
def test_no_method_reaches_outside_the_namespace():
    with namespaced() as (client, proxy):
        methods = [*methods_in(PROTO), "/later.Service/Method"]
        assert len(methods) > 60
        for method in REFUSED:
            assert "does not relay this method" in refusal_of(proxy, method), method
        endless = ("/Watch", "/Observe", "/LeaseKeepAlive")
        # The first two would wait for the lock k, and a watch has its own tests.
        for method in sorted(set(methods) - REFUSED - {"/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign", "/etcdserverpb.Watch/Watch"}):
            request = b"" if method.startswith("/grpc.") else fields("k")
            answer = grpc(proxy.client_port, method, request, endless=method.endswith(endless))
            assert answer and not any(text in answer for text in ("does not relay", "outside", "app/")), (method, answer)
        assert client.prefix("k") == {"k": "outside", "k/1": "outside"}


def test_extensions_locks_and_elections_use_the_namespace():
    with namespaced() as (client, proxy):
        tool = Tool([proxy], proxy.folder)
        assert "inside" in tool.run("history", "k")
        assert tool.run("get", "--prefix", "--stream", "k") == "k\ninside\nk/1\ninside\n"
        before = client.revision()
        tool.run("del", "--prefix", "k")
        tool.run("rollback", "k", "--to", str(before), "--yes")
        assert client.prefix("app/") == {"app/k": "inside", "app/k/1": "inside"}

        def call(method, *values):
            answer = grpc(proxy.client_port, method, fields(*values), endless=method.endswith("Observe"))
            assert "app/" not in answer and "grpc-message: e" not in answer, answer
            return answer

        client.call("lease/grant", {"ID": "7", "TTL": "600"})
        assert "lock/7" in call("/v3lockpb.Lock/Lock", "lock", 7) and client.get("app/lock/7") == ""
        call("/v3lockpb.Lock/Unlock", "lock/7")
        assert client.get("app/lock/7") is None
        assert "vote/7" in call("/v3electionpb.Election/Campaign", "vote", 7, "first")
        leader = fields("vote", "vote/7", client.revision(), 7)
        call("/v3electionpb.Election/Proclaim", leader, "second")
        for method in ("Leader", "Observe"):
            assert re.search("vote/7.*second", call(f"/v3electionpb.Election/{method}", "vote"), re.DOTALL)
        call("/v3electionpb.Election/Resign", leader)
        assert client.get("app/vote/7") is None


def test_the_leases_of_other_namespaces_are_hidden():
    with namespaced() as (client, proxy):
        tool = Tool([proxy], proxy.folder)
        keys = {lease: [[], ["app/"], ["shop/"], ["app/", "shop/"]][lease % 4] for lease in range(1, 101)}
        for lease, prefixes in keys.items():
            client.call("lease/grant", {"ID": lease, "TTL": 600})
            for prefix in prefixes:
                client.put(f"{prefix}{lease}", "v", lease=lease)
        assert {int(lease, 16) for lease in tool.run("lease", "list").split()[3:]} == {lease for lease in keys if "shop/" not in keys[lease]}
        for lease in (2, 3):
            assert "requested lease not found" in tool.run("lease", "revoke", str(lease), status=1) and client.get(f"shop/{lease}") == "v"
        for lease in (1, 4):
            tool.run("lease", "revoke", str(lease))
        assert client.get("app/1") is None


def test_a_proxy_is_not_taken_for_a_cluster_without_quorum():
    with namespaced() as (_, proxy):
        for command in ("status", "doctor"):
            assert "is a gRPC proxy" in Tool([proxy], proxy.folder).run(command, status=1)
