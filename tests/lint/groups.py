# SPDX-License-Identifier: Apache-2.0
"""Checks that each group of agent/ links only the groups that come before it in agent/CMakeLists.txt.

A target exports only its own headers, so the links also limit what a file can include. It also checks that an include
prefix, and the target that exports it, have the name of their directory.
"""

import re

from jobs import Job, LintError
from tree import Tree, nearest, text_of

ORDER_FILE = "agent/CMakeLists.txt"
ORDER = re.compile(r"^foreach\(group ([^)]*)\)", re.MULTILINE)
GROUP_FILE = re.compile(r"agent/([^/]+)/(?:.*/)?CMakeLists\.txt")
DEFINITION = re.compile(r"\b(?:oarsman_component|add_library)\(\s*([\w-]+)")
LINKING_COMMAND = re.compile(r"\b(?:oarsman_component|oarsman_program|target_link_libraries)\(([^)]*)\)")
SHORT_NAMES = {"runtimes": "rt", "k8s-api": "k8s"}
COMMENT = re.compile(r"#.*")


def findings_in(files: dict[str, str]) -> list[str]:
    """The files are the texts of the CMakeLists.txt below agent/, by their paths."""
    listed = ORDER.search(files[ORDER_FILE])
    if not listed:
        return [f"{ORDER_FILE}:1: expected the order of the groups, as foreach(group ...)"]
    order = listed[1].split()
    group_of_file = {path: found[1] for path in files if (found := GROUP_FILE.fullmatch(path))}
    if unlisted := sorted(set(group_of_file.values()) - set(order)):
        return [f"{ORDER_FILE}:1: the list of groups lacks {group}" for group in unlisted]

    code = {path: COMMENT.sub("", files[path]) for path in group_of_file}
    group_of_target = {target: group for path, group in group_of_file.items()
                       for target in DEFINITION.findall(code[path])}
    findings = []
    for path, group in group_of_file.items():
        for command in LINKING_COMMAND.finditer(code[path]):
            line = code[path].count("\n", 0, command.start()) + 1
            target, *arguments = command[1].split()
            for argument in arguments:
                linked_group = group_of_target.get(argument)
                if linked_group and order.index(linked_group) > order.index(group):
                    findings.append(f"{path}:{line}: {target} may not link {argument}, because the group "
                                    f"{linked_group} comes after {group} in {ORDER_FILE}")
    return findings


def name_findings(header: str, build_file: str) -> list[str]:
    """build_file is the text of the CMakeLists.txt beside the header's include directory."""
    directory, _, included = header.partition("/include/")
    top, *below = directory.split("/")
    short_top = SHORT_NAMES.get(top, top)
    name = below[-1] if below else short_top
    if not included.startswith(f"{name}/"):
        return [f"{header}:1: expected it in {directory}/include/{name}/"]
    if below and f"{short_top}_{name}" not in DEFINITION.findall(build_file):
        return [f"{directory}/CMakeLists.txt:1: expected the target {short_top}_{name}"]
    return []


def check(tree: Tree) -> None:
    files = {path: text_of(path) for path in tree.below("agent") if path.endswith("/CMakeLists.txt")}
    findings = findings_in(files)
    for header in tree.files:
        if "/include/" in header and not header.startswith(("tests/", "scheduler-hooks/")):
            build_file = text_of(nearest(header, "CMakeLists.txt") + "/CMakeLists.txt")
            findings += name_findings(header, build_file)
    if findings:
        raise LintError("\n".join(findings))


def jobs(tree: Tree) -> list[Job]:
    return [Job("groups", None, lambda: check(tree))]
