# SPDX-License-Identifier: Apache-2.0
"""Checks the generator against the API server's OpenAPI schema, so that no field of a pod is forgotten."""

import fnmatch
import pathlib
import tomllib
from collections.abc import Iterator
from typing import Any

import histories
from testkit.api import Api, Object

SEEDS, SEEDS_AT_ONCE = 5000, 250
POD_SPEC = "io.k8s.api.core.v1.PodSpec"


def type_of(field: Object) -> str:
    """Returns the name of the schema of a field or of its items, or an empty string for a plain value."""
    inner = field.get("items") or field.get("allOf", [None])[0]
    return type_of(inner) if inner else str(field.get("$ref", "")).rpartition("/")[2]


def label(type_name: str, field: str) -> str:
    """Ephemeral containers come from the same code as the others, so their fields count as one."""
    return f"{type_name.rpartition('.')[2].replace('EphemeralContainer', 'Container')}.{field}"


def used(schemas: Object, type_name: str, value: Any) -> Iterator[str]:
    """Yields "Type.field" for each field in the value, and "Type.field=VALUE" for each enumeration."""
    for item in value if isinstance(value, list) else [value]:
        for name, field in schemas.get(type_name, {}).get("properties", {}).items():
            if name in item:
                yield label(type_name, name)
                if "enum" in field:
                    yield f"{label(type_name, name)}={item[name]}"
                yield from used(schemas, type_of(field), item[name])


def unused(schemas: Object, type_name: str, varied: set[str]) -> Iterator[str]:
    for name, field in schemas.get(type_name, {}).get("properties", {}).items():
        own = label(type_name, name)
        if own in varied:
            yield from {f"{own}={value}" for value in field.get("enum", [])} - varied
            yield from unused(schemas, type_of(field), varied)
        else:
            yield own


def problems(api: Api) -> list[str]:
    schemas = api.call("GET", "/openapi/v3/api/v1")["components"]["schemas"]
    groups = tomllib.loads(pathlib.Path(__file__).with_name("not-varied.toml").read_text())["group"]
    patterns = [pattern for group in groups if group["reason"] for pattern in group["fields"]]
    varied: set[str] = set()
    for first in range(0, SEEDS, SEEDS_AT_ONCE):
        for case in map(histories.generate, range(first, first + SEEDS_AT_ONCE)):
            patches = [step["value"] for step in case["steps"] if isinstance(step.get("value"), dict)]
            varied.update(used(schemas, POD_SPEC, [case["pod"]["spec"], *patches]))
        missing = set(unused(schemas, POD_SPEC, varied))
        unlisted = missing.difference(*(fnmatch.filter(missing, pattern) for pattern in patterns))
        if not unlisted:
            break
    return [*(f"{field} is neither generated nor listed in not-varied.toml" for field in sorted(unlisted)),
            *(f"{pattern} in not-varied.toml is generated, or is not in the schema" for pattern in patterns
              if not fnmatch.filter(missing, pattern))]
