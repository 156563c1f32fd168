# SPDX-License-Identifier: Apache-2.0
"""Runs both proxies as the node n1 of one control plane, and sends the same requests through each."""

import itertools

import sites
from services import Service, ports
from sites import CLUSTER_CIDRS, LOCAL_PODS, POD_CIDRS, Site, address_in, address_of
from testkit.api import PODS
from testkit.cluster import REGISTRY, Node
from testkit.network import NODES, kube_proxy
from testkit.system import TESTS, TIME_SCALE, HarnessError, read, wait_for
from testkit.traffic import PROTOCOLS, Flow, Traffic

KINDS = ("cluster", "nodeport", "external", "balancer")
CALLERS = ("pod", "a", "node", "outside", "remote-pod")
# The requests for each case if there are several backends. A case that differs is repeated with the next number.
SAMPLES = (4, 12, 48)
NUMBERS = range(1, 86)  # The API server does not allocate the first 86 node ports by itself.
UNSCALED_TIMEOUT_S = 30
TIMEOUT_S = UNSCALED_TIMEOUT_S * TIME_SCALE


class Testbed:
    def __init__(self, cluster, addons, families, report):
        self.cluster, self.api, self.families, self.report = cluster, cluster.api, families, report
        self.traffic = Traffic()
        self.sites = self.reference, self.subject = Site(cluster, 1), Site(cluster, 2)
        self.node = Node(cluster, "n1")
        self.kube_proxy = kube_proxy(cluster, self.reference.node, addons, "n1", "--iptables-min-sync-period=500ms",
                                     "--iptables-sync-period=10s",
                                     "--cluster-cidr=" + ",".join(CLUSTER_CIDRS[family] for family in families))
        self.addresses = {name: {family: address_of(name, family) for family in families} for name in sites.HOSTS}
        self.addresses["bridge"] = {family: address_in("n1", 1, family) for family in families}
        self.addresses["localhost"] = {4: "127.0.0.1", 6: "::1"}
        self.services, self._names, self._marker = [], {}, None
        self._numbers, self._marker_ports = itertools.cycle(NUMBERS), itertools.count(1000)

    # ---- Setup ----

    def start(self):
        with self.subject.node.entered():
            self.cluster.start_registry("pause")
        self.cluster.tool("kubectl", "create", "--validate=false", "-f",
                          TESTS.parent / "manifests/cluster/services.yaml")
        self._register("n1", "node")
        self._register("n2", "remote-node")
        self.node.start("--network-services=builtin", "--node-ip=" + ",".join(self.addresses["node"].values()),
                        "--bridge-cidr=" + ",".join(POD_CIDRS["n1"][family] for family in self.families),
                        NODE_NETNS=self.subject.node.path)
        self.kube_proxy.start()
        for name in LOCAL_PODS:
            self._start_pod(name)
        self.reference.create_pod_network({name: self.addresses[name] for name in LOCAL_PODS})
        for site in self.sites:
            site.serve(self.traffic)
        self._names = {address: name for name, each in self.addresses.items() for address in each.values()}
        self._marker = Service(self, 0, "none", {})

    def _register(self, name, host):
        cidrs = [POD_CIDRS[name][family] for family in self.families]
        self.api.call("POST", NODES, {
            "metadata": {"name": name, "annotations": {"node.oarsman.dev/pod-routes": "true",
                                                       "node.oarsman.dev/network-revision": "2"}},
            "spec": {"podCIDR": cidrs[0], "podCIDRs": cidrs},
            "status": {"addresses": [{"type": "InternalIP", "address": a} for a in self.addresses[host].values()]}})

    def _start_pod(self, name):
        def running():
            status = self.api.call("GET", f"{PODS}/{name}")["status"]
            return status["phase"] == "Running" and [each["ip"] for each in status["podIPs"]]

        self.api.call("POST", PODS, {"metadata": {"name": name}, "spec": {
            "nodeName": "n1", "tolerations": [{"operator": "Exists"}], "automountServiceAccountToken": False,
            "containers": [{"name": "c", "image": f"{REGISTRY}/pause:1", "env": [{"name": "POD", "value": name}]}]}})
        addresses = wait_for(running, f"pod {name}", UNSCALED_TIMEOUT_S, 0.2)
        if len(addresses) != len(self.families):
            raise HarnessError(f"pod {name} lacks an IP family: {addresses}")
        self.addresses[name] = dict(zip(self.families, addresses, strict=True))
        pid = next(pid for pid in self.node.processes() if f"POD={name}" in read(f"/proc/{pid}/environ").split("\0"))
        self.subject.adopt_pod(name, pid, self.addresses[name])

    # ---- Changes ----

    def service(self, backends, **spec):
        self.services.append(Service(self, next(self._numbers), backends, spec))
        return self.services[-1]

    def delete_services(self):
        while self.services:
            self.services[-1].delete()
            self.services.pop().delete_slices()

    def set_zone(self, zone):
        self.api.call("PATCH", f"{NODES}/n1", {"metadata": {"labels": {"topology.kubernetes.io/zone": zone}}})

    def kill_proxies(self):
        self.kube_proxy.kill()
        self.node.tool("kill")

    def start_proxies(self):
        self.kube_proxy.start()
        self.node.tool("again", NODE_NETNS=self.subject.node.path)

    def sync(self, *only):
        """Waits until the proxies serve a new port. It needs a change of both kinds, so they have all earlier ones."""
        def is_served(site):
            self.kube_proxy.pid()
            flows = [self.flow(site, self._marker, f"cluster:{port}", "pod", "TCP", family) for family in self.families]
            return all(result.startswith("r sees") for result in self.exchange(flows))

        port = next(self._marker_ports)
        self._marker.update(ports=ports(port, name=f"p{port}", nodePort=self._marker.node_port)[:1])
        self._marker.set_backends("r", slice_ports=ports(sites.TARGET_PORT, name=f"p{port}")[:1])
        for site in only or self.sites:
            name = "oarsman" if site is self.subject else "kube-proxy"
            wait_for(lambda site=site: is_served(site), f"{name} to apply a change", UNSCALED_TIMEOUT_S)

    # ---- Requests ----

    def flow(self, site, service, kind, caller, protocol, family):
        return Flow(site.hosts[caller, family], protocol, *service.frontend(kind, family))

    def exchange(self, flows, keep_open=False):
        """Returns the results, with names in place of addresses."""
        self.traffic.exchange(flows, keep_open)
        return [" ".join(self._names.get(word, word) for word in flow.result.split()) for flow in flows]

    def cases(self, label, service, kinds=KINDS, callers=CALLERS, protocols=PROTOCOLS):
        """Returns the arguments of flow() for each combination, by the name of its case."""
        return {f"{label} to={kind} from={caller} {protocol} IPv{family}": (service, kind, caller, protocol, family)
                for kind, caller, protocol, family in itertools.product(kinds, callers, protocols, self.families)}

    def _sample(self, site, cases, samples):
        names = [name for name, case in cases.items() for _ in range(samples if case[0].has_choice() else 1)]
        results = {name: set() for name in cases}
        for name, result in zip(names, self.exchange([self.flow(site, *cases[name]) for name in names]), strict=True):
            results[name].add(result)
        return {name: ", ".join(sorted(found)) for name, found in results.items()}

    def compare_by(self, observe, cases, expected=None):
        """Compares observe(site, cases, samples), which returns a result for each case.

        `expected` is a pattern for kube-proxy's results. It shows that the scenario has the effect that it is about.
        """
        for samples in SAMPLES:
            self.sync()
            theirs, ours = (observe(site, cases, samples) for site in self.sites)
            cases = {name: case for name, case in cases.items()
                     if not self.report.add(name, theirs[name], ours[name], expected, samples == SAMPLES[-1])}
            if not cases:
                return

    def compare(self, cases, expected=None):
        """Compares who responds to new connections, and which source address it sees."""
        self.compare_by(self._sample, cases, expected)
