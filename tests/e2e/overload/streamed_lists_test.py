"""Streamed lists of compressed values."""

import contextlib
import json
import re
import socket
import subprocess
from pathlib import Path

import pytest
from calls import fields, metric
from hostile import SETTINGS, frame, literal, message

from cluster import wait_until

DATA, HEADERS, END_STREAM, END_HEADERS = 0, 1, 1, 4
BUDGET_BYTES = 128 << 20
CONNECTIONS, STREAMS = 20, 100


@pytest.fixture
def member(new_cluster):
    (member,) = new_cluster(["kvorum"], [f"--memory-budget-bytes={BUDGET_BYTES}", "--unsafe-no-fsync"]).start().members
    for number in range(60):
        member.client().put(f"k{number:02}", json.dumps([{"name": f"pod-{one}", "phase": "Running", "n": number} for one in range(2200)]))
    member.terminate()  # so that the values are read from the database, where they are compressed
    member.start()
    wait_until(member.serves, "the member serves")
    return member


def test_a_list_of_values_in_memory_needs_no_thread_for_long_reads(member):
    """Such a thread can be busy with another client's sort."""
    def wake_ups():
        states = [path.read_text(encoding="ascii") for path in Path(f"/proc/{member.process.pid}/task").glob("*/status")]
        return [int(re.search(r"^voluntary_ctxt_switches:\s+(\d+)", state, re.MULTILINE)[1]) for state in states if "bulk-read" in state]

    def listed_bytes():
        return len(subprocess.run(["curl", "-sS", "--noproxy", "*", "--http2-prior-knowledge", "-Hcontent-type: application/grpc", "-Hte: trailers",
                                   "--data-binary", "@-", f"http://{member.endpoint}/etcdserverpb.KV/RangeStream"],
                                  input=message(fields("k", "l")), capture_output=True, check=True).stdout)

    assert len(member.client().prefix("k")) == 60  # brings the values into memory
    before, lists = wake_ups(), 10
    for _ in range(lists):
        assert listed_bytes() > 6_000_000
    assert before and sum(wake_ups()) - sum(before) < lists


@pytest.mark.no_tsan
def test_lists_that_nobody_reads_stay_near_the_budget(member):
    head = b"".join(literal(name, value) for name, value in (
        (b":method", b"POST"), (b":scheme", b"http"), (b":path", b"/etcdserverpb.KV/RangeStream"), (b":authority", b"member"),
        (b"content-type", b"application/grpc"), (b"te", b"trailers")))
    calls = b"".join(frame(HEADERS, END_HEADERS, 2 * one + 1, head) + frame(DATA, END_STREAM, 2 * one + 1, message(fields("k", "l")))
                     for one in range(STREAMS))
    with contextlib.ExitStack() as stack:
        for _ in range(CONNECTIONS):
            connection = stack.enter_context(socket.create_connection(("127.0.0.1", member.client_port)))
            connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + calls)
        started = 'grpc_server_started_total{grpc_method="RangeStream",grpc_service="etcdserverpb.KV",grpc_type="server_stream"}'
        wait_until(lambda: metric(member, started) == CONNECTIONS * STREAMS, "all lists have begun")
        for _ in range(4):  # gives the member time to produce all the chunks that it will
            assert len(member.client().prefix("k")) == 60
        peak_bytes = int(re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{member.process.pid}/status").read_text(encoding="ascii"))[1]) << 10
    assert peak_bytes < 1.5 * BUDGET_BYTES
