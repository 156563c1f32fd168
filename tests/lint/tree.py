# SPDX-License-Identifier: Apache-2.0
"""The tracked files of the checkout, and which of them are new."""

import functools
import itertools
import os
import re
from collections.abc import Iterable, Sequence

from jobs import LintError, run_command

LINTED_SINCE = "f569de0a4be4c70a09fcbae26dcce70a287a53b5"
WORDS_SINCE = "a8190a4ebfe272c2603a34fb78ff0a36f6d61072"
# These commits moved most files, and changed next to nothing in them. Git recognizes a file across such a commit,
# even if it has changed too much since the two commits above.
REGROUPED = ["7c427682c7a1d05e28f9c0bbd298da3b63ff6f57", "07502c014f5e777b7eabc624658539c86be9e114"]
DATA = re.compile(r"^tests/(.*/)?(data|corpus|golden)/(?!generate/)")
# These files predate both commits. They had changed too much before they moved for git to recognize them.
# Both tables have the paths from before the first of REGROUPED.
MOVED_OLD_FILES = {
    "agent/image_gc/image_collector.c", "agent/image_gc/image_collector.h", "agent/machine/addresses.c",
    "agent/machine/energy.c", "agent/machine/facts.c", "agent/machine/usage.c",
    "agent/machine/include/machine/facts.h", "agent/machine/include/machine/usage.h", "agent/machine/machine_private.h",
    "agent/pod/io/files.c", "agent/pod/io/store.c", "agent/refs/refs_api.c", "agent/refs/refs_static.c",
    "agent/refs/token.c", "agent/runner/include/runner/runner.h", "agent/runner/runner.c", "agent/runner/server_pods.c",
    "agent/volume_manager/manager.c",
}
# A file in one of these directories is as old as the file of that name in the directory that it came from.
MOVED_DIRECTORIES = [
    (r"^agent/volume_manager/", "agent/volume/"),
    (r"^runtimes/lib/image/(pull|registry|store)/", "runtimes/image/"),
    (r"^runtimes/(lib|backends|programs)/(?!wasm/[^/]*$|oarsman-(wasm|unpack|pause))", "runtimes/"),
    (r"^runtimes/backends/wasm/", "runtimes/wasm/backend/"),
    (r"^runtimes/programs/oarsman-unpack/", "runtimes/image/unpack/"),
    (r"^runtimes/programs/oarsman-wasm/", "runtimes/wasm/host/"),
    (r"^runtimes/programs/oarsman-wasm-compile/", "runtimes/wasm/compile/"),
]


def git_paths(*arguments: str) -> list[str]:
    paths = run_command(["git", *arguments]).split("\0")
    return [path for path in paths if os.path.isfile(path) and not os.path.islink(path) and not DATA.match(path)]


def require_commit(commit: str) -> None:
    try:
        run_command(["git", "cat-file", "-e", f"{commit}^{{commit}}"])
    except LintError as error:
        raise LintError(f"the commit {commit[:8]} defines which files are new, but it is not in this repository; "
                        f'in a shallow clone, run "git fetch --unshallow" ({error})') from error


@functools.cache
def changes_between(*commits: str) -> tuple[set[str], dict[str, str]]:
    """Returns the added paths, and the new path of each renamed one. A single commit is compared with the checkout."""
    command = ["git", "diff", "-z", "--name-status", "--diff-filter=AR", "--find-renames=50%", "-l0", *commits, "--"]
    fields = iter(run_command(command).split("\0")[:-1])
    added = set()
    renamed = {}
    for status in fields:
        path = next(fields)
        if status == "A":
            added.add(path)
        else:
            renamed[path] = next(fields)
    return added, renamed


def added_since(commit: str, regrouped: Sequence[str]) -> list[str]:
    """A renamed new file stays new. A moved old file stays old, unless half of it is rewritten."""
    for each in commit, *regrouped:
        require_commit(each)
    stops = [name for each in regrouped for name in (f"{each}^", each)]
    old = set(run_command(["git", "ls-tree", "-z", "-r", "--name-only", commit]).split("\0"))
    new = {path for path in changes_between(commit, stops[0])[0] - MOVED_OLD_FILES
           if not any(re.sub(now, before, path) in old for now, before in MOVED_DIRECTORIES)}
    for commits in *itertools.pairwise(stops), (stops[-1],):
        added, renamed = changes_between(*commits)
        new = {renamed.get(path, path) for path in new} | added
    return [path for path in git_paths("ls-files", "-z") if path in new]


@functools.cache
def text_of(path: str) -> str:
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def scripts(paths: Iterable[str], suffix: str, interpreter: str) -> list[str]:
    """Selects the files with this suffix, and those whose "#!" line matches the regular expression interpreter."""
    return [path for path in paths if path.endswith(suffix) or re.match(rf"#!.*\b{interpreter}\b", text_of(path))]


def nearest(path: str, name: str) -> str:
    """Returns the closest directory above path that has a file with this name."""
    directory = os.path.dirname(path)
    while not os.path.exists(os.path.join(directory, name)):
        if not directory:
            raise LintError(f"there is no {name} above {path}")
        directory = os.path.dirname(directory)
    return directory or "."


class Tree:
    def __init__(self) -> None:
        self.new = added_since(LINTED_SINCE, REGROUPED)
        self.new_for_words = added_since(WORDS_SINCE, REGROUPED)
        self.files = git_paths("ls-files", "-z")

    def below(self, directory: str) -> list[str]:
        return [path for path in self.files if path.startswith(directory + "/") and not path.endswith(".md")]
