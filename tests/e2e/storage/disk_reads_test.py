"""A member with more data than memory.

The memory limit is reported to the member but not enforced, and the test drops the database from the page cache.
"""

import contextlib
import ctypes
import json
import mmap
import os
import random
import subprocess
from collections.abc import Iterator

import pytest
from control_group import limited
from storage import NO_SCRUB, bytes_read, database, drop_from_memory

from cluster import (
    KVORUM,
    Cluster,
    Member,
    Refused,
    skip_unless,
    text64,
    wait_until,
)

pytestmark = [pytest.mark.part("features"), pytest.mark.asan]

MEMORY_BYTES = 16 << 20

# Values larger than the I/O thread reads at once, and some that are stored inline with their keys.
_random = random.Random(1)
VALUES = {f"/k/{i:04}": _random.randbytes(_random.choice((50, 2040, 4085, 8000, 30_000))).hex() for i in range(1200)}
LARGE_BYTES = 60_000
LARGE = [key for key, value in VALUES.items() if len(value) == LARGE_BYTES]


def below(prefix: str) -> dict[str, str]:
    return {key: value for key, value in VALUES.items() if key.startswith(prefix)}


@contextlib.contextmanager
def filled(memory_bytes: int = MEMORY_BYTES, fault: str = "") -> Iterator[Member]:
    """`fault` is what strace does to a system call."""
    with Cluster(["kvorum"], flags=["--compression=false"]) as cluster:  # the tests look for the values in the file
        (member,) = cluster.start().members
        client = member.client()
        for key, value in VALUES.items():
            client.put(key, value)
        member.terminate()
        drop_from_memory(member)
        before = bytes_read("self")
        database(member).read_bytes()
        skip_unless(bytes_read("self") > before, "the temporary directory is not on a disk")

        command = [KVORUM]
        if fault:
            command = ["strace", "-Dfqq", "--seccomp-bpf", "-o/dev/null", f"--trace={fault.split(':')[0]}",
                       f"--inject={fault}", KVORUM]
            member.environment["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"  # not under strace
        member.program = limited(cluster.folder, command, memory_bytes)
        member.flags.append(NO_SCRUB)
        cluster.start()
        drop_from_memory(member)
        yield member


def in_memory(member: Member, place: int) -> bool:
    """Whether the page cache has all of the large value at this offset of the file."""
    first = place - place % mmap.PAGESIZE
    size = place + LARGE_BYTES - first
    pages = ctypes.create_string_buffer(-(-size // mmap.PAGESIZE))
    with open(database(member), "r+b") as file, mmap.mmap(file.fileno(), size, offset=first) as mapped:
        assert ctypes.CDLL(None).mincore(ctypes.byref(ctypes.c_char.from_buffer(mapped)), size, pages) == 0
    return all(page & 1 for page in pages.raw)


def cold_values(member: Member) -> dict[str, int]:
    """The offsets of large values that are not in memory. Values near a page that the member has used stay cached."""
    content = database(member).read_bytes()
    drop_from_memory(member)
    places = {key: content.index(VALUES[key].encode()) for key in LARGE[::10]}
    return {key: place for key, place in places.items() if not in_memory(member, place)}


def in_memory_after_gets(member: Member, gets: int) -> list[bool]:
    key, place = cold_values(member).popitem()
    found = []
    for _ in range(gets):
        assert member.client().get(key) == VALUES[key]
        found.append(in_memory(member, place))
    return found


def streamed(member: Member, key: str, end: str) -> subprocess.CompletedProcess[bytes]:
    """KV.RangeStream, which the JSON gateway lacks: the messages in stdout, the trailers in stderr."""
    request = bytes([0x0A, len(key), *key.encode(), 0x12, len(end), *end.encode()])
    return subprocess.run(["curl", "-sv", "--http2-prior-knowledge", "-Hcontent-type: application/grpc", "--data-binary", "@-",
                           f"http://{member.endpoint}/etcdserverpb.KV/RangeStream"],
                          input=len(request).to_bytes(5, "big") + request, capture_output=True, timeout=60, check=False)


def read_in_all_ways(member: Member) -> None:
    client = member.client()
    for key in list(VALUES)[::7]:
        assert client.get(key) == VALUES[key], key
    drop_from_memory(member)
    assert client.prefix("/k/001") == below("/k/001")
    assert client.prefix("/k/05", limit=30) == dict(list(below("/k/05").items())[:30])
    messages, at = streamed(member, "/k/0", "/k/1").stdout, 0
    for key, value in below("/k/0").items():
        at = messages.index(value.encode(), messages.index(key.encode(), at))
    assert client.prefix("/k/") == VALUES


def test_values_come_from_the_disk() -> None:
    with filled() as member:
        read_in_all_ways(member)


def test_a_value_stays_in_memory_from_its_fourth_use() -> None:
    with filled() as member:
        assert in_memory_after_gets(member, 4) == [False, False, False, True]


def test_a_database_that_fits_stays_in_memory_at_once() -> None:
    with filled(memory_bytes=1 << 30) as member:
        assert in_memory_after_gets(member, 1) == [True]


def test_direct_reads_may_be_refused() -> None:
    with filled(fault="io_setup:error=EAGAIN") as member:
        read_in_all_ways(member)


def test_each_direct_read_may_be_refused() -> None:
    with filled(fault="io_submit:error=EINVAL") as member:
        read_in_all_ways(member)


@pytest.mark.part("ci")
def test_a_damaged_value_is_not_given_out() -> None:
    with filled() as member:
        key, place = cold_values(member).popitem()
        with open(database(member), "r+b") as file:
            os.pwrite(file.fileno(), b"!", place + 30_000)
        drop_from_memory(member)
        try:
            member.client().get(key)
        except Refused as refused:
            assert "checksum mismatch" in refused.message, refused
        else:
            raise AssertionError("it was given out")
        assert member.wait() == 1
        member.start()
        wait_until(member.serves, "the member serves")
        drop_from_memory(member)
        assert b"checksum mismatch" in streamed(member, key, key + "0").stderr


def test_a_hanging_read_holds_up_neither_others_nor_the_end() -> None:
    with filled(fault="io_getevents:retval=0") as member:
        key, _ = cold_values(member).popitem()
        before = bytes_read(member.process.pid)
        with contextlib.closing(member.client().connect(60)) as connection:
            connection.request("POST", "/v3/kv/range", json.dumps({"key": text64(key)}))
            wait_until(lambda: bytes_read(member.process.pid) >= before + LARGE_BYTES, "the read has begun")
        for i in range(16):  # on each I/O thread
            member.client().put("small", str(i))
            assert member.client().get("small") == str(i)
        member.terminate()
        assert "closed etcd server" in member.log() and "Sanitizer" not in member.log(), member.log()
