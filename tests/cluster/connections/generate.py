# SPDX-License-Identifier: Apache-2.0
"""Generates labels, NetworkPolicies, Services and flows for the lab."""

import dataclasses
import ipaddress

from lab import FAMILIES, HOST_PORT, MACHINES, NAMED_PORTS, NAMESPACES, PODS, PORTS, link_address, pod_cidr
from testkit.system import wait_for
from testkit.traffic import PROTOCOLS

LABELS = {"app": ("web", "db", "job"), "tier": ("front", "back")}
TEAMS = {"team": ("shop", "bank")}
SERVICE_PORT, OTHER_PORT = 80, 81
STATES = [{"ready": True}] * 6 + [{"ready": False}, {"ready": False, "serving": True, "terminating": True}]
SERVICE_KINDS = ("cluster",) * 4 + ("nodeport", "nodeport", "external", "balancer", "balancer")


def public_address(number, family):
    return f"198.51.100.{number}" if family == 4 else f"2001:db8::{number}"


def node_of(host):
    return PODS[host][1] if host in PODS else host


def with_port(host, port, protocol):
    return f"[{host}]:{port}/{protocol.lower()}" if ":" in host else f"{host}:{port}/{protocol.lower()}"


class Service:
    """A load balancer with each kind of address in both families, and a port for each protocol."""

    def __init__(self, lab, namespace, name, number):
        self.lab, self.namespace, self.name, self.node_port = lab, namespace, name, 30000 + number
        self.path = f"/api/v1/namespaces/{namespace}/services/{name}"
        self.slices = f"/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices"
        self.addresses = {kind: [public_address(first + number, family) for family in FAMILIES]
                          for kind, first in (("external", 0), ("balancer", 100))}
        self.addresses["cluster"] = lab.api.call("POST", self.path.rpartition("/")[0], {
            "metadata": {"name": name},
            "spec": {"type": "LoadBalancer", "ipFamilyPolicy": "RequireDualStack", "ports": self.ports(SERVICE_PORT),
                     "externalIPs": self.addresses["external"]}})["spec"]["clusterIPs"]
        ingress = [{"ip": address} for address in self.addresses["balancer"]]
        lab.merge(f"{self.path}/status", {"status": {"loadBalancer": {"ingress": ingress}}})
        for family in FAMILIES:
            lab.api.call("POST", self.slices, {
                "metadata": {"name": f"{name}-{family}", "labels": {"kubernetes.io/service-name": name}},
                "addressType": f"IPv{family}", "endpoints": []})

    def ports(self, number):
        return [{"name": protocol.lower(), "protocol": protocol, "port": number, "nodePort": self.node_port}
                for protocol in PROTOCOLS]

    def update(self, **spec):
        self.lab.merge(self.path, {"spec": spec})

    def set_endpoints(self, backends, port):
        """`backends` has the further fields of each host's endpoint."""
        ports = [{"name": protocol.lower(), "protocol": protocol, "port": port} for protocol in PROTOCOLS]
        for family in FAMILIES:
            endpoints = [{"addresses": [self.lab.address(host, family)], "nodeName": node_of(host), **fields}
                         for host, fields in backends.items()]
            self.lab.merge(f"{self.slices}/{self.name}-{family}", {"ports": ports, "endpoints": endpoints})


@dataclasses.dataclass
class Case:
    client: str
    family: int
    protocol: str
    kind: str
    address: str
    port: int
    operands: dict[str, tuple[str, str]]  # FROM and TO for each node that is asked
    first_node: str | None = None  # where it starts, or enters the cluster
    must_know: str | None = None  # the node whose verdict may not be "unknown"


