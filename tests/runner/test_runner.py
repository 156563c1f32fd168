# SPDX-License-Identifier: Apache-2.0
"""Runs the test runner on small projects of shell commands. Usage: test_runner.py BUILD. The crash tests need root."""

import dataclasses
import fnmatch
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import tomllib
import unittest
from unittest import mock

import changes
import crashes
import execute
import lineage
import main
import plan
import results

BUILD = pathlib.Path(sys.argv.pop(1))
PLAN = """
[step.tool]
title = "the tool"
command = ["sh", "-c", "touch tool-built"]
lane = "a"
minutes = 7
built = "{build}/../tool-built"

[step.packaged]
title = "the tool that needs packages"
command = ["test", "-e", "required"]
lane = "go"
minutes = 1
requires = ["compilers"]

[step.broken]
title = "the broken tool"
command = ["false"]
lane = "b"
minutes = 1

[kind.unit]
labels = ["unit"]
tier = "quick"
needs = []
root = false
cores = 1000

[kind.long]
labels = ["long"]
tier = "release"
needs = ["tool"]
cores = 1000
root = false
"""
EXPECTED_SKIPS = """
[[skip]]
test = "listed*"
case = "gpu_*"
reason = "needs a *"
why = "Few machines have one."
"""
PAIR = '[kind.pair]\nlabels = ["pair"]\ntier = "quick"\nneeds = []\nroot = false\ncores = 0.5\n'
FAILS_ONCE = "test -e once || { touch once; exit 1; }"
CRASH = "(ulimit -c 0; ./oarsman-probe -c 'kill -SEGV $$'); "


def wait_for(name):
    return f"until test -e {name}; do sleep 0.1; done"


