# SPDX-License-Identifier: Apache-2.0
"""Compares the facts of the two nodes, and applies accepted.toml."""

import dataclasses
import pathlib
import re
import tomllib

ABSENT = "(absent)"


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
    """The texts in which a rule searches."""

    history: str
    pod: str
    state: str


@dataclasses.dataclass(frozen=True)
class Rule:
    """An entry of accepted.toml, which describes the fields."""

    name: str
    reason: str
    fact: str
    kubelet: str = ".*"
    oarsman: str = ".*"
    without: str = ""
    both: str = ""
    after: str = ""
    pod: str = ""
    when: str = ""
    ends_history: bool = False
    follows: str = r"(?!runs ).*"

    def matches(self, difference: Difference, situation: Situation) -> bool:
        values = (self.fact, difference.fact), (self.kubelet, difference.kubelet), (self.oarsman, difference.oarsman)
        if not all(re.fullmatch(pattern, value, re.DOTALL) for pattern, value in values):
            return False
        if self.without and len({re.sub(self.without, "", value) for _, value in values[1:]}) > 1:
            return False
        if self.both and not re.fullmatch(self.both, f"{difference.kubelet}\n{difference.oarsman}"):
            return False
        texts = (self.after, situation.history), (self.pod, situation.pod), (self.when, situation.state)
        container, value = re.escape(difference.container), re.escape(difference.kubelet)
        return all(re.search(pattern.replace("@C@", container).replace("@K@", value), text, re.DOTALL)
                   for pattern, text in texts)


TABLES = tomllib.loads(pathlib.Path(__file__).with_name("accepted.toml").read_text())
RULES = [Rule(name, **fields) for name, fields in TABLES.items() if name != "fixed"]  # ../parity reads "fixed".


def compare(kubelet: dict[str, str], oarsman: dict[str, str], situation: Situation) -> list[Difference]:
    """Returns the differences after which a history cannot continue."""
    pairs = (Difference(fact, kubelet.get(fact, ABSENT), oarsman.get(fact, ABSENT)) for fact in kubelet | oarsman)
    return [each for each in pairs if each.kubelet != each.oarsman
            and not any(rule.matches(each, situation) for rule in RULES if not rule.ends_history)]


def explanation(differences: list[Difference], situation: Situation) -> Rule | None:
    """Returns a rule that matches one difference, if all others match a rule too or follow from it."""
    rest = [each for each in differences if not any(rule.matches(each, situation) for rule in RULES)]
    return next((rule for rule in RULES if any(rule.matches(each, situation) for each in differences)
                 and all(re.fullmatch(rule.follows, each.fact) for each in rest)), None)
