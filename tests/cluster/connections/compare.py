# SPDX-License-Identifier: Apache-2.0
"""Reads the command's report, and compares it with what the packets of a flow have done."""

import collections
import re

from testkit.system import HarnessError
from testkit.traffic import Flow

SAMPLES = (8, 24, 96)  # the connections for each flow in its first and its further attempts
FAILURES = {"dropped": "timeout", "unreachable": "timeout", "refused": "refused"}
ROUTE_ERRORS = ("EHOSTUNREACH", "ENETUNREACH")
ENDPOINT = re.compile(r"(?:.*\()?([0-9a-f.:]+)\)?, port (\d+): (\w+)\n")
MASQUERADE = re.compile(r"sees the client as (\S+)\.\n")


class Prediction:
    """The paragraph of one family. `results` maps each expected result to the client's address there, or to None."""

    def __init__(self, case, text):
        paragraphs = [each for each in text.split("\n\n")
                      if case.address in re.findall(r"[0-9a-f.:]+", each.split("\n")[0])]
        if len(paragraphs) != 1:
            raise HarnessError(f"{case}: expected one paragraph about the flow:\n{text}")
        self.text = paragraphs[0].rstrip("\n") + "\n"
        self.verdict = re.search(r"verdict: +(\w+)", self.text)[1]
        endpoints = [(*ENDPOINT.match(part).groups(), part) for part in self.text.split("endpoint: ")[1:]]
        endpoints = endpoints or [(case.address, case.port, self.verdict, self.text)]
        self.is_complete = all(outcome != "unknown" for _, _, outcome, _ in endpoints)
        self.lacks_route = any(outcome == "unreachable" for _, _, outcome, _ in endpoints)
        self.results = {}
        for address, port, outcome, steps in endpoints:
            source = MASQUERADE.search(steps)
            if outcome == "allowed":
                self.results[f"{address} {port}"] = source and source[1]
            elif outcome != "unknown":
                self.results[FAILURES.get(outcome, outcome)] = None

    def matches(self, observed):
        """`observed` maps each result to the client's address there."""
        if self.lacks_route:  # The kernel limits the rate of its ICMP errors, so the client may see a timeout too.
            observed = {"timeout" if result in ROUTE_ERRORS else result: source for result, source in observed.items()}
        if any(result not in observed or source not in (None, observed[result])
               for result, source in self.results.items()):
            return False
        if not self.is_complete:
            return self.verdict in ("unknown", "partly")
        kinds = {result if result in FAILURES.values() else "allowed" for result in observed}
        kind = kinds.pop() if len(kinds) == 1 else "partly"
        return set(observed) == set(self.results) and FAILURES.get(self.verdict, self.verdict) == kind


class Comparison:
    def __init__(self, lab):
        self.lab, self.counts = lab, collections.Counter()

    def _send(self, cases, samples):
        flows = [[Flow(self.lab.hosts[case.client, case.family], case.protocol, case.address, case.port)
                  for _ in range(1 if case.kind == "direct" else samples)] for case in cases]
        self.lab.traffic.exchange([flow for each in flows for flow in each])
        return [dict(flow.result.partition(" sees ")[::2] for flow in each) for each in flows]

    def _check(self, case, observed):
        """Returns the descriptions of the differences, and each node's verdict."""
        differences, verdicts = [], {}
        for node, operands in case.operands.items():
            prediction = Prediction(case, self.lab.diagnose(node, *operands).text)
            verdicts[node] = prediction.verdict
            if not prediction.matches(observed) or (node == case.must_know and not prediction.is_complete):
                differences.append(f"{node}: oarsman diagnose connection {' '.join(operands)}\n{prediction.text}"
                                   f"but the packets: {observed}\n")
        return differences, verdicts

    def compare(self, cases):
        """Returns the descriptions of the differences that remain after all attempts."""
        remaining = []
        for samples in SAMPLES:
            repeated = []
            for case, observed in zip(cases, self._send(cases, samples), strict=True):
                differences, verdicts = self._check(case, observed)
                if differences and samples != SAMPLES[-1]:
                    repeated.append(case)
                    continue
                remaining += differences
                self.counts.update([f"to {case.kind}", case.protocol, f"IPv{case.family}"])
                self.counts.update(f"{'verdict' if node == case.first_node else 'other node:'} {verdict}"
                                   for node, verdict in verdicts.items())
            self.counts["repeated"] += len(repeated)
            cases = repeated
        return remaining
