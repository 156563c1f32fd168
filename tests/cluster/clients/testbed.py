# SPDX-License-Identifier: Apache-2.0
"""Two nodes on one link, and another machine that is behind a slow link."""

import contextlib
import pathlib
from collections.abc import Iterator

import programs
from mkimage import Image
from testkit.cluster import Cluster, Node, build, start_cluster
from testkit.network import NODES, Namespace, kube_proxy
from testkit.system import TESTS, read

KINDS = {"builtin": "oarsman with its built-in network", "kube-proxy": "oarsman with CNI plugins and kube-proxy",
         "kubelet": "the kubelet with containerd, CNI plugins and kube-proxy"}
NODE_NUMBERS = {"n1": 1, "n2": 2}
OUTSIDE, ROUTER = 100, 254
SLOW_LINK = "20mbit"


def link_address(number: int) -> str:
    return f"192.168.50.{number}"


def pod_cidr(number: int) -> str:
    return f"10.{100 + number}.0.0/16"


class Testbed:
    def __init__(self, cluster: Cluster, kind: str) -> None:
        self.cluster, self.api, self.kind = cluster, cluster.api, kind
        self.router = Namespace(cluster.variables["NETNS"])
        self.router.ip("link add lan up type bridge", f"address add {link_address(ROUTER)}/24 dev lan")
        cluster.cleanup.callback(self.router.ip, "link delete lan")
        self.machines = {name: self._add_machine(name, number) for name, number in NODE_NUMBERS.items()}
        self.outside = self._add_machine("outside", OUTSIDE)
        self.router.run("tc", "qdisc", "add", "dev", "to-outside", "root", "tbf", "rate", SLOW_LINK, "burst", "32k",
                        "latency", "200ms")
        self.shared = cluster.directory / "shared"  # Pods mount it, and count their probes there.
        self.shared.mkdir()
        self.shared.chmod(0o777)

    def _add_machine(self, name: str, number: int) -> Namespace:
        machine = Namespace.create(self.cluster, name)
        self.router.attach(machine, "lan", f"to-{name}", f"{link_address(number)}/24")
        machine.ip(f"route add default via {link_address(ROUTER)}")
        if self.kind != "builtin":
            machine.set_sysctls({"ipv4/ip_forward": 1})
            machine.ip(*(f"route add {pod_cidr(other)} via {link_address(other)}"
                         for other in NODE_NUMBERS.values() if other != number))
        return machine

    def start_node(self, name: str, images: dict[str, Image], addons: pathlib.Path | None, out: pathlib.Path) -> None:
        machine, number = self.machines[name], NODE_NUMBERS[name]
        self.api.call("POST", NODES, {"metadata": {"name": name}, "spec": {"podCIDR": pod_cidr(number)}})
        with machine.entered():
            self.cluster.start_registry("pause", "busybox", name=f"registry-{name}")
            for image_name, image in images.items():
                programs.push_image(image_name, image)

        node = Node(self.cluster, name, "kubelet" if self.kind == "kubelet" else "oarsman")
        flags = [f"--node-ip={link_address(number)}"]
        if self.kind == "builtin":
            flags.append("--network-services=builtin")
        node.start(*flags, NODE_NETNS=machine.path, OARSMAN_NETWORK="bridge" if self.kind == "builtin" else "cni")
        log = node.directory / ("kubelet.log" if self.kind == "kubelet" else "agent.log")
        self.cluster.cleanup.callback(lambda: (out / f"{self.kind}-{name}.log").write_text(read(log)))
        if addons:
            kube_proxy(self.cluster, machine, addons, name, "--cluster-cidr=10.100.0.0/14").start()


@contextlib.contextmanager
def start_testbed(kind: str, images: dict[str, Image], out: pathlib.Path) -> Iterator[Testbed]:
    """The nodes' logs are copied to `out` at the end."""
    addons = None if kind == "builtin" else build("--addons")  # The cluster's network has no access to Go modules.
    if kind == "kubelet":
        build("--bench")
    with start_cluster(*NODE_NUMBERS) as cluster:
        cluster.tool("kubectl", "create", "--validate=false",
                     f"--filename={TESTS.parent}/manifests/cluster/services.yaml")
        testbed = Testbed(cluster, kind)
        for name in NODE_NUMBERS:
            testbed.start_node(name, images, addons, out)
        yield testbed
