"""Receives spans with OpenTelemetry's own definitions, and prints each as a line of JSON. usage: collector.py PORT"""

import concurrent.futures
import json
import sys

import grpc
from opentelemetry.proto.collector.trace.v1 import (
    trace_service_pb2,
    trace_service_pb2_grpc,
)


def attributes(owner):
    return {one.key: getattr(one.value, one.value.WhichOneof("value")) for one in owner.attributes}


class Collector(trace_service_pb2_grpc.TraceServiceServicer):
    def Export(self, request, _):
        for group in request.resource_spans:
            for span in (span for scope in group.scope_spans for span in scope.spans):
                print(json.dumps({
                    "name": span.name, "trace": span.trace_id.hex(), "id": span.span_id.hex(), "parent": span.parent_span_id.hex(),
                    "state": span.trace_state, "begin": span.start_time_unix_nano, "end": span.end_time_unix_nano,
                    "is_server": span.kind == span.SPAN_KIND_SERVER, "is_error": span.status.code == span.status.STATUS_CODE_ERROR,
                } | attributes(span) | attributes(group.resource)), flush=True)
        return trace_service_pb2.ExportTraceServiceResponse()


server = grpc.server(concurrent.futures.ThreadPoolExecutor(1))
trace_service_pb2_grpc.add_TraceServiceServicer_to_server(Collector(), server)
server.add_insecure_port(f"127.0.0.1:{sys.argv[1]}")
server.start()
print("{}", flush=True)
server.wait_for_termination()
