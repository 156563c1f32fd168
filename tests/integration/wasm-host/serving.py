# SPDX-License-Identifier: Apache-2.0
"""A handler of HTTP requests: what clients get, and what they and the handler may not do to each other."""

import http.client
import os
import resource
import shutil
import socket
import subprocess
import threading
import time

import host
from host import Case, wait_for

GUESTS = ("core", "component", "python")
PORT = 8080


def cpu_seconds(pid):
    fields = host.read(f"/proc/{pid}/stat").rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def connect(port=PORT, address="127.0.0.1"):
    return wait_for(lambda: try_connect(address, port), f"a listener on {port}")


def try_connect(address, port):
    try:
        return socket.create_connection((address, port), 20)
    except OSError:
        return None


def get(path, port=PORT, method="GET", body=None, headers=None):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    try:
        connection.request(method, path, body, headers or {})
        answer = connection.getresponse()
        return answer.status, answer.read()
    finally:
        connection.close()


def begin(path, port=PORT):
    """A request whose answer is not read yet."""
    client = connect(port)
    client.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
    return client


def has_read_all_requests(port=PORT):
    """No connection waits in the listener's queue, and no request in a socket of the server."""
    sockets = [line.split() for name in ("tcp", "tcp6") if os.path.exists(f"/proc/net/{name}")
               for line in host.read(f"/proc/net/{name}").splitlines()[1:]]
    return all(queues.endswith(":00000000") for _, local, _, _, queues, *_ in sockets if local.endswith(f":{port:04X}"))


class Serving(Case):
    def serving(self, guest="http", **more):
        c = self.started(guest, **more)
        connect(more.get("port", PORT)).close()
        return c


