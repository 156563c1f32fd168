# SPDX-License-Identifier: Apache-2.0
"""Remembers on which commits CI has passed, so that a later run can leave out the tests that are not affected.

A run that starts from such a commit counts as a pass too. A chain of those ends a week after its complete run, because
the subsystems in affected.toml are a judgement, and the machine's packages change.
"""

from __future__ import annotations

import argparse
import contextlib
import hashlib
import os
import pathlib
import shutil
import time
from collections.abc import Iterable, Mapping

from changes import UnknownError, output_of
from prerequisites import cache_directory

CHAIN_S = 7 * 86400
TOOLS = (("cc", "--version"), ("clang", "--version"), ("go", "version"), ("rustc", "--version"))
# Besides those that begin with OARSMAN_, these variables change what is built or what the tests run.
VARIABLES = {"CC", "CFLAGS", "RUSTFLAGS", "NODE_MACHINE", "NODE_KERNEL", "PROXY", "BUSYBOX", "HUNG_PODS",
             "CONTAINERD_DRIVER", "UPDATE_GOLDEN", "IP_FAMILIES", "FEATURE_GATES", "SHORT_VARIANT"}


def choose_base(history: Iterable[str], passes: Mapping[str, float], now: float) -> str | None:
    """`history` begins with HEAD. `passes` has the time of the complete run that each commit's pass rests on."""
    return next((commit for commit in history if commit in passes and 0 <= now - passes[commit] < CHAIN_S), None)


def directory() -> pathlib.Path:
    """A pass counts only for the same kernel, compilers and settings."""
    system = os.uname()
    conditions = [system.release, system.machine]
    for command in TOOLS:
        with contextlib.suppress(UnknownError):
            conditions.append(output_of(*command))
    for name, value in sorted(os.environ.items()):
        if name in VARIABLES or name.startswith("OARSMAN_"):
            conditions.append(f"{name}={value}")
    return cache_directory() / "ci-passes" / hashlib.sha256(ascii(conditions).encode()).hexdigest()[:16]


def read_passes() -> dict[str, float]:
    passes = {}
    for path in directory().glob("*"):
        with contextlib.suppress(OSError, ValueError):
            passes[path.name] = float(path.read_text())
    return passes


def clean_head() -> str | None:
    """Returns the commit that is checked out, unless the files differ from it."""
    if output_of("git", "status", "--porcelain", "--untracked-files=normal"):
        return None
    return output_of("git", "rev-parse", "HEAD").strip()


def record(commit: str, base: str) -> None:
    complete_run = read_passes().get(base) if base else time.time()
    if complete_run is None or commit != clean_head():
        return
    path = directory() / commit
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"{complete_run}\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("head", help="print the checkout's commit, if the checkout has no other changes")
    commands.add_parser("base", help="print the latest commit in the checkout's history that has passed, if any")
    commands.add_parser("forget", help="forget all passes")
    recording = commands.add_parser("record", help="record a pass, if the checkout is still that commit")
    recording.add_argument("commit", help='what "head" printed before the run')
    recording.add_argument("base", help="the commit from which the run started; empty for a complete run")
    arguments = parser.parse_args()
    with contextlib.suppress(UnknownError):  # Outside a git checkout nothing is known, and nothing is recorded.
        if arguments.command == "head":
            print(clean_head() or "")
        elif arguments.command == "base":
            print(choose_base(output_of("git", "rev-list", "HEAD").split(), read_passes(), time.time()) or "")
        elif arguments.command == "record":
            record(arguments.commit, arguments.base)
        elif directory().exists():
            shutil.rmtree(directory())


if __name__ == "__main__":
    main()
