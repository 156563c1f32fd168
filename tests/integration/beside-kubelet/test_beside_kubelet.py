# SPDX-License-Identifier: Apache-2.0
"""oarsman refuses the node of a kubelet or its containers. Usage: test_beside_kubelet.py OARSMAN [CLASS[.test]]"""

import fcntl
import os
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from testkit.system import require_root, unittest_main

OARSMAN = str(Path(sys.argv.pop(1)).resolve())
UID = "0a1b2c3d-0000-4000-8000-000000000001"
ISOLATED = ["--pid", "--fork", "--kill-child", "--mount-proc"]
KUBELET = """
import os, select, sys
print(flush=True)
while not select.select([0], [], [], 0.1)[0]:
    os.listdir("root/pods"), os.listdir("logs")
"""


class BesideKubelet(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "root/pods", "root/pod-resources", "logs", "own/root/pods", "own/logs":
            (self.dir / name).mkdir(parents=True)

    def start_kubelet(self, *flags):
        (self.dir / "kubelet").symlink_to(Path(sys.executable).resolve())
        kubelet = self.enterContext(subprocess.Popen([self.dir / "kubelet", "-c", KUBELET, *flags], cwd=self.dir,
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        kubelet.stdout.readline()
        return kubelet

    def listen(self):
        listener = self.enterContext(socket.socket(socket.AF_UNIX))
        listener.bind(str(self.dir / "root/pod-resources/kubelet.sock"))
        listener.listen()
        return listener

    def run_oarsman(self, shared, namespaces, *command):
        """The kubelet's directory `shared` is bind-mounted over oarsman's own. Nothing may change in either."""
        before = sorted(self.dir.rglob("*"))
        own = self.dir / "own"
        result = subprocess.run(
            ["unshare", "--mount", "--net", *namespaces, "sh", "-ec", 'mount --bind "$0" "own/$0"; exec "$@"', shared,
             OARSMAN, *command, f"--root-dir={own}/root", f"--pod-logs-dir={own}/logs", f"--state-dir={own}/state",
             f"--run-dir={own}/run"], cwd=self.dir, capture_output=True, text=True, timeout=60, check=False)
        self.assertNotEqual(result.returncode, 0)
        self.assertEqual(sorted(self.dir.rglob("*")), before)
        return result.stderr

    def assert_refuses(self, shared, namespaces=()):
        flag = "--pod-logs-dir" if shared == "logs" else "--root-dir"
        output = self.run_oarsman(shared, namespaces, "agent", "--node-ip=192.0.2.1")
        self.assertRegex(output, f"{flag} .*a running kubelet")

    def assert_accepts(self, shared, namespaces=()):
        """The agent then ends at its next check."""
        self.assertIn("--kubeconfig", self.run_oarsman(shared, namespaces, "agent", "--node-ip=192.0.2.1"))

    def test_a_socket_counts_while_it_has_a_listener(self):
        listener = self.listen()
        self.assert_refuses("root")
        self.assert_refuses("root", ISOLATED)
        listener.close()
        (self.dir / f"root/pods/{UID}/plugins").mkdir(parents=True)
        self.assert_accepts("root")
        self.assert_accepts("root", ISOLATED)

    def test_the_socket_of_another_agent_does_not_count(self):
        self.listen()
        lock = os.open(self.dir / "root/pod-resources", os.O_RDONLY)
        self.addCleanup(os.close, lock)
        fcntl.flock(lock, fcntl.LOCK_SH)
        self.assert_accepts("root", ISOLATED)

    def test_a_visible_kubelet_names_its_directories(self):
        (self.dir / "config").write_text(f"podLogsDir: {self.dir}/elsewhere\n")
        (self.dir / "conf.d").mkdir()
        (self.dir / "conf.d/10.conf").write_text(f"podLogsDir: {self.dir}/logs\n")
        kubelet = self.start_kubelet("--root-dir", f"{self.dir}/root", "--config=config", "--config-dir", "conf.d")
        for shared in "root", "root/pods", "logs":
            self.assert_refuses(shared)
        kubelet.communicate()
        self.assert_accepts("logs")

    def test_an_invisible_kubelet_lists_its_directories(self):
        (self.dir / "config").write_text(f"podLogsDir: {self.dir}/logs\n")
        self.start_kubelet("--root-dir=root", "--config=config")
        (self.dir / f"root/pods/{UID}/plugins").mkdir(parents=True)
        (self.dir / f"logs/default_web_{UID}/c").mkdir(parents=True)
        with (self.dir / f"logs/default_web_{UID}/c/0.log").open("w"):
            self.assert_refuses("logs", ISOLATED)
        self.assert_refuses("root/pods", ISOLATED)

    def start_container(self, cgroup):
        """Starts a process in that cgroup. Its parent has the name of containerd's shim."""
        hierarchy = Path("/sys/fs/cgroup/pids" if Path("/sys/fs/cgroup/pids").is_dir() else "/sys/fs/cgroup")
        path = hierarchy
        for name in f"oarsman-beside-{os.getpid()}/{cgroup}".split("/"):
            path /= name
            if not path.exists():
                path.mkdir()
                self.addCleanup(path.rmdir)
        shim = self.dir / "containerd-shim-runc-v2"
        if not shim.exists():
            shim.symlink_to("/bin/sh")
        script = 'sh -c \'echo $$ >"$0/cgroup.procs"; echo; exec cat\' "$0"; exit'
        container = self.enterContext(subprocess.Popen([shim, "-c", script, path], stdin=subprocess.PIPE,
                                                       stdout=subprocess.PIPE))
        container.stdout.readline()
        return container

    def test_the_containers_of_a_stopped_kubelet_count(self):
        (self.dir / f"root/pods/{UID}/plugins").mkdir(parents=True)
        (self.dir / f"logs/default_web_{UID}/c").mkdir(parents=True)
        self.start_container("docker/0123")
        self.start_container(f"docker/4567/kubepods/pod{UID[:-1]}2/89ab")
        self.assert_accepts("root")
        container = self.start_container(f"kubepods/burstable/pod{UID}/cdef")
        for shared in "root", "logs":
            self.assertRegex(self.run_oarsman(shared, (), "agent", "--node-ip=192.0.2.1"),
                             f"former node agent still run .*{UID}.*k3s-killall.sh")
        container.communicate()
        self.assert_accepts("root")

    def run_in_private_var(self, script):
        dirs = "/var/lib/oarsman/places /var/lib/kubelet/device-plugins"
        script = f"mount -t tmpfs none /var/lib; mkdir -p {dirs}; {script}"
        return subprocess.run(["unshare", "--mount", "--net", "sh", "-ec", script, OARSMAN], cwd=self.dir, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=60, check=False).stderr

    def test_an_embedded_kubelet_counts_if_its_pods_log_here(self):
        self.listen()
        agent = """mount --bind root/pod-resources /var/lib/kubelet/device-plugins
            exec "$0" agent --node-ip=192.0.2.1 --root-dir="$PWD/own/root" \
                --pod-logs-dir="$PWD/logs" --run-dir="$PWD/run"
            """
        (self.dir / f"logs/default_web_{UID}/c").mkdir(parents=True)
        with (self.dir / f"logs/default_web_{UID}/c/0.log").open("w"):
            self.assertRegex(self.run_in_private_var(agent), f"--pod-logs-dir .*a running kubelet .pid {os.getpid()}")
        self.assertIn("--kubeconfig", self.run_in_private_var(agent))

    def test_play_and_reset_may_share_the_log_directory(self):
        (self.dir / "config").write_text(f"podLogsDir: {self.dir}/logs\n")
        (self.dir / "pod.yaml").write_text("{apiVersion: v1, kind: Pod, metadata: {name: p}, "
                                           "spec: {containers: [{name: c, image: none, imagePullPolicy: Never}]}}")
        self.start_kubelet("--root-dir=root", "--config=config")
        # The run directory cannot be created, which ends play at its next step.
        play = 'exec "$0" play --pod-logs-dir="$PWD/logs" --run-dir="$PWD/config/run" pod.yaml'
        self.assertIn("config/run", self.run_in_private_var(play))
        for root, message in ("root", "--root-dir .*a running kubelet"), ("own/root", "use --yes"):
            self.assertRegex(self.run_in_private_var(f"""
                printf '%s\\n' 'agent 1' --run-dir="$PWD/own" --root-dir="$PWD/{root}" --pod-logs-dir="$PWD/logs" \\
                    >/var/lib/oarsman/places/stopped
                exec "$0" reset --config "$PWD/none"
                """.lstrip()), message)


if __name__ == "__main__":
    require_root()
    unittest_main()
