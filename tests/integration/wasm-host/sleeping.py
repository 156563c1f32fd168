# SPDX-License-Identifier: Apache-2.0
"""Tests which connections wake an HTTP handler that sleeps while it is idle."""

import os
import signal
import time

import serving
from host import KILLED, read, wait_for
from serving import Serving, connect, get

GUESTS = ("core", "component")
PROBE = {"User-Agent": "kube-probe/1.37"}
IDLE_MS = 300


class Sleeping(Serving):
    def child(self, c):
        return read(f"/proc/{c.pid}/task/{c.pid}/children").split()

    def asleep(self, c):
        wait_for(lambda: not self.child(c), "the handler to sleep")

    def sleeper(self):
        c = self.serving(sleep_after=IDLE_MS)
        self.assertEqual(get("/"), (200, b"hello\n"))  # The handler has now been awake.
        return c

    def test_a_request_wakes_it_and_then_it_sleeps_again(self):
        c = self.sleeper()
        for _ in range(3):
            self.asleep(c)
            self.assertEqual(get("/"), (200, b"hello\n"))
            self.assertEqual(len(self.child(c)), 1)
        self.assertEqual(c.status(), "running")

    def test_it_serves_before_it_sleeps_for_the_first_time(self):
        c = self.started("http", sleep_after=60000)
        wait_for(lambda: self.child(c), "its first child")
        self.assertEqual(get("/"), (200, b"hello\n"))

    def test_probes_do_not_wake_it(self):
        c = self.sleeper()
        self.asleep(c)
        for _ in range(3):
            self.assertEqual(get("/", headers=PROBE), (200, b""))
            connect().close()
            self.assertEqual(self.child(c), [])

    def test_probes_do_not_keep_it_awake(self):
        c = self.sleeper()

        def probed():
            time.sleep(0.1)  # A connection that has sent no data yet keeps the handler awake.
            get("/", headers=PROBE)
            return not self.child(c)

        wait_for(probed, "the handler to sleep between probes")

    def test_it_does_not_sleep_while_a_probe_fails(self):
        c = self.sleeper()
        self.assertEqual(get("/status?503", headers=PROBE)[0], 503)
        time.sleep(3 * IDLE_MS / 1000)
        self.assertEqual(len(self.child(c)), 1)
        self.assertEqual(get("/status?503", headers=PROBE)[0], 503)

    def test_silent_connections_do_not_block_others(self):
        c = self.sleeper()
        self.asleep(c)
        silent = [connect() for _ in range(5)]
        self.assertEqual(get("/"), (200, b"hello\n"))
        silent[0].sendall(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
        self.assertTrue(silent[0].recv(100).startswith(b"HTTP/1.1 200"))
        for client in silent:
            client.close()

    def test_concurrent_requests_all_get_responses(self):
        c = self.sleeper()
        self.asleep(c)
        clients = [serving.begin("/") for _ in range(40)]
        for client in clients:
            self.assertTrue(client.recv(100).startswith(b"HTTP/1.1 200"))
            client.close()

    def test_a_request_that_takes_long_is_finished(self):
        self.sleeper()
        self.assertEqual(get(f"/sleep?{4 * IDLE_MS}")[0], 200)

    def test_sigterm_asleep_and_awake(self):
        c = self.sleeper()
        self.asleep(c)
        c.kill()
        self.assertEqual(c.wait().code, 0)
        c = self.serving(sleep_after=60000)
        client = serving.begin("/sleep?500")
        wait_for(lambda: self.child(c), "a child")
        time.sleep(0.1)
        c.kill()
        self.assertTrue(client.recv(100).startswith(b"HTTP/1.1 200"))
        self.assertEqual(c.wait().code, 0)

    def test_the_container_exits_when_the_serving_child_is_killed(self):
        c = self.sleeper()
        get("/")
        os.kill(int(self.child(c)[0]), signal.SIGKILL)
        self.assertEqual(c.wait().code, KILLED)

    def test_the_serving_child_does_not_outlive_the_container(self):
        c = self.serving(sleep_after=60000)
        child = wait_for(lambda: self.child(c), "a child")[0]
        c.kill("KILL")
        self.assertEqual(c.wait().code, KILLED)
        wait_for(lambda: not os.path.exists(f"/proc/{child}") or "Z" in read(f"/proc/{child}/stat"), "child exit")
