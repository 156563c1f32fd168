# SPDX-License-Identifier: Apache-2.0
"""Seeded mutations of Kubernetes objects, and of the YAML text that they are written as."""

import copy
import json
import random
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

Path = tuple[str | int, ...]


@dataclass(frozen=True)
class Raw:
    """YAML text in place of a value or a key."""

    text: str


WORDS = """a A a.b a_b a-b a--b -a a- 1 80 0 007 a/b a.b/c A.b/c a/b/c /a /a:b .. ../a a/../b ..a . a=b 5% 0% 101% ü
    None Always Never true 1m 1.5 -1 1e3 1Ki 1KB Mi 0.0001 10.0.0.1 010.0.0.1 127.0.0.1 ::ffff:1.2.3.4 10.0.0.1/8 aGk"""
PHRASES = ["@daily", "@every 1h", "60 * * * *", "* * * *", "", "", "", " ", " a", "a b", "a\n", "a\0b"]
STRINGS = WORDS.split() + PHRASES + ["a" * n for n in (15, 16, 63, 64, 253, 254)]
NUMBERS = [-1, 0, 0, 1, 2, 31, 101, 511, 512, 599, 65535, 65536, 2**31 - 1, 2**31, 2**32 + 1, 2**63, 1.0, 0.5]
OTHER_TYPES: list[Any] = [None, None, True, False, 1, "a", [], {}, ["a"], [None], [{}], [1], {"a": "b"}]
SCALARS = "yes off ~ 0x10 0o17 017 08 1_0 1_0.0 +1 1e1 10e-1 1. .5 12e4567 .inf 1:30 2001-01-01 = << *missing @a"
SPELLINGS = [
    *SCALARS.split(),
    *["!!str 1", "!!int '1'", "!!int a", "!!float 1", "!!bool yes", "!!null ''", "!!binary YQ==", "!!binary a"],
    *["!own a", "!own 1", "!own {}", "!!set {}", "!!timestamp 2001-01-01", "&anchor a", "'a'", '"\\x61"', "a # b"],
]
NAMES = ["{}.a", "{}-", "{}_a", "A{}", "1{}", "{}/a", "{}:a", "{} "]
NAMES += ["{}" + "a" * (n - len("m000000")) for n in (52, 53, 62, 63, 64, 254)]


