# SPDX-License-Identifier: Apache-2.0
"""A handler loses no work, and no peer takes a part of a message for the whole."""

import http.client
import os
import resource
import signal
import subprocess
import threading
import time

from harness import TestCase, spin_image

GUESTS = ["spin/steps", "spin/steps-p3"]
PROBE = {"User-Agent": "kube-probe/1.37"}
SLEEP = {"wasm.oarsman.dev/sleep-after": "200ms"}


def at_most(requests):
    return {"wasm.oarsman.dev/max-concurrent-requests": str(requests)}


class Delivery(TestCase):
    """The peer delays each request for /gate until the test opens the gate."""

    def setUp(self):
        self.gate = threading.Event()
        self.server = self.peer(self.respond)
        self.addCleanup(self.gate.set)
        self.wait = f"get={self.server.url}/gate"

    def respond(self, request):
        if request.path == "/gate":
            self.gate.wait()
        return 200, b""

    def application(self, source="steps", **options):
        self.pod = self.serve(spin_image(f"""
            spin_manifest_version = 2
            application.name = "steps"
            trigger.http = [{{ route = "/...", component = "web" }}]
            component.web = {{ source = "{source}.wasm", allowed_outbound_hosts = ["http://*:*"] }}
            """), **options)
        return self.pod

    def work(self, name="done"):
        return f"{self.wait}&get={self.server.url}/{name}"

    def await_peer(self, path, count=1):
        self.pod.wait_for(lambda: self.server.paths().count(path) >= count, f"{count} requests for {path}")

    def begin(self, query, **options):
        connection = self.pod.connection()
        self.addCleanup(connection.close)
        connection.request("GET", f"/?{query}", **options)
        return connection

    def sigterm(self):
        os.kill(self.pod.pids()[0], signal.SIGTERM)

    def refuses_connections(self):
        try:
            self.pod.connect().close()
        except ConnectionError:
            return True
        return False


class WorkAfterTheResponse(Delivery):
    def test_it_finishes_after_every_form_of_response(self):
        forms = [("GET", "respond=200&write=5"), ("GET", "respond=200,5&write=5"), ("GET", "respond=202,0"),
                 ("GET", "respond=204"), ("GET", "respond=304"), ("HEAD", "respond=200&write=100000")]
        for source in "steps", "steps-p3":
            self.gate.clear()
            pod = self.application(source)
            for method, form in forms:
                self.assertLess(pod.request(f"/?{form}&finish&{self.work(source)}", method).status, 400)
            self.gate.set()
            self.await_peer(f"/{source}", len(forms))

    def test_it_keeps_its_slot_while_other_requests_wait(self):
        self.application(annotations=at_most(1)).text(f"/?respond=200,5&write=5&finish&{self.work()}")
        waiting = self.begin("print=next")
        time.sleep(1.5)  # The handler of a client that has left would lose its slot in this time.
        self.gate.set()
        self.assertEqual(waiting.getresponse().read(), b"next")
        self.assertIn("/done", self.server.paths())

    def test_it_finishes_after_the_client_has_left(self):
        self.application()
        client = self.begin(f"{self.wait}&respond=202&write=50000&finish&{self.work()}")
        self.await_peer("/gate")
        descriptors = f"/proc/{self.pod.pids()[-1]}/fd"
        before = set(os.listdir(descriptors))
        client.close()
        # Until the server has seen a reset, the client may only have closed its sending side.
        self.pod.wait_for(lambda: before - set(os.listdir(descriptors)), "the server to close the connection")
        self.gate.set()
        self.await_peer("/done")

    def test_a_waiting_request_does_not_cancel_all_handlers_without_a_client(self):
        pod = self.application(annotations=at_most(20))
        clients = [self.begin(self.work()) for _ in range(20)]
        self.await_peer("/gate", 20)
        for client in clients:
            client.close()
        self.assertEqual(pod.text("/?print=next"), "next")
        pod.wait_log("its client has left")
        self.gate.set()
        self.await_peer("/done", 15)

    def test_it_delays_termination(self):
        for count, annotations in enumerate(({}, SLEEP), 1):
            self.gate.clear()
            pod = self.application(annotations=annotations)
            pod.request(f"/?respond=204&finish&{self.work()}")
            self.sigterm()
            pod.wait_for(self.refuses_connections, "the port to close")
            self.gate.set()
            self.assertEqual(pod.wait_exit(), 0)
            self.assertEqual(self.server.paths().count("/done"), count)

    def test_it_delays_sleep(self):
        pod = self.application(annotations=SLEEP)
        pod.request(f"/?respond=204&finish&{self.work()}")
        time.sleep(0.6)  # An idle handler would sleep in this time.
        self.gate.set()
        self.await_peer("/done")
        pod.wait_for(lambda: len(pod.pids()) == 1, "the handler to sleep")


