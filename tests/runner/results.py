# SPDX-License-Identifier: Apache-2.0
"""Decides what an attempt at a test means, and formats the results. Everything here is pure."""

from __future__ import annotations

import collections
import dataclasses
import re
import signal
from collections.abc import Iterable, Mapping, Sequence

import skips
from plan import Test

PASSED, FAILED, SKIPPED, NOT_RUN = "passed", "failed", "skipped", "did not run"
# cmocka 1.1.5 exits with 0 after a failed group teardown. A shell test loses the status of "fail" in some subshells.
FAILURE_LINE = re.compile(r"^(\[  FAILED  \] GROUP TEARDOWN|BROKEN: ).*", re.MULTILINE)
# With these lines the shell tests, cmocka, unittest, ginkgo and the sanitizers begin the report of a failure.
COMPLAINT_LINE = re.compile(r"^(BROKEN: |\[  ERROR   \]|FAIL: |ERROR: |==\d+==ERROR: )|\[FAILED\]|: runtime error: ")
EXCERPT_LINES, EXCERPT_COLUMNS = 20, 400
LINES_BEFORE_COMPLAINT = 8  # A check prints what it has found before it fails.


@dataclasses.dataclass(frozen=True)
class Attempt:
    """One execution of a test."""

    code: int  # This is the exit code, or minus the number of the signal that ended the test.
    seconds: float
    timed_out: bool
    crashes: list[str]  # These programs of the test died by a signal, each as "PROGRAM SIGNAL".
    watched: bool  # The crash monitor has seen every process exit.
    ended: float  # This is a Unix time.


@dataclasses.dataclass(frozen=True)
class Result:
    status: str
    remark: str = ""
    seconds: float = 0
    ended: float = 0


def evaluate(
    test: Test, attempt: Attempt, output: str, skips_fail: bool, expected: Sequence[skips.ExpectedSkip]
) -> Result:
    status, remark = FAILED, ""
    skipped = skips.find(output)
    unexpected = skips.unexpected(test.name, skipped, expected)
    if attempt.crashes:
        remark = "crashed while it ran: " + ", ".join(attempt.crashes)
    elif attempt.timed_out:
        remark = f"timed out after {test.timeout_s:.0f} s"
    elif attempt.code in (0, test.skip_code) and (line := FAILURE_LINE.search(output)):
        remark = f'exit code {attempt.code} after "{line[0][:200]}"'
    elif attempt.code == 0 and skips_fail and unexpected:
        remark = f'tests/expected-skips.toml does not expect the skip "{str(unexpected[0])[:200]}"'
    elif attempt.code == 0:
        status = PASSED
        if test.kind.root and not attempt.watched:
            remark = "a crash could have gone unnoticed"
        elif "\npassed at attempt " in output:
            remark = "only after some specs had failed"
        elif skipped:
            remark = "without some of its cases"
    elif attempt.code < 0:
        remark = f"died by {signal.Signals(-attempt.code).name}"
    elif attempt.code != test.skip_code:
        remark = f"exit code {attempt.code}"
    elif skips_fail:
        remark = "skipped itself, and CI must run every test"
    else:
        status = SKIPPED
    return Result(status, remark, attempt.seconds, attempt.ended)


def excerpt(output: str) -> list[str]:
    """Returns the lines that best explain a failure: the seed and the first complaint, or else the last lines."""
    lines = output.splitlines()
    complaints = [number for number, line in enumerate(lines) if COMPLAINT_LINE.search(line)]
    start = complaints[0] - LINES_BEFORE_COMPLAINT if complaints else len(lines) - EXCERPT_LINES
    start = max(start, 0)
    seeds = [line for line in lines[:start] if "the seed is" in line]
    return [line[:EXCERPT_COLUMNS] for line in seeds[:1] + lines[start : start + EXCERPT_LINES]]


def duration(seconds: float) -> str:
    return f"{seconds:.1f} s" if seconds < 120 else f"{seconds / 60:.1f} min"


def elapsed(results: Iterable[Result]) -> float:
    """Returns the time in which any of these tests was running."""
    total = covered = 0.0
    for start, end in sorted((result.ended - result.seconds, result.ended) for result in results):
        total += max(end - max(start, covered), 0)
        covered = max(covered, end)
    return total


def table(tests: Sequence[Test], results: Mapping[str, Result]) -> list[str]:
    """Returns one row for each kind, then each test that did not simply pass, then the totals."""
    statuses = (PASSED, FAILED, SKIPPED, NOT_RUN)
    outcome = [(test, results.get(test.name, Result(NOT_RUN))) for test in tests]
    lines = [f"{'kind':<17}" + "".join(f"{status:>13}" for status in (*statuses, "test time"))]
    for kind in dict.fromkeys(test.kind.name for test in tests):
        own = [result for test, result in outcome if test.kind.name == kind]
        counts = "".join(f"{sum(result.status == status for result in own):>13}" for status in statuses)
        lines.append(f"{kind:<17}{counts}{duration(sum(result.seconds for result in own)):>13}")
    lines.append(f"side by side, these tests took {duration(elapsed(result for _, result in outcome))}")

    groups = collections.defaultdict(list)
    for test, result in outcome:
        if result.status != PASSED or result.remark:
            groups[result.status, result.remark].append(test.name)
    for (status, remark), names in sorted(groups.items(), key=lambda group: statuses.index(group[0][0])):
        shown = ", ".join(names[:12]) + (f" and {len(names) - 12} more" if len(names) > 12 else "")
        lines.append(f"{status}: {shown}" + (f" ({remark})" if remark else ""))

    total = collections.Counter(result.status for _, result in outcome)
    lines.append(f"{total[PASSED]} passed, {total[FAILED] + total[NOT_RUN]} failed, {total[SKIPPED]} skipped")
    return lines


def succeeded(tests: Sequence[Test], results: Mapping[str, Result]) -> bool:
    return all(test.name in results and results[test.name].status in (PASSED, SKIPPED) for test in tests)
