# SPDX-License-Identifier: Apache-2.0
"""Builds what the selected tests need, runs them, and ends with one table. "./dev test" calls this."""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import affected
import changes
import crashes
import results
import skips
from execute import Executor
from plan import Plan, PlanError, Step, Test, group_by_kind, select
from prerequisites import Builder, say
from results import FAILED, NOT_RUN, PASSED, Result

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
LOG_TAIL_LINES = 300
EXCERPTS_MAX = 5
# A run of these tiers mixes all kinds and keeps the machine busy, so its tests get more time.
LONG_TIERS = {"release", "weekly"}
LONG_TIME_SCALE = 3


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev test", description=__doc__)
    parser.add_argument(
        "words",
        nargs="*",
        default=["quick"],
        metavar="TIER|KIND|NAME",
        help="a tier (quick, the default; ci; release; weekly), a kind such as unit, or a pattern for names",
    )
    parser.add_argument("--only", nargs="+", metavar="KIND|NAME", help="leave out all other selected tests")
    parser.add_argument("--since", metavar="COMMIT", help="leave out the tests that no change since then can affect")
    parser.add_argument("--list", action="store_true", help="print the selected tests instead of running them")
    parser.add_argument("--build-only", action="store_true", help="build what the selected tests need, and run none")
    parser.add_argument("--build", default="build", help=argparse.SUPPRESS)
    parser.add_argument("--root", type=pathlib.Path, default=ROOT, help=argparse.SUPPRESS)
    parser.add_argument("--plan", type=pathlib.Path, default=HERE / "plan.toml", help=argparse.SUPPRESS)
    return parser.parse_intermixed_args()


def list_build(directory: str) -> list[dict[str, Any]]:
    """ctest lists the command of a test only after its program has been built."""
    done = subprocess.run(["ctest", "--test-dir", directory, "--show-only=json-v1"], capture_output=True, check=False)
    if done.returncode:
        raise PlanError(f"ctest cannot list the tests of {directory}:\n{done.stderr.decode(errors='replace')}")
    return list(json.loads(done.stdout)["tests"])


def registered_tests(plan: Plan, build: pathlib.Path, suffixes: Iterable[str] | None = None) -> list[Test]:
    return plan.tests({suffix: list_build(f"{build}{suffix}") for suffix in suffixes or plan.builds()})


def configure_and_list(plan: Plan, arguments: argparse.Namespace) -> list[Test]:
    """Configures only the build directories in which the words can name a test, and returns all their tests."""
    build = arguments.root / arguments.build
    listings: dict[str, list[dict[str, Any]]] = {}
    tests: list[Test] = []
    # A test's name may be found in a directory that exists already, so those are read first.
    for suffix in sorted(plan.builds(), key=lambda suffix: not pathlib.Path(f"{build}{suffix}/build.ninja").exists()):
        if not plan.may_select_from(suffix, arguments.words, tests):
            continue
        for step in plan.steps:
            if step.configures == suffix:
                prepare(step.command, arguments.root)
        listings[suffix] = list_build(f"{build}{suffix}")
        tests = plan.tests(listings)
    return tests


def prepare(command: Sequence[str], root: pathlib.Path) -> None:
    """The command may install packages, so it keeps the terminal for sudo. It reports its own errors."""
    if subprocess.run(command, cwd=root, stdout=sys.stderr, check=False).returncode:
        raise PlanError(f'"{" ".join(command)}" failed')


def install_requirements(plan: Plan, tests: Sequence[Test], root: pathlib.Path) -> None:
    if names := plan.requirements_for(tests):
        prepare(["./dev", "require", *names], root)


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


def read_table(path: pathlib.Path) -> dict[str, Any]:
    try:
        return tomllib.loads(path.read_text())
    except (OSError, tomllib.TOMLDecodeError) as error:
        raise PlanError(f"cannot read {path}: {error}") from error


def read_expected_skips(root: pathlib.Path) -> list[skips.ExpectedSkip]:
    return skips.parse_expected(read_table(root / "tests/expected-skips.toml"))


