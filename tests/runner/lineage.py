# SPDX-License-Identifier: Apache-2.0
"""Knows from which test each process on the machine descends.

A process's parent does not tell: supervisors and clusters detach themselves, and leave their test's process group and
cgroup. The kernel's process events report every fork instead. They need root in the initial namespaces.
"""

from __future__ import annotations

import errno
import os
import socket
import struct

# These constants are from <linux/netlink.h>, <linux/connector.h> and <linux/cn_proc.h>.
NETLINK_CONNECTOR, NLMSG_DONE, SO_RCVBUFFORCE = 11, 3, 33
CN_IDX_PROC, CN_VAL_PROC, PROC_CN_MCAST_LISTEN, PROC_EVENT_FORK = 1, 1, 1, 1
SUBSCRIPTION = struct.Struct("IHHII IIIIHH I")  # A struct nlmsghdr, a struct cn_msg, and the operation.
FORK_EVENT = struct.Struct("=36x I 16x III")  # The kind of event, the parent process, the new thread and its process.
RECEIVE_BUFFER_BYTES = 64 << 20


class Lineage:
    """Maps each thread that descends from the runner to its ancestor among the runner's children. This is pure."""

    def __init__(self, runner: int) -> None:
        self.runner = runner
        self.ancestors: dict[int, int] = {}

    def add_fork(self, parent: int, thread: int, process: int) -> None:
        if thread != process:  # The parent of a new thread is that of its process, which may be init by now.
            ancestor = self.ancestors.get(process)
        elif parent == self.runner:
            ancestor = thread
        else:
            ancestor = self.ancestors.get(parent)
        if ancestor is None:
            self.ancestors.pop(thread, None)  # The kernel reuses the numbers.
        else:
            self.ancestors[thread] = ancestor


class ForkEvents:
    def __init__(self) -> None:
        """Raises OSError if the kernel does not report forks to this process."""
        self.lineage = Lineage(os.getpid())
        self.socket = socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_CONNECTOR)
        try:
            self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, RECEIVE_BUFFER_BYTES)
            self.socket.bind((0, CN_IDX_PROC))
            self.socket.send(SUBSCRIPTION.pack(SUBSCRIPTION.size, NLMSG_DONE, 0, 0, 0,
                                               CN_IDX_PROC, CN_VAL_PROC, 0, 0, 4, 0, PROC_CN_MCAST_LISTEN))
        except OSError:
            self.socket.close()
            raise
        self.socket.setblocking(False)

    def drain(self) -> bool:
        """Adds the forks since the last call to the lineage, and returns whether none was lost."""
        complete = True
        while True:
            try:
                kind, parent, thread, process = FORK_EVENT.unpack_from(self.socket.recv(256))
                if kind == PROC_EVENT_FORK:
                    self.lineage.add_fork(parent, thread, process)
            except BlockingIOError:
                return complete
            except OSError as error:
                if error.errno != errno.ENOBUFS:
                    raise
                complete = False
