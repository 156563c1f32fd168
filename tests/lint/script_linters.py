# SPDX-License-Identifier: Apache-2.0
"""shellcheck on all shell scripts, ruff on new Python, and mypy on new Python that is not a test."""

import os
import re
import sys

from jobs import CACHE, Job, command_job, key_of, locked, run_command
from tree import Tree, scripts, text_of

PYTHON_LINTERS = ["ruff==0.17.8", "mypy==2.4.1"]
# These directories below tests/ hold tools. Python in all others is a test and needs no annotations.
TOOLS = ("tests/lint/", "tests/runner/", "tests/support/")
SOURCE_LINE = re.compile(r".*(?:\bsource[ =]|(?:^|[;&|])\s*\. ).*", re.MULTILINE)


def with_sourced(path: str, candidates: list[str]) -> list[str]:
    """Returns the script and the files that it may source, directly or not. They are recognized by their names."""
    found = [path]
    for script in found:
        names = set(re.findall(r"[\w.-]+", " ".join(SOURCE_LINE.findall(text_of(script)))))
        found.extend([other for other in candidates if os.path.basename(other) in names and other not in found])
    return found


def shell_jobs(tree: Tree) -> list[Job]:
    version = run_command(["shellcheck", "--version"])
    paths = scripts(tree.files, ".sh", "(ba|da)?sh")
    configuration = [__file__, *(path for path in tree.files if os.path.basename(path) == ".shellcheckrc")]
    return [command_job(f"shellcheck {path}", key_of([version], [*configuration, *with_sourced(path, paths)]),
                        ["shellcheck", "-x", "-S", "warning", path]) for path in paths]


def run_python_linter(name: str, arguments: list[str], directory: str) -> None:
    """Installs the pinned linters on first use. The lock also protects mypy's cache."""
    environment = CACHE / "lint" / "python"
    stamp = environment / "installed"
    wanted = " ".join([sys.version, *PYTHON_LINTERS])
    with locked(CACHE / "lint" / "python.lock"):
        if not stamp.is_file() or stamp.read_text() != wanted:
            run_command([sys.executable, "-m", "venv", "--clear", str(environment)])
            run_command([str(environment / "bin/pip"), "install", "--quiet", "--no-compile", *PYTHON_LINTERS])
            stamp.write_text(wanted)
        run_command([str(environment / "bin" / name), *arguments],
                    environment={"MYPY_CACHE_DIR": str(environment / "mypy-cache"),
                                 "MYPYPATH": f"{directory}:tests/support"})


def is_test(path: str) -> bool:
    return os.path.basename(path).startswith("test_") or (path.startswith("tests/") and not path.startswith(TOOLS))


def python_jobs(tree: Tree) -> list[Job]:
    # Any module may be imported, so one change repeats all of these checks. They take a few seconds.
    inputs = scripts(tree.files, ".py", "python3?")
    new = scripts(tree.new, ".py", "python3?")

    def job(name: str, options: list[str], paths: list[str]) -> Job:
        key = key_of([sys.version, name, *paths], inputs)
        directory = os.path.commonpath([os.path.dirname(path) for path in paths])
        return Job(f"{name} {directory}", key, lambda: run_python_linter(name, [*options, *paths], directory))

    ruff = ["check", "--isolated", "--no-cache", "--output-format=concise", "--line-length=120", "--extend-select=E501"]
    mypy = ["--config-file=", "--strict", "--scripts-are-modules", "--follow-imports=silent"]
    mypy += [f"--untyped-calls-exclude={os.path.basename(path).removesuffix('.py')}"  # Old modules have no annotations.
             for path in inputs if path not in new and path.endswith(".py")]
    typed: dict[str, list[str]] = {}  # mypy runs once for each directory, because module names are unique only there.
    for path in new:
        if not is_test(path):
            typed.setdefault(os.path.dirname(path), []).append(path)
    return ([job("ruff", ruff, new)] if new else []) + [job("mypy", mypy, paths) for paths in typed.values()]
