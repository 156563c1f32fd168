# SPDX-License-Identifier: Apache-2.0
"""Builds what the selected tests need, runs them, and ends with one table. "./dev test" calls this."""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Iterator, Sequence

import crashes
import results
from execute import Executor
from journal import Journal, source_id
from plan import Plan, PlanError, Step, Test, select
from prerequisites import Builder, say
from results import FAILED, NOT_RUN, PASSED, Result

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
LOG_TAIL_LINES = 300
EXCERPTS_MAX = 5


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev test", description=__doc__)
    parser.add_argument(
        "words",
        nargs="*",
        default=["quick"],
        metavar="TIER|KIND|NAME",
        help="a tier (quick, the default; ci; release), a kind such as unit, or a pattern for names",
    )
    parser.add_argument("--list", action="store_true", help="print the selected tests instead of running them")
    parser.add_argument("--build-only", action="store_true", help="build what the selected tests need, and run none")
    parser.add_argument("--restart", action="store_true", help="forget the results of an earlier release run")
    parser.add_argument("--failed", action="store_true", help="repeat the failed tests of an earlier release run")
    parser.add_argument("--build", default="build", help=argparse.SUPPRESS)
    parser.add_argument("--root", type=pathlib.Path, default=ROOT, help=argparse.SUPPRESS)
    parser.add_argument("--plan", type=pathlib.Path, default=HERE / "plan.toml", help=argparse.SUPPRESS)
    arguments = parser.parse_intermixed_args()
    if (arguments.restart or arguments.failed) and "release" not in arguments.words:
        parser.error("--restart and --failed apply to the tier release, which is the only one that resumes")
    return arguments


def registered_tests(plan: Plan, build: pathlib.Path) -> list[Test]:
    """ctest lists the command of a test only after its program has been built."""
    return plan.tests(
        {
            suffix: json.loads(
                subprocess.check_output(["ctest", "--test-dir", f"{build}{suffix}", "--show-only=json-v1"])
            )["tests"]
            for suffix in plan.builds()
        }
    )


@contextlib.contextmanager
def control_plane_pool() -> Iterator[pathlib.Path]:
    with tempfile.TemporaryDirectory(prefix="oarsman-pool.") as name:
        try:
            yield pathlib.Path(name)
        finally:
            drain_pool(pathlib.Path(name))


def drain_pool(pool: pathlib.Path) -> None:
    if any(pool.iterdir()):
        subprocess.run([ROOT / "tests/cluster/cluster", "drain", pool], check=False, start_new_session=True)


def crash_monitor(tests: Sequence[Test]) -> crashes.Monitor | None:
    try:
        return crashes.Monitor()
    except OSError as error:
        if any(test.kind.root for test in tests):
            say(f"crashes of oarsman's programs cannot be monitored here ({error}), so no test is retried")
        return None


class Run:
    """The results so far, and the tests that add to them."""

    def __init__(self, executor: Executor, journal: Journal | None, earlier: dict[str, Result]) -> None:
        self.executor, self.journal, self.results = executor, journal, earlier
        self.in_ci = os.environ.get("CI") == "true"

    def run_kind(self, tests: Sequence[Test]) -> None:
        say(f"tests: {tests[0].kind.name} ({len(tests)})")
        retries = []

        def record_first(test: Test, attempt: results.Attempt) -> None:
            if self._record(test, attempt).status == FAILED and results.may_retry(test, attempt):
                retries.append(test)

        # A test with a long time limit is a long one, and the kind ends soonest when those start first.
        self.executor.run(sorted(tests, key=lambda test: (test.serial, -test.timeout_s)), record_first)
        for test in retries:
            say(f"retrying {test.name} alone, because it is listed as flaky: {test.flaky}")
            self.executor.run([test], self._record)
        drain_pool(self.executor.pool)

    def repeat_failures(self, tests: Sequence[Test]) -> None:
        """CI services often keep only the end of the output, so the cause of each failure must be there too."""
        failed = [test for test in tests if self.results.get(test.name, Result(NOT_RUN)).status == FAILED]
        for test in failed[:EXCERPTS_MAX]:
            say(f"from the output of {test.name}:")
            lines = results.excerpt(self.executor.log_of(test).read_text(errors="replace"))
            print("".join(f"    {line}\n" for line in lines), end="", flush=True)

    def _record(self, test: Test, attempt: results.Attempt) -> Result:
        log = self.executor.log_of(test)
        output = log.read_text(errors="replace")
        result = results.evaluate(test, attempt, output, self.in_ci)
        before = self.results.get(test.name)
        if result.status == PASSED and before and before.status == FAILED:
            result = dataclasses.replace(result, remark="only after it had failed")
        self.results[test.name] = result
        if self.journal:
            self.journal.save(self.results)
        print(
            f"{result.status:<8}{test.name:<44}{results.duration(result.seconds):>9}  {result.remark}".rstrip(),
            flush=True,
        )
        if result.status != PASSED:
            lines = output.splitlines()[-LOG_TAIL_LINES:]
            print("".join(f"    {line}\n" for line in lines) + f"    (the whole output is in {log})", flush=True)
        return result


