# SPDX-License-Identifier: Apache-2.0
"""Outbound HTTP reuses its connections, speaks HTTP/2, and says why it fails. The peers are nginx and a gRPC server."""

import contextlib
import json
import socket
import ssl
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import PEER, certificates, spin_image, wait_for
from harness.servers import GrpcEcho, Nginx
from harness.services import CONFIG, ServiceTest, ca_bundle

GUESTS = ["spin/steps", "spin/steps-p3"]


def application(source="steps", **hosts):
    return spin_image('spin_manifest_version = 2\napplication.name = "steps"\n' + "".join(f"""
        [[trigger.http]]
        route = "/{name}"
        component = "{name}"
        [component.{name}]
        source = "{source}.wasm"
        allowed_outbound_hosts = {json.dumps(allowed)}
        """ for name, allowed in (hosts or {"web": ["*://*:*"]}).items()))


def few_ports(count):
    ports = {"name": "net.ipv4.ip_local_port_range", "value": f"40000 {39999 + count}"}
    return {"securityContext": {"sysctls": [ports]}}


def open_connections(pod, port):
    lines = [line.split() for line in Path(f"/proc/{pod.pids()[-1]}/net/tcp").read_text().splitlines()[1:]]
    return sum(remote.endswith(f":{port:04X}") and state == "01" for _, _, remote, state, *_ in lines)


class WithNginx(ServiceTest):
    """A response is the protocol, and the serial number of its connection."""

    def setUp(self):
        self.nginx = self.keep(Nginx())

    def test_requests_share_a_connection(self):
        for source in "steps", "steps-p3":
            pod = self.serve(application(source), spec=few_ports(20))
            responses = [pod.text("/web?get=http://peer:8080/") for _ in range(100)]
            self.assertEqual({response.split()[0] for response in responses}, {"HTTP/1.1"})
            self.assertLessEqual(len(set(responses)), 16, source)  # Each thread has its own.

    def test_a_body_that_the_guest_does_not_read_costs_no_connection(self):
        pod = self.serve(application())
        before, after = pod.text("/web?get=http://peer:8080/" + "&status=http://peer:8080/large" * 30 +
                                 "&print=,&get=http://peer:8080/").replace("200" * 30, "").split(",")
        self.assertLess(int(after.split()[1]) - int(before.split()[1]), 10)

    def test_the_protocol(self):
        pod = self.serve(application(), secrets=ca_bundle(),
                         env={"SPIN_OUTBOUND_H2C_PRIOR_KNOWLEDGE": "nonsense:x, PEER:8081"})
        for url, protocol in (("http://peer:8080", "HTTP/1.1"), ("http://peer:8081", "HTTP/2.0"),
                              ("https://peer:8443", "HTTP/2.0"), ("https://peer:8444", "HTTP/1.1")):
            for step in "get", "post", "post-unfinished":
                self.assertEqual(pod.text(f"/web?{step}={url}").split()[0], protocol, (url, step))
            self.assertEqual(pod.text(f"/web?get={url}?no-path").split()[0], protocol, url)
        pod.wait_log('SPIN_OUTBOUND_H2C_PRIOR_KNOWLEDGE: "nonsense:x" is ignored')
        self.assertNotIn("SettingIgnored", pod.events())

    def test_no_request_is_lost_when_the_server_retires_connections(self):
        pod = self.serve(application(), secrets=ca_bundle())
        for url in "https://peer:9443", "https://peer:9444":
            with ThreadPoolExecutor(8) as pool:
                responses = list(pool.map(pod.text, [f"/web?post={url}"] * 300))
            self.assertEqual([response for response in responses if not response.startswith("HTTP/")], [])
            self.assertGreater(len(set(responses)), 10)

    def test_no_request_is_lost_when_the_server_closes_idle_connections(self):
        pod = self.serve(application())
        for pause_ms in range(40, 60):  # The server waits for 50 ms.
            for _ in range(5):
                self.assertRegex(pod.text("/web?get=http://peer:8080/impatient"), "^HTTP/1.1 ")
                time.sleep(pause_ms / 1000)

    def test_a_request_does_not_wait_for_a_stream_of_a_full_connection(self):
        pod = self.serve(application(), secrets=ca_bundle())
        self.assertEqual(pod.text("/web?timeout=20000&fan=https://peer:9445/huge"), "6000000")

    def test_a_sleeping_handler_has_no_connection(self):
        pod = self.serve(application(), annotations={"wasm.oarsman.dev/sleep-after": "2s"})
        pod.text("/web?get=http://peer:8080/")
        self.assertEqual(open_connections(pod, 8080), 1)
        pod.wait_for(lambda: len(pod.pids()) == 1, "the handler to sleep")
        self.assertEqual(open_connections(pod, 8080), 0)
        self.assertRegex(pod.text("/web?get=http://peer:8080/"), "^HTTP/1.1 ")

    def test_the_runtime_configuration_limits_the_pool(self):
        pod = self.serve(application(), secrets={CONFIG: "outbound_http.connection_pooling = false", **ca_bundle()})
        for url in "http://peer:8080/", "https://peer:8443/":
            self.assertEqual(len({pod.text(f"/web?get={url}") for _ in range(20)}), 20)
        pod = self.serve(application(), secrets={CONFIG: "outbound_http.max_connections = 1", **ca_bundle()})
        pod.text("/web?get=http://peer:8080/&get=https://peer:8443/&get=https://peer:8444/")
        wait_for(lambda: [open_connections(pod, port) for port in (8080, 8443, 8444)] == [0, 0, 1], "one connection")

    def test_components_share_no_connection(self):
        files = {f"/tls/{path.name}": path.read_text() for path in certificates().iterdir()}
        pod = self.serve(application(trusted=["https://*:*"], other=["https://*:*"], closed=[]),
                         secrets={**files, **ca_bundle(), CONFIG: """[[client_tls]]
                             component_ids = ["trusted"]
                             hosts = ["peer"]
                             client_cert_file = "/tls/peer.crt"
                             client_private_key_file = "/tls/peer.key"
                             """})
        for port in [8443, 8444] * 4:
            results = [pod.text(f"/{name}?get=https://peer:{port}/client") for name in ("trusted", "other", "closed")]
            self.assertEqual(results, ["SUCCESS", "NONE", "ErrorCode::HttpRequestDenied"])


