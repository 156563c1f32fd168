# SPDX-License-Identifier: Apache-2.0
"""A client of the API server that waits out its restarts."""

import contextlib
import json
import threading
import time

from journal import PATIENCE_S, Stuck
from testkit.api import NETWORK_ERRORS, Api


class RetryingApi(Api):
    def __init__(self, tls, journal):
        super().__init__(tls, PATIENCE_S)
        self.journal = journal
        self.ready = threading.Event()  # A server that is still starting rejects valid requests.
        self.ready.set()

    def call(self, method, path, body=None, accept=()):
        deadline = time.monotonic() + PATIENCE_S
        while True:
            self.journal.poll("the API server", self.ready.is_set)
            try:
                status, data = self.send(method, path, body)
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
