#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tests which files and lines the linters see, and when a cached result is used."""

import contextlib
import io
import os
import pathlib
import tempfile
import unittest
from unittest import mock

import c_linters
import groups
import jobs
import links
import names
import script_linters
import subsystems
import tree
import words


def git(*arguments):
    isolated = {"GIT_CONFIG_GLOBAL": "/dev/null", "GIT_CONFIG_NOSYSTEM": "1"}
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
    return jobs.run_command(["git", *identity, *arguments], environment=isolated).strip()


def write(path, text):
    pathlib.Path(path).write_text(text)
    tree.text_of.cache_clear()
    jobs.file_hash.cache_clear()


class InScratchDirectory(unittest.TestCase):
    def setUp(self):
        scratch = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(contextlib.chdir(scratch))
        self.enterContext(mock.patch.object(jobs, "CACHE", pathlib.Path(scratch, "cache")))
        outside_git = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
        self.enterContext(mock.patch.dict(os.environ, outside_git, clear=True))


class NewFiles(InScratchDirectory):
    def commit(self, path):
        write(path, f"{path}\n" * 20)
        git("add", path)
        git("commit", "-m", path)
        return git("rev-parse", "HEAD")

    def test_a_rename_changes_neither_old_nor_new(self):
        git("init")
        base = self.commit("old.c")
        self.commit("new.c")
        regrouped = self.commit("newer.c")
        git("mv", "old.c", "moved.c")
        git("mv", "new.c", "renamed.c")
        self.assertEqual(tree.added_since(base, [regrouped]), ["newer.c", "renamed.c"])

    def test_a_rewritten_old_file_stays_old_when_it_is_regrouped(self):
        git("init")
        base = self.commit("old.c")
        write("old.c", "rewritten\n" * 20)
        git("commit", "-am", "rewrite")
        git("mv", "old.c", "moved.c")
        regrouped = self.commit("new.c")
        self.assertEqual(tree.added_since(base, [regrouped]), ["new.c"])

    def test_a_missing_base_commit_is_an_error(self):
        git("init")
        self.commit("a.c")
        with self.assertRaisesRegex(jobs.LintError, "f569de0a .* not in this repository"):
            tree.Tree()

    def test_scripts_are_found_by_suffix_or_interpreter(self):
        files = {"lib.sh": "x=1\n", "tool": "#!/usr/bin/env bash\n", "other": "#!/usr/bin/env python3\n# sh\n"}
        for path, text in files.items():
            write(path, text)
        self.assertEqual(tree.scripts(files, ".sh", "(ba)?sh"), ["lib.sh", "tool"])

    def test_a_script_depends_on_what_it_sources(self):
        files = {"test": '. "$here/lib.sh"\n', "lib.sh": "source node.sh\n", "node.sh": "", "unused.sh": ""}
        for path, text in files.items():
            write(path, text)
        self.assertEqual(script_linters.with_sourced("test", list(files)), ["test", "lib.sh", "node.sh"])

    def test_a_file_that_no_target_compiles_is_an_error(self):
        write("compile_commands.json", "[]")
        with self.assertRaisesRegex(jobs.LintError, "no target compiles it"):
            c_linters.Database(pathlib.Path()).flags("forgotten.c")


class Results(InScratchDirectory):
    def run_job(self, command):
        with contextlib.redirect_stdout(io.StringIO()):
            return jobs.Runner().run([jobs.command_job("job", jobs.key_of([], ["input"]), command)])

    def test_only_a_pass_with_the_same_input_is_reused(self):
        write("input", "1")
        self.assertFalse(self.run_job(["false"]))
        self.assertFalse(self.run_job(["false"]))
        self.assertTrue(self.run_job(["true"]))
        self.assertTrue(self.run_job(["false"]))
        write("input", "2")
        self.assertFalse(self.run_job(["false"]))

    def test_a_wasm_file_is_left_out_only_without_rust_and_outside_ci(self):
        write("compile_commands.json", "[]")
        source = "runtimes/wasm/oarsman-wasm/main.c"
        job = jobs.Job("job", "key", lambda: c_linters.Database(pathlib.Path()).flags(source))
        for has_rust, ci, passes in [(False, "", True), (False, "true", False), (True, "", False)]:
            with (mock.patch.object(c_linters, "has_rust", return_value=has_rust), mock.patch.dict(os.environ, CI=ci),
                  contextlib.redirect_stdout(io.StringIO())):
                self.assertEqual(jobs.Runner().run([job]), passes)

    def test_a_missing_linter_is_a_failure(self):
        write("input", "1")
        self.assertFalse(self.run_job(["./no-such-linter"]))


class Words(unittest.TestCase):
    def test_lines(self):
        exempt = words.Exemptions(["/* the folder */", "x = fact_folder() + s->folder;"])
        for path, line, is_rejected in [
            ("a.c", "/* Folders are created. */", True),
            ("a.c", "static void open_doors(void)", True),
            ("a.go", "func openDoor() {", True),
            ("a.c", "print_last_words();", True),
            ("a.c", "static void obey(void)", True),
            ("a.md", "The value cannot be had.", True),
            ("a.c", "        /* the  folder */", False),
            ("a.c", "open(fact_folder(), t->folder);", False),
            ("a.c", "/* The heartbeat is recommended indoors. */", False),
            ("tests/cluster/a", "push cncf obey", False),
            ("a.md", "The guest `obey` runs commands.", False),
        ]:
            with self.subTest(line):
                self.assertEqual(bool(words.findings_in(path, line, exempt)), is_rejected)


