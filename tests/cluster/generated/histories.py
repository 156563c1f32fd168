# SPDX-License-Identifier: Apache-2.0
"""Generates a pod's history, and adds to the pod what its steps need, such as a hook to wait in."""

import json

import pods
import volumes
from case import IMAGE, LATE, LONG_GRACE_S, REBOOTS, Case, Dice, Step, containers_of, runs_to_completion
from testkit.api import Object

ANY_STATE = "delete", "image", "image", "resize", "resize", "lose-sandbox", "restart-agent", "supply", "debug"
ACTIONS = {
    "waiting": (*ANY_STATE, "deadline"),
    "postStart": (*ANY_STATE, "wait", "wait", "fail", "fail", "exit"),
    "startup": (*ANY_STATE, "wait", "fail", "fail", "fail", "exit"),
    "running": (*ANY_STATE, "deadline", *["fail"] * 3, *["exit"] * 6),
    "preStop": (*ANY_STATE, "wait", "wait", "fail", "exit"),
    "signalled": (*ANY_STATE, "wait", "wait", "wait", "wait"),
    "exited": ANY_STATE,
}
STOPS_CONTAINER = "delete", "deadline", "image", "fail"
STOPPING = "preStop", "signalled"


class History:
    def __init__(self, dice: Dice, pod: Object) -> None:
        self.dice, self.pod, self.spec = dice, pod, pod["spec"]
        self.steps: list[Step] = []

    def has(self, *actions: str) -> bool:
        return any(step["action"] in actions for step in self.steps)

    def is_possible(self, action: str, container: Object, state: str) -> bool:
        if action in ("delete", "deadline", "restart-agent", "supply", "debug") and self.has(action):
            return False
        if action == "supply":
            return LATE in json.dumps(self.pod)
        return {"lose-sandbox": not self.spec.get("hostPID"),
                "fail": state != "running" or not runs_to_completion(self.spec, container)}.get(action, True)

    def resize(self, container: Object) -> Object:
        """Returns a patch that keeps the QoS class."""
        dice, resource = self.dice, self.dice.pick("cpu", "memory")
        current = container.setdefault("resources", pods.burstable(dice))
        if self.spec["restartPolicy"] != "Never" and not runs_to_completion(self.spec, container):
            policy = dice.pick("NotRequired", "RestartContainer")
            container.setdefault("resizePolicy", [{"resourceName": resource, "restartPolicy": policy}])
        request, limit = dice.choice({"cpu": [("2m", "400m"), ("5m", "1500m")],
                                      "memory": [("6Mi", "48Mi"), ("12Mi", "128Mi")]}[resource])
        if "requests" not in current:
            request = limit = {"cpu": "90m", "memory": limit}[resource]
        changed = {"requests": {resource: request}}
        if resource in current["limits"]:
            changed["limits"] = {resource: limit}
        if self.spec.get("resources", {}).get("limits") and dice.chance(0.5):
            return {"resources": {"limits": {"memory": dice.pick("400Mi", "600Mi")}}}
        return {self.list_of(container): [{"name": container["name"], "resources": changed}]}

    def list_of(self, container: Object) -> str:
        return "containers" if container in self.spec["containers"] else "initContainers"

    def value(self, action: str, container: Object, state: str) -> object:
        dice = self.dice
        match action:
            case "exit":
                return dice.choice(pods.EXIT_CODES)
            case "image":
                image = dice.choice([f"{IMAGE}:{tag}" for tag in ("1", "2", "2", "odd", "missing")
                                     if f"{IMAGE}:{tag}" != container["image"]])
                return {self.list_of(container): [{"name": container["name"], "image": image}]}
            case "resize":
                return self.resize(container)
            case "debug":
                return {"ephemeralContainers": [pods.ephemeral_container(dice, self.spec)]}
            case "deadline":
                return {"activeDeadlineSeconds": 1}
            case "lose-sandbox":
                self.spec["shareProcessNamespace"] = True  # Only then has oarsman's sandbox a process to kill.
            case "fail" if state == "running":
                kind = dice.pick("liveness", "liveness", "readiness")
                pods.add_probe(dice, self.spec, container, kind)
                return kind
            case "fail":
                return state
        return None

    def add(self, container: Object, state: str, action: str = "") -> None:
        if state in ("postStart", "preStop"):
            pods.add_hook(self.dice, container, state)
        elif state == "startup":
            pods.add_probe(self.dice, self.spec, container, state)
        possible = [each for each in ACTIONS[state] if self.is_possible(each, container, state)]
        action = action or self.dice.choice(possible)
        step = Step(action=action, container=container["name"], state=state)
        if (value := self.value(action, container, state)) is not None:
            step["value"] = value
        self.steps.append(step)
        if action in STOPS_CONTAINER and state == "running" and step.get("value") != "readiness":
            self.add_while_stopping(container)

    def add_while_stopping(self, container: Object) -> None:
        if self.spec["terminationGracePeriodSeconds"] == LONG_GRACE_S and self.dice.chance(0.6):
            has_hooks = not runs_to_completion(self.spec, container)
            self.add(container, self.dice.pick("signalled", "preStop" if has_hooks else "signalled"))

    def add_start(self) -> None:
        """Adds steps in the order in which the containers start."""
        dice, containers = self.dice, containers_of(self.spec)
        for index, container in enumerate(containers):
            is_init = runs_to_completion(self.spec, container)
            if self.has("delete", "deadline") or not dice.chance(0.5 if is_init else 0.3):
                continue
            state = "running" if is_init else dice.pick("postStart", "startup")
            if state != "postStart" and container not in self.spec["containers"] and dice.chance(0.3):
                self.add(container, state, "wait")
                self.add(dice.choice(containers[index + 1:]), "waiting")
            elif self.is_possible("supply", container, state) and dice.chance(0.6):
                self.add(container, state, "supply")
            else:
                self.add(container, state)

    def add_rest(self) -> None:
        dice = self.dice
        lasting = [each for each in containers_of(self.spec) if not runs_to_completion(self.spec, each)]
        for _ in range(dice.pick(0, 1, 1, 2, 3)):
            if not self.has("delete", "deadline"):
                container = dice.choice(lasting)
                self.add(container, "running")
                if self.steps[-1]["action"] == "exit" and dice.chance(0.4):
                    self.add(container, "exited")
        if self.has("delete", "deadline"):
            return
        if self.spec["restartPolicy"] != "Always" and dice.chance(0.6):
            for container in self.spec["containers"]:
                self.add(container, "running", "exit")
            if lasting[0] not in self.spec["containers"]:
                self.add_while_stopping(lasting[-len(self.spec["containers"]) - 1])
        elif dice.chance(0.5):
            self.add(dice.choice(lasting), "running", "delete")


