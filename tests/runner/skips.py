# SPDX-License-Identifier: Apache-2.0
"""Finds the cases that a test has skipped, and decides which of them CI accepts. Everything here is pure."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Mapping, Sequence
from typing import Any

from plan import PlanError, matches

# unittest may have left its progress marks at the start of the line.
SKIP_LINE = re.compile(r"^[.sx]*SKIP: (?P<case>.*?)(?:: (?P<reason>.*)|:?)$")
CMOCKA_RUN_LINE = re.compile(r"^\[ RUN      \] ")
CMOCKA_SKIPPED_LINE = re.compile(r"^\[  SKIPPED \] (?!.*\d+ test\(s\), listed below)(?P<case>.*)")
UNITTEST_SKIPPED_LINE = re.compile(r"^OK \(.*\bskipped=(?P<count>\d+)")


@dataclasses.dataclass(frozen=True)
class Skip:
    case: str
    reason: str  # This is empty if the test gave none.

    def __str__(self) -> str:
        return f"{self.case}: {self.reason or '(no reason was given)'}"


@dataclasses.dataclass(frozen=True)
class ExpectedSkip:
    """An entry of tests/expected-skips.toml. The first three fields are glob patterns."""

    test: str
    case: str
    reason: str
    why: str

    def covers(self, test: str, skip: Skip) -> bool:
        if not skip.reason:
            return False
        return matches(test, [self.test]) and matches(skip.case, [self.case]) and matches(skip.reason, [self.reason])


def parse_expected(document: Mapping[str, Any]) -> list[ExpectedSkip]:
    try:
        return [ExpectedSkip(**fields) for fields in document.get("skip", [])]
    except TypeError as error:
        raise PlanError(f"the list of expected skips is malformed: {error}") from error


def find(output: str) -> list[Skip]:
    """Returns the "SKIP:" lines, and then the cases that cmocka or unittest has skipped without such a line."""
    skips = []
    explained: dict[str, bool] = {}  # For each case that cmocka has skipped, whether a line came while it ran.
    case_has_line, unittest_count = False, 0
    for line in output.splitlines():
        if found := SKIP_LINE.match(line):
            skips.append(Skip(found["case"], (found["reason"] or "").strip()))
            case_has_line = True
        elif CMOCKA_RUN_LINE.match(line):
            case_has_line = False
        elif found := CMOCKA_SKIPPED_LINE.match(line):
            explained.setdefault(found["case"], case_has_line)  # cmocka repeats the name in its summary.
            case_has_line = False
        elif found := UNITTEST_SKIPPED_LINE.match(line):
            unittest_count += int(found["count"])

    named = {skip.case for skip in skips}
    silent = [Skip(case, "") for case, has_line in explained.items() if not has_line and case not in named]
    if unittest_count > len(skips):
        silent.append(Skip(f"{unittest_count - len(skips)} of unittest's cases", ""))
    return list(dict.fromkeys(skips + silent))


def unexpected(test: str, skips: Sequence[Skip], expected: Sequence[ExpectedSkip]) -> list[Skip]:
    return [skip for skip in skips if not any(entry.covers(test, skip) for entry in expected)]
