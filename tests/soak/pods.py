# SPDX-License-Identifier: Apache-2.0
"""The pods as one watch shows them, and accessors for their status."""

import threading

import verdict
from testkit.api import PODS


class PodCache:
    def __init__(self, api, journal):
        self.journal = journal
        self.changed = threading.Condition()
        self._pods = {}
        journal.spawn("the watch of pods", api.watch, PODS, self._on_list, self._on_event)

    def get(self, name):
        return self._pods.get(name)

    def starting_with(self, prefix):
        with self.changed:
            return [pod for name, pod in self._pods.items() if name.startswith(prefix)]

    def _on_list(self, pods):
        for pod in pods:
            self._on_event("MODIFIED", pod)
        with self.changed:
            for name in self._pods.keys() - {pod["metadata"]["name"] for pod in pods}:
                del self._pods[name]
            self.changed.notify_all()

    def _on_event(self, kind, pod):
        name = pod["metadata"]["name"]
        pod["metadata"].pop("managedFields", None)
        before = self._pods.get(name)
        if before and before["metadata"]["uid"] == pod["metadata"]["uid"]:
            for regression in verdict.regressions(before, pod):
                self.journal.problem(f"{name}: {regression}", {"before": before, "after": pod})
        else:
            self.journal.count(self.journal.pods, pod["spec"]["nodeName"])
        with self.changed:
            if kind == "DELETED":
                self._pods.pop(name, None)
            else:
                self._pods[name] = pod
            self.changed.notify_all()


def phase(pod):
    return pod and pod["status"].get("phase")


def is_finished(pod):
    return phase(pod) in ("Succeeded", "Failed")


def is_ready(pod):
    return has_condition(pod, "Ready")


def has_condition(pod, name):
    return bool(pod) and any(condition["type"] == name and condition["status"] == "True"
                             for condition in pod["status"].get("conditions", []))


def main_status(pod):
    """Returns the status of the first container, or an empty one."""
    return pod["status"].get("containerStatuses", [{}])[0]


def termination(pod, field="state"):
    return main_status(pod).get(field, {}).get("terminated", {})


def statuses(pod):
    return [*pod["status"].get("initContainerStatuses", []), *pod["status"].get("containerStatuses", [])]


def termination_reasons(pod):
    return {status["state"].get("terminated", {}).get("reason") for status in statuses(pod)}


def summary(pod):
    if not pod:
        return "no such pod"
    parts = [phase(pod), pod["status"].get("reason"), pod["metadata"].get("deletionTimestamp") and "terminating"]
    for status in statuses(pod):
        for state, details in status["state"].items():
            facts = [str(details[field])[:200] for field in ("reason", "exitCode", "message") if field in details]
            parts.append(" ".join([status["name"], state, *facts]))
    return ", ".join(filter(None, parts))
