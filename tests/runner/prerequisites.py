# SPDX-License-Identifier: Apache-2.0
"""Builds what the selected tests need before they run, because a test may have no network."""

from __future__ import annotations

import concurrent.futures
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable, Sequence

from plan import Step
from results import duration


def say(text: str) -> None:
    print(f"\033[1m▸ {text}\033[0m" if sys.stdout.isatty() else f"▸ {text}", flush=True)


def cache_directory() -> pathlib.Path:
    home = os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache"
    return pathlib.Path(os.environ.get("OARSMAN_CACHE") or pathlib.Path(home) / "oarsman")


class Builder:
    def __init__(self, root: pathlib.Path, build: str, interrupted: Callable[[], bool]) -> None:
        self.root, self.build, self.interrupted = root, build, interrupted
        self.failed: set[str] = set()

    def _expand(self, text: str) -> str:
        return text.format(build=self.root / self.build, cache=cache_directory())

    def _is_new(self, step: Step) -> bool:
        pattern = self._expand(step.built).lstrip("/")
        return bool(pattern) and not any(pathlib.Path("/").glob(pattern))

    def announce(self, steps: Sequence[Step]) -> None:
        if new := [step for step in steps if self._is_new(step)]:
            say(
                f"building for the first time, in about {sum(step.minutes for step in new)} minutes "
                "on two cores (less with a warm compiler cache):"
            )
            print("".join(f"  {step.minutes:>3} min  {step.title}\n" for step in new), end="", flush=True)

    def run(self, steps: Sequence[Step]) -> None:
        """The steps of a lane run in order. Lanes run side by side, so that one compiles while another downloads."""
        lanes = [[step for step in steps if step.lane == lane] for lane in dict.fromkeys(step.lane for step in steps)]
        with concurrent.futures.ThreadPoolExecutor() as threads:
            self.failed.update(name for failed in threads.map(self._run_lane, lanes) for name in failed)

    def _run_lane(self, steps: Sequence[Step]) -> list[str]:
        failed = []
        for step in steps:
            started = time.monotonic()
            if (
                self.interrupted()
                or subprocess.run(
                    [self._expand(word) for word in step.command],
                    cwd=self.root,
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.DEVNULL,
                    check=False,
                ).returncode
            ):
                failed.append(step.name)
                if not self.interrupted():
                    say(f"FAILED to build {step.title}")
            elif (seconds := time.monotonic() - started) > 5:
                say(f"built {step.title} in {duration(seconds)}")
        return failed
