# SPDX-License-Identifier: Apache-2.0
"""The record of a run, which all threads share: problems, completed stories, faults, and the request to stop."""

import collections
import dataclasses
import json
import math
import threading
import time

from testkit.system import TIME_SCALE

PATIENCE_S = 120 * TIME_SCALE
AFTERMATH_S = 5
PROBLEMS_MAX = 20


class Stopped(Exception):
    """The run is ending early."""


class Violation(Exception):
    """The node did something wrong, unless a fault explains it."""


class Stuck(Exception):
    """Something did not happen although no fault was in its way."""


@dataclasses.dataclass
class Outage:
    fault: str
    nodes: list
    end: float = math.inf


class Journal:
    def __init__(self, directory):
        self.directory = directory
        self.began = time.monotonic()
        self.stopping = threading.Event()
        self.problems, self.outages = [], []
        self.completed, self.excused, self.pods = (collections.Counter() for _ in range(3))
        self._lock = threading.Lock()

    def elapsed(self):
        return time.monotonic() - self.began

    def log(self, text):
        line = f"{time.strftime('%H:%M:%S')} {self.elapsed():5.0f} s  {text}"
        with self._lock, open(self.directory / "journal.log", "a") as file:
            print(line, file=file)
            print(line, flush=True)

    def count(self, counter, name, amount=1):
        with self._lock:
            counter[name] += amount

    def problem(self, text, evidence=None):
        with self._lock:
            self.problems.append(text)
            number = len(self.problems)
        self.log(f"PROBLEM {number}: {text}")
        if evidence:
            (self.directory / f"problem-{number}.json").write_text(json.dumps(evidence, indent=1))
        if number >= PROBLEMS_MAX:
            self.stopping.set()

    def pause(self, seconds):
        if self.stopping.wait(max(seconds, 0)):
            raise Stopped

    def poll(self, what, condition, interval_s=0.3):
        """Returns the first true result of `condition`. It makes no allowance for faults."""
        deadline = time.monotonic() + PATIENCE_S
        while not (result := condition()):
            if time.monotonic() > deadline:
                raise Stuck(f"waited {PATIENCE_S:.0f} s for {what}")
            self.pause(interval_s)
        return result

    def faults_since(self, node, since):
        """Returns the names of the faults that have affected the node after a point in time."""
        return {outage.fault for outage in self.outages if node in outage.nodes and outage.end + AFTERMATH_S > since}

    def spawn(self, name, function, *arguments):
        """Runs a function in a thread. An unexpected exception is a problem, and ends the run."""
        def guarded():
            try:
                function(*arguments)
            except Stopped:
                pass
            except Exception as error:
                if not self.stopping.is_set():
                    self.problem(f"{name}: {error!r}")
                    self.stopping.set()
                    raise

        thread = threading.Thread(target=guarded, name=name, daemon=True)
        thread.start()
        return thread
