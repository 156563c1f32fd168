#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_play.py OARSMAN

Well-known charts, played for real: all of charts/ at once, until every pod is ready; each of missing/ ends by itself, and
names what it lacks. And the demo. Needs root. Runs in a network namespace of its own.
"""

import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

HERE = pathlib.Path(__file__).resolve().parent
OARSMAN = sys.argv.pop(1)
PATIENCE_S = 60


def is_up(pod):
    status = pod.get("status", {})  # none before the first look at it
    conditions = {c["type"]: c["status"] for c in status.get("conditions", [])}
    return status.get("phase") == "Succeeded" or conditions.get("Ready") == "True"


class Charts(unittest.TestCase):
    def setUp(self):
        self.dir = tempfile.mkdtemp(prefix="oarsman-charts-", dir="/var/tmp")
        self.addCleanup(shutil.rmtree, self.dir)
        subprocess.run([HERE / "../../support/images", "--layout", f"{self.dir}/images", "busybox", "web"],
                       check=True, capture_output=True)
        subprocess.run([OARSMAN, "image", "load", f"--state-dir={self.dir}/state", f"{self.dir}/images"],
                       check=True, capture_output=True)

    def play(self, files, umask=-1, stdin=None):
        with open(f"{self.dir}/said", "w", encoding="utf-8") as said:
            play = subprocess.Popen([OARSMAN, "play", f"--state-dir={self.dir}/state", f"--run-dir={self.dir}/run", files],
                                    stdin=stdin, stdout=said, stderr=subprocess.STDOUT, umask=umask)
        self.addCleanup(self.stop, play)
        return play

    def stop(self, play):
        for _ in range(2):  # programs that mind no signal need not be waited for
            if play.poll() is None:
                play.send_signal(signal.SIGINT)
                time.sleep(0.5)
        play.wait(PATIENCE_S)

    def pods(self):
        done = subprocess.run(["curl", "-s", "--unix-socket", f"{self.dir}/run/oarsman.sock", "http://node/pods"],
                              capture_output=True, timeout=PATIENCE_S)
        return json.loads(done.stdout)["items"] if done.returncode == 0 else []

    def test_every_chart_starts(self):
        play = self.play(HERE / "charts")
        end, pods = time.monotonic() + PATIENCE_S, []
        while play.poll() is None and time.monotonic() < end and not (pods and all(map(is_up, pods))):
            time.sleep(0.2)
            pods = self.pods()
        waiting = [pod["metadata"]["name"] for pod in pods if not is_up(pod)]
        listed = subprocess.run([OARSMAN, "ps", f"--run-dir={self.dir}/run"], capture_output=True, text=True).stdout
        self.stop(play)
        self.assertEqual((waiting, play.returncode), ([], 128 + signal.SIGINT), pathlib.Path(f"{self.dir}/said").read_text())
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
        pathlib.Path(f"{self.dir}/web.json").write_text("\n---\n".join(map(json.dumps, [*pods, service])))
        play = self.play(f"{self.dir}/web.json")
        end, seen = time.monotonic() + PATIENCE_S, set()
        while play.poll() is None and time.monotonic() < end and len(seen) < 2:
            seen |= {subprocess.run(["curl", "-s", "-m", "2", "http://127.0.0.1:30080/"], capture_output=True, text=True).stdout.strip()}
            seen.discard("")
        self.assertEqual(seen, {"one", "two"}, pathlib.Path(f"{self.dir}/said").read_text())

    def test_the_umask_of_the_shell_does_not_reach_containers(self):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {
            "restartPolicy": "Never", "securityContext": {"runAsUser": 1000},
            "containers": [{"name": "c", "image": "busybox:1", "command": ["cat", "/etc/passwd", "/etc/hosts"]}]}}
        pathlib.Path(f"{self.dir}/pod.json").write_text(json.dumps(pod))
        code = self.play(f"{self.dir}/pod.json", umask=0o077).wait(PATIENCE_S)
        self.assertEqual(code, 0, pathlib.Path(f"{self.dir}/said").read_text())

    def test_a_manifest_may_come_through_a_socket(self):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {
            "restartPolicy": "Never", "containers": [{"name": "c", "image": "busybox:1", "command": ["sh", "-c", "exit 7"]}]}}
        reader, writer = socket.socketpair()
        with reader, writer:
            writer.sendall(json.dumps(pod).encode())
            writer.shutdown(socket.SHUT_WR)
            code = self.play("-", stdin=reader).wait(PATIENCE_S)
        self.assertEqual(code, 7, pathlib.Path(f"{self.dir}/said").read_text())

    def test_what_a_chart_lacks_is_named(self):
        for path in sorted((HERE / "missing").iterdir()):
            with self.subTest(path.name):
                expected = path.read_text().split("# expected: ")[1].split("\n")[0]
                play = self.play(path)
                code = play.wait(PATIENCE_S)
                said = pathlib.Path(f"{self.dir}/said").read_text()
                self.assertIn(expected, said)
                self.assertEqual(code, 125, said)


class Demo(unittest.TestCase):
    def test_its_page_opens_from_a_shell_and_nothing_stays(self):
        with tempfile.TemporaryDirectory(prefix="oarsman-demo-test-", dir="/var/tmp") as folder:
            done = subprocess.run([HERE / "../../../manifests/examples/demo", pathlib.Path(OARSMAN).parent],
                                  env={**os.environ, "OARSMAN_CACHE": folder, "TMPDIR": folder}, timeout=PATIENCE_S,
                                  stdin=subprocess.DEVNULL, capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assertIn("<h1>Hello from a pod</h1>", done.stdout)
            self.assertEqual(os.listdir(folder), ["play"])  # the cache of images
        for command in (["nft", "list", "tables"], ["ip", "-o", "link", "show", "type", "bridge"]):
            self.assertEqual(subprocess.run(command, capture_output=True, check=True).stdout, b"")


if __name__ == "__main__":
    if os.environ.get("CHARTS_INSIDE") != "1":
        os.environ["CHARTS_INSIDE"] = "1"
        os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable, sys.argv[0], OARSMAN, *sys.argv[1:]])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    unittest.main(verbosity=2)
