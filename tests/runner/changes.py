# SPDX-License-Identifier: Apache-2.0
"""Reads from git what has changed, and from Ninja what the programs of the tests are built from."""

from __future__ import annotations

import functools
import os
import pathlib
import subprocess
from collections.abc import Iterable

from affected import Inputs
from plan import Test

AGENT = "bin/oarsman"


class UnknownError(Exception):
    """A tool has failed, so any test may be affected."""


def output_of(*command: str | pathlib.Path) -> str:
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    except OSError as error:
        raise UnknownError(str(error)) from error
    if done.returncode:
        raise UnknownError(f"{command[0]}: {done.stderr.decode(errors='replace').strip()}")
    return os.fsdecode(done.stdout)


def changed_since(root: pathlib.Path, commit: str) -> list[str]:
    """This includes what is not committed, and both paths of a renamed file."""
    git = ["git", "-C", str(root)]
    tracked = output_of(*git, "diff", "-z", "--name-only", "--no-renames", "--end-of-options", commit, "--")
    untracked = output_of(*git, "ls-files", "-z", "--others", "--exclude-standard")
    return [path for path in (tracked + untracked).split("\0") if path]


def changed_since_release(root: pathlib.Path) -> list[str] | None:
    try:
        lines = (root / "tests/upgrade/releases").read_text().splitlines()
        commits = [line.split()[0] for line in lines if line[:1].isalnum()]
        return changed_since(root, commits[-1])
    except (OSError, UnknownError):
        return None


def relative_to(root: pathlib.Path, paths: Iterable[str]) -> frozenset[str]:
    prefix = f"{root}/"
    normal = (os.path.normpath(path) for path in paths)
    return frozenset(path.removeprefix(prefix) for path in normal if path.startswith(prefix))


@functools.cache
def targets_of(build: pathlib.Path) -> frozenset[str]:
    lines = output_of("ninja", "-C", build, "-t", "targets", "all").splitlines()
    return frozenset(target for target, _, rule in (line.rpartition(": ") for line in lines) if rule != "phony")


@functools.cache
def sources_of(build: pathlib.Path, target: str) -> list[str]:
    return [os.path.join(build, line) for line in output_of("ninja", "-C", build, "-t", "inputs", target).splitlines()]


def inputs_of(test: Test, root: pathlib.Path, build: pathlib.Path) -> Inputs:
    programs = (relative_to(build, test.files) & targets_of(build)) - {AGENT}
    sources = relative_to(root, (source for program in programs for source in sources_of(build, program)))
    if test.has_own_program() and not sources:
        raise UnknownError(f"the build graph in {build} has no sources for {test.name}")
    return Inputs(relative_to(root, test.files), sources)
