# SPDX-License-Identifier: Apache-2.0
"""The scenarios. Each creates its Services, changes them, and compares the proxies after each step."""

import contextlib
import http.client
import itertools
import json
import socket
import time

from services import ports
from sites import CLIENTS, OTHER_TARGET_PORT, POD_CIDRS, PORT, TARGET_PORT
from testbed import TIMEOUT_S
from testkit.network import API_ADDRESS, API_PORT, NODES
from testkit.system import HarnessError

SCENARIOS = {}
POLICIES = ("Cluster", "Local")
BACKEND_SETS = ("a", "r", "node", "remote-node", "none", "a/unready", "a/terminating", "r/terminating", "a/stopped",
                "a,r", "a/terminating,r", "a,r/terminating")
COMBINATIONS = list(itertools.product(POLICIES, POLICIES, BACKEND_SETS))
LOCAL = {"internalTrafficPolicy": "Local", "externalTrafficPolicy": "Local"}
PUBLIC = ("external", "balancer")
FEW = {"callers": ("pod", "node", "outside"), "protocols": ("TCP", "UDP")}


def scenario(function):
    SCENARIOS[function.__name__.replace("_", "-")] = function
    return function


def served_by(*backends):
    return ", ".join(rf"{backend} sees \S+" for backend in backends)


def host_ranges(bed, host):
    return [f"{address}/{32 if family == 4 else 128}" for family, address in bed.addresses[host].items()]


@scenario
def matrix(bed):
    """Each combination in a new Service, after a change from another one, and after a change during a restart."""
    def compare(step, combinations, **selection):
        cases = {}
        for service, (internal, external, backends) in zip(services, combinations, strict=True):
            cases |= bed.cases(f"matrix {step} internal={internal} external={external} backends={backends}", service,
                               **selection)
        bed.compare(cases)

    def permute(factor):
        combinations = [COMBINATIONS[(i * factor + 1) % len(services)] for i in range(len(services))]
        for service, (internal, external, backends) in zip(services, combinations, strict=True):
            service.update(internalTrafficPolicy=internal, externalTrafficPolicy=external)
            service.set_backends(backends)
        return combinations

    services = [bed.service(backends, internalTrafficPolicy=internal, externalTrafficPolicy=external)
                for internal, external, backends in COMBINATIONS]
    bed.compare(bed.cases("matrix first", services[0]), served_by("a"))
    compare("new", COMBINATIONS)
    compare("changed", permute(7), protocols=["TCP"])
    bed.kill_proxies()
    combinations = permute(29)
    bed.start_proxies()
    compare("restarted", combinations, protocols=["UDP"])
    bed.delete_services()
    compare("deleted", combinations, protocols=["TCP"], callers=["outside"])


@scenario
def other_ports(bed):
    """What a Service does to the other ports of its addresses, and to the node's other addresses."""
    service = bed.service("a")
    bed.compare(bed.cases("other-ports", service, ["cluster:81"]), "refused")
    bed.compare(bed.cases("other-ports", service, ["bridge:nodeport", "node-vip:nodeport", "remote-node:nodeport",
                                                   "cluster:nodeport"], **FEW)
                | bed.cases("other-ports", service, ["localhost:nodeport"], ["node"], ["TCP"]))
    for host, backends in itertools.product(("node", "remote-node"), ("r", "none")):
        service.set_external(bed.addresses[host])
        service.set_balancer(bed.addresses[host])
        service.set_backends(backends)
        label = f"other-ports address={host} backends={backends}"
        bed.compare(bed.cases(label, service, [f"{host}:{TARGET_PORT}"], **FEW), served_by(host))
        bed.compare(bed.cases(label, service, ["external", "nodeport"], **FEW))


@scenario
def source_ranges(bed):
    outside = host_ranges(bed, "outside")
    ranges = {"outside": outside, "node": host_ranges(bed, "node"), "pods": list(POD_CIDRS["n1"].values()),
              "padded": [f" {cidr} " for cidr in outside], "ipv4-only": outside[:1], "ipv6-only": ["fd00:9::/64"],
              "overlapping": [*outside, *outside, "192.168.50.96/27", "fd00:50::100/120"],
              "all": ["0.0.0.0/0", "::/0"], "removed": None}
    service, empty, local = bed.service("r"), bed.service("none"), bed.service("a", **LOCAL)
    local.set_balancer(bed.addresses["node-vip"])
    callers = ("pod", "node", "outside", "stranger")
    for name, cidrs in ranges.items():
        for each in service, empty, local:
            each.update(loadBalancerSourceRanges=cidrs)
        label = f"source-ranges ranges={name}"
        if name == "outside":
            bed.compare(bed.cases(label, service, ["balancer"], ["stranger"]), "timeout")
        bed.compare(bed.cases(f"{label} backends=r", service, callers=callers)
                    | bed.cases(f"{label} backends=none", empty, ["balancer"], callers)
                    | bed.cases(f"{label} backends=a", local, ["balancer"], [*callers, "node-vip"]))
    service.update(loadBalancerSourceRanges=outside)
    service.set_external(service.public["balancer"])
    bed.compare(bed.cases("source-ranges also-external", service, ["balancer"], ["stranger"]), "timeout")


