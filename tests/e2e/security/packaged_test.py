"""A member with a configuration file, TLS and a password: causes of connection errors, certificates, and cipher suites."""

import json
import os
import re
import socket
import ssl
import subprocess
import time
from pathlib import Path

import pytest
from certificates import Authority
from conda_packages import conda_program
from packaged import PASSWORD, packaged
from secure import LOCAL, SecureCluster
from tool import KVORUMCTL, run

import cluster
from cluster import LOST, Cluster, wait_until

TRIPLE_DES = "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"


def failure_of(endpoint, flags, *command):
    done = subprocess.run([KVORUMCTL, f"--endpoints={endpoint}", "--dial-timeout=1s", "--command-timeout=1s", f"--user=root:{PASSWORD}", *flags, *command],
                          capture_output=True, text=True, check=False)
    assert done.returncode != 0, done
    return done.stdout + done.stderr


@pytest.mark.parametrize("command", ["get k", "status", "doctor", "endpoint health", "endpoint status", "member list"],
                         ids=lambda command: "no_answer_to_" + command.replace(" ", "_"))
def test_a_login_does_not_hide_why_there_is_no_answer(new_cluster, command):
    """The reasons under "A command gets no answer" of the troubleshooting page."""
    members = new_cluster(["kvorum"], cluster_class=packaged(Cluster)).start()
    plain = new_cluster(["kvorum"]).start()
    endpoint, tls = members.endpoints(), members.tls_flags

    def check(reason, endpoint, flags):
        wait_until(lambda: reason in failure_of(endpoint, flags, *command.split()), f"{command} reports: {reason}", 20)

    check("connection refused", f"https://127.0.0.1:{cluster.free_port()}", tls)
    check("the server closed the connection", endpoint.replace("https", "http"), [])
    check("server gave HTTP response to HTTPS client", f"https://{plain.endpoints()}", tls)
    check("certificate signed by unknown authority", endpoint, [f"--cacert={members.peer_authority.file}", *tls[1:]])
    check("certificate required", endpoint, tls[:1])
    certificate, key = members.authority.make("expired", age_days=2, until=time.time() - 3600)
    check("tls: expired certificate", endpoint, [tls[0], f"--cert={certificate}", f"--key={key}"])
    members.authority.make("server", "IP:10.0.0.1")
    check("certificate is valid for 10.0.0.1, not 127.0.0.1", endpoint, tls)
    members.authority.make("server", LOCAL, age_days=2, until=time.time() - 3600)
    check("certificate has expired", endpoint, tls)


def test_the_server_log_warns_of_an_expiring_certificate(new_cluster):
    members = new_cluster(["kvorum"], cluster_class=packaged(Cluster))
    members.authority.make("server", LOCAL, days=3, age_days=90)
    (member,) = members.start().members
    wait_until(lambda: "a certificate needs renewal" in member.log(), "the warning")


def test_no_member_may_stop_once_the_peer_certificates_have_expired(new_cluster):
    members = new_cluster(["kvorum"] * 3, cluster.STABLE_LEADER, cluster_class=packaged(Cluster)).start()

    def ask(*arguments):
        return subprocess.run([KVORUMCTL, f"--endpoints={members.endpoints()}", *members.etcdctl_flags, *cluster.LONG_TIMEOUTS, *arguments],
                              capture_output=True, text=True, check=False)

    def answer():
        done = ask("status", "m2")
        return done.returncode, "peer certificate of" in done.stdout

    wait_until(lambda: answer() == (0, False), "m2 may stop")
    members.peer_authority.make("peer", LOCAL, age_days=2, until=time.time() - 3600)
    wait_until(lambda: answer() == (1, True), "m2 must not stop")
    assert [member["may_stop"] for member in json.loads(ask("status", "-w", "json").stdout)["members"]] == [False] * 3
    members.peer_authority.make("peer", LOCAL)
    wait_until(lambda: answer() == (0, False), "m2 may stop again")
    authority = members.peer_authority
    authority.openssl("req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=retired", "-keyout", authority.path("retired.key"),
                      "-out", authority.path("retired"))
    authority.openssl("x509", "-in", authority.path("retired"), "-key", authority.path("retired.key"), "-days", "0", "-out", authority.path("expired"))
    Path(authority.path("both")).write_bytes(Path(authority.file).read_bytes() + Path(authority.path("expired")).read_bytes())
    os.replace(authority.path("both"), authority.file)
    wait_until(lambda: re.search(r"a peer CA certificate of .* has expired", ask("doctor").stdout), "the retired CA is reported")
    wait_until(lambda: answer() == (0, False), "m2 may stop beside a retired CA")
    authority.openssl("x509", "-in", authority.file, "-key", authority.path(authority.name + ".key"), "-days", "0", "-out", authority.path("expired"))
    os.replace(authority.path("expired"), authority.file)
    wait_until(lambda: answer() == (1, True), "m2 must not stop once the CA has expired")


