# SPDX-License-Identifier: Apache-2.0
"""The cluster that all trials share: its nodes, the watches of their pods, and their restarts and reboots."""

import asyncio
import collections
import contextlib
import dataclasses
import functools
import json
import threading
import time
from collections.abc import AsyncIterator, Callable
from typing import Protocol

import csi
import volumes
import workload
from case import IMAGE
from machine import SHUTDOWN_S, Machine
from testkit.api import NETWORK_ERRORS, Object
from testkit.cluster import Cluster, Node
from testkit.system import TIME_SCALE, HarnessError, read, wait_for

# Each node has a namespace of its own name.
NODES = {"kubelet": "node-k", "oarsman": "node-o"}
MILLICORES = 1800  # for the requests of all pods on a node
MAX_BUSY = 20  # With more pods in motion, the kubelet falls so far behind that it seems to differ.
TOLERATIONS = [{"operator": "Exists"}]
OFFLINE_S = 7  # After a boot, oarsman waits 5 s for the API server before it starts pods.
CATCH_UP_S = 15 * TIME_SCALE  # for the last statuses before a reboot, and for the starts without the API server


@dataclasses.dataclass
class Watched:
    """What the API server has of one pod."""

    pod: Object = dataclasses.field(default_factory=dict)
    is_gone: bool = False
    version: int = 0
    changed_at: float = 0


class Waiter(Protocol):
    """A trial that waits for a reboot."""

    def has_shut_down(self, is_offline: bool) -> bool: ...

    def cut_power(self) -> None: ...

    def check_offline_start(self) -> bool: ...


async def wait_at_most(seconds: float, condition: Callable[[], bool]) -> None:
    """A node that is not done by then differs from the other one afterwards."""
    deadline = time.monotonic() + seconds
    while not condition() and time.monotonic() < deadline:
        await asyncio.sleep(0.2)


