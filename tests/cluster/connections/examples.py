# SPDX-License-Identifier: Apache-2.0
"""Checks with fixed objects: the report's wording and exit codes, the errors, the counter and the log."""

import re

from lab import NAMESPACES, PORTS
from testkit.system import HarnessError, read, run, wait_for
from testkit.traffic import Flow

WEB = PORTS[0]
FLOOD = 200
ONLY_RED = {"podSelector": {}, "ingress": [
    {"from": [{"ipBlock": {"cidr": "192.0.2.0/24"}}], "ports": [{"protocol": "SCTP"}]},
    {"from": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "red"}}}],
     "ports": [{"port": WEB}]}]}


def expect(lab, node, arguments, exit_code, *phrases):
    diagnosis = lab.diagnose(node, *arguments.split())
    if diagnosis.exit_code != exit_code or any(phrase not in diagnosis.text for phrase in phrases):
        raise HarnessError(f"{node}: {arguments}: expected exit code {exit_code} and {phrases}, "
                           f"got {diagnosis.exit_code}:\n{diagnosis.text}")


def check_without_policies(lab):
    """No rule needs the pods of the other node yet, so the agent has to list them for the command."""
    expect(lab, "n1", "red/a blue/e:web", 0, f"pod blue/e ({lab.address('e', 4)}), TCP port 8081",
           f"pod blue/e ({lab.address('e', 6)}), TCP port 8081", "no policy isolates pod blue/e",
           "to node n2: its last test has passed")
    expect(lab, "n1", "-n red a b", 0, "TCP port 8081", "UDP port 8081", "SCTP port 8081")
    expect(lab, "n1", "red/a 10.101.0.200:80", 1, "no pod of node n1 has this address", "verdict:  unreachable")
    expect(lab, "n1", "red/a red/missing:80", 1, "red/missing:80: this node knows no pod or Service red/missing")
    expect(lab, "n1", "red/a red/b:missing", 1, "it declares no such port")
    expect(lab, "n1", "red/a:80 red/b", 1, "the client takes no port")
    expect(lab, "n1", "red/a", 1, "expected connection FROM TO")
    expect(lab, "n1", "192.0.2.1 [2001:db8::1]:80", 1, "the client has only IPv4 addresses")


def check_encryption(lab):
    expect(lab, "n1", "red/a blue/e:web", 1, "verdict:  unreachable", "node n2 has announced no WireGuard key")
    expect(lab, "n2", "blue/e red/a:web", 1, "verdict:  unreachable", "node n1 encrypts the traffic of pods, but")
    expect(lab, "n1", f"{lab.address('outside', 4)} red/a:web", 1, "verdict:  dropped", "nonMasqueradeCIDRs")
    expect(lab, "n1", "red/a [fd00:101:0:7::2]:80", 1, "verdict:  dropped", "clusterCIDRs")


def check_broken_tunnel(lab, generator):
    for namespace in NAMESPACES:
        lab.set_policies(namespace, {})
    generator.sync()
    lab.machines["n2"].run("nft", "add table inet test; add chain inet test in { type filter hook input priority 0; };"
                                  "add rule inet test in udp dport 8472 drop")
    lab.wait_for_path("n1", "d", "verdict:  unreachable")
    expect(lab, "n1", "red/a blue/e:web", 1, "unreachable: VXLAN tunnel to node n2",
           "does not respond through the tunnel")
    lab.machines["n2"].run("nft", "delete table inet test")
    lab.wait_for_path("n1", "d", "verdict:  allowed")


def check_reports(lab, generator):
    service = generator.services[0]
    lab.set_policies("blue", {"only-red": ONLY_RED})
    service.set_endpoints({"b": {}, "c": {}, "e": {"conditions": {"ready": False}}}, PORTS[1])
    lab.api.call("POST", "/api/v1/namespaces/blue/services", {
        "metadata": {"name": "headless"}, "spec": {"clusterIP": "None", "ports": [{"port": WEB}]}})
    lab.api.call("POST", service.slices, {
        "metadata": {"name": "headless", "labels": {"kubernetes.io/service-name": "headless"}}, "addressType": "IPv4",
        "ports": [{"port": WEB}], "endpoints": [{"addresses": [lab.address("c", 4)]}]})
    generator.sync()
    expect(lab, "n1", f"red/a blue/c:{WEB}/tcp", 0, "allowed by ingress[1] of policy only-red")
    expect(lab, "n1", "red/a blue/c:1", 1, "policy only-red: ingress[1] allows this client, but not the port")
    expect(lab, "n1", f"blue/e blue/c:{WEB}/tcp", 1, "policy only-red: ingress[1] allows this port, but not the client")
    expect(lab, "n1", f"red/a {lab.address('c', 4)}", 1, "ping", "verdict:  dropped")
    expect(lab, "n1", "red/a blue/e:1", 1, "This is what n2 should enforce")
    expect(lab, "n1", "red/a blue/s1:tcp", 1, "leads to 2 endpoints. 1 is not ready.",
           "connections to 1 of 2 endpoints fail")
    expect(lab, "n1", "red/a blue/headless", 0, f"pod blue/c ({lab.address('c', 4)}), TCP port {WEB}")
    expect(lab, "n1", f"blue/service/s1 red/a:{WEB}/udp", 0, "pod red/b (", "pod blue/c (")
    expect(lab, "n1", f"red/a {lab.address('n2', 4)}:{service.node_port}", 3, "node port of Service blue/s1 on node n2")


def dropped_packets(lab):
    page = run("curl", "-sS", "--unix-socket", lab.run_directory("n1") / "oarsman.sock", "http://localhost/metrics")
    return int(re.search(r"^oarsman_network_policy_dropped_packets_total (\d+)$", page, re.MULTILINE)[1])


def check_counter_and_log(lab, generator):
    lab.traffic.exchange([Flow(lab.hosts["a", family], "UDP", lab.address("c", family), WEB) for family in (4, 6, 6)])
    lab.set_policies("blue", {"only-red": ONLY_RED, "second": {"podSelector": {}}})
    generator.sync()
    if (count := dropped_packets(lab)) != 3:
        raise HarnessError(f"three packets were dropped, but the counter is {count}")
    for family in 4, 6:
        line = (f'msg="dropped a packet" direction=ingress protocol=UDP client={lab.address("a", family)} '
                rf'client_port=\d+ client_pod="red/a" server={lab.address("c", family)} server_port={WEB} '
                'server_pod="blue/c" policies="only-red"')
        wait_for(lambda line=line: re.search(line, read(lab.nodes["n1"].directory / "agent.log")), line, 10)
    flood = [Flow(lab.hosts["b", 4], "UDP", lab.address("c", 4), WEB) for _ in range(FLOOD)]
    lab.traffic.exchange(flood)
    lab.traffic.exchange([Flow(lab.hosts["outside", 4], "UDP", lab.address("c", 4), WEB)])
    wait_for(lambda: f"client={lab.address('outside', 4)} " in read(lab.nodes["n1"].directory / "agent.log"),
             "another client's line after a flood", 10)
    lines = read(lab.nodes["n1"].directory / "agent.log").count('client_pod="red/b"')
    if not 0 < lines < FLOOD / 4 or dropped_packets(lab) != 3 + FLOOD + 1:
        raise HarnessError(f"a flood of {FLOOD} packets has {lines} lines, and the counter is {dropped_packets(lab)}")
