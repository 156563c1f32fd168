# SPDX-License-Identifier: Apache-2.0
"""Measures one node: samples for the plot while it works, and a full inventory at each rest."""

import time

import certificates
import inventory
import resident
import schedule
import verdict
from journal import PATIENCE_S, Violation

SAMPLES_AT_REST, RECONNECT_S = 5, 5


class Monitor:
    def __init__(self, node, interval_s):
        self.node, self.journal, self.interval_s = node, node.testbed.journal, interval_s
        self.resident = resident.Resident(node)
        self.renewals = certificates.Renewals(node)
        self.rows, self.rests = [], []
        self._resting = False

    def supervise(self):
        while True:
            self.node.check_processes()
            self.journal.pause(0.5)

    def sample(self):
        while True:
            if not self._resting and (usage := inventory.usage(self.node)):
                self._add_row("work", usage, inventory.objects(self.node))
                self.renewals.observe()
            self.journal.pause(self.interval_s)

    def _add_row(self, state, usage, objects):
        self.rows.append({"seconds": round(self.journal.elapsed()), "node": self.node.name, "state": state,
                          "pods": self.journal.pods[self.node.name], **usage,
                          **{kind: names.total() for kind, names in objects.items()}})

    def rest(self):
        """Call this when the node's last story has ended."""
        node, began = self.node, time.monotonic()
        self._resting = True
        try:
            self.resident.check()
        except Violation as violation:
            self.journal.problem(str(violation), self.resident.pod())
        if not node.long_lived and self.rests:  # A pod that was adopted or restarted has other files than a new one.
            self.resident.delete_pod()
            self.resident.deploy()
        for reference in node.passing_images():
            self.journal.poll(f"the removal of {reference}", lambda reference=reference: node.remove_image(reference))
        # The agent caches measurements of the pods in its last summary.
        self.journal.poll(f"the summary of {node.name}", lambda: node.kubelet_api.try_page("/stats/summary"))
        node.kubelet_api.close_idle()
        self.journal.pause(began + schedule.REST_S - RECONNECT_S - SAMPLES_AT_REST - time.monotonic())

        usage, connections, objects = self._measure_rest()
        self._add_row("rest", usage, objects)
        self.rests.append(verdict.Rest(self.journal.pods[node.name], usage["heap_bytes"], connections, objects))
        self.journal.log(f"rest {len(self.rests) - 1} of {node.name}: {self.rests[-1].pods} pods so far, "
                         f"heap {usage['heap_bytes'] // 1024} KiB with {connections} connections, "
                         f"{objects['descriptors'].total()} descriptors")
        self._check_node_is_ready()
        self.renewals.observe()
        self.renewals.confirm()
        self._resting = False

    def _measure_rest(self):
        """Returns the usage and connections of the sample with the median heap, and the objects that all samples have.

        A probe comes and goes, but a leak stays.
        """
        deadline, usages, objects = time.monotonic() + PATIENCE_S / 2, [], None
        allowed = self.rests and verdict.accounted_for(self.rests)
        while not objects or (allowed and verdict.surplus(allowed, objects) and time.monotonic() < deadline):
            certificates.end_api_connections(self.node)
            self.journal.pause(RECONNECT_S)
            for _ in range(SAMPLES_AT_REST):
                self.journal.pause(0.9)
                sample = inventory.objects(self.node)
                objects = {kind: names & (objects or sample)[kind] for kind, names in sample.items()}
                usage = self.journal.poll(f"the metrics of {self.node.name}", lambda: inventory.usage(self.node))
                usages.append((usage, inventory.connections(self.node)))
        for kind, names in verdict.surplus(allowed or objects, objects).items():
            self.journal.log(f"{self.node.name} has leaked {kind}: {dict(names.most_common(verdict.EXAMPLES))}")
        return *sorted(usages, key=lambda each: each[0]["heap_bytes"])[len(usages) // 2], objects

    def _check_node_is_ready(self):
        status = self.node.testbed.api.call("GET", f"/api/v1/nodes/{self.node.name}")["status"]
        conditions = [condition["type"] for condition in status["conditions"] if condition["status"] == "True"]
        if conditions != ["Ready"]:
            self.journal.problem(f"{self.node.name} has the conditions {conditions} at rest", status["conditions"])
