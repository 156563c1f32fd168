# SPDX-License-Identifier: Apache-2.0
"""Checks that each source file of the product is in a subsystem, from which CI learns the tests that it can affect."""

import os
import tomllib
from collections.abc import Sequence
from fnmatch import fnmatchcase

from jobs import Job, LintError
from tree import Tree, text_of

TABLE = "tests/runner/affected.toml"
PRODUCT = ("agent", "base", "commands", "k8s-api", "network", "runtimes", "scheduler-hooks")


def findings_in(paths: Sequence[str], patterns: Sequence[str]) -> list[str]:
    unmapped = {os.path.dirname(path) for path in paths if not any(fnmatchcase(path, each) for each in patterns)}
    unused = [pattern for pattern in patterns if not any(fnmatchcase(path, pattern) for path in paths)]
    return ([f"{TABLE}: no subsystem has the files of {directory}" for directory in sorted(unmapped)]
            + [f"{TABLE}: {pattern} matches no file" for pattern in unused])


def check(tree: Tree) -> None:
    subsystems = tomllib.loads(text_of(TABLE))["subsystem"].values()
    paths = [path for directory in PRODUCT for path in tree.below(directory)]
    if findings := findings_in(paths, [pattern for subsystem in subsystems for pattern in subsystem["files"]]):
        raise LintError("\n".join(findings))


def jobs(tree: Tree) -> list[Job]:
    return [Job("subsystems", None, lambda: check(tree))]
