# SPDX-License-Identifier: Apache-2.0
"""Runs checks in parallel and remembers the ones that passed.

The key of a check is a hash of the linter's version, its configuration, its input files, and the script that calls it.
Keys do not contain the path of the checkout, so all checkouts on a machine share results. Failures are never cached.
"""

import concurrent.futures
import contextlib
import dataclasses
import fcntl
import functools
import hashlib
import os
import pathlib
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TypeVar

CACHE = pathlib.Path(os.environ.get("OARSMAN_CACHE")
                     or pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "oarsman")
UNUSED_DAYS = 30

Item = TypeVar("Item")
Result = TypeVar("Result")


class LintError(Exception):
    """A linter has findings or cannot run. The message is its output."""


class NotRun(LintError):
    """A check does not apply to this machine. That is a failure only in CI, which must run every check."""

    def report(self, name: str) -> bool:
        """Returns whether the run may still pass."""
        in_ci = os.environ.get("CI") == "true"
        print(f"lint: {name} did not run: {self}{', and CI must run every check' if in_ci else ''}", flush=True)
        return not in_ci


@dataclasses.dataclass(frozen=True)
class Job:
    name: str
    key: str | None  # A job without a key always runs.
    check: Callable[[], object]  # It raises LintError on failure.


def run_command(command: Sequence[str], directory: str = ".", environment: Mapping[str, str] | None = None) -> str:
    """Returns the standard output of a command that must succeed."""
    try:
        done = subprocess.run(command, cwd=directory, env={**os.environ, **(environment or {})}, check=False,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    except FileNotFoundError as error:
        raise LintError(f"{error.filename} is needed, but it was not found") from error
    if done.returncode != 0:
        raise LintError((done.stdout + done.stderr).strip() or f"{command[0]} exited with {done.returncode}")
    return done.stdout


def command_job(name: str, key: str | None, command: Sequence[str]) -> Job:
    return Job(name, key, lambda: run_command(command))


def in_parallel(function: Callable[[Item], Result], items: Iterable[Item]) -> list[Result]:
    pool = concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0)))
    try:
        return list(pool.map(function, items))
    finally:
        pool.shutdown(cancel_futures=True)


@contextlib.contextmanager
def locked(path: pathlib.Path) -> Iterator[None]:
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("a") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


@functools.cache
def file_hash(path: str) -> str:
    return hashlib.sha256(pathlib.Path(path).read_bytes()).hexdigest()


def key_of(texts: Iterable[str], files: Iterable[str]) -> str:
    parts = [*texts, *(f"{relative(path)} {file_hash(path)}" for path in files)]
    return hashlib.sha256("\0".join(parts).encode()).hexdigest()


def relative(path: str) -> str:
    """Makes a path inside the checkout relative to it, and leaves any other path as it is."""
    return os.path.relpath(path) if os.path.abspath(path).startswith(os.getcwd() + os.sep) else path


class Runner:
    def __init__(self) -> None:
        self.results = CACHE / "lint" / "passed"
        self.results.mkdir(parents=True, exist_ok=True)

    def has_passed(self, key: str) -> bool:
        try:
            os.utime(self.results / key)
        except FileNotFoundError:
            return False
        return True

    def record(self, key: str) -> None:
        (self.results / key).touch()

    def run(self, jobs: Sequence[Job]) -> bool:
        return all(in_parallel(self._run_one, [job for job in jobs if not (job.key and self.has_passed(job.key))]))

    def _run_one(self, job: Job) -> bool:
        try:
            job.check()
        except NotRun as reason:
            return reason.report(job.name)
        except LintError as error:
            print(f"--- {job.name}\n{error}\n", end="", flush=True)
            return False
        if job.key:
            self.record(job.key)
        return True

    def prune(self) -> None:
        for result in self.results.iterdir():
            with contextlib.suppress(FileNotFoundError):  # Another checkout may be pruning too.
                if result.stat().st_mtime < time.time() - UNUSED_DAYS * 86400:
                    result.unlink()