def add_reboot(dice: Dice, spec: Object, steps: list[Step]) -> None:
    """Replaces some restarts of the agent, and adds a reboot to some other histories."""
    at = next((index for index, step in enumerate(steps) if step["action"] == "restart-agent"), None)
    if not dice.chance(0.11 if at is None else 0.5):
        return
    if at is None:
        moments = [index for index, step in enumerate(steps) if step["state"] == "running"]
        at = dice.choice(moments or [len(steps)])
        name = steps[at]["container"] if moments else spec["containers"][-1]["name"]
        steps.insert(at, Step(action="reboot", container=name, state="running"))
    # A shutdown waits for all pods, so no container may be held in a hook or in its stop.
    is_held = steps[at]["state"] in ("postStart", *STOPPING) or any(
        step["state"] in STOPPING for step in steps[at + 1:at + 2])
    kind = dice.choice([each for each in REBOOTS if not is_held or "shutdown" not in each])
    steps[at]["action"], steps[at]["value"] = "reboot", kind
    if kind == "shutdown":  # It ends the pod.
        del steps[at + 1:]


def add_extras(dice: Dice, case: Case) -> None:
    """These have dice of their own, so they do not change the rest of a seed's case."""
    spec = case["pod"]["spec"]
    add_reboot(dice, spec, case["steps"])
    if dice.chance(0.4 if any(step["action"] == "reboot" for step in case["steps"]) else 0.1):
        volumes.add_csi_volume(dice, spec)
    if dice.chance(0.08):
        pods.add_slow_probe(dice, spec)


def generate(seed: int) -> Case:
    dice = Dice(seed)
    pod = pods.pod(dice)
    history = History(dice, pod)
    history.add_start()
    history.add_rest()
    may_ignore = [None] * 4 if pod["spec"]["terminationGracePeriodSeconds"] < LONG_GRACE_S else []
    on_signal = {each["name"]: dice.pick(*pods.EXIT_CODES, *may_ignore) for each in containers_of(pod["spec"])}
    case = Case(pod=pod, on_signal=on_signal, steps=history.steps)
    add_extras(Dice(f"extras {seed}"), case)
    return case
