# SPDX-License-Identifier: Apache-2.0
"""The pods, Services and policies in the cluster, and the flows between those pods."""

import dataclasses
import itertools
import json
import os
import random
import selectors
import ssl
import subprocess
import time

from evaluate import PEER_FIELDS, Flow, Namespace, Pod
from testkit.api import Api
from testkit.system import TIME_SCALE, HarnessError, wait_for

NODES = {"host": "kind-control-plane", "machine": "kind-worker", "virtual": "oarsman-0"}
PROTOCOLS = ("TCP", "UDP")
PORTS = (80, 81, 90)
PORT_NAMES = {"TCP": "web", "UDP": "dns"}
PROBE_PORT = 8080
SERVICE_PORT_OFFSET = 1000
SOURCE_PORTS = range(10000, 30000)
PLACEHOLDERS = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "oarsman"}}}


def objects_in(namespace, kind):
    group = "apis/networking.k8s.io/v1" if kind == "networkpolicies" else "api/v1"
    return f"/{group}/namespaces/{namespace.name}/{kind}"


def admitting_placeholders(spec):
    """Returns the policy that an owner would add for the same pods."""
    rules = {direction.lower(): [{PEER_FIELDS[direction]: [PLACEHOLDERS]}] for direction in spec["policyTypes"]}
    return {"podSelector": spec["podSelector"], "policyTypes": spec["policyTypes"], **rules}


@dataclasses.dataclass
class Outcome:
    received_by: Pod | None = None
    is_answered: bool = False


class Peer:
    """peer.c in one pod."""

    def __init__(self, pod):
        command = ["kubectl", "exec", "-i", "-n", pod.namespace.name, pod.name, "--", "peer", *map(str, PORTS)]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        env={**os.environ, "GOMAXPROCS": "1"})
        self.pod, self.unread = pod, b""
        # A flow that repeats an earlier one's ports would pass as a part of that connection.
        self.source_ports = itertools.islice(itertools.cycle(SOURCE_PORTS), random.randrange(len(SOURCE_PORTS)), None)

    def write(self, line):
        self.process.stdin.write(f"{line}\n".encode())

    def read_lines(self):
        data = os.read(self.process.stdout.fileno(), 1 << 16)
        if not data:
            raise HarnessError(f"the peer in {self.pod.name} has ended")
        *lines, self.unread = (self.unread + data).split(b"\n")
        return [line.decode() for line in lines]


