#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""pod_fields.py BUILD_DIR: fails for each field of a Pod that the agent neither reads nor lists in unread.toml.

A search for ".mode" cannot tell whose member that is, so the compiler decides. It gets copies of the headers in which
every member is deprecated, and its warnings name each member that a file uses.
"""

import json
import re
import shlex
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[3]
HEADERS = ROOT / "k8s-api/include/k8s"

READERS = ("agent/", "network/", "k8s-api/types/pod_index.c")
# These validate, default or rewrite a manifest, which does not make the node honour a field.
NO_READERS = ("agent/sources/manifest/",)

TABLE = re.compile(r"^#define (K8S_\w+)_FIELDS\(F\)((?:.*\\\n)*.*)$", re.MULTILINE)
ROW = re.compile(r'F\((\w+),[\s\\]*([^,]+),[\s\\]*(\w+),[\s\\]*"(\w*)"')
WARNING = re.compile(r"^(.+?):(\d+):\d+: warning: .(\w+). is deprecated: ([\w.]+)", re.MULTILINE)
PRELUDE = """
#include "base/json.h"
#undef JSON_MEMBER_
#define JSON_MEMBER_(category, type, member, key, flags) DEPRECATED_##category(key) JSON_MEMBER_##category(type, member)
"""
CATEGORIES = ("value", "values", "word", "object", "objects", "embed", "dict", "inline", "rare", "any")
CATEGORIES_WITHOUT_MEMBER = ("each", "ignored")


@dataclass(frozen=True)
class Field:
    name: str  # such as "grpc_action.mode"
    member: str
    struct: str  # of its value, if that has a table


def field_name(table: str, member: str) -> str:
    return f"{table.lower().removeprefix('k8s_')}.{member}"


def read_tables() -> dict[str, list[Field]]:
    tables = {}
    for header in sorted(HEADERS.glob("*.h")):
        for table, rows in TABLE.findall(header.read_text()):
            tables[table.lower()] = [Field(field_name(table, member), member, struct)
                                     for category, struct, member, _ in ROW.findall(rows)
                                     if category not in CATEGORIES_WITHOUT_MEMBER]
    return tables


def fields_below(struct: str, tables: dict[str, list[Field]], unread: set[str]) -> Iterator[Field]:
    for field in tables.get(struct, []):
        yield field
        if field.name not in unread:
            yield from fields_below(field.struct, tables, unread)


def write_marked_headers(directory: Path) -> None:
    """Replaces the key of each row with the field's name, which the prelude turns into the text of a warning."""
    def mark(table: re.Match[str]) -> str:
        return ROW.sub(lambda row: f'F({row[1]}, {row[2]}, {row[3]}, "{field_name(table[1], row[3])}"', table[0])

    (directory / "k8s").mkdir()
    for header in HEADERS.glob("*.h"):
        (directory / "k8s" / header.name).write_text(TABLE.sub(mark, header.read_text()))
    macros = [f"#define DEPRECATED_{category}(key) __attribute__((deprecated(key)))\n" for category in CATEGORIES]
    macros += [f"#define DEPRECATED_{category}(key)\n" for category in CATEGORIES_WITHOUT_MEMBER]
    (directory / "prelude.h").write_text(PRELUDE + "".join(macros))


def is_only_assigned(member: str, line: str) -> bool:
    uses = re.findall(rf"[.>]{member}\b( =(?!=))?", line)
    return bool(uses) and all(uses)


def fields_read_by(entry: dict[str, str], marked: Path) -> set[str]:
    compiler, *options = shlex.split(entry["command"])
    command = [compiler, f"-I{marked}", *(option for option in options if option.startswith(("-I", "-D", "-std"))),
               "-include", str(marked / "prelude.h"), "-fsyntax-only", entry["file"]]
    # A library's header may be missing without the build's other options. The file then counts for nothing.
    output = subprocess.run(command, cwd=entry["directory"], capture_output=True, text=True, check=False).stderr
    names = set()
    for path, number, member, name in WARNING.findall(output):
        line = Path(entry["directory"], path).read_text().splitlines()[int(number) - 1]
        if not is_only_assigned(member, line):
            names.add(name)
    return names


def find_unread(fields: list[Field], build: Path) -> list[Field]:
    """Compiles only files that mention a member whose use is not known yet, those with the most fields first."""
    entries = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        path = Path(entry["file"])
        name = str(path.relative_to(ROOT)) if path.is_relative_to(ROOT) else ""
        if name.startswith(READERS) and not name.startswith(NO_READERS):
            entries[path] = entry
    mentions = {path: set(re.findall(r"[.>](\w+)", path.read_text())) for path in entries}

    with tempfile.TemporaryDirectory() as marked:
        write_marked_headers(Path(marked))
        while fields and mentions:
            members = {field.member for field in fields}
            path = max(mentions, key=lambda path: (len(mentions[path] & members), "agent/pod" in str(path)))
            if not mentions.pop(path) & members:
                break
            read = fields_read_by(entries[path], Path(marked))
            fields = [field for field in fields if field.name not in read]
    return fields


def main() -> int:
    listed = tomllib.loads((HERE / "unread.toml").read_text())["unread"]
    unread = {name for group in listed if group["reason"] for name in group["fields"]}
    fields = list(dict.fromkeys(fields_below("k8s_pod", read_tables(), unread)))
    faults = [f"{name} is in unread.toml, but is no field of a Pod, or lies below another entry"
              for name in sorted(unread - {field.name for field in fields})]
    faults += [f"{field.name} is decoded and never read: honour it, refuse it, or give a reason in unread.toml"
               for field in find_unread([field for field in fields if field.name not in unread], Path(sys.argv[1]))]
    print(*faults, f"{len(fields)} fields, {len(unread)} of them listed, {len(faults)} faults", sep="\n")
    return 1 if faults or not fields else 0


if __name__ == "__main__":
    sys.exit(main())
