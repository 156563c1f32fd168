# SPDX-License-Identifier: Apache-2.0
"""Pods that were written for runwasi's shims."""

from harness import TestCase, artifact, file_image, guest, scratch

GUESTS = ["core", "component", "attack"]


class Runwasi(TestCase):
    def test_the_entry_point_is_searched_in_the_path_of_the_image_or_the_container(self):
        image = file_image({"one/main": guest("hello"), "app/two/main": guest("exit")}, Entrypoint=["main", "7"],
                           WorkingDir="/app", Env=["PATH=/bin:/one"])
        self.assertEqual(self.start(image, spec={"runtimeClassName": "oarsman-wasm"}).wait_exit(), 0)
        self.assertIn("exited with 7", self.start(image, env={"PATH": "two"}).wait_failure())

    def test_absolute_paths_do_not_lead_into_the_working_directory(self):
        image = file_image({"app/m.wasm": guest("cwd"), "app/config": b"inner\n"}, Entrypoint=["./m.wasm"])
        pod = self.start(image, workingDir="/app", args=["/config"], secrets={"/config": "outer\n"})
        self.assertEqual((pod.wait_exit(), pod.logs()), (0, ["outer"]))
        self.assertIn("SettingIgnored", pod.events())
        pod = self.start(image, workingDir="/app", args=["config"],
                         annotations={"wasm.oarsman.dev/paths-from": "working-directory"})
        self.assertEqual((pod.wait_exit(), pod.logs()), (0, ["inner"]))
        self.assertNotIn("SettingIgnored", pod.events())

    def test_a_working_directory_in_a_volume_receives_relative_paths(self):
        volume = scratch()
        pod = self.start(artifact(guest("obey")), workingDir="/data", args=["write(lit:x)to(file:out)"],
                         mounts={"/data": volume}, secrets={"/config": ""})
        self.assertEqual((pod.wait_exit(), (volume / "out").read_text()), (0, "x"))

    def test_a_handler_listens_at_the_address_in_the_variable(self):
        pod = self.serve(artifact(guest("http")), port=3000, ports=[{"containerPort": 9090}],
                         env={"WASMTIME_HTTP_PROXY_SOCKET_ADDR": "0.0.0.0:3000"})
        self.assertEqual(pod.text("/"), "hello\n")

    def test_each_request_has_its_own_id(self):
        pod = self.serve(artifact(guest("http")))
        self.assertEqual([pod.text("/env?REQUEST_ID").strip() for _ in range(2)], ["0", "1"])

    def test_a_long_compilation_is_reported_and_a_large_module_gets_more_time(self):
        custom_section = b"\0\x80\x80\x80\x04" + bytes(8 << 20)
        pod = self.start(artifact(guest("attack-slow") + custom_section), node={"wasm": {"compileTimeout": "4s"}})
        events = pod.wait_failure()
        self.assertIn("Compiling: Container c: Compiling WebAssembly module 1 of 1, with a time limit of 8 s", events)
        self.assertIn("compiling took longer than 8 s", events)
