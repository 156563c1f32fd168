# SPDX-License-Identifier: Apache-2.0
"""Runs pods with "oarsman play", which needs no control plane."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

from .api import Object
from .system import TESTS, Argument, HarnessError, T, require_root, run, unittest_main, wait_for

TIMEOUT_S = 60


def write_manifests(path: pathlib.Path, *objects: Object) -> pathlib.Path:
    path.write_text("\n---\n".join(map(json.dumps, objects)))
    return path


@contextlib.contextmanager
def play_directory(program: Argument, *images: str) -> Iterator[pathlib.Path]:
    """Gives a temporary directory for Play, whose store has these images of tests/support/images."""
    with tempfile.TemporaryDirectory(prefix="oarsman-pods-", dir="/var/tmp") as directory:
        run(TESTS / "support/images", "--layout", f"{directory}/images", *images)
        run(program, "image", "load", f"--state-dir={directory}/state", f"{directory}/images")
        yield pathlib.Path(directory)


class Play(subprocess.Popen[bytes]):
    """One run of "oarsman play". `directory` has its run directory, and by default its state and its log."""

    def __init__(self, program: Argument, directory: pathlib.Path, *arguments: Argument,
                 state: pathlib.Path | None = None, log: pathlib.Path | None = None, timeout_s: float = TIMEOUT_S,
                 stdin: Any = subprocess.DEVNULL, umask: int = -1) -> None:
        self.log, self.timeout_s = log or directory / "output", timeout_s
        directories = f"--state-dir={state or directory / 'state'}", f"--run-dir={directory}/run"
        with open(self.log, "wb") as output:
            super().__init__([program, "play", *directories, *arguments], stdin=stdin, stdout=output, stderr=output,
                             umask=umask)

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def ended(self) -> bool:
        return self.poll() is not None

    def wait_for(self, condition: Callable[[], T | None], what: str) -> T:
        """Fails with the output after the timeout, or as soon as the program has ended."""
        def check() -> T | None:
            ended, value = self.ended(), condition()
            assert value or not ended, f"play ended while the test waited for {what}"
            return value

        try:
            return wait_for(check, what, self.timeout_s)
        except (AssertionError, HarnessError) as error:
            raise AssertionError(f"{error}\n{self.output()}") from None

    def wait_exit(self) -> int:
        self.wait_for(self.ended, "play to end")
        return self.wait()

    def terminate(self) -> None:
        """Starts a graceful deletion, in which the containers receive SIGTERM."""
        self.send_signal(signal.SIGINT)

    def stop(self, grace_s: float | None = None) -> None:
        """Deletes the pods and waits for the end. After `grace_s`, a second signal ends their grace periods."""
        self.terminate()
        if grace_s is not None:
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.wait(grace_s)
            self.terminate()
        self.wait_exit()


def run_tests(program: Argument) -> None:
    """Runs the main module's tests in new network and mount namespaces. It has taken `program` out of sys.argv."""
    require_root()
    if os.environ.get("PLAY_TESTS_INSIDE") != "1":
        os.environ["PLAY_TESTS_INSIDE"] = "1"
        test = [sys.executable, "-B", sys.argv[0], str(program), *sys.argv[1:]]
        os.execvp("unshare", ["unshare", "--net", "--mount", *test])
    run("ip", "link", "set", "lo", "up")
    unittest_main(verbosity=2)
