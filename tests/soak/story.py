# SPDX-License-Identifier: Apache-2.0
"""A story is a short use of a node with a known outcome. This module registers stories and runs one."""

import contextlib
import dataclasses
import http.client
import random
import time
from collections.abc import Callable

import pods
from journal import PATIENCE_S, Stuck, Violation
from testkit.api import CORE, NETWORK_ERRORS, PODS
from testkit.cluster import BUSYBOX
from testkit.network import Namespace
from testkit.system import TIME_SCALE, HarnessError, read

# These are the faults that can excuse a story, by their names in faults.py.
REBOOT = frozenset({"reboot"})
SHORTAGE = frozenset({"full_disk", "full_run_directory", "no_descriptors"})
NODE_FAULT = REBOOT | SHORTAGE | {"agent_kill", "agent_restart"}
ANY_FAULT = NODE_FAULT | {"apiserver_restart", "tunnel_restart"}


@dataclasses.dataclass(frozen=True)
class Kind:
    function: Callable
    weight: int
    excused_by: frozenset
    needs: str


KINDS = {}


def kind(weight, excused_by=frozenset(), needs=""):
    """Registers a story. A Violation is excused if one of these faults overlapped it; being stuck never is."""
    def register(function):
        KINDS[function.__name__] = Kind(function, weight, excused_by, needs)
        return function
    return register


class Excused(Exception):
    """A fault has changed the outcome in a way that is correct."""


def http_get(address, port, path, timeout_s=3 * TIME_SCALE):
    """Returns the body, or None if nothing responds."""
    connection = http.client.HTTPConnection(address, port, timeout=timeout_s)
    with contextlib.suppress(*NETWORK_ERRORS), contextlib.closing(connection):
        connection.request("GET", path)
        return connection.getresponse().read().decode()
    return None


