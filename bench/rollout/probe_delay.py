# SPDX-License-Identifier: Apache-2.0
"""Measures how soon a probe's success shows, and what probes cost that never succeed."""

import concurrent.futures
import json
import os
import pathlib
import random
import time

import workloads
from testkit.api import PODS, Api, Object
from testkit.bench import cpu_ms
from testkit.cluster import BUSYBOX
from testkit.system import HarnessError, wait_for

KINDS = "http", "tcp", "grpc", "exec"
ROUNDS, PODS_PER_KIND = 7, 3
FIRST_PORT, ETCD_PORT = 18000, 2379
NEVER_READY_PODS, FIRST_MINUTE_S, IDLE_SAMPLE_S = 50, 65, 20


def is_ready(pod: Object) -> bool:
    return any((c["type"], c["status"]) == ("Ready", "True") for c in pod["status"].get("conditions", []))


def gated_pod(name: str, kind: str, port: int, directory: pathlib.Path) -> Object:
    """Its server starts when the FIFO with its name gets a line. The gRPC server is a relay to etcd's."""
    probes: dict[str, Object] = {"http": {"httpGet": {"path": "/passwd", "port": port}},
                                 "tcp": {"tcpSocket": {"port": port}},
                                 "grpc": {"grpc": {"port": port}},
                                 "exec": {"exec": {"command": ["test", "-e", "/dev/shm/up"]}}}
    server = f"nc -ll -p {port} -e nc 127.0.0.1 {ETCD_PORT}" if kind == "grpc" else f"httpd -f -p {port} -h /etc"
    container = {"name": "c", "image": BUSYBOX, "readinessProbe": probes[kind],
                 "command": ["sh", "-c", f"read line </gates/{name}; : >/dev/shm/up; exec {server}"],
                 "volumeMounts": [{"name": "gates", "mountPath": "/gates"}]}
    spec = workloads.pod_spec(container) | {"terminationGracePeriodSeconds": 0, "hostNetwork": kind == "grpc",
                                            "volumes": [{"name": "gates", "hostPath": {"path": str(directory)}}]}
    return {"metadata": {"name": name}, "spec": spec}


def time_gated_pod(api: Api, pod: Object, gate: pathlib.Path, start_s: float) -> float:
    """Returns the milliseconds from the moment at which the probe can pass until the watch shows Ready."""
    name = pod["metadata"]["name"]
    with api.stream(f"{PODS}?watch=1&timeoutSeconds=60&fieldSelector=metadata.name%3D{name}") as events:
        api.call("POST", PODS, pod)
        with open(gate, "wb", buffering=0) as fifo:  # This returns when the container has started.
            time.sleep(start_s)
            opened = time.monotonic()
            fifo.write(b"\n")
        for line in events:
            if is_ready(json.loads(line)["object"]):
                return (time.monotonic() - opened) * 1000
    raise HarnessError(f"pod {name} did not become Ready")


def measure_delays(api: Api, directory: pathlib.Path) -> dict[str, list[float]]:
    """Returns the samples of each kind of probe."""
    generator = random.Random(1)
    samples: dict[str, list[float]] = {kind: [] for kind in KINDS}
    port = FIRST_PORT
    directory.mkdir()
    for _ in range(ROUNDS):
        with concurrent.futures.ThreadPoolExecutor(len(KINDS) * PODS_PER_KIND) as pool:
            jobs = []
            for kind in KINDS * PODS_PER_KIND:
                port += 1
                name, start_s = f"{kind}-{port}", generator.uniform(0.3, 3)
                gate = directory / name
                os.mkfifo(gate)
                job = pool.submit(time_gated_pod, api, gated_pod(name, kind, port, directory), gate, start_s)
                jobs.append((kind, job))
        for kind, job in jobs:
            samples[kind].append(job.result())
        delete_pods(api)
    return samples


def delete_pods(api: Api) -> None:
    api.call("DELETE", PODS)
    wait_for(lambda: not api.call("GET", PODS)["items"], "the deletion of the pods", 120, 0.2)


def measure_never_ready(api: Api, agent_pid: int) -> float:
    """Returns the percentage of a core that the agent uses for pods whose port stays closed."""
    container = {"name": "c", "image": BUSYBOX, "command": ["sleep", "1000"],
                 "readinessProbe": {"httpGet": {"port": 8080}}}
    spec = workloads.pod_spec(container) | {"terminationGracePeriodSeconds": 0}
    for number in range(NEVER_READY_PODS):
        api.call("POST", PODS, {"metadata": {"name": f"never-{number}"}, "spec": spec})
    time.sleep(FIRST_MINUTE_S)
    before_ms = cpu_ms(agent_pid)
    time.sleep(IDLE_SAMPLE_S)
    percent = (cpu_ms(agent_pid) - before_ms) / IDLE_SAMPLE_S / 10
    delete_pods(api)
    return percent