class Links(unittest.TestCase):
    def test_anchors(self):
        text = "# The `play` command\n```\n# a comment\n```\n## Limits\n## Limits\n"
        self.assertEqual(links.anchors_in(text), {"the-play-command", "limits", "limits-1"})

    def test_targets(self):
        for path, text, expected in [
            ("docs/a/b.md", "[x](../c.md#d) [y](#e)", [(1, "docs/c.md", "d"), (1, "docs/a/b.md", "e")]),
            ("a.md", "[x](https://example.com/a.md) `f[0](b)`", []),
            ("a.c", '\n"see docs/a/b.md"', [(2, "docs/a/b.md", "")]),
            ("a.c", "Spec: containerd, docs/hosts.md", []),
        ]:
            with self.subTest(text):
                self.assertEqual(links.targets_in(path, text), expected)

    def test_missing_page_and_heading(self):
        page = str(pathlib.Path(__file__).with_name("README.md"))
        self.assertIsNone(links.problem_with(page, "linters"))
        self.assertIn("no heading", links.problem_with(page, "absent"))
        self.assertIn("does not exist", links.problem_with(page + "x", ""))


class Names(unittest.TestCase):
    TABLE = "`oarsman.dev/node`\n`node.oarsman.dev/runtime-HANDLER`, such as `node.oarsman.dev/runtime-crun`"
    SOURCE = '"tolerate oarsman.dev/node."\n"node.oarsman.dev/runtime-"\nnode.oarsman.dev/runtime-wasm: "true"'

    def test_placeholder_covers_the_prefix_and_each_name(self):
        self.assertEqual(names.findings_in(self.TABLE, {"a.c": self.SOURCE}), [])

    def test_name_that_the_table_lacks(self):
        for name in ["oarsman.dev/node-pool", "wasm.oarsman.dev/node", "node.oarsman.dev/runtime"]:
            with self.subTest(name):
                self.assertEqual(names.findings_in(self.TABLE, {"a.c": self.SOURCE, "b.c": f'\n"{name}"'}),
                                 [f"b.c:2: add {name} to {names.TABLE}"])

    def test_name_that_the_product_lacks(self):
        self.assertEqual(names.findings_in(self.TABLE + "\n`oarsman.dev/old`", {"a.c": self.SOURCE}),
                         [f"{names.TABLE}:3: the product does not use oarsman.dev/old"])


class Groups(unittest.TestCase):
    def setUp(self):
        self.files = {
            "agent/CMakeLists.txt": "foreach(group pod node)\nendforeach()\n",
            "agent/pod/CMakeLists.txt": "add_library(agent_pod_headers INTERFACE)\n",
            "agent/node/node_status/CMakeLists.txt": "oarsman_component(agent_node LINK base agent_pod_headers)\n",
            "agent/node/eviction/CMakeLists.txt": "oarsman_component(agent_eviction LINK_PRIVATE agent_node)\n",
        }

    def test_links_to_the_same_and_to_earlier_groups(self):
        self.assertEqual(groups.findings_in(self.files), [])

    def test_link_to_a_later_group(self):
        path = "agent/pod/io/CMakeLists.txt"
        message = "io may not link agent_node, because the group node comes after pod in agent/CMakeLists.txt"
        for command in ["oarsman_component(io SOURCES a.c # (a comment)\n  LINK_PRIVATE base agent_node)",
                        "oarsman_program(io LINK agent_node)", "target_link_libraries(io PRIVATE agent_node)"]:
            with self.subTest(command):
                self.assertEqual(groups.findings_in({**self.files, path: f"# A comment.\n{command}\n"}),
                                 [f"{path}:2: {message}"])

    def test_link_in_a_comment(self):
        commented = {"agent/pod/io/CMakeLists.txt": "oarsman_component(io LINK base # not agent_node\n)\n"}
        self.assertEqual(groups.findings_in({**self.files, **commented}), [])

    def test_group_that_the_list_lacks(self):
        self.assertEqual(groups.findings_in({**self.files, "agent/extra/CMakeLists.txt": ""}),
                         ["agent/CMakeLists.txt:1: the list of groups lacks extra"])

    def test_names_of_prefixes_and_targets(self):
        build_file = "oarsman_component(rt_cri SOURCES a.c)"
        self.assertEqual(groups.name_findings("runtimes/cri/include/cri/a.h", build_file), [])
        self.assertEqual(groups.name_findings("runtimes/cri/include/client/a.h", build_file),
                         ["runtimes/cri/include/client/a.h:1: expected it in runtimes/cri/include/cri/"])
        self.assertEqual(groups.name_findings("agent/server/cri/include/cri/a.h", build_file),
                         ["agent/server/cri/CMakeLists.txt:1: expected the target agent_cri"])

    def test_missing_list(self):
        self.assertEqual(groups.findings_in({**self.files, "agent/CMakeLists.txt": "add_subdirectory(pod)\n"}),
                         ["agent/CMakeLists.txt:1: expected the order of the groups, as foreach(group ...)"])


class Subsystems(unittest.TestCase):
    def test_a_directory_without_a_subsystem_and_a_pattern_without_files(self):
        paths = ["agent/pod/a.c", "agent/pod/io/b.c", "agent/new/c.c", "agent/new/d.c"]
        self.assertEqual(subsystems.findings_in(paths[:2], ["agent/pod/*"]), [])
        self.assertEqual(subsystems.findings_in(paths, ["agent/pod/*", "agent/old/*"]),
                         [f"{subsystems.TABLE}: no subsystem has the files of agent/new",
                          f"{subsystems.TABLE}: agent/old/* matches no file"])


if __name__ == "__main__":
    unittest.main()
