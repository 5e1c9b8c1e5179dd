"""The table of client and member certificate chains, and whether etcd accepts each chain.

The expected results come from etcd 3.7, and tests/e2e/security/tls_chains_test.py checks them again.
"""

import dataclasses
import itertools
from collections.abc import Sequence

from forge import (
    ANY_USAGE,
    AUTHORITY,
    CERTIFICATE_SIGN,
    CLIENT_AUTH,
    CODE_SIGNING,
    DIGITAL_SIGNATURE,
    KEY_ENCIPHERMENT,
    NULL,
    PRINTABLE,
    SERVER_AUTH,
    Certificate,
    Forge,
    Key,
    address,
    authority,
    authority_key,
    bits,
    constraints,
    directory,
    dns,
    extension,
    key_usage,
    name,
    names,
    oid,
    sequence,
    subject_key,
    tlv,
    uri,
    usages,
)

OWN_NAMES = (dns("localhost"), address("127.0.0.1"), address("::1"))


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    taken: bool
    chain: Sequence[Certificate]  # in wire order, leaf first
    kvorum: bool | None = None  # where Kvorum differs on purpose: docs/reference/etcd-differences.md

    def expected(self, kind: str) -> bool:
        return self.taken if kind == "etcd" or self.kvorum is None else self.kvorum


