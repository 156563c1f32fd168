# SPDX-License-Identifier: Apache-2.0
"""A case is a pod and its history. It is plain JSON, so it can be shrunk, printed and replayed."""

import random
from typing import Any, NotRequired, TypedDict, TypeVar

from testkit.api import Object
from testkit.cluster import REGISTRY

T = TypeVar("T")

# A trial replaces these by the pod's unique name and by its own directory on the node.
POD, HOST = "@POD@", "@HOST@"
# Sources with this word in their name are missing until the step "supply".
LATE = "delayed"
IMAGE = f"{REGISTRY}/workload"
# With this grace period, no container is killed while a history holds it in a hook or after a signal.
LONG_GRACE_S = 900
# A readiness probe with this period shows whether a node waits for the next period to make a pod ready.
LONG_PERIOD_S = 12
# The values of the action "reboot". "Offline" means that the API server is unreachable until after the boot.
REBOOTS = "power cut", "offline power cut", "shutdown", "offline shutdown"


class Step(TypedDict):
    """Applies an action when a container is in a state. It is skipped if the container never gets there.

    States: waiting (before its first run), postStart, startup (in that probe), running, preStop, signalled, exited.
    """

    action: str
    container: str
    state: str
    value: NotRequired[Any]


class Case(TypedDict):
    pod: Object
    on_signal: dict[str, int | None]  # A container's exit code after a signal; by default 0. None ignores the signal.
    steps: list[Step]


def interruption_of(steps: list[Step]) -> str:
    """Returns the action that affects the whole node: "restart-agent" or one of REBOOTS. A history has at most one."""
    return next((step.get("value", step["action"]) for step in steps if step["action"] in ("restart-agent", "reboot")),
                "")


def containers_of(spec: Object) -> list[Object]:
    return [*spec.get("initContainers", []), *spec["containers"], *spec.get("ephemeralContainers", [])]


def runs_to_completion(spec: Object, container: Object) -> bool:
    """Returns whether it is an init container, but no sidecar."""
    return container in spec.get("initContainers", []) and container.get("restartPolicy") != "Always"


def success_is_final(spec: Object, container: Object) -> bool:
    """Returns whether the API server accepts no further run of the container after the exit code 0."""
    actions = {rule["action"] for each in containers_of(spec) for rule in each.get("restartPolicyRules", [])}
    codes = [rule["exitCodes"] for rule in container.get("restartPolicyRules", [])]
    return ("RestartAllContainers" not in actions and container.get("restartPolicy", spec["restartPolicy"]) != "Always"
            and not any((0 in each["values"]) == (each["operator"] == "In") for each in codes))


class Dice(random.Random):
    """The source of all choices. Some seeds give sparse pods and others crowded ones."""

    def __init__(self, seed: int | str) -> None:
        super().__init__(seed)
        self.density = self.pick(0.05, 0.12, 0.25)

    def chance(self, probability: float) -> bool:
        return self.random() < probability

    def pick(self, *values: T) -> T:
        return self.choice(values)

    def several(self, most: int, *values: T) -> list[T]:
        return self.sample(values, self.randint(1, min(most, len(values))))

    def optional(self, **fields: Any) -> Object:
        """Returns a few of the fields."""
        return {name: value for name, value in fields.items() if self.chance(self.density)}

    def often(self, **fields: Any) -> Object:
        """Returns about half of the fields."""
        return {name: value for name, value in fields.items() if self.chance(0.45)}
