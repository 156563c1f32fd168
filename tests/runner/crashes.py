# SPDX-License-Identifier: Apache-2.0
"""Notices when one of oarsman's programs dies by a signal that means a bug.

A test cannot be trusted to notice: the agent restarts a crashed supervisor's container, and systemd restarts a crashed
agent. The kernel's taskstats interface reports the name and exit status of every process on the machine, in all
namespaces, and needs no machine-wide setting. It needs root in the initial user and PID namespaces.
"""

from __future__ import annotations

import contextlib
import dataclasses
import errno
import pathlib
import signal
import socket
import struct
from collections.abc import Iterator

from lineage import RECEIVE_BUFFER_BYTES, SO_RCVBUFFORCE, ForkEvents

PROGRAM_PREFIXES = (b"oarsman", b"kubelet")  # The package oarsman-kubelet starts the agent through a link of that name.
SIGNALS = {signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGABRT, signal.SIGTRAP, signal.SIGSYS}

# These constants are from <linux/netlink.h>, <linux/genetlink.h> and <linux/taskstats.h>.
NETLINK_GENERIC = 16
NLM_F_REQUEST, NLM_F_ACK, NLMSG_ERROR = 1, 4, 2
GENL_ID_CTRL, CTRL_CMD_GETFAMILY, CTRL_ATTR_FAMILY_ID, CTRL_ATTR_FAMILY_NAME = 16, 3, 1, 2
TASKSTATS_CMD_GET, TASKSTATS_CMD_ATTR_REGISTER_CPUMASK = 1, 3
TASKSTATS_TYPE_STATS, TASKSTATS_TYPE_AGGR_PID = 3, 4
AC_EXITCODE, AC_COMM, AC_PID, TS_COMM_LEN = 4, 80, 128, 32
HEADERS = struct.Struct("IHHIIBBH")  # This is a struct nlmsghdr followed by a struct genlmsghdr.


@dataclasses.dataclass(frozen=True)
class Crash:
    name: str  # This is "PROGRAM SIGNAL".
    thread: int


def attributes(data: bytes) -> Iterator[tuple[int, bytes]]:
    while len(data) >= 4:
        length, kind = struct.unpack_from("HH", data)
        yield kind, data[4:length]
        data = data[max(4, (length + 3) & ~3) :]


def crash_in(message: bytes) -> Crash | None:
    """Returns None unless this exit notification is that of a crash."""
    aggregate = dict(attributes(message[HEADERS.size :])).get(TASKSTATS_TYPE_AGGR_PID, b"")
    stats = dict(attributes(aggregate)).get(TASKSTATS_TYPE_STATS)
    if not stats:
        return None
    number = struct.unpack_from("I", stats, AC_EXITCODE)[0] & 0x7F
    program = stats[AC_COMM : AC_COMM + TS_COMM_LEN].split(b"\0")[0]
    if number not in SIGNALS or not program.startswith(PROGRAM_PREFIXES):
        return None
    name = f"{program.decode(errors='replace')} {signal.Signals(number).name}"
    return Crash(name, struct.unpack_from("I", stats, AC_PID)[0])


class Monitor:
    def __init__(self) -> None:
        """Raises OSError if the kernel does not report process exits to this process."""
        self.socket = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_GENERIC)
        try:
            self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, RECEIVE_BUFFER_BYTES)
            response = self._request(GENL_ID_CTRL, CTRL_CMD_GETFAMILY, CTRL_ATTR_FAMILY_NAME, b"TASKSTATS", 0)
            family = struct.unpack_from("H", dict(attributes(response[HEADERS.size :]))[CTRL_ATTR_FAMILY_ID])[0]
            cpus = pathlib.Path("/sys/devices/system/cpu/possible").read_bytes().strip()
            self._request(family, TASKSTATS_CMD_GET, TASKSTATS_CMD_ATTR_REGISTER_CPUMASK, cpus, NLM_F_ACK)
        except OSError:
            self.socket.close()
            raise
        self.socket.setblocking(False)
        self.forks: ForkEvents | None = None
        with contextlib.suppress(OSError):
            self.forks = ForkEvents()

    def _request(self, family: int, command: int, attribute: int, text: bytes, flags: int) -> bytes:
        body = struct.pack("HH", 5 + len(text), attribute) + text + bytes(4 - len(text) % 4)
        self.socket.send(
            HEADERS.pack(HEADERS.size + len(body), family, NLM_F_REQUEST | flags, 1, 0, command, 1, 0) + body
        )
        response = self.socket.recv(65536)
        if struct.unpack_from("IH", response)[1] == NLMSG_ERROR and (code := -struct.unpack_from("i", response, 16)[0]):
            raise OSError(code, f"taskstats: {errno.errorcode[code]}")
        return response

    def drain(self) -> tuple[set[Crash], bool]:
        """Returns the crashes since the last call, and whether every exit was seen."""
        crashes, complete = set(), True
        while True:
            try:
                if crash := crash_in(self.socket.recv(65536)):
                    crashes.add(crash)
            except BlockingIOError:
                return crashes, complete
            except OSError as error:
                if error.errno != errno.ENOBUFS:
                    raise
                complete = False

    def update_lineage(self) -> bool:
        """Returns whether every fork since the last call was seen."""
        return self.forks is not None and self.forks.drain()

    def ancestor_of(self, thread: int) -> int | None:
        """Returns the runner's child from which the thread descends. Such a child is its own ancestor."""
        return self.forks.lineage.ancestors.get(thread) if self.forks else None
