# SPDX-License-Identifier: Apache-2.0
"""A test case that runs pods with "oarsman play". The program is the first argument of the test."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from typing import Any

OARSMAN = pathlib.Path(sys.argv.pop(1)).resolve()
IMAGES = pathlib.Path(__file__).resolve().parents[2] / "support/images"
TIMEOUT_S = 60
SLEEPING_MODULE = """(module
  (import "wasi_snapshot_preview1" "poll_oneoff" (func $poll (param i32 i32 i32 i32) (result i32)))
  (memory (export "memory") 1)
  (func (export "_start") (i32.store (i32.const 16) (i32.const 1)) (i64.store (i32.const 24) (i64.const 600000000000))
    (drop (call $poll (i32.const 0) (i32.const 64) (i32.const 1) (i32.const 128)))))"""
HAS_WASM = OARSMAN.with_name("oarsman-wasm").exists()
Object = dict[str, Any]


def container(script: str, name: str = "c", **fields: Any) -> Object:
    return {"name": name, "image": "busybox:1", "command": ["sh", "-c", script], **fields}


def pod(name: str, *containers: Object, annotations: dict[str, str] | None = None, **spec: Any) -> Object:
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "annotations": annotations or {}},
        "spec": {"restartPolicy": "Never", "terminationGracePeriodSeconds": 0, "containers": containers, **spec},
    }


class PlayCase(unittest.TestCase):
    flags: tuple[str, ...] = ()
    dir: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.dir = pathlib.Path(tempfile.mkdtemp(prefix="oarsman-pods-", dir="/var/tmp"))
        cls.addClassCleanup(shutil.rmtree, cls.dir)
        subprocess.run([IMAGES, "--layout", cls.dir / "images", "busybox"], check=True, capture_output=True)
        load = [str(OARSMAN), "image", "load", f"--state-dir={cls.dir}/state", f"{cls.dir}/images"]
        subprocess.run(load, check=True, capture_output=True)

    def play(self, *objects: Object, flags: tuple[str, ...] = ()) -> subprocess.Popen[bytes]:
        (self.dir / "pods.json").write_text("\n---\n".join(map(json.dumps, objects)))
        dirs = [f"--state-dir={self.dir}/state", f"--run-dir={self.dir}/run", f"--cgroup-root=/{self.dir.name}"]
        with open(self.dir / "output", "wb") as output:
            command = [str(OARSMAN), "play", *dirs, *self.flags, *flags, f"{self.dir}/pods.json"]
            play = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        self.addCleanup(self.stop, play)
        return play

    @staticmethod
    def stop(play: subprocess.Popen[bytes]) -> None:
        play.send_signal(signal.SIGINT)
        play.wait(TIMEOUT_S)

    def output(self) -> str:
        return (self.dir / "output").read_text(errors="replace")

    def wait_for(self, condition: Callable[[], object], what: str) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while not condition():
            if time.monotonic() > deadline:
                self.fail(f"timed out waiting for {what}; play printed:\n{self.output()[-3000:]}")
            time.sleep(0.1)

    def records(self, kind: str = "containers") -> list[Object]:
        """Returns the runtime's records of "containers" or "sandboxes"."""
        return [json.loads(path.read_text()) for path in self.dir.glob(f"run/{kind}/*/record.json")]

    def started(self, name: str = "c") -> Object:
        """Waits until the container of that name has started, and returns its record."""

        def find() -> list[Object]:
            return [record for record in self.records() if record["name"] == name and record.get("startedWallNs")]

        self.wait_for(find, f"the start of container {name}")
        return find()[0]

    def cli(self, verb: str, *args: str) -> list[str]:
        return [str(OARSMAN), verb, f"--run-dir={self.dir}/run", *args]


def main() -> None:
    if os.geteuid() != 0:
        print("skipped: needs root")
        sys.exit(77)
    if os.environ.get("PLAY_CASE_INSIDE") != "1":
        os.environ["PLAY_CASE_INSIDE"] = "1"
        test = [sys.executable, "-B", sys.argv[0], str(OARSMAN), *sys.argv[1:]]
        os.execvp("unshare", ["unshare", "--net", "--mount", *test])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    unittest.main(verbosity=2)
