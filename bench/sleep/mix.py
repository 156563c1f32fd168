# SPDX-License-Identifier: Apache-2.0
"""The step "mix": fills a node with the applications of charts.py, restarts them all twice, and visits them."""

import argparse
import contextlib
import itertools
import json
import math
import os
import pathlib
import random
import re
import statistics
import subprocess
import tarfile
import time
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator

import charts
from testkit.api import PODS, Object
from testkit.bench import Results
from testkit.cluster import Cluster
from testkit.sleep import ON_MACHINE, SleepNode
from testkit.system import HarnessError, wait_for

DENSITY_TARGETS = {"file": 5, "zram": 2.5}
RESPONSE_TARGET_MS = 100
EVICTION_THRESHOLD_MIB = 100
FULL_SHARE = 0.8  # No pod is added once this much of the memory is in use, because the node cannot see the pool.
SCRAPE_INTERVAL_S = 30
OFFER_WAIT_S = 60  # beyond the idle time
PROMETHEUS = "127.0.0.1:19090"
MIB = 1 << 20
SHUTDOWN_GRACE_S = 30
MACHINE_SWAP = {
    "file": "fallocate -l {}M /srv/swap; chmod 600 /srv/swap; mkswap -q /srv/swap; swapon /srv/swap",
    "zram": "busybox modprobe zram || :; echo {}M >/sys/block/zram0/disksize; mkswap -q /dev/zram0; swapon /dev/zram0",
}


def chart_of(name: str) -> charts.Chart:
    return charts.CHARTS[name.partition("-")[0]]


class Prometheus:
    def __init__(self, directory: pathlib.Path) -> None:
        self.directory, self.targets = directory, directory / "targets.json"

    @contextlib.contextmanager
    def running(self, archive: pathlib.Path) -> Iterator[None]:
        program, config = self.directory / "prometheus", self.directory / "config.json"
        with tarfile.open(archive) as tar:
            program.write_bytes(source.read() if (source := tar.extractfile("./usr/bin/prometheus")) else b"")
        program.chmod(0o755)
        self.scrape({})
        config.write_text(json.dumps({"scrape_configs": [{
            "job_name": "pods", "scrape_interval": f"{SCRAPE_INTERVAL_S}s",
            "file_sd_configs": [{"files": [str(self.targets)]}]}]}))
        with subprocess.Popen([program, f"--config.file={config}", f"--storage.tsdb.path={self.directory}/series",
                               f"--web.listen-address={PROMETHEUS}", "--log.level=error"]) as process:
            try:
                yield
            finally:
                process.terminate()

    def scrape(self, addresses: dict[str, str]) -> None:
        draft = self.targets.with_suffix(".new")
        draft.write_text(json.dumps([{"targets": [f"{address}:{chart_of(name).metrics_port}"]}
                                     for name, address in addresses.items()]))
        draft.rename(self.targets)

    def query(self, expression: str) -> int:
        url = f"http://{PROMETHEUS}/api/v1/query?query={urllib.parse.quote(expression)}"
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as response:
            if not (result := json.load(response)["data"]["result"]):
                raise HarnessError("Prometheus has scraped nothing")
        return int(result[0]["value"][1])