@scenario
def ip_mode(bed):
    service = bed.service("a")
    for mode, backend in ("Proxy", "balancer"), ("VIP", "a"), ("Proxy", "balancer"):
        service.set_balancer(bed.addresses["balancer"], mode)
        bed.compare(bed.cases(f"ip-mode {mode}", service, ["balancer"], **FEW), served_by(backend))


@scenario
def shared_address(bed):
    """kube-proxy has no rule for two Services with one address and port, so only the survivor is compared."""
    first, second = bed.service("a"), bed.service("r", ports=ports(81))
    second.set_external(first.public["external"])
    second.set_balancer(first.public["balancer"])
    bed.compare(bed.cases("shared-address first", first, PUBLIC, **FEW), served_by("a"))
    bed.compare(bed.cases("shared-address second", second, ["external:81", "balancer:81"], **FEW), served_by("r"))
    second.update(ports=ports(PORT))
    third = bed.service("b")
    third.set_external(first.public["external"])
    third.set_balancer(first.public["balancer"])
    bed.compare(bed.cases("shared-address conflict", second, ["cluster"], **FEW), served_by("r"))
    first.delete()
    third.delete()
    bed.compare(bed.cases("shared-address survivor", second, PUBLIC, **FEW), served_by("r"))


@scenario
def slices(bed):
    """Unusual EndpointSlices, and changes of a Service other than its policies."""
    def compare(step, expected=None):
        bed.compare(bed.cases(f"slices {step}", service, **FEW), expected)

    service = bed.service("a/unknown")
    compare("no-conditions", served_by("a"))
    service.set_backends("r", "y", ports(OTHER_TARGET_PORT))
    compare("two-target-ports", served_by("a", f"r:{OTHER_TARGET_PORT}"))
    service.set_backends("r", "y", [{"name": "tcp"}, {"name": "udp", "protocol": "TCP", "port": TARGET_PORT}])
    compare("unusable-ports", served_by("a"))
    service.set_backends("a/terminating,b/terminating", "y")
    compare("reused-address", served_by("a"))
    service.set_backends("a/terminating")
    service.set_backends("a/unready", "y")
    compare("reused-address-unready", "refused")
    service.set_backends("b+r", "y")
    compare("two-addresses", served_by("b"))
    service.delete_slices()
    compare("deleted", "refused")
    service.set_backends("a/nowhere")
    service.update(**LOCAL)
    compare("no-node-name")
    service.set_backends("a")
    for proxy, expected in ("another", "timeout|refused"), (None, served_by("a")):
        service.patch({"metadata": {"labels": {"service.kubernetes.io/service-proxy-name": proxy}}})
        compare(f"proxy-name={proxy}", expected)
    service.update(type="ClusterIP", ports=ports(PORT), externalIPs=None, externalTrafficPolicy=None)
    compare("cluster-ip-only")
    service.update(type="ExternalName", externalName="service.example")
    compare("external-name", "timeout|refused")


@scenario
def hints(bed):
    backend_sets = ("a/zone-2,r/zone-1", "a/zone-1,r", "a/zone-3,r/zone-3", "a/zone-1/unready,r/zone-2",
                    "a/zone-1,r/zone-2,s/unready", "a/zone-1/terminating,r/zone-2/terminating",
                    "a/zone-1/n1,r/zone-1/n2", "r/zone-1/n2,s/zone-2/n2", "a/zone-2/n1,r/zone-1",
                    "a/zone-3/zone-1,r/zone-2")
    services = [bed.service(backends, trafficDistribution="PreferSameZone", externalTrafficPolicy="Local")
                for backends in backend_sets]
    for zone, backends in ("zone-1", "r"), ("zone-2", "a"), (None, "ar"):
        bed.set_zone(zone)
        bed.compare(bed.cases(f"hints zone={zone}", services[0], ["cluster"], **FEW), served_by(*backends))
        cases = {}
        for name, service in zip(backend_sets, services, strict=True):
            cases |= bed.cases(f"hints zone={zone} backends={name}", service, ["cluster", "balancer"], **FEW)
        bed.compare(cases)


