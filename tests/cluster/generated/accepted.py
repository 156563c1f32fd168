# SPDX-License-Identifier: Apache-2.0
"""Compares the facts of the two nodes, and applies accepted.toml, which describes the fields of a rule."""

import dataclasses
import pathlib
import re
import tomllib
from collections.abc import Callable
from typing import Any

ABSENT = "(absent)"
# A dot, a negated set, a range, or a class such as \w. Other escapes are skipped.
WILDCARD = re.compile(r"\\[^dDsSwW]|(\\.|\.|\[\^|\[[^\]]+-[^\]])")


class RuleError(Exception):
    """A rule does not state what oarsman must show."""


def refuse_wildcards(name: str, pattern: str) -> None:
    if wildcard := next(filter(None, WILDCARD.findall(pattern)), None):
        raise RuleError(f'accepted.toml: {name}: "{wildcard}" accepts any value from oarsman; list the values')


@dataclasses.dataclass(frozen=True)
class Difference:
    fact: str
    kubelet: str
    oarsman: str

    @property
    def kind(self) -> str:
        return self.fact.split()[0]

    @property
    def container(self) -> str:
        return "".join(self.fact.split()[1:2])


@dataclasses.dataclass(frozen=True)
class Situation:
    """The texts in which a rule searches, and the check of a fact and its value on oarsman (expected.py)."""

    history: str
    pod: str
    state: str
    is_expected: Callable[[str, str], bool] = lambda _fact, _value: False


@dataclasses.dataclass(frozen=True)
class Form:
    """One way in which a fact may differ."""

    fact: str
    kubelet: str = ".*"
    oarsman: str | None = None
    without: str = ""
    expected: bool = False

    def validate(self, name: str) -> None:
        if self.expected:
            return
        if self.oarsman is None and not self.without:
            raise RuleError(f'accepted.toml: {name}: accepts any value from oarsman; set "oarsman" or "expected"')
        refuse_wildcards(name, self.oarsman or "")
        refuse_wildcards(name, self.without)

    def matches(self, difference: Difference, situation: Situation) -> bool:
        if not re.fullmatch(self.fact, difference.fact, re.DOTALL):
            return False
        oarsman = ".*" if self.oarsman is None else self.oarsman
        values = difference.kubelet, difference.oarsman
        if not re.fullmatch(f"(?:{self.kubelet})\0(?:{oarsman})", "\0".join(each.replace("\0", " ") for each in values),
                            re.DOTALL):
            return False
        if self.without and len({re.sub(self.without, "", each) for each in values}) > 1:
            return False
        return not self.expected or situation.is_expected(difference.fact, difference.oarsman)


@dataclasses.dataclass(frozen=True)
class Rule:
    """A difference of generated pods."""

    name: str
    reason: str
    forms: list[Form]
    consequences: list[Form]
    after: str = ""
    pod: str = ""
    when: str = ""
    ends_history: bool = False

    def matches(self, difference: Difference, situation: Situation) -> bool:
        if not any(form.matches(difference, situation) for form in self.forms):
            return False
        texts = (self.after, situation.history), (self.pod, situation.pod), (self.when, situation.state)
        container, value = re.escape(difference.container), re.escape(difference.kubelet)
        return all(re.search(pattern.replace("@C@", container).replace("@K@", value), text, re.DOTALL)
                   for pattern, text in texts)


@dataclasses.dataclass(frozen=True)
class Values:
    """All values that a fact of a fixed pod has had on one node, and its value when the pod had ended."""

    seen: list[str]
    final: str | None


@dataclasses.dataclass(frozen=True)
class FixedRule:
    """A difference of the fixed pods of ../parity."""

    name: str
    reason: str
    fact: str
    pod: str = ".*"
    kubelet: str | None = None
    oarsman: str | None = None
    if_reported: str = ""

    def accepts(self, pod: str, fact: str, kubelet: Values, oarsman: Values) -> bool:
        """The caller checks if_reported."""
        def matching(pattern: str | None, values: list[str]) -> set[str]:
            return {each for each in values if pattern is not None and re.fullmatch(pattern, each, re.DOTALL)}

        if not re.fullmatch(self.pod, pod) or not re.fullmatch(self.fact, fact):
            return False
        theirs, ours = matching(self.kubelet, kubelet.seen), matching(self.oarsman, oarsman.seen or [ABSENT])
        if set(kubelet.seen) - set(oarsman.seen) - theirs or set(oarsman.seen) - set(kubelet.seen) - ours:
            return False
        if self.oarsman is not None and not ours:
            return False
        return kubelet.final == oarsman.final or (ABSENT if oarsman.final is None else oarsman.final) in ours