def write_program(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


def real_plan():
    return plan.Plan(tomllib.loads((main.HERE / "plan.toml").read_text()))


class Runner(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.work = self.root / "build"
        self.work.mkdir()
        (self.root / "plan.toml").write_text(PLAN)
        (self.root / "tests").mkdir()
        (self.root / "tests/expected-skips.toml").write_text(EXPECTED_SKIPS)
        (self.root / "tool-built").touch()
        shutil.copy("/bin/sh", self.work / "oarsman-probe")

    def register(self, name, label, script, properties=""):
        with (self.work / "CTestTestfile.cmake").open("a") as file:
            file.write(
                f"add_test({name} sh -c [=[{script}]=])\n"
                f'set_tests_properties({name} PROPERTIES LABELS "{label}" SKIP_RETURN_CODE 77 {properties})\n'
            )

    def start(self, *words, ci="false"):
        return subprocess.Popen(
            [sys.executable, main.__file__, "--root", self.root, "--plan", self.root / "plan.toml", *words],
            env=os.environ | {"CI": ci},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def expect(self, code, words, *texts, **options):
        process = self.start(*words.split(), **options)
        output = process.communicate()[0]
        self.assertEqual(process.returncode, code, output)
        for text in texts:
            self.assertIn(text, output)

    def test_a_failure_is_not_retried(self):
        self.register("steady", "long", FAILS_ONCE + "; echo why")
        self.register("good", "long", "true")
        self.expect(1, "long", "failed: steady (exit code 1)", "1 passed, 1 failed, 0 skipped")

    def test_the_first_complaint_of_a_failure_is_repeated_at_the_end(self):
        self.register("noisy", "long", "echo the seed is 7; seq 50; echo BROKEN: the cause; seq 400; exit 1")
        self.expect(1, "long", "from the output of noisy:", "    the seed is 7\n    43\n",
                    "    50\n    BROKEN: the cause\n    1\n")

    def test_a_test_that_dies_has_failed(self):
        self.register("dies", "long", "ulimit -c 0; kill -ABRT $$")
        self.expect(1, "long", "failed: dies (died by SIGABRT)")

    def test_a_crash_fails_a_test_that_does_not_notice(self):
        self.register("blind", "long", CRASH + "true")
        self.register("traps", "long;crashes=oarsman-probe SIGSEGV", CRASH + "true")
        self.expect(1, "long", "failed: blind (crashed while it ran", "1 passed, 1 failed")

    def register_beside_crash(self, crash, label="pair"):
        """The tests "guilty" and "bystander" both run from before the crash until after it."""
        with (self.root / "plan.toml").open("a") as file:
            file.write(PAIR)
        self.register("guilty", "pair", f"{wait_for('ready')}; {crash}; {wait_for('crashed')}", "TIMEOUT 60")
        self.register("bystander", label, f"touch ready; {wait_for('crashed')}", "TIMEOUT 60")

    def test_a_crash_fails_only_its_own_test(self):
        write_program(self.work / "daemon", f"{wait_for('orphaned')}; {CRASH} touch crashed")
        self.register_beside_crash("setsid -f ./daemon; touch orphaned")
        self.expect(1, "pair", "failed: guilty (crashed while it ran: oarsman-probe SIGSEGV)", "1 passed, 1 failed")

    def test_a_test_that_expects_a_crash_does_not_hide_that_of_another(self):
        self.register_beside_crash(CRASH + "touch crashed", "pair;crashes=oarsman-probe SIGSEGV")
        self.expect(1, "pair", "failed: guilty (crashed while it ran", "1 passed, 1 failed")

    def test_a_crash_outside_the_run_fails_no_test(self):
        self.register_beside_crash("true")
        with subprocess.Popen(["timeout", "60", "sh", "-c", f"{wait_for('ready')}; {CRASH} touch crashed"],
                              cwd=self.work, stderr=subprocess.DEVNULL):
            self.expect(0, "pair", "2 passed")

    def test_a_crash_of_what_an_earlier_test_has_left_is_not_lost(self):
        write_program(self.work / "daemon", f"touch detached; {wait_for('next')}; {CRASH} touch crashed")
        self.register("earlier", "unit", f"setsid -f timeout 60 ./daemon; {wait_for('detached')}")
        self.register("later", "long", f"touch next; {wait_for('crashed')}", "TIMEOUT 60")
        self.expect(1, "unit long", "failed: later (crashed while it ran", "1 passed, 1 failed")

    def test_without_the_forks_a_crash_fails_all_running_tests(self):
        self.register_beside_crash(CRASH + "touch crashed")
        tests = main.registered_tests(plan.Plan(tomllib.loads(PLAN + PAIR)), self.work)
        found = {}
        with mock.patch.object(crashes, "ForkEvents", side_effect=OSError):
            monitor = crashes.Monitor()
        self.addCleanup(monitor.socket.close)
        execute.Executor(self.work, monitor, self.work, fill=False).run(
            tests, lambda test, attempt: found.update({test.name: "oarsman-probe SIGSEGV" in attempt.crashes}))
        self.assertEqual(found, {"guilty": True, "bystander": True})

    def test_the_lineage_follows_threads_and_reused_numbers(self):
        known = lineage.Lineage(runner=10)
        for parent, thread, process in ((10, 11, 11), (11, 12, 12), (1, 13, 12), (12, 14, 14), (7, 14, 14)):
            known.add_fork(parent, thread, process)
        self.assertEqual(known.ancestors, {11: 11, 12: 11, 13: 11})

    def test_a_skip_fails_only_in_ci(self):
        self.register("skips", "unit", "echo needs a GPU; exit 77")
        self.expect(0, "", "needs a GPU", "0 passed, 0 failed, 1 skipped")
        self.expect(1, "", "CI must run every test", ci="true")

    def test_a_test_can_clean_up_after_its_timeout(self):
        self.register("hangs", "unit", "trap 'touch cleaned; exit 0' TERM; sleep 1000 & wait", "TIMEOUT 2")
        self.expect(1, "", "failed: hangs (timed out after 2 s)")
        self.assertTrue((self.work / "cleaned").exists())

    def test_the_children_of_a_test_can_clean_up_too(self):
        child = "trap 'sleep 1; touch cleaned; exit' TERM; sleep 1000 & wait"
        self.register("wrapper", "unit", f"({child}) & wait", "TIMEOUT 2")
        self.expect(1, "", "failed: wrapper (timed out after 2 s)")
        self.assertTrue((self.work / "cleaned").exists())

    def test_the_processes_that_a_test_leaves_are_ended(self):
        child = "trap 'touch cleaned; exit' TERM; touch ready; sleep 30 & wait"
        self.register("leaves", "unit", f"({child}) & until test -e ready; do sleep 0.1; done")
        self.expect(0, "", "1 passed")
        self.assertTrue((self.work / "cleaned").exists())

    def test_running_tests_are_ended_when_the_runner_fails(self):
        with (self.root / "plan.toml").open("a") as file:
            file.write(PAIR)
        self.register("short", "pair", "until test -e ready && test -e closed; do sleep 0.1; done")
        self.register("slow", "pair", "trap 'touch cleaned; exit' TERM; touch ready; sleep 30 & wait")
        process = self.start("pair")
        process.stdout.readline()
        while not (self.work / "ready").exists():
            self.assertIsNone(process.poll())
            time.sleep(0.05)
        process.stdout.close()
        (self.work / "closed").touch()
        self.assertNotEqual(process.wait(), 0)
        self.assertTrue((self.work / "cleaned").exists())

    def test_a_failure_in_the_output_counts_although_the_exit_code_is_0(self):
        self.register("teardown", "unit", "echo '[  FAILED  ] GROUP TEARDOWN'")
        self.register("subshell", "unit", "echo 'BROKEN: a fact' | cat")
        self.register("quotes", "unit", "echo 'it printed BROKEN: a fact'")
        self.expect(1, "", 'teardown (exit code 0 after "[  FAILED  ] GROUP TEARDOWN")', "1 passed, 2 failed")

    def test_skipped_cases_are_named(self):
        self.register("cmocka", "unit", "echo '[  SKIPPED ] a_case'")
        self.register("python", "unit", "echo 'OK (skipped=2)'")
        self.register("whole", "unit", "echo OK")
        self.expect(0, "", "passed: cmocka, python (without some of its cases)")

    def test_ci_accepts_only_the_expected_skips(self):
        line = "SKIP: gpu_case: needs a GPU: any"
        cmocka = "[ RUN      ] {0}\n{1}\n[  SKIPPED ] {0}\n[  SKIPPED ] 1 test(s), listed below:\n[  SKIPPED ] {0}"
        accepted = {
            "listed": line,
            "listed_cmocka": cmocka.format("other_name", line),
            "listed_python": f"OK (skipped=1)\n{line}",
            "quoting": f"it printed {line}",
        }
        rejected = {
            "other_test": line,
            "listed_other_case": "SKIP: cpu_case: needs a GPU",
            "listed_other_reason": f"{line}\nSKIP: gpu_case: it is slow",
            "listed_no_reason": "SKIP: gpu_case",
            "listed_bare_cmocka": cmocka.format("gpu_case", line) + "\n" + cmocka.format("gpu_bare", ""),
            "listed_bare_python": f"OK (skipped=2)\n{line}",
        }
        for name, output in (accepted | rejected).items():
            (self.work / f"{name}.output").write_text(output + "\n")
            self.register(name, "unit", f"cat {name}.output")
        self.expect(0, "", f"    skip: {line[6:]}\n", "UNEXPECTED skip: gpu_bare: (no reason", "10 passed")
        self.expect(0, " ".join(accepted), "4 passed", ci="true")
        self.expect(1, " ".join(rejected), 'the skip "gpu_case: it is slow"', "0 passed, 6 failed", ci="true")

    def test_a_malformed_list_of_expected_skips_is_an_error(self):
        self.register("small", "unit", "true")
        for text, message in ((EXPECTED_SKIPS.replace("why", "#"), "is malformed"), ("[[skip", "cannot read")):
            (self.root / "tests/expected-skips.toml").write_text(text)
            self.expect(1, "", message)

    def test_only_what_the_selected_tests_need_is_built(self):
        (self.root / "tool-built").unlink()
        self.register("small", "unit", "test ! -e ../tool-built")
        self.register("large", "long", "test -e ../tool-built")
        self.register("unbuilt", "long;needs=broken", "true")
        self.expect(0, "", "1 passed")
        self.expect(
            1, "long", "7 min  the tool", "did not run: unbuilt (the build of broken failed)", "1 passed, 1 failed"
        )

    def test_only_what_the_selected_tests_require_is_installed(self):
        write_program(self.root / "dev", 'echo "$@" >>required')
        self.register("small", "unit", "true")
        self.register("emulated", "long;needs=packaged;requires=emulators", "true")
        self.expect(0, "small", "1 passed")
        self.expect(0, "--list emulated", "emulated")
        self.expect(0, "--help", "usage:")
        self.assertFalse((self.root / "required").exists())
        self.expect(0, "emulated", "1 passed")
        self.expect(0, "emulated --build-only")
        self.assertEqual((self.root / "required").read_text(), "require compilers emulators go\n" * 2)
        write_program(self.root / "dev", "exit 1")
        self.expect(1, "emulated", '"./dev require compilers emulators go" failed')

    def test_only_the_build_directories_of_the_selected_tests_are_configured(self):
        other = self.root / "build-other"
        with (self.root / "plan.toml").open("a") as file:
            file.write('[kind.other]\nlabels = ["unit"]\nbuild = "-other"\ntier = "ci"\nneeds = []\n')
            file.write('[step.configure]\ntitle = ""\nlane = "a"\nminutes = 1\nconfigures = "-other"\n')
            file.write('command = ["mkdir", "build-other"]\n')
        self.register("small", "unit", "true")
        self.expect(0, "small", "1 passed")
        self.expect(0, "unit", "1 passed")
        self.assertFalse(other.exists())
        for word in ("quick", "sm*"):
            self.expect(0, word, "1 passed")
            shutil.rmtree(other)

    def register_scripts(self, headers):
        """Registers scripts with these headers as tests/cluster/behaviour does, and returns the tests by name."""
        directory = self.root / "behaviour"
        directory.mkdir(exist_ok=True)
        for name, header in headers.items():
            write_program(directory / name, header)
        (self.work / "CTestTestfile.cmake").write_text(
            f"set(behaviour_directory {directory})\nset(behaviour_agent agent)\n"
            f"include({main.ROOT}/tests/cluster/behaviour/register.cmake)\n"
        )
        return {test.name: test for test in main.registered_tests(real_plan(), self.work, [""])}

    def test_a_behaviour_test_is_one_file(self):
        tests = self.register_scripts({
            "plain": "",
            "lib-shared.sh": "",
            "own": '# test: VARIANT only\noarsman_only_test "a reason"',
            "full": '# test: TIER ci NEEDS nri k3s TIMEOUT 9 CORES 2 LOCK compiler SERIAL CRASHES "a SIGABRT"\n'
            "# test: VARIANT short ARGUMENTS 1 2 ENVIRONMENT PODS=3\n# oracle: NEEDS runc",
        })
        names = ["cluster_plain", "cluster_own_only", "cluster_full", "cluster_full_short"]
        self.assertCountEqual(tests, [*names, "oracle_plain", "oracle_full"])
        plain, full, short = tests["cluster_plain"], tests["cluster_full"], tests["cluster_full_short"]
        self.assertEqual((plain.tier, plain.needs, plain.timeout_s), ("quick", plain.kind.needs, 400))
        self.assertEqual((full.tier, set(full.needs[-2:]), full.timeout_s, full.cores), ("ci", {"nri", "k3s"}, 9, 2))
        self.assertEqual((full.locks, full.serial, full.crashes), ({"compiler"}, True, ["a SIGABRT"]))
        self.assertEqual((short.tier, short.serial, short.command[1:]), ("quick", False, ["1", "2"]))
        self.assertEqual(short.environment, {"OARSMAN": "agent", "PODS": "3"})
        oracle = tests["oracle_full"]
        self.assertLessEqual({"nri", "k3s", "runc"}, set(oracle.needs))
        self.assertEqual((oracle.tier, oracle.serial), ("weekly", True))

    def test_a_mistake_in_the_header_of_a_behaviour_test_is_an_error(self):
        for header, message in (
            ("TIER nightly", 'cluster_wrong names the unknown tier "nightly"'),
            ("NEEDS magic", 'cluster_wrong names the unknown step "magic"'),
            ("CORES many", "not a number"),
            ("TIER ci TIMOUT 9", "ctest cannot list the tests"),
            ("TIER", "ctest cannot list the tests"),
        ):
            with self.subTest(header), self.assertRaisesRegex(plan.PlanError, message):
                self.register_scripts({"wrong": f"# test: {header}"})

    def test_build_only_runs_no_test(self):
        self.register("marks", "long", "touch ran")
        self.register("unbuilt", "unit;needs=broken", "true")
        (self.root / "tool-built").unlink()
        self.expect(0, "--build-only marks", "the tool")
        self.assertTrue((self.root / "tool-built").exists())
        self.assertFalse((self.work / "ran").exists())
        self.expect(1, "--build-only unbuilt", "FAILED to build the broken tool")

    def test_a_release_run_mixes_the_kinds(self):
        self.register("light-a", "unit;cores=0.5", "touch a; until test -e b; do sleep 0.1; done", "TIMEOUT 15")
        self.register("light-b", "long;cores=0.5", "touch b; until test -e a; do sleep 0.1; done", "TIMEOUT 15")
        self.expect(0, "quick release", "2 passed")

    def test_a_kind_can_run_with_another(self):
        with (self.root / "plan.toml").open("a") as file:
            file.write('[kind.few]\nlabels = ["few"]\ntier = "quick"\nneeds = []\nruns_with = "unit"\n')
        for kind in ("unit", "long", "few"):
            self.register(f"a-{kind}", kind, "true")
        self.expect(0, "unit long few", "tests: unit, few (2)", "tests: long (1)", "3 passed")

    def test_another_test_starts_only_if_the_machine_is_idle(self):
        self.register("waits", "long", "until test -e started; do sleep 0.1; done", "TIMEOUT 3")
        self.register("starts", "long", "touch started")
        tests = main.registered_tests(plan.Plan(tomllib.loads(PLAN)), self.work)
        tests = [dataclasses.replace(test, cores=len(os.sched_getaffinity(0))) for test in tests]
        timed_out = {}
        for idle_seconds, is_busy in ((lambda: 0, True), (time.monotonic, False)):
            with mock.patch.multiple(execute, IDLE_S=0.1, idle_seconds=idle_seconds):
                execute.Executor(self.work, None, self.work, fill=True).run(
                    tests, lambda test, attempt: timed_out.update({test.name: attempt.timed_out}))
            self.assertEqual(timed_out, {"waits": is_busy, "starts": False})
            (self.work / "started").unlink()
            tests[0] = dataclasses.replace(tests[0], timeout_s=60)

    def commit_all(self):
        (self.root / ".gitignore").write_text("/build/\n")
        git = "git -c user.name=test -c user.email=test@localhost"
        subprocess.run(f"git init -q && git add -A && {git} commit -qm test", shell=True, cwd=self.root, check=True)

    def test_since_leaves_out_the_tests_that_are_not_affected(self):
        (self.root / "tests/runner").mkdir()
        (self.root / "tests/runner/affected.toml").write_text(
            'always = []\nscope = []\n[subsystem]\n'
            'a = { files = ["a*"], tests = ["a"] }\nb = { files = ["b*"], tests = ["b"] }\n')
        (self.work / "build.ninja").touch()
        (self.root / "a.c").write_text("int a;\n")
        self.register("a", "unit", "true")
        self.register("b", "unit", "false")
        self.commit_all()
        self.expect(0, "--since HEAD", "affected tests: 0 of 2")
        (self.root / "a-untracked.c").touch()
        self.expect(0, "--since HEAD", "1 passed, 0 failed")
        self.expect(1, "--since no-commit", "the changes are unknown", "1 passed, 1 failed")
        (self.root / "a-untracked.c").unlink()
        (self.root / "a.c").rename(self.root / "b.c")
        self.commit_all()
        self.expect(1, "--since HEAD^", "1 passed, 1 failed")

    def test_a_weekly_test_joins_the_release_tier_if_it_has_changed(self):
        with (self.root / "plan.toml").open("a") as file:
            file.write('[kind.rare]\nlabels = ["rare"]\ntier = "weekly"\nneeds = []\nrelease_if_changed = ["go.mod"]\n')
        self.register("usual", "long", "true")
        for name in "ab":
            self.register(name, "rare", "true", f"REQUIRED_FILES {self.root}/{name}")
        self.expect(0, "release", "3 passed")  # Without the history, nothing is known.
        (self.root / "tests/upgrade").mkdir()
        (self.root / "tests/upgrade/releases").write_text("# The releases.\nfadef628\nHEAD feature\n")
        self.commit_all()
        for path, expected in (("product.c", "1 passed"), ("a", "2 passed"), ("go.mod", "3 passed")):
            (self.root / path).touch()
            self.expect(0, "release", expected)
        self.expect(0, "weekly", "2 passed")

    def test_the_elapsed_time_counts_no_overlap_and_no_pause(self):
        spans = [results.Result(results.PASSED, "", *span) for span in ((10, 110), (2, 105), (10, 115), (5, 900))]
        self.assertEqual(results.elapsed(spans), 20)

    def test_no_test_or_word_is_ignored(self):
        self.register("small", "unit", "true")
        self.expect(1, "smal", '"smal" is no tier')
        self.register("small", "unit", "false")
        self.expect(1, "", "2 tests have the name small")
        self.register("lost", "other", "true")
        self.expect(1, "", "the test lost has no label that the test plan knows")

    def test_an_interrupted_run_names_the_tests_without_a_result(self):
        self.register("first", "long", "true")
        self.register("second", "long", "touch waiting; sleep 1000")
        process = self.start("release")
        while not (self.work / "waiting").exists():
            self.assertIsNone(process.poll())
            time.sleep(0.05)
        process.send_signal(signal.SIGINT)
        self.assertIn("did not run: second", process.communicate()[0])
        self.assertEqual(process.returncode, 130)


class RealPlan(unittest.TestCase):
    """Checks the project's own plan and ./dev. The package manager is a fake one that has nothing installed."""

    @classmethod
    def setUpClass(cls):
        cls.plan = real_plan()
        cls.tests = main.registered_tests(cls.plan, BUILD)

    def setUp(self):
        self.bin = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("bash", "dirname", "readlink", "nproc", "grep", "id", "env"):
            (self.bin / name).symlink_to(shutil.which(name))
        write_program(self.bin / "dpkg-query", "exit 1")
        write_program(self.bin / "apt-get", f'echo "$@" >>{self.bin}/installed')
        (self.bin / "installed").touch()

    def require(self, names):
        return subprocess.run(
            [main.ROOT / "dev", "require", *names],
            env={"PATH": str(self.bin), "HOME": str(self.bin)},
            capture_output=True,
            text=True,
            check=False,
        )

    def requirements(self, word):
        return set(self.plan.requirements_for(plan.select(self.tests, [word])))

    def packages(self, word):
        (self.bin / "installed").write_text("")
        done = self.require(self.requirements(word) - {"go", "rust"})
        self.assertEqual(done.returncode, 0, done.stderr)
        return set((self.bin / "installed").read_text().split())

    def test_every_pattern_for_affected_tests_matches_one(self):
        unused = main.read_scopes(main.ROOT).unused_words(self.tests)
        if not (BUILD / "bin/oarsman-wasm").exists():
            unused = [pattern for pattern in unused if "wasm" not in pattern]
        self.assertEqual(unused, [])

    def test_the_build_graph_names_the_sources_of_a_tool_but_not_those_of_the_agent(self):
        inputs = {test.name: changes.inputs_of(test, main.ROOT, BUILD)
                  for test in plan.select(self.tests, ["cluster_prober", "golden"])}
        self.assertTrue(inputs["cluster_prober"].depend_on("agent/prober/check_http.c"))
        self.assertFalse(inputs["cluster_prober"].depend_on("agent/storage/csi/plan.c"))
        self.assertEqual(inputs["golden"].compiled, set())
        self.assertTrue(inputs["golden"].depend_on("tests/golden/run"))

    def test_every_expected_skip_is_for_a_test_that_exists(self):
        names = [test.name for test in self.tests]
        patterns = {entry.test for entry in main.read_expected_skips(main.ROOT)}
        self.assertEqual({pattern for pattern in patterns if not fnmatch.filter(names, pattern)}, set())

    def test_a_unit_test_needs_only_its_own_program(self):
        self.assertEqual(self.requirements("test_buf") | self.requirements("unit") | self.requirements("sim"), set())
        for word, target in (("test_buf", "test_buf"), ("test_lint", "tests/unit/all"), ("unit", "tests/unit/all")):
            steps = self.plan.steps_for(plan.select(self.tests, [word]))
            self.assertEqual([step.command for step in steps], [["./dev", "build", "--sanitize", target]])

    def test_each_tier_gets_its_packages(self):
        self.assertEqual(self.requirements("quick"), {"go", "nftables", "node"})
        self.assertLessEqual({"go", "rust"}, self.requirements("ci"))
        node = {"conmon", "crun", "runc", "nftables", "docker-registry", "busybox-static"}
        slower = node | {"wasi-libc", "podman", "npm", "mmdebstrap", "patchelf"}
        heavy = {"mariadb-server-core", "qemu-system-x86", "qemu-system-arm", "rpm", "bash-static"}
        for tier, expected in (("quick", node), ("ci", slower), ("release", slower | heavy)):
            self.assertEqual(self.packages(tier) & (slower | heavy), expected, tier)

    def test_every_test_that_needs_root_gets_the_packages_of_a_node(self):
        self.assertEqual([test.name for test in self.tests if test.kind.root and "node" not in test.requires], [])

    def test_an_unknown_requirement_is_an_error(self):
        done = self.require(["magic"])
        self.assertEqual((done.returncode, done.stderr), (1, 'dev: unknown requirement "magic"\n'))

    def test_without_apt_the_packages_are_only_named(self):
        (self.bin / "dpkg-query").unlink()
        (self.bin / "apt-get").unlink()
        done = self.require(["node"])
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("these Debian packages: conmon", done.stderr)


if __name__ == "__main__":
    if os.geteuid() != 0:
        print("SKIP: test_runner.py: needs root")
        sys.exit(77)
    unittest.main()
