# SPDX-License-Identifier: Apache-2.0
"""Servers and clients for TCP, UDP and SCTP in many network namespaces, all in one thread.

A server responds with its name and the client's address. The kernel delivers a packet between namespaces during the
call that sends it, so a short silence means that the packet was dropped, even on a busy machine.

SCTP uses raw sockets, because many kernels can track and translate it but have no sockets for it. The client sends an
INIT, and the response is the cookie of an INIT ACK.
"""

import contextlib
import errno
import functools
import itertools
import selectors
import socket
import struct
import zlib
from collections.abc import Callable, Iterable

from testkit.network import Namespace

PROTOCOLS = {"TCP": (socket.SOCK_STREAM, 0), "UDP": (socket.SOCK_DGRAM, 0), "SCTP": (socket.SOCK_RAW, 132)}
SILENCE_S = 0.15
MAX_WAITING = 200
SCTP_INIT, SCTP_INIT_ACK, SCTP_COOKIE = 1, 2, 7
RECEIVE_ERRORS = {socket.AF_INET: (socket.IPPROTO_IP, 11), socket.AF_INET6: (socket.IPPROTO_IPV6, 25)}
CRC32C = [functools.reduce(lambda crc, _: crc >> 1 ^ (crc & 1) * 0x82F63B78, range(8), byte) for byte in range(256)]


def sctp_packet(ports: tuple[int, int], verification_tag: int, chunk_type: int, cookie: bytes = b"") -> bytes:
    parameter = struct.pack("!HH64s", SCTP_COOKIE, 68, cookie) if cookie else b""
    header = struct.pack("!HHI", *ports, verification_tag)
    chunk = struct.pack("!BBHIIHHI", chunk_type, 0, 20 + len(parameter), zlib.crc32(header) | 1, 65535, 1, 1, 1)
    crc = 0xFFFFFFFF
    for byte in header + bytes(4) + chunk + parameter:
        crc = CRC32C[(crc ^ byte) & 0xFF] ^ crc >> 8
    return header + struct.pack("<I", crc ^ 0xFFFFFFFF) + chunk + parameter


def receive_sctp(sock: socket.socket) -> tuple[str, int, int, int, int, bytes]:
    """Returns the sender, the two ports, the chunk's type, its initiate tag and its cookie."""
    packet, sender = sock.recvfrom(512)
    if sock.family == socket.AF_INET:
        packet = packet[(packet[0] & 15) * 4:]
    source, destination, chunk_type, tag = struct.unpack_from("!HH8xB3xI", packet)
    return sender[0], source, destination, chunk_type, tag, packet[36:].rstrip(b"\0")


class Host:
    """One address in a namespace."""

    def __init__(self, namespace: Namespace, address: str) -> None:
        self.namespace, self.address = namespace, address
        self.ports = itertools.cycle(range(11000, 30000))  # A port that returned sooner could match an old flow.

    def bind(self, protocol: str, port: int) -> socket.socket:
        sock = self.namespace.open_socket(self.address, *PROTOCOLS[protocol])
        sock.setblocking(False)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.bind((self.address, port))
        return sock


class Flow:
    """A client. Each exchange sets `result` to the response, "refused", "timeout" or the name of another error."""

    def __init__(self, host: Host, protocol: str, address: str, port: int) -> None:
        self.host, self.protocol, self.address, self.port = host, protocol, address, port
        self.source_port = next(host.ports)
        self.result: str | None = None
        self._sock: socket.socket | None = None

    @property
    def sock(self) -> socket.socket:
        assert self._sock, "the flow has sent nothing yet"
        return self._sock

    def send(self) -> None:
        if not self._sock:
            self._sock = self.host.bind(self.protocol, self.source_port)
            self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            if self.protocol != "UDP":
                self.sock.setsockopt(*RECEIVE_ERRORS[self.sock.family], 1)
            self.sock.connect((self.address, self.port))  # For TCP, this raises BlockingIOError.
        self.sock.send(sctp_packet((self.source_port, self.port), 0, SCTP_INIT) if self.protocol == "SCTP" else b"?")

    def receive(self) -> str | None:
        """Returns None for a packet or an ICMP error of another flow, which a raw socket also gets."""
        if self.protocol != "SCTP":
            # recv() does not report an ICMP error that has arrived during connect().
            if error := self.sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                raise OSError(error, "socket error")
            return self.sock.recv(512).decode() or "closed"
        with contextlib.suppress(BlockingIOError):
            sent, ancillary, _, _ = self.sock.recvmsg(512, 512, socket.MSG_ERRQUEUE)
            if struct.unpack_from("!HH", sent) != (self.source_port, self.port):
                return None
            raise OSError(struct.unpack_from("I", ancillary[0][2])[0], "ICMP error")
        _, source, destination, chunk_type, _, cookie = receive_sctp(self.sock)
        is_ours = (source, destination, chunk_type) == (self.port, self.source_port, SCTP_INIT_ACK)
        return cookie.decode() if is_ours else None

    def close(self) -> None:
        self.sock.close()