def read_scopes(root: pathlib.Path) -> affected.Scopes:
    return affected.Scopes(read_table(root / "tests/runner/affected.toml"))


def only_affected(tests: list[Test], registered: Sequence[Test], arguments: argparse.Namespace) -> list[Test]:
    root = arguments.root
    # The other tests count only for their scripts, so Ninja is not called for them.
    inputs = {test.name: affected.Inputs(changes.relative_to(root, test.files)) for test in registered}
    try:
        changed = changes.changed_since(root, arguments.since)
        for test in tests:
            inputs[test.name] = changes.inputs_of(test, root, root / f"{arguments.build}{test.kind.build}")
    except changes.UnknownError as error:
        print(f"dev: no test is left out, because the changes are unknown: {error}", file=sys.stderr)
        return tests
    names = read_scopes(root).affected(changed, registered, inputs)
    kept = [test for test in tests if test.name in names]
    counts = f"{len(changed)}; affected tests: {len(kept)} of {len(tests)}"
    print(f"dev: changed files since {arguments.since[:12]}: {counts}", file=sys.stderr)
    return kept


def with_due_tests_in_release(tests: Sequence[Test], root: pathlib.Path) -> list[Test]:
    changed = changes.changed_since_release(root)
    return [
        dataclasses.replace(test, tier="release")
        if affected.is_due_for_release(test, changes.relative_to(root, test.files), changed)
        else test
        for test in tests
    ]


def crash_monitor(tests: Sequence[Test]) -> crashes.Monitor | None:
    try:
        return crashes.Monitor()
    except OSError as error:
        if any(test.kind.root for test in tests):
            say(f"crashes of oarsman's programs cannot be monitored here: {error}")
        return None


class Run:
    """The results so far, and the tests that add to them."""

    def __init__(self, executor: Executor, expected_skips: Sequence[skips.ExpectedSkip]) -> None:
        self.executor, self.expected_skips = executor, expected_skips
        self.results: dict[str, Result] = {}
        self.in_ci = os.environ.get("CI") == "true"

    def run_group(self, tests: Sequence[Test]) -> None:
        say(f"tests: {', '.join(dict.fromkeys(test.kind.name for test in tests))} ({len(tests)})")
        # A test with a long time limit is a long one, and the group ends soonest when those start first.
        self.executor.run(sorted(tests, key=lambda test: (test.serial, -test.timeout_s)), self._record)
        drain_pool(self.executor.pool)

    def repeat_failures(self, tests: Sequence[Test]) -> None:
        """CI services often keep only the end of the output, so the cause of each failure must be there too."""
        failed = [test for test in tests if self.results.get(test.name, Result(NOT_RUN)).status == FAILED]
        for test in failed[:EXCERPTS_MAX]:
            say(f"from the output of {test.name}:")
            lines = results.excerpt(self.executor.log_of(test).read_text(errors="replace"))
            print("".join(f"    {line}\n" for line in lines), end="", flush=True)

    def _record(self, test: Test, attempt: results.Attempt) -> None:
        log = self.executor.log_of(test)
        output = log.read_text(errors="replace")
        result = results.evaluate(test, attempt, output, self.in_ci, self.expected_skips)
        self.results[test.name] = result
        print(
            f"{result.status:<8}{test.name:<44}{results.duration(result.seconds):>9}  {result.remark}".rstrip(),
            flush=True,
        )
        skipped = skips.find(output)
        unexpected = skips.unexpected(test.name, skipped, self.expected_skips)
        for skip in skipped:
            print(f"    {'UNEXPECTED skip' if skip in unexpected else 'skip'}: {skip}", flush=True)
        if result.status != PASSED:
            lines = output.splitlines()[-LOG_TAIL_LINES:]
            print("".join(f"    {line}\n" for line in lines) + f"    (the whole output is in {log})", flush=True)


