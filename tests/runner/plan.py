# SPDX-License-Identifier: Apache-2.0
"""Decides which tests a command runs and what they need. Everything here is pure; plan.toml holds the data."""

from __future__ import annotations

import collections
import dataclasses
import fnmatch
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

TIERS = ("quick", "ci", "release", "weekly")
# The runner applies these ctest properties. Any other one is an error, so that none is ignored.
PROPERTIES = {
    "LABELS",
    "TIMEOUT",
    "WORKING_DIRECTORY",
    "ENVIRONMENT",
    "SKIP_RETURN_CODE",
    "RUN_SERIAL",
    "RESOURCE_LOCK",
    "REQUIRED_FILES",
}
DEFAULT_TIMEOUT_S = 600
NARROW_STEP_TESTS_MAX = 10


class PlanError(Exception):
    """The plan, the tests that CMake registered and the command line do not fit together."""


@dataclasses.dataclass(frozen=True)
class Step:
    """Something that is built before the tests that need it."""

    name: str
    title: str
    command: list[str]
    lane: str
    minutes: int
    built: str = ""
    wasm: bool = False
    requires: list[str] = dataclasses.field(default_factory=list)
    configures: str | None = None
    divisible: bool = False


@dataclasses.dataclass(frozen=True)
class Kind:
    """The tests with some ctest labels in one build directory."""

    name: str
    labels: list[str]
    tier: str
    needs: list[str]
    slow_needs: list[str] = dataclasses.field(default_factory=list)
    requires: list[str] = dataclasses.field(default_factory=list)
    build: str = ""
    suffix: str = ""
    runs_with: str = ""
    cores: float = 1
    root: bool = True
    release_if_changed: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass(frozen=True)
class Settings:
    """What a test declares in addition to its kind, with labels such as "tier=ci"."""

    tier: str
    needs: list[str]
    requires: list[str]
    cores: float
    crashes: list[str]


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    kind: Kind
    tier: str
    needs: list[str]
    requires: list[str]
    cores: float
    crashes: list[str]
    command: list[str]
    directory: str
    environment: dict[str, str]
    timeout_s: float
    skip_code: int | None
    serial: bool
    locks: frozenset[str]
    files: list[str]  # These are the words of the command and the required files.

    def is_named(self, word: str) -> bool:
        """A word is a tier, a kind, or a pattern for test names."""
        return word in (self.tier, self.kind.name) or matches(self.name, [word])

    def has_own_program(self) -> bool:
        """Returns whether the test runs a compiled program that has its name, and is therefore a build target."""
        return any(word.endswith(f"{self.kind.build}/tests/{self.name}") for word in self.command)


def matches(name: str, patterns: Iterable[str]) -> bool:
    return any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)


def settings_from_labels(name: str, labels: Iterable[str]) -> Settings:
    values: dict[str, list[str]] = {field.name: [] for field in dataclasses.fields(Settings)}
    for label in labels:
        key, is_setting, value = label.partition("=")
        if not is_setting:
            continue
        if key not in values:
            raise PlanError(f'the test {name} has the unknown label "{label}"')
        values[key].append(value)
    for key in ("tier", "cores"):
        if len(values[key]) > 1:
            raise PlanError(f"the test {name} has several values for {key}")
    try:
        cores = float(values["cores"][0]) if values["cores"] else 0
    except ValueError as error:
        raise PlanError(f"the cores of the test {name} are not a number") from error
    return Settings("".join(values["tier"]), values["needs"], values["requires"], cores, values["crashes"])


def narrow_step(step: Step, users: Sequence[Test]) -> Step:
    """Replaces the target of a divisible step with the programs of the tests that need it, if they are only a few."""
    if not step.divisible or len(users) > NARROW_STEP_TESTS_MAX or not all(test.has_own_program() for test in users):
        return step
    names = [test.name for test in users]
    return dataclasses.replace(step, title=", ".join(names), command=[*step.command[:-1], *names], built="")


