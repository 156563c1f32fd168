# SPDX-License-Identifier: Apache-2.0
"""The objects of a large cluster. They are copies of one that has the API server's defaults and managed fields."""

import hashlib
import json
import uuid

from testkit.api import Api, Object
from testkit.bench import store
from testkit.cluster import BUSYBOX
from testkit.network import NODES, SERVICES, SLICES
from testkit.system import wait_for

ENDPOINTS = 10
PORT, TARGET_PORT = 80, 8080
REMOTE_PODS = "10.128.0.0/9"
FLANNEL = "flannel.alpha.coreos.com"


def cluster_ip(service: int) -> str:
    return f"10.96.{1 + service // 250}.{1 + service % 250}"


def pod_ip(node: int, number: int) -> str:
    return f"10.{128 + node // 256}.{node % 256}.{number}"


def service_name(service: int) -> str:
    return f"service-{service:05}"


def node_name(node: int) -> str:
    return f"node-{node:05}"


def endpoints(service: int) -> list[Object]:
    return [{"addresses": [pod_ip(i % 5000, 2 + i // 5000)], "nodeName": node_name(i % 5000), "zone": "zone-a",
             "conditions": {"ready": True, "serving": True, "terminating": False},
             "targetRef": {"kind": "Pod", "namespace": "default", "name": f"server-5d8f7c9b6-{i:06}",
                           "uid": str(uuid.uuid4())}} for i in range(service * ENDPOINTS, (service + 1) * ENDPOINTS)]


def copy(model: Object, replacements: dict[str, str]) -> Object:
    text = json.dumps(model)
    for old, new in replacements.items():
        text = text.replace(f'"{old}"', f'"{new}"')
    result: Object = json.loads(text)
    result["metadata"] |= {"uid": str(uuid.uuid4()), "resourceVersion": ""}
    return result


def await_cache(api: Api, path: str) -> None:
    wait_for(lambda: api.find(f"{path}?resourceVersion=0"), f"{path} in the watch cache", 600, 0.5)


def load_services(api: Api, count: int) -> None:
    def nth(model: Object, i: int) -> Object:
        return copy(model, {name: service_name(i), cluster_ip(0): cluster_ip(i)})

    name = service_name(0)
    labels = {"app.kubernetes.io/name": name, "app.kubernetes.io/part-of": "shop"}
    service = api.call("POST", SERVICES, {"metadata": {"name": name, "labels": labels}, "spec": {
        "clusterIP": cluster_ip(0), "selector": labels,
        "ports": [{"name": "http", "port": PORT, "targetPort": TARGET_PORT}]}})
    endpoint_slice = api.call("POST", SLICES, {
        "metadata": {"name": name, "labels": labels | {"kubernetes.io/service-name": name}},
        "addressType": "IPv4", "endpoints": endpoints(0), "ports": [{"name": "http", "port": TARGET_PORT}]})
    # The API server would create each missing IPAddress, and delete one that has had no Service for a minute.
    address = api.call("GET", f"/apis/networking.k8s.io/v1/ipaddresses/{cluster_ip(0)}")
    address["metadata"] |= {"creationTimestamp": "2100-01-01T00:00:00Z", "managedFields": []}
    store("ipaddresses", (nth(address, i) for i in range(1, count)))
    del endpoint_slice["endpoints"]
    store("endpointslices/default", (nth(endpoint_slice, i) | {"endpoints": endpoints(i)} for i in range(1, count)))
    store("services/specs/default", (nth(service, i) for i in range(1, count)))
    for path in SERVICES, SLICES:
        await_cache(api, f"{path}/{service_name(count - 1)}")


def load_nodes(api: Api, model_name: str, count: int) -> None:
    """The copies have 25 images, and are flannel's nodes on another link."""
    def nth(i: int) -> Object:
        node = copy(model, {model_name: node_name(i), model["spec"]["podCIDR"]: f"{pod_ip(i, 0)}/24"})
        address = f"10.80.{i // 250}.{1 + i % 250}"
        node["status"]["addresses"] = [{"type": "InternalIP", "address": address}]
        node["metadata"]["annotations"] = {
            f"{FLANNEL}/backend-type": "vxlan", f"{FLANNEL}/public-ip": address,
            f"{FLANNEL}/kube-subnet-manager": "true",
            f"{FLANNEL}/backend-data": json.dumps({"VNI": 1, "VtepMAC": "02:" + i.to_bytes(5).hex(":")})}
        return node

    model = api.call("GET", f"{NODES}/{model_name}")
    model["status"]["images"] = [
        {"names": [f"registry.example/team/app-{i}@sha256:{hashlib.sha256(bytes([i])).hexdigest()}",
                   f"registry.example/team/app-{i}:v1.{i}.0"], "sizeBytes": 10**8 + i} for i in range(25)]
    store("minions", map(nth, range(count)))
    await_cache(api, f"{NODES}/{node_name(count - 1)}")


def pod(name: str, node: str, group: int) -> Object:
    return {"metadata": {"name": name, "labels": {"group": str(group)}},
            "spec": {"nodeName": node, "tolerations": [{"operator": "Exists"}], "terminationGracePeriodSeconds": 0,
                     "containers": [{"name": "c", "image": BUSYBOX, "command": ["sleep", "86400"]}]}}


def policy(group: int) -> Object:
    """Isolates a group of pods in both directions, except from its two neighbours."""
    def peer(other: int) -> Object:
        return {"podSelector": {"matchLabels": {"group": str(other)}}}

    namespace = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}}}
    return {"metadata": {"name": f"group-{group}"}, "spec": peer(group) | {
        "ingress": [{"from": [peer(group + 1)], "ports": [{"port": TARGET_PORT}]}],
        "egress": [{"to": [peer(abs(group - 1))]}, {"to": [namespace], "ports": [{"port": 53, "protocol": "UDP"}]}]}}