class Story:
    def __init__(self, node, kind_name, number, seed, traits=None):
        self.node, self.kind_name, self.number, self.traits = node, kind_name, number, traits
        self.testbed, self.journal, self.api = node.testbed, node.testbed.journal, node.testbed.api
        self.name = self.pod_name = f"{kind_name.replace('_', '-')}-{node.name}-{number}"
        self.random = random.Random(f"{seed} {self.name}")
        self.began = time.monotonic()
        self.afterwards = contextlib.ExitStack()  # Its callbacks run when the story's objects are gone.
        self._objects, self._companions = [], []

    def play(self):
        """Returns whether the story had its expected outcome."""
        with self.afterwards:
            try:
                completed = self._run()
                self.remove_objects()
                return completed
            except (Violation, Stuck, HarnessError, *NETWORK_ERRORS) as error:
                self.journal.pause(0)  # The end of the run breaks the remaining stories.
                self._report(error)
                self.remove_objects(force=True)
                return False

    def _run(self):
        try:
            KINDS[self.kind_name].function(self)
            return True
        except (Violation, HarnessError, *NETWORK_ERRORS):
            if not self.overlapped(KINDS[self.kind_name].excused_by):
                raise
        except Excused:
            pass
        self.journal.count(self.journal.excused, self.kind_name)
        return False

    def _report(self, error):
        pod, faults = self.pod(), sorted(self.overlapped(ANY_FAULT))
        events = self.api.call("GET", f"{CORE}/events?fieldSelector=involvedObject.name={self.pod_name}")["items"]
        self.journal.problem(f"{self.name}: {error} [{pods.summary(pod)}] [faults: {', '.join(faults) or 'none'}]", {
            "pod": pod, "ledger": self.ledger(),
            "events": [f"{event['lastTimestamp']} {event['reason']}: {event.get('message')}" for event in events]})

    def overlapped(self, faults):
        return self.journal.faults_since(self.node.name, self.began) & faults

    # ---- Objects ----

    def manifest(self, script, restart_policy="Never"):
        """Returns a pod with one container. The script's variable LEDGER names a file that outlives the pod."""
        container = {"name": "main", "image": BUSYBOX, "command": ["sh", "-c", script],
                     "env": [{"name": "LEDGER", "value": f"/ledgers/{self.name}"}],
                     "volumeMounts": [{"name": "ledgers", "mountPath": "/ledgers"}]}
        return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": self.name}, "spec": {
            "nodeName": self.node.name, "restartPolicy": restart_policy, "terminationGracePeriodSeconds": 1,
            "tolerations": [{"operator": "Exists"}], "enableServiceLinks": False, "containers": [container],
            "volumes": [{"name": "ledgers", "hostPath": {"path": str(self.testbed.ledgers)}}]}}

    def ledger(self):
        return read(self.testbed.ledgers / self.name).split()

    def create(self, collection, **fields):
        """Creates an object with the story's name. It is deleted after the story's pod."""
        self._objects.append(f"{collection}/{self.name}")
        self.api.create(collection, {"metadata": {"name": self.name}, **fields})

    def companion(self, role):
        """Returns a story for a further pod, which is deleted with this story's."""
        self._companions.append(Story(self.node, f"{self.kind_name}_{role}", self.number, seed=0))
        return self._companions[-1]

    def network(self):
        """Returns the network namespace of the running pod, through its oldest process."""
        own = [(int(fields[19]), pid) for pid, fields in self.node.processes().items()
               if f"LEDGER=/ledgers/{self.name}\0" in read(f"/proc/{pid}/environ")]
        if not own:
            raise Violation(f"{self.name} has no process")
        return Namespace(f"/proc/{min(own)[1]}/ns/net")

    def start(self, manifest):
        self.api.create(PODS, manifest)
        self.wait("the pod's creation", bool)

    def delete_pod(self, force=False):
        if self.pod():
            self.api.delete(f"{PODS}/{self.pod_name}" + ("?gracePeriodSeconds=0" if force else ""))
            if not force:
                self.wait("the pod's removal", lambda pod: not pod)

    def remove_objects(self, force=False):
        for story in (self, *self._companions):
            story.delete_pod(force)
        while self._objects:
            self.api.delete(self._objects.pop() + "?propagationPolicy=Background")

    # ---- Waits and checks ----

    def pod(self):
        return self.testbed.pods.get(self.pod_name)

    def _check_patience(self, what, since):
        """A wait fails only after a whole PATIENCE_S without a fault."""
        quiet_since = time.monotonic() - PATIENCE_S
        if since < quiet_since and not self.journal.faults_since(self.node.name, quiet_since):
            raise Stuck(f"waited {PATIENCE_S:.0f} s without a fault for {what}")

    def wait(self, what, condition):
        """Returns the pod, or None if there is none, as soon as it fulfils the condition."""
        since, changed = time.monotonic(), self.testbed.pods.changed
        with changed:
            while not condition(pod := self.pod()):
                self._check_patience(what, since)
                self.journal.pause(0)
                changed.wait(1)
        return pod

    def poll(self, what, condition):
        """Waits for something that the watch of pods does not show."""
        since = time.monotonic()
        while not condition():
            self._check_patience(what, since)
            self.journal.pause(0.3)

    def wait_ready(self):
        pod = self.wait("readiness", lambda pod: pods.is_ready(pod) or pods.is_finished(pod))
        if pods.is_finished(pod):
            self._excuse_lost_container(pod)
            raise Violation("the pod has finished too early")
        return pod

    def wait_finished(self):
        pod = self.wait("the pod's end", pods.is_finished)
        self._excuse_lost_container(pod)
        return pod

    def _excuse_lost_container(self, pod):
        reasons = pods.termination_reasons(pod)
        if {"ContainerStatusUnknown", "Unknown"} & set(reasons) and self.overlapped(REBOOT):
            raise Excused
        # A pod that never restarts gets no second sandbox, also if the reboot came between two of its containers.
        never_ran = pods.phase(pod) == "Failed" and not pods.termination(pod) and not self.ledger()
        if never_ran and pod["spec"]["restartPolicy"] == "Never" and self.overlapped(REBOOT):
            raise Excused
        if "StartError" in reasons and self.overlapped(SHORTAGE) and not self.ledger():
            raise Excused

    def wait_for_page(self, port, path, expected):
        """Requests a page from the pod's current address, which a reboot changes."""
        self.poll(f"{path} to be {expected!r}",
                  lambda: http_get(self.wait_ready()["status"]["podIP"], port, path) == expected)

    def get_from_node(self, path):
        """Returns a page of the kubelet API. It retries only while a fault affects the node."""
        while True:
            since = time.monotonic()
            try:
                status, body = self.node.kubelet_api.request("GET", path)
            except NETWORK_ERRORS as error:
                status, body = None, repr(error)
            if status == 200:
                return body.decode()
            if not self.journal.faults_since(self.node.name, since):
                raise Violation(f"GET {path}: {status} {body[:300]}")
            self.journal.pause(1)

    def expect(self, what, actual, expected):
        if actual != expected:
            raise Violation(f"{what} is {abbreviated(actual)}, but should be {abbreviated(expected)}")

    def expect_exit(self, pod, code):
        self.expect("the phase and exit code", (pods.phase(pod), pods.termination(pod).get("exitCode")),
                    ("Failed" if code else "Succeeded", code))

    def expect_log(self, expected, previous=False):
        log = self.get_from_node(f"/containerLogs/default/{self.pod_name}/main?previous={str(previous).lower()}")
        if log != expected and self.overlapped({"full_disk"}):
            raise Excused
        self.expect("the previous log" if previous else "the log", log, expected)


def abbreviated(value):
    text = repr(value)
    return text if len(text) <= 160 else f"{text[:60]} ... {text[-60:]} ({len(text)} characters)"


def numbered_lines(count):
    """Returns the output of `seq COUNT`."""
    return "".join(f"{number}\n" for number in range(1, count + 1))
