# SPDX-License-Identifier: Apache-2.0
"""Decides which tests a change can affect. Everything here is pure; affected.toml holds the data."""

from __future__ import annotations

import dataclasses
import posixpath
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

from plan import PlanError, Test, matches


@dataclasses.dataclass(frozen=True)
class Scope:
    """Files that only some tests depend on."""

    files: list[str]
    tests: list[str]
    scripts: bool = False


@dataclasses.dataclass(frozen=True)
class Inputs:
    """The files that a test is known to be made of, relative to the checkout."""

    named: frozenset[str] = frozenset()  # Its command names these.
    compiled: frozenset[str] = frozenset()  # Its programs other than the agent are built from these.

    def depend_on(self, path: str) -> bool:
        if path in self.named or path in self.compiled:
            return True
        if not path.endswith((".h", "/CMakeLists.txt")):
            return False
        # The graph lacks the headers until they have been compiled, so they count for their whole component.
        component, is_public, _ = path.partition("/include/")
        if not is_public:
            component = posixpath.dirname(path)
        return any(source.startswith(f"{component}/") for source in self.compiled)


def named_by(words: Iterable[str], tests: Iterable[Test]) -> set[str]:
    return {test.name for test in tests if any(test.is_named(word) for word in words)}


class Scopes:
    def __init__(self, document: Mapping[str, Any]) -> None:
        try:
            self.always: list[str] = document["always"]
            self.others = [Scope(**fields) for fields in document["scope"]]
            self.subsystems = [Scope(**fields) for fields in document["subsystem"].values()]
        except (KeyError, TypeError) as error:
            raise PlanError(f"the table of affected tests is malformed: {error}") from error

    def affected(self, changed: Collection[str], tests: Sequence[Test], inputs: Mapping[str, Inputs]) -> set[str]:
        """Returns the names of the tests to run. `tests` must be all tests, and `inputs` has an entry for each."""
        names = named_by(self.always, tests)
        if changed:  # ctest lists no command for a program that is not built yet, so its inputs are unknown.
            names |= {test.name for test in tests if not test.command}
        for path in changed:
            if len(names) < len(tests):
                names |= self._affected_by(path, tests, inputs)
        return names

    def _affected_by(self, path: str, tests: Sequence[Test], inputs: Mapping[str, Inputs]) -> set[str]:
        scope = next((each for each in (*self.others, *self.subsystems) if matches(path, each.files)), None)
        if scope is None:
            return {test.name for test in tests}
        direct = {test.name for test in tests if inputs[test.name].depend_on(path)}
        if scope.scripts and any(path in each.named for each in inputs.values()):
            return direct
        if scope in self.subsystems:
            direct |= self._in_no_subsystem(tests)
        return direct | named_by(scope.tests, tests)

    def _in_no_subsystem(self, tests: Sequence[Test]) -> set[str]:
        words = {word for scope in self.subsystems for word in scope.tests} - {"*"}
        return {test.name for test in tests if not test.has_own_program()} - named_by(words, tests)

    def unused_words(self, tests: Sequence[Test]) -> list[str]:
        words = [*self.always, *(word for scope in (*self.others, *self.subsystems) for word in scope.tests)]
        return [word for word in words if not named_by([word], tests)]


def is_due_for_release(test: Test, named: Collection[str], changed: Collection[str] | None) -> bool:
    """Decides whether a test that checks no code of ours must run again. `changed` is None if that is unknown."""
    if not test.kind.release_if_changed:
        return False
    if changed is None:
        return True
    return any(path in named or matches(path, test.kind.release_if_changed) for path in changed)
