# SPDX-License-Identifier: Apache-2.0
"""Each form of image runs as a pod, with the pod's environment, volumes and network."""

from harness import TestCase, artifact, file_image, guest, scratch, spin_image

GUESTS = ["component", "spin/greet"]
MANIFEST = """
spin_manifest_version = 2
application.name = "greet"
trigger.http = [{ route = "/greet/...", component = "greet" }]
component.greet = { source = "greet.wasm", environment = { GREETING = "from the manifest" } }
"""


class Pods(TestCase):
    def test_each_replica_of_an_application_serves_its_routes(self):
        pod = self.serve(spin_image(MANIFEST), replicas=2)
        for replica in range(2):
            self.assertEqual(pod.text(f"/greet/{replica}", replica=replica), "from the manifest")
            pod.wait_log(f"/greet/{replica}")
        self.assertEqual(pod.request("/other").status, 404)

    def test_a_handler_in_an_ordinary_image_gets_the_environment(self):
        image = file_image({"app.wasm": guest("greet")}, Entrypoint=["/app.wasm"])
        pod = self.serve(image, env={"GREETING": "from the pod"}, securityContext={"runAsUser": 1000})
        self.assertEqual(pod.text("/"), "from the pod")
        self.assertEqual(len(pod.pids()), 1)

    def test_a_command_reaches_a_host_alias_and_writes_to_a_volume(self):
        peer, volume = self.peer(), scratch()
        pod = self.start(artifact(guest("fetch")), args=[f"{peer.url}/in", "/data/status"], mounts={"/data": volume})
        self.assertEqual(pod.wait_exit(), 0, pod.output())
        self.assertEqual(peer.paths(), ["/in"])
        self.assertIn("200", (volume / "status").read_text())

    def test_an_event_names_a_missing_entry_point(self):
        pod = self.start(file_image({"app.wasm": guest("greet")}, Entrypoint=["/other.wasm"]))
        self.assertIn("/other.wasm", pod.wait_failure())
