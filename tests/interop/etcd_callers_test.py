"""Every kind of caller calls every method, over gRPC and as JSON, and Kvorum decides as etcd 3.7 does."""

import contextlib
import json
import re
import types

import pytest
from calls import call, fields, grpc, login, secure
from methods import ENDLESS, METHODS, QUEUE
from secure import SecureClient, SecureCluster

import cluster

pytestmark = [pytest.mark.etcd("3.7"), pytest.mark.ctest_prefix("etcd_3.7_callers"), pytest.mark.busy]

GRPC, JSON = "gRPC", "JSON"
TOKENS = (None, "ann", "root", "invalid")
NOT_ADMITTED = re.compile("permission denied|user name is empty|invalid auth token|user name not found")
SHARED = [method for method in METHODS if not method.startswith(("kvorumpb.", "grpc.reflection."))]
OBSERVE, LEADER = "v3electionpb.Election/Observe", "v3electionpb.Election/Leader"


class Server:
    """A member with authentication, a TLS port that requires a certificate, and a plaintext port for callers without one."""

    def __init__(self, new_cluster, kind):
        self.members = new_cluster([kind], cluster_class=SecureCluster, flags=["--bcrypt-cost=4", "--unsafe-no-fsync"])
        (self.member,) = self.members.members
        self.plain = types.SimpleNamespace(client_port=cluster.free_port())
        self.members.start(extra=[f"--listen-client-urls=https://{self.member.endpoint},http://127.0.0.1:{self.plain.client_port}"])
        secure(self.plain)
        self.client, self.tls, self.tokens = None, (), {}
        # etcd checks the URL before the caller. This URL is valid but taken, so no member is added.
        url = self.member.peer_url
        self.methods = METHODS | {"etcdserverpb.Cluster/MemberAdd": (None, "cluster/member/add", {"peerURLs": [url]}, fields(url))}

    def use_certificate(self, common_name):
        self.client, self.tls = cluster.Client(self.plain.client_port), ()
        if common_name is not None:
            certificate, key = self.members.authority.make("caller", cn=common_name)
            self.client = SecureClient(self.member.client_port, self.members.context_of("caller"))
            self.tls = ("--cacert", self.members.authority.file, "--cert", certificate, "--key", key)

    def restore(self):
        """Undoes what an admitted call may have changed."""
        if not call(self.plain, "auth/status").get("enabled"):
            call(self.plain, "auth/enable")
            self.tokens = {}
        self.tokens = self.tokens or {None: None, "invalid": "invalid.1"} | {user: login(self.plain, user) for user in ("ann", "root")}
        root = self.tokens["root"]
        if call(self.plain, "lease/timetolive", {"ID": 7}, root)["TTL"] == "-1":
            call(self.plain, "lease/grant", {"ID": 7, "TTL": 3600}, root)
        call(self.plain, "lock/lock", QUEUE[0], root)

    def send(self, method, token, protocol):
        _, paths, body, message = self.methods[method]
        if protocol == GRPC:
            return grpc(self.client.port, "/" + method, message, self.tokens[token], endless=method.endswith(ENDLESS), tls=self.tls)
        # Without Accept, etcd takes the certificate of its own gateway for the caller's.
        headers = {"Accept": "*/*"} | ({"Authorization": self.tokens[token]} if token else {})
        with contextlib.closing(self.client.connect(cluster.PATIENCE)) as connection:
            connection.request("POST", "/v3/" + paths.split()[0], json.dumps(body), headers)
            return connection.getresponse().readline().decode()

    def verdicts(self, methods, protocol):
        """For each method and token: the reason for a refusal, or "admitted"."""
        found = {}
        self.restore()
        for method in (method for method in methods if protocol == GRPC or METHODS[method][1]):
            for token in TOKENS:
                # A documented difference: etcd ends a refused Observe without an error. Leader needs the same permission.
                output = self.send(LEADER if (self.member.kind, method) == ("etcd", OBSERVE) else method, token, protocol)
                assert output, f"no response: {method}, {token}, {protocol}"
                refusal = NOT_ADMITTED.search(output)
                found[method, token] = refusal[0] if refusal else "admitted"
                if not refusal:
                    self.restore()
        assert len(set(found.values())) >= 3, "some calls are admitted, and others are refused for different reasons"
        return found


def check_alike(found, expected, protocol):
    differences = [f"{protocol} {case}: {found[case]}, not: {expected[case]}" for case in found if found[case] != expected[case]]
    assert not differences, "\n".join(differences)


@pytest.mark.parametrize("common_name", [
    pytest.param("", id="certificate_without_a_name"),
    pytest.param(None, id="no_certificate", marks=pytest.mark.part("features")),
    pytest.param("ann", id="certificate_of_a_user", marks=pytest.mark.part("features")),
    pytest.param("root", id="certificate_of_root", marks=pytest.mark.part("features")),
    pytest.param("stranger", id="certificate_of_no_user", marks=pytest.mark.part("features")),
])
def test_callers_are_admitted_alike(new_cluster, common_name):
    etcd, kvorum = Server(new_cluster, "etcd"), Server(new_cluster, "kvorum")
    for server in (etcd, kvorum):
        server.use_certificate(common_name)
    over_grpc, as_json = kvorum.verdicts(METHODS, GRPC), kvorum.verdicts(METHODS, JSON)
    check_alike({case: verdict for case, verdict in over_grpc.items() if case[0] in SHARED}, etcd.verdicts(SHARED, GRPC), GRPC)
    if common_name:
        # A documented difference: etcd's gateway refuses a certificate with a name, and Kvorum's treats the caller as gRPC does.
        assert "CommonName of client" in etcd.send("etcdserverpb.KV/Range", None, JSON)
        check_alike(as_json, over_grpc, JSON)
    else:
        # For the methods that etcd lacks, the reference is a gRPC caller without a certificate.
        kvorum.use_certificate(None)
        own = kvorum.verdicts([method for method in METHODS if method not in SHARED], GRPC)
        check_alike(as_json, own | etcd.verdicts(SHARED, JSON), JSON)
