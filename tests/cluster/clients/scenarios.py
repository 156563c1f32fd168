# SPDX-License-Identifier: Apache-2.0
"""The workloads. Each one returns what its clients have seen."""

import argparse
import contextlib
import dataclasses
import functools
import math
import socket
from collections.abc import Callable

import images
from load import HUNG_AFTER_S, Load, sending_requests
from probe_delay import is_ready
from programs import DATABASE_PORT, WEB_PORT, serves_page
from testbed import NODE_NUMBERS, OUTSIDE, Testbed, link_address
from testkit.api import CORE, PODS, Object
from testkit.cluster import BUSYBOX, REGISTRY
from testkit.system import TIME_SCALE, read, wait_for
from workloads import pod_spec, template

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
JOBS = "/apis/batch/v1/namespaces/default/jobs"
UPLOAD_PORT, UPLOAD_BYTES = 9000, 2_000_000
POLL_S = 0.2

ABRUPT_SERVER = f"trap 'exit 0' TERM; echo ok >/dev/shm/index.html; httpd -f -p {WEB_PORT} -h /dev/shm & wait"
UPLOADER = f"""import os, socket
with socket.create_connection(("{link_address(OUTSIDE)}", {UPLOAD_PORT})) as connection:
    connection.sendall(bytes({UPLOAD_BYTES}))
os._exit(0)"""


@dataclasses.dataclass
class Result:
    """None means that the workload does not measure it."""
    pods: int  # that it has started, or for an update stopped
    load: Load | None = None
    lost_bytes: int | None = None
    restarts: int | None = None
    probes: int | None = None  # the most that a pod has seen
    ready_too_soon: int | None = None


class Observer:
    """Follows the pods of a workload, and tries each one when it is first seen Ready."""

    def __init__(self, bed: Testbed, name: str, serves: Callable[[str], bool]) -> None:
        self.bed, self.name, self.serves = bed, name, serves
        self.has_served: dict[str, bool] = {}
        self.restarts: dict[str, int] = {}

    def poll(self) -> list[Object]:
        pods: list[Object] = self.bed.api.call("GET", f"{PODS}?labelSelector=app%3D{self.name}")["items"]
        for pod in pods:
            name, status = pod["metadata"]["name"], pod["status"]
            self.restarts[name] = sum(each["restartCount"] for each in status.get("containerStatuses", []))
            if is_ready(pod) and name not in self.has_served and "deletionTimestamp" not in pod["metadata"]:
                with self.bed.machines[pod["spec"]["nodeName"]].entered():
                    self.has_served[name] = self.serves(status["podIP"])
        return pods

    def result(self, pods: int) -> Result:
        return Result(pods, restarts=sum(self.restarts.values()),
                      ready_too_soon=list(self.has_served.values()).count(False))


def serves_http(address: str, port: int = WEB_PORT) -> bool:
    return serves_page(address, port, "/", HUNG_AFTER_S)


def accepts_database_clients(address: str) -> bool:
    try:
        socket.create_connection((address, DATABASE_PORT), HUNG_AFTER_S).close()
    except OSError:
        return False
    return True


# ---- Rolling updates under load ----

def update(bed: Testbed, name: str, options: argparse.Namespace, container: Object) -> Result:
    replicas = 2 * options.parallel
    rounds = math.ceil(options.stops / replicas)
    observer = Observer(bed, name, serves_http)

    def roll_out(version: int) -> list[Object]:
        def finished_pods() -> list[Object] | None:
            pods = observer.poll()
            are_new = all(pod["metadata"]["labels"].get("version") == str(version) for pod in pods)
            return pods if len(pods) == replicas and are_new and all(map(is_ready, pods)) else None

        change = {"spec": {"replicas": replicas, "template": {"metadata": {"labels": {"version": str(version)}}}}}
        bed.api.call("PATCH", f"{DEPLOYMENTS}/{name}", change)
        return wait_for(finished_pods, f"version {version} of {name}", 120, POLL_S)

    service = {"metadata": {"name": name},
               "spec": {"selector": {"app": name}, "ports": [{"port": 80, "targetPort": WEB_PORT}]}}
    address = bed.api.call("POST", f"{CORE}/services", service)["spec"]["clusterIP"]
    probe = {"httpGet": {"port": WEB_PORT}, "periodSeconds": 2, "timeoutSeconds": HUNG_AFTER_S}
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule",
              "labelSelector": {"matchLabels": {"app": name}}, "matchLabelKeys": ["version"]}
    spec = pod_spec({"name": "c", "readinessProbe": probe} | container) | {"topologySpreadConstraints": [spread]}
    bed.api.call("POST", DEPLOYMENTS, {"metadata": {"name": name}, "spec": {
        "replicas": 0, "selector": {"matchLabels": {"app": name}}, "template": template(name, spec),
        "strategy": {"rollingUpdate": {"maxSurge": options.parallel, "maxUnavailable": 0}}}})

    targets = [(address, 80), *((pod["status"]["podIP"], WEB_PORT) for pod in roll_out(0))]
    for machine in bed.machines.values():
        with machine.entered():
            wait_for(lambda: all(serves_page(*target, "/") for target in targets), f"the Service {name}")
    with sending_requests(bed.machines, address, options.rate) as load:
        for version in range(1, rounds + 1):
            roll_out(version)
    bed.api.call("DELETE", f"{DEPLOYMENTS}/{name}")
    return dataclasses.replace(observer.result(rounds * replicas), load=load)