def health_check(host, address, port, path):
    with host.namespace.entered(), contextlib.closing(http.client.HTTPConnection(address, port, TIMEOUT_S)) as client:
        try:
            client.request("GET", path)
        except ConnectionRefusedError:
            return "refused"
        response = client.getresponse()
        names = ("Content-Type", "X-Content-Type-Options", "X-Load-Balancing-Endpoint-Weight")
        body = json.dumps(json.load(response), sort_keys=True)
        return f"{response.status} {[response.getheader(name) for name in names]} {body}"


@scenario
def health(bed):
    def observe(site, cases, _):
        return {name: health_check(site.hosts["outside", family], bed.addresses["node"][family], port, path)
                for name, (family, path) in cases.items()}

    def compare(step, expected):
        bed.compare_by(observe, {f"health {step} {path} IPv{family}": (family, path)
                                 for family in bed.families for path in ("/healthz", "/")}, expected)

    service = bed.service("none", externalTrafficPolicy="Local")
    port = service.spec["healthCheckNodePort"]
    for backends, status in ("none", 503), ("a", 200), ("r", 503), ("a/terminating", 503), ("a,b,node,r", 200):
        service.set_backends(backends)
        compare(f"backends={backends}", f"{status} .*")
    service.set_backends("a", "y", ports(OTHER_TARGET_PORT))
    compare("one-pod-in-two-slices", '200 .*"localEndpoints": 3.*')
    bed.kill_proxies()
    bed.start_proxies()
    compare("restarted", "200 .*")
    service.delete()
    service = bed.service("r", externalTrafficPolicy="Local", healthCheckNodePort=port)
    compare("port-reused", "503 .*")
    service.update(externalTrafficPolicy="Cluster")
    compare("policy-changed", "refused")


