#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A Localhost seccomp profile applies to the first process and to exec, or the container does not start."""

import json
import subprocess

from play_case import PlayCase, container, main, pod

SECURITY = {"allowPrivilegeEscalation": False, "seccompProfile": {"type": "Localhost", "localhostProfile": "p.json"}}


class Localhost(PlayCase):
    def play_with(self, action, names, script):
        profile = {"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": names, "action": action}]}
        (self.dir / "root/seccomp").mkdir(parents=True, exist_ok=True)
        (self.dir / "root/seccomp/p.json").write_text(json.dumps(profile))
        return self.play(pod("p", container(script, securityContext=SECURITY)), flags=(f"--root-dir={self.dir}/root",))

    def test_play_reads_the_profile_from_the_root_directory_and_writes_nothing_there(self):
        self.play_with("SCMP_ACT_ERRNO", ["mkdir", "mkdirat", "close_range"], "mkdir /first; sleep 600")
        self.wait_for(lambda: "'/first': Operation not permitted" in self.output(), "the denial")
        done = subprocess.run(self.cli("exec", "p", "--", "mkdir", "/exec"), check=False, capture_output=True)
        self.assertIn(b"'/exec': Operation not permitted", done.stderr)
        self.assertEqual([path.name for path in (self.dir / "root").iterdir()], ["seccomp"])

    def test_a_profile_that_kills_at_execve_ends_the_container(self):
        self.assertEqual(self.play_with("SCMP_ACT_KILL", ["execve"], "true").wait_exit(), 159)

    def test_a_profile_that_forbids_the_launchers_last_calls_is_named_as_the_cause(self):
        for action, name in (("ERRNO", "read"), ("ERRNO", "write"), ("KILL", "read")):
            with self.subTest(action=action, name=name):
                play = self.play_with(f"SCMP_ACT_{action}", [name], "true")
                self.wait_for(lambda: "Failed" in self.output(), "the event")
                play.stop()
                self.assertIn("seccomp profile", self.output())


if __name__ == "__main__":
    main()
