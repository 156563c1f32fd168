#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""server.py: servers on loopback that answer probes, well and badly. Prints their ports (HTTP, HTTPS, gRPC, one where
nobody listens, gRPC with TLS) and ends when its standard input does."""

import collections
import gzip
import http.server
import os
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time


asked = {}
sent_raw = collections.defaultdict(threading.Event)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    default_request_version = "HTTP/1.0"  # The response to a TLS handshake has a status line.

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        path, _, rest = self.path[1:].partition("/")
        if path == "status":
            self.answer(int(rest), b"body")
        elif path == "retry-after":
            self.answer(int(rest), **{"Retry-After": "5"})
        elif path == "late":
            time.sleep(1.5)
            self.answer(200)
        elif path == "nul":
            self.answer(int(rest), b"before\0after")
        elif path.startswith("to"):  # /to/URL, /to308/URL
            asked[rest] = asked.get(rest, 0) + 1
            self.answer(int(path[2:] or 302), b"moved", Location=rest.replace("PORT", str(self.server.server_port)))
        elif path == "raw":  # instead of a response
            self.wfile.write(rest.encode())
            sent_raw[rest].set()
        elif path == "after-raw":  # responds shortly after /raw/… has
            event = sent_raw[rest]
            asked[rest] = asked.get(rest, 0) + 1
            event.wait()
            time.sleep(0.3)
            self.answer(200, b"late")
        elif path == "hold":  # until the client leaves
            asked[rest] = asked.get(rest, 0) + 1
            self.rfile.read(1)
        elif path == "slow":
            time.sleep(5)
        elif path == "endless":
            self.send_response(200)
            self.end_headers()
            try:
                while True:
                    self.wfile.write(b"x" * 1000)
            except OSError:
                pass
        elif path == "broken":
            self.send_response(200)
            self.send_header("Content-Length", "100")
            self.end_headers()
            self.wfile.write(b"x")
            self.close_connection = True
        elif path == "silent":  # as one who ends when he is asked to
            asked[rest] = asked.get(rest, 0) + 1
            self.close_connection = True
        elif path == "asked":  # how often /silent/… or /to/… was
            self.answer(200, str(asked.get(rest, 0)).encode())
        else:  # what was asked
            told = [self.path] + sorted(f"{name}: {value}" for name, value in self.headers.items())
            self.answer(200, "\n".join(told).encode())


class Server(http.server.ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 256

    def handle_error(self, *_):
        pass


# ---- gRPC: as much of HTTP/2 as one health check or GET needs ----


def frame(kind, flags, stream, payload):
    return struct.pack(">I", len(payload))[1:] + bytes((kind, flags)) + struct.pack(">I", stream) + payload


def header(name, value):  # never indexed, not compressed
    return b"\x10" + bytes((len(name),)) + name + bytes((len(value),)) + value


SERVICES = {b"": 1, b"good": 1, b"bad": 2}
COMPRESSED = {
    b"gzip-good": gzip.compress(b"\x08\x01"),
    b"gzip-bad": gzip.compress(b"\x08\x02"),
    b"gzip-cut": gzip.compress(b"\x08\x01")[:-1],
    b"gzip-huge": gzip.compress(b"\x08\x01" * 100000),
}


def grpc_message_frames(head, flag, message):
    return frame(1, 4, 1, head) + frame(0, 0, 1, struct.pack(">BI", flag, len(message)) + message) + \
        frame(1, 5, 1, header(b"grpc-status", b"0"))


def grpc_respond(request):
    """Frames for a request's message."""
    service = request[7:] if len(request) > 5 else b""
    if service == b"silent":
        return b""
    head = b"\x88" + header(b"content-type", b"application/grpc")  # :status 200
    if service == b"expired":
        return frame(1, 5, 1, head + header(b"grpc-status", b"4"))
    if service == b"exhausted":
        return frame(1, 5, 1, head + header(b"grpc-status", b"8"))
    if service == b"late":
        time.sleep(1.5)
        service = b"good"
    if service == b"none":
        return frame(1, 5, 1, head + header(b"grpc-status", b"12") + header(b"grpc-message", b"unknown service"))
    if service in COMPRESSED:
        return grpc_message_frames(head + header(b"grpc-encoding", b"gzip"), 1, COMPRESSED[service])
    if service not in SERVICES:
        return frame(1, 5, 1, head + header(b"grpc-status", b"5") + header(b"grpc-message", b"unknown service"))
    return grpc_message_frames(head, 0, b"\x08" + bytes((SERVICES[service],)))


def get_respond(fields: bytes) -> bytes:
    """Returns the frames for a GET. Its path consists of characters that HPACK does not compress."""
    if b"/$$$" in fields:
        return frame(1, 5, 1, header(b":status", b"503"))
    if b"/@@@" in fields:
        return frame(1, 5, 1, header(b":status", b"302") + header(b"location", b"/"))
    if b"/~~~" in fields:
        return frame(1, 5, 1, header(b":status", b"302") + header(b"location", b"https://127.0.0.1:1/"))
    if b"/+++" in fields:
        return b""
    return frame(1, 4, 1, header(b":status", b"200")) + frame(0, 1, 1, b"over HTTP/2")


def grpc_serve(connection: socket.socket, context: ssl.SSLContext | None) -> None:
    try:
        grpc_converse(context.wrap_socket(connection, server_side=True) if context else connection)
    except OSError:
        connection.close()


def grpc_converse(connection: socket.socket) -> None:
    stream = connection.makefile("rb")
    if stream.read(24) != b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n":
        connection.close()
        return
    connection.sendall(frame(4, 0, 0, b""))
    request = b""
    while head := stream.read(9):
        length, kind, flags = int.from_bytes(head[:3], "big"), head[3], head[4]
        payload = stream.read(length)
        if kind == 4 and not flags & 1:
            connection.sendall(frame(4, 1, 0, b""))
        elif kind == 1 and flags & 1:
            connection.sendall(get_respond(payload))
        elif kind == 0:
            request += payload
            if flags & 1:
                connection.sendall(grpc_respond(request))


def grpc_listen(context: ssl.SSLContext | None = None) -> int:
    listener = socket.create_server(("127.0.0.1", 0))

    def accept():
        while True:
            threading.Thread(target=grpc_serve, args=(listener.accept()[0], context), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return listener.getsockname()[1]


def main():
    plain, secure = Server(("127.0.0.1", 0), Handler), Server(("127.0.0.1", 0), Handler)
    with tempfile.TemporaryDirectory() as folder:
        key, cert = os.path.join(folder, "key"), os.path.join(folder, "cert")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                        "-keyout", key, "-out", cert, "-subj", "/CN=nobody", "-days", "1"],
                       check=True, stderr=subprocess.DEVNULL)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(cert, key)
        http2_context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        http2_context.load_cert_chain(cert, key)
        http2_context.set_alpn_protocols(["http/1.1", "h2"])
    secure.socket = context.wrap_socket(secure.socket, server_side=True, do_handshake_on_connect=False)
    for server in plain, secure:
        threading.Thread(target=server.serve_forever, daemon=True).start()
    nobody = socket.socket()
    nobody.bind(("127.0.0.1", 0))
    ports = (plain.server_port, secure.server_port, grpc_listen(), nobody.getsockname()[1], grpc_listen(http2_context))
    # One write, because a test closes the pipe as soon as it has the ports that it needs.
    print(" ".join(map(str, ports)) + "\n", end="", flush=True)
    sys.stdin.read()


main()
