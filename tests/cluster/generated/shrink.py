# SPDX-License-Identifier: Apache-2.0
"""Shrinks a failing case by removing steps, containers and fields for as long as it fails in the same way.

Each round tries to remove several groups of parts at once. A group that is needed is split, and a single part that is
needed is replaced by its own parts. The API server rejects the invalid candidates, which costs nothing.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from case import Case, containers_of
from volumes import CONTROL_MOUNT, CONTROL_VOLUME

Path = tuple[str | int, ...]
Group = list[Path]

SPEC: Path = ("pod", "spec")
PIECES = 3
# Without these a container does not report to the test, or the test would wait for time to pass.
KEPT = {"name", "image", "command", "args", "exec", "httpGet", "terminationGracePeriodSeconds", "periodSeconds",
        "timeoutSeconds", "failureThreshold", "automountServiceAccountToken", "path"}


def without(case: Case, removed: set[Path]) -> Case:
    """Also removes the mounts of missing volumes, and the steps of missing containers."""
    def copy(value: Any, path: Path) -> Any:
        if isinstance(value, dict):
            return {key: copy(each, (*path, key)) for key, each in value.items() if (*path, key) not in removed}
        if isinstance(value, list):
            return [copy(each, (*path, at)) for at, each in enumerate(value) if (*path, at) not in removed]
        return value

    result: Case = copy(case, ())
    spec = result["pod"]["spec"]
    volumes = {each["name"] for each in spec["volumes"]}
    containers = {each["name"] for each in containers_of(spec)}
    for each in containers_of(spec):
        each["volumeMounts"] = [mount for mount in each["volumeMounts"] if mount.get("name") in volumes]
    result["steps"] = [step for step in result["steps"] if step["container"] in containers]
    result["on_signal"] = {name: code for name, code in result["on_signal"].items() if name in containers}
    return result


def parts(case: Case, path: Path) -> Group:
    """Returns the parts of a value that may be removed."""
    value: Any = case
    for key in path:
        value = value[key]
    if isinstance(value, list):
        return [(*path, at) for at, each in enumerate(value) if each not in (CONTROL_VOLUME, CONTROL_MOUNT)]
    if not isinstance(value, dict) or path[0] == "steps":
        return []
    return [part for key in value if key not in KEPT for part in (
        parts(case, (*path, key)) if key in ("containers", "initContainers", "volumes", "volumeMounts")
        else [(*path, key)])]


def split(case: Case, group: Group) -> list[Group]:
    group = group if len(group) > 1 else parts(case, group[0])
    return [group[at::PIECES] for at in range(min(PIECES, len(group)))]


async def shrink(case: Case, fails: Callable[[Case], Awaitable[bool]]) -> Case:
    removed: set[Path] = set()
    top = parts(case, SPEC)
    groups = [group for group in (
        *([path] for path in top if len(path) > len(SPEC) + 1), [path for path in top if len(path) == len(SPEC) + 1],
        *([path] for path in parts(case, ("steps",))), parts(case, ("pod", "metadata")) + parts(case, ("on_signal",)),
    ) if group]
    while groups:
        results = await asyncio.gather(*(fails(without(case, removed | {*group})) for group in groups))
        spare = [group for group, result in zip(groups, results, strict=True) if result]
        needed = [group for group in groups if group not in spare]
        taken = len(spare)  # Groups that can go one by one cannot always go together.
        while taken > 1 and not await fails(without(case, removed.union(*spare[:taken]))):
            taken //= 2
        removed = removed.union(*spare[:taken])
        groups = spare[taken:] + [piece for group in needed for piece in split(case, group)]
        groups = [group for group in groups if without(case, removed | {*group}) != without(case, removed)]
    return without(case, removed)
