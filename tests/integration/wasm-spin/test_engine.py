# SPDX-License-Identifier: Apache-2.0
"""The engine collects cycles, and names the imports that it does not implement."""

import re

from harness import TestCase, artifact, file_image, guest
from harness.namespace import TESTS
from harness.services import application

GUESTS = ["component", "spin/services", "spin/services-async"]
WASM = TESTS.parent / "runtimes/lib/wasm"

CYCLES = b"""(module (type $pair (struct (field (mut (ref null $pair))) (field i64)))
  (func (export "_start") (local $count i32) (local $first (ref null $pair))
    (loop $again
      (local.set $first (struct.new_default $pair))
      (struct.set $pair 0 (local.get $first) (struct.new $pair (local.get $first) (i64.const 0)))
      (local.set $count (i32.add (local.get $count) (i32.const 1)))
      (br_if $again (i32.ne (local.get $count) (i32.const 1000000))))))"""


def command_that_imports(*interfaces):
    imports = "".join(f'(import "{name}" (instance (export "call" (func))))' for name in interfaces)
    text = f"""(component {imports}
        (core module $m (func (export "run") (result i32) (i32.const 0))) (core instance $i (instantiate $m))
        (func $run (result (result)) (canon lift (core func $i "run")))
        (instance $o (export "run" (func $run))) (export "wasi:cli/run@0.2.3" (instance $o)))"""
    return file_image({"main.wat": text.encode()}, Entrypoint=["/main.wat"])


class Engine(TestCase):
    def test_objects_that_refer_to_each_other_are_collected(self):
        image = file_image({"main.wat": CYCLES}, Entrypoint=["/main.wat"])
        self.assertEqual(self.start(image, resources={"limits": {"memory": "32Mi"}}).wait_exit(), 0)

    def test_an_event_names_the_imports_that_trap(self):
        names = ["wasmcloud:messaging/consumer@0.2.0", "wasi:tls/types@0.2.0-draft", "wasi:keyvalue/store@0.9.0"]
        pod = self.start(command_that_imports(*names))
        self.assertEqual(pod.wait_exit(), 0)
        self.assertIn(f"UnsupportedImport: Container c: The component imports {', '.join(names)}, which", pod.events())
        pod = self.start(artifact(guest("keep")))
        pod.wait_for(lambda: "imports fermyon:spin/gpu@2.0.0, which" in pod.events(), "the event")

    def test_implemented_imports_cause_no_event(self):
        self.assertNotIn("UnsupportedImport", self.serve(application()).events())

    def test_the_agent_knows_which_interfaces_the_engine_implements(self):
        name = r'"((?:fermyon|spin|wasi):[^"]+)"'
        linker = (WASM / "engine/host/src/offers.rs").read_text().partition("match name {")[2]
        table = (WASM / "scan/offered.c").read_text().partition("implemented[] = {")[2].partition("}")[0]
        elsewhere = {entry for entry in re.findall(name, table) if re.match("wasi:otel/|fermyon:spin/http$", entry)}
        self.assertEqual(set(re.findall(name, table)) - elsewhere, set(re.findall(name, linker)))