class Testbed:
    def __init__(self, cluster: Cluster, kinds: list[str], parallel: int) -> None:
        self.cluster, self.parallel = cluster, parallel
        self.nodes = {kind: Node(cluster, NODES[kind], kind) for kind in kinds}
        self.machines = {kind: Machine(node) for kind, node in self.nodes.items()}
        self.allocatable: dict[str, str] = {}  # of oarsman's node
        self.watched: dict[tuple[str, str], Watched] = {}
        self.coverage: collections.Counter[str] = collections.Counter()  # of all attempts
        self.busy: set[object] = set()  # the trials that wait for the kubelet
        self._loop = asyncio.get_running_loop()
        self._turns = asyncio.Lock()
        self._planned: dict[object, str] = {}  # the interruption that the task of a running trial still needs
        self._waiting: list[Waiter] = []
        self._active = self._millicores = self._restarts = self._served = 0
        self._is_restarting, self._alive_at = False, 0.0

    # ---- Setup ----

    def start(self) -> None:
        self.cluster.tool("stop", "scheduler")  # The pods name their node.
        self.cluster.start_registry("pause")
        workload.push_images(self.cluster.directory)
        self._create_objects()
        self.cluster.tool("stop", "controllers")  # They have filled the namespaces, and would only cost CPU time.
        for machine in self.machines.values():
            machine.start()
        self.allocatable = self.cluster.api.call("GET", f"/api/v1/nodes/{NODES['oarsman']}")["status"]["allocatable"]
        self._run_canaries()
        threading.Thread(target=self._watch_pods, daemon=True).start()

    def _create_objects(self) -> None:
        def create(path: str, name: str, **fields: object) -> None:
            self.cluster.api.call("POST", path, {"metadata": {"name": name}, **fields})

        create("/apis/scheduling.k8s.io/v1/priorityclasses", "raised", value=1000)
        create("/apis/storage.k8s.io/v1/csidrivers", volumes.DRIVER, spec=csi.DRIVER_SPEC)
        create("/apis/node.k8s.io/v1/runtimeclasses", "runc", handler="runc",
               overhead={"podFixed": {"cpu": "2m", "memory": "10Mi"}})
        create("/apis/certificates.k8s.io/v1/clustertrustbundles", "present",
               spec={"trustBundle": read(self.cluster.directory / "pki/ca.crt")})
        for node in self.nodes.values():
            create("/api/v1/namespaces", node.name)
            create(f"/api/v1/namespaces/{node.name}/configmaps", "present", data=volumes.DATA)
            create(f"/api/v1/namespaces/{node.name}/secrets", "present", stringData=volumes.DATA)
            for path in "serviceaccounts/default", "configmaps/kube-root-ca.crt":
                url = f"/api/v1/namespaces/{node.name}/{path}"
                wait_for(functools.partial(self.cluster.api.find, url), url)

    def _run_canaries(self) -> None:
        """Runs a pod with all images on each node. It shows that the agent serves pods, and pulls the images."""
        def has_run(url: str) -> bool:
            states = json.dumps([each["state"] for each in api.call("GET", url)["status"].get("containerStatuses", [])])
            return ("terminated" in states and "ContainerCreating" not in states) or not agent.agent_pid()

        api, agent, urls = self.cluster.api, self.nodes["oarsman"], []
        for node in self.nodes.values():
            spec = {"nodeName": node.name, "tolerations": TOLERATIONS, "restartPolicy": "Never",
                    "containers": [{"name": tag, "image": f"{IMAGE}:{tag}"} for tag in workload.TAGS]}
            path = f"/api/v1/namespaces/{node.name}/pods"
            name = api.call("POST", path, {"metadata": {"generateName": "canary-"}, "spec": spec})["metadata"]["name"]
            urls.append(f"{path}/{name}")
        for url in urls:
            wait_for(functools.partial(has_run, url), url, 120, 0.2)
            api.call("DELETE", url)
        for machine in self.machines.values():
            machine.driver.start()

    # ---- The watch ----

    def _watch_pods(self) -> None:
        version = ""
        while not self._loop.is_closed():
            url = f"/api/v1/pods?watch=true&resourceVersion={version}"
            with contextlib.suppress(*NETWORK_ERRORS, ValueError, RuntimeError), self.cluster.api.stream(url) as lines:
                for change in map(json.loads, lines):
                    version = change["object"]["metadata"].get("resourceVersion", "")
                    if change["type"] != "ERROR":
                        self._loop.call_soon_threadsafe(self._on_pod, change["type"], change["object"])
            time.sleep(0.2)

    def _on_pod(self, change: str, pod: Object) -> None:
        if watched := self.watched.get((pod["metadata"]["namespace"], pod["metadata"]["name"])):
            watched.pod, watched.is_gone = pod, change == "DELETED"
            watched.version += 1
            watched.changed_at = time.monotonic()

    # ---- Sharing the nodes ----

    @contextlib.asynccontextmanager
    async def turn(self, millicores: int, alone: bool, interruption: str) -> AsyncIterator[None]:
        """Waits until a trial may run. After a crash, the node is replaced first."""
        weight = MILLICORES if alone else min(millicores, MILLICORES)
        async with self._turns:
            while (self._active >= self.parallel or self._millicores + weight > MILLICORES
                   or self._is_restart_near() or len(self.busy) >= MAX_BUSY or self.has_crashed()
                   or (interruption and set(self._planned.values()) - {interruption})):
                if not self._active and self.has_crashed():
                    await asyncio.to_thread(self._replace_node)
                await asyncio.sleep(0.02)
            self._active += 1
            self._served += 1
            self._millicores += weight
            if interruption:
                self._planned[asyncio.current_task()] = interruption
        try:
            yield
        finally:
            self._active -= 1
            self._millicores -= weight
            self._planned.pop(asyncio.current_task(), None)

    def _is_restart_near(self) -> bool:
        """A new trial would delay the restart for all that wait for it."""
        return self._is_restarting or len(self._waiting) > self.parallel // 2

    def has_crashed(self) -> bool:
        if time.monotonic() - self._alive_at < 0.05 or self._is_restarting:  # All trials call this in their loops.
            return False
        if self.nodes["oarsman"].agent_pid():
            self._alive_at = time.monotonic()
            return False
        return True

    def _replace_node(self) -> None:
        self.machines["oarsman"].replace()
        self._run_canaries()
        if self.has_crashed():
            raise HarnessError("the agent crashes without a generated pod")

    # ---- Restarts and reboots ----

    async def interrupt(self, interruption: str, waiter: Waiter) -> None:
        """A restart or a reboot affects all pods. So it happens when every running trial has arrived here."""
        restarts = self._restarts
        self._waiting.append(waiter)
        try:
            while self._restarts == restarts and not self.has_crashed():
                if len(self._waiting) == self._active and not self._is_restarting:
                    await self._perform(interruption)
                else:
                    await asyncio.sleep(0.1)
        finally:
            if waiter in self._waiting:
                self._waiting.remove(waiter)

    async def _perform(self, interruption: str) -> None:
        self._is_restarting = True
        try:
            if interruption == "restart-agent":
                await self._on_machines(self._restart_agent)
            else:
                await self._reboot(is_graceful="shutdown" in interruption, is_offline="offline" in interruption)
            await asyncio.to_thread(self._run_canaries)
        finally:
            self._is_restarting, self._served = False, 0
            self._restarts += 1
            self._planned.clear()
            self._waiting.clear()

    async def _on_machines(self, action: Callable[[Machine], None]) -> None:
        await asyncio.gather(*(asyncio.to_thread(action, each) for each in self.machines.values()))

    def _restart_agent(self, machine: Machine) -> None:
        """The leak sanitizer runs only after SIGTERM, so an agent that has served many pods gets that signal."""
        machine.restart_agent("term" if not machine.is_kubelet and self._served > 2 * self.parallel else "kill")

    async def _reboot(self, is_graceful: bool, is_offline: bool) -> None:
        if is_offline:
            await asyncio.to_thread(self.cluster.tool, "blackhole", "on")
        if is_graceful:
            await self._on_machines(Machine.begin_shutdown)
            await wait_at_most(SHUTDOWN_S + CATCH_UP_S, lambda: all(map(Machine.has_shut_down, self.machines.values())))
            await wait_at_most(CATCH_UP_S, lambda: all(each.has_shut_down(is_offline) for each in self._waiting))
        for each in self._waiting:
            each.cut_power()
        await self._on_machines(lambda machine: machine.power_off(is_graceful))
        if not is_offline:
            await self._on_machines(Machine.boot)
            return
        await asyncio.to_thread(self.machines["oarsman"].boot)
        await asyncio.sleep(OFFLINE_S)
        await wait_at_most(CATCH_UP_S, lambda: not [each for each in self._waiting if not each.check_offline_start()])
        await asyncio.to_thread(self.cluster.tool, "blackhole", "off")
        if kubelet := self.machines.get("kubelet"):  # It would have started nothing without the API server.
            await asyncio.to_thread(kubelet.boot)