def by_kind(tests: Sequence[Test]) -> list[list[Test]]:
    return [list(group) for _, group in itertools.groupby(tests, key=lambda test: test.kind.name)]


def possible_steps(plan: Plan, tests: Sequence[Test], root: pathlib.Path) -> list[Step]:
    steps = plan.steps_for(tests)
    if (
        any(step.wasm for step in steps)
        and subprocess.run([root / "runtimes/lib/wasm/engine/build", "check"], check=False).returncode
    ):
        return [step for step in steps if not step.wasm]  # The Wasm tests will skip themselves, and say why.
    return steps


def build_only(plan: Plan, tests: Sequence[Test], arguments: argparse.Namespace) -> int:
    steps = possible_steps(plan, tests, arguments.root)
    builder = Builder(arguments.root, arguments.build, lambda: False)
    builder.announce(steps)
    builder.run(steps)
    return 1 if builder.failed else 0


def build_and_run(plan: Plan, pending: Sequence[Test], run: Run, arguments: argparse.Namespace) -> None:
    root, executor = arguments.root, run.executor
    steps = possible_steps(plan, pending, root)
    builder = Builder(root, arguments.build, lambda: executor.interrupted)
    builder.announce(steps)
    # Building everything at once is fastest. A resumable run builds for one kind at a time, so that its first results
    # do not wait for the longest builds.
    for stage in by_kind(pending) if run.journal else [list(pending)]:
        builder.run([step for step in plan.steps_for(stage) if step in steps])
        if executor.interrupted:
            return
        names, runnable = {test.name for test in stage}, []
        for test in registered_tests(plan, root / arguments.build):
            if test.name not in names:
                continue
            if missing := sorted(builder.failed.intersection(test.needs)):
                run.results.setdefault(test.name, Result(NOT_RUN, f"the build of {', '.join(missing)} failed"))
            else:
                runnable.append(test)
        for tests in by_kind(runnable):
            if not executor.interrupted:
                run.run_kind(tests)


def main() -> int:
    started, arguments = time.monotonic(), parse_arguments()
    build = arguments.root / arguments.build
    plan = Plan(tomllib.loads(arguments.plan.read_text()))
    tests = select(registered_tests(plan, build), arguments.words)
    if arguments.list:
        print("".join(f"{test.tier:<9}{test.kind.name:<13}{test.name}\n" for test in tests), end="")
        return 0
    if arguments.build_only:
        return build_only(plan, tests, arguments)
    if os.geteuid() != 0 and any(test.kind.root for test in tests):
        raise PlanError('these tests need root for namespaces, mounts and cgroups; "./dev test unit sim fuzz" does not')

    journal = (
        Journal(build / "release-results.json", source_id(arguments.root)) if "release" in arguments.words else None
    )
    earlier = journal.load() if journal and not arguments.restart else {}
    finished = (PASSED,) if arguments.failed else (PASSED, FAILED)
    earlier = {name: result for name, result in earlier.items() if result.status in (PASSED, FAILED)}
    pending = [test for test in tests if test.name not in earlier or earlier[test.name].status not in finished]
    if len(pending) < len(tests):
        say(f"resuming: {len(tests) - len(pending)} of {len(tests)} tests have a result for these sources")

    with control_plane_pool() as pool:
        executor = Executor(build / "test-logs", crash_monitor(pending), pool)
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda *_: setattr(executor, "interrupted", True))
        run = Run(executor, journal, earlier)
        build_and_run(plan, pending, run, arguments)
        run.repeat_failures(pending)

    resume = "; the same command resumes" if journal else ""
    say(
        f"{'interrupted' if executor.interrupted else 'finished'} after {results.duration(time.monotonic() - started)}"
        f"{resume if executor.interrupted else ''}"
    )
    print("\n".join(results.table(tests, run.results)))
    return 130 if executor.interrupted else 0 if results.succeeded(tests, run.results) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except PlanError as error:
        sys.exit(f"dev: {error}")
