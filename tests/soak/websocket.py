# SPDX-License-Identifier: Apache-2.0
"""A WebSocket client for the channels of exec, attach and port-forward, through the API server."""

import base64
import collections
import json
import os
import socket
import urllib.parse

from journal import PATIENCE_S
from testkit.api import PODS

STDIN, STDOUT, STATUS, HALF_CLOSE = 0, 1, 3, 255
CONTINUATION, BINARY, CLOSE, FINAL, MASKED = 0x0, 0x2, 0x8, 0x80, 0x80


class Session:
    """One connection. `received` collects the data of each channel. Leaving the context sends no close frame."""

    def __init__(self, api, pod, subresource, **query):
        plain = socket.create_connection((api.host, api.port), PATIENCE_S)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._socket = api.tls.wrap_socket(plain, server_hostname=api.host)
        self._reader = self._socket.makefile("rb")
        self._channel = None
        self.received = collections.defaultdict(bytearray)
        try:
            self._upgrade(f"{PODS}/{pod}/{subresource}?{urllib.parse.urlencode(query, doseq=True)}",
                          4 if subresource == "portforward" else 5)
        except OSError:
            self.__exit__()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._reader.close()
        self._socket.close()

    def _upgrade(self, path, version):
        lines = [f"GET {path} HTTP/1.1", "Host: kubernetes", "Upgrade: websocket", "Connection: Upgrade",
                 f"Sec-WebSocket-Key: {base64.b64encode(os.urandom(16)).decode()}", "Sec-WebSocket-Version: 13",
                 f"Sec-WebSocket-Protocol: v{version}.channel.k8s.io", "", ""]
        self._socket.sendall("\r\n".join(lines).encode())
        status = self._reader.readline()
        while self._reader.readline().strip():
            pass
        if status.split()[1:2] != [b"101"]:
            raise ConnectionError(f"{path}: {status!r} {self._reader.read1(300)!r}")

    def send(self, channel, data):
        """Sends less than 64 KiB. The mask is zero, so it leaves the payload unchanged."""
        size = 1 + len(data)
        length = bytes([MASKED | size]) if size < 126 else bytes([MASKED | 126]) + size.to_bytes(2, "big")
        self._socket.sendall(bytes([FINAL | BINARY]) + length + bytes(4) + bytes([channel]) + data)

    def _read(self, size):
        data = self._reader.read(size)
        if len(data) < size:
            raise ConnectionError("the connection ended without a close frame")
        return data

    def receive_until(self, condition):
        while not condition():
            first, size = self._read(2)
            if size >= 126:
                size = int.from_bytes(self._read(2 if size == 126 else 8), "big")
            opcode, payload = first & 0xF, self._read(size)
            if opcode == CLOSE:
                raise ConnectionError(f"the session was closed early; its status is {bytes(self.received[STATUS])!r}")
            if opcode == BINARY and payload:
                self._channel, payload = payload[0], payload[1:]
            if opcode in (BINARY, CONTINUATION):
                self.received[self._channel] += payload

    def exit_code(self):
        self.receive_until(lambda: self.received[STATUS].rstrip().endswith(b"}"))
        status = json.loads(self.received[STATUS])
        if status["status"] == "Success":
            return 0
        if status.get("reason") != "NonZeroExitCode":
            raise ConnectionError(f"the session failed: {status.get('message')}")
        return int(status["details"]["causes"][0]["message"])
