"""Crosses every way to the keys with every kind of protection. A caller without credentials must find nothing open."""

import base64
import contextlib
import json
import os
import shutil
import socket
import ssl
import subprocess
from pathlib import Path

import pytest
from calls import fields
from certificates import Authority
from secure import LOCAL
from tool import KVORUMCTL

from cluster import KVORUM, PATIENCE, free_port, text64, wait_until

SECRET = "hunter2"
PUT = {"key": text64("intruder"), "value": text64("x")}


class Caller:
    """Sends requests to one port. `tls`: curl's arguments, or None for a plain port."""

    def __init__(self, port, tls, token=None):
        self.port, self.tls, self.token = port, tls, token

    def curl(self, path, *words, body=b""):
        url = f"{'http' if self.tls is None else 'https'}://127.0.0.1:{self.port}{path}"
        login = ["-H", f"authorization: {self.token}"] if self.token else []
        return subprocess.run(["curl", "-si", "--noproxy", "*", "--max-time", str(PATIENCE), *(self.tls or ()), *login, *words, url],
                              input=body, capture_output=True, check=False).stdout.decode(errors="replace")

    def json(self, path, body):
        return self.curl("/v3/" + path, "--http1.1", "-d", json.dumps(body))

    def grpc(self, method, message):
        return self.curl(method, "--http2-prior-knowledge", "-H", "content-type: application/grpc", "-H", "te: trailers", "--data-binary", "@-",
                         body=len(message).to_bytes(5, "big") + message)

    def websocket(self, path, body):
        """All that the server sends until it closes the connection."""
        text, received = json.dumps(body).encode(), b""
        head = (f"GET /v3/{path} HTTP/1.1\r\nHost: 127.0.0.1:{self.port}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                f"Sec-WebSocket-Key: {base64.b64encode(os.urandom(16)).decode()}\r\n"
                + (f"Sec-WebSocket-Protocol: Bearer, {self.token}\r\n" if self.token else "") + "\r\n")
        with contextlib.suppress(ssl.SSLError, ConnectionError), contextlib.ExitStack() as stack:
            connection = stack.enter_context(socket.create_connection(("127.0.0.1", self.port), PATIENCE))
            if self.tls is not None:
                files = dict(zip(self.tls[::2], self.tls[1::2], strict=True))
                context = ssl.create_default_context(cafile=files["--cacert"])
                if "--cert" in files:
                    context.load_cert_chain(files["--cert"], files["--key"])
                connection = stack.enter_context(context.wrap_socket(connection, server_hostname="127.0.0.1"))
            connection.sendall(head.encode())
            if connection.recv(4096).startswith(b"HTTP/1.1 101"):
                connection.sendall(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text)
                while b"}" not in received and (piece := connection.recv(4096)):
                    received += piece
        return received.decode(errors="replace")

    def ways(self):
        """For each way in, a function that sends a request, and returns whether that has revealed or changed something."""
        return {
            "gRPC read": lambda: SECRET in self.grpc("/etcdserverpb.KV/Range", fields("secret")),
            "gRPC cached read": lambda: SECRET in self.grpc("/etcdserverpb.KV/Range", fields("secret", "", 0, 0, 0, 0, 1)),
            "gRPC write": lambda: "grpc-status: 0" in self.grpc("/etcdserverpb.KV/Put", fields("intruder", "x")),
            "gRPC lease": lambda: "grpc-status: 0" in self.grpc("/etcdserverpb.Lease/LeaseGrant", fields(60)),
            "gRPC status": lambda: "grpc-status: 0" in self.grpc("/etcdserverpb.Maintenance/Status", b""),
            "JSON read": lambda: text64(SECRET) in self.json("kv/range", {"key": text64("secret")}),
            "JSON write": lambda: '"revision"' in self.json("kv/put", PUT),
            "WebSocket read": lambda: '"kvs"' in self.websocket("kv/range", {"key": text64("secret")}),
            "WebSocket write": lambda: '"revision"' in self.websocket("kv/put", PUT),
            "console": lambda: text64("secret") in self.json("console/level", {}),
            "v2 read": lambda: SECRET in self.curl("/v2/keys/secret"),
            "v2 write": lambda: '"action"' in self.curl("/v2/keys/intruder", "-XPUT", "-dvalue=x"),
            "v2 users": lambda: '"roles"' in self.curl("/v2/auth/roles"),
        }

    def open_ways(self):
        return {name for name, is_open in self.ways().items() if is_open()}


GRPC = {"gRPC read", "gRPC cached read", "gRPC write", "gRPC lease", "gRPC status"}
WEBSOCKET = {"WebSocket read", "WebSocket write"}
EVERYTHING = GRPC | WEBSOCKET | {"JSON read", "JSON write", "console", "v2 read", "v2 write", "v2 users"}
# What root can do at each entrance, which shows that the requests work.
SERVED = {"member": EVERYTHING, "TCP gateway": EVERYTHING, "HTTP proxy": EVERYTHING - WEBSOCKET, "gRPC proxy": GRPC,
          "shadow": {"gRPC read", "gRPC cached read", "gRPC status", "JSON read", "WebSocket read", "console"}}


