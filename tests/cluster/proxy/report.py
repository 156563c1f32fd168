# SPDX-License-Identifier: Apache-2.0
"""Judges pairs of results by accepted.toml, and prints the failures in groups."""

import collections
import pathlib
import re
import tomllib


def merge_names(names):
    """Merges names that differ in one word, such as "x TCP" and "x UDP" into "x TCP|UDP"."""
    rows = [tuple(name.split()) for name in names]
    for column in reversed(range(max(map(len, rows)))):
        groups = collections.defaultdict(list)
        for row in rows:
            groups[row[:column], row[column + 1:]] += row[column:column + 1]
        rows = [(*before, *(["|".join(words)] if words else []), *after) for (before, after), words in groups.items()]
    return [re.sub(r"\|\w+=", "|", " ".join(row)) for row in rows]


class Report:
    def __init__(self, log):
        self.log = log
        self.accepted = tomllib.loads(pathlib.Path(__file__).with_name("accepted.toml").read_text())["difference"]
        self.counts, self.used = collections.Counter(), set()
        self.failures = collections.defaultdict(list)

    def _is_accepted(self, name, theirs, ours):
        for index, entry in enumerate(self.accepted):
            if (re.search(entry["case"], name) and re.fullmatch(entry["kube-proxy"], theirs)
                    and re.fullmatch(entry["oarsman"], ours)):
                self.used.add(index)
                return True
        return False

    def add(self, name, theirs, ours, expected=None, is_final=True):
        """Returns False instead of recording a failure that is not final."""
        text = f"kube-proxy: {theirs}; oarsman: {ours}"
        if expected and not re.fullmatch(expected, theirs):
            verdict, text = "failed", f"{text}; expected of kube-proxy: {expected}"
        else:
            verdict = "equal" if theirs == ours else "accepted" if self._is_accepted(name, theirs, ours) else "failed"
        if verdict == "failed":
            if not is_final:
                return False
            self.failures[text].append(name)
        self.counts[verdict] += 1
        print(f"{verdict}: {name}: {text}", file=self.log)
        return True

    def fail(self, name, text):
        self.counts["failed"] += 1
        self.failures[text].append(name)

    def print_failures(self):
        for text, names in self.failures.items():
            print(f"FAILED {len(names)} cases: {text}", *merge_names(names), sep="\n    ", flush=True)
        self.failures.clear()

    def unused(self):
        return [entry["case"] for index, entry in enumerate(self.accepted) if index not in self.used]
