#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Pods run on a node without conmon, crun and runc. The error of a pod that needs them names them."""

import os
import pathlib
import shutil
import subprocess
import unittest

from play_case import HAS_WASM, SLEEPING_MODULE, PlayCase, container, main, pod

SEARCH_PATH = f"{os.environ['PATH']}:/usr/local/sbin:/usr/sbin:/usr/libexec/podman:/usr/lib/cri-o-runc/sbin"


def runtime_class(handler):
    return {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": handler}, "handler": handler}


class MissingPrograms(PlayCase):
    def setUp(self):
        """Covers each program with a file that is not executable, in the test's own mount namespace."""
        for name in ("conmon", "crun", "runc"):
            while path := shutil.which(name, path=SEARCH_PATH):
                subprocess.run(["mount", "--bind", "/etc/passwd", path], check=True)

    def test_an_ordinary_pod_needs_none(self):
        self.play(pod("p", container("sleep 600")))
        self.assertEqual(self.started()["method"], "launcher")
        self.assertEqual(subprocess.check_output(self.cli("exec", "p", "--", "echo", "hello"), text=True), "hello\n")
        self.assertNotIn("not installed", self.output())

    @unittest.skipUnless(HAS_WASM, "this build has no oarsman-wasm")
    def test_a_wasm_pod_with_a_sidecar_needs_none(self):
        (self.dir / "sleep.wat").write_text(SLEEPING_MODULE)
        guest = {"name": "guest", "image": f"file:{self.dir}/sleep.wat"}
        mixed = pod("p", guest, container("sleep 600"), runtimeClassName="wasm")
        self.play(runtime_class("wasm"), mixed, flags=("--wasm-text-format", "--wasm-local-modules"))
        self.assertEqual([self.started(name)["method"] for name in ("guest", "c")], ["wasm", "launcher"])

    def test_the_missing_programs_are_named(self):
        play = self.play(runtime_class("crun"), pod("p", container("true"), runtimeClassName="crun"))
        self.assertEqual(play.wait_exit(), 125)
        self.assertIn("install the package crun (or runc); conmon is not installed", self.output())

    def test_writable_cgroups_need_none_but_need_cgroup_v2(self):
        nested = pod("p", container("mkdir /sys/fs/cgroup/child"), runtimeClassName="nested")
        play = self.play(runtime_class("nested"), nested, flags=("--writable-cgroup-handlers=nested",))
        is_v2 = pathlib.Path("/sys/fs/cgroup/cgroup.controllers").exists()
        self.assertEqual(play.wait_exit(), 0 if is_v2 else 125)
        self.assertEqual('handler "nested" has writable cgroups, which need cgroup v2' in self.output(), not is_v2)


if __name__ == "__main__":
    main()