class Traffic:
    def __init__(self) -> None:
        self._selector = selectors.EpollSelector()
        self._waiting: dict[Flow, bool] = {}  # For each flow, whether it stays open.

    def _watch(self, sock: socket.socket, handler: Callable[..., None], *arguments: object) -> None:
        self._selector.register(sock, selectors.EVENT_READ, functools.partial(handler, *arguments))

    def _run_until_silent(self, seconds: float) -> None:
        while events := self._selector.select(seconds if self._waiting else 0):
            for key, _ in events:
                key.data()

    # ---- Servers ----

    def serve(self, host: Host, port: int, name: str) -> None:
        for protocol, handler in ("TCP", self._accept), ("UDP", self._respond_udp), ("SCTP", self._respond_sctp):
            sock = host.bind(protocol, port)
            if protocol == "TCP":
                sock.listen(MAX_WAITING)
            self._watch(sock, handler, sock, port, name)

    def _accept(self, listener: socket.socket, _: int, name: str) -> None:
        connection, client = listener.accept()
        response = f"{name} sees {client[0]}".encode()
        self._watch(connection, self._respond_tcp, connection, response)
        with contextlib.suppress(ConnectionError):
            connection.send(response)

    def _respond_tcp(self, connection: socket.socket, response: bytes) -> None:
        with contextlib.suppress(OSError):
            if connection.recv(512):
                connection.send(response)
                return
        self._selector.unregister(connection)
        connection.close()

    def _respond_udp(self, sock: socket.socket, _port: int, name: str) -> None:
        _, client = sock.recvfrom(512)
        with contextlib.suppress(PermissionError):
            sock.sendto(f"{name} sees {client[0]}".encode(), client)

    def _respond_sctp(self, sock: socket.socket, port: int, name: str) -> None:
        client, source, destination, chunk_type, tag, _ = receive_sctp(sock)
        if (destination, chunk_type) == (port, SCTP_INIT):
            response = sctp_packet((port, source), tag, SCTP_INIT_ACK, f"{name} sees {client}".encode())
            with contextlib.suppress(PermissionError):
                sock.sendto(response, (client, 0))

    # ---- Clients ----

    def exchange(self, flows: Iterable[Flow], keep_open: bool = False) -> None:
        """Sends a request on each flow, and waits for all results."""
        for flow in flows:
            error = None
            try:
                flow.send()
            except (BlockingIOError, PermissionError):  # The output hook drops and rejects with EPERM.
                pass
            except OSError as caught:
                error = caught
            self._waiting[flow] = keep_open
            self._watch(flow.sock, self._on_response, flow)
            if error:
                self._fail(flow, error)
            self._run_until_silent(0)
            if len(self._waiting) >= MAX_WAITING:
                self._expire()
        self._expire()

    def _on_response(self, flow: Flow) -> None:
        try:
            if response := flow.receive():
                self._finish(flow, response)
        except BlockingIOError:
            with contextlib.suppress(BlockingIOError):  # A queued error would keep the socket ready.
                flow.sock.recvmsg(0, 0, socket.MSG_ERRQUEUE)
        except OSError as error:
            self._fail(flow, error)

    def _expire(self) -> None:
        self._run_until_silent(SILENCE_S)
        for flow in list(self._waiting):
            self._finish(flow, "timeout")

    def _fail(self, flow: Flow, error: OSError) -> None:
        self._finish(flow, "refused" if error.errno == errno.ECONNREFUSED else errno.errorcode[error.errno or 0])

    def _finish(self, flow: Flow, result: str) -> None:
        flow.result = result
        self._selector.unregister(flow.sock)
        if not self._waiting.pop(flow):
            flow.close()
