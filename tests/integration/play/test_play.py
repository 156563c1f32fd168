#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_play.py OARSMAN

Well-known charts, played for real: all of charts/ at once, until every pod is ready; each of missing/ ends by itself, and
names what it lacks. And the demo. Needs root. Runs in a network namespace of its own.
"""

import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from testkit.play import TIMEOUT_S, Play, play_directory, run_tests, write_manifests

HERE = pathlib.Path(__file__).resolve().parent
OARSMAN = sys.argv.pop(1)
GRACE_S = 0.5  # Programs that ignore SIGTERM are killed after this time.


def is_up(pod):
    status = pod.get("status", {})  # none before the first look at it
    conditions = {c["type"]: c["status"] for c in status.get("conditions", [])}
    return status.get("phase") == "Succeeded" or conditions.get("Ready") == "True"


class Charts(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(play_directory(OARSMAN, "busybox", "web"))

    def play(self, files, **options):
        play = Play(OARSMAN, self.dir, files, **options)
        self.addCleanup(play.stop, GRACE_S)
        return play

    def pods(self):
        done = subprocess.run(["curl", "-s", "--unix-socket", f"{self.dir}/run/oarsman.sock", "http://node/pods"],
                              capture_output=True, timeout=TIMEOUT_S)
        return json.loads(done.stdout)["items"] if done.returncode == 0 else []

    def test_every_chart_starts(self):
        play = self.play(HERE / "charts")
        pods = play.wait_for(lambda: (pods := self.pods()) and all(map(is_up, pods)) and pods, "all pods to be ready")
        listed = subprocess.run([OARSMAN, "ps", f"--run-dir={self.dir}/run"], capture_output=True, text=True).stdout
        play.stop(GRACE_S)
        self.assertEqual(play.returncode, 128 + signal.SIGINT, play.output())
        self.assertGreaterEqual(len(pods), len(list((HERE / "charts").iterdir())))
        self.assertEqual(len(listed.splitlines()) - 1, sum(len(pod["spec"].get("initContainers", []))
                                                           + len(pod["spec"]["containers"]) for pod in pods), listed)

    def test_a_node_port_leads_to_every_pod(self):
        pods = [{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": "web"}}, "spec": {
            "terminationGracePeriodSeconds": 0,
            "containers": [{"name": "c", "image": "busybox:1", "ports": [{"containerPort": 8080}], "command": [
                "sh", "-c", "mkdir /w; hostname >/w/index.html; exec httpd -f -p 8080 -h /w"]}]}} for name in ("one", "two")]
        service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": {
            "type": "NodePort", "selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080, "nodePort": 30080}]}}
        play, seen = self.play(write_manifests(self.dir / "web.json", *pods, service)), set()

        def two_have_responded():
            curl = subprocess.run(["curl", "-s", "-m", "2", "http://127.0.0.1:30080/"], capture_output=True, text=True)
            seen.add(curl.stdout.strip())
            seen.discard("")
            return len(seen) >= 2

        play.wait_for(two_have_responded, "responses of two pods")
        self.assertEqual(seen, {"one", "two"}, play.output())

    def test_the_umask_of_the_shell_does_not_reach_containers(self):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {
            "restartPolicy": "Never", "securityContext": {"runAsUser": 1000},
            "containers": [{"name": "c", "image": "busybox:1", "command": ["cat", "/etc/passwd", "/etc/hosts"]}]}}
        play = self.play(write_manifests(self.dir / "pod.json", pod), umask=0o077)
        self.assertEqual(play.wait_exit(), 0, play.output())

    def test_a_manifest_may_come_through_a_socket(self):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {
            "restartPolicy": "Never", "containers": [{"name": "c", "image": "busybox:1", "command": ["sh", "-c", "exit 7"]}]}}
        reader, writer = socket.socketpair()
        with reader, writer:
            writer.sendall(json.dumps(pod).encode())
            writer.shutdown(socket.SHUT_WR)
            play = self.play("-", stdin=reader)
            self.assertEqual(play.wait_exit(), 7, play.output())

    def test_what_a_chart_lacks_is_named(self):
        for path in sorted((HERE / "missing").iterdir()):
            with self.subTest(path.name):
                expected = path.read_text().split("# expected: ")[1].split("\n")[0]
                play = self.play(path)
                code = play.wait_exit()
                said = play.output()
                self.assertIn(expected, said)
                self.assertEqual(code, 125, said)


class Demo(unittest.TestCase):
    def test_its_page_opens_from_a_shell_and_nothing_stays(self):
        with tempfile.TemporaryDirectory(prefix="oarsman-demo-test-", dir="/var/tmp") as folder:
            done = subprocess.run([HERE / "../../../manifests/examples/demo", pathlib.Path(OARSMAN).parent],
                                  env={**os.environ, "OARSMAN_CACHE": folder, "TMPDIR": folder}, timeout=TIMEOUT_S,
                                  stdin=subprocess.DEVNULL, capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assertIn("<h1>Hello from a pod</h1>", done.stdout)
            self.assertEqual(os.listdir(folder), ["play"])  # the cache of images
        for command in (["nft", "list", "tables"], ["ip", "-o", "link", "show", "type", "bridge"]):
            self.assertEqual(subprocess.run(command, capture_output=True, check=True).stdout, b"")


if __name__ == "__main__":
    run_tests(OARSMAN)
