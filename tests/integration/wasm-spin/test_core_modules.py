# SPDX-License-Identifier: Apache-2.0
"""Core modules run in Spin applications, because the compiler turns them into components."""

import os

from harness import TestCase, scratch, spin_image

GUESTS = ["spin/greet", "spin/go-sdk", "spin/bindgen08", "spin/preview1"]
HTTP = 'http = [{ route = "/...", component = "app" }]'
COMMAND = 'command = [{ component = "app" }]'


def application(name: str, trigger: str = HTTP, settings: str = "") -> str:
    return spin_image(f"""
        spin_manifest_version = 2
        application.name = "core"
        trigger.{trigger}
        [component.app]
        source = "{name}.core.wasm"
        variables.colour = "green"
        environment = {{ GREETING = "hello", FILE = "/page.txt", DIRECTORY = "/data" }}
        {settings}
        """, {"page.txt": "a page"})


class WithWorld(TestCase):
    def test_the_current_encoding(self):
        self.assertEqual(self.serve(application("greet")).text("/"), "hello")

    def test_the_encoding_of_rust_sdk_1(self):
        self.assertEqual(self.serve(application("bindgen08")).text("/colour"), "green")


class OldAbi(TestCase):
    def test_a_handler_gets_bodies_files_and_the_environment(self):
        pod = self.serve(application("go-sdk", settings='files = ["page.txt"]'))
        for body in b"", os.urandom(3 << 20):
            response = pod.request("/echo", "POST", body)
            self.assertEqual((response.status, response.headers["x-guest"]), (200, "go-sdk"), pod.output())
            self.assertEqual(response.body, body)
        self.assertEqual(pod.text("/file"), "a page")
        pod.wait_log("handling /file")
        self.assertNotIn("main has green", pod.logs())

    def test_a_handler_calls_the_host(self):
        peer, other = self.peer(lambda _: (200, b"from the peer")), self.peer()
        pod = self.serve(application("go-sdk", settings=f"""
            key_value_stores = ["default"]
            sqlite_databases = ["default"]
            allowed_outbound_hosts = ["{peer.url}"]"""))
        self.assertEqual(pod.text("/variable"), "green")
        self.assertEqual([pod.text("/swap", "POST", value) for value in "ab"], ["", "a"])
        self.assertEqual(pod.text("/query", "POST", "SELECT 'n=' || ?"), f"n={1 << 40}")
        self.assertEqual(pod.text("/fetch", "POST", peer.url), "from the peer")
        self.assertEqual(pod.text("/fetch", "POST", other.url), "denied")

    def test_a_command_calls_the_host(self):
        pod = self.start(application("go-sdk", COMMAND))
        self.assertEqual((pod.wait_exit(), pod.logs()), (0, ["main has green"]), pod.output())


class Commands(TestCase):
    def test_a_command_owns_all_memory_that_it_can_see(self):
        volume = scratch()
        pod = self.start(application("preview1", COMMAND), command=["-a", "-bc"], mounts={"/data": volume},
                         annotations={"wasm.oarsman.dev/component-volumes": "app=/data"})
        self.assertEqual(pod.wait_exit(), 0, pod.output())
        self.assertCountEqual(pod.logs(), ["argument a", "argument bc", "entry .", "entry ..", "entry moved",
                                           "entry soft", "finished"])
        self.assertEqual((volume / "soft").read_text(), "abcdef")

    def test_a_command_is_no_http_handler(self):
        self.assertIn("or the wagi executor: it exports", self.start(application("preview1")).wait_failure())
