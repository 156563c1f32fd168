#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Programs of the node that run in a pod's PID namespace expose no writable file and no keyring of the node."""

import os
import pathlib
import shutil
import signal
import stat
import subprocess
import unittest

from play_case import HAS_WASM, OARSMAN, SLEEPING_MODULE, PlayCase, container, main, pod


def session_keyrings():
    return {line.split()[0] for line in pathlib.Path("/proc/keys").read_text().splitlines() if " _ses:" in line}


def writable_files(pid):
    """Lists the targets of the links in /proc/PID that are on a writable mount of the node."""
    proc = pathlib.Path(f"/proc/{pid}")
    own_mounts = {line.split()[0] for line in (proc / "mountinfo").read_text().splitlines()}
    pod_inodes = {path.stat().st_ino for path in proc.glob("root/dev/termination-log")}
    found = []
    for link in [proc / "exe", proc / "root", proc / "cwd", *proc.glob("fd/*"), *proc.glob("map_files/*")]:
        target = os.readlink(link)
        if not target.startswith("/") or stat.S_ISFIFO(link.stat().st_mode) or target.startswith("/memfd:"):
            continue
        fd = os.open(link, os.O_PATH)
        mount = pathlib.Path(f"/proc/self/fdinfo/{fd}").read_text().split("mnt_id:")[1].split()[0]
        os.close(fd)
        is_pods_own = mount in own_mounts or link.stat().st_ino in pod_inodes
        if not is_pods_own and not os.statvfs(link).f_flag & os.ST_RDONLY:
            found.append(target)
    return found


class NodeFiles(PlayCase):
    def test_pause_exposes_nothing_writable(self):
        self.play(pod("p", container("sleep 600"), shareProcessNamespace=True))
        self.started()
        self.assertEqual(writable_files(self.records("sandboxes")[0]["pausePID"]), [])

    def test_crun_runs_only_from_a_read_only_mount(self):
        """Elsewhere it mounts itself on a file in /tmp, which stays if it is killed."""
        wrapper, calls = self.dir / "crun", self.dir / "calls"
        record = f'[ -w "$0" ] && echo writable >>{calls} || echo read-only >>{calls}'
        wrapper.write_text(f'#!/bin/sh\n{record}\nexec {shutil.which("crun")} "$@"\n')
        wrapper.chmod(0o755)
        self.play(pod("p", container("sleep 600")), flags=(f"--runtime={wrapper}",))
        self.started()
        self.assertEqual(set(calls.read_text().split()), {"read-only"})

    @unittest.skipUnless(HAS_WASM, "this build has no oarsman-wasm")
    def test_a_wasm_guest_exposes_nothing_writable_and_is_not_dumpable(self):
        (self.dir / "sleep.wat").write_text(SLEEPING_MODULE)
        guest = {"name": "guest", "image": f"file:{self.dir}/sleep.wat"}
        self.play(
            pod("p", container("sleep 600"), guest, shareProcessNamespace=True),
            flags=("--wasm-text-format", "--wasm-local-modules"),
        )
        self.started()
        self.assertEqual(writable_files(self.started("guest")["pid"]), [])
        script = "p=$(pidof oarsman-wasm) && echo found && readlink /proc/$p/exe"
        command = self.cli("exec", "-c", "c", "p", "--", "sh", "-c", script)
        done = subprocess.run(command, check=False, capture_output=True)
        self.assertEqual((done.stdout, done.returncode), (b"found\n", 1))

    def test_pause_creates_a_session_keyring(self):
        (self.dir / "ns").mkdir()
        before = session_keyrings()
        command = [OARSMAN.with_name("oarsman-pause"), self.dir, "-", "-", "-", "-"]
        pid = int(subprocess.run(command, capture_output=True, check=True).stdout)
        self.addCleanup(os.kill, pid, signal.SIGKILL)
        self.assertTrue(session_keyrings() - before)


if __name__ == "__main__":
    main()
