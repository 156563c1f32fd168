# SPDX-License-Identifier: Apache-2.0
"""Checks that links in Markdown, and the manual's pages that messages, comments and manifests name, exist."""

import functools
import os
import re

from jobs import Job, LintError
from tree import Tree, text_of

MARKDOWN_LINK = re.compile(r"\]\(([^)\s]+)\)")
CODE = re.compile(r"^```.*?^```|`[^`\n]*`", re.DOTALL | re.MULTILINE)
HEADING = re.compile(r"^#+ +(.*)$", re.MULTILINE)
# A page of this manual, by its path from the top of the tree. "containerd, docs/hosts.md" is a page of another project.
PAGE = re.compile(r"(?<!containerd, )(?<![\w/])(?:\.\./)*(docs/[\w/-]+\.md(?:#[\w-]+)?)")


def anchors_in(text: str) -> set[str]:
    """Returns the anchors that GitHub gives to the headings. A repeated heading gets a number."""
    anchors: set[str] = set()
    for heading in HEADING.findall(re.sub(r"^```.*?^```", "", text, flags=re.DOTALL | re.MULTILINE)):
        name = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
        anchor = name
        count = 0
        while anchor in anchors:
            count += 1
            anchor = f"{name}-{count}"
        anchors.add(anchor)
    return anchors


@functools.cache
def anchors_of(path: str) -> set[str]:
    return anchors_in(text_of(path))


def problem_with(path: str, anchor: str) -> str | None:
    if not os.path.exists(path):
        return f"{path} does not exist"
    if anchor and path.endswith(".md") and anchor not in anchors_of(path):
        return f"{path} has no heading #{anchor}"
    return None


def targets_in(path: str, text: str) -> list[tuple[int, str, str]]:
    """Returns the line, the path from the top of the tree, and the anchor of each link."""
    markdown = path.endswith(".md")
    if markdown:
        text = CODE.sub(lambda code: "\n" * code[0].count("\n"), text)
    targets = []
    for number, line in enumerate(text.splitlines(), 1):
        for link in (MARKDOWN_LINK if markdown else PAGE).findall(line):
            if re.match(r"[a-z]+:", link):
                continue
            target, _, anchor = link.partition("#")
            if not target:
                target = path
            elif markdown:
                target = os.path.normpath(os.path.join(os.path.dirname(path), target))
            targets.append((number, target, anchor))
    return targets


def check(tree: Tree) -> None:
    findings = [f"{path}:{number}: {problem}"
                for path in tree.files if path != "tests/lint/test_lint.py"
                for number, target, anchor in targets_in(path, text_of(path))
                if (problem := problem_with(target, anchor))]
    if findings:
        raise LintError("\n".join(findings))


def jobs(tree: Tree) -> list[Job]:
    return [Job("links", None, lambda: check(tree))]
