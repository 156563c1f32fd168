# SPDX-License-Identifier: Apache-2.0
"""Checks which tests CI selects for a change, and from which commit it starts."""

import os
import pathlib
import subprocess
import sys
import tempfile
import tomllib
import unittest

import affected
import passes
import plan

SCOPES = """
always = ["settings"]
scope = [
  { files = ["*.md"], tests = [] },
  { files = ["scripts/*"], tests = ["*"], scripts = true },
]
[subsystem]
network = { files = ["network/*"], tests = ["net_*"] }
storage = { files = ["agent/storage/*"], tests = ["disk"] }
core = { files = ["agent/pod/*"], tests = ["*", "pods"] }
"""
KIND = plan.Kind("cluster", ["cluster"], "ci", [])
INPUTS = {
    "settings": affected.Inputs(),
    "net_a": affected.Inputs(named=frozenset({"scripts/net"})),
    "net_b": affected.Inputs(named=frozenset({"scripts/net"})),
    "disk": affected.Inputs(),
    "pods": affected.Inputs(),
    "new": affected.Inputs(),
    "compiled": affected.Inputs(compiled=frozenset({"agent/storage/csi/plan.c"})),
}
ALL = set(INPUTS) - {"settings"}


def create_test(name, command):
    return plan.Test(name, KIND, "ci", [], [], 1, [], command, "/", {}, 60, None, False, frozenset(), command)


def selection(*changed, unbuilt=None):
    commands = {name: ["script"] for name in INPUTS} | {"compiled": ["/build/tests/compiled"]}
    tests = [create_test(name, [] if name == unbuilt else command) for name, command in commands.items()]
    names = affected.Scopes(tomllib.loads(SCOPES)).affected(changed, tests, INPUTS)
    names.remove("settings")  # It must be in every selection.
    return names


class Selection(unittest.TestCase):
    def test_a_change_without_tests_selects_none(self):
        self.assertEqual(selection(), set())
        self.assertEqual(selection("agent/pod/README.md"), set())

    def test_an_unknown_file_and_the_core_select_all_tests(self):
        self.assertEqual(selection("README.md", "cmake/link"), ALL)
        self.assertEqual(selection("agent/pod/worker.c"), ALL)

    def test_a_subsystem_selects_its_tests_and_those_of_no_subsystem(self):
        self.assertEqual(selection("network/plan.c"), {"net_a", "net_b", "new"})
        self.assertEqual(selection("network/plan.c", "agent/storage/mount.c"), {"net_a", "net_b", "disk", "new"})

    def test_a_compiled_test_follows_its_sources_and_their_headers(self):
        for name in ("csi/plan.c", "csi/private.h", "csi/include/csi/public.h", "include/all.h", "csi/CMakeLists.txt"):
            self.assertIn("compiled", selection(f"agent/storage/{name}"), name)
        for name in ("csi/other.c", "builtin/private.h", "csi-other/include/csi/public.h"):
            self.assertNotIn("compiled", selection(f"agent/storage/{name}"), name)

    def test_a_test_whose_program_is_unknown_is_selected(self):
        self.assertEqual(selection("README.md", unbuilt="compiled"), {"compiled"})

    def test_a_script_selects_its_own_tests_and_a_library_selects_all(self):
        self.assertEqual(selection("scripts/net"), {"net_a", "net_b"})
        self.assertEqual(selection("scripts/lib.sh"), ALL)

    def test_a_malformed_table_is_an_error(self):
        with self.assertRaisesRegex(plan.PlanError, "malformed"):
            affected.Scopes(tomllib.loads(SCOPES.replace("scripts = true", "script = true")))


class Base(unittest.TestCase):
    def test_it_is_the_latest_ancestor_whose_complete_run_is_recent(self):
        now = 10 * passes.CHAIN_S
        known = {"other-branch": now, "future": now + 1, "expired": now - passes.CHAIN_S, "good": now - 9, "old": now}
        self.assertEqual(passes.choose_base(["head", "future", "expired", "good", "old"], known, now), "good")
        self.assertIsNone(passes.choose_base(["head", "expired"], known, now))


class Records(unittest.TestCase):
    def setUp(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root, self.cache = directory / "checkout", directory / "cache"
        self.root.mkdir()
        self.output("git", "init", "-q")
        self.first = self.commit()

    def output(self, *command, **variables):
        environment = os.environ | {"OARSMAN_CACHE": str(self.cache)} | variables
        return subprocess.check_output(command, cwd=self.root, env=environment, text=True).strip()

    def commit(self):
        self.output("git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--allow-empty", "-qm.")
        return self.output("git", "rev-parse", "HEAD")

    def passes(self, *words, **variables):
        return self.output(sys.executable, "-B", passes.__file__, *words, **variables)

    def test_a_chain_keeps_the_time_of_its_complete_run(self):
        self.passes("record", self.first, "")
        second = self.commit()
        self.assertEqual(self.passes("base"), self.first)
        self.passes("record", second, self.first)
        self.assertEqual(self.passes("base"), second)
        self.assertEqual(len({path.read_text() for path in self.cache.glob("*/*/*")}), 1)
        self.assertEqual(self.passes("base", OARSMAN_BACKEND="another"), "")
        self.passes("forget")
        self.assertEqual(self.passes("base"), "")

    def test_only_a_pass_of_the_whole_commit_is_recorded(self):
        second = self.commit()
        self.passes("record", self.first, "")  # The checkout has moved during the run.
        self.passes("record", second, self.first)  # The caller has named a base that has not passed.
        (self.root / "uncommitted").touch()
        self.assertEqual(self.passes("head"), "")
        self.passes("record", second, "")
        self.assertEqual(self.passes("base"), "")


if __name__ == "__main__":
    unittest.main()
