# SPDX-License-Identifier: Apache-2.0
"""The stand-in for k3s's tunnel server. It is the API server's only way to the nodes.

As in RKE2 it has a port of its own, so its restart does not disturb the agents' watches.
"""

import json
import os
import pathlib
import re
import tempfile

from journal import Violation
from testkit.cluster import build
from testkit.network import API_ADDRESS, Daemon, Namespace

PORT = 9345
URL = f"https://{API_ADDRESS}:{PORT}/v1-k3s/connect"


def prepare(cleanup):
    """Call this before the API server starts. Returns the first part of the server's command."""
    directory = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="oarsman-soak.")))
    connection = {"proxyProtocol": "HTTPConnect", "transport": {"uds": {"udsName": f"{directory}/egress.sock"}}}
    (directory / "egress.json").write_text(json.dumps({
        "apiVersion": "apiserver.k8s.io/v1beta1", "kind": "EgressSelectorConfiguration",
        "egressSelections": [{"name": "cluster", "connection": connection}]}))
    os.environ["APISERVER_FLAGS"] = f"--egress-selector-config-file={directory}/egress.json"
    return [build("--k3s") / "supervisor", "-listen", f"{API_ADDRESS}:{PORT}", "-egress", directory / "egress.sock"]


def start_server(cluster, command):
    pki = cluster.directory / "pki"
    for name in ("ca.crt", "ca.key"):
        (pki / f"client-{name}").symlink_to(name)
    server = Daemon(cluster, Namespace(cluster.variables["NETNS"]), [*command, "-pki", pki])
    server.start()
    return server


def bytes_carried(node):
    """Returns how much the agent has received and sent through its tunnel, as the kernel counts it."""
    for line in node.sockets("--tcp", "--info", f"dport = {PORT}"):
        counters = dict(re.findall(r"bytes_(\w+):(\d+)", line))
        return int(counters.get("received", 0)), int(counters.get("sent", 0))
    raise Violation("the agent has no tunnel")
