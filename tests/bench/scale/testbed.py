# SPDX-License-Identifier: Apache-2.0
"""A control plane with one oarsman node, and the counters that the scale benchmark reads from both."""

import base64
import contextlib
import ctypes
import dataclasses
import http.client
import json
import os
import pathlib
import re
import ssl
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

TESTS = pathlib.Path(__file__).resolve().parents[2]
NODE = "n1"
HEALTHZ_PORT = 10248
CLONE_NEWNET = 0x40000000
ETCD_OPERATIONS = 100  # etcd allows 128 in one transaction.

Object = dict[str, Any]


class BenchError(Exception):
    pass


def run(*command: str | pathlib.Path) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        raise BenchError(f"{' '.join(map(str, command))} exited with {done.returncode}")
    return done.stdout.strip()


def wait_for(what: str, condition: Callable[[], object], seconds: float = 600, pause: float = 0.2) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise BenchError(f"timed out after {seconds} s waiting for {what}")
        time.sleep(pause)


def samples(page: bytes, name: str) -> Iterator[tuple[dict[str, str], float]]:
    """Yields the labels and the value of each sample of a Prometheus metric."""
    for labels, value in re.findall(rf"^{name}(?:\{{(.*)\}})? (\S+)", page.decode(), re.MULTILINE):
        yield dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value)


def to_base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Client:
    """One persistent HTTPS connection with the administrator's certificate."""

    def __init__(self, state: pathlib.Path, host: str, port: int) -> None:
        context = ssl.create_default_context(cafile=state / "pki/ca.crt")
        context.load_cert_chain(state / "pki/admin.crt", state / "pki/admin.key")
        self.connection = http.client.HTTPSConnection(host, port, context=context, timeout=300)

    def send(self, method: str, path: str, body: str | None, headers: dict[str, str]) -> tuple[int, bytes]:
        self.connection.request(method, path, body, headers)
        response = self.connection.getresponse()
        return response.status, response.read()

    def request(self, method: str, path: str, body: Object | None = None, gzip: bool = False) -> tuple[int, bytes]:
        headers = {"Content-Type": "application/json", "Accept-Encoding": "gzip" if gzip else "identity"}
        text = None if body is None else json.dumps(body)
        try:
            return self.send(method, path, text, headers)
        except (ConnectionError, ssl.SSLError):  # The server has closed an idle connection, or has restarted.
            self.connection.close()
            return self.send(method, path, text, headers)

    def must(self, method: str, path: str, body: Object | None = None, gzip: bool = False) -> bytes:
        status, data = self.request(method, path, body, gzip)
        if status >= 300:
            raise BenchError(f"{method} {path}: HTTP {status}: {data[:300]!r}")
        return data

    def exists(self, path: str) -> bool:
        return self.request("GET", path)[0] == 200


@dataclasses.dataclass(frozen=True)
class Cpu:
    """CPU time in milliseconds."""

    agent: float = 0  # This includes the child processes that the agent has reaped.
    pods: float = 0  # This is the time of the supervisors and containers.

    def __sub__(self, other: "Cpu") -> "Cpu":
        return Cpu(self.agent - other.agent, self.pods - other.pods)


