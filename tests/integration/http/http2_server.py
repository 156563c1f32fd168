#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An HTTP/2 server for test_http: prints its port, then answers until its standard input ends.

Its argument is the directory with the certificates of server.py. The body of a request is a command:
  mute        no response
  stream      the number of the request's stream
  connection  the number of the request's connection
  unended     a response that never ends
  N N ...     DATA frames of these sizes, in several TLS records that arrive together
  N N ... end the same, but the last of them ends the stream, as with Go's server
  goaway ...  a GOAWAY frame, and then the response to the rest of the command
A request without a body gets an empty response.
"""
import itertools
import socket
import ssl
import struct
import sys
import threading

DATA, HEADERS, SETTINGS, GOAWAY = 0, 1, 4, 7
END_STREAM, ACK, END_HEADERS = 1, 1, 4
PREFACE_BYTES, STATUS_200 = 24, b"\x88"


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


def response(command, stream, connection_number):
    head = frame(HEADERS, END_HEADERS, stream, STATUS_200)
    if command == b"unended":
        return head + frame(DATA, 0, stream, b"x")
    if command.startswith(b"goaway "):
        goaway = frame(GOAWAY, 0, 0, struct.pack(">II", stream, 0))
        return goaway + response(command.removeprefix(b"goaway "), stream, connection_number)
    if command == b"stream":
        parts = [b"%d" % stream]
    elif command == b"connection":
        parts = [b"%d" % connection_number]
    else:
        parts = [b"x" * int(size) for size in command.removesuffix(b" end").split()]
    last = parts.pop() if command.endswith(b" end") else b""
    return head + b"".join(frame(DATA, 0, stream, part) for part in parts) + frame(DATA, END_STREAM, stream, last)


def serve(connection, number):
    connection = context.wrap_socket(connection, server_side=True)
    reader = connection.makefile("rb")
    reader.read(PREFACE_BYTES)
    connection.sendall(frame(SETTINGS, 0, 0) + frame(SETTINGS, ACK, 0))
    while head := reader.read(9):
        word, flags, stream = struct.unpack(">IBI", head)
        command = reader.read(word >> 8)
        if word & 0xff == HEADERS and flags & END_STREAM:
            connection.sendall(frame(HEADERS, END_HEADERS | END_STREAM, stream, STATUS_200))
        if word & 0xff != DATA or command in (b"", b"mute"):
            continue
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
        connection.sendall(response(command, stream, number))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)


def accept(listener):
    for number in itertools.count():
        threading.Thread(target=serve, args=(listener.accept()[0], number), daemon=True).start()


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[1] + "/server.crt", sys.argv[1] + "/server.key")
context.set_alpn_protocols(["h2"])
server = socket.create_server(("127.0.0.1", 0))
threading.Thread(target=accept, args=(server,), daemon=True).start()
print(server.getsockname()[1], flush=True)
sys.stdin.read()
