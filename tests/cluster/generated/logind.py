# SPDX-License-Identifier: Apache-2.0
"""A mock of the system bus with logind on it. It answers only what the kubelet's shutdown manager asks."""

import contextlib
import io
import pathlib
import socket
import struct
import threading

from testkit.system import wait_for

METHOD_RETURN, SIGNAL = 2, 4
PATH, INTERFACE, MEMBER, REPLY_SERIAL, SIGNATURE = 1, 2, 3, 5, 8
# If logind's limit were below the grace period, the kubelet would write a file in /etc/systemd to raise it.
MAX_DELAY_US = 24 * 3600 * 10**6
UNUSED_FD = 2**30  # The kubelet closes this number to release its inhibitor lock.


def padded(data: bytes) -> bytes:
    return data + bytes(-len(data) % 8)


def string(text: str) -> bytes:
    return struct.pack("<I", len(text)) + text.encode() + b"\0"


def signature(text: str) -> bytes:
    return bytes([len(text)]) + text.encode() + b"\0"


def field(code: int, kind: str, value: bytes) -> bytes:
    return bytes([code]) + signature(kind) + value


def message(kind: int, fields: list[bytes], body_type: str, body: bytes) -> bytes:
    header = b"".join(map(padded, fields)) + field(SIGNATURE, "g", signature(body_type))
    return padded(struct.pack("<cBBBIII", b"l", kind, 1, 1, len(body), 1, len(header)) + header) + body


RESULTS = {"Hello": ("s", string(":1.1")), "Inhibit": ("u", struct.pack("<I", UNUSED_FD)),
           "Get": ("v", padded(signature("t")) + struct.pack("<Q", MAX_DELAY_US))}


class Logind:
    def __init__(self, path: pathlib.Path) -> None:
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(str(path))
        self._listener.listen()
        self._subscriber: socket.socket | None = None
        threading.Thread(target=self._accept, daemon=True).start()

    def announce_shutdown(self) -> None:
        fields = [field(PATH, "o", string("/org/freedesktop/login1")),
                  field(INTERFACE, "s", string("org.freedesktop.login1.Manager")),
                  field(MEMBER, "s", string("PrepareForShutdown"))]
        subscriber = wait_for(lambda: self._subscriber, "the kubelet's connection to logind")
        subscriber.sendall(message(SIGNAL, fields, "b", struct.pack("<I", True)))

    def _accept(self) -> None:
        while True:
            threading.Thread(target=self._serve, args=[self._listener.accept()[0]], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with client, client.makefile("rb") as stream, contextlib.suppress(OSError):
            while (line := stream.readline().strip(b"\0\r\n")) not in (b"BEGIN", b""):
                responses = {b"AUTH": b"REJECTED EXTERNAL", b"NEGOTIATE_UNIX_FD": b"AGREE_UNIX_FD"}
                client.sendall(responses.get(line, b"OK " + b"1" * 32) + b"\r\n")
            self._respond(client, stream)
        if self._subscriber is client:
            self._subscriber = None

    def _respond(self, client: socket.socket, stream: io.BufferedReader) -> None:
        while len(start := stream.read(16)) == 16:
            body_size, serial, header_size = struct.unpack("<4xIII", start)
            header = stream.read(header_size + -header_size % 8)
            stream.read(body_size)
            body_type, body = next((each for name, each in RESULTS.items() if string(name) in header), ("", b""))
            reply_to = field(REPLY_SERIAL, "u", struct.pack("<I", serial))
            client.sendall(message(METHOD_RETURN, [reply_to], body_type, body))
            if string("AddMatch") in header:
                self._subscriber = client
