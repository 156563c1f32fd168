# SPDX-License-Identifier: Apache-2.0
"""Checks that the agent and the Wasm engine name the same interfaces as implemented.

The agent does not link the engine, so it has its own tables for its UnsupportedImport events.
"""

import re

from jobs import Job, LintError
from tree import text_of

TABLES = "runtimes/wasm/scan/offered.c"
HOST = "runtimes/wasm/engine/host/src"
INTERFACE = re.compile(r'"((?:fermyon|spin|wasi|wasmcloud):[^" ]+)"')
DRAFT = re.compile(r'"@?(\d+\.\d+\.\d+-[^"]+)"')
OTEL_VERSION = re.compile(r'strip_suffix\("(@[^"]+)"\)')


def table(name: str) -> str:
    return text_of(TABLES).partition(f" {name}[] = {{")[2].partition("};")[0]


def linker(file: str) -> str:
    return text_of(f"{HOST}/{file}").partition("pub fn add_to_linker")[2].partition("\n}\n")[0]


def linked_names() -> set[str]:
    otel = linker("offers/otel.rs")
    names = {name + version for name in INTERFACE.findall(otel) for version in OTEL_VERSION.findall(otel)}
    names.update(INTERFACE.findall(linker("offers.rs")))
    names.update(INTERFACE.findall(linker("spin_http.rs")))
    names.update(DRAFT.findall(linker("snapshots/mod.rs")))
    return names


def check() -> None:
    listed = {*INTERFACE.findall(table("implemented")), *DRAFT.findall(table("snapshots"))}
    linked = linked_names()
    findings = [f"{TABLES}: add {name}, which the engine links" for name in sorted(linked - listed)]
    findings += [f"{TABLES}: the engine does not link {name}" for name in sorted(listed - linked)]
    if not listed:
        findings.append(f"{TABLES}: the tables of implemented interfaces are missing")
    if findings:
        raise LintError("\n".join(findings))


def jobs() -> list[Job]:
    return [Job("Wasm interfaces", None, check)]