class Traps(Delivery):
    def test_a_trap_in_the_body_breaks_the_response(self):
        for source in "steps", "steps-p3":
            pod = self.application(source)
            for form in "200", "200,10":
                self.gate.clear()
                response = self.begin(f"respond={form}&write=5&{self.wait}&trap").getresponse()
                self.gate.set()
                self.assertRaises(http.client.IncompleteRead, response.read)
            self.assertEqual(pod.text("/?print=next"), "next")

    def test_every_kind_of_client_notices(self):
        pod, half = self.application(), "/?respond=200&write=5&trap"
        self.assertEqual(pod.text("/?get=" + half.replace("&", ";")), "xxxxx (broken)")
        for version in "--http1.0", "--http1.1", "--http2-prior-knowledge":
            curl = ["curl", "-sf", "--noproxy", "*", version]
            self.assertEqual(subprocess.check_output([*curl, f"http://{pod.address()}/?print=whole"]), b"whole")
            self.assertNotEqual(subprocess.call([*curl, f"http://{pod.address()}{half}"]), 0, version)

    def test_a_trap_breaks_a_request_body(self):
        pod = self.application()
        client = self.begin(f"upload=/?get={self.server.url}/started;log-body&write=5&{self.wait}&trap")
        self.await_peer("/started")
        self.gate.set()
        self.assertEqual(client.getresponse().status, 500)
        self.assertEqual(pod.wait_log("xxxxx"), "xxxxx (broken)")

    def test_a_whole_body_stays_whole(self):
        pod = self.application()
        self.assertEqual(pod.text("/?respond=200&write=5&finish&trap"), "xxxxx")
        self.assertEqual(pod.text("/?respond=200&write=5&leak"), "xxxxx")
        self.assertEqual(len(pod.text("/?respond=200&write=20000", "POST", b"unread" * (2 << 20))), 20000)


class Load(Delivery):
    def test_chains_finish_when_all_slots_are_taken(self):
        hop = "get=http://web.spin.internal/?"
        for source in "steps", "steps-p3":
            self.application(source, annotations=at_most(40))
            clients = [self.begin(f"{hop * 3}get=/?print=end") for _ in range(60)]
            self.assertEqual({client.getresponse().read() for client in clients}, {b"end"})

    def test_chains_finish_that_keep_several_responses_open(self):
        self.application(annotations=at_most(40))
        clients = [self.begin("fan=/?respond=200;write=40000") for _ in range(60)]
        self.assertEqual({client.getresponse().read() for client in clients}, {b"120000"})

    def test_streaming_chains_leave_slots_for_probes(self):
        pod = self.application(annotations=at_most(20))
        clients = [self.begin(f"respond=200&{'get=/?' * 6}{self.wait}") for _ in range(20)]
        responses = [client.getresponse() for client in clients]
        self.await_peer("/gate")
        self.assertEqual(pod.text("/?get=/?get=/?print=healthy", headers=PROBE), "healthy")
        self.gate.set()
        self.assertEqual({response.read() for response in responses}, {b""})
        self.assertEqual(len(self.server.paths()), 20)

    def test_endless_recursion_is_stopped(self):
        self.assertEqual(self.application(annotations=at_most(1)).text("/?recurse"), "ErrorCode::LoopDetected")

    def test_probes_pass_when_all_slots_and_connections_are_taken(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        pod = self.application(annotations=at_most(3))
        for _ in range(1100):
            self.begin(f"respond=200&{self.wait}")
        self.await_peer("/gate", 3)
        self.assertEqual(pod.text("/?get=/?print=healthy", headers=PROBE), "healthy")
        self.assertEqual(self.server.paths(), ["/gate"] * 3)
        pod.stop()


class Termination(Delivery):
    def test_a_slow_probe_blocks_neither_clients_nor_sigterm(self):
        pod = self.application(annotations=SLEEP)
        connection = self.begin("")
        connection.getresponse().read()
        connection.request("GET", f"/?{self.wait}", headers=PROBE)
        self.await_peer("/gate")
        time.sleep(0.6)  # An idle handler would sleep in this time.
        self.assertEqual(pod.text("/?print=served"), "served")
        self.sigterm()
        self.gate.set()
        self.assertEqual(connection.getresponse().status, 200)
        self.assertEqual(pod.wait_exit(), 0)

    def test_a_sleeping_handler_serves_the_request_that_arrives_with_sigterm(self):
        pod = self.application(annotations=SLEEP)
        pod.text("/")
        pod.wait_for(lambda: len(pod.pids()) == 1, "the handler to sleep")
        os.kill(pod.pids()[0], signal.SIGSTOP)
        client = self.begin("print=served")
        self.sigterm()
        os.kill(pod.pids()[0], signal.SIGCONT)
        self.assertEqual(client.getresponse().read(), b"served")
        self.assertEqual(pod.wait_exit(), 0)

    def test_responses_close_their_connections(self):
        pod = self.application()
        client = self.begin(self.wait)
        self.await_peer("/gate")
        self.sigterm()
        pod.wait_for(self.refuses_connections, "the port to close")
        self.gate.set()
        self.assertEqual(client.getresponse().headers["Connection"], "close")