class Grpc(ServiceTest):
    def test_a_call_streams_in_both_directions_and_has_trailers(self):
        server = self.keep(GrpcEcho())
        pod = self.serve(application(), secrets=ca_bundle())
        for origin in "http://peer:50051", "https://peer:50052":
            step = f"grpc={origin}/test.Echo/Shout&print=,"
            for call in pod.text(f"/web?{step}&{step}").split(",")[:2]:
                self.assertRegex(call, "^ONE TWO THREE .*grpc-status=5.* x-mood=loud")
        callers = [line for line in server.log.read_text().splitlines() if line.startswith("call from")]
        self.assertEqual((len(callers), len(set(callers))), (4, 2))


class Failures(ServiceTest):
    def swallowing_server(self):
        """Responds to the first request of each connection, and closes it after the second. Returns the URL and a list
        of the bodies' ends."""
        listener, seen = socket.create_server((PEER, 0)), []
        self.addCleanup(listener.close)

        def talk(connection):
            with connection, connection.makefile("rb") as lines:
                for responds in True, False:
                    method = lines.readline().split(b" ")[0]
                    while lines.readline().strip():
                        pass
                    if method:
                        seen.append(method + (lines.read(len(b"4\r\ndata\r\n0\r\n\r\n")) if method == b"POST" else b""))
                    if responds:
                        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")

        def accept():
            with contextlib.suppress(OSError):
                while True:
                    threading.Thread(target=talk, args=[listener.accept()[0]], daemon=True).start()
        threading.Thread(target=accept, daemon=True).start()
        return f"http://peer:{listener.getsockname()[1]}/", seen

    def test_a_request_is_repeated_only_if_that_is_safe(self):
        pod, post = self.serve(application()), b"POST4\r\ndata\r\n0\r\n\r\n"
        for step, result, requests in (("get", "ok", [b"GET"] * 2), ("post-idempotent", "ok", [post] * 2),
                                       ("post", "ErrorCode::ConnectionTerminated", [post])):
            url, seen = self.swallowing_server()
            self.assertEqual(pod.text(f"/web?get={url}&{step}={url}"), "ok" + result)
            self.assertEqual(seen, [b"GET", *requests])

    def test_a_connection_that_has_not_responded_takes_no_further_request(self):
        with socket.create_server((PEER, 0)) as silent:
            address = f"peer:{silent.getsockname()[1]}"
            pod = self.serve(application(), env={"SPIN_OUTBOUND_H2C_PRIOR_KNOWLEDGE": address})
            steps = "".join(f"&{step}=http://{address}" for step in ("get", "cancel", "get"))
            self.assertEqual(pod.text(f"/web?timeout=1000{steps}"), "ErrorCode::ConnectionReadTimeout" * 2)
            silent.settimeout(10)
            for _ in range(3):
                silent.accept()[0].close()

    def test_a_body_that_stalls_is_broken_and_logged(self):
        pod = self.serve(application())
        with socket.create_server((PEER, 0)) as listener, ThreadPoolExecutor() as pool:
            url = f"http://peer:{listener.getsockname()[1]}"
            result = pool.submit(pod.text, f"/web?timeout=3000&get={url}")
            with listener.accept()[0] as connection:
                connection.recv(4096)
                connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf")
                self.assertEqual(result.result(), "half (broken)")
        pod.wait_log(f"outbound request to {url} failed: connection read timeout")

    def test_the_wait_for_other_requests_has_a_timeout(self):
        peer = self.peer(lambda _: (200, bytes(20 << 20)))
        pod = self.serve(application(), secrets={CONFIG: "outbound_http.max_connections = 2"})
        self.assertEqual(pod.text(f"/web?timeout=3000&fan={peer.url}"),
                         str((40 << 20) + len("ErrorCode::ConnectionLimitReached")))
        self.assertIn("max_connections", pod.wait_log(f"outbound request to {peer.url} failed: "))

    def test_each_failure_has_its_cause(self):
        picky = self.peer(tls=True)
        picky.socket.context.verify_mode = ssl.CERT_REQUIRED
        pod = self.serve(application(), secrets=ca_bundle())
        for url, code, cause in (("http://peer:1", "ConnectionRefused", "Connection refused"),
                                 (f"https://peer:{self.peer().port}", "TlsProtocolError", "corrupt message"),
                                 (picky.url, "(TlsAlertReceived|ConnectionTerminated)", "")):
            self.assertRegex(pod.text(f"/web?get={url}"), f"^ErrorCode::{code}")
            self.assertIn(cause, pod.wait_log(f"outbound request to {url} failed: "))

    def test_a_lack_of_ports_is_named(self):
        pod, peer = self.serve(application(), spec=few_ports(2)), self.peer(lambda _: (200, bytes(20 << 20)))
        pod.text(f"/web?fan={peer.url}")
        pod.wait_log(f"outbound request to {peer.url} failed: the pod has no free port")

    def test_repeated_failures_do_not_flood_the_log(self):
        pod = self.serve(application())
        pod.text("/web?" + "get=http://peer:1&" * 200 + "get=http://peer:2")
        pod.wait_log("http://peer:2")
        self.assertLess(len(pod.logs()), 20)
