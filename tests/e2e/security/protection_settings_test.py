"""A protection that was asked for is in effect, or the member does not start. What etcd runs safely still starts."""

import os
import subprocess
import tempfile

import pytest
from calls import call, login, secure
from certificates import Authority
from fleet import Fleet, logs, with_secret
from secure import LOCAL

import cluster
from cluster import KVORUM, PATIENCE

CLIENT_FILES = "--cert-file=server.pem --key-file=server.key"
CLIENT_TLS = "--listen-client-urls=https://{client} " + CLIENT_FILES
PEER_TLS = "--listen-peer-urls=https://{peer} --initial-advertise-peer-urls=https://{peer} --peer-cert-file=server.pem --peer-key-file=server.key"
STATIC = "--initial-cluster=default=https://{peer}"
CLIENT_CA = "--client-cert-auth --trusted-ca-file=ca.pem"
PEER_CA = "--peer-client-cert-auth --peer-trusted-ca-file=ca.pem"
JOIN = "--join=https://{peer} --join-secret-file=secret --listen-peer-urls=https://{peer} --initial-advertise-peer-urls=https://{peer}"
SHADOW = f"--role=shadow --initial-cluster-state=existing {PEER_TLS} {PEER_CA}"
FILE = "listen-client-urls: https://{client}\nclient-transport-security:\n  cert-file: server.pem\n  key-file: server.key\n"
FILE_WITH_CA = FILE + "  trusted-ca-file: ca.pem\n"

