# SPDX-License-Identifier: Apache-2.0
"""Runs programs, waits for conditions, reports skips and reads /proc."""

import contextlib
import os
import pathlib
import shlex
import signal
import subprocess
import sys
import time
import unittest
from collections.abc import Callable, Mapping
from typing import Any, NoReturn, TypeVar

TESTS = pathlib.Path(__file__).resolve().parents[2]
TIME_SCALE = int(os.environ.get("OARSMAN_TIME_SCALE") or 1)  # It multiplies the time limits on a busy machine.

Argument = str | pathlib.Path
T = TypeVar("T")


class HarnessError(Exception):
    """A program or a request has failed, or a wait has timed out."""


def skip_case(case: str, reason: str) -> None:
    """Reports that the test omits a case. In CI, the line fails the test unless tests/expected-skips.toml lists it."""
    print(f"SKIP: {case}: {' '.join(reason.split())}", flush=True)


def skip(reason: str) -> NoReturn:
    """Ends the test with exit code 77, and uses the program's name as the case."""
    skip_case(os.path.basename(sys.argv[0]), reason)
    sys.exit(77)


def unittest_main(**options: Any) -> NoReturn:
    """Replaces unittest.main(), and reports each case or subtest that unittest has skipped."""
    result = unittest.main(exit=False, **options).result
    for case, reason in result.skipped:
        skip_case(case.id().removeprefix("__main__."), reason)
    sys.exit(not result.wasSuccessful())


def require_root() -> None:
    if os.geteuid() != 0:
        skip("needs root")


def exit_on_signals() -> None:
    """Makes SIGTERM and SIGHUP unwind the stack, as SIGINT does, so that the cleanup runs."""
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda received, _: sys.exit(128 + received))


def run(*command: Argument, environment: Mapping[str, str] | None = None, stdin: str = "",
        timeout_s: float | None = None) -> str:
    """Returns a program's output. The environment is added to this process's.

    The program has its own session, so Ctrl-C does not reach it. If an exception ends the wait, the program gets
    SIGTERM and can undo its work.
    """
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, start_new_session=True,
                          env={**os.environ, **(environment or {})}) as process:
        try:
            output, errors = process.communicate(stdin, timeout_s)
        except BaseException:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM)
            process.communicate()
            raise
    if process.returncode != 0:
        raise HarnessError(f"{shlex.join(map(str, command))}: exit code {process.returncode}: {errors.strip()}")
    return output.strip()


def wait_for(condition: Callable[[], T | None], what: str, seconds: float = 60, pause_s: float = 0.05) -> T:
    """Returns the first true value of the condition. It applies TIME_SCALE itself."""
    seconds *= TIME_SCALE
    deadline = time.monotonic() + seconds
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise HarnessError(f"timed out after {seconds} s waiting for {what}")
        time.sleep(pause_s)
    return value


def read(path: Argument) -> str:
    """Returns the text of a file, or an empty string if the file or its process is gone."""
    try:
        with open(path, errors="replace") as file:
            return file.read()
    except OSError:
        return ""


def entries(directory: Argument) -> list[str]:
    try:
        return os.listdir(directory)
    except (FileNotFoundError, ProcessLookupError):
        return []


def all_pids() -> list[int]:
    return [int(name) for name in os.listdir("/proc") if name.isdigit()]


def stat_fields(pid: int) -> list[str]:
    """Returns the fields of /proc/PID/stat from the state onwards, or none if the process is gone."""
    return read(f"/proc/{pid}/stat").rpartition(")")[2].split()
