# SPDX-License-Identifier: Apache-2.0
"""A control plane with one oarsman node, and the counters that the scale benchmark reads from both."""

import contextlib
import dataclasses
import pathlib
import re
import time
from collections.abc import Iterator

from testkit.bench import cpu_ms
from testkit.cluster import Cluster, Node, start_cluster
from testkit.system import HarnessError, wait_for

NODE = "n1"
HEALTHZ_PORT = 10248


def samples(page: bytes, name: str) -> Iterator[tuple[dict[str, str], float]]:
    """Yields the labels and the value of each sample of a Prometheus metric."""
    for labels, value in re.findall(rf"^{name}(?:\{{(.*)\}})? (\S+)", page.decode(), re.MULTILINE):
        yield dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value)


@dataclasses.dataclass(frozen=True)
class Cpu:
    """CPU time in milliseconds."""

    agent: float = 0  # This includes the child processes that the agent has reaped.
    pods: float = 0  # This is the time of the supervisors and containers.

    def __sub__(self, other: "Cpu") -> "Cpu":
        return Cpu(self.agent - other.agent, self.pods - other.pods)


class Testbed(Node):
    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, NODE)
        self.api = cluster.api

    def start_agent(self) -> None:
        self.tool("again")
        wait_for(lambda: self.kubelet_api.try_page("/healthz"), "the agent's API", 120, 0.2)

    def cgroup_cpu_ms(self, name: str) -> float:
        version_1 = pathlib.Path("/sys/fs/cgroup/cpuacct", self.cgroup, name, "cpuacct.usage")
        version_2 = pathlib.Path("/sys/fs/cgroup", self.cgroup, name, "cpu.stat")
        if version_1.exists():
            return int(version_1.read_text()) / 1e6
        return int(version_2.read_text().split()[1]) / 1e3 if version_2.exists() else 0

    def cpu(self) -> Cpu:
        if not (pid := self.agent_pid()):
            raise HarnessError("the agent does not run")
        return Cpu(cpu_ms(pid), self.cgroup_cpu_ms("kubepods") + self.cgroup_cpu_ms("oarsman-conmon"))

    def settle(self) -> None:
        """Waits until the agent uses less than 1 % of a core for a second. A minute is the limit."""
        for _ in range(60):
            before = self.cpu()
            time.sleep(1)
            if (self.cpu() - before).agent < 10:
                return

    def memory_mib(self) -> float:
        status = pathlib.Path(f"/proc/{self.agent_pid()}/status").read_text()
        return int(re.findall(r"VmRSS:\s+(\d+)", status)[0]) / 1024

    def metric(self, name: str) -> list[tuple[dict[str, str], float]]:
        return list(samples(self.kubelet_api.page("/metrics"), name))

    def pod_requests(self) -> int:
        """Counts the API server's requests about single pods, their tokens, ConfigMaps and Secrets."""
        return int(sum(value for labels, value in samples(self.api.page("/metrics"), "apiserver_request_total")
                       if labels["resource"] in ("pods", "serviceaccounts", "configmaps", "secrets")
                       and labels["scope"] != "cluster" and labels["verb"] != "WATCH"))


@contextlib.contextmanager
def testbed(max_pods: int, agent_log: pathlib.Path) -> Iterator[Testbed]:
    """Starts a cluster and moves this process into its network namespace. The agent's log is saved at the end."""
    with start_cluster(NODE) as cluster:
        cluster.start_registry("pause", "busybox")
        for part in ("scheduler", "controllers"):  # They are not needed any more, and their requests would be counted.
            cluster.tool("stop", part)
        bed = Testbed(cluster)
        bed.start("--max-pods", str(max_pods))
        cluster.cleanup.callback(lambda: agent_log.write_bytes((bed.directory / "agent.log").read_bytes()))
        yield bed
