"""Exporting spans over OTLP."""

import json
import os
import subprocess
import time

import pytest
from calls import fields, metric
from python_packages import python_with
from tool import Process, alone

import cluster
from cluster import wait_until

pytestmark = pytest.mark.part("clients")

HERE = os.path.dirname(os.path.abspath(__file__))
CALLER = "b7ad6b7169203331"


def collector(port, folder):
    process = Process([python_with("opentelemetry-proto==1.46.2", "grpcio==1.86.1"), f"{HERE}/../clients/collector.py", str(port)], folder)
    process.wait_for("{}")
    return process


def spans(process):
    return [json.loads(line) for line in process.output().splitlines(keepends=True) if line.startswith('{"') and line.endswith("\n")]


def call(member, method, message, trace, flags="01"):
    subprocess.run(["curl", "-s", "--noproxy", "*", "--http2-prior-knowledge", "-H", "content-type: application/grpc",
                    "-H", f"traceparent: 00-{trace * 32}-{CALLER}-{flags}", "-H", "tracestate: a=b", "--data-binary", "@-",
                    f"http://{member.endpoint}/etcdserverpb.{method}"],
                   input=len(message).to_bytes(5, "big") + message, check=True, stdout=subprocess.DEVNULL)


@pytest.mark.busy
def test_a_call_and_its_stages_are_under_the_callers_trace():
    port = cluster.free_port()
    flags = ["--enable-distributed-tracing", f"--distributed-tracing-address=localhost:{port}", "--distributed-tracing-instance-id=one"]
    with cluster.Cluster(["kvorum"] * 3, flags) as members, collector(port, members.folder) as taken:
        leader, follower = members.start().leader(), members.followers()[0]
        began = time.time_ns()
        call(leader, "KV/Put", fields("k", "v"), "f", flags="00")
        call(leader, "KV/Put", fields("k", "v"), "1")
        call(follower, "KV/Put", fields("k", "v"), "2")
        call(follower, "KV/Range", fields("k"), "3")
        call(follower, "KV/Put", fields(""), "4")
        call(follower, "Maintenance/Snapshot", b"", "5")
        wait_until(lambda: sum(span["is_server"] for span in spans(taken)) >= 5, "the spans arrive")
        traces = {}
        for span in spans(taken):
            traces.setdefault(span["trace"][0], {})[span["name"].removeprefix("etcdserverpb.")] = span
        write = {"KV/Put", "queue", "log", "replication", "apply"}
        assert {number: set(names) for number, names in traces.items()} == {
            "1": write, "2": write, "3": {"KV/Range", "confirm"}, "4": {"KV/Put"}, "5": {"Maintenance/Snapshot"}}
        for trace in (traces["1"], traces["2"]):
            put = trace.pop("KV/Put")
            assert (put["parent"], put["state"], put["rpc.method"], put["rpc.grpc.status_code"]) == (CALLER, "a=b", "Put", 0)
            assert (put["service.name"], put["service.instance.id"]) == ("etcd", "one") and began < put["begin"] < put["end"] < time.time_ns()
            assert all(one["parent"] == put["id"] and put["begin"] <= one["begin"] <= one["end"] <= put["end"] for one in trace.values())
            assert trace["queue"]["end"] == trace["replication"]["begin"] and trace["replication"]["end"] == trace["apply"]["begin"]
        refused = traces["4"]["KV/Put"]
        assert refused["rpc.grpc.status_code"] == 3 and not refused["is_error"]


def test_a_missing_collector_holds_nobody_up():
    port = cluster.free_port()
    with alone("kvorum", "--experimental-enable-distributed-tracing", f"--distributed-tracing-address=127.0.0.1:{port}",
               "--distributed-tracing-sampling-rate=1000000") as tool:
        (member,) = tool.members
        wait_until(lambda: member.client().put("k", "v") and metric(member, "kvorum_tracing_dropped_spans_total"), "spans are dropped")
        dropped = metric(member, "kvorum_tracing_dropped_spans_total")
        wait_until(lambda: member.client().put("k", "v") and metric(member, "kvorum_tracing_dropped_spans_total") > dropped, "more are")
        assert member.log().count("the collector is not accepting spans") == 1
        with collector(port, tool.folder) as taken:
            wait_until(lambda: member.client().put("k", "v") and metric(member, "kvorum_tracing_sent_spans_total"), "spans are sent")
            tool.run("del", "k")
            member.terminate()
            wait_until(lambda: any(span["name"].endswith("DeleteRange") and not span["parent"] for span in spans(taken)),
                       "the last spans were sent at the end")
