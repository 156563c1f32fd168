# SPDX-License-Identifier: Apache-2.0
"""Serves DNS on the loopback address. Every name has the address 127.0.0.1, and no other record."""

import socket
import struct

QUERY_FOR_IPV4 = struct.pack("!HH", 1, 1)
RECORD = b"\xc0\x0c" + QUERY_FOR_IPV4 + struct.pack("!IH", 0, 4) + socket.inet_aton("127.0.0.1")

with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
    server.bind(("127.0.0.1", 53))
    while True:
        query, client = server.recvfrom(512)
        records = int(query.endswith(QUERY_FOR_IPV4))
        server.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, records, 0, 0) + query[12:] + RECORD * records, client)
