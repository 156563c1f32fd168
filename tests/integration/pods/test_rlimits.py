#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The node's default rlimits and a pod's annotation reach the first process and exec, with every handler."""

import pathlib
import re
import subprocess
import unittest

from play_case import HAS_WASM, SLEEPING_MODULE, PlayCase, container, main, pod

KEY = "ulimits.noderesource.dev/container.c"
ANNOTATION = {KEY: "- {type: RLIMIT_NOFILE, soft: 3000, hard: 4000}\n- {type: fsize, soft: 9999999, hard: unlimited}"}
DEFAULTS = ("--rlimits=nofile=2000:5000,core=0:4096",)
ANNOTATED = {"open files": ("3000", "4000"), "core file size": ("0", "4096"), "file size": ("9999999", "unlimited")}


def parse(text, names):
    return {name: re.search(rf"Max {name} +(\w+) +(\w+)", text).groups() for name in names}


class Rlimits(PlayCase):
    def limits_of(self, name, names):
        return parse(pathlib.Path(f"/proc/{self.started(name)['pid']}/limits").read_text(), names)

    def check_handler(self, *flags, in_exec=ANNOTATED, **spec):
        containers = container("sleep 600"), container("sleep 600", "other")
        self.play(pod("p", *containers, annotations=ANNOTATION, **spec), flags=DEFAULTS + flags)
        self.assertEqual(self.limits_of("c", ANNOTATED), ANNOTATED)
        self.assertEqual(self.limits_of("other", ["open files"]), {"open files": ("2000", "5000")})
        command = self.cli("exec", "-c", "c", "p", "--", "cat", "/proc/self/limits")
        self.assertEqual(parse(subprocess.check_output(command, text=True), in_exec), in_exec)

    def test_launcher(self):
        self.check_handler()

    def test_crun(self):
        self.check_handler("--runtime=crun")

    def test_runc(self):
        version = re.search(r"(\d+)\.(\d+)\.(\d+)", subprocess.check_output(["runc", "--version"], text=True))
        limits = dict(ANNOTATED)
        if tuple(map(int, version.groups())) < (1, 1, 13):
            del limits["open files"]  # Its Go runtime raises this limit of an exec, in a race with runc's own call.
        self.check_handler("--runtime=runc", in_exec=limits)

    @unittest.skipUnless(HAS_WASM, "this build has no oarsman-wasm")
    def test_wasm(self):
        (self.dir / "sleep.wat").write_text(SLEEPING_MODULE)
        guest = {"name": "c", "image": f"file:{self.dir}/sleep.wat"}
        flags = DEFAULTS + ("--wasm-text-format", "--wasm-local-modules")
        self.play(pod("p", guest, annotations=ANNOTATION), flags=flags)
        self.assertEqual(self.limits_of("c", ANNOTATED), ANNOTATED)

    def test_the_soft_limit_of_open_files_is_1024_by_default(self):
        self.play(pod("p", container("sleep 600")))
        self.assertEqual(self.limits_of("c", ["open files"])["open files"][0], "1024")

    def test_a_request_beyond_the_maximum_is_refused(self):
        self.play(pod("p", container("true"), annotations=ANNOTATION), flags=("--max-rlimits=nofile=3500",))
        message = f"annotation {KEY}: RLIMIT_NOFILE: the hard limit 4000 is above this node's maximum of 3500"
        self.wait_for(lambda: message in self.output(), "the event")
        self.assertEqual(self.records(), [])

    def test_too_few_open_files_to_find_home_are_an_error(self):
        annotations = {KEY: "- {type: nofile, soft: 5, hard: 5}"}
        play = self.play(pod("p", container("", command=["env"]), annotations=annotations))
        self.assertNotEqual(play.wait_exit(), 0)
        self.assertIn("look up HOME in /etc/passwd: Too many open files", self.output())

    def test_a_bad_setting_is_refused(self):
        play = self.play(pod("p", container("true")), flags=("--rlimits=nofile=9:8",))
        self.assertNotEqual(play.wait_exit(), 0)
        self.assertIn("--rlimits: RLIMIT_NOFILE: the soft limit 9 is above the hard limit 8", self.output())


if __name__ == "__main__":
    main()
