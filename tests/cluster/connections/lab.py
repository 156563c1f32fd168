# SPDX-License-Identifier: Apache-2.0
"""Two nodes and another machine on one link. Each of them, and each pod, responds on all PORTS with all protocols.

The other machine sends everything to n1, and so reaches that node's pods and all addresses of Services there.
"""

import dataclasses
import json
import os
import subprocess

from testkit.cluster import REGISTRY, Node
from testkit.network import NODES, Namespace
from testkit.system import TESTS, HarnessError, read, wait_for
from testkit.traffic import Host, Traffic

OARSMAN = os.environ.get("OARSMAN", TESTS.parent / "build/bin/oarsman")
FAMILIES = (4, 6)
PORTS = (8080, 8081, 9000)
HOST_PORT = 7000
NAMESPACES = ("red", "blue")
MACHINES = {"n1": 1, "n2": 2, "outside": 100}
ROUTER = 254
# Each pod's namespace, node, and the number of its named ports. The first pod of a node has the host port.
PODS = {"a": ("red", "n1", 8080), "b": ("red", "n1", 8081), "c": ("blue", "n1", 8080),
        "d": ("red", "n2", 9000), "e": ("blue", "n2", 8081), "f": ("blue", "n2", 8080)}
HOST_PORT_PODS = {"n1": "a", "n2": "d"}
NAMED_PORTS = {"web": "TCP", "dns": "UDP", "signal": "SCTP"}
# The flags of each node. With "keyless", n1 encrypts but n2 has no key, so the kernel needs no WireGuard.
PATH_FLAGS = {"direct": {}, "tunnel": {node: ["--overlay-mode=always"] for node in ("n1", "n2")},
              "keyless": {"n1": ["--network-encryption=wireguard"]}}
# Rate limits of ICMP errors, redirects and duplicate address detection would make results depend on time.
SYSCTLS = {"ipv4/icmp_ratemask": 0, "ipv6/icmp/ratemask": "", "ipv6/conf/default/accept_dad": 0,
           "ipv4/conf/all/send_redirects": 0, "ipv4/conf/default/send_redirects": 0,
           "ipv4/conf/all/accept_redirects": 0, "ipv4/conf/default/accept_redirects": 0,
           "ipv6/conf/default/accept_redirects": 0}


def link_address(number, family):
    return f"192.168.50.{number}" if family == 4 else f"fd00:50::{number}"


def link_addresses(number):
    return f"{link_address(number, 4)}/24", f"{link_address(number, 6)}/64"


def pod_cidr(node, family):
    return f"10.10{MACHINES[node]}.0.0/16" if family == 4 else f"fd00:10{MACHINES[node]}::/64"


@dataclasses.dataclass
class Diagnosis:
    exit_code: int
    text: str


