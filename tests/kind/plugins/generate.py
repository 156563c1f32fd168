# SPDX-License-Identifier: Apache-2.0
"""Generates labels, NetworkPolicies and flows for the pods of the lab."""

import ipaddress

from evaluate import PEER_FIELDS, Flow
from lab import PORT_NAMES, PORTS, PROTOCOLS

POD_LABELS = {"app": ("web", "db"), "tier": ("front", "back")}
NAMESPACE_LABELS = {"team": ("red", "blue")}


class Generator:
    def __init__(self, pods, random):
        self.pods, self.random = pods, random

    def some(self, generate, *counts):
        return [generate() for _ in range(self.random.choice(counts))]

    def labels(self, choices):
        return {key: self.random.choice(values) for key, values in choices.items() if self.random.random() < 0.8}

    def selector(self, choices):
        key = self.random.choice(list(choices))
        value = self.random.choice(choices[key])
        return self.random.choice([
            {}, {"matchLabels": {key: value}}, {"matchLabels": {key: value}},
            {"matchExpressions": [{"key": key, "operator": self.random.choice(["In", "NotIn"]), "values": [value]}]},
            {"matchExpressions": [{"key": key, "operator": self.random.choice(["Exists", "DoesNotExist"])}]}])

    def block(self):
        address = self.random.choice(self.pods).address
        everything, pods, near, one = (str(ipaddress.ip_network((address, bits), strict=False))
                                       for bits in (0, 16, 29, 32))
        return self.random.choice([{"cidr": one}, {"cidr": near}, {"cidr": near, "except": [one]},
                                   {"cidr": pods, "except": [near]}, {"cidr": everything, "except": [one]}])

    def peer(self):
        pods = {"podSelector": self.selector(POD_LABELS)}
        namespaces = {"namespaceSelector": self.selector(NAMESPACE_LABELS)}
        return self.random.choice([pods, namespaces, pods | namespaces, {"ipBlock": self.block()}])

    def port(self):
        protocol, number = self.random.choice(PROTOCOLS), self.random.choice(PORTS)
        name = PORT_NAMES[self.random.choice([protocol, *PROTOCOLS])]
        return {"protocol": protocol} | self.random.choice([
            {}, {"port": number}, {"port": number, "endPort": number + self.random.choice([1, 5])}, {"port": name}])

    def rule(self, field):
        return {field: self.some(self.peer, 0, 1, 1, 1, 2), "ports": self.some(self.port, 0, 0, 1, 2, 3)}

    def rules(self, direction):
        return self.some(lambda: self.rule(PEER_FIELDS[direction]), 0, 1, 1, 2, 2, 3)

    def policy(self):
        """It has rules only for its types, because Cilium would apply others too."""
        types = self.random.choice([["Ingress"], ["Egress"], ["Ingress", "Egress"]])
        rules = {direction.lower(): self.rules(direction) for direction in types}
        return {"podSelector": self.selector(POD_LABELS), "policyTypes": types, **rules}

    def flow(self):
        client, server = self.random.sample(self.pods, 2)
        path = self.random.choice(["address", "cluster IP"])
        return Flow(client, server, self.random.choice(PROTOCOLS), self.random.choice(PORTS), path)
