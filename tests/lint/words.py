# SPDX-License-Identifier: Apache-2.0
"""Rejects words that stand in for the usual technical term, in new files and in Markdown.

Lines and compound identifiers that the commit WORDS_SINCE already has are exempt, so old code can be moved and called.
"""

import re

from jobs import Job, LintError, run_command
from tree import WORDS_SINCE, Tree, text_of

BANNED = {
    "(sub)?folders?": "directory",
    "mend(s|ed|ing)?": "fix",
    "hear(s|d|ing)?": "read, receive",
    "obey(s|ed|ing)?": "handle, apply",
    "doors?": "listener, socket",
    "wish(es|ed)?": "request, preference",
    "last words": "termination message, last log lines",
    "cannot be had": "is unavailable, is unsupported",
    "control groups?": "cgroup",
}
ANY_BANNED = re.compile("|".join(BANNED))
# An identifier with several parts, or a member of a struct.
IDENTIFIER = re.compile(r"\w*(?:_|[a-z][A-Z])\w*|(?:->|\.)\w+")
# A guest of the Wasm tests is named "obey". Other files must quote that name.
GUEST_IN_TESTS, GUEST_QUOTED = re.compile(r"\bobey\b(?!\()"), re.compile(r"[`\"/]obey\b")


def normalized(line: str) -> str:
    return " ".join(line.split())


class Exemptions:
    def __init__(self, old_lines: list[str]) -> None:
        self.lines = {normalized(line) for line in old_lines}
        self.identifiers = {name for line in old_lines for name in IDENTIFIER.findall(line)}


def findings_in(path: str, line: str, exempt: Exemptions) -> list[str]:
    if not ANY_BANNED.search(line.lower().replace("_", " ")) or normalized(line) in exempt.lines:
        return []
    line = IDENTIFIER.sub(lambda name: " " if name[0] in exempt.identifiers else name[0], line)
    line = (GUEST_IN_TESTS if path.startswith(("bench/", "tests/")) else GUEST_QUOTED).sub(" ", line)
    line = line.replace("update-ldcache, --folder", " ")  # This option is NVIDIA's.
    prose = re.sub(r"_|(?<=[a-z])(?=[A-Z])", " ", line).lower()
    return [f'instead of "{found[0]}", write: {better}'
            for pattern, better in BANNED.items() if (found := re.search(rf"\b{pattern}\b", prose))]


def check(tree: Tree) -> None:
    pattern = "|".join(BANNED).replace(" ", "[ _]")
    exempt = Exemptions(run_command(["git", "grep", "-hIiE", "--no-color", pattern, WORDS_SINCE]).splitlines())
    paths = {*tree.new_for_words, *(path for path in tree.files if path.endswith(".md"))}
    findings = [f"{path}:{number}: {finding}"
                for path in sorted(paths - {"tests/lint/words.py", "tests/lint/test_lint.py"})
                if "\0" not in text_of(path) and not path.endswith((".sum", ".lock"))
                for number, line in enumerate(text_of(path).splitlines(), 1)
                for finding in findings_in(path, line, exempt)]
    if findings:
        raise LintError("\n".join(findings))


def jobs(tree: Tree) -> list[Job]:
    return [Job("words", None, lambda: check(tree))]