def possible_steps(plan: Plan, tests: Sequence[Test], root: pathlib.Path) -> list[Step]:
    steps = plan.steps_for(tests)
    if (
        any(step.wasm for step in steps)
        and subprocess.run([root / "runtimes/wasm/engine/build", "check"], check=False).returncode
    ):
        return [step for step in steps if not step.wasm]  # The Wasm tests will skip themselves, and say why.
    return steps


def build_only(plan: Plan, tests: Sequence[Test], arguments: argparse.Namespace) -> int:
    install_requirements(plan, tests, arguments.root)
    steps = possible_steps(plan, tests, arguments.root)
    builder = Builder(arguments.root, arguments.build, lambda: False)
    builder.announce(steps)
    builder.run(steps)
    return 1 if builder.failed else 0


def with_more_time(test: Test) -> Test:
    environment = {"OARSMAN_TIME_SCALE": os.environ.get("OARSMAN_TIME_SCALE", str(LONG_TIME_SCALE))}
    return dataclasses.replace(
        test, timeout_s=test.timeout_s * LONG_TIME_SCALE, environment=environment | test.environment
    )


def is_long_run(arguments: argparse.Namespace) -> bool:
    return bool(LONG_TIERS.intersection(arguments.words))


def build_and_run(plan: Plan, pending: Sequence[Test], run: Run, arguments: argparse.Namespace) -> None:
    root, executor = arguments.root, run.executor
    steps = possible_steps(plan, pending, root)
    builder = Builder(root, arguments.build, lambda: executor.interrupted)
    builder.announce(steps)
    builder.run(steps)
    if executor.interrupted:
        return

    registered = registered_tests(plan, root / arguments.build, {test.kind.build for test in pending})
    names, runnable = {test.name for test in pending}, []
    for test in (test for test in registered if test.name in names):
        if missing := sorted(builder.failed.intersection(test.needs)):
            run.results[test.name] = Result(NOT_RUN, f"the build of {', '.join(missing)} failed")
        else:
            runnable.append(test)
    groups = group_by_kind(runnable)
    if is_long_run(arguments) and runnable:  # The tests of one kind use the time in which others wait.
        groups = [[with_more_time(test) for test in runnable]]
    for tests in groups:
        if not executor.interrupted:
            run.run_group(tests)


def print_table(tests: Sequence[Test], outcome: dict[str, Result]) -> int:
    say("results for " + subprocess.check_output([ROOT / "cmake/version"], text=True).strip())
    print("\n".join(results.table(tests, outcome)))
    return 0 if results.succeeded(tests, outcome) else 1


def main() -> int:
    started, arguments = time.monotonic(), parse_arguments()
    build = arguments.root / arguments.build
    plan = Plan(tomllib.loads(arguments.plan.read_text()))
    registered = configure_and_list(plan, arguments)
    if "release" in arguments.words:
        registered = with_due_tests_in_release(registered, arguments.root)
    tests = select(select(registered, arguments.words), arguments.only or ["*"])
    if arguments.since:
        tests = only_affected(tests, registered, arguments)
    if arguments.list:
        print("".join(f"{test.tier:<9}{test.kind.name:<17}{test.name}\n" for test in tests), end="")
        return 0
    if arguments.build_only:
        return build_only(plan, tests, arguments)

    if os.geteuid() != 0 and any(test.kind.root for test in tests):
        raise PlanError('these tests need root for namespaces, mounts and cgroups; "./dev test unit sim fuzz" does not')

    install_requirements(plan, tests, arguments.root)
    with control_plane_pool() as pool:
        executor = Executor(build / "test-logs", crash_monitor(tests), pool, fill=is_long_run(arguments))
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda *_: setattr(executor, "interrupted", True))
        run = Run(executor, read_expected_skips(arguments.root))
        build_and_run(plan, tests, run, arguments)
        run.repeat_failures(tests)

    say(f"{'interrupted' if executor.interrupted else 'finished'} after {results.duration(time.monotonic() - started)}")
    status = print_table(tests, run.results)
    return 130 if executor.interrupted else status


if __name__ == "__main__":
    try:
        sys.exit(main())
    except PlanError as error:
        sys.exit(f"dev: {error}")
