# SPDX-License-Identifier: Apache-2.0
"""A machine for oarsman and one for the programs that it replaces. The control plane responds for all remote pods."""

import contextlib
import json
import pathlib
import select
import socket
import struct
from collections.abc import Iterator

from objects import PORT, REMOTE_PODS, TARGET_PORT, cluster_ip
from testkit.cluster import Cluster, Node, start_cluster
from testkit.network import API_ADDRESS, NODES, Daemon, Namespace, kube_proxy
from testkit.system import TESTS, HarnessError, read, wait_for

NETLINK_NETFILTER = 12
NFT_MSG_GETGEN = struct.pack("IHHIII", 20, 10 << 8 | 16, 1, 0, 0, 0)


class Machine(Node):
    def __init__(self, cluster: Cluster, number: int, kind: str, backend: socket.socket) -> None:
        super().__init__(cluster, f"n{number}", kind)
        self.backend, self.address = backend, f"10.77.0.{100 + number}"
        self.namespace = Namespace.create(cluster, self.name)
        cidr, control_plane = f"10.{100 + number}.0.0/16", Namespace(cluster.variables["NETNS"])
        control_plane.attach(self.namespace, "node0", self.name, f"{self.address}/24")
        control_plane.ip(f"route add {cidr} via {self.address}")
        self.namespace.ip(f"route add default via {API_ADDRESS}")
        metadata = {"name": self.name, "annotations": {"node.alpha.kubernetes.io/ttl": "0"}}  # flannel needs one.
        cluster.api.call("POST", NODES, {"metadata": metadata, "spec": {"podCIDR": cidr},
                                         "status": {"addresses": [{"type": "InternalIP", "address": self.address}]}})
        with self.namespace.entered():
            self._netfilter = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
        cluster.cleanup.enter_context(self._netfilter)

    def tool(self, command: str, *arguments: str | pathlib.Path, **environment: str) -> str:
        return super().tool(command, *arguments, NODE_NETNS=self.namespace.path, **environment)

    def start_registry(self) -> None:
        with self.namespace.entered():
            self.cluster.start_registry("pause", "busybox", name=f"registry-{self.name}")

    def rules_generation(self) -> bytes:
        """Each nftables transaction changes this value."""
        self._netfilter.send(NFT_MSG_GETGEN)
        return self._netfilter.recv(256)[24:28]

    def call_service(self, service: int) -> str | None:
        """Returns the address of the endpoint that accepts a connection."""
        with self.namespace.open_socket(cluster_ip(service), socket.SOCK_STREAM) as client:
            client.setblocking(False)
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.connect_ex((cluster_ip(service), PORT))
            if not select.select([self.backend], [], [], 0.01)[0]:
                return None
        with self.backend.accept()[0] as connection:
            return str(connection.getsockname()[0])

    def routes_to_remote_pods(self) -> int:
        return len(self.namespace.run("ip", "route", "show", "root", REMOTE_PODS).splitlines())


class Machines:
    def __init__(self, cluster: Cluster, programs: dict[str, pathlib.Path]) -> None:
        self.cluster, self.api, self.programs = cluster, cluster.api, programs
        Namespace(cluster.variables["NETNS"]).ip(f"route add local {REMOTE_PODS} dev lo")
        backend = cluster.cleanup.enter_context(socket.create_server(("", TARGET_PORT)))
        self.ours, self.theirs = Machine(cluster, 1, "oarsman", backend), Machine(cluster, 2, "kubelet", backend)
        self.ours.create("--network-services=builtin")

    def start_agent(self) -> int:
        self.ours.tool("again")
        if not (pid := self.ours.agent_pid()):
            raise HarnessError("the agent does not run")
        return pid

    def start_kube_proxy(self) -> Daemon:
        daemon = kube_proxy(self.cluster, self.theirs.namespace, self.programs["--addons"], self.theirs.name,
                            "--cluster-cidr=10.100.0.0/14")
        daemon.start()
        return daemon

    def start_flannel(self) -> Daemon:
        directory = self.cluster.directory
        (directory / "flannel.json").write_text(json.dumps({"Network": "10.0.0.0/8", "Backend": {"Type": "vxlan"}}))
        daemon = Daemon(self.cluster, self.theirs.namespace, [
            self.programs["--flannel"] / "flanneld", "-kubeconfig-file", directory / "node-n2.kubeconfig", "-iface",
            "eth0", "-subnet-file", directory / "flannel.env", "-net-config-path", directory / "flannel.json",
        ], NODE_NAME=self.theirs.name)
        daemon.start()
        wait_for(lambda: daemon.pid() and (directory / "flannel.env").exists(), "flannel's subnet", 600)
        return daemon


@contextlib.contextmanager
def machines(programs: dict[str, pathlib.Path], agent_log: pathlib.Path) -> Iterator[Machines]:
    with start_cluster("n1", "n2", CLUSTER_POOL="") as cluster:
        for part in "scheduler", "controllers":
            cluster.tool("kill", part)
        cluster.tool("kubectl", "create", "--validate=false", *(
            f"--filename={TESTS.parent}/manifests/cluster/{name}.yaml" for name in ("services", "network-policies")))
        both = Machines(cluster, programs)
        cluster.cleanup.callback(lambda: agent_log.write_text(read(both.ours.directory / "agent.log")))
        yield both