def test_the_file_has_a_key_for_the_crl(new_cluster):
    members = new_cluster(["kvorum"], cluster_class=packaged(Cluster))
    (member,) = members.members
    member.flags.append(f"--client-crl-file={members.authority.crl}")
    members.start()
    assert json.loads(Path(member.directory + ".yaml").read_text(encoding="utf-8"))["client-transport-security"]["crl-file"]
    members.authority.revoke("root")
    with pytest.raises(LOST):
        member.client().get("k")
    assert members.etcdctl("put", "k", "v") == "OK\n"


@pytest.mark.etcd("3.7")
@pytest.mark.part("features")
@pytest.mark.parametrize("kind", ["etcd", "kvorum"], ids="no_common_name_on_{}".format)
def test_a_certificate_without_a_name_has_no_permission(new_cluster, kind):
    members = new_cluster([kind], cluster_class=packaged(Cluster)).start()
    path = members.authority.path
    words = [KVORUMCTL, f"--endpoints={members.endpoints()}", *cluster.LONG_TIMEOUTS, members.tls_flags[0],
             f"--cert={path('nameless.pem')}", f"--key={path('nameless.key')}"]
    run(*words, "endpoint", "health")
    refused = subprocess.run([*words, "get", "k"], capture_output=True, text=True, check=False)
    assert refused.returncode != 0 and "permission denied" in refused.stderr, refused


def test_a_page_of_another_site_cannot_use_the_browsers_certificate(new_cluster):
    (member,) = new_cluster(["kvorum"], cluster_class=packaged(Cluster)).start().members
    for origin, is_allowed in ((f"https://{member.endpoint}", True), ("https://other.example", False)):
        for path in ("cluster/member/list", "auth/user/list"):
            connection = member.client().connect(cluster.PATIENCE)
            connection.request("POST", f"/v3/{path}", "{}", {"Origin": origin})
            assert (connection.getresponse().status == 200) == is_allowed, (origin, path)


def test_an_unavailable_cipher_suite_is_skipped():
    with SecureCluster(["kvorum"], flags=[f"--cipher-suites={TRIPLE_DES},TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"]) as members:
        (member,) = members.start().members
        assert member.log().count(TRIPLE_DES + '"}') == 1
        members.context.maximum_version = ssl.TLSVersion.TLSv1_2
        with members.context.wrap_socket(socket.create_connection(("127.0.0.1", member.client_port)), server_hostname="127.0.0.1") as connection:
            assert connection.cipher()[0] == "ECDHE-ECDSA-AES256-GCM-SHA384"
        member.terminate()
        for suites, error in ((TRIPLE_DES, "has none of the configured cipher suites"), ("TLS_TYPO", "unexpected TLS cipher suite")):
            member.start(extra=[f"--cipher-suites={suites}"])
            assert member.process.wait(cluster.PATIENCE) == 1 and error in member.log()


@pytest.mark.part("clients")
@pytest.mark.no_tsan
def test_ml_dsa_works_where_openssl_has_it(new_cluster):
    openssl = conda_program("openssl=3.5")
    members = new_cluster(["kvorum"])
    (member,) = members.members
    path = Path(members.folder)
    issuer = ["-CA", f"{path}/ca.pem", "-CAkey", f"{path}/ca.key", "-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName={LOCAL}"]
    for name, algorithm, words in (("ca", "ML-DSA-65", []), ("server", "ML-DSA-44", issuer), ("client", "ML-DSA-87", issuer)):
        run(openssl, "req", "-x509", "-newkey", algorithm, "-nodes", "-subj", f"/CN={name}", "-keyout", f"{path}/{name}.key", "-out", f"{path}/{name}.pem", *words)
    member.client_scheme = "https"
    member.flags += [f"--cert-file={path}/server.pem", f"--key-file={path}/server.key", "--client-cert-auth", f"--trusted-ca-file={path}/ca.pem"]
    if ssl.OPENSSL_VERSION_INFO < (3, 5):
        member.start()
        assert member.process.wait(cluster.PATIENCE) == 1 and "ML-DSA-44 key: that needs OpenSSL 3.5 or later" in member.log()

    libraries = Path(openssl).parents[1] / "lib"
    member.environment = {"LD_PRELOAD": f"{libraries}/libcrypto.so.3 {libraries}/libssl.so.3"}
    member.start()
    words = [KVORUMCTL, f"--endpoints=https://{member.endpoint}", f"--cacert={path}/ca.pem", *cluster.LONG_TIMEOUTS, "put", "k", "v"]
    assert run(*words, f"--cert={path}/client.pem", f"--key={path}/client.key", **member.environment) == "OK\n"
    certificate, key = Authority(members.folder, "other").make("stranger")
    refused = subprocess.run([*words, "--command-timeout=1s", f"--cert={certificate}", f"--key={key}"], env=os.environ | member.environment,
                             capture_output=True, check=False)
    assert refused.returncode != 0
