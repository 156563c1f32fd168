# SPDX-License-Identifier: Apache-2.0
"""Runs test processes side by side, each with a log file and a deadline.

ctest registers the tests but does not run them here. It ends a test with SIGKILL, which leaves the test's clusters and
containers behind, and it does not notice when a program that a test has started crashes.
"""

from __future__ import annotations

import contextlib
import os
import pathlib
import select
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence

import crashes
from plan import Test, matches, may_start
from results import Attempt

CLEANUP_S = 60  # A test has this long between SIGTERM and SIGKILL to remove what it created.
LINGER_S = 1  # The children of a test have this long after its exit to end by themselves.
POLL_S, LINGER_POLL_S = 0.5, 0.05
# When IDLE_CORES were unused for IDLE_S, one more test starts, up to OVERCOMMIT times the load that the plan allows.
IDLE_S, IDLE_CORES, OVERCOMMIT = 10, 0.6, 2.5
# Left in a developer's shell, these would make a test use another cluster, or check the kubelet instead of oarsman.
OUTER_VARIABLES = ("CLUSTER", "CLUSTER_POOL", "OARSMAN_NODE")


def group_is_alive(group: int) -> bool:
    """Zombies do not count, because in a container there may be no init process that reaps them."""
    try:
        os.killpg(group, 0)
    except (ProcessLookupError, PermissionError):
        return False
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            state, _, member_of = (path / "stat").read_bytes().rpartition(b") ")[2].split()[:3]
            if int(member_of) == group and state != b"Z":
                return True
    return False


def idle_seconds() -> float:
    """Returns the time that our CPUs have spent idle or on low-priority work."""
    ours = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    rows = [line.split() for line in pathlib.Path("/proc/stat").read_text().splitlines()]
    return sum(int(row[2]) + int(row[4]) for row in rows if row[0] in ours) / os.sysconf("SC_CLK_TCK")


class IdleMeter:
    def __init__(self) -> None:
        self.restart()

    def restart(self) -> None:
        self.since, self.idle = time.monotonic(), idle_seconds()

    def has_room(self) -> bool:
        """Returns True at most once in each interval."""
        seconds, before = time.monotonic() - self.since, self.idle
        if seconds < IDLE_S:
            return False
        self.restart()
        return self.idle - before >= IDLE_CORES * seconds


class Process:
    """A test and its process group. A wrapper may exit at SIGTERM while its child still cleans up, so both must end."""

    def __init__(self, test: Test, log: pathlib.Path, environment: Mapping[str, str], watched: bool) -> None:
        self.test, self.watched = test, watched
        self.crashes: set[str] = set()
        self.is_traced = True  # All of its descendants are known.
        self.terminated_at: float | None = None
        self.exited_at: float | None = None
        self.timed_out = self.killed = False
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

    def _terminate(self, now: float) -> None:
        """Sends SIGTERM to the test's process group at the first call, and SIGKILL at calls after the cleanup time."""
        with contextlib.suppress(ProcessLookupError):
            if self.terminated_at is None:
                self.terminated_at = now
                os.killpg(self.child.pid, signal.SIGTERM)
            elif now > self.terminated_at + CLEANUP_S:
                self.killed = True
                os.killpg(self.child.pid, signal.SIGKILL)

    def _reap(self, now: float) -> None:
        pid, status = os.waitpid(self.child.pid, os.WNOHANG)
        if pid:
            os.close(self.pidfd)
            self.child.returncode = os.waitstatus_to_exitcode(status)
            self.exited_at = now

    def poll(self, interrupted: bool) -> bool:
        """Returns whether the test and its children have ended, and signals them if they should have."""
        now = time.monotonic()
        if self.exited_at is None:
            self._reap(now)
        if self.exited_at is None:
            self.timed_out |= now > self.started + self.test.timeout_s
        elif self.killed or not group_is_alive(self.child.pid):
            return True
        if interrupted or self.timed_out or (self.exited_at is not None and now > self.exited_at + LINGER_S):
            self._terminate(now)
        return False

    def attempt(self) -> Attempt:
        assert self.exited_at is not None
        return Attempt(
            self.child.returncode,
            self.exited_at - self.started,
            self.timed_out,
            sorted(self.crashes),
            self.watched,
            time.time(),
        )


def suspects_of(ancestor: int | None, running: Sequence[Process]) -> list[Process]:
    """Returns the tests that a crash counts against, given the runner's child from which the program descends."""
    if ancestor is None:  # Unless forks were missed, someone else has started the program.
        return [process for process in running if not process.is_traced]
    owners = [process for process in running if process.child.pid == ancestor]
    return owners or list(running)  # Any test may be using what an earlier one has left.


class Executor:
    def __init__(self, logs: pathlib.Path, monitor: crashes.Monitor | None, pool: pathlib.Path, fill: bool) -> None:
        """With `fill`, further tests start while the running ones only wait."""
        self.logs, self.monitor, self.pool, self.fill = logs, monitor, pool, fill
        self.interrupted = False
        logs.mkdir(parents=True, exist_ok=True)

    def log_of(self, test: Test) -> pathlib.Path:
        return self.logs / f"{test.name}.log"

    def run(self, tests: Sequence[Test], record: Callable[[Test, Attempt], object]) -> None:
        """Records each test when it has ended. After an interrupt or an error the running tests only clean up."""
        waiting, running = list(tests), list[Process]()
        cores, meter = len(os.sched_getaffinity(0)), IdleMeter()
        self._attribute_crashes(running)
        try:
            while not self.interrupted and (running or waiting):
                limit = cores * OVERCOMMIT if self.fill and meter.has_room() else cores
                for test in list(waiting):
                    if not self.interrupted and may_start(test, [each.test for each in running], limit):
                        waiting.remove(test)
                        running.append(self._start(test))
                        limit = cores
                        meter.restart()
                for process in self._remove_ended(running, False):
                    if not self.interrupted:
                        record(process.test, process.attempt())
        finally:
            while running:
                self._remove_ended(running, True)

    def _remove_ended(self, running: list[Process], interrupted: bool) -> list[Process]:
        pidfds = [each.pidfd for each in running if each.exited_at is None]
        select.select(pidfds, [], [], POLL_S if len(pidfds) == len(running) else LINGER_POLL_S)
        ended = [each for each in running if each.poll(interrupted)]
        self._attribute_crashes(running)
        running[:] = [each for each in running if each not in ended]
        return ended

    def _start(self, test: Test) -> Process:
        environment = {name: value for name, value in os.environ.items() if name not in OUTER_VARIABLES}
        environment["CLUSTER_POOL"] = str(self.pool)
        return Process(test, self.log_of(test), environment, self.monitor is not None)

    def _attribute_crashes(self, running: Sequence[Process]) -> None:
        if not self.monitor:
            return
        seen, saw_all_exits = self.monitor.drain()
        saw_all_forks = self.monitor.update_lineage()  # This comes second, so that it has the forks before those exits.
        for process in running:
            process.watched &= saw_all_exits
            process.is_traced &= saw_all_forks and self.monitor.ancestor_of(process.child.pid) is not None
        for crash in seen:
            suspects = suspects_of(self.monitor.ancestor_of(crash.thread), running)
            if not any(matches(crash.name, process.test.crashes) for process in suspects):
                for process in suspects:
                    process.crashes.add(crash.name)
