# SPDX-License-Identifier: Apache-2.0
"""An HTTP or HTTPS server that pods can send requests to."""

import dataclasses
import functools
import http.server
import ssl
import subprocess
import threading
from collections.abc import Callable
from email.message import Message
from pathlib import Path

from .namespace import PEER, scratch


@functools.cache
def certificates() -> Path:
    """Returns a directory with ca.crt, and with peer.crt and peer.key for the name "peer" and its address."""
    directory = scratch()
    signed = ["-CA", "ca.crt", "-CAkey", "ca.key", "-addext", f"subjectAltName=DNS:peer,IP:{PEER}",
              "-addext", "basicConstraints=CA:false"]
    for name, options in ("ca", []), ("peer", signed):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}",
                        "-keyout", f"{name}.key", "-out", f"{name}.crt", *options],
                       cwd=directory, check=True, capture_output=True)
    return directory


@dataclasses.dataclass
class Request:
    method: str
    path: str
    headers: Message
    body: bytes


Responder = Callable[[Request], tuple[int, bytes]]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "Peer"

    def log_message(self, format: str, *args: object) -> None:
        pass

    def read_body(self) -> bytes:
        if self.headers["Transfer-Encoding"] != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:size]
        while self.rfile.readline().strip():
            pass
        return body

    def respond(self) -> None:
        request = Request(self.command, self.path, self.headers, self.read_body())
        self.server.requests.append(request)
        status, body = self.server.responder(request)
        self.send_response(status)
        if status == 307:
            self.send_header("Location", body.decode())
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = respond


class Peer(http.server.ThreadingHTTPServer):
    """Records each request before it calls the responder. A responder may block to keep a guest waiting."""

    request_queue_size = 1024

    def __init__(self, responder: Responder | None = None, tls: bool = False, port: int = 0) -> None:
        super().__init__((PEER, port), Handler)
        self.responder: Responder = responder or (lambda _: (200, b"peer"))
        self.requests: list[Request] = []
        self.port = self.server_port
        self.url = f"{'https' if tls else 'http'}://peer:{self.port}"
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificates() / "peer.crt", certificates() / "peer.key")
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def paths(self) -> list[str]:
        return [request.path for request in self.requests]

    def stop(self) -> None:
        self.shutdown()
        self.server_close()
