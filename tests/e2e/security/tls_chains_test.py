"""Which client and member certificates are accepted.

Kvorum is checked against tables of etcd's behaviour. Except in builds with the address sanitizer, the
tables themselves are checked against etcd 3.7.
"""

import base64
import dataclasses
import os
import pathlib
import socket
import ssl
import tempfile
import threading
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
from chains import OWN_NAMES, Chains, Row
from forge import (
    AUTHORITY,
    CLIENT_AUTH,
    PRINTABLE,
    SERVER_AUTH,
    Certificate,
    Forge,
    address,
    dns,
    email,
    name,
    names,
    openssl,
    pem,
    sequence,
    uri,
)

from cluster import PATIENCE, Member, free_port, wait_until

WITH_ETCD = "address" not in os.environ.get("KVORUM_SANITIZED", "")
pytestmark = pytest.mark.etcd("3.7") if WITH_ETCD else [pytest.mark.asan, pytest.mark.ctest_prefix("tls_chains_sanitized")]

MEMBERS = 12  # of a cluster
SERVING = "serving client traffic securely"
KINDS = ("kvorum", "etcd") if WITH_ETCD else ("kvorum",)


class SecureMember(Member):
    client_scheme = "https"
    peer_scheme = "https"


@contextmanager
def running(kind: str, forge: Forge, flags: Sequence[str], initial_cluster: str | None = None,
            peer_port: int | None = None) -> Iterator[SecureMember]:
    """A listening member whose certificate is valid for both server and client use."""
    folder = tempfile.mkdtemp(dir=forge.folder)
    member = SecureMember(kind, "member", os.path.join(folder, "data"))
    if peer_port:
        member.listen_port = member.advertised_port = peer_port
    key = forge.key("EC:P-256", "server").path
    pair = forge.pem("server", forge.issue("server", key=forge.key("EC:P-256", "server"), extensions=[names(*OWN_NAMES)]))
    member.start(initial_cluster, extra=[f"--cert-file={pair}", f"--key-file={key}", f"--peer-cert-file={pair}",
                                         f"--peer-key-file={key}", *flags])
    try:
        if not initial_cluster:
            wait_until(lambda: listens(member.client_port) and listens(member.listen_port), f"{kind} listens")
        yield member
    finally:
        member.kill()


