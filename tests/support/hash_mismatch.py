"""Causes a hash mismatch: one member gets a wrong value that no checksum reveals."""

from pathlib import Path

import cluster


def started_with_a_key(members):
    members.start()
    members.members[0].client().put("key", "right-value")
    members.check_same()
    return members.members


def falsify(member):
    """Stops a member of etcd, whose values have no checksums, and changes the value."""
    member.terminate()
    database = Path(member.directory, "member/snap/db")
    assert b"right-value" in database.read_bytes()
    database.write_bytes(database.read_bytes().replace(b"right-value", b"wrong-value"))


def start_as_kvorum(member, *flags):
    member.terminate()
    member.kind, member.program, member.flags = "kvorum", cluster.KVORUM, [*member.flags, *flags]
    member.start()
