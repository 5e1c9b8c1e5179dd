"""Builds certificates, including unusual ones, with each field chosen by the test. OpenSSL makes the signatures.

    forge = Forge(folder)
    root = forge.issue("root", extensions=[AUTHORITY])
    client = forge.issue("client", by=root, extensions=[usages(CLIENT_AUTH)])
    path = forge.pem("client", client, root)
"""

import base64
import ctypes
import dataclasses
import datetime
import ipaddress
import itertools
import os
import pathlib
import subprocess
from collections.abc import Iterable, Sequence

# ---- DER (X.690) ----


def tlv(tag: int, *parts: bytes) -> bytes:
    content = b"".join(parts)
    if len(content) < 0x80:
        return bytes([tag, len(content)]) + content
    size = len(content).to_bytes((len(content).bit_length() + 7) // 8, "big")
    return bytes([tag, 0x80 | len(size)]) + size + content


def sequence(*parts: bytes) -> bytes:
    return tlv(0x30, *parts)


def integer(value: int) -> bytes:
    return tlv(0x02, value.to_bytes(value.bit_length() // 8 + 1, "big", signed=True))


def oid(text: str) -> bytes:
    first, second, *rest = (int(part) for part in text.split("."))
    content = bytearray([first * 40 + second])
    for number in rest:
        pieces = [number & 0x7F]
        while number := number >> 7:
            pieces.append(number & 0x7F | 0x80)
        content += bytes(reversed(pieces))
    return tlv(0x06, bytes(content))


def bits(*numbers: int) -> bytes:
    """A bit string with these bits set."""
    value = sum(0x80 >> number for number in numbers)
    return tlv(0x03, bytes([7 - max(numbers), value]))


def time(moment: datetime.datetime) -> bytes:
    return tlv(0x18, moment.strftime("%Y%m%d%H%M%SZ").encode())


TRUE = tlv(0x01, b"\xff")
NULL = tlv(0x05)
UTF8, PRINTABLE = 0x0C, 0x13

# ---- names and extensions (RFC 5280) ----


def name(*common_names: str, encoding: int = UTF8) -> bytes:
    return sequence(*(tlv(0x31, sequence(oid("2.5.4.3"), tlv(encoding, one.encode()))) for one in common_names))


def extension(identifier: str, value: bytes, critical: bool = False) -> bytes:
    return sequence(oid(identifier), TRUE if critical else b"", tlv(0x04, value))


def dns(text: str) -> bytes:
    return tlv(0x82, text.encode())


def address(text: str) -> bytes:
    """Encodes an IP address, or a network for name constraints."""
    if "/" not in text:
        return tlv(0x87, ipaddress.ip_address(text).packed)
    network = ipaddress.ip_network(text)
    return tlv(0x87, network.network_address.packed, network.netmask.packed)


def uri(text: str) -> bytes:
    return tlv(0x86, text.encode())


def email(text: str) -> bytes:
    return tlv(0x81, text.encode())


def directory(text: str) -> bytes:
    return tlv(0xA4, name(text))


def names(*general_names: bytes, critical: bool = False) -> bytes:
    return extension("2.5.29.17", sequence(*general_names), critical)


def authority(length: int | None = None, is_one: bool = True) -> bytes:
    return extension("2.5.29.19", sequence(TRUE if is_one else b"", b"" if length is None else integer(length)), True)


AUTHORITY = authority()
DIGITAL_SIGNATURE, KEY_ENCIPHERMENT, CERTIFICATE_SIGN = 0, 2, 5
SERVER_AUTH, CLIENT_AUTH, ANY_USAGE, CODE_SIGNING = (
    "1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2", "2.5.29.37.0", "1.3.6.1.5.5.7.3.3")


def usages(*purposes: str) -> bytes:
    return extension("2.5.29.37", sequence(*map(oid, purposes)))


def key_usage(*numbers: int) -> bytes:
    return extension("2.5.29.15", bits(*numbers), True)


def constraints(permitted: Sequence[bytes] = (), excluded: Sequence[bytes] = (), critical: bool = True) -> bytes:
    parts = [tlv(tag, *map(sequence, subtrees)) for tag, subtrees in ((0xA0, permitted), (0xA1, excluded)) if subtrees]
    return extension("2.5.29.30", sequence(*parts), critical)


def subject_key(identifier: bytes) -> bytes:
    return extension("2.5.29.14", tlv(0x04, identifier))


def authority_key(identifier: bytes) -> bytes:
    return extension("2.5.29.35", sequence(tlv(0x80, identifier)))


# ---- certificates ----

PSS = sequence(*(tlv(tag, part) for tag, part in (
    (0xA0, sequence(oid("2.16.840.1.101.3.4.2.1"))),
    (0xA1, sequence(oid("1.2.840.113549.1.1.8"), sequence(oid("2.16.840.1.101.3.4.2.1")))),
    (0xA2, integer(32)))))

# By the kind of key and the digest.
SIGNATURES = {
    ("EC", "sha1"): sequence(oid("1.2.840.10045.4.1")),
    ("EC", "sha256"): sequence(oid("1.2.840.10045.4.3.2")),
    ("EC", "sha384"): sequence(oid("1.2.840.10045.4.3.3")),
    ("RSA", "md5"): sequence(oid("1.2.840.113549.1.1.4"), NULL),
    ("RSA", "sha1"): sequence(oid("1.2.840.113549.1.1.5"), NULL),
    ("RSA", "sha256"): sequence(oid("1.2.840.113549.1.1.11"), NULL),
    ("RSA", "sha512"): sequence(oid("1.2.840.113549.1.1.13"), NULL),
    ("RSA", "pss"): sequence(oid("1.2.840.113549.1.1.10"), PSS),
    ("ED25519", "sha256"): sequence(oid("1.3.101.112")),
    ("ED448", "sha256"): sequence(oid("1.3.101.113")),
}


@dataclasses.dataclass(frozen=True)
class Key:
    algorithm: str
    path: str
    public: bytes
    handle: ctypes.c_void_p


@dataclasses.dataclass(frozen=True)
class Certificate:
    der: bytes
    subject: bytes
    serial: int
    key: Key


def openssl(*arguments: str, data: bytes = b"") -> bytes:
    done = subprocess.run(["openssl", *arguments], input=data, capture_output=True, check=False)
    assert done.returncode == 0, f"openssl {' '.join(arguments)}: {done.stderr.decode()}"
    return done.stdout


CRYPTO = ctypes.CDLL("libcrypto.so.3")  # a process for each signature would take most of a test's time
for function in ("BIO_new_file", "PEM_read_bio_PrivateKey", "EVP_MD_CTX_new", "EVP_get_digestbyname"):
    getattr(CRYPTO, function).restype = ctypes.c_void_p


def read_key(algorithm: str, path: str) -> Key:
    file = ctypes.c_void_p(CRYPTO.BIO_new_file(path.encode(), b"r"))
    handle = ctypes.c_void_p(CRYPTO.PEM_read_bio_PrivateKey(file, None, None, None))
    CRYPTO.BIO_free(file)
    public = ctypes.create_string_buffer(CRYPTO.i2d_PUBKEY(handle, None))
    CRYPTO.i2d_PUBKEY(handle, ctypes.byref(ctypes.c_void_p(ctypes.addressof(public))))
    return Key(algorithm, path, public.raw, handle)


def sign(key: Key, digest: str, data: bytes) -> bytes:
    name_ = "sha256" if digest == "pss" else digest
    kind = None if key.algorithm.startswith("ED") else ctypes.c_void_p(CRYPTO.EVP_get_digestbyname(name_.encode()))
    context = ctypes.c_void_p(CRYPTO.EVP_MD_CTX_new())
    options = ctypes.c_void_p()
    assert CRYPTO.EVP_DigestSignInit(context, ctypes.byref(options), kind, None, key.handle) == 1
    if digest == "pss":
        assert CRYPTO.EVP_PKEY_CTX_set_rsa_padding(options, 6) == CRYPTO.EVP_PKEY_CTX_set_rsa_pss_saltlen(options, 32) == 1
    size = ctypes.c_size_t(2048)
    signature = ctypes.create_string_buffer(size.value)
    assert CRYPTO.EVP_DigestSign(context, signature, ctypes.byref(size), data, ctypes.c_size_t(len(data))) == 1
    CRYPTO.EVP_MD_CTX_free(context)
    return signature.raw[:size.value]


class Forge:
    """Makes certificates and their files in a folder."""

    def __init__(self, folder: str) -> None:
        self.folder = folder
        self._keys: dict[str, Key] = {}
        self._serials = itertools.count(0x1000)

    def path(self, file: str) -> str:
        return os.path.join(self.folder, file)

    def key(self, kind: str, owner: str = "") -> Key:
        """`kind`: "EC:P-256", "RSA:2048", "ED25519". The same owner always gets the same key."""
        label = f"{kind}-{owner}".replace(":", "-").replace(" ", "-")
        if label not in self._keys:
            algorithm, _, size = kind.partition(":")
            option = {"EC": "ec_paramgen_curve", "RSA": "rsa_keygen_bits", "RSA-PSS": "rsa_keygen_bits"}.get(algorithm)
            path = self.path(f"{label}.key")
            openssl("genpkey", "-algorithm", algorithm, *(["-pkeyopt", f"{option}:{size}"] if option else []), "-out", path)
            self._keys[label] = read_key(algorithm, path)
        return self._keys[label]

    def issue(self, subject: str | bytes, by: Certificate | None = None, key: Key | str = "EC:P-256",
              extensions: Iterable[bytes] = (), days: tuple[int, int] = (-1, 30), digest: str = "sha256",
              serial: int | None = None, version: int = 3, issuer: bytes | None = None) -> Certificate:
        """`days`: the validity period, relative to now. `issuer`: the issuer name, if different from the signer's subject.
        Certificates other than CAs share one key of each kind."""
        extensions = list(extensions)
        own_name = name(subject) if isinstance(subject, str) else subject
        if isinstance(key, str):
            is_authority = any(oid("2.5.29.19") in one for one in extensions)
            owner = str(subject) if by is None or is_authority else ""
            key = self.key(key, owner)
        signer = by.key if by else key
        algorithm = SIGNATURES[signer.algorithm, digest]
        number = next(self._serials) if serial is None else serial
        now = datetime.datetime.now(datetime.UTC)
        body = sequence(
            tlv(0xA0, integer(version - 1)) if version > 1 else b"", integer(number), algorithm,
            issuer or (by.subject if by else own_name),
            sequence(*(time(now + datetime.timedelta(days=day)) for day in days)), own_name, key.public,
            tlv(0xA3, sequence(*extensions)) if extensions else b"")
        der = sequence(body, algorithm, tlv(0x03, b"\0", sign(signer, digest, body)))
        return Certificate(der, own_name, number, key)

    def revoke(self, by: Certificate, *serials: int, days: tuple[int, int] = (-1, 30), key: Key | None = None) -> bytes:
        """A CRL in DER. `key`: the signing key, if not the issuer's."""
        now = datetime.datetime.now(datetime.UTC)
        since, until = (time(now + datetime.timedelta(days=day)) for day in days)
        algorithm = SIGNATURES[by.key.algorithm, "sha256"]
        entries = sequence(*(sequence(integer(serial), since) for serial in serials))
        number = tlv(0xA0, sequence(extension("2.5.29.20", integer(1))))
        body = sequence(integer(1), algorithm, by.subject, since, until, entries if serials else b"", number)
        return sequence(body, algorithm, tlv(0x03, b"\0", sign(key or by.key, "sha256", body)))

    def write(self, file: str, content: bytes) -> str:
        path = self.path(file)
        pathlib.Path(path).write_bytes(content)
        return path

    def pem(self, file: str, *certificates: Certificate) -> str:
        return self.write(f"{file}.pem", b"".join(pem(one.der) for one in certificates))


def pem(der: bytes, label: str = "CERTIFICATE") -> bytes:
    return f"-----BEGIN {label}-----\n".encode() + base64.encodebytes(der) + f"-----END {label}-----\n".encode()
