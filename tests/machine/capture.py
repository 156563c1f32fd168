# SPDX-License-Identifier: Apache-2.0
"""capture.py LINK SECRET CIDR... : prints a line for each packet on the link that is WireGuard's or gives a pod away.

"wireguard PORT" is a data message. "clear SOURCE DESTINATION" has an address of the CIDRs, or contains the secret.
"""

import ipaddress
import socket
import sys

ETH_P_ALL = 3
ETHERNET_BYTES = 14
UDP_BYTES = 8
SHELL_PORT = 7  # The test's own commands name the secret.
WIREGUARD_DATA = b"\x04\0\0\0"
# For each EtherType: the offsets of the protocol and of the source, and the lengths of an address and of the header.
LAYOUTS = {b"\x08\x00": (9, 12, 4, 20), b"\x86\xdd": (6, 8, 16, 40)}


def main() -> None:
    link, secret, *cidrs = sys.argv[1:]
    pods = [ipaddress.ip_network(cidr) for cidr in cidrs]
    capture = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    capture.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 24)
    capture.bind((link, ETH_P_ALL))
    print("ready", flush=True)
    while True:
        frame = capture.recv(1 << 17)
        layout = LAYOUTS.get(frame[ETHERNET_BYTES - 2 : ETHERNET_BYTES])
        if not layout:
            continue
        protocol, start, size, header = layout
        packet = frame[ETHERNET_BYTES:]
        ports = [int.from_bytes(packet[at : at + 2], "big") for at in (header, header + 2)]
        if packet[protocol] == socket.IPPROTO_TCP and SHELL_PORT in ports:
            continue
        ends = [ipaddress.ip_address(packet[at : at + size]) for at in (start, start + size)]
        if secret.encode() in packet or any(end in cidr for end in ends for cidr in pods):
            print("clear", *ends, flush=True)
        elif packet[protocol] == socket.IPPROTO_UDP and packet[header + UDP_BYTES :].startswith(WIREGUARD_DATA):
            print("wireguard", ports[1], flush=True)


main()
