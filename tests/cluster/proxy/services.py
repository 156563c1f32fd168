# SPDX-License-Identifier: Apache-2.0
"""Writes Services and their EndpointSlices, in place of a user, a load balancer and the controllers."""

import json

from sites import BACKENDS, PORT, TARGET_PORT, address_in
from testkit.network import SERVICES, SLICES
from testkit.system import HarnessError
from testkit.traffic import PROTOCOLS

STATES = {"ready": {"ready": True, "serving": True, "terminating": False},
          "unready": {"ready": False, "serving": False, "terminating": False},
          "terminating": {"ready": False, "serving": True, "terminating": True},
          "stopped": {"ready": False, "serving": False, "terminating": True},
          "unknown": {}}


def ports(number, **fields):
    return [{"name": protocol.lower(), "protocol": protocol, "port": number, **fields} for protocol in PROTOCOLS]


class Service:
    """A load balancer with each kind of address in each IP family, and a port for each protocol."""

    def __init__(self, bed, number, backends, spec):
        self.bed, self.name, self.path = bed, f"s{number}", f"{SERVICES}/s{number}"
        self.node_port, self.slices, self.backends = 30000 + number, set(), {}
        self.public = {kind: {family: address_in("public", first + number, family) for family in bed.families}
                       for kind, first in (("external", 1), ("balancer", 125))}
        self.spec = bed.api.call("POST", SERVICES, {"metadata": {"name": self.name}, "spec": {
            "type": "LoadBalancer", "ports": ports(PORT, nodePort=self.node_port),
            "ipFamilyPolicy": "PreferDualStack" if len(bed.families) > 1 else "SingleStack",
            "externalIPs": list(self.public["external"].values()), **spec}})["spec"]
        self.cluster_ips = dict(zip(bed.families, self.spec["clusterIPs"], strict=True))
        self.set_balancer()
        self.set_backends(backends)

    def frontend(self, kind, family):
        """Returns an address and a port. The kind may also be "HOST:PORT", where PORT may be "nodeport"."""
        host, _, port = ("node:nodeport" if kind == "nodeport" else kind).partition(":")
        addresses = {"cluster": self.cluster_ips, **self.public}.get(host) or self.bed.addresses[host]
        return addresses[family], self.node_port if port == "nodeport" else int(port or PORT)

    def patch(self, body, subresource=""):
        status, response = self.bed.api.request("PATCH", self.path + subresource, json.dumps(body),
                                                {"Content-Type": "application/merge-patch+json"})
        if status != 200:
            raise HarnessError(f"PATCH {self.path}: HTTP {status}: {response[:400]!r}")
        self.spec = json.loads(response)["spec"]

    def update(self, **spec):
        self.patch({"spec": spec})

    def set_external(self, addresses):
        self.public["external"] = addresses
        self.update(externalIPs=list(addresses.values()))

    def set_balancer(self, addresses=None, mode="VIP"):
        self.public["balancer"] = addresses or self.public["balancer"]
        ingress = [{"ip": address, "ipMode": mode} for address in self.public["balancer"].values()]
        self.patch({"status": {"loadBalancer": {"ingress": [{"hostname": "lb.example"}, *ingress]}}}, "/status")

    def _endpoint(self, backend, family):
        name, *options = backend.split("/")
        endpoint = {"addresses": [self.bed.addresses[each][family] for each in name.split("+")],
                    "nodeName": BACKENDS[name.split("+")[0]], "conditions": STATES["ready"]}
        for option in options:
            if option in STATES:
                endpoint["conditions"] = STATES[option]
            elif option == "nowhere":
                del endpoint["nodeName"]
            else:
                hints = endpoint.setdefault("hints", {})
                hints.setdefault("forZones" if option.startswith("zone") else "forNodes", []).append({"name": option})
        return endpoint

    def set_backends(self, backends, slice_name="x", slice_ports=None):
        """Writes a slice for each family. In "a/terminating,r/zone-1/n1", options are a state or a hint."""
        self.backends[slice_name] = [] if backends == "none" else backends.split(",")
        for family in self.bed.families:
            name = f"{self.name}-{slice_name}-{family}"
            body = {"metadata": {"name": name, "labels": {"kubernetes.io/service-name": self.name}},
                    "addressType": f"IPv{family}", "ports": slice_ports or ports(TARGET_PORT),
                    "endpoints": [self._endpoint(backend, family) for backend in self.backends[slice_name]]}
            self.bed.api.call(*(("PUT", f"{SLICES}/{name}") if name in self.slices else ("POST", SLICES)), body)
            self.slices.add(name)

    def has_choice(self):
        return sum(map(len, self.backends.values())) > 1

    def delete_slices(self):
        while self.slices:
            self.bed.api.call("DELETE", f"{SLICES}/{self.slices.pop()}")

    def delete(self):
        self.bed.api.call("DELETE", self.path, accept=[404])
