"""Random bytes pass unchanged through txn, put, export and import, and etcdctl reads the same input in the same way.
KVORUM_TEST_SEED chooses other bytes."""

import base64
import json
import os
import random
import subprocess

import etcd_release
import pytest
from tool import KVORUMCTL

pytestmark = [pytest.mark.part("features"), pytest.mark.needs("etcdctl_3.7")]

# Besides any byte: what a parser could take for a part of an escape, a quote or a flag.
PIECES = [bytes([i]) for i in range(256)] + [text.encode() for text in [*"\0\\\"'` \n\r\t-09afAFxu()=ä\u0085\u2028\ufeff😀", "\\x", "--"]] * 10
NAMED_ESCAPES = dict(zip("\a\b\f\n\r\t\v\\\"", 'abfnrtv\\"', strict=True))


def random_bytes(chance, min_pieces):
    return b"".join(chance.choices(PIECES, k=chance.randint(min_pieces, 8)))


def literal(chance, data):
    """A string literal of Go, with a random spelling of each character."""
    text = ""
    for character in data.decode(errors="surrogateescape"):
        encoded = character.encode(errors="surrogateescape")
        spellings = ["".join(form.format(byte) for byte in encoded) for form in ("\\x{:02x}", "\\x{:02X}", "\\{:03o}")]
        if not 0xD800 <= ord(character) <= 0xDFFF:
            spellings.append(f"\\u{ord(character):04x}" if ord(character) <= 0xFFFF else f"\\U{ord(character):08x}")
        if character in NAMED_ESCAPES:
            spellings.append("\\" + NAMED_ESCAPES[character])
        elif character.isprintable():
            spellings += [character] * 4
        text += chance.choice(spellings)
    return f'"{text}"'


class Side:
    """One program on its own member."""

    def __init__(self, program, new_cluster):
        self.words = [program, "--endpoints", new_cluster(["kvorum"]).start().endpoints(), "--command-timeout=30s"]

    def run(self, *arguments, data=b""):
        done = subprocess.run([*self.words, *arguments], input=data, capture_output=True, check=False)
        assert done.returncode == 0, (arguments, data, done.stderr)
        return done.stdout

    def stored(self):
        pairs = json.loads(self.run("get", "", "--prefix", "-w", "json")).get("kvs", [])
        return {base64.b64decode(pair["key"]): base64.b64decode(pair.get("value", "")) for pair in pairs}


def random_step(chance, model):
    """The arguments and the input of a command, whose effect is applied to `model`."""
    if not model or chance.random() < 0.3:
        key, value = random_bytes(chance, 1).replace(b"\0", b"0"), random_bytes(chance, 1)
        model[key] = value
        return (["put", "--", key], value) if b"\0" in value or chance.random() < 0.5 else (["put", "--", key, value], b"")
    known, holds = chance.choice(sorted(model)), chance.random() < 0.7
    comparison = f"value({literal(chance, known)}) = {literal(chance, model[known] + b'x' * (not holds))}"
    writes = {key: random_bytes(chance, 0) for key in (random_bytes(chance, 1) for _ in range(5)) if key != known}
    success = [f"put -- {literal(chance, key)} {literal(chance, value)}" for key, value in writes.items()]
    success.append(f"del -- {literal(chance, known)}")
    lines = [comparison, "", *success, "", f"get -- {literal(chance, known)}", "", ""]
    if holds:
        del model[known]
        model.update(writes)
    return ["txn"], "\n".join(lines).encode()


def test_random_bytes_arrive_unchanged(new_cluster):
    chance = random.Random(int(os.environ.get("KVORUM_TEST_SEED", "1")))
    ours, theirs = (Side(program, new_cluster) for program in (KVORUMCTL, etcd_release.program("3.7", "etcdctl")))
    model = {}
    for _ in range(120):
        arguments, data = random_step(chance, model)
        assert ours.run(*arguments, data=data) == theirs.run(*arguments, data=data), (arguments, data)
        assert ours.stored() == model, (arguments, data)
    assert theirs.stored() == model
    for exported in (ours.run("export"), ours.run("export", "-o", "yaml"), theirs.run("get", "", "--prefix", "-w", "json")):
        ours.run("del", "--prefix", "")
        ours.run("import", "-", data=exported)
        assert ours.stored() == model
