# SPDX-License-Identifier: Apache-2.0
"""Handlers that were built for release candidates of WASI."""

import contextlib
import http.client
import socket

from harness import PEER, TestCase, artifact, guest, spin_image

OCTOBER, NOVEMBER, MARCH = "rc-2023-10", "rc-2023-11", "rc-2026-03"
GUESTS = [f"spin/{name}" for name in (OCTOBER, NOVEMBER, MARCH)]
MANIFEST = """
spin_manifest_version = 2
application.name = "snapshot"
trigger.http = [{{ route = "/...", component = "app" }}]
[component.app]
source = "{name}.wasm"
files = [{{ source = "assets", destination = "/" }}]
allowed_outbound_hosts = {hosts!r}
"""
CHUNKED = {"Transfer-Encoding": "chunked"}


class Snapshots(TestCase):
    def application(self, name, *hosts):
        return self.serve(spin_image(MANIFEST.format(name=name, hosts=list(hosts)), {"assets/note.txt": "a note"}))

    def test_each_chunk_is_echoed_before_the_next_is_sent(self):
        for name in OCTOBER, MARCH:
            with self.subTest(name), contextlib.closing(self.application(name).connection()) as connection:
                connection.request("POST", "/echo", b"5\r\nfirst\r\n", {"x-echo": "sent", **CHUNKED})
                response = connection.getresponse()
                self.assertEqual((response.headers["x-echo"], response.read(5)), ("sent", b"first"))
                for byte in range(40):
                    chunk = bytes([byte]) * 0x8000
                    connection.send(b"8000\r\n" + chunk + b"\r\n")
                    self.assertEqual(response.read(len(chunk)), chunk)
                connection.send(b"0\r\n\r\n")
                self.assertEqual(response.read(), b"")

    def test_requests_reach_only_allowed_hosts(self):
        for name in OCTOBER, MARCH:
            with self.subTest(name):
                allowed, other = self.peer(lambda request: (202, request.body.upper())), self.peer()
                pod = self.application(name, allowed.url)
                self.assertEqual(pod.text(f"/fetch?{allowed.url}/in?q", "POST", b"body"), "202 BODY")
                self.assertIn("HttpRequestDenied", pod.text(f"/fetch?{other.url}/"))
                self.assertEqual((allowed.paths(), other.paths()), (["/in?q"], []))

    def test_files_are_readable(self):
        for name in OCTOBER, MARCH:
            with self.subTest(name):
                self.assertEqual(self.application(name).text("/file?note.txt"), "a note")

    def test_timeouts_apply_to_outbound_requests(self):
        for name in OCTOBER, NOVEMBER:
            with self.subTest(name), socket.create_server((PEER, 0)) as silent:
                pod = self.application(name, "http://peer:*")
                self.assertEqual(pod.text(f"/timeout?peer:{self.peer().port},60000"), "Ok(200)")
                self.assertIn("ConnectionReadTimeout", pod.text(f"/timeout?peer:{silent.getsockname()[1]},50"))

    def test_trailers_are_optional(self):
        for name in OCTOBER, NOVEMBER:
            with self.subTest(name):
                pod = self.application(name)
                self.assertEqual(pod.text("/trailers", "POST", b"0\r\nx-sum: 42\r\n\r\n", CHUNKED), "42")
                self.assertEqual(pod.text("/trailers", "POST", b"body"), "")

    def test_november_keeps_three_timeouts_apart(self):
        self.assertEqual(self.application(NOVEMBER).text("/options"), "[Some(1), Some(2), Some(3)]")

    def test_october_sets_the_status_and_changes_headers(self):
        response = self.application(OCTOBER).request("/echo", headers={"x-echo": "sent"})
        self.assertEqual(response.status, 201)
        self.assertEqual([response.headers.get_all(name) for name in ("x-kept", "x-deleted", "x-echo")],
                         [["initial"], None, ["sent", "appended"]])

    def test_october_fails_a_request_and_logs_the_invalid_value(self):
        pod = self.application(OCTOBER)
        for target, reason in {"/header?connection": 'header "connection": ', "/header?a:b": 'header "a:b": ',
                               "/immutable?accept": 'header "accept": cannot mutate',
                               "/status?42": "invalid status code 42"}.items():
            self.assertEqual(pod.request(target).status, 500, target)
            pod.wait_log(reason)
        with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
            self.assertEqual(pod.request("/header?content-length").status, 500)
        pod.wait_log("cannot finish the outgoing body")
        self.assertEqual(pod.text("/header?x-valid"), "hello")

    def test_october_sends_a_request_without_authority_to_the_application(self):
        self.assertEqual(self.application(OCTOBER, "http://self").text("/fetch?/file?note.txt"), "200 a note")
        self.assertIn("HttpRequestDenied", self.application(OCTOBER).text("/fetch?/file?note.txt"))

    def test_october_copies_between_streams(self):
        pod = self.application(OCTOBER)
        self.assertEqual(pod.text("/forward", "POST", [b"abc"] * 100), "abc" * 100 + " 300")
        self.assertEqual(pod.text("/splice", "POST", b"abc"), "a 1")

    def test_october_has_timers_and_error_codes_for_files(self):
        pod = self.application(OCTOBER)
        self.assertEqual(pod.text("/timers"), "[1]")
        self.assertEqual(pod.text("/file?missing"), "no-entry")
        self.assertEqual(pod.text("/lock?note.txt"), "unsupported")

    def test_october_has_sockets(self):
        pod = self.serve(artifact(guest(OCTOBER)))
        self.assertEqual(pod.text("/tcp"), "true 7 not-supported")
        self.assertEqual(pod.text("/udp"), "ping would-block not-in-progress invalid-state")
        self.assertEqual(pod.text("/lookup?peer"), "[true, true, false]")