class Lab:
    def __init__(self, cluster):
        self.cluster, self.api, self.traffic = cluster, cluster.api, Traffic()
        self.nodes = {name: Node(cluster, name) for name in ("n1", "n2")}
        self.machines, self.hosts = {}, {}

    def address(self, name, family):
        return self.hosts[name, family].address

    def _add_host(self, name, namespace, addresses):
        for family, address in zip(FAMILIES, addresses, strict=True):
            self.hosts[name, family] = Host(namespace, address)
            for port in PORTS:
                self.traffic.serve(self.hosts[name, family], port, f"{address} {port}")

    def _add_machines(self):
        router = Namespace(self.cluster.variables["NETNS"])
        router.ip("link add lan up type bridge mcast_snooping 0",
                  *(f"address add {address} dev lan nodad" if ":" in address else f"address add {address} dev lan"
                    for address in link_addresses(ROUTER)))
        self.cluster.cleanup.callback(router.ip, "link delete lan")
        for name, number in MACHINES.items():
            machine = self.machines[name] = Namespace.create(self.cluster, name)
            machine.set_sysctls(SYSCTLS)
            router.attach(machine, "lan", f"to-{name}", *link_addresses(number))
            gateway = MACHINES["n1"] if name == "outside" else ROUTER
            machine.ip(*(f"route add default via {link_address(gateway, family)}" for family in FAMILIES))
            self._add_host(name, machine, [link_address(number, family) for family in FAMILIES])

    def _start_node(self, name, flags):
        cidrs = [pod_cidr(name, family) for family in FAMILIES]
        self.api.call("POST", NODES, {"metadata": {"name": name}, "spec": {"podCIDR": cidrs[0], "podCIDRs": cidrs}})
        with self.machines[name].entered():
            self.cluster.start_registry("pause", name=f"registry-{name}")
        addresses = ",".join(self.address(name, family) for family in FAMILIES)
        self.nodes[name].start("--network-services=builtin", "--log-policy-drops", f"--node-ip={addresses}", *flags,
                               NODE_NETNS=self.machines[name].path)

    def _create_pod(self, name, namespace, node, number):
        ports = [{"name": port, "protocol": protocol, "containerPort": number}
                 for port, protocol in NAMED_PORTS.items()]
        if HOST_PORT_PODS[node] == name:
            ports = [{**port, "hostPort": HOST_PORT} for port in ports]
        pod = {"metadata": {"name": name}, "spec": {
            "nodeName": node, "tolerations": [{"operator": "Exists"}], "automountServiceAccountToken": False,
            "containers": [{"name": "c", "image": f"{REGISTRY}/pause:1", "ports": ports,
                            "env": [{"name": "POD", "value": name}]}]}}
        self.api.call("POST", f"/api/v1/namespaces/{namespace}/serviceaccounts", {"metadata": {"name": "default"}},
                      accept=[409])
        self.api.call("POST", f"/api/v1/namespaces/{namespace}/pods", pod)

    def _adopt_pod(self, name, namespace, node):
        def running():
            status = self.api.call("GET", f"/api/v1/namespaces/{namespace}/pods/{name}")["status"]
            return status["phase"] == "Running" and [each["ip"] for each in status["podIPs"]]

        addresses = wait_for(running, f"pod {name}")
        pid = next(pid for pid in self.nodes[node].processes()
                   if f"POD={name}" in read(f"/proc/{pid}/environ").split("\0"))
        netns = Namespace(f"/proc/self/fd/{os.open(f'/proc/{pid}/ns/net', os.O_RDONLY)}")
        netns.set_sysctls(SYSCTLS)
        self._add_host(name, netns, addresses)

    def start(self, path):
        pods = {**PODS, "marker": ("default", "n1", PORTS[0])}
        manifests = TESTS.parent / "manifests/cluster"
        self._add_machines()
        self.cluster.tool("kubectl", "create", "--validate=false", "-f", manifests / "services.yaml",
                          "-f", manifests / "network-policies.yaml")
        for namespace in NAMESPACES:
            self.api.call("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
        for name in self.nodes:
            self._start_node(name, PATH_FLAGS[path].get(name, []))
        for name, place in pods.items():
            self._create_pod(name, *place)
        for name, (namespace, node, _) in pods.items():
            self._adopt_pod(name, namespace, node)
        state = "encryption lets nothing pass" if path == "keyless" else "its last test has passed"
        for node, pod in ("n1", "d"), ("n2", "a"):
            self.wait_for_path(node, pod, state)

    def wait_for_path(self, node, pod, state):
        for family in FAMILIES:
            address = self.address(pod, family)
            wait_for(lambda address=address: state in self.diagnose(node, "node", address).text,
                     f'the state "{state}" of the path from {node} to {address}', 90)

    # ---- Requests ----

    def merge(self, path, patch):
        status, response = self.api.request("PATCH", path, json.dumps(patch),
                                            {"Content-Type": "application/merge-patch+json"})
        if status != 200:
            raise HarnessError(f"PATCH {path}: HTTP {status}: {response[:400]!r}")

    def set_policies(self, namespace, specs):
        path = f"/apis/networking.k8s.io/v1/namespaces/{namespace}/networkpolicies"
        self.api.call("DELETE", path)
        for name, spec in specs.items():
            self.api.call("POST", path, {"metadata": {"name": name}, "spec": spec})

    def run_directory(self, node):
        return self.nodes[node].path(self.nodes[node].run_directory)

    def diagnose(self, node, *arguments):
        command = [OARSMAN, "diagnose", "connection", "--run-dir", self.run_directory(node), *arguments]
        result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        return Diagnosis(result.returncode, result.stdout)
