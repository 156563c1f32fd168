# SPDX-License-Identifier: Apache-2.0
"""Checks that the table of annotations and labels has exactly the product's names in the domain oarsman.dev."""

import re

from jobs import Job, LintError
from tree import Tree, text_of

TABLE = "commands/names.c"
NAME = re.compile(r"(?:[a-z0-9-]+\.)*oarsman\.dev(?:/[\w-]*)?")
# In the table, a final word in capitals stands for any name. The source may have only the prefix before it.
PLACEHOLDER = re.compile(r"[A-Z]{2,}$")


def names_in(text: str) -> dict[str, int]:
    """Returns each name with the number of the first line that has it."""
    names: dict[str, int] = {}
    for number, line in enumerate(text.splitlines(), 1):
        if "oarsman.dev" in line:
            for name in NAME.findall(line):
                names.setdefault(name, number)
    return names


def describes(listed: str, used: str) -> bool:
    if PLACEHOLDER.search(listed):
        return used.startswith(PLACEHOLDER.sub("", listed))
    return listed == used


def findings_in(table: str, sources: dict[str, str]) -> list[str]:
    """Compares the text of the table with the sources, which are texts by their paths."""
    listed = names_in(table)
    used = {name: f"{path}:{number}" for path, text in sources.items() for name, number in names_in(text).items()}
    missing = [f"{location}: add {name} to {TABLE}" for name, location in used.items()
               if not any(describes(entry, name) for entry in listed)]
    prefixes = tuple(name for name in used if name.endswith(("-", "/")))
    outdated = [f"{TABLE}:{number}: the product does not use {entry}" for entry, number in listed.items()
                if entry not in used and not entry.startswith(prefixes)]
    return missing + outdated


def check(tree: Tree) -> None:
    sources = {path: text_of(path) for path in tree.files
               if not path.startswith(("bench/", "docs/", "tests/")) and not path.endswith(".md") and path != TABLE}
    if findings := findings_in(text_of(TABLE), sources):
        raise LintError("\n".join(findings))


def jobs(tree: Tree) -> list[Job]:
    return [Job("names", None, lambda: check(tree))]
