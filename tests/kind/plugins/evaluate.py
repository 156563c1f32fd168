# SPDX-License-Identifier: Apache-2.0
"""What the NetworkPolicy API says about a flow. It shares nothing with the agent, and the real plugins check it."""

import dataclasses
import ipaddress

PEER_FIELDS = {"Ingress": "from", "Egress": "to"}


@dataclasses.dataclass(eq=False)
class Namespace:
    name: str
    labels: dict[str, str] = dataclasses.field(default_factory=dict)
    policies: list[dict] = dataclasses.field(default_factory=list)  # their specs


@dataclasses.dataclass(eq=False)
class Pod:
    name: str
    namespace: Namespace
    node: str
    named_ports: dict[tuple[str, str], int] = dataclasses.field(default_factory=dict)  # by name and protocol
    labels: dict[str, str] = dataclasses.field(default_factory=dict)
    address: str = ""


@dataclasses.dataclass(frozen=True)
class Flow:
    client: Pod
    server: Pod
    protocol: str
    port: int
    path: str = "address"  # or "cluster IP" or "node port"

    def __str__(self):
        return f"{self.client.name} -> {self.server.name} {self.port}/{self.protocol} by {self.path}"

    def ends(self):
        """Returns the direction, the pod whose policies decide, and its peer, for both ends."""
        return ("Egress", self.client, self.server), ("Ingress", self.server, self.client)


def meets(expression, labels):
    value, values = labels.get(expression["key"]), expression.get("values", [])
    return {"In": value in values, "NotIn": value not in values,
            "Exists": value is not None, "DoesNotExist": value is None}[expression["operator"]]


def selects(selector, labels):
    return (selector.get("matchLabels", {}).items() <= labels.items()
            and all(meets(expression, labels) for expression in selector.get("matchExpressions", [])))


def is_in(address, cidr):
    return ipaddress.ip_address(address) in ipaddress.ip_network(cidr)


def peer_matches(peer, namespace, pod):
    if block := peer.get("ipBlock"):
        is_excepted = any(is_in(pod.address, cidr) for cidr in block.get("except", []))
        return is_in(pod.address, block["cidr"]) and not is_excepted
    if "namespaceSelector" in peer:
        has_namespace = selects(peer["namespaceSelector"], pod.namespace.labels)
    else:
        has_namespace = pod.namespace is namespace
    return has_namespace and selects(peer.get("podSelector", {}), pod.labels)


def port_matches(entry, flow):
    port = entry.get("port")
    if entry["protocol"] != flow.protocol:
        return False
    if isinstance(port, str):
        return flow.server.named_ports.get((port, flow.protocol)) == flow.port
    return port is None or port <= flow.port <= entry.get("endPort", port)


def isolating(pod, direction):
    return [spec for spec in pod.namespace.policies
            if direction in spec["policyTypes"] and selects(spec["podSelector"], pod.labels)]


def end_allows(flow, direction, pod, other, with_blocks=True):
    def admits(rule):
        peers, ports = rule.get(PEER_FIELDS[direction]), rule.get("ports")
        has_peer = not peers or any(peer_matches(peer, pod.namespace, other)
                                    for peer in peers if with_blocks or "ipBlock" not in peer)
        return has_peer and (not ports or any(port_matches(entry, flow) for entry in ports))

    specs = isolating(pod, direction)
    return not specs or any(admits(rule) for spec in specs for rule in spec.get(direction.lower(), []))


def allows(flow):
    return all(end_allows(flow, *end) for end in flow.ends())