class Mix:
    def __init__(self, cluster: Cluster, options: argparse.Namespace, results: Results,
                 pool_mib: Callable[[], float]) -> None:
        self.cluster, self.options, self.results, self.pool_mib = cluster, options, results, pool_mib
        self.directory = cluster.directory / "mix"
        self.prometheus = Prometheus(self.directory)
        self.machine_state = self.directory / "machine-state"
        self.environment = {"PATH": f"{self.directory}:{os.environ['PATH']}",
                            "OARSMAN_KUBELET": f"shutdownGracePeriod: {SHUTDOWN_GRACE_S}s"}
        self.addresses: dict[str, str] = {}
        self.counters: dict[str, int] = {}
        self.pool_before_mib = pool_mib()

    def start_on_host(self, node: SleepNode, *flags: str) -> None:
        """The node's size is the limit of its pods' cgroup. The agent asks "systemctl" whether the machine stops."""
        total_mib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGESIZE") // MIB
        reserved_mib = total_mib - self.options.mix_memory - EVICTION_THRESHOLD_MIB
        systemctl = self.directory / "systemctl"
        systemctl.write_text(f"#!/bin/sh\ncat {self.machine_state}\n")
        systemctl.chmod(0o755)
        self.machine_state.write_text("running\n")
        node.tool("start", f"--system-reserved=memory={reserved_mib}Mi", *flags, **self.environment)

    def start_on_machine(self, node: SleepNode, *flags: str) -> None:
        node.tool("start", *flags, NODE_MEMORY=str(self.options.mix_memory), **self.environment)
        if node.kind == "oarsman":
            node.shell(MACHINE_SWAP[self.options.swap].format(self.options.swap_mib))

    @contextlib.contextmanager
    def node(self, kind: str, *flags: str) -> Iterator[SleepNode]:
        node = SleepNode(self.cluster, "n1" if kind == "oarsman" else "n2", kind)
        start = self.start_on_machine if ON_MACHINE else self.start_on_host
        start(node, "--max-pods=250", f"--eviction-hard=memory.available<{EVICTION_THRESHOLD_MIB}Mi", *flags)
        try:
            yield node
        finally:
            node.tool("stop")
            self.cluster.api.call("DELETE", f"{PODS}?gracePeriodSeconds=0")
            self.cluster.api.call("DELETE", f"/api/v1/nodes/{node.name}")

    def used_mib(self, node: SleepNode) -> float:
        """Returns the working set of all pods, and the compressed pool."""
        page = wait_for(lambda: node.kubelet_api.try_page("/metrics/resource"), "the node's API", 60, 0.5).decode()
        pods = sum(map(float, re.findall(r"^pod_memory_working_set_bytes\S+ (\S+)", page, re.MULTILINE)))
        return pods / MIB + self.pool_mib() - self.pool_before_mib

    def create(self, node: SleepNode, name: str, is_bound: bool = False) -> None:
        data = pathlib.Path("/srv/data") if ON_MACHINE else self.directory / node.kind
        body = charts.manifest(name, chart_of(name), node.name, data, self.options.mix_idle)
        if is_bound:
            body["spec"]["nodeName"] = node.name
        self.cluster.api.call("POST", PODS, body)

    def is_scheduled(self, name: str) -> bool:
        return "nodeName" in self.cluster.api.call("GET", f"{PODS}/{name}")["spec"]

    def await_address(self, node: SleepNode, name: str) -> None:
        wait_for(lambda: self.is_scheduled(name), f"a node for pod {name}", 3600, 1)
        self.addresses[name] = node.await_ready(name, 1)[0]

    def fill(self, node: SleepNode, patience_s: float) -> int:
        """Adds pods until one finds no room for that long. Returns their number."""
        self.addresses = {}
        for i, kind in enumerate(itertools.cycle(charts.CHARTS)):
            name, deadline = f"{kind}-{i}", time.monotonic() + patience_s
            while self.used_mib(node) > FULL_SHARE * self.options.mix_memory and time.monotonic() < deadline:
                time.sleep(2)
            if time.monotonic() < deadline:
                self.create(node, name)
            while time.monotonic() < deadline and not self.is_scheduled(name):
                time.sleep(0.5)
            if time.monotonic() >= deadline:
                self.cluster.api.send("DELETE", f"{PODS}/{name}?gracePeriodSeconds=0")
                break
            self.await_address(node, name)
            self.counters[name] = chart_of(name).visit(self.addresses[name])
            self.prometheus.scrape(self.addresses)
        return len(self.addresses)

    def visit(self, name: str) -> bool:
        """Returns false if a database has lost an acknowledged write."""
        before = self.counters[name]
        self.counters[name] = chart_of(name).visit(self.addresses[name])
        return not before or self.counters[name] == before + 1

    def await_sleep(self, node: SleepNode) -> None:
        wait_for(lambda: node.metric("oarsman_sleeping_pods") == len(self.addresses), "the sleep of all pods",
                 10 * self.options.mix_idle + OFFER_WAIT_S, 1)

    def count_casualties(self, node: SleepNode) -> int:
        pods: list[Object] = self.cluster.api.call("GET", PODS)["items"]
        restarts = sum(c["restartCount"] for pod in pods for c in pod["status"].get("containerStatuses", []))
        return int(restarts) + node.metric("kubelet_evictions")

    def shut_down(self, node: SleepNode) -> None:
        if ON_MACHINE:  # The response may be lost.
            with contextlib.suppress(HarnessError):
                node.shell("systemctl start --no-block --job-mode=replace-irreversibly soft-reboot.target")
            wait_for(lambda: all(pod["status"]["phase"] != "Running"
                                 for pod in self.cluster.api.call("GET", PODS)["items"]), "the pods' end", 300, 1)
        else:
            self.machine_state.write_text("stopping\n")
            node.tool("term", OARSMAN_TIME_SCALE="10")
            self.machine_state.write_text("running\n")
            node.tool("again", **self.environment)
        node.delete_pods()

    def restart_all(self, node: SleepNode, event: str, end_pods: Callable[[], None]) -> None:
        """Ends all pods in their sleep, starts them again together, and compares their counters."""
        self.await_sleep(node)
        self.prometheus.scrape({})
        casualties, began = self.count_casualties(node), time.monotonic()
        end_pods()
        self.results.add(f"mix: duration of {event}", time.monotonic() - began, "s")
        began = time.monotonic()
        for name in self.addresses:
            self.create(node, name, is_bound=True)
        for name in self.addresses:
            self.await_address(node, name)
        self.results.add(f"mix: duration of the start after {event}", time.monotonic() - began, "s")
        self.prometheus.scrape(self.addresses)
        self.results.add(f"mix: databases that have lost data in {event}",
                         sum(not self.visit(name) for name in self.addresses), "", 0,
                         f"of {sum(map(bool, self.counters.values()))}")
        self.results.add(f"mix: evictions and restarts around {event}", casualties + self.count_casualties(node), "", 0)

    def allocatable(self, node: SleepNode) -> Object:
        return dict(self.cluster.api.call("GET", f"/api/v1/nodes/{node.name}")["status"]["allocatable"])

    def visit_all(self, node: SleepNode) -> None:
        """A tenth of the pods get a visitor in each minute."""
        self.await_sleep(node)
        names, began = list(self.addresses), time.monotonic()
        seconds, interval_s = self.options.mix_seconds, 600 / len(names)
        samples: list[float] = []
        failures, peak_mib, offers = 0, 0.0, [self.allocatable(node)]
        random.shuffle(names)
        for i, name in zip(range(math.ceil(seconds / interval_s)), itertools.cycle(names), strict=False):
            start = time.perf_counter()
            try:
                failures += not self.visit(name)
            except (HarnessError, OSError) as error:
                print(f"{name}: {error}", flush=True)
                failures += 1
            samples.append((time.perf_counter() - start) * 1000)
            peak_mib = max(peak_mib, self.used_mib(node))
            offers.append(self.allocatable(node))
            time.sleep(max(0, began + min((i + 1) * interval_s, seconds) - time.monotonic()))
        scrapes = self.prometheus.query(f"sum(count_over_time(up[{seconds}s]))")
        failed_scrapes = scrapes - self.prometheus.query(f"sum(sum_over_time(up[{seconds}s]))")
        self.results.add("mix: first response, p95", sorted(samples)[math.ceil(0.95 * len(samples)) - 1], "ms",
                         RESPONSE_TARGET_MS,
                         f"of {len(samples)}, median {statistics.median(samples):.0f}, slowest {max(samples):.0f}")
        self.results.add("mix: peak memory of the pods, with the pool", peak_mib, "MiB", self.options.mix_memory,
                         f"{node.metric('oarsman_sleeping_pods')} asleep at the end")
        self.results.add("mix: changes of the Node's allocatable resources",
                         sum(a != b for a, b in itertools.pairwise(offers)), "")
        self.results.add("mix: failed requests", failures, "", 0)
        self.results.add("mix: failed scrapes", failed_scrapes, "", 0, f"of {scrapes}")
        self.results.add("mix: evictions and restarts", self.count_casualties(node), "", 0)

    def run(self) -> None:
        self.directory.mkdir()
        size = f"{self.options.mix_memory} MiB"
        with self.prometheus.running(self.options.mix_archive):
            baseline = 0
            if not self.options.alone:
                with self.node("kubelet") as node:
                    baseline = self.fill(node, 15)
                self.results.add(f"kubelet, mix: pods on a node of {size}", baseline, "")
            with self.node("oarsman", "--pod-sleep=true", f"--pod-sleep-overcommit={self.options.mix_factor}") as node:
                pods = self.fill(node, self.options.mix_idle + OFFER_WAIT_S)
                self.results.add(f"mix: pods on a node of {size}", pods, "")
                if baseline:  # A target is an upper bound.
                    self.results.add("mix: the kubelet's pods for each of oarsman's", baseline / pods, "",
                                     1 / DENSITY_TARGETS[self.options.swap], f"{pods / baseline:.1f} times as many")
                self.restart_all(node, "a drain", node.delete_pods)
                self.restart_all(node, "a shutdown", lambda: self.shut_down(node))
                self.visit_all(node)
