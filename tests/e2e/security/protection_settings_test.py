"""A protection that was asked for is in effect, or the member does not start. What etcd runs safely still starts."""

import os
import subprocess

import pytest
from certificates import Authority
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
    (f"{CLIENT_FILES} {CLIENT_CA} --listen-metrics-urls=https://127.0.0.1:{{other}}", None, "use https in --listen-client-urls"),
    (f"{CLIENT_FILES} {CLIENT_CA} --listen-client-http-urls=https://127.0.0.1:{{other}}", None, "use https in --listen-client-urls"),
    (CLIENT_CA, None, "use https in --listen-client-urls"),
    (f"--proxy=on {CLIENT_CA}", None, "use https in --listen-client-urls"),
    (f"--listen-peer-urls=http://0.0.0.0:{{peer_port}} {PEER_CA}", None, "use https in --listen-peer-urls"),
    (f"{CLIENT_TLS} --client-cert-auth", None, "any certificate of a public CA: set --trusted-ca-file"),
    (f"{PEER_TLS} --peer-client-cert-auth", None, "any certificate of a public CA: set --peer-trusted-ca-file"),
    (f"{CLIENT_TLS} --client-cert-allowed-cn=web", None, "no certificate is required: set --trusted-ca-file"),
    (f"{JOIN} --peer-auto-tls", None, "--join-secret-file does not protect"),
    ("--proxy=on --root-password-file=secret", None, "has no effect on a proxy"),
    (SHADOW, None, "this shadow would serve all keys"),
    (f"{SHADOW} {CLIENT_TLS} {CLIENT_CA} --root-password-file=secret", None, "has no effect on a shadow"),
]
ACCEPTED = {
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


@pytest.mark.parametrize("name", ACCEPTED, ids="starts_with_{}".format)
def test_a_safe_configuration_starts(command, name):
    with subprocess.Popen(**command(*ACCEPTED[name]), stderr=subprocess.PIPE) as process:
        try:
            lines = []
            assert any(lines.append(line) or "ready to serve client requests" in line for line in process.stderr), lines[-1]
        finally:
            process.kill()


def test_a_shadow_beside_an_etcd_without_client_certificates_says_so(command):
    done = subprocess.run(**command(f"{SHADOW} --client-cert-auth=false --initial-cluster=default=https://{{peer}},e=https://127.0.0.1:{{other}}", None, "--check-config"),
                          capture_output=True, timeout=PATIENCE, check=False)
    assert done.returncode == 0, done.stderr
