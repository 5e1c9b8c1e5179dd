"""Clusters that are set up as in the security guide: a configuration file, mutual TLS and a root password."""

import contextlib
import json
import ssl
from pathlib import Path

from certificates import Authority
from secure import LOCAL, SecureClient

from cluster import Member, Refused

PASSWORD = "a-long-secret"
# The flags of the tests whose keys in the file have other names.
SECTION_KEYS = {f"{prefix}{key}": (section, key)
                for prefix, section in (("", "client-transport-security"), ("peer-", "peer-transport-security"))
                for key in ("cert-file", "key-file", "client-cert-auth", "trusted-ca-file")}
SECTION_KEYS["client-crl-file"] = ("client-transport-security", "crl-file")


def configuration_of(flags):
    """The configuration file, as JSON, for flags in the forms --name, --name=value and --name value."""
    pairs = []
    for word in flags:
        if word.startswith("--"):
            name, equals, value = word[2:].partition("=")
            pairs.append([name, value if equals else "true"])
        else:
            pairs[-1][1] = word
    settings = {}
    for name, text in pairs:
        value = json.loads(text) if text.isdigit() or text in ("true", "false") else [text] if name == "log-outputs" else text
        section, key = SECTION_KEYS.get(name, (None, name))
        (settings.setdefault(section, {}) if section else settings)[key] = value
    return json.dumps(settings, indent=2)


class LoggingInClient(SecureClient):
    """etcd's JSON gateway takes no user from a certificate."""

    token = None

    def headers(self):
        return super().headers() | ({"Authorization": self.token} if self.token else {})

    def call(self, path, body, timeout=10):
        try:
            return super().call(path, body, timeout)
        except Refused as error:
            if error.message not in ("etcdserver: user name is empty", "etcdserver: permission denied", "etcdserver: invalid auth token"):
                raise
        self.token = None
        self.token = super().call("auth/authenticate", {"name": "root", "password": PASSWORD}, timeout)["token"]
        return super().call(path, body, timeout)


class PackagedMember(Member):
    client_scheme = "https"
    authority = None

    def command(self, argv):
        path = Path(self.directory + ".yaml")
        path.write_text(configuration_of(argv[1:]), encoding="utf-8")
        return [argv[0], "--config-file", str(path)]

    def context(self):
        """The tests' own requests to Kvorum are root's by the certificate, so they need no quorum for a login."""
        name = "root" if self.kind == "kvorum" else "nameless"
        context = ssl.create_default_context(cafile=self.authority.file)
        context.load_cert_chain(self.authority.path(f"{name}.pem"), self.authority.path(f"{name}.key"))
        return context

    def client(self):
        return LoggingInClient(self.client_port, self.context())


class Packaged:
    """A mixin for a class of clusters. Authentication is enabled as soon as the cluster serves."""

    member_class = PackagedMember
    encrypts_peers = True
    authority = None
    has_root = False

    def new_member(self, kind, name=None, flags=()):
        if self.authority is None:
            self.create_certificates()
        path = self.authority.path
        tls = [f"--cert-file={path('server.pem')}", f"--key-file={path('server.key')}", "--client-cert-auth", f"--trusted-ca-file={path('ca.pem')}"]
        if self.encrypts_peers:
            tls += [f"--peer-cert-file={path('peer.pem')}", f"--peer-key-file={path('peer.key')}", "--peer-client-cert-auth",
                    f"--peer-trusted-ca-file={path('peer-ca.pem')}"]
        member = super().new_member(kind, name, flags)
        member.flags[:0] = ["--bcrypt-cost=4", "--enable-v2=false", "--enable-grpc-gateway", *tls]
        member.authority, member.peer_scheme = self.authority, "https" if self.encrypts_peers else "http"
        return member

    def create_certificates(self):
        self.authority, self.peer_authority = Authority(self.folder), Authority(self.folder, "peer-ca")
        self.peer_authority.make("peer", LOCAL)
        self.authority.make("server", LOCAL, cn="")  # etcd's gateway presents this certificate to etcd's gRPC server
        self.authority.make("nameless", "DNS:client", cn="")
        for name in ("client", "root"):
            self.authority.make(name)
        path = self.authority.path
        self.tls_flags = [f"--cacert={path('ca.pem')}", f"--cert={path('client.pem')}", f"--key={path('client.key')}"]
        self.etcdctl_flags = [*self.tls_flags, f"--user=root:{PASSWORD}"]

    def endpoints(self, members=None):
        return ",".join(f"https://{member.endpoint}" for member in members or self.members if member.alive())

    def wait_ready(self, *arguments, **options):
        super().wait_ready(*arguments, **options)
        if self.has_root:
            return
        self.has_root = True
        with contextlib.closing(next(member for member in self.members if member.alive()).client()) as client:
            client.call("auth/user/add", {"name": "root", "password": PASSWORD})
            client.call("auth/role/add", {"name": "root"})
            client.call("auth/user/grant", {"user": "root", "role": "root"})
            client.call("auth/enable", {})


def packaged(cluster_class, encrypts_peers=True):
    return type(f"Packaged{cluster_class.__name__}", (Packaged, cluster_class), {"encrypts_peers": encrypts_peers})
