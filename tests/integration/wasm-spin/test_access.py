# SPDX-License-Identifier: Apache-2.0
"""The hosts, certificate authorities and directories that a Spin component can use."""

import http.client
import json
import ssl
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from harness import PEER, TestCase, certificates, scratch, spin_image
from harness.services import CONFIG

GUESTS = ["spin/steps", "spin/steps-p3"]
BUNDLE = "/etc/ssl/certs/ca-certificates.crt"
DENIED = "ErrorCode::HttpRequestDenied"


def application(*hosts, source="steps"):
    return spin_image(f"""
        spin_manifest_version = 2
        application.name = "steps"
        trigger.http = [{{ route = "/...", component = "web" }}]
        component.web = {{ source = "{source}.wasm", allowed_outbound_hosts = {json.dumps(hosts)} }}
        """)


class Access(TestCase):
    def test_requests_to_self_need_permission(self):
        for source in "steps", "steps-p3":
            for host, result in ("http://self", "inner"), ("http://peer", DENIED):
                pod = self.serve(application(host, source=source))
                for origin in "", "http://self.alt", "http://:80":
                    self.assertEqual(pod.text(f"/?get={origin}/?print=inner"), result, (source, origin))

    def test_only_a_component_can_use_an_internal_name(self):
        for source in "steps", "steps-p3":
            pod = self.serve(application("http://web.spin.internal", source=source))
            self.assertEqual(pod.text("/?get=http://web.spin.internal/?authority"), "web.spin.internal")
            self.assertEqual(pod.text("/?authority", headers={"Host": "web.spin.internal:80"}), "localhost")
            self.assertEqual(pod.text("/?authority", headers={"Host": "example.com"}), "example.com")
            for invalid in "a b", "web.spin.internal:80@x", "a:xx":
                self.assertEqual(pod.request("/", headers={"Host": invalid}).status, 400, invalid)

    def test_a_blocked_network_is_unreachable_under_any_name(self):
        peer, image = self.peer(), application("*://*:*")
        for network, is_blocked in (f"{PEER}/24", True), ("private", True), ("10.0.0.0/8", False):
            pod = self.serve(image, secrets={CONFIG: f"outbound_networking.block_networks = ['{network}']"})
            for host in "peer", PEER, f"[::ffff:{PEER}]":
                self.assertEqual(pod.text(f"/?get=http://{host}:{peer.port}"),
                                 "ErrorCode::DestinationIpProhibited" if is_blocked else "peer")
            self.assertEqual(pod.text(f"/?connect={PEER}:{peer.port}"), "access-denied" if is_blocked else "ok")

    def test_client_tls_applies_to_its_components_and_hosts(self):
        peer, image = self.peer(tls=True), application("https://*:*")
        peer.socket.context.verify_mode = ssl.CERT_REQUIRED
        peer.socket.context.load_verify_locations(certificates() / "ca.crt")
        files = {f"/tls/{path.name}": path.read_text() for path in certificates().iterdir()}
        for component, results in ("web", [True, False]), ("other", [False, False]):
            pod = self.serve(image, secrets={**files, CONFIG: f"""[[client_tls]]
                component_ids = ["{component}"]
                hosts = ["peer"]
                ca_roots_file = "tls/ca.crt"
                client_cert_file = "tls/peer.crt"
                client_private_key_file = "/tls/peer.key"
                """})
            self.assertEqual([pod.text(f"/?get=https://{host}:{peer.port}") == "peer" for host in ("peer", PEER)],
                             results)

    def test_the_runtime_configuration_limits_memory_and_connections(self):
        lock = threading.Lock()

        def alone(_):
            if not lock.acquire(blocking=False):
                return 200, b"concurrent"
            time.sleep(0.1)
            lock.release()
            return 200, b"alone"
        peer = self.peer(alone)
        content = "max_instance_memory = 4_000_000\noutbound_http = { max_connections = 1, connection_pooling = true }"
        content += "\nlog_dir = '/logs'\noutbound_networking.max_total_connections = 9"
        pod = self.serve(application(peer.url), secrets={CONFIG: content})
        for key in "log_dir", "max_total_connections":
            pod.wait_log(f"{key}: this setting is ignored")
        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(set(pool.map(pod.text, [f"/?get={peer.url}"] * 4)), {"alone"})
        self.assertEqual(len(pod.text("/?respond=200&write=100000&finish")), 100000)
        with self.assertRaises(http.client.HTTPException):
            pod.text("/?respond=200&write=5000000&finish")

    def test_a_url_needs_no_path(self):
        peer = self.peer()
        self.serve(application(peer.url)).text(f"/?get={peer.url}&get={peer.url}?query")
        self.assertEqual(peer.paths(), ["/", "/?query"])

    def test_sockets_reach_only_the_allowed_hosts(self):
        allowed, other = self.peer().port, self.peer().port
        steps = [f"connect={PEER}:{allowed}", f"connect={PEER}:{other}", "resolve=peer", "listen=0.0.0.0:0"]
        for host, expected in ((f"tcp://{PEER}:{allowed}", [True, False, False, False]), ("http://*:*", [False] * 4),
                               ("*://*:*", [True, True, True, False])):
            pod = self.serve(application(host))
            self.assertEqual([pod.text(f"/?{step}") == "ok" for step in steps], expected, host)

    def test_the_log_explains_a_denial(self):
        pod = self.serve(application("http://user:secret@peer"))
        self.assertEqual(pod.text("/?get=http://peer/"), DENIED)
        self.assertEqual(pod.text("/?get=http://peer:99999/"), "ErrorCode::HttpRequestUriInvalid")
        pod.wait_log("http://peer:80 is not among the allowed hosts")
        pod.wait_log("component web: allowed_outbound_hosts[0] allows nothing")
        self.assertNotIn("secret", "".join(pod.logs()))

    def test_https_trusts_the_bundle_of_the_container(self):
        url, authority = self.peer(tls=True).url, (certificates() / "ca.crt").read_text()
        for bundle in authority, "\ufeff" + authority.replace("\n", "\r\n"):
            self.assertEqual(self.serve(application(url), secrets={BUNDLE: bundle}).text(f"/?get={url}/"), "peer")
        for secrets, cause in ({}, "UnknownIssuer"), ({BUNDLE: "text"}, f"{BUNDLE}: the file contains no PEM"):
            pod = self.serve(application(url), secrets=secrets)
            self.assertEqual(pod.text(f"/?get={url}/"), "ErrorCode::TlsCertificateError")
            pod.wait_log(cause)

    def test_a_self_signed_certificate_needs_the_bundle_and_the_right_name(self):
        peer, directory = self.peer(tls=True), scratch()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=peer",
                        "-keyout", "key", "-out", "crt", "-addext", "subjectAltName=DNS:peer"],
                       cwd=directory, check=True, capture_output=True)
        peer.socket.context.load_cert_chain(directory / "crt", directory / "key")
        rejected = "ErrorCode::TlsCertificateError"
        for bundle, result in (directory / "crt", "peer"), (certificates() / "ca.crt", rejected):
            pod = self.serve(application("https://*:*"), secrets={BUNDLE: bundle.read_text()})
            self.assertEqual(pod.text(f"/?get={peer.url}/"), result)
            self.assertEqual(pod.text(f"/?get=https://{PEER}:{peer.port}/"), rejected)

    def test_a_component_has_no_directory_of_the_container(self):
        pod = self.serve(application(), workingDir="/work", mounts={"/etc/keys": scratch(), "/.spin": scratch()})
        self.assertEqual(pod.text("/?directories").split(), [])

    def test_a_volume_is_granted_to_one_component(self):
        manifest = 'spin_manifest_version = 2\napplication.name = "steps"\n' + "".join(
            f'[[trigger.http]]\nroute = "/{name}"\ncomponent = "{name}"\n[component.{name}]\nsource = "steps.wasm"\n'
            for name in ("api", "api-site"))
        pod = self.serve(spin_image(manifest), mounts={"/data": scratch(), "/www": scratch()},
                         annotations={"wasm.oarsman.dev/component-volumes": "api=host0, api-site=host1"})
        self.assertEqual(pod.text("/api?directories").split(), ["/data"])
        self.assertEqual(pod.text("/api-site?directories").split(), ["/www"])