class Lab:
    """Two pods of two namespaces on each node, and a marker, which shows when the node has seen a change."""

    def __init__(self, directory, nodes):
        tls = ssl.create_default_context(cafile=directory / "ca.crt")
        tls.load_cert_chain(directory / "admin.pem")
        self.api, self.nodes = Api(tls), nodes
        self.shop, self.guest, self.marks = Namespace("shop"), Namespace("guest"), Namespace("marks")
        self.namespaces = [self.shop, self.guest]
        self.pods = [Pod(f"{namespace.name}-{node}-{number}", namespace, node)
                     for namespace in self.namespaces for node in nodes for number in (1, 2)]
        for number, pod in enumerate(self.pods):  # A name has different numbers in different pods, and some lack it.
            pod.named_ports = {(PORT_NAMES[protocol], protocol): PORTS[(number + offset) % len(PORTS)]
                               for offset, protocol in enumerate(PROTOCOLS) if (number + offset) % 5}
        self.markers = [Pod(f"marker-{node}", self.marks, node) for node in nodes]
        self.marker_ports = itertools.cycle(PORTS)
        self.services, self.peers, self.node_addresses = {}, {}, {}
        self.tokens, self.selector = itertools.count(), selectors.DefaultSelector()

    def pod(self, name):
        return next(pod for pod in self.pods if pod.name == name)

    # ---- Objects ----

    def create_pod(self, pod, **container):
        ports = [{"name": name, "protocol": protocol, "containerPort": port}
                 for (name, protocol), port in pod.named_ports.items()]
        container = {"name": "c", "image": "peer:1", "command": ["httpd", "-f", "-p", str(PROBE_PORT), "-h", "/etc"],
                     "ports": ports, **container}
        self.api.call("POST", objects_in(pod.namespace, "pods"), {
            "metadata": {"name": pod.name, "labels": {"name": pod.name}},
            "spec": {"nodeName": NODES[pod.node], "tolerations": [{"operator": "Exists"}], "containers": [container],
                     "terminationGracePeriodSeconds": 1, "automountServiceAccountToken": False}}, accept=[409])

    def wait_until_ready(self, pod):
        def address():
            status = self.api.call("GET", f"{objects_in(pod.namespace, 'pods')}/{pod.name}")["status"]
            conditions = {each["type"]: each["status"] for each in status.get("conditions", [])}
            return conditions.get("Ready") == "True" and status["podIP"]

        pod.address = wait_for(address, f"{pod.name} to become Ready", 180, 0.5)

    def delete_pod(self, pod):
        path = f"{objects_in(pod.namespace, 'pods')}/{pod.name}"
        self.api.call("DELETE", path)
        wait_for(lambda: not self.api.find(path), f"{pod.name} to disappear", 120, 0.2)

    def early_address(self, pod, plugin):
        """Returns the address that the plugin has published, or None."""
        if plugin == "calico":
            metadata = self.api.call("GET", f"{objects_in(pod.namespace, 'pods')}/{pod.name}")["metadata"]
            return metadata.get("annotations", {}).get("cni.projectcalico.org/podIP", "").split("/")[0] or None
        endpoint = self.api.find(f"/apis/cilium.io/v2/namespaces/{pod.namespace.name}/ciliumendpoints/{pod.name}")
        return endpoint and endpoint["status"]["networking"]["addressing"][0]["ipv4"]

    def set_traffic_policy(self, pod, policy):
        path = f"{objects_in(pod.namespace, 'services')}/{pod.name}"
        service = self.api.call("GET", path)
        service["spec"]["externalTrafficPolicy"] = policy
        self.services[pod] = self.api.call("PUT", path, service)

    def create_service(self, pod):
        ports = [{"name": f"{protocol.lower()}-{port}", "protocol": protocol, "port": SERVICE_PORT_OFFSET + port,
                  "targetPort": port} for protocol in PROTOCOLS for port in PORTS]
        path = objects_in(pod.namespace, "services")
        self.services[pod] = self.api.find(f"{path}/{pod.name}") or self.api.call("POST", path, {
            "metadata": {"name": pod.name},
            "spec": {"type": "NodePort", "selector": {"name": pod.name}, "ports": ports}})

    def create_namespace(self, namespace):
        self.api.call("POST", "/api/v1/namespaces", {"metadata": {"name": namespace.name}}, accept=[409])
        wait_for(lambda: self.api.find(f"{objects_in(namespace, 'serviceaccounts')}/default"), "a service account")
        self.api.call("DELETE", objects_in(namespace, "networkpolicies"))

    def start(self):
        """Reuses the objects of an earlier run."""
        for namespace in *self.namespaces, self.marks:
            self.create_namespace(namespace)
        for pod in self.pods + self.markers:
            self.create_pod(pod)
        for pod in self.pods:
            self.create_service(pod)
        for pod in self.pods + self.markers:
            self.wait_until_ready(pod)
            self.peers[pod] = Peer(pod)
            self.selector.register(self.peers[pod].process.stdout, selectors.EVENT_READ, self.peers[pod])
        for node in "host", "machine":
            addresses = self.api.call("GET", f"/api/v1/nodes/{NODES[node]}")["status"]["addresses"]
            self.node_addresses[node] = next(each["address"] for each in addresses if each["type"] == "InternalIP")

    def stop(self):
        for peer in self.peers.values():
            peer.process.stdin.close()
        for peer in self.peers.values():
            peer.process.wait()

    def write_labels(self):
        def replace(path, labels):
            patch = json.dumps([{"op": "replace", "path": "/metadata/labels", "value": labels}])
            status, body = self.api.request("PATCH", path, patch, {"Content-Type": "application/json-patch+json"})
            if status != 200:
                raise HarnessError(f"PATCH {path}: HTTP {status}: {body[:400]!r}")

        for namespace in self.namespaces:
            replace(f"/api/v1/namespaces/{namespace.name}", namespace.labels)
        for pod in self.pods:
            replace(f"{objects_in(pod.namespace, 'pods')}/{pod.name}", pod.labels | {"name": pod.name})

    def add_policies(self, namespace, specs):
        for spec in specs:
            policy = {"metadata": {"generateName": "p-"}, "spec": spec}
            self.api.call("POST", objects_in(namespace, "networkpolicies"), policy)

    def write_policies(self):
        for namespace in self.namespaces:
            self.api.call("DELETE", objects_in(namespace, "networkpolicies"))
            self.add_policies(namespace, namespace.policies)
        self.sync()

    def admit_placeholders(self):
        """The evaluator does not learn of these policies, because they admit none of the lab's pods."""
        for namespace in self.namespaces:
            self.add_policies(namespace, map(admitting_placeholders, namespace.policies))
        self.sync()

    def sync(self):
        """Opens another port of the markers, and waits for it. Each node has then seen all earlier policies."""
        port, path = next(self.marker_ports), objects_in(self.marks, "networkpolicies")
        policy = {"metadata": {"name": "marker"},
                  "spec": {"podSelector": {}, "ingress": [{"ports": [{"protocol": "UDP", "port": port}]}]}}
        if self.api.call("PUT", f"{path}/marker", policy, accept=[404])["kind"] == "Status":
            self.api.call("POST", path, policy)
        flows = [Flow(self.markers[number - 1], marker, "UDP", port) for number, marker in enumerate(self.markers)]
        wait_for(lambda: all(outcome.is_answered for outcome in self.exchange(flows, flows, 0.1, 0).values()),
                 f"the markers to open port {port}", 60, 0)

    # ---- Flows ----

    def destination(self, flow):
        if flow.path == "address":
            return flow.server.address, flow.port
        spec = self.services[flow.server]["spec"]
        port = next(each for each in spec["ports"]
                    if (each["protocol"], each["targetPort"]) == (flow.protocol, flow.port))
        if flow.path == "cluster IP":
            return spec["clusterIP"], port["port"]
        if spec["externalTrafficPolicy"] == "Local":
            return self.node_addresses[flow.server.node], port["nodePort"]
        return self.node_addresses["machine" if flow.client.node == "host" else "host"], port["nodePort"]

    def collect(self, outcomes, seconds, is_done):
        deadline = time.monotonic() + seconds * TIME_SCALE
        while not is_done() and (remaining := deadline - time.monotonic()) > 0:
            for key, _ in self.selector.select(remaining):
                for event, token in map(str.split, key.data.read_lines()):
                    outcome = outcomes.get(token, Outcome())  # An earlier exchange may still have packets on their way.
                    if event == "received":
                        outcome.received_by = key.data.pod
                    else:
                        outcome.is_answered = True

    def first_datagram_arrives(self, pod, server):
        """Starts the pod, which sends one datagram at once. A second one shows when the first can no longer come."""
        first, second = f"{pod.name}-1", f"{pod.name}-2"
        outcomes = {first: Outcome(), second: Outcome()}
        target = f"UDP {server.address} {PORTS[0]}"
        script = f"(echo {first} 10001 {target}; sleep 3; echo {second} 10002 {target}; sleep 600) | peer"
        self.create_pod(pod, command=["sh", "-c", script])
        self.collect(outcomes, 30, lambda: any(outcome.received_by for outcome in outcomes.values()))
        self.delete_pod(pod)
        return outcomes[first].received_by is server

    def exchange(self, flows, awaited, patience_s=1, afterwards_s=0.15):
        """Starts all flows at once. Returns their outcomes a moment after the awaited ones have their answers."""
        outcomes, by_token = {flow: Outcome() for flow in flows}, {}
        for flow, outcome in outcomes.items():
            token, peer = str(next(self.tokens)), self.peers[flow.client]
            by_token[token] = outcome
            address, port = self.destination(flow)
            peer.write(f"{token} {next(peer.source_ports)} {flow.protocol} {address} {port}")
        for peer in self.peers.values():
            peer.process.stdin.flush()
        self.collect(by_token, patience_s,
                     lambda: all(outcomes[flow].is_answered and outcomes[flow].received_by for flow in awaited))
        self.collect(by_token, afterwards_s, lambda: False)
        for peer in self.peers.values():
            peer.write("close")
            peer.process.stdin.flush()
        return outcomes
