# SPDX-License-Identifier: Apache-2.0
"""Network namespaces beside a test cluster, and programs such as kube-proxy that run in them."""

import contextlib
import os
import pathlib
import socket
import subprocess
from collections.abc import Iterator

from .cluster import Cluster, enter_network
from .system import Argument, HarnessError, read, run

API_ADDRESS = "10.77.0.254"
API_PORT = 6443
SERVICES = "/api/v1/namespaces/default/services"
SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
NODES = "/api/v1/nodes"


class Namespace:
    def __init__(self, path: str) -> None:
        self.path = path

    @classmethod
    def create(cls, cluster: Cluster, name: str) -> "Namespace":
        """Creates a namespace that is removed with the cluster."""
        namespace = cls(f"{cluster.variables['NETNS']}-{name}")
        run("ip", "netns", "add", os.path.basename(namespace.path))
        cluster.cleanup.callback(run, "ip", "netns", "delete", os.path.basename(namespace.path))
        namespace.ip("link set lo up")
        return namespace

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        with open("/proc/thread-self/ns/net", "rb", 0) as outside, open(self.path, "rb", 0) as inside:
            enter_network(inside)
            try:
                yield
            finally:
                enter_network(outside)

    def run(self, *command: Argument, stdin: str = "") -> str:
        with self.entered():
            return run(*command, stdin=stdin)

    def ip(self, *commands: str) -> None:
        self.run("ip", "-batch", "-", stdin="\n".join(commands))

    def set_sysctls(self, settings: dict[str, object]) -> None:
        """The names are relative to /proc/sys/net."""
        with self.entered():
            for name, value in settings.items():
                pathlib.Path("/proc/sys/net", name).write_text(f"{value}\n")

    def open_socket(self, address: str, kind: int, protocol: int = 0) -> socket.socket:
        """Returns a socket of the address's family."""
        with self.entered():
            return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind, protocol)

    def attach(self, other: "Namespace", bridge: str, port: str, *addresses: str) -> None:
        """Connects the interface eth0 of another namespace to a bridge in this one."""
        self.ip(f"link add {port} master {bridge} up type veth peer name eth0 netns {other.path}")
        other.ip("link set eth0 up", *(f"address add {address} dev eth0" for address in addresses))


class Daemon:
    """A program in a namespace. It is killed when the cluster is removed."""

    def __init__(self, cluster: Cluster, namespace: Namespace, command: list[Argument], **environment: str) -> None:
        self.namespace, self.command, self.environment = namespace, command, environment
        self.log = cluster.directory / f"{os.path.basename(command[0])}.log"
        self._process: subprocess.Popen[bytes] | None = None
        cluster.cleanup.callback(self.kill)

    def start(self) -> None:
        with self.namespace.entered(), open(self.log, "ab") as log:
            self._process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                             env={**os.environ, **self.environment})

    def pid(self) -> int:
        if not self._process or self._process.poll() is not None:
            raise HarnessError(f"{self.log.stem} does not run. Its log ends with: {read(self.log)[-1000:]}")
        return self._process.pid

    def kill(self) -> None:
        if self._process:
            self._process.kill()
            self._process.wait()


def kube_proxy(cluster: Cluster, namespace: Namespace, addons: pathlib.Path, node: str, *flags: str) -> Daemon:
    """Returns kube-proxy in nftables mode. It does not change the size of the machine's conntrack table."""
    return Daemon(cluster, namespace, [
        addons / "kube-proxy", f"--kubeconfig={cluster.directory}/node-{node}.kubeconfig", "--proxy-mode=nftables",
        f"--hostname-override={node}", "--conntrack-max-per-core=0", *flags])
