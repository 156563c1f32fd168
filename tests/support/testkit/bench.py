# SPDX-License-Identifier: Apache-2.0
"""What the benchmarks in Python share."""

import base64
import dataclasses
import itertools
import json
import os
import pathlib
import time
from collections.abc import Iterable

from .api import Object, etcd
from .system import stat_fields

ETCD_OPERATIONS = 100  # etcd allows 128 in one transaction.


@dataclasses.dataclass
class Figure:
    name: str
    value: float
    unit: str
    target: float | None
    note: str

    def missed(self) -> bool:
        return self.target is not None and self.value > self.target

    def __str__(self) -> str:
        target = "" if self.target is None else f"at most {self.target:.4g}, {'MISSED' if self.missed() else 'met'}"
        return f"{self.name:<66} {self.value:>9.2f} {self.unit:<4} {target:<22} {self.note}".rstrip()


class Results:
    """Prints each figure and rewrites the result files, so that an interrupted run keeps what it has measured."""

    def __init__(self, directory: pathlib.Path, name: str) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.text, self.json = directory / f"{name}.txt", directory / f"{name}.json"
        self.figures: list[Figure] = []

    def add(self, name: str, value: float, unit: str, target: float | None = None, note: str = "") -> None:
        self.figures.append(Figure(name, value, unit, target, note))
        print(self.figures[-1], flush=True)
        self.text.write_text("".join(f"{figure}\n" for figure in self.figures))
        self.json.write_text(json.dumps([dataclasses.asdict(f) for f in self.figures], indent=1))


def cpu_ms(pid: int) -> float:
    """Returns the CPU time of a process's threads and of the children that it has reaped."""
    fields = stat_fields(pid)
    children_ms = (int(fields[13]) + int(fields[14])) * 1000 / os.sysconf("SC_CLK_TCK")
    process_clock = ~pid << 3 | 2  # This is the result of clock_getcpuclockid(), which Python lacks.
    return time.clock_gettime(process_clock) * 1000 + children_ms


def store(prefix: str, objects: Iterable[Object]) -> None:
    """Writes objects directly into etcd below /registry/PREFIX, which costs a small part of creating them.

    The objects of a transaction share a resource version, which a watch does not expect, so the agent must be stopped.
    """
    def encode(text: str) -> str:
        return base64.b64encode(text.encode()).decode()

    puts = ({"request_put": {"key": encode(f"/registry/{prefix}/{each['metadata']['name']}"),
                             "value": encode(json.dumps(each, separators=(",", ":")))}} for each in objects)
    while batch := list(itertools.islice(puts, ETCD_OPERATIONS)):
        etcd("kv/txn", {"success": batch})
