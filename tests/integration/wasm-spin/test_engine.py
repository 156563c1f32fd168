# SPDX-License-Identifier: Apache-2.0
"""The engine collects cycles, and names the imports that it does not implement."""

import resource
from concurrent.futures import ThreadPoolExecutor

from harness import TestCase, artifact, file_image, guest
from harness.services import application

GUESTS = ["component", "spin/services", "spin/services-async"]

CYCLES = b"""(module (type $pair (struct (field (mut (ref null $pair))) (field i64)))
  (func (export "_start") (local $count i32) (local $first (ref null $pair))
    (loop $again
      (local.set $first (struct.new_default $pair))
      (struct.set $pair 0 (local.get $first) (struct.new $pair (local.get $first) (i64.const 0)))
      (local.set $count (i32.add (local.get $count) (i32.const 1)))
      (br_if $again (i32.ne (local.get $count) (i32.const 1000000))))))"""

# This handler has a memory and an object. It sleeps for a second, and sends no response.
SLEEPER = b"""(component
  (import "wasi:http/types@0.2.0" (instance $http
    (export "incoming-request" (type (sub resource))) (export "response-outparam" (type (sub resource)))))
  (alias export $http "incoming-request" (type $request))
  (alias export $http "response-outparam" (type $response))
  (import "wasi:io/poll@0.2.0" (instance $poll
    (export "pollable" (type $p (sub resource))) (export "[method]pollable.block" (func (param "self" (borrow $p))))))
  (alias export $poll "pollable" (type $pollable))
  (import "wasi:clocks/monotonic-clock@0.2.0" (instance $clock
    (export "pollable" (type $p (eq $pollable)))
    (export "subscribe-duration" (func (param "when" u64) (result (own $p))))))
  (core func $block (canon lower (func $poll "[method]pollable.block")))
  (core func $after (canon lower (func $clock "subscribe-duration")))
  (core module $m
    (type $box (struct (field i32)))
    (import "" "block" (func $block (param i32)))
    (import "" "after" (func $after (param i64) (result i32)))
    (memory 1)
    (global $kept (mut (ref null $box)) (ref.null $box))
    (func (export "handle") (param i32 i32)
      (global.set $kept (struct.new_default $box))
      (call $block (call $after (i64.const 1000000000)))))
  (core instance $i (instantiate $m (with "" (instance (export "block" (func $block)) (export "after" (func $after))))))
  (func $handle (param "request" (own $request)) (param "response-out" (own $response))
    (canon lift (core func $i "handle")))
  (instance $o (export "handle" (func $handle)))
  (export "wasi:http/incoming-handler@0.2.0" (instance $o)))"""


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

    def test_the_heaps_of_the_collector_fit_into_a_small_address_space(self):
        limits = resource.getrlimit(resource.RLIMIT_AS)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_AS, limits)
        resource.setrlimit(resource.RLIMIT_AS, (128 << 30, limits[1]))
        pod = self.serve(file_image({"main.wat": SLEEPER}, Entrypoint=["/main.wat"]), port=8080)
        pod.wait_log("concurrent requests instead of 128")
        with ThreadPoolExecutor(40) as pool:
            list(pool.map(pod.request, ["/"] * 40))
        pod.wait_for(lambda: sum("sent no response" in line for line in pod.logs()) == 40, "all requests to end")
        self.assertEqual([line for line in pod.logs()[1:] if "sent no response" not in line], [])

    def test_an_event_names_the_imports_that_trap(self):
        names = ["wasmcloud:messaging/consumer@0.2.0", "wasi:tls/types@0.2.0-draft", "wasi:keyvalue/store@0.9.0"]
        pod = self.start(command_that_imports(*names))
        self.assertEqual(pod.wait_exit(), 0)
        self.assertIn(f"UnsupportedImport: Container c: The component imports {', '.join(names)}, which", pod.events())
        pod = self.start(artifact(guest("keep")))
        pod.wait_for(lambda: "imports fermyon:spin/gpu@2.0.0, which" in pod.events(), "the event")

    def test_implemented_imports_cause_no_event(self):
        self.assertNotIn("UnsupportedImport", self.serve(application()).events())
