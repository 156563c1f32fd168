# SPDX-License-Identifier: Apache-2.0
"""clang-format on all C files, and clang-tidy on new C files and headers."""

import functools
import json
import os
import pathlib
import re
import shlex
from collections.abc import Sequence

from jobs import Job, LintError, NotRun, Runner, command_job, file_hash, in_parallel, key_of, relative, run_command
from rust_linters import has_rust
from tree import Tree, text_of

FORMAT_BATCH = 64
# tests/wasm/build-guests compiles the guests, so compile_commands.json does not list them.
GUESTS = "tests/wasm/guests/"
GUEST_FLAGS = ("--target=wasm32-wasi", f"-I{GUESTS}component/lib")
# By default the analyzer gives up on a function after 225,000 steps. The few that get there take most of its time.
QUICK_ANALYSIS = ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=25000")


def format_jobs(tree: Tree, runner: Runner) -> list[Job]:
    version = run_command(["clang-format", "--version"])
    configuration = [__file__, *(path for path in tree.files if os.path.basename(path) == ".clang-format")]
    keys = {path: key_of([version], [*configuration, path]) for path in tree.files if path.endswith((".c", ".h"))}
    changed = [path for path, key in keys.items() if not runner.has_passed(key)]

    def check(batch: list[str]) -> None:
        run_command(["clang-format", "--dry-run", "-Werror", *batch])
        for path in batch:
            runner.record(keys[path])

    return [Job("clang-format", None, functools.partial(check, changed[at:at + FORMAT_BATCH]))
            for at in range(0, len(changed), FORMAT_BATCH)]


def flags_of(command: str) -> tuple[str, ...]:
    """Keeps the options that decide what the preprocessor and the parser see. Warnings are the build's job."""
    flags = []
    words = iter(shlex.split(command))
    for word in words:
        if word in ("-include", "-isystem"):
            flags += [word, relative(next(words))]
        elif word.startswith("-I"):
            flags.append("-I" + relative(word[2:]))
        elif word.startswith(("-D", "-U", "-std=", "-pthread")):
            flags.append(word)
    return tuple(flags)


def sdk_flags(guest: str) -> tuple[str, ...]:
    """Finds the headers of a guest whose first comment names a Go module and its C bindings."""
    sdk = re.search(r"^ \* SDK: (\S+)", text_of(guest), re.MULTILINE)
    if not sdk:
        return ()
    module = json.loads(run_command(["go", "-C", os.path.dirname(guest), "mod", "download", "-json", sdk[1]]))
    bindings = " ".join(re.findall(r"^ \* Bindings: (.*)", text_of(guest), re.MULTILINE)).split()
    return tuple(f"-isystem{module['Dir']}/{os.path.dirname(binding)}" for binding in bindings)


@functools.cache
def inputs_of(path: str, flags: Sequence[str]) -> list[str]:
    """Returns the file and all headers that it includes, those of the system too."""
    # gcc starts several times faster, and runs for every file.
    compiler = "clang" if path.startswith(GUESTS) else "gcc"
    rule = run_command([compiler, "-M", "-MT", "inputs", "-w", "-xc", *flags, path])
    return [os.path.normpath(word) for word in shlex.split(rule.replace("\\\n", " "))[1:]]


def not_compiled(path: str, message: str) -> LintError:
    return NotRun("without Rust it is not built") if "wasm" in path and not has_rust() else LintError(message)


class Database:
    """The flags of each file, from a build's compile_commands.json."""

    def __init__(self, build: pathlib.Path) -> None:
        self.path = build / "compile_commands.json"
        if not self.path.is_file():
            raise LintError(f"{self.path} does not exist")
        self.commands: dict[str, str] = {}
        for entry in json.loads(self.path.read_text()):
            if os.path.exists(entry["file"]):
                self.commands.setdefault(relative(os.path.realpath(entry["file"])), entry["command"])

    def flags(self, path: str) -> tuple[str, ...]:
        if path.startswith(GUESTS):
            return GUEST_FLAGS + sdk_flags(path)
        if path.endswith(".h"):
            return self._header_flags(path)
        if path not in self.commands:
            raise not_compiled(path, f"{path} is not in {self.path}, so no target compiles it")
        return flags_of(self.commands[path])

    def _header_flags(self, header: str) -> tuple[str, ...]:
        """A header is checked by itself, with the flags of the closest file that includes it."""
        def distance(source: str) -> tuple[bool, int, str]:
            return os.path.basename(header) not in text_of(source), -len(os.path.commonprefix([header, source])), source

        for source in sorted(self.commands, key=distance):
            flags = flags_of(self.commands[source])
            if header in inputs_of(source, flags):
                return flags
        raise not_compiled(header, f"no file in {self.path} includes {header}")


def tidy_jobs(tree: Tree, build: pathlib.Path) -> list[Job]:
    version = run_command(["clang-tidy", "--version"]).partition("Host CPU")[0]
    configuration = [__file__, *(path for path in tree.files if os.path.basename(path) == ".clang-tidy")]
    database = Database(build)

    def job_of(path: str) -> Job:
        try:
            flags = database.flags(path)
            inputs = inputs_of(path, flags)
        except LintError as error:
            return Job(f"clang-tidy {path}", None, functools.partial(fail, error))
        if os.environ.get("OARSMAN_LINT_QUICK"):
            flags += QUICK_ANALYSIS
        # Definitions such as the path of a test's data name the checkout.
        portable = [flag.replace(str(build), "BUILD").replace(os.getcwd(), ".") for flag in flags]
        key = key_of([version, path, *portable, *map(file_hash, inputs)], configuration)
        return command_job(f"clang-tidy {path}", key, ["clang-tidy", "--quiet", path, "--", "-w", "-xc", *flags])

    return in_parallel(job_of, [path for path in tree.new if path.endswith((".c", ".h"))])


def fail(error: LintError) -> None:
    raise error
