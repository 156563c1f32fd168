# SPDX-License-Identifier: Apache-2.0
"""Runs test processes side by side, each with a log file and a deadline.

ctest registers the tests but does not run them here. It ends a test with SIGKILL, which leaves the test's clusters and
containers behind, and it cannot say which tests were running when a program crashed.
"""

from __future__ import annotations

import contextlib
import os
import pathlib
import select
import signal
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence

import crashes
from plan import Test, matches, may_start
from results import Attempt

CLEANUP_S = 60  # A test has this long between SIGTERM and SIGKILL to remove what it created.
POLL_S = 0.5


class Process:
    def __init__(self, test: Test, log: pathlib.Path, environment: Mapping[str, str], watched: bool) -> None:
        self.test, self.watched = test, watched
        self.crashes: set[str] = set()
        self.terminated_at: float | None = None
        self.started = time.monotonic()
        with log.open("wb") as output:
            # A test whose program does not exist has no command, and env reports one that cannot be executed.
            self.child = subprocess.Popen(
                ["env", "--", *(test.command or [f"./{test.name}-was-not-built"])],
                cwd=test.directory,
                env={**environment, **test.environment},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                process_group=0,
            )
        self.pidfd = os.pidfd_open(self.child.pid)

    def terminate(self) -> None:
        """Sends SIGTERM to the test's process group at the first call, and SIGKILL at calls after the cleanup time."""
        now = time.monotonic()
        with contextlib.suppress(ProcessLookupError):
            if self.terminated_at is None:
                self.terminated_at = now
                os.killpg(self.child.pid, signal.SIGTERM)
            elif now > self.terminated_at + CLEANUP_S:
                os.killpg(self.child.pid, signal.SIGKILL)

    def reap(self) -> Attempt:
        _, status, usage = os.wait4(self.child.pid, 0)
        os.close(self.pidfd)
        self.child.returncode = os.waitstatus_to_exitcode(status)
        return Attempt(
            self.child.returncode,
            time.monotonic() - self.started,
            usage.ru_utime + usage.ru_stime,
            self.terminated_at is not None,
            sorted(self.crashes),
            self.watched,
        )


class Executor:
    def __init__(self, logs: pathlib.Path, monitor: crashes.Monitor | None, pool: pathlib.Path) -> None:
        self.logs, self.monitor, self.pool = logs, monitor, pool
        self.interrupted = False
        logs.mkdir(parents=True, exist_ok=True)

    def log_of(self, test: Test) -> pathlib.Path:
        return self.logs / f"{test.name}.log"

    def run(self, tests: Sequence[Test]) -> Iterator[tuple[Test, Attempt]]:
        """Yields each test when it has ended. After an interrupt the running tests clean up, and yield nothing."""
        waiting, running = list(tests), list[Process]()
        cores = len(os.sched_getaffinity(0))
        self._attribute_crashes(running)
        while running or (waiting and not self.interrupted):
            for test in list(waiting):
                if not self.interrupted and may_start(test, [each.test for each in running], cores):
                    waiting.remove(test)
                    running.append(self._start(test))
            ended = select.select([each.pidfd for each in running], [], [], POLL_S)[0]
            self._attribute_crashes(running)
            for process in list(running):
                if process.pidfd in ended:
                    running.remove(process)
                    attempt = process.reap()
                    if not self.interrupted:
                        yield process.test, attempt
                elif self.interrupted or time.monotonic() > process.started + process.test.timeout_s:
                    process.terminate()

    def _start(self, test: Test) -> Process:
        environment = dict(os.environ)
        if not test.own_control_plane:
            environment["CLUSTER_POOL"] = str(self.pool)
        return Process(test, self.log_of(test), environment, self.monitor is not None)

    def _attribute_crashes(self, running: Sequence[Process]) -> None:
        """The kernel does not say whose process it was, so a crash counts against every running test."""
        if not self.monitor:
            return
        seen, complete = self.monitor.drain()
        expected = [pattern for process in running for pattern in process.test.crashes]
        for process in running:
            process.crashes |= {crash for crash in seen if not matches(crash, expected)}
            process.watched &= complete
