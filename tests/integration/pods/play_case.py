# SPDX-License-Identifier: Apache-2.0
"""A test case that runs pods with "oarsman play". The program is the first argument of the test."""

import json
import pathlib
import sys
import unittest
from collections.abc import Callable
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from testkit.api import Object
from testkit.play import Play, play_directory, run_tests, write_manifests

OARSMAN = pathlib.Path(sys.argv.pop(1)).resolve()
SLEEPING_MODULE = """(module
  (import "wasi_snapshot_preview1" "poll_oneoff" (func $poll (param i32 i32 i32 i32) (result i32)))
  (memory (export "memory") 1)
  (func (export "_start") (i32.store (i32.const 16) (i32.const 1)) (i64.store (i32.const 24) (i64.const 600000000000))
    (drop (call $poll (i32.const 0) (i32.const 64) (i32.const 1) (i32.const 128)))))"""
HAS_WASM = OARSMAN.with_name("oarsman-wasm").exists()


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
        cls.dir = cls.enterClassContext(play_directory(OARSMAN, "busybox"))

    def play(self, *objects: Object, flags: tuple[str, ...] = ()) -> Play:
        manifests = write_manifests(self.dir / "pods.json", *objects)
        self.latest = Play(OARSMAN, self.dir, f"--cgroup-root=/{self.dir.name}", *self.flags, *flags, manifests)
        self.addCleanup(self.latest.stop)
        return self.latest

    def output(self) -> str:
        return self.latest.output()

    def wait_for(self, condition: Callable[[], object], what: str) -> None:
        self.latest.wait_for(condition, what)

    def records(self, kind: str = "containers") -> list[Object]:
        """Returns the runtime's records of "containers" or "sandboxes"."""
        return [json.loads(path.read_text()) for path in self.dir.glob(f"run/{kind}/*/record.json")]

    def started(self, name: str = "c") -> Object:
        """Waits until the container of that name has started, and returns its record."""

        def find() -> list[Object]:
            return [record for record in self.records() if record["name"] == name and record.get("startedWallNs")]

        return self.latest.wait_for(find, f"the start of container {name}")[0]

    def cli(self, verb: str, *args: str) -> list[str]:
        return [str(OARSMAN), verb, f"--run-dir={self.dir}/run", *args]


def main() -> None:
    run_tests(OARSMAN)
