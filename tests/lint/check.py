#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The rules of the house that a compiler does not know. Prints one line for each breach; exits 1 if there is one.

- A source file begins with its licence, and a C file has at most 800 lines.
- Lines of C have at most 120 columns, unless there is a string in them that is better found whole.
- No include reaches around the layers with "../".
- agent/pod/decide is pure: it includes no loop, clock, log, file, process, worker or HTTP header,
  and of the runtime's contract the plain data of a container and of its traffic alone.
- The image store and the registry client include neither each other nor the pull.
- No two product files define a function of the same name: a backtrace, perf and grep must tell them apart.
- The product does not call path_exists(), which takes an error for a missing file.
- An AUTO variable has an initializer, because an early return runs its destructor.
"""
import pathlib
import re
import subprocess
import sys

FILE_LINES, COLUMNS = 800, 120
SOURCE = {".c", ".h", ".py", ".go", ".rs", ".sh", ".cmake"}
IMPURE = re.compile(r'#include "(base/(loop|clock|log|file|proc|worker|http|effect)\.h|rt/(?!activity\.h|container\.h)|worker/|action/)')
TABLES = re.compile(r"(settings|reasons|kinds|unsupported)\.c$|/types/|/include/k8s/")
PRODUCT = {"agent", "base", "commands", "k8s-api", "network", "runtimes", "scheduler-hooks"}

breaches = []


def breach(path, line, text):
    breaches.append(f"{path}:{line}: {text}")


def check_licence(path, lines):
    if not any("SPDX-License-Identifier: Apache-2.0" in line for line in lines[:3]):
        breach(path, 1, "the first lines lack SPDX-License-Identifier: Apache-2.0")


def check_columns(path, lines):
    for number, line in enumerate(lines, 1):
        if len(line) > COLUMNS and ('"' not in line or line.lstrip().startswith(("*", "/*"))):
            breach(path, number, f"line of {len(line)} columns, at most {COLUMNS}")


def note_functions(path, lines, defined):
    """The name stands before the first parenthesis of the lines above the opening brace."""
    for number, line in enumerate(lines):
        if line != "{":
            continue
        start = number - 1
        while start > 0 and lines[start][:1] in (" ", "\t"):
            start -= 1
        name = re.search(r"(\w+)\(", lines[start])
        if name and name[1] != "main":
            defined.setdefault(name[1], {})[path] = start + 1


def check_metric_labels(path, lines):
    """A file that writes metrics has no text of a label at all, so a value cannot get past the escaping."""
    if str(path) == "base/src/metrics.c":
        return
    writes_metrics = any(re.search(r'\bmetric_(head|series|labels|write\w*)\(|# (HELP|TYPE) ', line) for line in lines)
    label = r'=\\"' if writes_metrics else r'[{,"]\w+=\\"%s\\"[,}]'
    for number, line in enumerate(lines, 1):
        if re.search(label, line):
            breach(path, number, "a metric label in a string is not escaped: use base/metric_labels.h")


def check_presence(path, lines):
    for number, line in enumerate(lines, 1):
        if re.search(r"(?<!^bool )\bpath_exists\(", line):
            breach(path, number, "path_exists() takes an error for a missing file: use path_presence()")


def check_auto_variables(path, lines):
    text = re.sub(r'/\*.*?\*/|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\])\'', lambda m: "\n" * m[0].count("\n"),
                  "\n".join(lines), flags=re.S)
    for declaration in re.finditer(r"(?<!#define )\bAUTO\(\w+\)(?: struct \w+ \{[^}]*\})?([^;]*);", text):
        declarators, count = declaration[1], 1
        while count:  # The commas inside brackets separate no variables.
            declarators, count = re.subn(r"\([^()]*\)|\{[^{}]*\}", "", declarators)
        if any("=" not in declarator for declarator in declarators.split(",")):
            breach(path, text.count("\n", 0, declaration.start()) + 1, "an AUTO variable needs an initializer")


def check_includes(path, lines):
    for number, line in enumerate(lines, 1):
        if re.match(r'\s*#\s*include\s+"\.\./', line):
            breach(path, number, 'an include may not use "../"')
        if str(path).startswith("agent/pod/decide/") and IMPURE.search(line):
            breach(path, number, "decide/ is pure: it may not include " + line.split('"')[1])
        if re.match(r"runtimes/images/(registry|store)/", str(path)) and re.match(r'#include "(pull/|registry/|store/|images\.h)', line):
            breach(path, number, "only the pull and images.c may include " + line.split('"')[1])


def main():
    files = [pathlib.Path(p) for p in subprocess.check_output(["git", "ls-files"], text=True).splitlines()]
    defined = {}  # name of a function: the files that define it
    for path in files:
        if path.suffix not in SOURCE or not path.is_file():
            continue
        lines = path.read_text(encoding="utf-8", errors="replace").splitlines()
        check_licence(path, lines)
        if path.suffix in {".c", ".h"}:
            check_columns(path, lines)
            check_includes(path, lines)
            check_auto_variables(path, lines)
            if path.parts[0] in PRODUCT and path.suffix == ".c":
                note_functions(path, lines, defined)
                check_metric_labels(path, lines)
                check_presence(path, lines)
            if len(lines) > FILE_LINES and not TABLES.search(str(path)):
                breach(path, len(lines), f"file of {len(lines)} lines, at most {FILE_LINES}")
    for name, places in defined.items():
        for path, line in places.items() if len(places) > 1 else ():
            breach(path, line, f"{name}() is the name of {len(places)} functions: give it its noun")
    print("\n".join(breaches) if breaches else f"lint: {len(files)} files, nothing to complain about")
    sys.exit(1 if breaches else 0)


main()
