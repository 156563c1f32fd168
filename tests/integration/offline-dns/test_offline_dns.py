#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_offline_dns.py DRIVER RESPONDER: dig queries the offline DNS from a pod and from its node.

Both are network namespaces of this test. The node's resolver runs here too, on the node's loopback.
"""

import contextlib
import ctypes
import json
import os
import pathlib
import re
import signal
import socket
import socketserver
import struct
import subprocess
import sys
import tempfile
import threading
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from testkit.system import skip, unittest_main, wait_for

DRIVER, RESPONDER = sys.argv[1:3]
V4, V6, NOT_A_SERVICE = "10.96.0.10", "fd00:96::a", "10.96.0.99"
ZONE = "n.svc.cluster.local"
CLONE_NEWNET = 0x40000000


def service(name, *addresses, **spec):
    return {"metadata": {"name": name, "namespace": "n"}, "spec": {"clusterIPs": addresses, **spec}}


def endpoint_slice(name, ports, *endpoints):
    metadata = {"namespace": "n", "labels": {"kubernetes.io/service-name": name}}
    return {"metadata": metadata, "ports": ports, "endpoints": endpoints}


def endpoint(address, **fields):
    return {"addresses": [address], **fields}


def dns_ports(port):
    return [{"name": name, "protocol": name.upper(), "port": port} for name in ("udp", "tcp")]


HTTP = [{"name": "http", "protocol": "TCP", "port": 80}]
OBJECTS = [
    service("dns", V4, V6, ports=dns_ports(53)),
    endpoint_slice("dns", dns_ports(1053), endpoint("10.2.0.52", conditions={"ready": False}), endpoint("10.2.0.53")),
    endpoint_slice("dns", dns_ports(1053), endpoint("fd00:2::53")),
    service("web", "10.96.0.2", ports=HTTP),
    service("db", "None"),
    endpoint_slice("db", HTTP, endpoint("10.2.0.1", hostname="db-0"), endpoint("10.2.0.2")),
    endpoint_slice("db", HTTP, endpoint("10.2.0.2"), endpoint("10.2.0.3", conditions={"ready": False})),
    service("empty", "None"),
    service("large", "None"),
    endpoint_slice("large", [], *(endpoint(f"10.3.0.{i}") for i in range(200))),
    service("inside", type="ExternalName", externalName=f"web.{ZONE}."),
    service("outside", type="ExternalName", externalName="example.test"),
    service("address", type="ExternalName", externalName="192.0.2.7"),
    service("loop", type="ExternalName", externalName=f"loop.{ZONE}"),
]
ANSWERS = {
    f"WeB.{ZONE} A": ["NOERROR", "10.96.0.2"],
    f"web.{ZONE} AAAA": ["NOERROR"],
    f"dns.{ZONE} AAAA": ["NOERROR", V6],
    f"_http._tcp.web.{ZONE} SRV": ["NOERROR", f"0 100 80 web.{ZONE}."],
    f"db.{ZONE} A": ["NOERROR", "10.2.0.1", "10.2.0.2"],
    f"db-0.db.{ZONE} A": ["NOERROR", "10.2.0.1"],
    f"_http._tcp.db.{ZONE} SRV": ["NOERROR", f"0 50 80 10-2-0-2.db.{ZONE}.", f"0 50 80 db-0.db.{ZONE}."],
    f"large.{ZONE} A": ["NOERROR", *sorted(f"10.3.0.{i}" for i in range(200))],
    f"10-2-0-53.dns.{ZONE} A": ["NOERROR", "10.2.0.53"],
    "n.pod.cluster.local A": ["NOERROR"],
    f"empty.{ZONE} A": ["NXDOMAIN"],
    f"web.n.{ZONE} A": ["NXDOMAIN"],
    f"web\\.{ZONE} A": ["NXDOMAIN"],
    f"web.{ZONE}.search.test A": ["NXDOMAIN"],
    f"{ZONE} A": ["NOERROR"],
    "10-2-0-1.n.pod.cluster.local.search.test A": ["NXDOMAIN"],
    f"address.{ZONE} A": ["NXDOMAIN"],
    "-x 10.2.0.53": ["NOERROR", f"10-2-0-53.dns.{ZONE}."],
    "-x 10.2.0.1": ["NOERROR", f"db-0.db.{ZONE}."],
    f"-x {V6}": ["NOERROR", f"dns.{ZONE}."],
    "fd00--7.n.pod.cluster.local AAAA": ["NOERROR", "fd00::7"],
    f"inside.{ZONE} A": ["NOERROR", "10.96.0.2", f"web.{ZONE}."],
    f"outside.{ZONE} A": ["NOERROR", "192.0.2.1", "example.test."],
    f"loop.{ZONE} A": ["SERVFAIL", *[f"loop.{ZONE}."] * 9],
    "example.test A": ["NOERROR", "192.0.2.1"],
    "notcluster.local A +noedns": ["NOERROR", "192.0.2.1"],
    f"web.{ZONE} A +edns=1 +noednsnegotiation": ["BADVERS"],
    f"web.{ZONE} A +opcode=update": ["NOTIMP"],
    f"web.{ZONE} A +header-only": ["FORMERR"],
}
WEB = f"WeB.{ZONE} A"


def upstream_response(query, address):
    question = query[12 : query.index(0, 12) + 5]
    record = struct.pack("!HHHIH", 0xC00C, 1, 1, 30, 4) + socket.inet_aton(address)
    return query[:2] + struct.pack("!5H", 0x8180, 1, 1, 0, 0) + question + record


class UdpUpstream(socketserver.BaseRequestHandler):
    def handle(self):
        query, server = self.request
        with_wrong_id = bytes([query[0] ^ 1]) + query[1:]
        server.sendto(upstream_response(with_wrong_id, "192.0.2.66"), self.client_address)
        server.sendto(upstream_response(query, "192.0.2.1"), self.client_address)


class TcpUpstream(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True

    def handle(self):
        response = upstream_response(self.rfile.read(int.from_bytes(self.rfile.read(2), "big")), "192.0.2.1")
        for byte in struct.pack("!H", len(response)) + response:
            self.wfile.write(bytes([byte]))


def sh(script, prefix=()):
    return subprocess.run([*prefix, "sh", "-ec", script], check=True, stdout=subprocess.PIPE, text=True).stdout


def dig(prefix, server, query, seconds=20):
    """Returns the status and the sorted answers, or nothing without a response."""
    command = ["dig", "-r", f"@{server}", "+noall", "+comments", "+answer", "+tries=1", f"+time={seconds}"]
    output = subprocess.run([*prefix, *command, *query.split()], check=False, capture_output=True, text=True).stdout
    answers = [line.split(None, 4)[4] for line in output.splitlines() if line and line[0] != ";"]
    return re.findall(r"status: (\w+)", output)[-1:] + sorted(answers)


class OfflineDns(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        holder = ["unshare", "--net", "sh", "-c", "echo; exec cat"]
        pod = cls.enterClassContext(subprocess.Popen(holder, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        pod.stdout.readline()
        cls.pod = ["nsenter", "--net", f"--target={pod.pid}"]
        addresses = """ip link set {0} up
            ip address add 10.1.0.{1}/24 dev {0}; ip address add fd00:1::{1}/64 dev {0} nodad
            ip route add default via 10.1.0.{2}; ip route add default via fd00:1::{2}"""
        sh(f"""ip link set lo up; ip link add pods type bridge
            ip link add port master pods up type veth peer eth0 netns {pod.pid}""")
        sh(addresses.format("pods", 1, 2))
        sh(addresses.format("eth0", 2, 1), cls.pod)
        for kind, handler in (socketserver.UDPServer, UdpUpstream), (socketserver.TCPServer, TcpUpstream):
            threading.Thread(target=kind(("127.0.0.1", 53), handler).serve_forever, daemon=True).start()

    def setUp(self):
        self.resolv_conf = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "resolv.conf")
        self.resolv_conf.write_text(f"nameserver {V4}\nnameserver ::1\nnameserver 127.0.0.1\n")
        self.addCleanup(sh, "nft flush ruleset")
        self.start()

    def start(self):
        command = [DRIVER, RESPONDER, self.resolv_conf, NOT_A_SERVICE, V4, V6]
        self.agent = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, text=True))
        self.addCleanup(self.agent.terminate)
        with self.agent.stdin as objects:
            objects.write("\n".join(map(json.dumps, OBJECTS)))
        wait_for(lambda: "pods-dns" in sh("nft list tables") and dig(self.pod, V4, WEB, 1), "the first answer")

    def responder(self):
        return int(sh(f"pgrep -P {self.agent.pid}"))

    def test_answers(self):
        for query, wanted in ANSWERS.items():
            for transport in "+notcp", "+tcp":
                with self.subTest(query=query, transport=transport):
                    self.assertEqual(dig(self.pod, V4, f"{query} {transport}"), wanted)

    def test_pods_and_the_node_reach_it_in_both_families_even_after_a_firewall_reload(self):
        sh("nft flush ruleset")
        for client in self.pod, []:
            for server in V4, V6:
                for transport in "+notcp", "+tcp":
                    self.assertEqual(dig(client, server, f"{WEB} {transport}"), ANSWERS[WEB], (client, server))

    def test_a_firewall_that_was_saved_meanwhile_loads_and_leaves_no_redirect(self):
        self.assertIn("-dns", sh("nft list tables"))
        self.assertNotIn("-dns", sh("nft list ruleset | unshare --net sh -ec 'nft -f -; nft list tables'"))

    def test_only_queries_for_the_service_reach_it(self):
        self.assertEqual(dig(self.pod, NOT_A_SERVICE, WEB, 1), [])
        for option, transport in ("-u", "+notcp"), ("-t", "+tcp"):
            port = re.search(r"\*:(\d+)", sh(f"ss -ln {option}"))[1]
            self.assertEqual(dig(self.pod, "10.1.0.1", f"-p {port} {WEB} {transport}", 1), [])

    def test_policies_see_a_dns_pod(self):
        sh("""nft 'table inet policies { chain input { type filter hook input priority 10
            ip daddr 10.2.0.53 th dport 1053 accept
            ip6 daddr fd00:2::53 th dport 1053 accept
            meta l4proto { tcp, udp } drop; }; }'""")
        for server in V4, V6:
            for transport in "+notcp", "+tcp":
                self.assertEqual(dig(self.pod, server, f"{WEB} {transport}"), ANSWERS[WEB])

    def test_a_flow_with_a_fixed_port_moves_to_the_service_and_back(self):
        sh("""nft 'table ip services { chain nat { type nat hook output priority -101
            udp dport 53 dnat to 127.0.0.1; }; }'""")
        query = f"-b 10.1.0.1#4000 {WEB}"
        self.assertEqual(dig([], V4, query), ANSWERS[WEB])
        self.agent.terminate()
        self.assertEqual(self.agent.wait(), 0)
        self.assertEqual(dig([], V4, query), ["NOERROR", "192.0.2.1"])
        self.start()
        wait_for(lambda: dig([], V4, query, 1) == ANSWERS[WEB], "an answer on the node")

    def test_the_responder_is_unprivileged_is_restarted_and_ends_with_a_killed_agent(self):
        status = pathlib.Path(f"/proc/{self.responder()}/status").read_text()
        self.assertRegex(status, r"(?s)Uid:(\t65534){4}\n.*CapPrm:\t0+\n.*CapBnd:\t0+\n.*NoNewPrivs:\t1")
        if b"__asan_init" not in pathlib.Path(RESPONDER).read_bytes():
            self.assertIn("Seccomp:\t2", status)
        os.kill(self.responder(), signal.SIGKILL)
        wait_for(lambda: dig(self.pod, V4, WEB, 1) == ANSWERS[WEB], "an answer in the pod")
        self.agent.kill()
        wait_for(lambda: not sh("nft list tables; ss -Hlntu6"), "the end of the responder")

    def test_a_silent_resolver_fails_only_other_names_and_a_new_one_is_used(self):
        with socket.socket(type=socket.SOCK_DGRAM) as silent:
            silent.bind(("127.0.0.2", 53))
            self.resolv_conf.write_text("nameserver 127.0.0.2\n")
            wait_for(lambda: dig(self.pod, V4, "example.test", 8) == ["SERVFAIL"], "SERVFAIL")
            self.assertEqual(dig(self.pod, V4, WEB), ANSWERS[WEB])

    def test_other_names_go_to_a_dns_pod_first(self):
        sh("ip address add 10.2.0.53 dev lo")
        self.addCleanup(sh, "ip address delete 10.2.0.53/32 dev lo")
        with socket.socket(type=socket.SOCK_DGRAM) as dns_pod:
            dns_pod.bind(("10.2.0.53", 1053))
            dns_pod.settimeout(20)
            self.assertEqual(dig(self.pod, V4, "stub.test"), ["NOERROR", "192.0.2.1"])
            self.assertIn(b"stub", dns_pod.recv(512))

    def test_one_client_cannot_take_all_sessions(self):
        with contextlib.ExitStack() as stack:
            connections = [stack.enter_context(socket.create_connection((V4, 53), 20)) for _ in range(33)]
            self.assertEqual(connections[-1].recv(1), b"")
            self.assertEqual(dig([], V4, "example.test"), ["SERVFAIL"])
            self.assertEqual(dig([], V4, WEB), ANSWERS[WEB])
            self.assertEqual(dig(self.pod, V4, f"{WEB} +tcp"), ANSWERS[WEB])


if __name__ == "__main__":
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        skip("needs root")
    unittest_main(argv=[sys.argv[0], *sys.argv[3:]])
