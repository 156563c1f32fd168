#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Pods that follow advisories of other runtimes gain nothing, and leak nothing in the agent. See tests/security."""

import os
import pathlib
import stat
import subprocess

from play_case import PlayCase, container, main, pod


def files_open_to_others(directory):
    """Returns the files that a user who is neither their owner nor in their group can read."""
    found = []
    for path in directory.iterdir():
        mode = path.lstat().st_mode
        if stat.S_ISDIR(mode) and mode & stat.S_IXOTH:
            found += files_open_to_others(path)
        elif stat.S_ISREG(mode) and mode & stat.S_IROTH:
            found.append(path)
    return found


class Advisories(PlayCase):
    def root(self):
        return pathlib.Path(f"/proc/{self.started()['pid']}/root")

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.latest.pid}/fd"))

    def test_home_adds_no_line_to_passwd(self):
        home = {"name": "HOME", "value": "/\nintruder:x:0:0::/:/bin/sh"}
        self.play(pod("p", container("sleep 600", env=[home], securityContext={"runAsUser": 7})))
        passwd = (self.root() / "etc/passwd").read_text()
        self.assertIn("root:", passwd)
        self.assertNotIn("intruder", passwd)

    def test_a_pod_in_a_user_namespace_has_its_memory_limit(self):
        script = "cd /sys/fs/cgroup; cat memory.max memory/memory.limit_in_bytes /proc/self/uid_map; echo done"
        self.play(pod("p", container(script, resources={"limits": {"memory": "64Mi"}}), hostUsers=False))
        self.latest.wait_exit()
        self.assertRegex(self.output(), r"\b67108864\b")
        self.assertRegex(self.output(), r" 0 +[1-9]\d* +65536\b")

    def test_other_users_of_the_node_read_no_image_file_volume_or_variable(self):
        script = "echo confidential | tee /volume/file /file; touch /written; sleep 600"
        fields = {"env": [{"name": "A", "value": "confidential"}],
                  "volumeMounts": [{"name": "volume", "mountPath": "/volume"}]}
        self.play(pod("p", container(script, **fields), volumes=[{"name": "volume", "emptyDir": {}}]))
        self.wait_for((self.root() / "written").exists, "the files")
        readable = [path for path in files_open_to_others(self.dir) if path.is_relative_to(self.dir / "state")
                    or path.is_relative_to(self.dir / "run")]
        exposed = [path for path in readable if path.name == "busybox" or b"confidential" in path.read_bytes()]
        self.assertEqual(exposed, [])

    def test_killed_attach_clients_leave_no_descriptor(self):
        self.play(pod("p", container("cat", stdin=True)))
        self.started()

        def attach_and_die():
            command = self.cli("attach", "-i", "p")
            with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
                os.write(client.stdin.fileno(), b"echo\n")
                self.assertEqual(client.stdout.readline(), b"echo\n")
                client.kill()

        attach_and_die()
        before = self.descriptors()
        for _ in range(10):
            attach_and_die()
        self.wait_for(lambda: self.descriptors() <= before, "the release of the descriptors")

    def test_probes_that_leave_children_hold_no_descriptor_after_their_container(self):
        probe = {"exec": {"command": ["sh", "-c", "echo >>/probes; sleep 600 &"]}, "periodSeconds": 1}
        script = "until [ -e /end ]; do sleep 0.2; done"
        self.play(pod("p", container(script, readinessProbe=probe), container("sleep 600", "keeper")))
        root = self.root()
        self.started("keeper")
        self.wait_for((root / "probes").exists, "the first probe")
        before = self.descriptors()
        self.wait_for(lambda: len((root / "probes").read_text()) >= 4, "four probes")
        (root / "end").touch()
        self.wait_for(lambda: self.descriptors() < before, "the release of the descriptors")


if __name__ == "__main__":
    main()
