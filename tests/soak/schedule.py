# SPDX-License-Identifier: Apache-2.0
"""Turns a duration and a seed into rounds, and into the order of stories and faults. Everything here is pure."""

import dataclasses
import itertools
import math
import random

REST_S = 35  # The agent keeps an unused watch for 30 s, so a shorter rest would count its memory.
FAULT_EVERY_S = 25


@dataclasses.dataclass(frozen=True)
class Round:
    work_s: float
    faults: list


def deal(weights, seed):
    """Yields names without end: first each of them once, then shuffled decks in which each has its weight."""
    generator = random.Random(seed)
    yield from generator.sample(list(weights), len(weights))
    deck = [name for name, weight in weights.items() for _ in range(weight)]
    while True:
        yield from generator.sample(deck, len(deck))


def rounds(minutes, fault_weights, seed):
    """Returns rounds that take about `minutes` with their rests, and that contain every fault."""
    count = min(max(round(minutes / 2), 2), 12)
    work_s = max(minutes * 60 / count - REST_S, 20)
    per_round = max(math.ceil(len(fault_weights) / count), int(work_s / FAULT_EVERY_S))
    faults = deal(fault_weights, f"{seed} faults")
    return [Round(work_s, list(itertools.islice(faults, per_round))) for _ in range(count)]


def certificate_lifetime_s(minutes):
    """Returns a lifetime that ends within the run, and outlasts a restart of the API server."""
    return int(min(max(minutes * 20, 100), 900))