def walk(value: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    yield path, value
    if isinstance(value, (dict, list)):
        for key, child in value.items() if isinstance(value, dict) else enumerate(value):
            yield from walk(child, (*path, key))


def role(path: Path) -> str:
    """The field that a value belongs to. Values of one role mostly have one type."""
    keys = [key for key in path if isinstance(key, str)]
    name = keys[-1].replace("initContainers", "containers") if keys else ""
    return name + "[]" * (bool(path) and isinstance(path[-1], int))


def flow(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{flow(key)}: {flow(child)}" for key, child in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(flow, value)) + "]"
    return value.text if isinstance(value, Raw) else json.dumps(value)


def block(value: Any, indent: str = "") -> str:
    lines = []
    for key, child in value.items() if isinstance(value, dict) else enumerate(value):
        plain = isinstance(key, str) and key.isalpha() and len(key) > 1
        head = "-" if isinstance(value, list) else f"{key if plain else flow(key)}:"
        nested = isinstance(child, (dict, list)) and child
        lines.append(indent + head + ("\n" + block(child, indent + "  ") if nested else f" {flow(child)}\n"))
    return "".join(lines)


class Mutator:
    def __init__(self, objects: list[dict[str, Any]], seed: int) -> None:
        self.objects = objects
        self.random = random.Random(seed)
        self.sizes = [len(list(walk(o))) for o in objects]
        self.by_role: dict[str, list[Any]] = defaultdict(list)
        for o in objects:
            for path, value in walk(o):
                self.by_role[role(path)].append(value)

    def other_value(self, path: Path, value: Any) -> Any:
        choice, kind = self.random.choice, self.random.random()
        if kind < 0.15:
            return choice(OTHER_TYPES)
        if kind < 0.27:
            return Raw(choice(SPELLINGS))
        if kind < 0.45 or isinstance(value, (dict, list)):
            return choice(self.by_role[role(path)] or [None])
        if isinstance(value, bool):
            return not value
        return choice(STRINGS if isinstance(value, str) else NUMBERS)

    def mutate_key(self, parent: dict[Any, Any], key: str, path: Path) -> str:
        kind = self.random.randrange(4)
        if kind == 0:
            names = [key.upper(), key + "s", self.random.choice(STRINGS), Raw(self.random.choice(["1", "on", "~"]))]
            name = self.random.choice(names)
            parent[name] = parent.pop(key)
            return f"renamed to {name!r}"
        other = copy.deepcopy(self.other_value(path, parent[key]))
        again = {Raw(flow(key)): other} if kind == 1 else {Raw("<<"): {key: other}}
        entries = [parent.copy(), again]
        self.random.shuffle(entries)
        parent.clear()
        parent.update(entries[0] | entries[1])
        return f"{'repeated' if kind == 1 else 'merged'} {'above' if entries[0] is again else 'below'} as {flow(other)}"

    def mutate_tree(self, root: dict[str, Any]) -> str:
        nodes = [(p, v) for p, v in walk(root) if p and p != ("metadata", "name") and not isinstance(p[-1], Raw)]
        path, value = self.random.choice(nodes)
        parent: Any = root
        for key in path[:-1]:
            parent = parent[key]
        key, kind = path[-1], self.random.random()
        donors = [d for d in self.by_role[role(path)] if isinstance(d, dict) and d]
        if kind < 0.12:
            del parent[key]
            change = "removed"
        elif kind < 0.24 and isinstance(key, str):
            change = self.mutate_key(parent, key, path)
        elif kind < 0.4 and isinstance(key, int):
            parent.append(copy.deepcopy(value))
            change = "repeated"
        elif kind < 0.85 and isinstance(value, dict) and donors:
            name, child = self.random.choice(list(self.random.choice(donors).items()))
            value[name] = copy.deepcopy(child)
            change = f"given {name}: {flow(child)}"
        else:
            parent[key] = copy.deepcopy(self.other_value(path, value))
            change = f"set to {flow(parent[key])}"
        return f"{'.'.join(map(str, path))} {change}"

    def mutate_text(self, root: dict[str, Any]) -> tuple[str, str]:
        text = block(root)
        at = self.random.randrange(len(text))
        line = text.rfind("\n", 0, at) + 1
        end = text.index("\n", at) + 1
        character = self.random.choice(" \t:-#'\"[]{},&*!|>%?\\\n")
        variants = {
            "JSON": flow(root),
            "CRLF": text.replace("\n", "\r\n"),
            "byte order mark": "\ufeff" + text,
            "empty documents": f"---\n# comment\n--- # comment\nnull\n---\n{text}...\n---\n~\n",
            "twice": f"{text}---\n{text}",
            "in a list": block({"apiVersion": "v1", "kind": "List", "items": [root]}),
            "a scalar follows": f"{text}---\ntext\n",
            "truncated": text[:at],
            "character removed": text[:at] + text[at + 1 :],
            f"{character!r} inserted": text[:at] + character + text[at:],
            "line indented": text[:line] + self.random.choice([" ", "  ", "\t"]) + text[line:],
            "line outdented": text[:line] + text[line:].removeprefix("  "),
            "line removed": text[:line] + text[end:],
            "line repeated": text[:end] + text[line:],
        }
        change = self.random.choice(list(variants))
        return variants[change], f"text: {change} (line {text.count(chr(10), 0, at) + 1})"

    def mutant(self, name: str) -> tuple[str, str]:
        """Returns the text of a manifest, and a description of its changes."""
        root = copy.deepcopy(self.random.choices(self.objects, self.sizes)[0])
        origin = f"{root['kind']} {root['metadata']['name']}"
        root["metadata"]["name"] = name
        kind = self.random.random()
        if kind < 0.12:
            text, change = self.mutate_text(root)
            return text, f"{origin}: {change}"
        if kind < 0.15:
            root["metadata"]["name"] = self.random.choice(NAMES).format(name)
            return block(root), f"{origin}: metadata.name set to {root['metadata']['name']}"
        changes = [self.mutate_tree(root) for _ in range(1 + (kind > 0.85))]
        return block(root), f"{origin}: {'; '.join(changes)}"
