# SPDX-License-Identifier: Apache-2.0
"""Checks a fact of oarsman without the kubelet, against the pod's spec and the runs that the workload has reported.

A rule of accepted.toml needs this where the kubelet's value is wrong or is about other runs. A fact that this file does
not know is never expected.
"""

import dataclasses
import fractions
import json
import math
import re

from accepted import ABSENT
from case import LATE, containers_of, runs_to_completion
from pods import CLOSED_PORT
from testkit.api import Object
from volumes import DIVISORS
from workload import ODD_GROUP, Run

UNITS = {"": 1, "m": fractions.Fraction(1, 1000), "k": 10**3, "M": 10**6, "G": 10**9, "Ki": 2**10, "Mi": 2**20,
         "Gi": 2**30}
PAGE_BYTES, CPU_PERIOD_US = 4096, 100000
NO_LIMIT = "9223372036854771712", "-1", "max", f"max {CPU_PERIOD_US}"
# A reason for which a container may wait, and what its pod's JSON then contains.
WAITING = {
    "PodInitializing": '"initContainers"', "RestartingAllContainers": "RestartAllContainers",
    "ContainerCreating": f'{LATE}|/files/(tree/data|new/file)|"ephemeralContainers"',
    "ErrImagePull": "workload:missing", "ErrImageNeverPull": "workload:missing", "PostStartHookError": '"postStart"',
    "CreateContainerConfigError": f"{LATE}|runAsNonRoot|subPath|targetContainerName|recursiveReadOnly",
    "CreateContainerError": f"{LATE}|targetContainerName|recursiveReadOnly",
}


def quantity(text: str) -> fractions.Fraction:
    number = text.rstrip("mkKMGi")
    return fractions.Fraction(number) * UNITS[text.removeprefix(number)]


def amount(owner: Object, kind: str, resource: str) -> fractions.Fraction:
    """Returns a request or a limit of a container or a pod, or 0."""
    return quantity(owner.get("resources", {}).get(kind, {}).get(resource, "0"))


def pod_amount(spec: Object, kind: str, resource: str) -> fractions.Fraction:
    """A pod without a limit of its own has one only if all containers do."""
    overhead = quantity(spec.get("overhead", {}).get(resource, "0"))
    if own := amount(spec, kind, resource):
        return own + overhead
    peak = lasting = fractions.Fraction(0)
    for each in [*spec.get("initContainers", []), *spec["containers"]]:
        if kind == "limits" and not amount(each, kind, resource):
            return fractions.Fraction(0)
        peak = max(peak, lasting + amount(each, kind, resource))
        if not runs_to_completion(spec, each):
            lasting += amount(each, kind, resource)
    return peak + overhead


def exit_code(run: Run) -> int | None:
    """Returns None if the run was killed."""
    return next((int(event.split()[1]) for event in run.events if event.startswith("exit")), None)


def ending(code: int) -> str:
    reason = "Error" if code else "Completed"
    return rf"terminated {reason} {code}( termination message {code}| log line {code}\r?\n)?"


