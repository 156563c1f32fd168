# SPDX-License-Identifier: Apache-2.0
"""Approves the nodes' certificate requests, and counts the renewals that took effect."""

import contextlib
import ctypes
import os
import socket
import ssl
import time

from testkit.api import NETWORK_ERRORS

REQUESTS = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
SYS_PIDFD_GETFD = 438


def start_approver(testbed):
    def on_event(kind, request):
        if kind != "DELETED" and not request.get("status", {}).get("conditions"):
            request["status"] = {"conditions": [{"type": "Approved", "status": "True", "reason": "Soak"}]}
            testbed.api.call("PUT", f"{REQUESTS}/{request['metadata']['name']}/approval", request, accept=[404, 409])

    def on_list(requests):
        for request in requests:
            on_event("ADDED", request)

    testbed.journal.spawn("the approver of certificates", testbed.api.watch, REQUESTS, on_list, on_event)


def client_expiry(node):
    """Returns when the node's client certificate expires. The agent stores it as soon as it has been signed."""
    stored = node.path(node.directory / "root/pki/kubelet-client-current.pem").lstat().st_mtime
    return stored + node.testbed.certificate_lifetime_s


def serving_expiry(node):
    """Returns when the certificate expires that the kubelet API presents."""
    with contextlib.closing(node.kubelet_api.connect()) as connection:
        connection.connect()
        return ssl.cert_time_to_seconds(connection.sock.getpeercert()["notAfter"])


def wait_for_margin(nodes):
    """Delays a fault that could keep a client certificate from being renewed in time."""
    testbed = nodes[0].testbed
    margin_s = min(testbed.certificate_lifetime_s * 0.45, 180)
    deadline = time.time() + testbed.certificate_lifetime_s
    while any(client_expiry(node) - time.time() < margin_s for node in nodes) and time.time() < deadline:
        testbed.journal.pause(1)


def end_api_connections(node):
    """Makes the agent reconnect. Each of its watches would keep an older certificate in use for up to ten minutes."""
    pid, libc = node.agent_pid(), ctypes.CDLL(None)
    with open(os.pidfd_open(pid), "rb", buffering=0) as process:
        for number in os.listdir(f"/proc/{pid}/fd"):
            with contextlib.suppress(OSError):  # The descriptor was closed meanwhile, or is not connected.
                if os.getxattr(f"/proc/{pid}/fd/{number}", "system.sockprotoname") != b"TCP\0":
                    continue
                if (copy := libc.syscall(SYS_PIDFD_GETFD, process.fileno(), int(number), 0)) < 0:
                    continue
                with socket.socket(fileno=copy) as connection:
                    if connection.getpeername()[1] == node.testbed.api.port:
                        connection.shutdown(socket.SHUT_RDWR)


class Renewals:
    """A renewal counts once the old certificate has expired and the node still works."""

    def __init__(self, node):
        self.node = node
        self.names = {use: f"{use} certificate renewal on {node.name}" for use in ("client", "serving")}
        self._expiries = {use: set() for use in self.names}

    def observe(self):
        with contextlib.suppress(*NETWORK_ERRORS):
            self._expiries["client"].add(client_expiry(self.node))
            self._expiries["serving"].add(serving_expiry(self.node))

    def confirm(self):
        """Call this when the node has just reported a status and served a request."""
        journal = self.node.testbed.journal
        for use, expiries in self._expiries.items():
            expired = {expiry for expiry in expiries if expiry < time.time() - 5}
            expiries -= expired
            journal.count(journal.completed, self.names[use], len(expired))
