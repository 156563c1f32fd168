# SPDX-License-Identifier: Apache-2.0
"""What the tests and the benchmark of sleeping pods share."""

import contextlib
import os
import re
import socket
import sys
from collections.abc import Iterator
from typing import NamedTuple

from .api import PODS, Object
from .cluster import REGISTRY, Node, start_cluster
from .system import TESTS, HarnessError, exit_on_signals, read, require_root, wait_for

ON_MACHINE = bool(os.environ.get("NODE_MACHINE"))
COUNTER_PORT = 7
TIMEOUT_S = 60


class Count(NamedTuple):
    """A response of tests/support/counter.c."""

    requests: int
    freezes: int
    major_faults: int


def connect(address: str, kind: socket.SocketKind = socket.SOCK_STREAM, port: int = COUNTER_PORT) -> socket.socket:
    connection = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
    connection.settimeout(TIMEOUT_S)
    connection.connect((address, port))
    return connection


def count(connection: socket.socket) -> Count:
    connection.send(b"n")
    if not (response := connection.recv(64)):
        raise HarnessError("the server has closed the connection")
    return Count(*map(int, response.split()))


def restart_with_swap(kind: str = "zram") -> None:
    """Runs this program again under tests/support/with-swap, unless it does already."""
    require_root()
    if not ON_MACHINE and "SWAP_AREA" not in os.environ:
        os.execv(TESTS / "support/with-swap", ["with-swap", kind, sys.executable, "-B", *sys.argv])
    exit_on_signals()


class SleepNode(Node):
    def create_pod(self, name: str, sleep_after: str = "", image: str = "counter", **container: object) -> None:
        """The pod is also frozen while it has connections."""
        annotations = {"oarsman.dev/sleep-after": sleep_after, "oarsman.dev/sleep-freeze": "always"}
        self.cluster.api.call("POST", PODS, {
            "metadata": {"name": name, "annotations": annotations if sleep_after else {}},
            "spec": {"nodeName": self.name, "tolerations": [{"operator": "Exists"}],
                     "containers": [{"name": "c", "image": f"{REGISTRY}/{image}:1", **container}]}})

    def status(self, name: str) -> Object:
        return dict(self.cluster.api.call("GET", f"{PODS}/{name}")["status"])

    def await_ready(self, name: str, pause_s: float = 0.2) -> list[str]:
        """Returns the pod's addresses."""
        def addresses() -> list[str]:
            status = self.status(name)
            is_ready = any((c["type"], c["status"]) == ("Ready", "True") for c in status.get("conditions", []))
            return [each["ip"] for each in status["podIPs"]] if is_ready else []

        return wait_for(addresses, f"pod {name}", 600, pause_s)

    def delete_pods(self, query: str = "") -> None:
        self.cluster.api.call("DELETE", f"{PODS}?{query}")
        wait_for(lambda: not self.cluster.api.call("GET", f"{PODS}?limit=1")["items"], "the pods' removal", 300, 0.3)

    def metric(self, name: str) -> int:
        """Returns the sum of the samples that start with this name."""
        page = wait_for(lambda: self.kubelet_api.try_page("/metrics"), "the agent's API", TIMEOUT_S, 0.2).decode()
        return sum(map(int, re.findall(rf"^{re.escape(name)}\S* (\d+)", page, re.MULTILINE)))

    def await_sleeping(self, pods: int) -> None:
        wait_for(lambda: self.metric("oarsman_sleeping_pods") == pods, f"{pods} sleeping pods", TIMEOUT_S + pods, 0.2)

    def await_frozen(self, pods: int) -> None:
        wait_for(lambda: self.metric("oarsman_pod_frozen") == pods, f"{pods} frozen pods", TIMEOUT_S + pods, 0.2)

    def pids(self, name: str) -> list[str]:
        return re.findall(rf"^(\d+) {name}$", self.tool("processes"), re.MULTILINE)

    def shell(self, script: str) -> str:
        return self.tool("exec", "bash", "-ec", script)


@contextlib.contextmanager
def counter_node() -> Iterator[SleepNode]:
    """Starts a cluster whose node lets pods sleep. On the built-in bridge of this machine, they also get IPv6."""
    is_dual = not ON_MACHINE and os.environ.get("OARSMAN_NETWORK") != "cni"
    with start_cluster("n1", **({"IP_FAMILIES": "IPv4,IPv6"} if is_dual else {})) as cluster:
        cluster.start_registry("counter")
        for part in ("scheduler", "controllers"):
            cluster.tool("stop", part)
        node = SleepNode(cluster, "n1")
        node.start("--pod-sleep=true")
        if ON_MACHINE:  # The swap ends with the machine.
            node.shell("busybox modprobe zram || :; echo 256M >/sys/block/zram0/disksize; mkswap -q /dev/zram0; "
                       "swapon /dev/zram0")
        try:
            yield node
        except Exception:
            print(*read(node.directory / "agent.log").splitlines()[-20:], sep="\n", file=sys.stderr)
            raise
