# SPDX-License-Identifier: Apache-2.0
"""HTTPS clients that keep their connections: a plain one, and one for the API server that waits out its restarts."""

import contextlib
import http.client
import json
import threading
import time

from journal import PATIENCE_S, Stuck

NETWORK_ERRORS = (OSError, http.client.HTTPException)
CORE = "/api/v1/namespaces/default"
PODS = CORE + "/pods"


class Client:
    def __init__(self, host, port, tls):
        self.host, self.port, self.tls = host, port, tls
        self._idle = []

    def connect(self):
        return http.client.HTTPSConnection(self.host, self.port, context=self.tls, timeout=PATIENCE_S)

    def request(self, method, path, body=None, headers=None):
        """Returns the status and the body. If the server has closed an idle connection, it uses a new one."""
        with contextlib.suppress(IndexError, *NETWORK_ERRORS):
            return self._exchange(self._idle.pop(), method, path, body, headers)
        return self._exchange(self.connect(), method, path, body, headers)

    def _exchange(self, connection, method, path, body, headers):
        try:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            result = response.status, response.read()
        except NETWORK_ERRORS:
            connection.close()
            raise
        self._idle.append(connection)
        return result

    @contextlib.contextmanager
    def stream(self, path):
        """Gives the response to a GET request on a connection of its own."""
        with contextlib.closing(self.connect()) as connection:
            connection.request("GET", path)
            with connection.getresponse() as response:
                if response.status != 200:
                    raise http.client.HTTPException(f"GET {path}: {response.status} {response.read(300)!r}")
                yield response

    def close_idle(self):
        with contextlib.suppress(IndexError):
            while True:
                self._idle.pop().close()


class Api(Client):
    def __init__(self, tls, journal):
        super().__init__("127.0.0.1", 6443, tls)
        self.journal = journal
        self.ready = threading.Event()  # A server that is still starting rejects valid requests.
        self.ready.set()

    def call(self, method, path, body=None, accept=()):
        """Returns the response's object. `accept` lists the error statuses that count as success."""
        media_type = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        deadline = time.monotonic() + PATIENCE_S
        while True:
            self.journal.poll("the API server", self.ready.is_set)
            try:
                status, data = self.request(method, path, body and json.dumps(body), {"Content-Type": media_type})
            except NETWORK_ERRORS as error:
                status, data = 503, repr(error)
            if status < 300 or status in accept:
                return json.loads(data)
            if (status < 500 and status != 429) or time.monotonic() > deadline:
                raise Stuck(f"{method} {path}: {status} {data[:400]}")
            self.journal.pause(0.5)

    def create(self, path, body):
        self.call("POST", path, body, accept=[409])  # The response to an earlier attempt may have been lost.

    def delete(self, path):
        self.call("DELETE", path, accept=[404])

    def watch(self, path, on_list, on_event):
        """Lists and watches a collection until the run stops."""
        while True:
            listed = self.call("GET", path)
            on_list(listed["items"])
            query = f"?watch=true&resourceVersion={listed['metadata']['resourceVersion']}"
            with contextlib.suppress(json.JSONDecodeError, *NETWORK_ERRORS), self.stream(path + query) as response:
                for event in map(json.loads, response):
                    if event["type"] == "ERROR":
                        break
                    on_event(event["type"], event["object"])
            self.journal.pause(0.5)