# ---- Starts ----

def start(bed: Testbed, name: str, count: int, container: Object, serves: Callable[[str], bool]) -> Result:
    """Waits until each pod is Ready or has been restarted."""
    observer, nodes = Observer(bed, name, serves), list(NODE_NUMBERS)
    names = [f"{name}-{number}" for number in range(count)]
    container = {"name": "c", "volumeMounts": [{"name": "out", "mountPath": "/out"}]} | container
    for number, pod in enumerate(names):
        spec = pod_spec(container) | {"nodeName": nodes[number % len(nodes)], "terminationGracePeriodSeconds": 1,
                                      "volumes": [{"name": "out", "hostPath": {"path": str(bed.shared)}}]}
        bed.api.call("POST", PODS, {"metadata": {"name": pod, "labels": {"app": name}}, "spec": spec})

    def have_settled() -> bool:
        observer.poll()
        return all(pod in observer.has_served or observer.restarts[pod] for pod in names)

    wait_for(have_settled, f"the pods of {name}", 180, POLL_S)
    probes = max(read(bed.shared / pod).count("\n") for pod in names)
    bed.api.call("DELETE", f"{PODS}?labelSelector=app%3D{name}")
    return dataclasses.replace(observer.result(count), probes=probes)


def gunicorn(load_s: float = 0, check_s: float = 0, warm_up_s: float = 0) -> Object:
    times = {"LOAD_S": load_s, "CHECK_S": check_s, "WARM_UP_S": warm_up_s}
    return {"image": f"{REGISTRY}/python:1", "env": [{"name": name, "value": str(s)} for name, s in times.items()]}


def slow_worker(bed: Testbed, name: str, options: argparse.Namespace) -> Result:
    """With one abandoned request for each timeout, the worker would need longer than its startup probe allows."""
    probe = {"httpGet": {"port": WEB_PORT, "path": "/healthz"}, "timeoutSeconds": TIME_SCALE,
             "periodSeconds": 5 * TIME_SCALE, "failureThreshold": 6}
    container = gunicorn(load_s=10 * TIME_SCALE, check_s=0.75 * TIME_SCALE) | {"startupProbe": probe}
    return start(bed, name, options.pods, container, serves_http)


def warm_up(bed: Testbed, name: str, options: argparse.Namespace) -> Result:
    probe = {"httpGet": {"port": WEB_PORT, "path": "/healthz"}, "timeoutSeconds": HUNG_AFTER_S}
    return start(bed, name, options.pods, gunicorn(warm_up_s=12) | {"readinessProbe": probe}, serves_http)


def database(bed: Testbed, name: str, options: argparse.Namespace) -> Result:
    """The period is so long that no regular check meets the temporary server."""
    probe = {"exec": {"command": ["/bin/sh", "-c", "echo >>/out/$HOSTNAME; exec /bin/pg_isready -h 127.0.0.1"]},
             "periodSeconds": 60 * TIME_SCALE, "timeoutSeconds": HUNG_AFTER_S}
    container = {"image": f"{REGISTRY}/postgresql:1", "ports": [{"containerPort": DATABASE_PORT}],
                 "readinessProbe": probe}
    return start(bed, name, options.pods, container, accepts_database_clients)


# ---- The end of a Job ----

def receive_upload(listener: socket.socket) -> int:
    received = 0
    with listener.accept()[0] as connection, contextlib.suppress(TimeoutError, ConnectionError):
        connection.settimeout(HUNG_AFTER_S)
        while data := connection.recv(1 << 20):
            received += len(data)
    return received


def upload(bed: Testbed, name: str, options: argparse.Namespace) -> Result:
    """Each pod exits as soon as the kernel has taken its last byte."""
    container = {"name": "c", "image": f"{REGISTRY}/python:1", "command": [images.PYTHON, "-c", UPLOADER]}
    spec = {"completions": options.pods, "backoffLimit": 0,
            "template": template(name, pod_spec(container) | {"restartPolicy": "Never"})}
    with bed.outside.entered():
        listener = socket.create_server((link_address(OUTSIDE), UPLOAD_PORT))
    with listener:
        listener.settimeout(120 * TIME_SCALE)
        bed.api.call("POST", JOBS, {"metadata": {"name": name}, "spec": spec})
        received = sum(receive_upload(listener) for _ in range(options.pods))
    wait_for(lambda: bed.api.call("GET", f"{JOBS}/{name}")["status"].get("succeeded") == options.pods,
             f"the Job {name}", 60, POLL_S)
    return Result(options.pods, lost_bytes=options.pods * UPLOAD_BYTES - received)


@dataclasses.dataclass
class Scenario:
    run: Callable[[Testbed, str, argparse.Namespace], Result]
    image: str | None  # of images.BUILDERS
    has_load: bool = False


SCENARIOS = {
    "nginx": Scenario(functools.partial(update, container={"image": f"{REGISTRY}/nginx:1"}), "nginx", has_load=True),
    "abrupt": Scenario(functools.partial(update, container={"image": BUSYBOX, "command": ["sh", "-c", ABRUPT_SERVER]}),
                       None, has_load=True),
    "gunicorn": Scenario(slow_worker, "python"),
    "warm-up": Scenario(warm_up, "python"),
    "postgresql": Scenario(database, "postgresql"),
    "upload": Scenario(upload, "python"),
}