# Flags and variables; the configuration file; what the refusal says.
REFUSED = [
    ("", FILE + "client-cert-auth: true", "did you mean client-cert-auth under client-transport-security"),
    ("", FILE + "  root-password-file: secret", "did you mean root-password-file at the top level"),
    ("", FILE + "  client-cert-auht: true", "did you mean client-cert-auth"),
    ("", "client-transport-securty: {{client-cert-auth: true}}", "did you mean client-transport-security"),
    ("--client-cert-auth", FILE, "set client-transport-security.client-cert-auth in kvorum.yaml"),
    ("ETCD_ROOT_PASSWORD_FILE=secret", FILE, "set root-password-file in kvorum.yaml"),
    ("ETCD_ROOT_PASWORD_FILE=secret", None, "did you mean ETCD_ROOT_PASSWORD_FILE"),
    ("", FILE + "auth:\n  root-password-file: secret", "is read only as root-password-file"),
    ("", FILE + "security:\n  tls: {{client-cert-auth: true}}", "is read only as client-transport-security.client-cert-auth"),
    ("", FILE + "client-security:\n  trusted-ca-file: ca.pem", "is read only as client-transport-security.trusted-ca-file"),
    ("", FILE_WITH_CA + FILE, "is repeated in line 8"),
    ("", FILE + "root-password-file: secret\nroot-password-file:", "is repeated in line 7"),
    ("", FILE + "---\nname: a\n---\nroot-password-file: secret", "only the first is read"),
    ("", FILE + "  ca-file: ca.pem", "did you mean trusted-ca-file?"),
    ("", FILE + "  trusted-ca: ca.pem", "did you mean trusted-ca-file?"),
    ("", FILE + "  client-auth: true", "did you mean client-cert-auth?"),
    ("", FILE + "root-password: secret", "did you mean root-password-file?"),
    ("ETCD_ROOT_PASSWORD=secret", None, "did you mean ETCD_ROOT_PASSWORD_FILE"),
    ("ETCD_ROOT_PASSWORD=secret", FILE, "set root-password-file in kvorum.yaml"),
    (f"{CLIENT_TLS} {CLIENT_CA} --listen-client-urls=https://{{client}},http://0.0.0.0:{{other}}", None, "has no effect on http://0.0.0.0"),
    (f"{CLIENT_TLS} {CLIENT_CA} --listen-client-http-urls=http://0.0.0.0:{{other}}", None, "use https in --listen-client-http-urls"),
    (f"{PEER_TLS} {PEER_CA} --listen-peer-urls=https://{{peer}},http://0.0.0.0:{{other}}", None, "use https in --listen-peer-urls"),
    (CLIENT_CA, None, "use https in --listen-client-urls"),
    (f"--proxy=on {CLIENT_CA}", None, "use https in --listen-client-urls"),
    (f"--listen-peer-urls=http://0.0.0.0:{{peer_port}} {PEER_CA}", None, "use https in --listen-peer-urls"),
    (f"{CLIENT_TLS} --client-cert-auth", None, "any certificate of a public CA: set --trusted-ca-file"),
    (f"{PEER_TLS} --peer-client-cert-auth", None, "any certificate of a public CA: set --peer-trusted-ca-file"),
    (f"{CLIENT_TLS} --client-cert-allowed-cn=web", None, "no certificate is required: set --trusted-ca-file"),
    (f"{JOIN} --peer-auto-tls", None, "--join-secret-file does not protect"),
    (f"{PEER_TLS} {PEER_CA} --listen-peer-urls=https://{{peer}},http://0.0.0.0:{{other}}", None, "Encrypt a running cluster"),
    ("ETCD_CLIENT_CERT_AUHT=yes", None, "did you mean ETCD_CLIENT_CERT_AUTH"),
    ("--proxy=on --root-password-file=secret", None, "has no effect on a proxy"),
    (SHADOW, None, "this shadow would serve all keys"),
    (f"{SHADOW} {CLIENT_TLS} {CLIENT_CA} --root-password-file=secret", None, "has no effect on a shadow"),
]
AUTO_TLS = f"--listen-peer-urls=https://{{peer}} --initial-advertise-peer-urls=https://{{peer}} {STATIC} --peer-auto-tls"
OPEN_PEER = "--listen-peer-urls=http://0.0.0.0:{peer_port} --initial-advertise-peer-urls=http://{peer} --initial-cluster=default=http://{peer}"
LOCAL_JOIN = "--join=http://{peer} --root-password-file=secret"
# Settings that are refused, and for each advice in the refusal the settings that follow that advice.
ADVISED = {
    f"{AUTO_TLS} --peer-client-cert-auth": {
        "replace --peer-auto-tls with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file": f"{STATIC} {PEER_TLS} {PEER_CA}",
        "remove every check of peer certificates": AUTO_TLS},
    f"{OPEN_PEER} --peer-cert-file=server.pem --peer-key-file=server.key": {"use https in all peer URLs": f"{STATIC} {PEER_TLS}", "remove the setting": OPEN_PEER},
    LOCAL_JOIN: {"set --join-secret-file": f"{LOCAL_JOIN} --join-secret-file=secret", "--join-trust-network": f"{LOCAL_JOIN} --join-trust-network"},
    f"{CLIENT_FILES} {CLIENT_CA}": {"use https in --listen-client-urls": f"{CLIENT_TLS} {CLIENT_CA}", "remove the setting": CLIENT_FILES},
    f"{CLIENT_TLS} --client-cert-auth": {"set --trusted-ca-file": f"{CLIENT_TLS} {CLIENT_CA}"},
    f"{CLIENT_TLS} --client-cert-allowed-cn=web": {"set --trusted-ca-file": f"{CLIENT_TLS} --client-cert-allowed-cn=web --trusted-ca-file=ca.pem"},
    f"{CLIENT_TLS} {CLIENT_CA} --listen-client-urls=https://{{client}},http://0.0.0.0:{{other}}": {
        "without TLS only on localhost": f"{CLIENT_TLS} {CLIENT_CA} --listen-client-urls=https://{{client}},http://localhost:{{other}}"},
    f"{JOIN} --peer-auto-tls": {
        "remove --peer-auto-tls, the peer certificates and https": JOIN.replace("https", "http"),
        "use only https with --peer-trusted-ca-file": f"{JOIN} {PEER_TLS} {PEER_CA}"},
}
ACCEPTED = {
    "a_check_of_the_metrics_url": (f"{CLIENT_FILES} {CLIENT_CA} --listen-metrics-urls=https://0.0.0.0:{{other}}", None),
    "a_check_of_the_json_port": (f"{CLIENT_FILES} {CLIENT_CA} --listen-client-http-urls=https://0.0.0.0:{{other}}", None),
    "a_variable_of_a_client": ("ETCD_CLIENT_CERT_PATH=/etc/web.pem", None),
    "kubeadm": (f"{STATIC} {CLIENT_TLS} {CLIENT_CA} {PEER_TLS} {PEER_CA} --listen-metrics-urls=http://127.0.0.1:{{other}}", None),
    "kubespray": (("ETCD_LISTEN_CLIENT_URLS=https://{client} ETCD_CERT_FILE=server.pem ETCD_KEY_FILE=server.key ETCD_TRUSTED_CA_FILE=ca.pem "
                   "ETCD_CLIENT_CERT_AUTH=true ETCD_LISTEN_PEER_URLS=https://{peer} ETCD_PEER_CERT_FILE=server.pem ETCD_PEER_KEY_FILE=server.key "
                   "ETCD_PEER_TRUSTED_CA_FILE=ca.pem ETCD_PEER_CLIENT_CERT_AUTH=True ETCD_PROXY=off ETCD_METRICS=basic"), None),
    "patroni": ("ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:{other} ETCD_ENABLE_V2=true ETCD_CLIENT_CERT_AUTH=false", None),
    "the_chart": ((f"{JOIN.replace('--join-secret-file=secret', '')} {CLIENT_TLS} {PEER_TLS} --peer-trusted-ca-file=ca.pem "
                   "--peer-cert-allowed-hostname=localhost --root-password-file=secret"), None),
    "a_plain_loopback_url": (f"{CLIENT_TLS} {CLIENT_CA} --listen-client-urls=https://{{client}},http://127.0.0.1:{{other}}", None),
    "a_local_peer_url": (f"{CLIENT_TLS} {CLIENT_CA} {PEER_CA} --peer-cert-file=server.pem --peer-key-file=server.key", None),
    "a_public_ca_with_names": (f"{CLIENT_TLS} --client-cert-auth --client-cert-allowed-hostname=web.test", None),
    "repeated_settings": (f"{CLIENT_CA} ETCD_PEER_CLIENT_CERT_AUTH=false", FILE_WITH_CA + "client-cert-auth: true\npeer-client-cert-auth: false"),
    "the_ca_file_of_etcd_3_3": (f"{STATIC} {PEER_TLS} {PEER_CA} ETCD_PEER_CA_FILE=ca.pem", None),
    "unread_copies": ("ETCD_CA_FILE=ca.pem", FILE + FILE_WITH_CA + "  ca-file: ca.pem\ntls: {{client-cert-auth: true}}\n---\nclient-cert-auth: true"),
    "an_overridden_merge": ("", "client-transport-security:\n  <<: {{client-cert-auth: true}}\n  client-cert-auth: false\nlisten-client-urls: http://{client}"),
    "an_anchor_for_peers": ("", FILE + "x-tls: &tls\n  trusted-ca-file: ca.pem\npeer-transport-security: *tls"),
    "a_plain_metrics_url": (f"{CLIENT_TLS} {CLIENT_CA} --listen-metrics-urls=http://0.0.0.0:{{other}}", None),
    "a_move_from_the_secret": (f"{JOIN} --peer-auto-tls --disable-abilities=peer-encryption", None),
}


