# SPDX-License-Identifier: Apache-2.0
"""A case's pod on one node: its directory, its objects, the actions on it, and its facts."""

import asyncio
import contextlib
import functools
import itertools
import json
import os
import re
import shutil
import signal
import socket
import stat
import time
from typing import Any

import observe
import volumes
from case import HOST, LATE, POD, Case, Step, containers_of, runs_to_completion, success_is_final
from testbed import TOLERATIONS, Testbed, Watched
from testkit.api import Object
from testkit.system import HarnessError, all_pids, read
from workload import Workload

SUBRESOURCES = {"image": "", "deadline": "", "resize": "/resize", "debug": "/ephemeralcontainers"}
LINKS = {"tree/inside": "data", "tree/outside": "../data", "tree/returning": "../tree/data", "dangling": "target"}
BLOCKED = re.compile("CreateContainer|ErrImage|ImagePull|InvalidImage")
SELF_EXPLANATORY = "Completed", "Error", "ContainerStatusUnknown", "RestartingAllContainers"
VARYING = {r"\.\.\d{4}_[\d_.]+": "..TIME", r"\d{4}-\d\d-\d\dT[\d:.]+Z": "TIME", r"\b10\.10\d\.\d+\.\d+\b": "POD-IP",
           r"\b10\.77\.0\.[12]\b": "NODE-IP", r"kube-api-access-\w+": "kube-api-access", r"\bnode-[ko]\b": "NODE",
           r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}": "UID"}
_serial = itertools.count()


def normalized(value: object) -> str:
    return normalized_text(value if isinstance(value, str) else json.dumps(value, sort_keys=True))


@functools.lru_cache(maxsize=20000)
def normalized_text(text: str) -> str:
    for pattern, name in VARYING.items():
        text = re.sub(pattern, name, text)
    return text


