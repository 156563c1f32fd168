# SPDX-License-Identifier: Apache-2.0
"""Keeps the results of a long run on disk, so that it can resume after an interrupt or a reboot."""

from __future__ import annotations

import dataclasses
import hashlib
import json
import os
import pathlib
import subprocess

from results import Result


def source_id(root: pathlib.Path) -> str:
    """Returns a hash of all source files as they are now. Results of other sources do not count."""
    listing = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=root,
        capture_output=True,
        check=False,
    )
    if listing.returncode == 0:
        paths = [root / os.fsdecode(name) for name in listing.stdout.split(b"\0") if name]
    else:  # This is a source archive.
        paths = [path for top in root.iterdir() if not top.name.startswith("build") for path in (top, *top.rglob("*"))]
    digest = hashlib.sha256()
    for path in sorted(paths):
        if path.is_file() and "__pycache__" not in path.parts:
            digest.update(os.fsencode(path.relative_to(root)) + b"\0" + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()


class Journal:
    def __init__(self, path: pathlib.Path, source: str) -> None:
        self.path, self.source = path, source

    def load(self) -> dict[str, Result]:
        """A journal of other sources, or a damaged one, has no results."""
        try:
            stored = json.loads(self.path.read_text())
            if stored["source"] == self.source:
                return {name: Result(**fields) for name, fields in stored["results"].items()}
        except (FileNotFoundError, ValueError, KeyError, TypeError):
            pass
        return {}

    def save(self, results: dict[str, Result]) -> None:
        temporary = self.path.with_suffix(".new")
        with temporary.open("w") as output:
            json.dump(
                {
                    "source": self.source,
                    "results": {name: dataclasses.asdict(result) for name, result in results.items()},
                },
                output,
                indent=1,
            )
            output.flush()
            os.fsync(output.fileno())
        temporary.replace(self.path)
