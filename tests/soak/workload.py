# SPDX-License-Identifier: Apache-2.0
"""Starts stories on one node at a steady rate."""

import itertools
import threading
import time

import network_stories  # noqa: F401 (It registers its stories.)
import pod_stories  # noqa: F401
import schedule
import sleep_stories  # noqa: F401
import stream_stories  # noqa: F401
import traits
from story import KINDS, Story

CONCURRENT_MAX = 40  # A story lasts about 20 s, and the rate falls while this many run.
WARM_UP_CONCURRENT = 6


class Workload:
    def __init__(self, node, seed, stories_per_s, has_wasm):
        self.node, self.seed, self.interval_s = node, seed, 1 / stories_per_s
        self.journal = node.testbed.journal
        available = {"": True, "wasm": has_wasm, "bridge": node.long_lived}
        self.weights = {name: kind.weight for name, kind in KINDS.items() if available[kind.needs]}
        self._deck = schedule.deal(self.weights, f"{seed} {node.name}")
        self._numbers = itertools.count(1)
        self._running = []

    def warm_up(self):
        """Uses every story and trait once, so that the baseline has all that the agent creates on first use."""
        plays = [(name, None) for name in self.weights]
        plays += [("run_once", [trait]) for trait in traits.COMBINABLE + traits.EXCLUSIVE]
        for name, chosen in plays:
            self._wait_for_fewer_than(WARM_UP_CONCURRENT)
            story = Story(self.node, name, next(self._numbers), self.seed, chosen)
            self._running.append(self.journal.spawn(story.name, story.play))
        self._wait_for_fewer_than(1)

    def run_until(self, enough: threading.Event):
        """Returns when its last story has ended."""
        due = time.monotonic()
        while not enough.is_set():
            if self._count_running() < CONCURRENT_MAX:
                story = Story(self.node, next(self._deck), next(self._numbers), self.seed)
                self._running.append(self.journal.spawn(story.name, self._play, story))
            due += self.interval_s
            self.journal.pause(due - time.monotonic())
        self._wait_for_fewer_than(1)

    def _play(self, story):
        if story.play():
            self.journal.count(self.journal.completed, story.kind_name)

    def _count_running(self):
        self._running = [thread for thread in self._running if thread.is_alive()]
        return len(self._running)

    def _wait_for_fewer_than(self, count):
        """Needs no time limit, because each step of a story has one."""
        while self._count_running() >= count:
            self.journal.pause(0.1)
