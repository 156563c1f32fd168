# SPDX-License-Identifier: Apache-2.0
"""Keeps the results of a long run on disk, so that it can resume after an interrupt, or on another machine."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shutil
from collections.abc import Iterable, Mapping

from plan import PlanError
from results import FAILED, PASSED, Result

HEADER = "test\tsources\tstatus\tseconds\tended\tremark\n"
ROW = re.compile(rf"(\S+)\t(\w+)\t({PASSED}|{FAILED})\t(\d+\.\d)\t(\d+\.\d)(?:\t(.*))?\n")


def read_export(path: pathlib.Path) -> dict[str, tuple[str, Result]]:
    """Returns the fingerprint and the result of each test."""
    rows = {}
    for number, line in enumerate(path.read_text(errors="replace").splitlines(keepends=True), 1):
        if row := ROW.fullmatch(line):
            name, fingerprint, status, seconds, ended, remark = row.groups("")
            rows[name] = fingerprint, Result(status, remark, float(seconds), float(ended))
        elif line != HEADER:
            raise PlanError(f"{path}:{number}: not a complete test result")
    return rows


def format_row(name: str, fingerprint: str, result: Result) -> str:
    fields = name, fingerprint, result.status, f"{result.seconds:.1f}", f"{result.ended:.1f}", result.remark
    return "\t".join(fields).rstrip() + "\n"


def write_atomically(path: pathlib.Path, text: str) -> None:
    temporary = path.with_name(f".{path.name}")
    with temporary.open("w") as output:
        output.write(text)
        output.flush()
        os.fsync(output.fileno())
    temporary.replace(path)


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

    def verdicts(self) -> dict[str, Result]:
        """Also leaves out skipped tests, which a later run may be able to run."""
        return {name: result for name, result in self.load().items() if result.status in (PASSED, FAILED)}

    def save(self, name: str, result: Result) -> None:
        stored = {"sources": self.fingerprints[name], "result": dataclasses.asdict(result)}
        write_atomically(self.directory / name, json.dumps(stored))

    def export_to(self, path: pathlib.Path) -> int:
        """Adds the results for the current sources to those of the file, and returns their number."""
        rows, verdicts = read_export(path) if path.exists() else {}, self.verdicts()
        theirs = self._current(rows)
        rows |= {name: (self.fingerprints[name], result.merge(theirs.get(name))) for name, result in verdicts.items()}
        write_atomically(path, HEADER + "".join(format_row(name, *rows[name]) for name in sorted(rows)))
        return len(verdicts)

    def import_from(self, path: pathlib.Path) -> tuple[int, int]:
        """Returns how many results of the file are for the current sources, and how many it has."""
        rows, verdicts = read_export(path), self.verdicts()
        theirs = self._current(rows)
        for name, result in theirs.items():
            self.save(name, result.merge(verdicts.get(name)))
        return len(theirs), len(rows)

    def _current(self, rows: Mapping[str, tuple[str, Result]]) -> dict[str, Result]:
        return {name: result for name, (sources, result) in rows.items() if self.fingerprints.get(name) == sources}

    def progress_directory(self, name: str) -> pathlib.Path:
        """A test that can resume keeps its partial results there."""
        return self.directory / f"{name}.progress" / self.fingerprints[name]

    def remove(self, names: Iterable[str]) -> None:
        for name in names:
            (self.directory / name).unlink(missing_ok=True)
            with contextlib.suppress(FileNotFoundError):
                shutil.rmtree(self.progress_directory(name).parent)