class Replica:
    def __init__(self, testbed: Testbed, case: Case, kind: str, prefix: str) -> None:
        self.testbed, self.node, self.prefix = testbed, testbed.nodes[kind], prefix
        self.directory = testbed.cluster.directory / "pods" / self.node.name / prefix
        # Only a Unix socket identifies a process. But its hostPath costs a sanitized agent a slow fork for each run.
        self._listener = None if "kubelet" in testbed.nodes else socket.create_server((self.node.address, 0))
        self.manifest = self.bind(case["pod"])
        self.name = self.manifest["metadata"]["name"]
        self.namespace = f"/api/v1/namespaces/{self.node.name}"
        self.url = f"{self.namespace}/pods/{self.name}"
        self.watched = testbed.watched[self.node.name, self.name] = Watched()
        self.workload = Workload(case["on_signal"], {
            each["name"]: each.get("terminationMessagePath", "/dev/termination-log")
            for each in containers_of(self.manifest["spec"])})
        self.is_deleted = self.is_supplied = self.has_lost_sandbox = False
        self._generation = 1
        self._status: tuple[int, dict[str, str], float] = (-1, {}, 0)
        self._server: asyncio.Server | None = None

    @classmethod
    def for_nodes(cls, testbed: Testbed, case: Case, kinds: list[str]) -> list["Replica"]:
        prefix = f"p{next(_serial):06}"
        return [cls(testbed, case, kind, prefix) for kind in kinds]

    def bind(self, value: Object) -> Any:
        def use_tcp(item: Object) -> Object:
            if self._listener and volumes.CONTROL_MOUNT in item.get("volumeMounts", []):
                address, port = self._listener.getsockname()
                item["volumeMounts"].remove(volumes.CONTROL_MOUNT)
                item.setdefault("env", []).append({"name": "CONTROL", "value": f"{port} {address}"})
            return item

        text = json.dumps(value).replace(POD, self.prefix).replace(HOST, str(self.directory))
        return json.loads(text, object_hook=use_tcp)

    async def call(self, method: str, path: str, body: Object | None = None) -> Object:
        """An invalid request returns a Status. A step can be invalid in some states, or be a repetition."""
        return await asyncio.to_thread(self.testbed.cluster.api.call, method, path, body, (400, 403, 404, 409, 422))

    # ---- Actions ----

    async def create(self) -> str:
        """Returns the message with which the API server refuses the pod, if it does."""
        files = self.directory / "files"
        for directory in self.directory / "control", files / "tree/data", files / "data":
            directory.mkdir(parents=True)
        for name in "tree/key", "tree/data/key", "data/key":
            (files / name).write_text(name)
        for name, target in LINKS.items():
            (files / name).symlink_to(target)
        os.mknod(files / "socket", stat.S_IFSOCK | 0o644)
        if self._listener:
            self._server = await asyncio.start_server(self.workload.accept, sock=self._listener)
        else:
            self._server = await asyncio.start_unix_server(self.workload.accept, self.directory / "control/socket")
            (self.directory / "control/socket").chmod(0o666)
        self.manifest["spec"] |= {"nodeName": self.node.name, "tolerations": TOLERATIONS}
        response = await self.call("POST", f"{self.namespace}/pods?fieldValidation=Strict", self.manifest)
        self.watched.is_gone = response["kind"] == "Status"
        # Without these, the API server saves the work of tracking field owners.
        await self.call("PATCH", self.url, {"metadata": {"managedFields": [{}]}})
        return str(response.get("message", ""))

    async def apply(self, step: Step) -> None:
        action, current = step["action"], self.workload.live(step["container"])
        if action in SUBRESOURCES:
            response = await self.call("PATCH", self.url + SUBRESOURCES[action], {"spec": self.bind(step["value"])})
            self._generation = response["metadata"].get("generation", self._generation)
        elif action == "delete":
            self.is_deleted = True
            await self.call("DELETE", self.url)
        elif action == "supply":
            await self.supply()
        elif action == "lose-sandbox":
            self.has_lost_sandbox = True
            self.kill_pause_process()
        elif action == "exit" and current:
            self.workload.exit(step["container"], current, step["value"])
        elif action == "fail" and current:
            current.failing.add(step["value"])
        elif action not in ("wait", "exit", "fail"):
            raise HarnessError(f'unknown action "{action}"')

    async def supply(self) -> None:
        """Creates the late sources, as an init container or a daemon would. One may already be a directory."""
        files, uid = self.directory / "files", self.watched.pod["metadata"]["uid"]
        (files / f"{LATE}-directory").mkdir(exist_ok=True)
        root = self.node.path(self.node.directory / ("root" if self.node.kind == "oarsman" else "kubelet"))
        empty_dirs = root.glob(f"pods/{uid}/volumes/kubernetes.io~empty-dir/*") if self.has_volumes() else ()
        for path in files / f"{LATE}-file", files / "tree" / LATE, *(each / LATE for each in empty_dirs):
            with contextlib.suppress(IsADirectoryError, FileNotFoundError):
                path.write_text("KEY='from a file'\n")
        self.is_supplied = True
        metadata = {"name": f"{self.prefix}-{LATE}"}
        await self.call("POST", f"{self.namespace}/configmaps", {"metadata": metadata, "data": volumes.DATA})
        await self.call("POST", f"{self.namespace}/secrets", {"metadata": metadata, "stringData": volumes.DATA})

    def kill_pause_process(self) -> None:
        """Kills PID 1 of a shared PID namespace. The cgroup proves that the process belongs to this pod."""
        if self.manifest["spec"].get("shareProcessNamespace"):
            for pid in all_pids():
                if (self.watched.pod["metadata"]["uid"] in read(f"/proc/{pid}/cgroup")
                        and re.search(r"^NSpid:.*\t1$", read(f"/proc/{pid}/status"), re.MULTILINE)):
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL)

    async def remove(self, limit_s: float) -> bool:
        """Returns whether the node has deleted the pod in time."""
        self.workload.hold, self.workload.on_signal = ("", ""), {}
        self.workload.release()
        deadline = time.monotonic() + limit_s
        if not self.watched.is_gone:
            await self.call("DELETE", f"{self.url}?gracePeriodSeconds=1")
        while not self.watched.is_gone and time.monotonic() < deadline and not self.testbed.has_crashed():
            await asyncio.sleep(0.1)
        for kind in ("configmaps", "secrets") if self.is_supplied else ():
            await self.call("DELETE", f"{self.namespace}/{kind}/{self.prefix}-{LATE}")
        if self._server:
            self._server.close()
        self.workload.close()
        del self.testbed.watched[self.node.name, self.name]
        shutil.rmtree(self.directory, ignore_errors=True)
        return self.watched.is_gone

    # ---- Observations ----

    def has_volumes(self) -> bool:
        return bool(self.workload.runs) or self.status_facts().get("condition PodReadyToStartContainers") == "True"

    def awaits_volume(self) -> bool:
        """Only events report a failed mount, and the nodes send few, to spare the API server."""
        spec = self.watched.pod.get("spec", self.manifest["spec"])
        debuggers = [] if "debug" in self.workload.runs else spec.get("ephemeralContainers", [])
        waiting = debuggers if self.has_volumes() else containers_of(spec)
        names = {mount["name"] for each in waiting for mount in each.get("volumeMounts", [])}
        return (bool(observe.container_statuses(self.watched.pod))
                and volumes.may_block([each for each in spec["volumes"] if each["name"] in names]))

    def is_held(self) -> bool:
        """While a hook runs or a container stops, the kubelet does nothing else for the pod and sends no status."""
        return any(run.held_in not in ("", "startup") for run in self.workload.live_runs().values())

    def final_init_containers(self) -> list[Object]:
        """These have succeeded, and the API server rejects a status in which they wait or run again."""
        def has_succeeded(name: str) -> bool:
            ended = [run for run in self.workload.runs.get(name, []) if not run.alive]
            return bool(ended) and "exit 0" in ended[-1].events

        spec = self.watched.pod.get("spec", self.manifest["spec"])
        return [each for each in spec.get("initContainers", [])
                if runs_to_completion(spec, each) and has_succeeded(each["name"]) and success_is_final(spec, each)]

    def hidden_runs(self) -> set[str]:
        """The kubelet's status is stale while one of these runs again in a new sandbox."""
        return {each["name"] for each in self.final_init_containers() if self.workload.live(each["name"])}

    def hides_failed_pull(self) -> bool:
        reruns = self.final_init_containers() if self.has_lost_sandbox else []
        return any(each["image"].endswith(":missing") for each in reruns)

    def status_facts(self) -> dict[str, str]:
        version, facts, changed_at = self._status
        if version != self.watched.version:
            latest = {name: normalized(value) for name, value in observe.status_facts(self.watched.pod)}
            latest["object"] = "deleted" if self.watched.is_gone else "exists"
            self._status = self.watched.version, latest, changed_at if latest == facts else time.monotonic()
        return self._status[1]

    def changed_at(self) -> float:
        self.status_facts()
        return max(self._status[2], self.workload.changed_at)

    def facts(self, with_processes: bool) -> dict[str, str]:
        facts = {name: str(value) for name, value in observe.run_facts(self.workload)}
        if not self.is_held() and not self.hidden_runs():
            facts |= self.status_facts()
            for name, runs in self.workload.runs.items():
                if facts.get(f"status.restartCount {name}") == str(len(runs) - 1):
                    facts[f"status.restartCount {name}"] = "as observed"
            for name, run in self.workload.live_runs().items() if with_processes else ():
                facts |= {normalized(fact): normalized(value) for fact, value in observe.process_facts(name, run)}
        return facts

    def awaits_retry(self) -> bool:
        """Returns whether the pod shows an error whose cause may be gone: a late source, or a debugger's target."""
        spec = self.watched.pod.get("spec", {})
        may_recover = self.is_supplied or "ephemeralContainers" in spec
        has_error = any(value.startswith("waiting CreateContainer") for value in self.status_facts().values())
        return may_recover and not self.is_deleted and (has_error or self.awaits_volume())

    def errors(self) -> list[str]:
        """Returns the messages that explain why a start or a resize fails. They are shown, but not compared."""
        states = [state for each in observe.container_statuses(self.watched.pod)
                  for key in ("state", "lastState") for state in each.get(key, {}).values()]
        failures = [state for state in states if state.get("reason") not in SELF_EXPLANATORY]
        failures += [each for each in self.watched.pod.get("status", {}).get("conditions", [])
                     if each["type"] == "PodResizeInProgress"]
        return [f"{self.node.kind}: {each['message']}" for each in failures if "message" in each]

    def failing_starts(self) -> set[str]:
        return {each["name"] for each in observe.container_statuses(self.watched.pod)
                if each["restartCount"] and each["name"] not in self.workload.live_runs()
                and each.get("lastState", {}).get("terminated", {}).get("reason") == "StartError"}

    def pending_work(self) -> str:
        """Names something that the node must still do, whatever the pod's policies are."""
        status, live = self.watched.pod.get("status", {}), self.workload.live_runs()
        if self.is_held() or (self.watched.is_gone and not live):
            return ""
        if self.is_deleted:
            return "the pod is not deleted"
        if status.get("phase") in ("Succeeded", "Failed"):
            return "a container of a finished pod runs" if live else ""
        for name, run in live.items():
            if run.failing & {"liveness", "startup"} or run.events[-1].startswith(("signal", "exit", "preStop")):
                return f"{name} does not stop"
        statuses = observe.container_statuses(self.watched.pod)
        reasons = [each["state"].get("waiting", {}).get("reason", "") for each in statuses]
        is_blocked = self.awaits_volume() or self.hides_failed_pull() or any(map(BLOCKED.match, reasons))
        if (hidden := self.hidden_runs()) and self.node.kind == "kubelet":
            return ""
        if {each["name"] for each in statuses if "running" in each["state"]} | hidden != live.keys():
            return "the status does not show the running containers"
        spec = self.manifest["spec"]
        is_initializing = any(run.held_in for run in live.values()) or any(
            each["name"] in live and runs_to_completion(spec, each) for each in containers_of(spec))
        if not is_blocked and (not live or "CrashLoopBackOff" in reasons or (any(reasons) and not is_initializing)):
            return "a container does not start"
        if not is_blocked and status.get("observedGeneration", 0) < self._generation:
            return "the status is of an older spec"
        return ""