class Site(contextlib.ExitStack):
    """A member with a secret in both APIs, and each other entrance before it."""

    def __init__(self, folder, has_certificates):
        super().__init__()
        self.folder, self.ports = folder, {name: free_port() for name in SERVED}
        self.peer = f"http://127.0.0.1:{free_port()}"
        self.scheme = "https" if has_certificates else "http"
        self.authority = Authority(str(folder))
        self.server, self.root, self.nameless = self.authority.make("server", LOCAL, cn="root"), self.authority.make("root"), self.authority.make("nameless", cn="")
        self.tls_flags = [f"--cert-file={self.server[0]}", f"--key-file={self.server[1]}", f"--trusted-ca-file={self.authority.file}"] if has_certificates else []
        self.root_tls = self.tls(self.root) if has_certificates else None

    def tls(self, pair=None):
        return ["--cacert", self.authority.file, *(["--cert", pair[0], "--key", pair[1]] if pair else [])]

    def url(self, name):
        return f"{self.scheme}://127.0.0.1:{self.ports[name]}"

    def launch(self, name, *words):
        with Path(self.folder, f"{name}.log").open("w", encoding="utf-8") as log:
            process = self.enter_context(subprocess.Popen([KVORUM, *words], stdout=log, stderr=log))
        self.callback(process.kill)

    def launch_member(self, name, peer, *flags):
        self.launch(name, f"--name={name}", f"--data-dir={self.folder}/{name}", f"--listen-client-urls={self.url(name)}", f"--advertise-client-urls={self.url(name)}",
                    f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", "--bcrypt-cost=4", *self.tls_flags,
                    *(["--client-cert-auth"] if self.tls_flags else []), *flags)

    def start(self, flags, has_open_proxies):
        self.launch_member("member", self.peer, f"--initial-cluster=member={self.peer}", *flags)
        root = wait_until(lambda: self.as_root("member", self.root_tls, bool(flags)), "the member serves")
        assert '"revision"' in root.json("kv/put", {"key": text64("secret"), "value": text64(SECRET)})
        assert SECRET in root.curl("/v2/keys/secret", "-XPUT", f"-dvalue={SECRET}")
        peer = f"http://127.0.0.1:{free_port()}"
        wait_until(lambda: '"members"' in root.json("cluster/member/add", {"peerURLs": [peer], "isLearner": True}), "the shadow is added")
        self.launch_member("shadow", peer, "--role=shadow", "--initial-cluster-state=existing", f"--initial-cluster=member={self.peer},shadow={peer}")
        address = {name: f"127.0.0.1:{port}" for name, port in self.ports.items()}
        self.launch("TCP gateway", "gateway", "start", f"--endpoints={address['member']}", f"--listen-addr={address['TCP gateway']}")
        self.launch("HTTP proxy", "--proxy=on", f"--data-dir={self.folder}/proxy", f"--initial-cluster=member={self.peer}", *self.tls_flags,
                    f"--listen-client-urls={'http' if has_open_proxies else self.scheme}://{address['HTTP proxy']}")
        towards = [f"--cacert={self.authority.file}", f"--cert={self.nameless[0]}", f"--key={self.nameless[1]}"] if self.tls_flags else []
        self.launch("gRPC proxy", "grpc-proxy", "start", f"--endpoints={self.url('member')}", f"--listen-addr={address['gRPC proxy']}",
                    f"--data-dir={self.folder}/grpc", *towards, *([] if has_open_proxies else self.tls_flags))

    def as_root(self, name, tls, has_users):
        """None while the entrance is not ready."""
        caller = Caller(self.ports[name], tls)
        if has_users:
            at = Caller(self.ports["shadow"], tls) if name == "shadow" else Caller(self.ports["member"], self.root_tls)
            _, found, rest = at.json("auth/authenticate", {"name": "root", "password": "root"}).partition('"token":"')
            caller.token = rest.partition('"')[0] if found else "none"
        return caller if "grpc-status: 0" in caller.grpc("/etcdserverpb.KV/Range", fields("secret")) else None


# Whether clients need a certificate, whether there are users, and whether the proxies take clients without a certificate.
PROTECTIONS = {"passwords": (False, True, True), "certificates": (True, False, False), "both": (True, True, False), "open_proxies": (True, True, True)}