@dataclasses.dataclass
class Expected:
    """All that is known of the pod on oarsman."""

    pod: Object
    specs: list[Object]  # as it was created, and after each change until it began to stop
    runs: dict[str, list[Run]]
    status: dict[str, str]
    actions: set[str]  # of the steps so far
    files: set[tuple[str, str]]  # facts that the kubelet has shown, or that its volumes contain
    allocatable: dict[str, str]

    def __call__(self, fact: str, value: str) -> bool:
        kind, _, rest = fact.partition(" ")
        if self._is_rejected() and kind not in ("object", "volume"):
            return value in (ABSENT, "null") or (fact, value) == ("pod.observedGeneration", "1")
        if kind == "file":
            return (fact, value) in self.files
        if kind == "condition":
            return value in self._conditions(rest)
        if kind == "volume":
            return value in self._volume_states(rest)
        name, _, detail = rest.partition(" ")
        if container := next((each for each in containers_of(self._spec) if each["name"] == name), None):
            return self._container_has(container, kind, detail, value)
        return bool(re.fullmatch(self._pod_fact(fact), value))

    @property
    def _spec(self) -> Object:
        return dict(self.pod["spec"])

    def _is_rejected(self) -> bool:
        return self._is_over() and not self.runs and "containerStatuses" not in self.pod["status"]

    def _is_over(self) -> bool:
        return self.status["phase"].startswith(("Succeeded", "Failed")) or self.status["object"] == "deleted"

    def _is_live(self, container: Object) -> bool:
        return any(run.alive for run in self.runs.get(container["name"], []))

    def _has_live_run(self) -> bool:
        return any(map(self._is_live, containers_of(self._spec)))

    # ---- The pod ----

    def _pod_fact(self, fact: str) -> str:
        """Returns a pattern for the value."""
        if fact == "phase":
            return "|".join(self._phases())
        if fact == "object":
            return "deleted" if "delete" in self.actions and not self._has_live_run() else "exists"
        if fact == "pod.hostIP":
            return "NODE-IP"
        if fact == "pod.podIP":
            address = "NODE-IP" if self._spec.get("hostNetwork") else "POD-IP"
            return address if self._has_live_run() else f"{address}|null"
        if fact == "pod.observedGeneration":  # A finished pod may have missed its last change.
            generation = self.pod["metadata"]["generation"]
            return f"{generation}|{generation - 1}" if self._is_over() else str(generation)
        return "(?!)"

    def _volume_states(self, name: str) -> list[str]:
        mounts = [mount["name"] for each in containers_of(self._spec) for mount in each["volumeMounts"]]
        if self._is_over() or name not in mounts:
            return ["released"]
        return ["published", "staged, published"]

    def _is_final(self, container: Object) -> bool:
        """Returns whether its last run has ended, and its policy and rules do not restart it."""
        runs = self.runs.get(container["name"])
        if not runs or runs[-1].alive:
            return False
        if container["image"].endswith(":missing") and any(each.startswith("signal") for each in runs[-1].events):
            return False  # It was stopped for its new image, and waits for that.
        code = exit_code(runs[-1])
        rules = [rule["exitCodes"] for rule in container.get("restartPolicyRules", [])]
        if code is not None and any((code in each["values"]) == (each["operator"] == "In") for each in rules):
            return False
        policy = container.get("restartPolicy", self._spec["restartPolicy"])
        return policy == "Never" or (policy == "OnFailure" and code == 0)

    def _phases(self) -> list[str]:
        spec, mains = self._spec, self._spec["containers"]
        last_runs = [self.runs[each["name"]][-1] for each in mains if each["name"] in self.runs]
        inits = [each for each in spec.get("initContainers", []) if runs_to_completion(spec, each)]
        has_succeeded = len(last_runs) == len(mains) and all(exit_code(run) == 0 for run in last_runs)
        phases = ["Running"] if len(last_runs) == len(mains) else ["Pending"]
        if "initContainers" in spec and not any(map(self._is_live, mains)):
            phases.append("Pending")  # It may be initializing again.
        if self._has_live_run():
            return phases
        if "deadline" in self.actions:
            return ["Failed DeadlineExceeded"]
        results = ["Succeeded"] if has_succeeded else ["Failed"]
        if has_succeeded and "initContainers" in spec:
            results.append("Failed")
        if self.actions & {"shutdown", "offline shutdown"}:
            results = [f"{each}( Terminated)?" for each in results]
        if "shutdown" in self.actions:
            return results
        if spec["restartPolicy"] == "Never" and self.actions & {"lose-sandbox", "reboot"}:
            return [*results, "Failed( SandboxLost)?"]
        has_failed_init = any(self._is_final(each) and exit_code(self.runs[each["name"]][-1]) != 0 for each in inits)
        if "delete" in self.actions or has_failed_init or all(map(self._is_final, mains)):
            return results
        return phases

    def _conditions(self, kind: str) -> list[str]:
        spec, phase = self._spec, self.status["phase"].split()[0]
        result = {"Succeeded": "False PodCompleted", "Failed": "False PodFailed"}.get(phase)
        serving = [each for each in [*spec.get("initContainers", []), *spec["containers"]]
                   if not runs_to_completion(spec, each)]
        is_ready = all(self.status.get(f"status.ready {each['name']}") == "true" for each in serving)
        match kind:
            case "Ready" if is_ready and not result and "readinessGates" in spec:
                return ["False ReadinessGatesNotReady"]
            case "Ready" | "ContainersReady":
                return [result or ("True" if is_ready else "False ContainersNotReady")]
            case "Initialized" if phase == "Succeeded":
                return ["True PodCompleted"]
            case "Initialized" if "initContainers" in spec and spec["containers"][0]["name"] not in self.runs:
                return ["True", "False ContainersNotInitialized"]
            case "Initialized" | "PodScheduled":
                return ["True"]
            case "PodReadyToStartContainers" if self._has_live_run():
                return ["True"]
            case "PodReadyToStartContainers":
                return ["False PodSandboxNotReady", *([] if result else ["True"])]
            case "AllContainersRestarting" if "RestartAllContainers" in json.dumps(spec):
                return [result or "False"]
            case "DisruptionTarget" if self.status["phase"].endswith("Terminated"):
                return ["True TerminationByKubelet"]
        return [ABSENT]

    # ---- A container ----

    def _container_has(self, container: Object, kind: str, detail: str, value: str) -> bool:
        if kind.startswith("status.") and value == ABSENT:  # A finished pod does not list a new ephemeral container.
            return self._is_over() and container["name"] == "debug" and "debug" not in self.runs
        runs, is_live = self.runs.get(container["name"], []), self._is_live(container)
        match kind:
            case "status.state" | "status.lastState":
                states = (self.status[f"status.{key} {container['name']}"] for key in ("state", "lastState"))
                state, last_state = (value if kind == key else each for key, each in zip(
                    ("status.state", "status.lastState"), states, strict=True))
                return self._has_states(container, state, last_state)
            case "status.restartCount":
                return value == ("as observed" if runs else "0")
            case "status.started":
                has_started = is_live and runs[-1].held_in != "startup" and container["name"] != "debug"
                return value in (["true"] if has_started else ["false", "null"])
            case "status.ready":
                return value in self._readiness(container)
            case "status.image":
                return value in [each["image"] for each in self._versions(container)]
            case "status.user":
                return (value == "null" and not is_live) or (bool(runs) and self._is_user(value, runs[-1]))
            case "status.resources" | "status.allocatedResources":
                return self._has_resources(container, kind, value)
            case "cgroup":
                return value in self._cgroup_values(container, *detail.split())
            case "process" if detail in ("Gid", "Groups"):
                return value == self._groups_of_odd_image(detail)
            case "request":
                probe = container.get(f"{detail}Probe", {})
                return value == "[]" if "exec" in probe else bool(probe and re.search(f"GET [^,]*{detail}", value))
            case "env" | "process":
                return bool(set(re.findall(r"\d+", value)) & self._allocatable_amounts())
        return False

    def _endings(self, container: Object, run: Run) -> str:
        """Returns a pattern. An ephemeral container can die with its target after it was told to exit."""
        code, killed = exit_code(run), "terminated Error 137"
        if "reboot" in self.actions:
            killed += "|terminated Unknown 255"
        endings = [] if code is None else [ending(code)]
        if code is None or container["name"] == "debug":
            endings.append(killed)
        if "RestartAllContainers" in json.dumps(self._spec):
            endings.append("terminated RestartingAllContainers 137")
        return "|".join(endings)

    def _has_states(self, container: Object, state: str, last_state: str) -> bool:
        runs = self.runs.get(container["name"], [])
        endings = ["none", *(self._endings(container, run) for run in runs if not run.alive)]
        if self._is_live(container):
            if state == "running":
                return bool(re.fullmatch(endings[-1], last_state))
            if not runs_to_completion(self._spec, container):  # The status cannot show an init container's rerun.
                return False
        if state.startswith("waiting "):
            cause = WAITING.get(state.removeprefix("waiting "), "(?!)")
            is_unstarted = self._is_over() and not runs and state == "waiting ContainerCreating"
            has_cause = is_unstarted or bool(re.search(cause, json.dumps(self._spec)))
            return has_cause and not self._is_final_main(container) and bool(re.fullmatch(endings[-1], last_state))
        if len(endings) == 1:
            return self._is_over() and (state, last_state) == ("terminated ContainerStatusUnknown 137", "none")
        return bool(re.fullmatch(endings[-1], state) and re.fullmatch(endings[-2], last_state))

    def _is_final_main(self, container: Object) -> bool:
        may_rerun = "image" in self.actions or "RestartAllContainers" in json.dumps(self._spec)
        return container in self._spec["containers"] and self._is_final(container) and not may_rerun

    def _readiness(self, container: Object) -> list[str]:
        runs = self.runs.get(container["name"], [])
        if runs_to_completion(self._spec, container):
            has_succeeded = self.status[f"status.state {container['name']}"].startswith("terminated Completed")
            return ["true", "false"] if has_succeeded else ["false"]
        if not self._is_live(container) or container["name"] == "debug":
            return ["false"]
        probe = container.get("readinessProbe", {})
        is_closed = "grpc" in probe or probe.get("tcpSocket", {}).get("port") == CLOSED_PORT
        return ["false" if is_closed or runs[-1].held_in or "readiness" in runs[-1].failing else "true"]

    def _versions(self, container: Object) -> list[Object]:
        """Returns the specs that the status may show. A running container must have the last one."""
        versions = [each for spec in self.specs for each in containers_of(spec) if each["name"] == container["name"]]
        if self._is_live(container) and not runs_to_completion(self._spec, container):
            return versions[-1:]
        return versions or [container]

    def _is_user(self, value: str, run: Run) -> bool:
        if value == "null":
            return False
        user = json.loads(value).get("linux", {})
        return (user.get("uid"), user.get("gid"), sorted(user.get("supplementalGroups", []))) == run.user

    def _has_resources(self, container: Object, kind: str, value: str) -> bool:
        """A status rounds the amounts, and may add the pod's limits."""
        def agrees(shown: Object, version: Object, key: str) -> bool:
            return all(abs(quantity(shown.get(key, {}).get(resource, "0")) - quantity(text))
                       <= (UNITS["m"] if resource == "cpu" else 1)
                       for resource, text in version.get("resources", {}).get(key, {}).items())

        if value == "null" and not self._is_live(container):
            return True
        shown, keys = json.loads(value) or {}, ["requests", "limits"]
        if kind == "status.allocatedResources":
            shown, keys = {"requests": shown}, ["requests"]
        return any(all(agrees(shown, version, key) for key in keys) for version in self._versions(container))

    def _cgroup_values(self, container: Object, level: str, name: str) -> tuple[str, ...]:
        resource, spec = name.partition(".")[0], self.specs[-1]
        kind = "requests" if name == "cpu.shares" else "limits"
        own = amount(self._versions(container)[-1], kind, resource)
        inherited = amount(spec, kind, resource) if kind == "limits" else own
        size = pod_amount(spec, kind, resource) if level == "pod" else own or inherited
        if name == "cpu.shares":
            return (str(max(2, math.ceil(size * 1000) * 1024 // 1000)),)
        if not size:
            return NO_LIMIT
        if resource == "memory":
            return (str(math.ceil(size) // PAGE_BYTES * PAGE_BYTES),)
        return str(size * CPU_PERIOD_US), f"{size * CPU_PERIOD_US} {CPU_PERIOD_US}"

    def _groups_of_odd_image(self, line: str) -> str:
        """The image's user is in no other group."""
        context = self._spec.get("securityContext", {})
        groups = {ODD_GROUP, context.get("fsGroup", ODD_GROUP), *context.get("supplementalGroups", [])}
        return " ".join(map(str, [ODD_GROUP] * 4 if line == "Gid" else sorted(groups)))

    def _allocatable_amounts(self) -> set[str]:
        return {str(math.ceil(quantity(self.allocatable[resource]) / quantity(each)))
                for resource, divisor in DIVISORS for each in ("1", divisor)}
