# SPDX-License-Identifier: Apache-2.0
"""A TCP proxy on loopback that behaves like a 1 Gbit/s link to a distant registry. It has no slow start and no loss."""

import contextlib
import fcntl
import os
import socket
import sys
import threading
import time
from collections.abc import Callable

LINK_BYTES_PER_S = 125e6
CONNECTION_BYTES_PER_S = 50e6
ROUND_TRIP_S = 0.020
CHUNK_BYTES = 256 * 1024


class Pacer:
    """Schedules bytes at a fixed rate. A sender that was late may catch up by one round trip."""

    def __init__(self, bytes_per_s: float) -> None:
        self.bytes_per_s = bytes_per_s
        self.busy_until = 0.0
        self.lock = threading.Lock()

    def reserve(self, size: int) -> float:
        with self.lock:
            self.busy_until = max(self.busy_until, time.monotonic() - ROUND_TRIP_S) + size / self.bytes_per_s
            return self.busy_until


LINK = Pacer(LINK_BYTES_PER_S)


def forward_requests(client: socket.socket, registry: socket.socket) -> None:
    time.sleep(ROUND_TRIP_S)  # This is the TCP handshake.
    while request := client.recv(CHUNK_BYTES):
        time.sleep(ROUND_TRIP_S)
        registry.sendall(request)


def forward_responses(client: socket.socket, registry: socket.socket) -> None:
    """The data passes through a pipe, because copying it would take CPU time from the node."""
    connection = Pacer(CONNECTION_BYTES_PER_S)
    with contextlib.ExitStack() as cleanup:
        reader, writer = (
            cleanup.enter_context(open(fd, mode, 0)) for fd, mode in zip(os.pipe(), ("rb", "wb"), strict=True)
        )
        fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4 * CHUNK_BYTES)
        while size := os.splice(registry.fileno(), writer.fileno(), CHUNK_BYTES):
            time.sleep(max(0, max(LINK.reserve(size), connection.reserve(size)) - time.monotonic()))
            while size:
                size -= os.splice(reader.fileno(), client.fileno(), size)


def run_direction(forward: Callable[[socket.socket, socket.socket], None], *sockets: socket.socket) -> None:
    with contextlib.suppress(OSError):
        forward(*sockets)
    for each in sockets:
        with contextlib.suppress(OSError):
            each.shutdown(socket.SHUT_RDWR)


def serve(port: int, registry_port: int) -> None:
    server = socket.create_server(("127.0.0.1", port))
    while True:
        sockets = (server.accept()[0], socket.create_connection(("127.0.0.1", registry_port)))
        for each in sockets:
            each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for forward in (forward_requests, forward_responses):
            threading.Thread(target=run_direction, args=(forward, *sockets), daemon=True).start()


if __name__ == "__main__":
    if len(sys.argv) > 3:  # link.py PORT REGISTRY_PORT [BYTES_PER_S]
        LINK.bytes_per_s = float(sys.argv[3])
    serve(int(sys.argv[1]), int(sys.argv[2]))