def accepts_chain(port: int, forge: Forge, chain: Sequence[Certificate]) -> bool:
    """Whether the server responds to a client that presents this chain."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_ciphers("ALL:@SECLEVEL=0")
    try:
        if chain:
            context.load_cert_chain(forge.pem("shown", *chain), chain[0].key.path)
        with (socket.create_connection(("127.0.0.1", port), timeout=PATIENCE) as plain,
              context.wrap_socket(plain) as secure):
            secure.sendall(b"GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
            return secure.recv(4) == b"HTTP"
    except (ssl.SSLError, ConnectionError):
        return False


def listens(port: int) -> bool:
    try:
        socket.create_connection(("127.0.0.1", port)).close()
        return True
    except ConnectionError:
        return False


def differences(kind: str, rows: Sequence[Row], taken: Sequence[bool]) -> list[str]:
    return [f"{kind} {'takes' if came else 'refuses'}: {row.title}"
            for row, came in zip(rows, taken, strict=True) if came != row.expected(kind)]


def check(found: Sequence[str]) -> None:
    if "etcd" not in KINDS:
        print("there is no etcd here: Kvorum alone is held to the table")
    assert not found, "\n" + "\n".join(found)


def test_clients_get_in_as_with_etcd() -> None:
    found = []
    with tempfile.TemporaryDirectory() as folder:
        forge = Forge(folder)
        chains = Chains(forge, CLIENT_AUTH)
        trusted = forge.pem("trusted", *chains.trusted)
        members = [
            Row(title, taken, [forge.issue("member", chains.root, extensions=extensions)]) for title, taken, extensions in (
                ("a member of nowhere", True, []),
                ("a member of its address", True, [names(address("127.0.0.1"))]),
                ("a member of another address", False, [names(address("10.1.2.3"))]),
                ("a member of its name", True, [names(dns("localhost"))]),
                ("a member of its name, and of another address", True, [names(address("10.1.2.3"), dns("localhost"))]),
                ("a member with a URI", True, [names(uri("spiffe://a/b"))]))]
        mapped = forge.issue("member", chains.root, extensions=[names(address("::ffff:127.0.0.1"))])
        members.append(Row("a member of its address, as one of IPv6", False, [mapped], kvorum=True))
        nobody = Row("no certificate", False, [])
        for kind in KINDS:
            # A trusted CA alone also makes client certificates mandatory.
            with running(kind, forge, [f"--trusted-ca-file={trusted}", f"--peer-trusted-ca-file={trusted}"]) as member:
                for port in (member.client_port, member.listen_port):
                    found += differences(kind, [nobody], [accepts_chain(port, forge, nobody.chain)])
                found += differences(kind, chains.rows, [accepts_chain(member.client_port, forge, row.chain) for row in chains.rows])
                found += differences(kind, members, [accepts_chain(member.listen_port, forge, row.chain) for row in members])
    check(found)


def test_names_are_allowed_as_by_etcd() -> None:
    found = []
    with tempfile.TemporaryDirectory() as folder:
        forge = Forge(folder)
        root = forge.issue("root", extensions=[AUTHORITY])
        trusted = forge.pem("trusted", root)
        hosts = "a.example.com,node.etcd,10.0.0.7,my_node.example.org"
        clients = [
            Row(f"a client with {title}", taken, [forge.issue("a.example.com", root, extensions=[names(one)] if one else [])])
            for title, taken, one in (
                ("the common name alone", False, None),
                ("the name", True, dns("a.example.com")),
                ("the name in capitals", True, dns("A.EXAMPLE.COM")),
                ("the name with a last dot", False, dns("a.example.com.")),
                ("the domain", False, dns("example.com")),
                ("a wildcard", True, dns("*.example.com")),
                ("a wildcard below a top-level domain", True, dns("*.etcd")),
                ("a wildcard for two labels", False, dns("*.com")),
                ("a wildcard inside a label", False, dns("a*.example.com")),
                ("a wildcard for everything", False, dns("*")),
                ("a wildcard for a name with an underscore", True, dns("*.example.org")),
                ("the address", True, address("10.0.0.7")),
                ("the address as a name", False, dns("10.0.0.7")),
                ("the name as a URI", False, uri("https://a.example.com")),
                ("the name as an e-mail address", False, email("x@a.example.com")))]
        mapped = forge.issue("client", root, extensions=[names(address("::ffff:10.0.0.7"))])
        clients.append(Row("a client with the address, as one of IPv6", False, [mapped], kvorum=True))
        members = [
            Row(f"a member called {title}", taken, [forge.issue(subject, root, extensions=extensions)])
            for title, taken, subject, extensions in (
                ("right", True, name("right"), []),
                ("right, as a PrintableString", True, name("right", encoding=PRINTABLE), []),
                ("Right", False, name("Right"), []),
                ("right by its last name", True, name("wrong", "right"), []),
                ("right by its first name", False, name("right", "wrong"), []),
                ("right by another name", False, name("wrong"), [names(dns("right"))]),
                ("nothing", False, sequence(), []))]
        for kind in KINDS:
            with running(kind, forge, [
                    "--client-cert-auth", f"--trusted-ca-file={trusted}", f"--client-cert-allowed-hostname={hosts}",
                    "--peer-client-cert-auth", f"--peer-trusted-ca-file={trusted}", "--peer-cert-allowed-cn=right,other",
                    "--peer-skip-client-san-verification"]) as member:
                found += differences(kind, clients, [accepts_chain(member.client_port, forge, row.chain) for row in clients])
                found += differences(kind, members, [accepts_chain(member.listen_port, forge, row.chain) for row in members])
    check(found)


def test_revoked_ones_are_refused_as_by_etcd() -> None:
    """A CRL counts as a list of serial numbers, regardless of signer and date."""
    with tempfile.TemporaryDirectory() as folder:
        forge = Forge(folder)
        root = forge.issue("root", extensions=[AUTHORITY])
        other = forge.issue("other", extensions=[AUTHORITY])
        middle = forge.issue("middle", root, extensions=[AUTHORITY])
        known = forge.issue("known middle", root, extensions=[AUTHORITY])
        trusted = forge.pem("trusted", root, other, known)
        client = forge.issue("client", root)
        below = forge.issue("client", middle)
        below_known = forge.issue("client", known)
        same_number = forge.issue("client", other, serial=client.serial)
        lists: list[tuple[bytes, list[Row]]] = [
            (forge.revoke(root), [Row("an empty list", True, [client])]),
            (forge.revoke(root, client.serial), [
                Row("revoked", False, [client]), Row("another client", True, [below, middle]),
                Row("with the number of another authority's", False, [same_number])]),
            (forge.revoke(root, below.serial), [Row("revoked by the authority above", False, [below, middle])]),
            (forge.revoke(middle, client.serial), [Row("revoked by an authority below", False, [client])]),
            (forge.revoke(root, middle.serial), [Row("below a revoked authority", False, [below, middle])]),
            (forge.revoke(root, known.serial), [
                Row("below a revoked authority that is trusted", True, [below_known], kvorum=False),
                Row("not below it", True, [client])]),
            (forge.revoke(root, client.serial, days=(-9, -1)), [Row("revoked by an outdated list", False, [client]),
                                                                Row("not in an outdated list", True, [below, middle])]),
            (forge.revoke(root, client.serial, key=other.key), [Row("revoked, signed by somebody else", False, [client])]),
        ]
        found = []
        for kind in KINDS:
            revoked = forge.write("revoked.crl", lists[0][0])
            with running(kind, forge, [
                    "--client-cert-auth", f"--trusted-ca-file={trusted}", f"--client-crl-file={revoked}",
                    "--peer-client-cert-auth", f"--peer-trusted-ca-file={trusted}", f"--peer-crl-file={revoked}"]) as member:
                for content, rows in lists:
                    os.replace(forge.write("new.crl", content), revoked)
                    for port in (member.client_port, member.listen_port):
                        found += differences(kind, rows, [accepts_chain(port, forge, row.chain) for row in rows])
    check(found)


class Dialled(threading.Thread):
    """A TLS server that a member dials. `taken`: whether the member completed the handshake."""

    def __init__(self, forge: Forge, chain: Sequence[Certificate], host: str) -> None:
        super().__init__(daemon=True)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"https://{host}:{self.listener.getsockname()[1]}"
        self.taken: bool | None = None
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.set_ciphers("ALL:@SECLEVEL=0")
        try:
            self.context.load_cert_chain(forge.pem("shown", *chain), chain[0].key.path)
        except ssl.SSLError:
            self.taken = False  # no server can load this chain
        self.start()

    def run(self) -> None:
        with self.listener:
            while self.taken is None:
                try:
                    with self.context.wrap_socket(self.listener.accept()[0], server_side=True):
                        self.taken = True
                except (ssl.SSLEOFError, ssl.SSLZeroReturnError, ssl.SSLSyscallError, ConnectionError):
                    pass  # the member gave up for another reason, and will retry
                except ssl.SSLError:
                    self.taken = False


def test_members_trust_whom_they_dial_as_etcd_does() -> None:
    found = []
    with tempfile.TemporaryDirectory() as folder:
        forge = Forge(folder)
        chains = Chains(forge, SERVER_AUTH)
        trusted = forge.pem("trusted", *chains.trusted)
        named = [
            (host, Row(f"{title}, dialled as {host}", taken,
                       [forge.issue(host, chains.root, extensions=[names(*own)] if own else [])]))
            for host, title, taken, own in (
                ("127.0.0.1", "the common name alone", False, []),
                ("localhost", "the common name alone", False, []),
                ("127.0.0.1", "the address", True, [address("127.0.0.1")]),
                ("127.0.0.1", "the address as a name", False, [dns("127.0.0.1")]),
                ("127.0.0.1", "its name", False, [dns("localhost")]),
                ("127.0.0.1", "another address", False, [address("127.0.0.2")]),
                ("localhost", "the name", True, [dns("localhost")]),
                ("localhost", "its address", False, [address("127.0.0.1")]),
                ("localhost", "a wildcard for everything", False, [dns("*")]),
                ("localhost", "the name as a URI", False, [uri("https://localhost")]))]
        rows = [*(("127.0.0.1", row) for row in chains.rows), *named]
        for kind in KINDS:
            for begin in range(0, len(rows), MEMBERS):
                found += dial(kind, forge, trusted, rows[begin:begin + MEMBERS])
    check(found)


def dial(kind: str, forge: Forge, trusted: str, rows: Sequence[tuple[str, Row]]) -> list[str]:
    """Starts a member with the rows as peers, and returns the differences from the expected results."""
    dialled = [Dialled(forge, row.chain, host) for host, row in rows]
    port = free_port()
    cluster = ",".join([f"member=https://127.0.0.1:{port}", *(f"m{i}={one.url}" for i, one in enumerate(dialled))])
    with running(kind, forge, [f"--peer-trusted-ca-file={trusted}"], cluster, port):
        wait_until(lambda: all(one.taken is not None for one in dialled), "all are dialled")
    return differences(kind, [row for _, row in rows], [bool(one.taken) for one in dialled])


@dataclasses.dataclass(frozen=True)
class Files:
    """The contents of --cert-file, --key-file and --trusted-ca-file. `says`: Kvorum's last log line, if the start fails."""

    title: str
    starts: bool  # with etcd
    certificate: bytes
    key: bytes
    authorities: bytes
    says: str = ""