class Plan:
    def __init__(self, document: Mapping[str, Any]) -> None:
        try:
            self.steps = [Step(name, **fields) for name, fields in document["step"].items()]
            self.kinds = [Kind(name, **fields) for name, fields in document["kind"].items()]
        except (KeyError, TypeError) as error:
            raise PlanError(f"the test plan is malformed: {error}") from error
        for section in document.keys() - {"step", "kind"}:
            raise PlanError(f'the test plan has the unknown section "{section}"')
        for kind in self.kinds:
            self._check_references(kind, "the test plan")

    def _check_references(self, user: Kind | Settings, source: str) -> None:
        if user.tier and user.tier not in TIERS:
            raise PlanError(f'{source} names the unknown tier "{user.tier}"')
        for need in {*user.needs, *getattr(user, "slow_needs", [])} - {step.name for step in self.steps}:
            raise PlanError(f'{source} names the unknown step "{need}"')

    def builds(self) -> list[str]:
        """Returns the suffixes of the build directories that have tests, in the order of the kinds."""
        return list(dict.fromkeys(kind.build for kind in self.kinds))

    def may_select_from(self, build: str, words: Sequence[str], found: Sequence[Test]) -> bool:
        """Decides whether the words can name a test of this build directory, given the tests of those read so far."""
        kinds = {kind.name: kind for kind in self.kinds}
        names = {test.name for test in found}
        for word in words:
            if word in kinds and word not in TIERS:
                if kinds[word].build == build:
                    return True
            elif word in TIERS or word not in names:
                return True
        return False

    def tests(self, registered: Mapping[str, Sequence[Mapping[str, Any]]]) -> list[Test]:
        """Joins the plan with ctest's listing of each build directory, in the order of the kinds."""
        known = {label for kind in self.kinds for label in kind.labels}
        tests = []
        for build, entries in registered.items():
            for entry in entries:
                properties = {each["name"]: each["value"] for each in entry.get("properties", [])}
                labels = set(properties.get("LABELS", []))
                if not labels & known:
                    raise PlanError(f"the test {entry['name']} has no label that the test plan knows")
                for name in properties.keys() - PROPERTIES:
                    raise PlanError(f"the test {entry['name']} has the unsupported property {name}")
                tests += [
                    self._test(entry, properties, kind)
                    for kind in self.kinds
                    if kind.build == build and labels & set(kind.labels)
                ]
        for name, count in collections.Counter(test.name for test in tests).items():
            if count > 1:
                raise PlanError(f"{count} tests have the name {name}, so their results would overwrite each other")
        return sorted(tests, key=lambda test: self.kinds.index(test.kind))

    def _test(self, entry: Mapping[str, Any], properties: Mapping[str, Any], kind: Kind) -> Test:
        name = entry["name"] + kind.suffix
        declared = settings_from_labels(name, properties["LABELS"])
        self._check_references(declared, f"the test {name}")
        tier = declared.tier or kind.tier
        slow_needs = [] if tier == "quick" else kind.slow_needs
        return Test(
            name=name,
            kind=kind,
            tier=tier,
            needs=[*kind.needs, *slow_needs, *declared.needs],
            requires=[*kind.requires, *declared.requires],
            cores=declared.cores or kind.cores,
            crashes=declared.crashes,
            command=entry.get("command", []),
            directory=properties["WORKING_DIRECTORY"],
            environment=dict(each.split("=", 1) for each in properties.get("ENVIRONMENT", [])),
            timeout_s=properties.get("TIMEOUT", DEFAULT_TIMEOUT_S),
            skip_code=properties.get("SKIP_RETURN_CODE"),
            serial=properties.get("RUN_SERIAL", False),
            locks=frozenset(properties.get("RESOURCE_LOCK", [])),
            files=[*entry.get("command", []), *properties.get("REQUIRED_FILES", [])],
        )

    def steps_for(self, tests: Sequence[Test]) -> list[Step]:
        steps = []
        for step in self.steps:
            if users := [test for test in tests if step.name in test.needs]:
                steps.append(narrow_step(step, users))
        return steps

    def requirements_for(self, tests: Sequence[Test]) -> list[str]:
        """Returns the arguments of "./dev require" for these tests and their steps."""
        names = {name for test in tests for name in test.requires}
        for step in self.steps_for(tests):
            names.update(step.requires)
            if step.lane == "go":
                names.add("go")
            if step.wasm:
                names.add("rust")
        return sorted(names)


def select(tests: Sequence[Test], words: Sequence[str]) -> list[Test]:
    """Returns the tests that any of the words names."""
    for word in words:
        if not any(test.is_named(word) for test in tests):
            kinds = ", ".join(dict.fromkeys(test.kind.name for test in tests))
            raise PlanError(f'"{word}" is no tier ({", ".join(TIERS)}), no kind ({kinds}), and matches no test name')
    return [test for test in tests if any(test.is_named(word) for word in words)]


def group_by_kind(tests: Sequence[Test]) -> list[list[Test]]:
    """Returns the groups that run one after the other. Kinds with few tests join another, or they would idle a core."""
    groups = collections.defaultdict(list)
    for test in tests:
        groups[test.kind.runs_with or test.kind.name].append(test)
    return list(groups.values())


def may_start(test: Test, running: Sequence[Test], cores: float) -> bool:
    """Decides whether a test can run beside the running ones."""
    if not running:
        return True
    if test.serial or any(other.serial or other.locks & test.locks for other in running):
        return False
    return sum(other.cores for other in running) + test.cores <= cores
