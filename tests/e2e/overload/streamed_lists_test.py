"""Many streamed lists of compressed values, for clients that do not read."""

import contextlib
import json
import re
import socket
from pathlib import Path

import pytest
from calls import fields, metric
from hostile import SETTINGS, frame, literal, message

from cluster import wait_until

DATA, HEADERS, END_STREAM, END_HEADERS = 0, 1, 1, 4
BUDGET_BYTES = 128 << 20
CONNECTIONS, STREAMS = 20, 100


@pytest.mark.no_tsan
def test_chunks_on_other_threads_count_towards_the_budget(new_cluster):
    (member,) = new_cluster(["kvorum"], [f"--memory-budget-bytes={BUDGET_BYTES}", "--unsafe-no-fsync"]).start().members
    for number in range(60):
        member.client().put(f"k{number:02}", json.dumps([{"name": f"pod-{one}", "phase": "Running", "n": number} for one in range(2200)]))
    member.terminate()  # so that the values are read from the database, where they are compressed
    member.start()
    wait_until(member.serves, "the member serves")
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
        for _ in range(4):  # each list passes through a bulk thread, behind the chunks
            assert len(member.client().prefix("k")) == 60
        peak_bytes = int(re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{member.process.pid}/status").read_text(encoding="ascii"))[1]) << 10
    assert peak_bytes < 1.5 * BUDGET_BYTES