def expanded(value: Any, patterns: dict[str, str]) -> Any:
    """Replaces @NAME@ in all strings."""
    if isinstance(value, dict):
        return {key: expanded(each, patterns) for key, each in value.items()}
    if isinstance(value, list):
        return [expanded(each, patterns) for each in value]
    if not isinstance(value, str):
        return value
    return re.sub("@(\\w+)@", lambda use: f"(?:{expanded(patterns[use[1]], patterns)})" if use[1] in patterns
                  else use[0], value)


def read_rule(name: str, fields: dict[str, Any], run_forms: dict[str, Form]) -> Rule:
    own = {each.name: fields.pop(each.name) for each in dataclasses.fields(Form) if each.name in fields}
    forms = [Form(**own), *(Form(**{"fact": own["fact"], **each}) for each in fields.pop("or", []))]
    for form in forms:
        form.validate(name)
    consequences = [run_forms[each] for each in fields.pop("other_runs", [])]
    if follows := fields.pop("follows", ""):
        consequences.append(Form(follows, expected=True))
    if consequences and not fields.get("ends_history"):
        raise RuleError(f'accepted.toml: {name}: "follows" and "other_runs" need "ends_history"')
    return Rule(name, forms=forms, consequences=consequences, **fields)


def load(text: str) -> tuple[list[Rule], list[FixedRule]]:
    tables = tomllib.loads(text)
    patterns = tables.pop("patterns", {})
    tables = expanded(tables, patterns)
    run_forms = {name: Form(**fields) for name, fields in tables.pop("runs", {}).items()}
    for name, form in run_forms.items():
        form.validate(f"runs.{name}")
    fixed = [FixedRule(name, **fields) for name, fields in tables.pop("fixed", {}).items()]
    for rule in fixed:
        refuse_wildcards(f"fixed.{rule.name}", rule.oarsman or "")
        if rule.oarsman is None and re.fullmatch(rule.kubelet or "", "any other value"):
            raise RuleError(f"accepted.toml: fixed.{rule.name}: lets oarsman omit any value; narrow \"kubelet\"")
    return [read_rule(name, fields, run_forms) for name, fields in tables.items()], fixed


RULES, FIXED_RULES = load(pathlib.Path(__file__).with_name("accepted.toml").read_text())


def compare(kubelet: dict[str, str], oarsman: dict[str, str], situation: Situation) -> list[Difference]:
    """Returns the differences after which a history cannot continue. Different runs imply different states."""
    pairs = (Difference(fact, kubelet.get(fact, ABSENT), oarsman.get(fact, ABSENT)) for fact in kubelet | oarsman)
    differences = [each for each in pairs if each.kubelet != each.oarsman]
    implied = {f"state {each.container}" for each in differences if each.kind == "runs"}
    return [each for each in differences if each.fact not in implied
            and not any(rule.matches(each, situation) for rule in RULES if not rule.ends_history)]


def match(differences: list[Difference], situation: Situation) -> tuple[list[Rule], list[Difference]]:
    """Returns the rules that match a difference, and the differences that neither match nor follow from those."""
    rules = [rule for rule in RULES if any(rule.matches(each, situation) for each in differences)]
    return rules, [each for each in differences if not any(
        rule.matches(each, situation) or any(form.matches(each, situation) for form in rule.consequences)
        for rule in rules)]


def explanation(differences: list[Difference], situation: Situation) -> Rule | None:
    """Returns the first of the rules that together explain all differences."""
    rules, rest = match(differences, situation)
    return rules[0] if rules and not rest else None
