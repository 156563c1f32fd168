# SPDX-License-Identifier: Apache-2.0
"""Valid objects that are expensive for a node. None of them needs a privilege."""

from testkit.api import Object
from testkit.cluster import BUSYBOX

LONG_NAME = "m" * 63


def container(name: str = "c", **fields: object) -> Object:
    return {"name": name, "image": BUSYBOX, "command": ["sh", "-c", "exec sleep 86400"], **fields}


def pod(name: str, node: str, role: str, metadata: Object | None = None, **spec: object) -> Object:
    metadata = metadata or {}
    return {"metadata": metadata | {"name": name, "labels": metadata.get("labels", {}) | {"role": role}},
            "spec": {"nodeName": node, "tolerations": [{"operator": "Exists"}], "terminationGracePeriodSeconds": 1,
                     "containers": [container()], **spec}}


def pods(node: str) -> list[Object]:
    def large(name: str, metadata: Object | None = None, **spec: object) -> Object:
        return pod(f"{node}-{name}", node, "large", metadata, **spec)

    def four(**fields: object) -> list[Object]:
        return [container(f"c{i}", **fields) for i in range(4)]

    volumes = [{"name": "v", "emptyDir": {}}]
    long_path = "/a" * 100_000
    sub_path = {"name": "v", "mountPath": "/v", "subPath": "/".join("a" * 120_000)}
    merge_keys = f"- &a {{? {'k' * 60_000} : 1}}\n- {{<<: [{','.join(['*a'] * 20_000)}]}}\n"
    return [
        large("mount-path", volumes=volumes, containers=four(volumeMounts=[{"name": "v", "mountPath": long_path}])),
        large("message-path", containers=four(terminationMessagePath=long_path)),
        large("dns-options", dnsConfig={"options": [{"name": f"o{i}"} for i in range(30_000)]}),
        large("arguments", containers=[container(args=["a"] * 150_000)]),
        large("sub-path", volumes=volumes, containers=[container(volumeMounts=[sub_path])]),
        large("variable", containers=[container(env=[{"name": "V", "value": "$(" * 200_000}])]),
        large("nri-annotation", {"annotations": {"required-plugins.noderesource.dev": merge_keys}}),
        large("rlimit-annotation", {"annotations": {"ulimits.noderesource.dev/container.c": merge_keys}}),
        large("labels", {"labels": {f"l{i}": "v" for i in range(12_500)}}),
    ]


def address(number: int) -> str:
    """Nothing connects to these addresses."""
    return f"100.64.{number // 256}.{number % 256}"


def policy() -> Object:
    def peers(i: int) -> list[Object]:
        cidrs = f"{address(2 * i)}/32", f"{address(2 * i + 10_000)}/32", f"fd00:{i + 1}::/64", f"fd02:{i + 1}::/64"
        return [{"ipBlock": {"cidr": cidr}} for cidr in cidrs]

    return {"metadata": {"name": "large"},
            "spec": {"podSelector": {}, "ingress": [{"from": peers(i)} for i in range(2048)]}}


def service() -> Object:
    return {"metadata": {"name": LONG_NAME}, "spec": {"clusterIP": "None"}}


def endpoint_slice() -> Object:
    return {"metadata": {"name": LONG_NAME, "labels": {"kubernetes.io/service-name": LONG_NAME}},
            "addressType": "IPv4", "endpoints": [{"addresses": [address(i)]} for i in range(100)],
            "ports": [{"name": f"p{i}", "port": i + 1} for i in range(1500)]}