class Answers(Serving):
    def test_a_request_reaches_the_handler(self):
        self.serving(env=["NAME=value"])
        self.assertEqual(get("/"), (200, b"hello\n"))
        self.assertEqual(get("/status?503"), (503, b""))
        self.assertEqual(get("/env?NAME"), (200, b"value\n"))
        self.assertEqual(get("/nothing")[0], 404)
        status, body = get("/echo", method="POST", body=b"x" * 300000)
        self.assertEqual(status, 200)
        self.assertTrue(body.startswith(b"POST /echo, "), body[:50])
        self.assertEqual(body.partition(b"\n")[2], b"x" * 300000)
        self.assertEqual(len(get("/big?20")[1]), 20 << 20)
        self.assertEqual(get("/drip?3"), (200, b"drip\n" * 3))

    def test_the_port(self):
        self.serving(port=8123)
        self.assertEqual(get("/", 8123), (200, b"hello\n"))
        self.assertIsNone(try_connect("127.0.0.1", PORT))
        self.assertIn("listen on port 8123", self.refused_bundle(self.bundle("http", port=8123)))

    def test_a_port_that_only_root_may_have(self):
        self.serving(port=80, user=(1000, 1000))
        self.assertEqual(get("/", 80), (200, b"hello\n"))

    def test_both_families(self):
        self.serving()
        self.assertIsNotNone(try_connect("::1", PORT))

    def test_a_small_address_space_costs_only_slots(self):
        for gibibytes in 512, 340, 64:  # A 39-bit kernel gives 512, and the program's code divides them.
            bundle = self.bundle("http")
            c = self.container(bundle)
            limit = (gibibytes << 30,) * 2
            self.assertEqual(c.create(preexec_fn=lambda limit=limit: resource.setrlimit(resource.RLIMIT_AS, limit)), 0)
            c.start()
            clients = [begin("/sleep?100") for _ in range(150)]
            self.assertEqual({client.recv(12) for client in clients}, {b"HTTP/1.1 200"})
            for client in clients:
                client.close()
            self.assertEqual(host.read(c.err).count("concurrent requests instead of 128"), 1)
            c.remove()

    def test_compiled_code_on_a_noexec_mount(self):
        directory, bundle = self.folder("noexec"), self.bundle("http")
        subprocess.run(["mount", "-t", "tmpfs", "-o", "noexec", "tmpfs", directory], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", directory], check=True)
        bundle.annotations[host.A + "artifact"] = shutil.copy(bundle.annotations[host.A + "artifact"], directory)
        self.container(bundle).good().start()
        connect().close()
        self.assertEqual(get("/"), (200, b"hello\n"))

    def test_many_requests_of_one_connection(self):
        self.serving()
        connection = http.client.HTTPConnection("127.0.0.1", PORT)
        for _ in range(50):
            connection.request("GET", "/")
            self.assertEqual(connection.getresponse().read(), b"hello\n")
        own = connection.sock.getsockname()
        connection.request("GET", "/trap")  # and after one that failed
        answer = connection.getresponse()
        self.assertEqual((answer.status, answer.read()), (500, b"the handler failed\n"))
        connection.request("GET", "/")
        self.assertEqual(connection.getresponse().read(), b"hello\n")
        self.assertEqual(connection.sock.getsockname(), own)

    def test_every_request_finds_a_new_guest(self):
        self.serving()
        for _ in range(3):
            self.assertEqual(get("/hog?1"), (200, b"got 1 MiB\n"))

    def test_output_of_a_handler(self):
        c = self.serving()
        get("/log?some-words")
        c.says("some-words")

    def test_many_clients_at_once(self):
        self.serving()
        answers = []
        threads = [threading.Thread(target=lambda: answers.extend(get("/sleep?20") for _ in range(10))) for _ in range(40)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(set(answers), {(200, b"hello\n")})
        self.assertEqual(len(answers), 400)

    def test_more_requests_than_are_handled_at_a_time_wait(self):
        self.serving()
        clients = [begin("/sleep?1000") for _ in range(300)]
        begun = time.monotonic()
        for client in clients:
            self.assertIn(b"200 OK", client.recv(1000))
            client.close()
        self.assertGreater(time.monotonic() - begun, 1.9)  # 128 at a time

    def test_other_components(self):
        self.serving("http-hello")
        self.assertEqual(get("/"), (200, b"hello\n"))


class Heavy(Serving):
    def test_a_component_of_many_modules_is_served_as_often_at_a_time(self):
        """An interpreter: each request takes dozens of instances of its modules out of the engine's pools."""
        self.serving("http-python")
        clients = [begin("/sleep?2000") for _ in range(120)]
        answers = [client.recv(4096) for client in clients]
        self.assertEqual({answer.split(b"\r\n")[0] for answer in answers}, {b"HTTP/1.1 200 OK"})
        for client in clients:
            client.close()


class Failures(Serving):
    def test_of_the_handler(self):
        c = self.serving()
        for path in ("/trap", "/silent"):
            self.assertEqual(get(path), (500, b"the handler failed\n"))
        wait_for(lambda: "wasm backtrace" in host.read(c.err), "the backtrace")
        self.assertIn("do_trap", host.read(c.err))
        self.assertEqual(get("/"), (200, b"hello\n"))

    def test_of_the_client(self):
        self.serving()
        for nonsense in (b"nonsense\r\n\r\n", b"\0" * 100, b"GET / HTTP/9.9\r\n\r\n", b"GET / HTTP/1.1\r\nHost: x\r\n" + b"a: b\r\n" * 200 + b"\r\n",
                         b"GET / HTTP/1.1\r\nHost: x\r\na: " + b"b" * 1000000 + b"\r\n\r\n",
                         b"POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nnonsense\r\n"):
            with connect() as client:
                try:
                    client.sendall(nonsense)
                    client.recv(1000)
                except OSError:
                    pass
        with connect() as client:
            client.sendall(b"GET / HTTP/1.0\r\n\r\n")
            self.assertRegex(client.recv(100), rb"^HTTP/1.[01] [24]00 ")
        self.assertEqual(get("/"), (200, b"hello\n"))

    def test_memory_of_one_request(self):
        bundle = self.bundle("http", group="http-memory")
        bundle.config["linux"]["resources"]["memory"] = {"limit": 64 << 20}
        c = self.container(bundle).good().start()
        connect().close()
        self.assertRegex(get("/hog?200")[1], rb"refused after \d\d MiB")
        self.assertEqual(get("/"), (200, b"hello\n"))
        self.assertFalse(c.poll())

    def test_limits_of_any_size(self):
        for mib in (17, 100, 4095, 4096, 6144, 1 << 20):
            bundle = self.bundle("http", group="http-memory")
            bundle.config["linux"]["resources"]["memory"] = {"limit": mib * 1000 * 1000}
            c = self.container(bundle).good().start()
            self.assertEqual((connect().close(), get("/")[0]), (None, 200), mib)
            c.remove()


class Fairness(Serving):
    def test_a_request_that_spins_does_not_block_others(self):
        c = self.serving()
        with begin("/spin") as spinning:
            before = cpu_seconds(c.pid)
            wait_for(lambda: cpu_seconds(c.pid) > before + 0.05, "its computing")
            for _ in range(30):
                self.assertEqual(get("/")[0], 200)
            spinning.setblocking(False)
            self.assertRaises(BlockingIOError, spinning.recv, 1)

    def test_a_client_that_leaves_ends_its_request(self):
        c = self.serving()
        for count in 1, 2:
            client, before = begin("/spin"), cpu_seconds(c.pid)
            wait_for(lambda: cpu_seconds(c.pid) > before + 0.05, "its computing")
            client.close()
            wait_for(lambda: host.read(c.err).count("after its client had left") == count, "its end")

    def test_so_does_one_whose_upload_is_unread(self):
        c = self.serving()
        with connect() as client:
            client.sendall(b"POST /spin HTTP/1.1\r\nHost: x\r\nContent-Length: 9000000\r\n\r\n" + b"x" * 60000)
        wait_for(lambda: "after its client had left" in host.read(c.err), "its end")

    def test_a_client_that_closes_its_sending_side_gets_its_response(self):
        self.serving()
        for path, end in ("/", b"hello\n"), ("/sleep?700", b"\r\n\r\n"), ("/drip?8", b"0\r\n\r\n"):
            with begin(path) as client:
                client.shutdown(socket.SHUT_WR)
                response = client.makefile("rb").read()
            self.assertTrue(response.startswith(b"HTTP/1.1 200 OK\r\n") and end in response, (path, response))

    def test_clients_that_leave_free_their_places(self):
        self.serving()
        for client in [begin("/sleep?100000") for _ in range(200)]:
            client.close()
        self.assertEqual(get("/"), (200, b"hello\n"))
        for client in [begin("/big?1000") for _ in range(200)]:
            client.close()
        self.assertEqual(get("/"), (200, b"hello\n"))

    def test_idle_costs_nothing(self):
        c = self.serving()
        get("/")
        time.sleep(0.2)
        before = cpu_seconds(c.pid)
        with connect():
            time.sleep(1.5)
        self.assertLess(cpu_seconds(c.pid) - before, 0.03)


class Ending(Serving):
    def test_a_silent_connection_does_not_prevent_it(self):
        c = self.serving()
        with connect():
            get("/")
            c.kill()
            self.assertEqual(c.wait().code, 0)

    def test_a_request_under_way_is_finished(self):
        c = self.serving()
        client = begin("/sleep?800")
        drip = begin("/drip?8")
        time.sleep(0.2)
        c.kill()
        wait_for(lambda: not try_connect("127.0.0.1", PORT), "the port to close")
        self.assertIn(b"200 OK", client.recv(1000))
        text = b""
        while b"drip\r\n0\r\n\r\n" not in text.replace(b"\n\r\n", b"\r\n") and (part := drip.recv(1000)):
            text += part
        self.assertEqual(text.count(b"drip\n"), 8)
        self.assertEqual(c.wait(3).code, 0)

    def test_killed(self):
        c = self.serving()
        begin("/spin")
        c.kill("KILL")
        self.assertEqual(c.wait(2).code, host.KILLED)

    def test_before_it_was_started(self):
        c = self.created("http")
        with connect():  # the socket listens already: nobody is turned away
            c.kill()
            self.assertEqual(c.wait().code, host.TERMINATED)


class Limits(Serving):
    """With limits that a test can reach, which the program's own are not."""

    def limited(self, requests=4, connections=8, grace_ms=500, header_ms=500):
        artifact, _ = host.compiled(host.guest("http"))
        err = open(os.path.join(self.dir, "err"), "wb")
        self.addCleanup(err.close)
        server = subprocess.Popen([host.SERVE_TOOL, artifact, str(PORT), *map(str, (requests, connections, grace_ms, header_ms))],
                                  stderr=err)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        connect().close()
        return server

    def said(self):
        return host.read(os.path.join(self.dir, "err"))

    def test_a_request_has_no_time_limit_while_its_client_waits(self):
        server = self.limited(grace_ms=100)
        self.assertEqual(get("/sleep?1500"), (200, b"hello\n"))
        with begin("/spin") as client:
            wait_for(lambda: cpu_seconds(server.pid) > 1.5, "its computing")
            client.setblocking(False)
            self.assertRaises(BlockingIOError, client.recv, 1)
            self.assertEqual(self.said(), "")

    def test_a_handler_whose_client_has_left_is_cancelled(self):
        self.limited()
        with begin("/sleep?600000"):
            wait_for(has_read_all_requests, "the server to read the request")
        wait_for(lambda: "500 ms after its client had left" in self.said(), "its end")

    def test_an_upload_may_be_slow(self):
        def upload():
            for _ in range(40):
                time.sleep(0.1)
                yield b"x"

        self.limited(grace_ms=3000)
        status, body = get("/echo", method="POST", body=upload())
        self.assertEqual((status, body.partition(b"\n")[2]), (200, b"x" * 40))

    def test_a_stalled_upload_gives_its_instance_to_a_waiting_request(self):
        self.limited(requests=1, grace_ms=2000, header_ms=30000)
        with connect() as client, http.client.HTTPResponse(client) as response:
            client.sendall(b"POST /upload HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nx")
            response.begin()
            self.assertEqual(response.read(5), b"begun")
            self.assertEqual(get("/"), (200, b"hello\n"))
            self.assertIn("its upload has stalled", self.said())
            with self.assertRaises((http.client.IncompleteRead, ConnectionResetError)):
                response.read()

    def test_all_threads_finish_their_requests_after_sigterm(self):
        server = self.limited(requests=8, connections=100, grace_ms=30000, header_ms=30000)
        self.assertEqual(get("/")[0], 200)
        clients = [begin("/sleep?300") for _ in range(60)]
        wait_for(has_read_all_requests, "the server to read all requests")  # A closed listener resets its queue.
        server.terminate()
        for client in clients:
            with client, http.client.HTTPResponse(client) as response:
                response.begin()
                self.assertEqual(response.read(), b"hello\n")
        self.assertEqual(server.wait(30), 0)

    def test_time_for_the_head_of_a_request(self):
        self.limited()
        with connect() as client:
            client.sendall(b"GET / HT")
            begun = time.monotonic()
            while client.recv(1000):
                pass
            self.assertLess(time.monotonic() - begun, 3)

    def test_requests_at_a_time(self):
        self.limited(requests=2, grace_ms=5000)
        clients = [begin("/sleep?300") for _ in range(6)]
        begun = time.monotonic()
        for client in clients:
            self.assertIn(b"200 OK", client.recv(1000))
        self.assertGreater(time.monotonic() - begun, 0.85)

    def test_connections_at_a_time(self):
        self.limited(connections=2, header_ms=5000)
        first, second = begin("/"), begin("/")
        for client in first, second:
            self.assertIn(b"200 OK", client.recv(1000))
        third = begin("/")
        third.settimeout(0.3)
        with self.assertRaises(TimeoutError):
            third.recv(1)
        first.close()
        third.settimeout(5)
        self.assertIn(b"200 OK", third.recv(1000))
        second.close()

    def test_work_after_the_answer_is_limited_too(self):
        self.limited(requests=1, grace_ms=1000)
        for _ in range(3):
            self.assertEqual(get("/"), (200, b"hello\n"))