@pytest.fixture
def command(tmp_path):
    """Returns the arguments of subprocess for a member with these settings, on free ports."""
    Authority(str(tmp_path)).make("server", LOCAL)
    (tmp_path / "secret").write_text("0123456789abcdef" * 2)
    peer_port = cluster.free_port()
    names = {"client": f"127.0.0.1:{cluster.free_port()}", "peer": f"127.0.0.1:{peer_port}", "peer_port": peer_port, "other": cluster.free_port()}

    def build(settings, file, *more):
        words = settings.format(**names).split()
        variables = dict(word.split("=", 1) for word in words if word.startswith("ETCD_"))
        flags = [word for word in words if word.startswith("--")]
        urls = {"listen-client-urls": names["client"], "advertise-client-urls": names["client"], "listen-peer-urls": names["peer"]}
        if file is None:
            flags[:0] = [f"--{name}=http://{host}" for name, host in urls.items() if "ETCD_" + name.upper().replace("-", "_") not in variables]
        else:
            (tmp_path / "kvorum.yaml").write_text(f"listen-peer-urls: http://{names['peer']}\n{file.format(**names)}\n")
            flags.append("--config-file=kvorum.yaml")
        return {"args": [KVORUM, *flags, *more], "cwd": tmp_path, "env": {"PATH": os.environ["PATH"], **variables}, "text": True}

    return build