def files_of_a_server(forge: Forge) -> list[Files]:
    root = forge.issue("root", extensions=[AUTHORITY])
    own = forge.issue("server", root, extensions=[names(*OWN_NAMES)])
    cert, trusted, key = pem(own.der), pem(root.der), pathlib.Path(own.key.path).read_bytes()
    both = trusted + cert
    mark = b"\xef\xbb\xbf"

    def converted(*arguments: str) -> bytes:
        return openssl(*arguments, "-in", own.key.path)

    def with_key(kind: str) -> tuple[bytes, bytes]:
        made = forge.issue("odd", root, kind, [names(*OWN_NAMES)])
        return pem(made.der), pathlib.Path(made.key.path).read_bytes()

    def indented(text: bytes) -> bytes:
        return b"".join(b"  " + line for line in text.splitlines(keepends=True))

    one_line = pem(own.der).split(b"-----\n")[0] + b"-----\n" + base64.b64encode(own.der) + b"\n-----END CERTIFICATE-----\n"
    no_pem = "tls: failed to find any PEM data in"
    rows = [
        Files("as they should be", True, cert, key, trusted),
        Files("certificate and key swapped", False, key, cert, trusted, "PEM inputs may have been switched"),
        Files("the certificate as the key", False, cert, cert, trusted, "tls: found a certificate rather than a key"),
        Files("the key of another certificate", False, cert, pathlib.Path(root.key.path).read_bytes(), trusted, "tls: private key does not match public key"),
        Files("a key of another kind", False, cert, with_key("ED25519")[1], trusted,
              "tls: private key type does not match public key type"),
        Files("the authority before the certificate", False, both, key, trusted,
              "the key belongs to certificate 2 of the file, which must come first"),
        Files("the certificate, then its authority", True, cert + trusted, key, trusted),
        Files("certificate and key in one file", True, cert + key, cert + key, trusted),
        Files("an encrypted key", False, cert, converted("pkey", "-aes128", "-passout", "pass:x"), trusted,
              "it is encrypted with a pass phrase"),
        Files("a key encrypted the old way", False, cert, converted("ec", "-aes128", "-passout", "pass:x"), trusted,
              "it is encrypted with a pass phrase"),
        Files("a key of the old form, after its curve", True, cert,
              openssl("ecparam", "-name", "prime256v1") + converted("ec"), trusted),
        Files("an empty certificate", False, b"", key, trusted, f"{no_pem} certificate input"),
        Files("an empty key", False, cert, b"\n", trusted, "it is empty"),
        Files("a certificate in DER", False, own.der, key, trusted, "it is DER, and not PEM"),
        Files("a key in DER", False, cert, converted("pkey", "-outform", "DER"), trusted, "it is DER, and not PEM"),
        Files("Windows line ends", True, cert.replace(b"\n", b"\r\n"), key.replace(b"\n", b"\r\n"), trusted),
        Files("line ends of old Macs", False, cert.replace(b"\n", b"\r"), key, trusted, "its lines end with CR alone"),
        Files("no line ends", False, cert.replace(b"\n", b"\\n"), key, trusted, "it is all one line"),
        Files("a byte order mark", False, mark + cert, key, trusted, "it begins with a byte order mark"),
        Files("UTF-16", False, cert, key.decode().encode("utf-16"), trusted, "it is not UTF-8 text"),
        Files("text before the certificate", True, b"subject=x\n" + cert, b"a key:\n" + key, trusted),
        Files("text before BEGIN", False, b"x " + cert, key, trusted, "there is text before BEGIN on the same line"),
        Files("indented", False, indented(cert), key, trusted, "there is text before BEGIN on the same line"),
        Files("all base64 in one line", True, one_line, key, trusted),
        Files("empty lines", True, cert.replace(b"\n", b"\n\n"), key, trusted),
        Files("cut off", False, cert[:-40], key, trusted, "its END line is missing or malformed"),
        Files("a damaged block before a good one", True, cert.replace(b"M", b"!", 1) + cert, key, trusted),
        Files("another kind of block", False, cert.replace(b"CERT", b"TRUSTED CERT"), key, trusted,
              'tls: failed to find \\"CERTIFICATE\\" PEM block'),
        Files("an expired certificate", True, pem(forge.issue("x", root, own.key, days=(-9, -1)).der), key, trusted),
        Files("authorities in DER", True, cert, key, root.der, "it is DER, and not PEM"),
        Files("no authorities", True, cert, key, b"", "it is empty"),
        Files("a key among the authorities", False, cert, key, trusted + key, "it has a block of the type PRIVATE KEY"),
        Files("a byte order mark before two authorities", True, cert, key, mark + both),
        *(Files(f"a key of {kind}", starts, *with_key(kind), trusted, says) for kind, starts, says in (
            ("EC:P-224", True, "x509: unsupported elliptic curve secp224r1"),
            ("EC:secp256k1", False, "x509: unsupported elliptic curve secp256k1"),
            ("RSA:1023", True, "crypto/rsa: 1023-bit keys are insecure"),
            ("RSA:1024", True, ""),
            ("ED448", False, "tls: unknown public key algorithm"),
            ("RSA-PSS:2048", False, "tls: unknown public key algorithm")))]
    return rows


