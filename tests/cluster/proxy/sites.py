# SPDX-License-Identifier: Apache-2.0
"""The network that is built twice with the same addresses: once for oarsman, and once for kube-proxy.

    control plane ── router ──┬── n1 ── bridge ── the pods "pod", "a" and "b"
                              ├── n2, with the addresses of the pods "remote-pod", "r" and "s"
                              └── "outside" and "stranger", and the "client-N"

Only n1 has a proxy, and the other machines route all Service addresses to it. The router drops cluster IPs, and
responds as the "balancer" to what n1 does not translate.
"""

import os

from testkit.network import API_ADDRESS, Namespace
from testkit.traffic import Host

FAMILIES = (4, 6)
PREFIXES = {"link": ("192.168.50.", "fd00:50::"), "n1": ("10.101.0.", "fd00:100:1::"),
            "n2": ("10.102.0.", "fd00:100:2::"), "public": ("198.51.100.", "2001:db8::")}
POD_CIDRS = {"n1": {4: "10.101.0.0/16", 6: "fd00:100:1::/64"}, "n2": {4: "10.102.0.0/16", 6: "fd00:100:2::/64"}}
CLUSTER_CIDRS = {4: "10.100.0.0/14", 6: "fd00:100::/32"}
SERVICE_CIDRS = {4: "10.96.0.0/16", 6: "fd00:96::/112"}
LOCAL_PODS = ("pod", "a", "b")
CLIENTS = [f"client-{i}" for i in range(12)]
# Each host's machine, network and number.
HOSTS = {"node": ("n1", "link", 1), "remote-node": ("n2", "link", 2), "router": ("router", "link", 254),
         "outside": ("outside", "link", 100), "stranger": ("outside", "link", 101),
         "remote-pod": ("n2", "n2", 2), "r": ("n2", "n2", 3), "s": ("n2", "n2", 4),
         "balancer": ("router", "public", 250), "node-vip": ("n1", "public", 251),
         **{name: ("outside", "link", 110 + i) for i, name in enumerate(CLIENTS)}}
BACKENDS = {"a": "n1", "b": "n1", "node": "n1", "r": "n2", "s": "n2", "remote-node": "n2"}
PORT, TARGET_PORT, OTHER_TARGET_PORT = 80, 8080, 8081
# Rate limits of ICMP errors, redirects and duplicate address detection would make results depend on time.
SYSCTLS = {"ipv4/icmp_ratemask": 0, "ipv6/icmp/ratemask": "", "ipv6/conf/default/accept_dad": 0,
           "ipv4/conf/all/send_redirects": 0, "ipv4/conf/default/send_redirects": 0,
           "ipv6/conf/default/accept_redirects": 0}
FORWARDING = {"ipv4/ip_forward": 1, "ipv6/conf/all/forwarding": 1}


def address_in(network, number, family):
    return f"{PREFIXES[network][family == 6]}{number}"


def address_of(host, family):
    return address_in(*HOSTS[host][1:], family)


def with_prefix(address):
    return address + ("/64" if ":" in address else "/24")


def bridge_netfilter(value):
    return {"bridge/bridge-nf-call-iptables": value, "bridge/bridge-nf-call-ip6tables": value}


class Site:
    def __init__(self, cluster, number):
        self.cluster, self.number = cluster, number
        self.machines = {name: self._create(name) for name in ("router", "n1", "n2", "outside")}
        self.node = self.machines["n1"]
        self.hosts = {(name, family): Host(self.machines[machine], address_of(name, family))
                      for name, (machine, _, _) in HOSTS.items() for family in FAMILIES}
        self._connect_router()
        for name in self.machines:
            self._add_addresses(name)
        for family in FAMILIES:
            self._add_routes(family)

    def _create(self, name):
        namespace = Namespace.create(self.cluster, f"{self.number}-{name}")
        namespace.set_sysctls(SYSCTLS)
        return namespace

    def _connect_router(self):
        router = self.machines["router"]
        router.set_sysctls(FORWARDING | bridge_netfilter(0))
        Namespace(self.cluster.variables["NETNS"]).attach(router, "node0", f"site{self.number}",
                                                          f"10.77.0.{100 + self.number}/24")
        router.ip("link add lan up type bridge mcast_snooping 0")
        router.run("nft", "table ip nat { chain out { type nat hook postrouting priority 100;"
                          f"ip daddr {API_ADDRESS} masquerade; }}; }}")
        for name in "n1", "n2", "outside":
            router.attach(self.machines[name], "lan", name)

    def _add_addresses(self, machine):
        link = "lan" if machine == "router" else "eth0"
        self.machines[machine].ip(*(
            f"address add {with_prefix(address_of(name, family))} dev {link}" if network == "link"
            else f"address add {address_of(name, family)} dev lo"
            for name, (owner, network, _) in HOSTS.items() if owner == machine for family in FAMILIES))

    def _add_routes(self, family):
        node, public = address_of("node", family), with_prefix(address_in("public", 0, family))
        self.node.ip(f"route add default via {address_of('router', family)}")
        self.machines["router"].ip(f"route add blackhole {SERVICE_CIDRS[family]}", f"route add blackhole {public}")
        for name in "n2", "outside":
            self.machines[name].ip(f"route add default via {node}")

    def add_pod(self, name, namespace, addresses):
        self.hosts |= {(name, family): Host(namespace, address) for family, address in addresses.items()}

    def adopt_pod(self, name, pid, addresses):
        """Uses the namespace of a real pod."""
        namespace = Namespace(f"/proc/self/fd/{os.open(f'/proc/{pid}/ns/net', os.O_RDONLY)}")
        namespace.set_sysctls(SYSCTLS)
        self.add_pod(name, namespace, addresses)

    def create_pod_network(self, pods):
        """Does what flannel's host-gw backend and the CNI bridge plugin do. `pods` has each pod's addresses."""
        self.node.set_sysctls(FORWARDING | bridge_netfilter(1))
        self.node.ip("link add cni0 up type bridge mcast_snooping 0")
        for family, ip in (4, "ip"), (6, "ip6"):
            self.node.ip(f"address add {with_prefix(address_in('n1', 1, family))} dev cni0",
                         f"route add {POD_CIDRS['n2'][family]} via {address_of('remote-node', family)}")
            self.node.run("nft", f"table {ip} pods {{ chain out {{ type nat hook postrouting priority 101;"
                                 f"{ip} saddr {POD_CIDRS['n1'][family]} {ip} daddr != {CLUSTER_CIDRS[family]}"
                                 " masquerade; }; }")
        for name, addresses in pods.items():
            namespace = self._create(name)
            self.node.attach(namespace, "cni0", f"veth-{name}", *map(with_prefix, addresses.values()))
            self.node.ip(f"link set veth-{name} type bridge_slave hairpin on")
            namespace.ip(*(f"route add default via {address_in('n1', 1, family)}" for family in addresses))
            self.add_pod(name, namespace, addresses)

    def serve(self, traffic):
        for (name, _), host in self.hosts.items():
            if name in BACKENDS:
                traffic.serve(host, TARGET_PORT, name)
                traffic.serve(host, OTHER_TARGET_PORT, f"{name}:{OTHER_TARGET_PORT}")
            elif name == "balancer":
                traffic.serve(host, PORT, name)
