# SPDX-License-Identifier: Apache-2.0
"""Keeps the results of a long run on disk, so that it can resume after an interrupt or a reboot."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
from collections.abc import Iterable

from results import Result


class Journal:
    """Each test has a file with its last result, and with the fingerprint of the sources that gave that result."""

    def __init__(self, directory: pathlib.Path) -> None:
        self.directory = directory
        self.fingerprints: dict[str, str] = {}
        directory.mkdir(exist_ok=True)

    def load(self) -> dict[str, Result]:
        """Leaves out the results of other sources, and damaged ones."""
        found = {}
        for name, fingerprint in self.fingerprints.items():
            with contextlib.suppress(FileNotFoundError, ValueError, KeyError, TypeError):
                stored = json.loads((self.directory / name).read_text())
                if stored["sources"] == fingerprint:
                    found[name] = Result(**stored["result"])
        return found

    def save(self, name: str, result: Result) -> None:
        temporary = self.directory / f".{name}"
        with temporary.open("w") as output:
            json.dump({"sources": self.fingerprints[name], "result": dataclasses.asdict(result)}, output)
            output.flush()
            os.fsync(output.fileno())
        temporary.replace(self.directory / name)

    def progress_directory(self, name: str) -> pathlib.Path:
        """A test that can resume keeps its partial results there."""
        return self.directory / f"{name}.progress" / self.fingerprints[name][:16]

    def remove(self, names: Iterable[str]) -> None:
        for name in names:
            (self.directory / name).unlink(missing_ok=True)
            with contextlib.suppress(FileNotFoundError):
                shutil.rmtree(self.progress_directory(name).parent)