class Chains:
    """`usage`: what the certificates are for, SERVER_AUTH or CLIENT_AUTH. `trusted`: the CAs."""

    def __init__(self, forge: Forge, usage: str) -> None:
        self.forge = forge
        self.usage = usage
        self.other_usage = CLIENT_AUTH if usage == SERVER_AUTH else SERVER_AUTH
        self.trusted: list[Certificate] = []
        self.root = self.trust("root", AUTHORITY)
        self.stranger = forge.issue("stranger", extensions=[AUTHORITY])
        self._numbers = itertools.count()
        self.rows = [
            *self.keys(), *self.signatures(), *self.purposes(), *self.times(), *self.ways(), *self.intermediates(),
            *self.crossed(), *self.twins(), *self.authorities(), *self.constrained(), *self.policies(), *self.odd()]

    def trust(self, title: str | bytes, *extensions: bytes, key: Key | str = "EC:P-256", digest: str = "sha256",
              days: tuple[int, int] = (-1, 30), version: int = 3) -> Certificate:
        """A self-signed CA."""
        self.trusted.append(self.forge.issue(title, key=key, extensions=extensions, digest=digest, days=days, version=version))
        return self.trusted[-1]

    def leaf(self, *extensions: bytes, by: Certificate | None = None, key: str = "EC:P-256", digest: str = "sha256",
             days: tuple[int, int] = (-1, 30), serial: int | None = None, issuer: bytes | None = None,
             subject: str | bytes = "leaf", name_them: Sequence[bytes] = OWN_NAMES) -> Certificate:
        return self.forge.issue(subject, by or self.root, key, [names(*name_them), *extensions], days, digest, serial,
                                issuer=issuer)

    def between(self, *extensions: bytes, by: Certificate | None = None) -> Certificate:
        return self.forge.issue(f"intermediate {next(self._numbers)}", by or self.root,
                                extensions=extensions or [AUTHORITY])

    def keys(self) -> list[Row]:
        kinds = (("RSA:2048", True), ("RSA:1024", True), ("RSA:1023", False), ("EC:P-256", True), ("EC:P-384", True),
                 ("EC:P-521", True), ("ED25519", True), ("EC:P-224", False), ("EC:secp256k1", False),
                 ("EC:brainpoolP256r1", False), ("ED448", False), ("RSA-PSS:2048", False))
        return [Row(f"a key of {kind}", taken, [self.leaf(key=kind)]) for kind, taken in kinds]

    def signatures(self) -> list[Row]:
        kinds = (("RSA:2048", "sha256", True), ("RSA:2048", "sha512", True), ("RSA:2048", "pss", True),
                 ("RSA:1024", "sha256", True), ("RSA:1023", "sha256", False), ("RSA:2048", "sha1", False),
                 ("RSA:2048", "md5", False), ("EC:P-384", "sha384", True), ("EC:P-224", "sha256", True),
                 ("EC:P-256", "sha1", False), ("ED25519", "sha256", True))
        rows = []
        for kind, digest, taken in kinds:
            signer = self.trust(f"root {kind} {digest}", AUTHORITY, key=self.forge.key(kind, "authority"))
            rows.append(Row(f"signed by {kind} with {digest}", taken, [self.leaf(by=signer, digest=digest)]))
        weak = self.trust("root with SHA-1", AUTHORITY, key=self.forge.key("RSA:2048", "authority"), digest="sha1")
        return [*rows, Row("of an authority that signed itself with SHA-1", True, [self.leaf(by=weak)])]

    def purposes(self) -> list[Row]:
        other_type = extension("2.16.840.1.113730.1.1", bits(0 if self.usage == SERVER_AUTH else 1))
        return [
            Row(title, taken, [self.leaf(one)]) for title, taken, one in (
                ("extendedKeyUsage of the purpose", True, usages(self.usage)),
                ("extendedKeyUsage of the other side", False, usages(self.other_usage)),
                ("extendedKeyUsage of both", True, usages(self.usage, self.other_usage)),
                ("extendedKeyUsage any", True, usages(ANY_USAGE)),
                ("extendedKeyUsage codeSigning", False, usages(CODE_SIGNING)),
                ("extendedKeyUsage that nobody knows", False, usages("1.2.3.4")),
                ("keyUsage keyEncipherment", True, key_usage(KEY_ENCIPHERMENT)),
                ("keyUsage keyCertSign", True, key_usage(CERTIFICATE_SIGN)),
                ("nsCertType of the other side", True, other_type),
                ("an authority's own", True, AUTHORITY))]

    def times(self) -> list[Row]:
        old = self.trust("old", AUTHORITY, days=(-9, -1))
        return [Row("expired", False, [self.leaf(days=(-9, -1))]), Row("not yet valid", False, [self.leaf(days=(1, 9))]),
                Row("of an expired authority", False, [self.leaf(by=old)])]

    def ways(self) -> list[Row]:
        one = self.between()
        two = self.between(by=one)
        short = self.between(authority(0))
        below_short = self.between(by=short)
        plain = self.leaf()
        long = [self.root]
        while len(long) < 11:
            long.insert(0, self.between(by=long[0]))
        return [
            Row("ten intermediates", True, [self.leaf(by=long[0]), *long[:-1]]),
            Row("an intermediate", True, [self.leaf(by=one), one]),
            Row("an intermediate that is not sent", False, [self.leaf(by=one)]),
            Row("two intermediates", True, [self.leaf(by=two), two, one]),
            Row("two intermediates the wrong way round", True, [self.leaf(by=two), one, two]),
            Row("the root sent along", True, [self.leaf(by=one), one, self.root]),
            Row("others sent along", True, [self.leaf(by=one), two, short, one]),
            Row("twice itself", True, [plain, plain]),
            Row("an intermediate with path length 0", True, [self.leaf(by=short), short]),
            Row("an intermediate below path length 0", False, [self.leaf(by=below_short), below_short, short])]

    def intermediates(self) -> list[Row]:
        issue = self.forge.issue
        middles = (
            ("expired", False, issue("i1", self.root, extensions=[AUTHORITY], days=(-9, -1))),
            ("without basicConstraints", False, issue("i2", self.root, extensions=[names(dns("x"))])),
            ("that is no authority", False, issue("i3", self.root, extensions=[authority(is_one=False)])),
            ("that may not sign", False, issue("i4", self.root, extensions=[AUTHORITY, key_usage(DIGITAL_SIGNATURE)])),
            ("of version 1", False, issue("i5", self.root, version=1)),
            ("for both sides", True, issue("i6", self.root, extensions=[AUTHORITY, usages(SERVER_AUTH, CLIENT_AUTH)])),
            ("for the other side", False, issue("i7", self.root, extensions=[AUTHORITY, usages(self.other_usage)])),
            ("signed with SHA-1", False, issue("i8", self.root, extensions=[AUTHORITY], digest="sha1")),
            ("with an unknown critical extension", False,
             issue("i9", self.root, extensions=[AUTHORITY, extension("1.2.3.4", NULL, True)])))
        return [Row(f"an intermediate {title}", taken, [self.leaf(by=one), one]) for title, taken, one in middles]

    def crossed(self) -> list[Row]:
        """One name and key, cross-signed by two CAs."""
        issue = self.forge.issue
        trusted = issue("crossed", self.root, extensions=[AUTHORITY])
        other = issue("crossed", self.stranger, trusted.key, [AUTHORITY])
        leaf = self.leaf(by=trusted)
        first = issue("circle a", self.stranger, extensions=[AUTHORITY])
        second = issue("circle b", first, extensions=[AUTHORITY])
        first_by_second = issue("circle a", second, first.key, [AUTHORITY])
        return [
            Row("cross-signed, the trusted way first", True, [leaf, trusted, other]),
            Row("cross-signed, the trusted way last", True, [leaf, other, trusted]),
            Row("cross-signed, by a stranger alone", False, [leaf, other]),
            Row("signed in a circle", False, [self.leaf(by=first), first_by_second, second])]

    def twins(self) -> list[Row]:
        """CAs with the same name are distinguished by their keys, regardless of the key identifiers."""

        def twin(number: int, title: str) -> Key:
            return self.forge.key("EC:P-256", f"{title} {number}")

        plain = [self.trust("twin", AUTHORITY, key=twin(i, "twin")) for i in range(3)]
        false = self.forge.issue("twin", key=twin(3, "twin"), extensions=[AUTHORITY])
        renewed = [self.trust("renewed", AUTHORITY, key=twin(0, "renewed"), days=days) for days in ((-9, -1), (-1, 30))]
        serial = sequence(tlv(0xA1, directory("nobody")), tlv(0x82, b"\x07"))  # identifies the issuer's certificate by issuer name and serial number
        known = [self.trust("known", AUTHORITY, subject_key(b"%d" % i), key=twin(i, "known")) for i in range(2)]
        return [
            *(Row(f"of authority {i} of one name", True, [self.leaf(by=one)]) for i, one in enumerate(plain)),
            Row("of a stranger with an authority's name", False, [self.leaf(by=false)]),
            Row("of a stranger with an authority's name, who is sent along", False, [self.leaf(by=false), false]),
            Row("with a key identifier that nobody has", True, [self.leaf(authority_key(b"wrong"))]),
            Row("with an issuer's serial number that nobody has", True, [self.leaf(extension("2.5.29.35", serial))]),
            Row("of an authority that was renewed with the same key", True, [self.leaf(by=renewed[0])]),
            Row("with the key identifier of its authority", True, [self.leaf(authority_key(b"1"), by=known[1])]),
            Row("with the key identifier of another authority", True, [self.leaf(authority_key(b"0"), by=known[1])])]

    def authorities(self) -> list[Row]:
        middle = self.between(by=self.stranger)
        self.trusted.append(middle)
        pinned = self.trust("pinned", names(*OWN_NAMES))
        printable = self.trust(name("Printable", encoding=PRINTABLE), AUTHORITY, key=self.forge.key("EC:P-256", "p"))
        return [
            Row("of an intermediate that is trusted itself", True, [self.leaf(by=middle)]),
            Row("self-signed", False, [self.forge.issue("alone", extensions=[names(*OWN_NAMES)])]),
            Row("self-signed, and trusted itself", True, [pinned]),
            Row("of a trusted certificate that is no authority", False, [self.leaf(by=pinned)]),
            Row("of a root of version 1", True, [self.leaf(by=self.trust("first version", version=1))]),
            Row("of a root that may not sign", False,
                [self.leaf(by=self.trust("no signer", AUTHORITY, key_usage(DIGITAL_SIGNATURE)))]),
            Row("of a root for the other side", False,
                [self.leaf(by=self.trust("for others", AUTHORITY, usages(self.other_usage)))]),
            Row("of a root whose name is a PrintableString", True, [self.leaf(by=printable)]),
            Row("of that root, called by a UTF8String", False, [self.leaf(by=printable, issuer=name("Printable"))]),
            Row("of a root called in another letter case", False, [self.leaf(issuer=name("ROOT"))])]

    def constrained(self) -> list[Row]:
        """CAs with name constraints."""
        own = [dns("localhost"), address("127.0.0.0/8"), address("::1/128")]
        only = self.trust("only one domain", AUTHORITY, constraints([*own, dns("example.com")]))
        below = self.trust("only below a domain", AUTHORITY, constraints([*own, dns(".example.com")]))
        but = self.trust("all but one name", AUTHORITY, constraints(excluded=[dns("a.example.com")]))
        far = self.trust("only another network", AUTHORITY, constraints([address("10.0.0.0/8")]))
        holder = self.trust("only one holder", AUTHORITY, constraints([directory("x")]))
        mild = self.trust("only one holder, not critical", AUTHORITY, constraints([directory("x")], critical=False))
        return [
            Row(title, taken, [self.leaf(by=by, name_them=[*OWN_NAMES, *more])]) for title, taken, by, more in (
                ("a permitted name", True, only, [dns("a.Example.com")]),
                ("a name that is not permitted", False, only, [dns("aexample.com")]),
                ("a permitted name below a domain", True, below, [dns("a.example.com")]),
                ("the domain itself, where names below it are permitted", False, below, [dns("example.com")]),
                ("an excluded name", False, but, [dns("a.example.com")]),
                ("a wildcard for an excluded name", False, but, [dns("*.example.com")]),
                ("a name that is not excluded", True, but, [dns("b.example.com")]),
                ("no name at all below constraints", False, but, [dns("a.cluster.localDNS.9 = b")]),
                ("an address that is not permitted", False, far, []),
                ("a URI below constraints", True, but, [uri("spiffe://b.example.com/x")]),
                ("a URI without a host below constraints", False, but, [uri("urn:x")]),
                ("a constraint of another kind", False, holder, []),
                ("a constraint of another kind that is not critical", True, mild, []))]

    def policies(self) -> list[Row]:
        policy = extension("2.5.29.32", sequence(sequence(oid("1.2.3.4.5"))))
        strict = self.between(AUTHORITY, extension("2.5.29.36", sequence(tlv(0x80, b"\0")), True), policy)
        return [Row("without the policy that an authority asks for", False, [self.leaf(by=strict), strict]),
                Row("with the policy that an authority asks for", True, [self.leaf(policy, by=strict), strict])]

    def odd(self) -> list[Row]:
        many = [dns(f"n{i}.example.com") for i in range(150)]
        return [
            Row("an unknown extension", True, [self.leaf(extension("1.2.3.4", NULL))]),
            Row("an unknown critical extension", False, [self.leaf(extension("1.2.3.4", NULL, True))]),
            Row("a negative serial number", False, [self.leaf(serial=-5)]),
            Row("the serial number 0", True, [self.leaf(serial=0)]),
            Row("a serial number of 25 bytes", True, [self.leaf(serial=1 << 198)]),
            Row("no subject", True, [self.leaf(subject=sequence())]),
            Row("an extension that stands there twice", False, [self.leaf(usages(self.usage), usages(self.usage))]),
            Row("a name that is none", True, [self.leaf(name_them=[*OWN_NAMES, dns("a.cluster.localDNS.9 = b")])]),
            Row("150 other names", True, [self.leaf(name_them=[*many, *OWN_NAMES])]),
            Row("an address of five bytes", False, [self.leaf(name_them=[*OWN_NAMES, tlv(0x87, b"12345")])]),
            Row("a name that is not ASCII", False, [self.leaf(name_them=[*OWN_NAMES, tlv(0x82, "é".encode())])])]