def test_a_protection_without_effect_is_refused_and_reported(command, tmp_path):
    for settings, file, message in REFUSED:
        for more in ([], ["--check-config"]):
            done = subprocess.run(**command(settings, file, *more), capture_output=True, timeout=PATIENCE, check=False)
            assert done.returncode == 1 and message in done.stderr, (settings, file, done.stderr)
    assert not list(tmp_path.glob("*.etcd"))


def check_start(arguments):
    with subprocess.Popen(**arguments, stderr=subprocess.PIPE) as process:
        try:
            lines = []
            assert any(lines.append(line) or "ready to serve client requests" in line for line in process.stderr), lines[-1]
        finally:
            process.kill()


@pytest.mark.parametrize("name", ACCEPTED, ids="starts_with_{}".format)
def test_a_safe_configuration_starts(command, name):
    check_start(command(*ACCEPTED[name]))


def test_the_advice_of_each_refusal_works(command, tmp_path):
    for settings, remedies in ADVISED.items():
        for more in ([], ["--check-config"]):
            done = subprocess.run(**command(settings, None, *more), capture_output=True, timeout=PATIENCE, check=False)
            assert done.returncode == 1 and all(advice in done.stderr for advice in remedies), (settings, done.stderr)
        for number, followed in enumerate(remedies.values()):
            check_start(command(followed, None, f"--data-dir={tempfile.mkdtemp(str(number), dir=tmp_path)}"))


def test_automatic_peer_certificates_beside_a_ca_are_refused_for_several_members(command):
    settings = f"{AUTO_TLS} --peer-trusted-ca-file=ca.pem"
    several = f"{settings} --name=a --initial-cluster=a=https://{{peer}},b=https://127.0.0.1:{{other}}"
    done = subprocess.run(**command(several, None, "--check-config"), capture_output=True, timeout=PATIENCE, check=False)
    assert done.returncode == 1 and "no CA has signed" in done.stderr
    # A running cluster may trust the certificates that its members have generated.
    subprocess.run(**command(several + " --initial-cluster-state=existing", None, "--check-config"), capture_output=True, timeout=PATIENCE, check=True)
    check_start(command(settings, None))


def test_an_existing_member_starts_with_unused_peer_certificates(command):
    check_start(command(OPEN_PEER, None))
    check_start(command(f"{OPEN_PEER} --peer-cert-file=server.pem --peer-key-file=server.key", None))


def test_the_grpc_proxy_refuses_a_check_without_effect(command):
    for settings, message in ((f"{CLIENT_FILES} --client-crl-file=ca.crl", "no certificate is required"), ("--trusted-ca-file=ca.pem", "has no effect without TLS")):
        words = [KVORUM, "grpc-proxy", "start", f"--listen-addr=127.0.0.1:{cluster.free_port()}", *settings.split()]
        done = subprocess.run(**command("", None) | {"args": words}, capture_output=True, timeout=PATIENCE, check=False)
        assert done.returncode == 1 and message in done.stderr, done.stderr


def test_a_cluster_with_passwords_admits_no_local_program_without_a_secret():
    with Fleet(1) as fleet:
        (first,) = fleet.boot().members
        secure(first)
        second = fleet.new_member("kvorum")
        fleet.boot(second, wait=False)
        logs(second, "a cluster with passwords needs --join-secret-file")
        token = login(first, "root")
        assert len(call(first, "cluster/member/list", {}, token)["members"]) == 1
        for member in fleet.members:
            member.terminate()
        with_secret(fleet).boot(wait=False)
        logs(second, "ready to serve client requests")


def test_a_shadow_beside_an_etcd_without_client_certificates_says_so(command):
    done = subprocess.run(**command(f"{SHADOW} --client-cert-auth=false --initial-cluster=default=https://{{peer}},e=https://127.0.0.1:{{other}}", None, "--check-config"),
                          capture_output=True, timeout=PATIENCE, check=False)
    assert done.returncode == 0, done.stderr
