# SPDX-License-Identifier: Apache-2.0
"""collector.py ADDRESS: receives traces with OpenTelemetry's own protocol library, and prints each span as JSON.

Port 4317 has gRPC, 4318 has HTTP, and 4319 has gRPC with peer.crt. The header x-reject makes an export fail.
"""

import http.server
import json
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2 as messages
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2_grpc as service


def attributes(owner):
    return {pair.key: getattr(pair.value, pair.value.WhichOneof("value")) for pair in owner.attributes}


def report(request, path, headers):
    for group in request.resource_spans:
        for span in (span for scope in group.scope_spans for span in scope.spans):
            print(json.dumps({"name": span.name, "trace": span.trace_id.hex(), "id": span.span_id.hex(),
                              "parent": span.parent_span_id.hex(), "kind": span.SpanKind.Name(span.kind),
                              "start": span.start_time_unix_nano, "end": span.end_time_unix_nano,
                              "failed": span.status.code == span.status.STATUS_CODE_ERROR, "path": path,
                              **headers, **attributes(group.resource), **attributes(span)}), flush=True)


class Grpc(service.TraceServiceServicer):
    def Export(self, request, context):
        headers = dict(context.invocation_metadata())
        if "x-reject" in headers:
            context.abort(grpc.StatusCode.UNAUTHENTICATED, headers["x-reject"])
        report(request, "grpc", headers)
        return messages.ExportTraceServiceResponse()


class Http(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        report(messages.ExportTraceServiceRequest.FromString(body), self.path, dict(self.headers))
        self.send_response_only(401 if "x-reject" in self.headers else 200)
        self.end_headers()


def main():
    server = grpc.server(ThreadPoolExecutor(1))
    identity = (Path("peer.key").read_bytes(), Path("peer.crt").read_bytes())
    service.add_TraceServiceServicer_to_server(Grpc(), server)
    server.add_insecure_port(f"{sys.argv[1]}:4317")
    server.add_secure_port(f"{sys.argv[1]}:4319", grpc.ssl_server_credentials([identity]))
    server.start()
    with http.server.HTTPServer((sys.argv[1], 4318), Http) as plain:
        print("listening", flush=True)
        plain.serve_forever()


main()