def start_with(kind: str, row: Files, forge: Forge) -> str:
    """Describes how the program mishandles the files. Empty if the program behaves as expected."""
    folder = tempfile.mkdtemp(dir=forge.folder)
    member = Member(kind, "member", os.path.join(folder, "data"))
    member.client_scheme = "https"
    contents = (("cert-file", row.certificate), ("key-file", row.key), ("trusted-ca-file", row.authorities))
    member.start(extra=[f"--{flag}={forge.write(os.path.join(folder, flag), content)}" for flag, content in contents])
    wait_until(lambda: not member.alive() or SERVING in member.log(), "it serves or ends")
    started = member.alive()
    member.kill()
    last = member.log().rstrip().rpartition("\n")[2][:400]
    if started != (row.starts and (kind == "etcd" or not row.says)):
        return f"{kind} {'starts' if started else 'does not start'}: {row.title}: {last}"
    if kind == "kvorum" and not started and row.says not in last:
        return f"kvorum does not say '{row.says}': {row.title}: {last}"
    return ""


def test_files_are_taken_or_the_cause_is_named() -> None:
    with tempfile.TemporaryDirectory() as folder:
        forge = Forge(folder)
        rows = files_of_a_server(forge)
        with ThreadPoolExecutor(8) as several:
            found = several.map(lambda one: start_with(one[0], one[1], forge), [(kind, row) for kind in KINDS for row in rows])
            check([text for text in found if text])