@scenario
def node_health(bed):
    """Only the status is compared, because kube-proxy's body has timestamps."""
    def observe(site, cases, _):
        return {name: health_check(site.hosts["outside", 4], bed.addresses["node"][4], 10256, path).split()[0]
                for name, path in cases.items()}

    for taints, expected in ([{"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}], "503"), ([], "200"):
        bed.api.call("PATCH", f"{NODES}/n1", {"spec": {"taints": taints}})
        bed.compare_by(observe, {f"node-health taints={len(taints)} /healthz": "/healthz"}, expected)
        bed.compare_by(observe, {f"node-health taints={len(taints)} /livez": "/livez"}, "200")


@scenario
def affinity(bed):
    """Each proxy chooses at random, so the result is whether any client has moved from a backend that remains."""
    def compare(step, expected, backends, kind="cluster"):
        bed.sync()
        for protocol, family in itertools.product(("TCP", "UDP"), bed.families):
            results = []
            for site in bed.sites:
                flows = [bed.flow(site, service, kind, client, protocol, family) for client in CLIENTS]
                now = [result.split()[0] for result in bed.exchange(flows)]
                before, chosen[site, protocol, family] = chosen.get((site, protocol, family), now), now
                moved = any(old != new and old in backends for old, new in zip(before, now, strict=True))
                results.append(", ".join(sorted(set(now) - set(backends))) or ("moved" if moved else "stayed"))
            bed.report.add(f"affinity {step} {protocol} IPv{family}", *results, expected)

    service, chosen = bed.service("a,r", sessionAffinity="ClientIP"), {}
    for kind in "cluster", "cluster", "nodeport", "external", "balancer":
        compare(f"to={kind}", "stayed", "ar", kind)
    service.set_backends("b,a,s,r")
    compare("backends-added", "stayed", "ar")
    service.set_backends("b,s,r")
    compare("backend-removed", "stayed", "brs")
    service.set_backends("b,a,s,r")
    compare("backend-returned", "stayed", "brs")
    bed.kill_proxies()
    bed.start_proxies()
    compare("restarted", "stayed", "brs")
    bed.kill_proxies()
    service.set_backends("b,a,r")
    bed.start_proxies()
    compare("backend-removed-during-restart", "stayed", "abr")
    service.update(externalTrafficPolicy="Local")
    compare("policy-changed", "stayed", "ab", "balancer")
    service.set_backends("b,a,s,r")
    service.update(sessionAffinity="None")
    compare("turned-off", "moved", "abrs")

    service = bed.service("a,b,r,s", sessionAffinity="ClientIP",
                          sessionAffinityConfig={"clientIP": {"timeoutSeconds": 1}})
    chosen.clear()
    compare("short", "stayed", "abrs")
    time.sleep(2)
    compare("expired", "moved", "abrs")
    for external, backends in itertools.product(POLICIES, ("a", "r", "node", "none")):
        service = bed.service(backends, sessionAffinity="ClientIP", externalTrafficPolicy=external)
        for step in "first", "second":
            bed.compare(bed.cases(f"affinity {step} external={external} backends={backends}", service))


@scenario
def flows(bed):
    """Sockets that stay open. A TCP connection keeps its backend, and a UDP flow keeps it while that serves."""
    def observe(site, cases, _):
        for case in cases.values():
            if (site, case) not in sockets:
                sockets[site, case] = bed.flow(site, *case)
        return dict(zip(cases, bed.exchange([sockets[site, case] for case in cases.values()], True), strict=True))

    def compare(step, expected=None, protocol="UDP"):
        bed.sync()  # The proxies delete conntrack entries after they have changed the rules.
        bed.compare_by(observe, bed.cases(f"flows {step}", service, callers=FEW["callers"], protocols=[protocol]),
                       expected)

    sockets, service = {}, bed.service("none", ports=ports(81))
    compare("before-the-port", "timeout|refused")
    service.update(ports=ports(PORT, nodePort=service.node_port))
    compare("before-the-backend")
    service.set_backends("a")
    compare("first-backend", served_by("a"))
    compare("first-backend", served_by("a"), "TCP")
    for backends, expected in ("a/terminating,r", "a"), ("a/stopped,r", "r"), ("r,s,b", "r"), ("b", "b"):
        service.set_backends(backends)
        compare(f"backends={backends}", served_by(expected))
    service.set_backends("r,s,b")
    bed.kill_proxies()
    bed.start_proxies()
    compare("restarted", served_by("b"))
    service.set_backends("b", slice_ports=ports(OTHER_TARGET_PORT))
    compare("target-port-changed", served_by(f"b:{OTHER_TARGET_PORT}"))
    bed.kill_proxies()
    service.set_backends("s")
    bed.start_proxies()
    compare("changed-during-restart", served_by("s"))
    service.update(**LOCAL)
    service.set_backends("s,b")
    compare("policy-changed", served_by("s"))
    service.set_backends("none")
    compare("no-backends")
    compare("no-backends", served_by("a"), "TCP")
    service.set_backends("b")
    compare("backend-again", served_by("b"))
    service.delete()
    compare("deleted")
    compare("deleted", served_by("a"), "TCP")
    for flow in sockets.values():
        flow.close()


@scenario
def flush(bed):
    """A firewall's reload deletes the proxy's table. kube-proxy restores it after its next failed transaction."""
    service = bed.service("a,r")
    bed.sync()
    bed.reference.node.run("nft", "delete table ip kube-proxy")
    bed.subject.node.run("nft", "flush ruleset")
    bed.compare(bed.cases("flush", service, **FEW), served_by("a", "r"))


@scenario
def api_server(bed):
    """A Service has the address of this cluster's API server. It can cut kube-proxy off, so it is the last scenario."""
    def reach(site):
        with site.node.open_socket(API_ADDRESS, socket.SOCK_STREAM) as sock:
            sock.settimeout(TIMEOUT_S if site is bed.subject else 2)
            try:
                sock.connect((API_ADDRESS, API_PORT))
                bed.cluster.tls.wrap_socket(sock, server_hostname=API_ADDRESS).close()
            except OSError:
                return "blocked"
        return "reached"

    def compare(step):
        bed.sync()
        theirs, ours = map(reach, bed.sites)
        if ours != "reached":
            raise HarnessError(f"api-server {step}: oarsman's node cannot reach the API server")
        bed.report.add(f"api-server {step}", theirs, ours)

    service = bed.service("none")
    service.set_external({4: API_ADDRESS})
    compare("other-port")
    service.update(ports=ports(API_PORT))
    compare("same-port backends=none")
    service.set_backends("r")
    compare("same-port backends=r")
    bed.compare({"api-server as-a-service from=outside": (service, f"external:{API_PORT}", "outside", "TCP", 4)},
                served_by("r"))
    service.set_external({})
    service.set_balancer({4: API_ADDRESS})
    service.update(loadBalancerSourceRanges=host_ranges(bed, "outside"), **LOCAL)
    compare("same-port source-ranges")
    bed.kill_proxies()
    bed.start_proxies()
    bed.sync(bed.subject)
