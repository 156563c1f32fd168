# SPDX-License-Identifier: Apache-2.0
"""Clients of the API server, the kubelet API and etcd. They work in the cluster's network namespace."""

import contextlib
import http.client
import json
import ssl
from collections.abc import Container, Iterator
from typing import Any

from .system import HarnessError

CORE = "/api/v1/namespaces/default"
PODS = CORE + "/pods"
NETWORK_ERRORS = (OSError, http.client.HTTPException)
TIMEOUT_S = 300

Object = dict[str, Any]
Headers = dict[str, str] | None


class Client:
    """An HTTPS client that keeps its connections. Several threads may use it at once."""

    def __init__(self, host: str, port: int, tls: ssl.SSLContext, timeout_s: float = TIMEOUT_S) -> None:
        self.host, self.port, self.tls, self.timeout_s = host, port, tls, timeout_s
        self._idle: list[http.client.HTTPSConnection] = []

    def connect(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(self.host, self.port, context=self.tls, timeout=self.timeout_s)

    def request(self, method: str, path: str, body: str | None = None, headers: Headers = None) -> tuple[int, bytes]:
        """Returns the status and the body. If the server has closed an idle connection, it uses a new one."""
        def exchange(connection: http.client.HTTPSConnection) -> tuple[int, bytes]:
            try:
                connection.request(method, path, body, headers or {})
                response = connection.getresponse()
                result = response.status, response.read()
            except NETWORK_ERRORS:
                connection.close()
                raise
            self._idle.append(connection)
            return result

        with contextlib.suppress(IndexError, *NETWORK_ERRORS):
            return exchange(self._idle.pop())
        return exchange(self.connect())

    def page(self, path: str, headers: Headers = None) -> bytes:
        status, body = self.request("GET", path, None, headers)
        if status != 200:
            raise HarnessError(f"GET {path}: HTTP {status}: {body[:400]!r}")
        return body

    def try_page(self, path: str) -> bytes | None:
        """Returns None if the server is down or responds with an error."""
        try:
            return self.page(path)
        except (HarnessError, *NETWORK_ERRORS):
            return None

    @contextlib.contextmanager
    def stream(self, path: str) -> Iterator[http.client.HTTPResponse]:
        """Gives the response to a GET request, such as a watch, on a connection of its own."""
        with contextlib.closing(self.connect()) as connection:
            connection.request("GET", path)
            with connection.getresponse() as response:
                if response.status != 200:
                    raise http.client.HTTPException(f"GET {path}: HTTP {response.status}: {response.read(400)!r}")
                yield response

    def close_idle(self) -> None:
        with contextlib.suppress(IndexError):
            while True:
                self._idle.pop().close()


class Api(Client):
    """A client of the API server. A PATCH is a strategic merge patch."""

    def __init__(self, tls: ssl.SSLContext, timeout_s: float = TIMEOUT_S) -> None:
        super().__init__("127.0.0.1", 6443, tls, timeout_s)

    def send(self, method: str, path: str, body: Object | None = None) -> tuple[int, bytes]:
        media_type = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        return self.request(method, path, json.dumps(body) if body else None, {"Content-Type": media_type})

    def call(self, method: str, path: str, body: Object | None = None, accept: Container[int] = ()) -> Object:
        """Returns the response's object. `accept` lists the error statuses that count as success."""
        status, data = self.send(method, path, body)
        if status >= 300 and status not in accept:
            raise HarnessError(f"{method} {path}: HTTP {status}: {data[:400]!r}")
        return dict(json.loads(data))

    def find(self, path: str) -> Object | None:
        """Returns None if there is no such object."""
        found = self.call("GET", path, accept=[404])
        return None if found["kind"] == "Status" else found


def etcd(path: str, body: Object) -> Object:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 2379, timeout=TIMEOUT_S)) as connection:
        connection.request("POST", f"/v3/{path}", json.dumps(body))
        response = connection.getresponse()
        if response.status != 200:
            raise HarnessError(f"etcd {path}: HTTP {response.status}: {response.read(400)!r}")
        return dict(json.load(response))