class Testbed:
    def __init__(self, state: pathlib.Path) -> None:
        self.state = state
        self.env = dict(re.findall(r"^export (\w+)=(\S+)$", (state / "env").read_text(), re.MULTILINE))
        self.api = Client(state, "127.0.0.1", 6443)
        self.node = Client(state, self.env[f"NODEIP_{NODE}"], 10250)
        self.cgroup = f"{pathlib.Path(self.env['NETNS']).name}-{NODE}"

    def cluster(self, *arguments: str) -> None:
        run(TESTS / "cluster/cluster", "-d", self.state, *arguments)

    def agent(self, command: str, *flags: str) -> None:
        run(TESTS / "cluster/node-oarsman", command, self.state, NODE, *flags)

    def pid(self) -> int:
        return int((self.state / f"oarsman-{NODE}/agent.process").read_text().split()[0])

    def start_agent(self) -> None:
        def serves() -> bool:
            try:
                return self.node.exists("/healthz")
            except OSError:
                self.node.connection.close()
                return False

        self.agent("again")
        wait_for("the agent's API", serves, 120)

    def cgroup_cpu_ms(self, name: str) -> float:
        version_1 = pathlib.Path("/sys/fs/cgroup/cpuacct", self.cgroup, name, "cpuacct.usage")
        version_2 = pathlib.Path("/sys/fs/cgroup", self.cgroup, name, "cpu.stat")
        if version_1.exists():
            return int(version_1.read_text()) / 1e6
        return int(version_2.read_text().split()[1]) / 1e3 if version_2.exists() else 0

    def cpu(self) -> Cpu:
        pid = self.pid()
        fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        children_ms = (int(fields[13]) + int(fields[14])) * 1000 / os.sysconf("SC_CLK_TCK")
        process_clock = ~pid << 3 | 2  # This is the result of clock_getcpuclockid(), which Python lacks.
        return Cpu(time.clock_gettime(process_clock) * 1000 + children_ms,
                   self.cgroup_cpu_ms("kubepods") + self.cgroup_cpu_ms("oarsman-conmon"))

    def settle(self) -> None:
        """Waits until the agent uses less than 1 % of a core for a second. A minute is the limit."""
        for _ in range(60):
            before = self.cpu()
            time.sleep(1)
            if (self.cpu() - before).agent < 10:
                return

    def memory_mib(self) -> float:
        status = pathlib.Path(f"/proc/{self.pid()}/status").read_text()
        return int(re.findall(r"VmRSS:\s+(\d+)", status)[0]) / 1024

    def metric(self, name: str) -> list[tuple[dict[str, str], float]]:
        return list(samples(self.node.must("GET", "/metrics"), name))

    def pod_requests(self) -> int:
        """Counts the API server's requests about single pods, their tokens, ConfigMaps and Secrets."""
        return int(sum(value for labels, value in samples(self.api.must("GET", "/metrics"), "apiserver_request_total")
                       if labels["resource"] in ("pods", "serviceaccounts", "configmaps", "secrets")
                       and labels["scope"] != "cluster" and labels["verb"] != "WATCH"))

    def etcd(self, method: str, body: Object) -> None:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 2379, timeout=300)) as connection:
            connection.request("POST", f"/v3/kv/{method}", json.dumps(body))
            response = connection.getresponse()
            if response.status != 200:
                raise BenchError(f"etcd {method}: HTTP {response.status}: {response.read()[:300]!r}")

    def store_pods(self, pods: list[Object]) -> None:
        """Writes pods directly into etcd, which costs a small part of creating them and patching their status.

        The pods of a transaction share a resource version, which a watch does not expect, so the agent must be stopped.
        """
        for start in range(0, len(pods), ETCD_OPERATIONS):
            self.etcd("txn", {"success": [
                {"request_put": {"key": to_base64("/registry/pods/{namespace}/{name}".format(**pod["metadata"])),
                                 "value": to_base64(json.dumps(pod))}}
                for pod in pods[start:start + ETCD_OPERATIONS]]})


@contextlib.contextmanager
def testbed(max_pods: int, agent_log: pathlib.Path) -> Iterator[Testbed]:
    """Starts a cluster and moves this process into its network namespace. The agent's log is saved at the end."""
    state = pathlib.Path(run(TESTS / "cluster/cluster", "up", "--nodes", NODE))
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(run, TESTS / "cluster/cluster", "-d", state, "down")
        bed = Testbed(state)
        with open(bed.env["NETNS"], "rb") as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET):
                raise BenchError(f"cannot enter {bed.env['NETNS']}: {os.strerror(ctypes.get_errno())}")
        cleanup.callback(run, TESTS / "support/registry", "remove", state / "registry")
        run(TESTS / "support/registry", "start", state / "registry")
        run(TESTS / "support/images", "--push", "127.0.0.1:5000", "pause", "busybox")
        for default in ("serviceaccounts/default", "configmaps/kube-root-ca.crt"):
            wait_for(default, lambda path=default: bed.api.exists(f"/api/v1/namespaces/default/{path}"))  # type: ignore[misc]
        for part in ("scheduler", "controllers"):  # They are not needed any more, and their requests would be counted.
            bed.cluster("stop", part)
        bed.agent("start", "--max-pods", str(max_pods))
        cleanup.callback(bed.agent, "stop")
        cleanup.callback(lambda: agent_log.write_bytes((state / f"oarsman-{NODE}/agent.log").read_bytes()))
        yield bed
