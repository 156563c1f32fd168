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
from case import HOST, LATE, LONG_PERIOD_S, POD, Case, Step, containers_of, runs_to_completion, success_is_final
from expected import Expected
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
# Without the API server, a pod with one of these may have to wait, or does not run again.
NEEDS_API = re.compile(f'secret|"csi"|TrustBundle|missing|{LATE}|"Never"|"OnFailure"', re.IGNORECASE)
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
        self.machine = testbed.machines[kind]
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
        self.last_changes: list[str] = []  # the facts of the status that changed last
        self._generation = 1
        self._actions: set[str] = set()
        self._specs: list[Object] = []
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
        for volume in self.manifest["spec"]["volumes"]:
            if claim := volume.get("persistentVolumeClaim"):
                await asyncio.to_thread(self.machine.driver.create_claim, claim["claimName"])
        self.manifest["spec"] |= {"nodeName": self.node.name, "tolerations": TOLERATIONS}
        response = await self.call("POST", f"{self.namespace}/pods?fieldValidation=Strict", self.manifest)
        self.watched.is_gone = response["kind"] == "Status"
        self._record_spec(response)
        # Without these, the API server saves the work of tracking field owners.
        await self.call("PATCH", self.url, {"metadata": {"managedFields": [{}]}})
        return str(response.get("message", ""))

    def _record_spec(self, response: Object) -> None:
        if response["kind"] == "Pod" and not self._actions & {"delete", "deadline"}:
            self._specs.append(response["spec"])

    async def apply(self, step: Step) -> None:
        """The testbed performs a restart or a reboot afterwards."""
        action, current = step["action"], self.workload.live(step["container"])
        self._actions.add(action)
        if action in SUBRESOURCES:
            response = await self.call("PATCH", self.url + SUBRESOURCES[action], {"spec": self.bind(step["value"])})
            self._generation = response["metadata"].get("generation", self._generation)
            self._record_spec(response)
        elif action == "reboot":
            self.has_lost_sandbox = True
            self._actions.add(step["value"])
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
        elif action not in ("wait", "exit", "fail", "restart-agent"):
            raise HarnessError(f'unknown action "{action}"')

    async def supply(self) -> None:
        """Creates the late sources, as an init container or a daemon would. One may already be a directory."""
        files, uid = self.directory / "files", self.watched.pod["metadata"]["uid"]
        (files / f"{LATE}-directory").mkdir(exist_ok=True)
        root = self.node.path(self.machine.root)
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
            if changes := [f"{name}: {value}" for name, value in latest.items() if facts.get(name) != value]:
                self.last_changes, changed_at = changes, self.watched.changed_at
            self._status = self.watched.version, latest, changed_at
        return self._status[1]

    def changed_at(self) -> float:
        self.status_facts()
        return max(self._status[2], self.workload.changed_at)

    def counted_status(self) -> dict[str, str]:
        """A restart count is compared with the node's own runs first."""
        facts = dict(self.status_facts())
        for name, runs in self.workload.runs.items():
            if facts.get(f"status.restartCount {name}") == str(len(runs) - 1):
                facts[f"status.restartCount {name}"] = "as observed"
        return facts

    def facts(self, with_processes: bool) -> dict[str, dict[str, str]]:
        """Returns the facts by subject. A subject is compared only if both nodes have it."""
        subjects = {"runs": {name: str(value) for name, value in observe.run_facts(self.workload)}}
        if self.is_held() or self.hidden_runs() or not self.watched.pod:
            return subjects
        subjects["status"] = self.counted_status()
        spec = self.watched.pod["spec"]
        for volume in (each for each in spec["volumes"] if each.keys() & {"csi", "persistentVolumeClaim"}):
            requests = self.machine.driver.requests(self.watched.pod, volume)
            states = [state for kind, state in (("stage", "staged"), ("publish", "published")) if kind in requests]
            subjects["status"][f"volume {volume['name']}"] = ", ".join(states) or "released"
            for kind, request in requests.items():
                subjects[f"{kind} {volume['name']}"] = {f"csi {volume['name']} {kind}": normalized(request)}
        for container in containers_of(spec) if with_processes else ():
            if run := self.workload.live(container["name"]):
                facts = observe.process_facts(container["name"], run, observe.mounts_of(spec, container))
                subjects[f"process {container['name']}"] = {normalized(fact): normalized(each) for fact, each in facts}
        return subjects

    def sub_path_sources(self) -> set[tuple[str, str]]:
        """Returns the facts that each subPath of a volume of API objects would have if it were mounted now."""
        spec, facts = self.watched.pod["spec"], set()
        directory = self.node.path(self.machine.root) / "pods" / self.watched.pod["metadata"]["uid"] / "volumes"
        for container in containers_of(spec):
            for point, mount in observe.mounts_of(spec, container).items():
                for volume in directory.glob(f"*/{mount.volume}") if mount.sub_path else ():
                    below = "." if mount.sub_path == "." else f"..data/{mount.sub_path.replace('..data', '.')}"
                    found = observe.file_facts(f"{container['name']} {point}", f"{volume}/{below}", mount.suffix)
                    facts |= {(normalized(fact), normalized(value)) for fact, value in found}
        return facts

    def expected(self, files: set[tuple[str, str]]) -> Expected:
        return Expected(self.watched.pod, self._specs, self.workload.runs, self.counted_status(), self._actions, files,
                        self.testbed.allocatable)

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

    def slowly_probed(self) -> set[str]:
        """Returns the running containers whose readiness can take longer than the nodes are given to come to rest."""
        return {each["name"] for each in containers_of(self.manifest["spec"]) if self.workload.live(each["name"])
                and each.get("readinessProbe", {}).get("periodSeconds") == LONG_PERIOD_S}

    def is_over(self) -> bool:
        return self.watched.is_gone or self.watched.pod.get("status", {}).get("phase") in ("Succeeded", "Failed")

    def can_start_offline(self) -> bool:
        """Returns whether oarsman must start the pod again after a reboot without the API server."""
        is_running = bool(self.workload.live_runs()) and not self._actions & {"delete", "deadline"}
        return is_running and not NEEDS_API.search(json.dumps(self.watched.pod["spec"]))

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
        if names := self.slowly_probed() & {each["name"] for each in statuses if not each["ready"]}:
            return f"{min(names)} is not ready"
        if not is_blocked and status.get("observedGeneration", 0) < self._generation:
            return "the status is of an older spec"
        return ""