class Generator:
    def __init__(self, lab, random):
        self.lab, self.random, self.round = lab, random, 0
        self.services = [Service(lab, NAMESPACES[number % 2], f"s{number}", number) for number in range(1, 5)]
        self.marker = Service(lab, "default", "marker", 9)

    def chance(self, share):
        return self.random.random() < share

    def some(self, generate, *counts):
        return [generate() for _ in range(self.random.choice(counts))]

    # ---- Policies ----

    def selector(self, labels):
        key = self.random.choice(list(labels))
        value = self.random.choice(labels[key])
        return self.random.choice([
            {}, {"matchLabels": {key: value}}, {"matchLabels": {key: value}},
            {"matchExpressions": [{"key": key, "operator": self.random.choice(["In", "NotIn"]), "values": [value]}]},
            {"matchExpressions": [{"key": key, "operator": self.random.choice(["Exists", "DoesNotExist"])}]}])

    def cidrs(self):
        """Returns a range in each family."""
        host, node = self.random.choice([*PODS, *MACHINES]), self.random.choice(list(self.lab.nodes))
        return self.random.choice([
            [str(ipaddress.ip_network(self.lab.address(host, family))) for family in FAMILIES],
            [pod_cidr(node, family) for family in FAMILIES],
            [f"{link_address(0, 4)}/24", "fd00:50::/64"]])

    def blocks(self):
        if self.chance(0.5):
            return [{"ipBlock": {"cidr": cidr}} for cidr in self.cidrs() if self.chance(0.8)]
        return [{"ipBlock": {"cidr": everything, "except": [cidr]}}
                for everything, cidr in zip(("0.0.0.0/0", "::/0"), self.cidrs(), strict=True)]

    def peers(self):
        pods, namespaces = {"podSelector": self.selector(LABELS)}, {"namespaceSelector": self.selector(TEAMS)}
        return self.random.choice([[pods], [namespaces], [pods | namespaces], self.blocks(), self.blocks()])

    def port(self):
        protocol, number = self.random.choice(list(PROTOCOLS)), self.random.choice(PORTS)
        name = self.random.choice(list(NAMED_PORTS))
        return self.random.choice([
            {"protocol": protocol, "port": number}, {"protocol": protocol},
            {"protocol": protocol, "port": number, "endPort": self.random.choice([number, number + 1, 9000 + number])},
            {"protocol": NAMED_PORTS[name], "port": name}, {"protocol": protocol, "port": name}])

    def rule(self, field):
        return {field: [peer for peers in self.some(self.peers, 0, 1, 1, 2) for peer in peers],
                "ports": self.some(self.port, 0, 0, 1, 3, 5)}

    def policy(self):
        spec = {"podSelector": self.selector(LABELS),
                "policyTypes": self.random.choice([["Ingress"], ["Ingress"], ["Egress"], ["Ingress", "Egress"]]),
                "ingress": self.some(lambda: self.rule("from"), 0, 1, 1, 2, 3),
                "egress": self.some(lambda: self.rule("to"), 0, 1, 2, 3)}
        if self.chance(0.1):  # So many rules get a cache, and move the namespace to a larger class.
            for field in "ingress", "egress":
                spec[field] += [{"ports": [{"port": 20000 + number}]} for number in range(50)]
        return spec

    # ---- A set of objects ----

    def relabel(self):
        def labels(choices):
            chosen = {key: self.random.choice([*values, None]) for key, values in choices.items()}
            return {"metadata": {"labels": chosen}}

        for name, (namespace, _, _) in PODS.items():
            self.lab.merge(f"/api/v1/namespaces/{namespace}/pods/{name}", labels(LABELS))
        for namespace in NAMESPACES:
            self.lab.merge(f"/api/v1/namespaces/{namespace}", labels(TEAMS))

    def change_service(self, service):
        policies = ["Cluster", "Cluster", "Local"]
        hosts = self.random.sample([*PODS, *MACHINES], self.random.choice([0, 1, 1, 1, 2, 2, 3, 3]))
        backends = {host: {"conditions": self.random.choice(STATES)} for host in hosts}
        if self.chance(0.15):
            for fields in backends.values():
                fields["hints"] = {"forNodes": [{"name": self.random.choice(list(self.lab.nodes))}]}
        service.update(internalTrafficPolicy=self.random.choice(policies),
                       externalTrafficPolicy=self.random.choice(policies),
                       loadBalancerSourceRanges=self.cidrs() if self.chance(0.4) else None)
        service.set_endpoints(backends, self.random.choice(PORTS))

    def sync(self):
        """Changes a policy, a Service and a slice, and waits for both nodes. They then have all earlier ones too."""
        self.round += 1
        port = 1000 + self.round
        self.lab.set_policies("default", {f"marker-{port}": {"podSelector": {}}})
        self.marker.update(ports=self.marker.ports(port))
        self.marker.set_endpoints({"marker": {"nodeName": "n1"}}, port)

        def has_markers(node):
            text = self.lab.diagnose(node, self.lab.address("outside", 4), f"service/marker:{port}/tcp").text
            return f", port {port}: " in text and f"policy marker-{port}:" in text and "installing" not in text

        for node in self.lab.nodes:
            wait_for(lambda node=node: has_markers(node), f"{node} to apply the changes")

    def change_objects(self):
        self.relabel()
        for namespace in NAMESPACES:
            specs = self.some(self.policy, 0, 1, 2, 2, 3)
            self.lab.set_policies(namespace, {f"p{number}": spec for number, spec in enumerate(specs)})
        for service in self.services:
            self.change_service(service)
        self.sync()

    # ---- Flows ----

    def spell(self, host, family, node):
        """Returns one of the operands that stand for a host on this node."""
        spellings = [self.lab.address(host, family)]
        if host in PODS:
            spellings += [f"{PODS[host][0]}/{host}", f"{PODS[host][0]}/pod/{host}"]
        if host == node:
            spellings.append("node")
        return self.random.choice(spellings)

    def destination(self, client, family):
        """Returns the kind, the host or an operand for it, the address and the port."""
        node, service = self.random.choice(list(self.lab.nodes)), self.random.choice(self.services)
        if self.chance(0.35):
            # The other machine has no path of its own to the pods of n2.
            hosts = [host for host in PODS if client != "outside" or node_of(host) == "n1"] * 2 + list(MACHINES)
            host = self.random.choice(hosts)
            return "direct", host, self.lab.address(host, family), self.random.choice(PORTS)
        if self.chance(0.08):
            return "hostport", node, self.lab.address(node, family), HOST_PORT
        if self.chance(0.02):
            address = "10.96.0.250" if family == 4 else "fd00:96::fa"
            return "unallocated", address, address, SERVICE_PORT
        kind = self.random.choice(SERVICE_KINDS)
        if kind == "nodeport":
            return kind, node, self.lab.address(node, family), service.node_port
        address = service.addresses[kind][FAMILIES.index(family)]
        if kind != "cluster":
            return kind, address, address, SERVICE_PORT
        operand = self.random.choice([address, f"{service.namespace}/{service.name}",
                                      f"{service.name}.{service.namespace}.svc"])
        return kind, operand, address, OTHER_PORT if self.chance(0.05) else SERVICE_PORT

    def case(self):
        client = self.random.choice([*PODS, *PODS, *MACHINES, "outside"])
        family, protocol = self.random.choice(FAMILIES), self.random.choice(list(PROTOCOLS))
        kind, target, address, port = self.destination(client, family)
        case = Case(client, family, protocol, kind, address, port, {})
        is_host = (target, family) in self.lab.hosts
        first_node = node_of(client)
        if client == "outside":
            first_node = target if target in self.lab.nodes else "n1"
        case.first_node = first_node
        is_translated_elsewhere = kind in ("nodeport", "hostport") and target != first_node
        if not is_translated_elsewhere and (client, target) != ("outside", "outside"):
            case.must_know = first_node
        for node in self.lab.nodes:
            if client == "outside" and not is_host and node != first_node:
                continue  # That node would assume that the address is routed to it.
            server = self.spell(target, family, node) if is_host else target
            case.operands[node] = self.spell(client, family, node), with_port(server, port, protocol)
        return case