@pytest.mark.parametrize("protection", PROTECTIONS, ids="with_{}".format)
def test_no_way_in_is_open_without_credentials(tmp_path, protection):
    has_certificates, has_users, has_open_proxies = PROTECTIONS[protection]
    (tmp_path / "password").write_text("root")
    with Site(tmp_path, has_certificates) as site:
        site.start([f"--root-password-file={tmp_path}/password"] if has_users else [], has_open_proxies)
        (tmp_path / "other").mkdir()
        self_made = Authority(str(tmp_path / "other")).make("root")
        for name, served in SERVED.items():
            is_plain = not has_certificates or (has_open_proxies and name.endswith("proxy"))
            root = wait_until(lambda name=name, is_plain=is_plain: site.as_root(name, None if is_plain else site.root_tls, has_users), f"the {name} serves")
            assert root.open_ways() == served, name
            strangers = [Caller(root.port, tls) for tls in ([None] if is_plain else [None, site.tls(), site.tls(self_made)])]
            if has_users:
                strangers += [Caller(root.port, None if is_plain else site.tls(site.nameless), "Basic " + text64("root:"))]
            for stranger in strangers:
                assert stranger.open_ways() == set(), (name, stranger.tls, stranger.token)


def entrances(site):
    """Each entrance with its ways, for root. A shadow has settings of its own."""
    for name, served in SERVED.items():
        if name != "shadow":
            yield wait_until(lambda name=name: site.as_root(name, None, has_users=True), f"the {name} serves"), served


def test_each_way_in_is_in_the_audit_log(tmp_path):
    (tmp_path / "password").write_text("root")
    log = tmp_path / "audit.log"
    with Site(tmp_path, has_certificates=False) as site:
        site.start([f"--root-password-file={tmp_path}/password", "--audit-log=all", f"--audit-log-file={log}"], has_open_proxies=True)
        for root, served in entrances(site):
            for caller, line in ((root, '"msg":"done","user":"root"'), (Caller(root.port, None, "Basic " + text64("root:guess")), '"msg":"refused","user":""')):
                for way in served:
                    before = log.read_text().count(line)
                    caller.ways()[way]()
                    wait_until(lambda line=line, before=before: log.read_text().count(line) > before, f"{way} at port {root.port} is logged with {line}")
        assert SECRET not in log.read_text() and "guess" not in log.read_text()


def test_each_way_in_has_the_rate_limit(tmp_path):
    (tmp_path / "password").write_text("root")
    with Site(tmp_path, has_certificates=False) as site:
        site.start([f"--root-password-file={tmp_path}/password", "--auth-limits=bulk=1000/1"], has_open_proxies=True)
        owner = site.as_root("member", None, has_users=True)
        owner.json("auth/user/add", {"name": "bulk", "password": "bulk"})
        owner.json("auth/user/grant", {"user": "bulk", "role": "root"})
        token = owner.json("auth/authenticate", {"name": "bulk", "password": "bulk"}).partition('"token":"')[2].partition('"')[0]
        # A byte a second: this request uses up the allowance for an hour.
        assert '"revision"' in Caller(owner.port, None, token).json("kv/put", PUT | {"value": text64("x" * 3600)})
        for root, served in entrances(site):
            assert (Caller(root.port, None, token).open_ways(), root.open_ways()) == (set(), served)


def test_no_way_in_decrypts_the_archive_without_a_login(tmp_path):
    keys = tmp_path / "keys"
    keys.write_text(os.urandom(32).hex())
    with Site(tmp_path, has_certificates=False) as site:
        site.start([f"--archive={tmp_path}/archive", f"--archive-key-file={keys}"], has_open_proxies=True)

        def ctl(name, *words, hides_keys=False):
            # Like a client on another machine.
            hidden = ["unshare", "--mount", "sh", "-c", f'mount --bind /dev/null {keys} && exec "$@"', "sh"] if hides_keys else []
            done = subprocess.run([*hidden, KVORUMCTL, f"--endpoints={site.url(name)}", *words], capture_output=True, text=True, timeout=PATIENCE, check=False)
            return done.stdout + done.stderr

        wait_until(lambda: list(tmp_path.glob("archive/**/info")), "the archive has a base backup")
        for value in ("purged", "later"):
            ctl("member", "put", "secret", value)
        revision = json.loads(ctl("member", "get", "secret", "-w", "json"))["header"]["revision"]
        ctl("member", "compaction", str(revision))
        copy = shutil.copy(keys, tmp_path / "copy")
        rollback = ["rollback", "secret", f"--to={revision - 1}"]
        for name in ("member", "TCP gateway", "gRPC proxy"):
            wait_until(lambda name=name: site.as_root(name, None, has_users=False), f"the {name} serves")
            said = ctl(name, *rollback, hides_keys=True)
            assert "purged" not in said and "Pass the keys with --archive-key-file" in said
            assert "purged" in ctl(name, *rollback, f"--archive-key-file={copy}", hides_keys=True)
        assert "purged" in ctl("member", *rollback)
