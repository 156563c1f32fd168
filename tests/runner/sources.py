# SPDX-License-Identifier: Apache-2.0
"""Hashes the source files that each test depends on. A stored result counts only while that hash is unchanged."""

from __future__ import annotations

import hashlib
import os
import pathlib
import re
import subprocess
from collections.abc import Mapping, Sequence

from plan import Scope, Test, matches

# These variables change what is built, or what the tests run.
VARIABLES = ("OARSMAN_ENGINE_UNOPTIMIZED", "OARSMAN_KUBERNETES", "OARSMAN_BACKEND", "OARSMAN_HANDLER",
             "OARSMAN_NETWORK", "OARSMAN_IMAGE", "NODE_MACHINE", "NODE_KERNEL", "PROXY", "LABELS", "RUSTFLAGS",
             "RUNSC", "BUSYBOX", "HUNG_PODS", "OARSMAN_KUBELET", "CONTAINERD_DRIVER", "REBOOTS", "UPDATE_GOLDEN",
             "IP_FAMILIES", "FEATURE_GATES", "OARSMAN_WRAP", "OARSMAN_TEST_LAYER_FORMAT", "SHORT_VARIANT")
EXPORT_SUFFIX = "results.tsv"


def hash_files(root: pathlib.Path) -> dict[str, str]:
    """Returns the hash of each source file by its relative path."""
    if (root / ".git").exists():
        listing = subprocess.check_output(
            ["git", "-c", "safe.directory=*", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root
        )
        paths = [root / os.fsdecode(name) for name in listing.split(b"\0") if name]
    else:  # This is a source archive.
        paths = [path for top in root.iterdir() if not top.name.startswith("build") for path in (top, *top.rglob("*"))]
    return {
        str(path.relative_to(root)): hashlib.sha256(path.read_bytes()).hexdigest() + "x" * os.access(path, os.X_OK)
        for path in sorted(paths)
        if path.is_file() and "__pycache__" not in path.parts and not path.name.endswith(EXPORT_SUFFIX)
    }


def digest(value: object) -> str:
    return hashlib.sha256(ascii(value).encode()).hexdigest()[:16]


def portable(word: str, root: pathlib.Path) -> str:
    """Removes what differs between machines: the directories of the checkout and of installed programs."""
    return re.sub(r"^/\S*/(?=[^/\s]+$)", "", word.replace(f"{root}/", ""))


def fingerprints(
    tests: Sequence[Test], scopes: Sequence[Scope], files: Mapping[str, str], root: pathlib.Path
) -> dict[str, str]:
    """Returns a hash for each of all tests. A file that is in no scope counts for every test."""
    named = {test.name: [portable(word, root) for word in test.files] for test in tests}
    scripts = {path for paths in named.values() for path in paths}
    common, scoped = list[tuple[str, str]](), [list[tuple[str, str]]() for _ in scopes]
    for path, content in files.items():
        index = next((index for index, scope in enumerate(scopes) if matches(path, scope.files)), None)
        if index is None:
            common.append((path, content))
        elif not (scopes[index].scripts and path in scripts):
            scoped[index].append((path, content))

    common_hash = digest([common, os.uname().machine, [os.environ.get(name, "") for name in VARIABLES]])
    scope_hashes = [(scope, digest(members)) for scope, members in zip(scopes, scoped, strict=True)]
    return {
        test.name: digest([
            common_hash,
            [value for scope, value in scope_hashes if any(test.is_named(word) for word in scope.tests)],
            [files.get(path, path) for path in named[test.name]],
            {name: portable(value, root) for name, value in test.environment.items()},
            test.crashes,
        ])
        for test in tests
    }
