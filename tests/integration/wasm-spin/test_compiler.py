# SPDX-License-Identifier: Apache-2.0
"""oarsman-wasm-compile converts TOML, and reports bad TOML and unsuitable modules in one line."""

import json
import subprocess
import tomllib

from harness import TestCase, artifact, guest
from harness.namespace import paths

GUESTS = ["attack"]
DOCUMENT = r'''
zebra = "quote \" tab \t é \U0001F980"
"a.b" = 'C:\path'
numbers = [0xff, 0o17, 0b11, +1_000, -9223372036854775808, 1_0.5e3]
[[trigger.http]]
route = { private = true }
[[trigger.http]]
[component.second]
[component.first]
text = """one \
   two"""
'''


def run(data: bytes, *options: str) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run([paths.programs / "oarsman-wasm-compile", *options], input=data, capture_output=True,
                          check=False)


class Compiler(TestCase):
    def assert_rejected(self, result: subprocess.CompletedProcess[bytes], pattern: str) -> None:
        self.assertEqual((result.returncode, result.stdout, result.stderr.count(b"\n")), (1, b"", 1), result.stderr)
        self.assertRegex(result.stderr.decode(), pattern)

    def test_toml_has_the_values_and_the_order_that_python_reads(self):
        for text in "", DOCUMENT, "\ufeff" + DOCUMENT.replace("\n", "\r\n"), "a=" + "[" * 31 + "]" * 31:
            converted = json.loads(run(text.encode(), "--toml-to-json").stdout)
            self.assertEqual(json.dumps(converted), json.dumps(tomllib.loads(text.lstrip("\ufeff"))))

    def test_values_that_json_lacks_become_strings(self):
        self.assertEqual(run(b"a = [2024-02-29, -inf, nan]", "--toml-to-json").stdout,
                         b'{"a":["2024-02-29","-inf","nan"]}')

    def test_bad_toml_is_rejected(self):
        for data, pattern in [
            (b"a = 1\r\na = 2", "^line 2, column 1: duplicate key"),
            ("\ufeff'é' = ?".encode(), "^line 1, column 7: "),
            (b"\na = '\xff'", "^line 2, column 6: invalid UTF-8"),
            (b"a = 9223372036854775808", "^line 1, column 5: not a 64-bit integer"),
            (b"a=" + b"[" * 32 + b"]" * 32, "^line 1, column 34: more than 32 levels"),
            (b"a=" + b"[" * 500000, "^line 1, column "),
            (b"a." * 400000 + b"a=1", "recursion"),
            ((b"a." * 78 + b"a={") * 78 + b"}" * 78, "more than 32 levels"),
            (b"#" * ((1 << 20) + 1), "larger than 1 MiB"),
        ]:
            with self.subTest(data[:30]):
                self.assert_rejected(run(data, "--toml-to-json"), pattern)

    def test_unsuitable_modules_are_rejected(self):
        start = '(func (export "_start"))'
        for role, fields, pattern in [
            ("spin-http", '(func (export "handle-timer"))', "needs an HTTP handler.*handle-timer"),
            ("spin-http", '(func (export "handle-redis-message"))', "type mismatch"),
            ("spin-http", '(func (export "handle-http-request"))', "type mismatch"),
            ("spin-http", '(@custom "component-type:x" "\\02")', "custom section component-type:x"),
            ("spin-wagi", '(func (export "main"))', "the wagi executor needs a command: it exports main"),
            ("spin-command", '(func (export "_start") call 7)', "unknown function 7"),
            ("spin-command", f'(import "env" "missing" (func)) {start}', "env::missing"),
            ("spin-command", f'(import "key-value" "missing" (func)) {start}', "key-value.*missing"),
            ("spin-command", f'(import "wasi_snapshot_preview1" "missing" (func)) {start}', "missing"),
            ("spin-command", f'(import "wasi_snapshot_preview1" "fd_write" (func)) {start}', "fd_write"),
        ]:
            with self.subTest(fields):
                module = f'(module {fields} (memory (export "memory") 1))'
                self.assert_rejected(run(module.encode(), "--text", "--role", role), pattern)

    def test_deleting_a_pod_ends_its_wait_for_the_compiler(self):
        pod = self.start(artifact(guest("attack-slow")))
        pod.wait_for(lambda: list(paths.state.glob("wasm/*.cwasm.tmp")), "the compiler to start")
        pod.terminate()
        pod.wait_exit()
        # The compilation has neither failed nor finished.
        self.assertNotIn("Failed", pod.events())
        self.assertEqual(list(paths.state.glob("wasm/*.cwasm")), [])
