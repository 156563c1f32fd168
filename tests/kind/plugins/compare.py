# SPDX-License-Identifier: Apache-2.0
"""Compares what flows do with what the policies say."""

import collections
import json
import time

from evaluate import allows, end_allows, isolating
from testkit.system import TIME_SCALE

CONVERGENCE_S = 20


def cilium_may_drop(flow, admits_placeholders):
    """Cilium takes a pod of the virtual node for a placeholder, and its ipBlocks match no pods."""
    def may_drop(direction, pod, other):
        if pod.node == "virtual":
            return False
        if other.node == "virtual":
            return bool(isolating(pod, direction)) and not admits_placeholders
        return not end_allows(flow, direction, pod, other, with_blocks=False)

    return any(may_drop(*end) for end in flow.ends())


def fault_of(flow, outcome, must_pass):
    if outcome.received_by not in (None, flow.server):
        return f"reached {outcome.received_by.name}"
    if not allows(flow) and (outcome.received_by or outcome.is_answered):
        return "PASSED although it is denied"
    if must_pass and not outcome.is_answered:
        return f"is allowed, but its {'answer' if outcome.received_by else 'request'} was lost"
    return None


class Comparison:
    def __init__(self, lab, plugin):
        self.lab, self.plugin, self.counts = lab, plugin, collections.Counter()

    def must_pass(self, flow, admits_placeholders):
        return allows(flow) and not (self.plugin == "cilium" and cilium_may_drop(flow, admits_placeholders))

    def count(self, outcomes):
        for flow, outcome in outcomes.items():
            verdict = "denied" if not allows(flow) else "passed" if outcome.is_answered else "dropped by Cilium"
            self.counts[f"{flow.client.node} -> {flow.server.node}", verdict] += 1

    def faults(self, flows, admits_placeholders=False):
        """Repeats all flows until none has a fault, because the nodes apply a change at their own pace."""
        required = {flow for flow in flows if self.must_pass(flow, admits_placeholders)}
        deadline = time.monotonic() + CONVERGENCE_S * TIME_SCALE
        while True:
            outcomes = self.lab.exchange(flows, required)
            faults = [f"{flow} {fault}" for flow, outcome in outcomes.items()
                      if (fault := fault_of(flow, outcome, flow in required))]
            if not faults or time.monotonic() > deadline:
                self.count(outcomes)
                return [fault + " (with the placeholders admitted)" * admits_placeholders for fault in sorted(faults)]
            self.counts["attempts", "repeated"] += 1

    def faults_under_policies(self, flows):
        """Installs the namespaces' policies, and tries the flows before and after the owner admits the placeholders."""
        self.lab.write_policies()
        faults = self.faults(flows)
        self.lab.admit_placeholders()
        return faults + self.faults(flows, admits_placeholders=True)

    def describe_objects(self):
        for namespace in self.lab.namespaces:
            yield f"namespace {namespace.name} {namespace.labels}"
            yield from (f"  policy {json.dumps(spec)}" for spec in namespace.policies)
            yield from (f"  pod {pod.name} {pod.address} {pod.labels} {pod.named_ports}"
                        for pod in self.lab.pods if pod.namespace is namespace)

    def describe_counts(self):
        for subject in sorted({subject for subject, _ in self.counts}):
            parts = [f"{count} {what}" for (each, what), count in sorted(self.counts.items()) if each == subject]
            yield f"{subject}: {', '.join(parts)}"
