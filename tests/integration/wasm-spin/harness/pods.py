# SPDX-License-Identifier: Apache-2.0
"""Pods under `oarsman play`."""

import base64
import contextlib
import dataclasses
import http.client
import json
import os
import re
import socket
import unittest
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from testkit.api import Object
from testkit.play import Play, write_manifests

from .images import Files, as_bytes
from .namespace import PEER, TIMEOUT_S, host, paths, scratch
from .peer import Peer, Responder

CONFIG = {"apiVersion": "oarsman.dev/v1alpha1", "kind": "OarsmanConfiguration",
          "wasm": {"textFormat": True, "compileTimeout": f"{TIMEOUT_S:.0f}s"}}
FAILURE = re.compile(r": (Failed|\w+Error|ErrImage\w+): |: exited with [1-9]")


@dataclasses.dataclass
class Response:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def text(self) -> str:
        return self.body.decode(errors="replace")


def manifests(name: str, image: str, port: int, *, env: dict[str, str] | None = None,
              annotations: dict[str, str] | None = None, secrets: Files | None = None,
              mounts: dict[str, Path] | None = None, spec: Object | None = None, **fields: Any) -> list[Object]:
    """Returns a pod and its Secret. Other keywords are fields of the container."""
    container = {"name": "c", "image": image, "ports": [{"containerPort": port}],
                 "env": [{"name": key, "value": value} for key, value in (env or {}).items()], **fields}
    pod = {"restartPolicy": "Never", "containers": [container], "hostAliases": [{"ip": PEER, "hostnames": ["peer"]}],
           "dnsPolicy": "None", "dnsConfig": {"nameservers": [PEER]}, **(spec or {})}
    volumes: list[Object] = [{"name": "secrets", "secret": {"secretName": name}}] if secrets else []
    mounted, data = [], {}
    for i, (path, content) in enumerate((secrets or {}).items()):
        data[f"file{i}"] = base64.b64encode(as_bytes(content)).decode()
        mounted.append({"name": "secrets", "mountPath": path, "subPath": f"file{i}", "readOnly": True})
    for i, (path, source) in enumerate((mounts or {}).items()):
        volumes.append({"name": f"host{i}", "hostPath": {"path": str(source)}})
        mounted.append({"name": f"host{i}", "mountPath": path})
    pod["volumes"] = volumes + pod.get("volumes", [])
    container["volumeMounts"] = mounted + container.get("volumeMounts", [])
    return [{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "data": data},
            {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "annotations": annotations or {}},
             "spec": pod}]


class Pod(Play):
    """One run of `oarsman play`. Runs share the state directory for its compiled code, so only one can be active."""

    def __init__(self, image: str, *, port: int = 80, replicas: int = 1, objects: Iterable[Object] = (),
                 node: Object | None = None, **options: Any) -> None:
        self.port, self.replicas, directory = port, replicas, scratch()
        documents = list(objects)
        for i in range(replicas):
            documents += manifests(f"app{i}", image, port, **options)
        (directory / "config.yaml").write_text(json.dumps(CONFIG | (node or {})))
        super().__init__(paths.programs / "oarsman", paths.work, f"--cgroup-root=/{host.GROUP}",
                         f"--config={directory}/config.yaml", write_manifests(directory / "pods.yaml", *documents),
                         state=paths.state, log=directory / "log", timeout_s=TIMEOUT_S)

    def logs(self) -> list[str]:
        return re.findall(r"^\S+/\S+ \| (.*)", self.output(), re.MULTILINE)

    def events(self) -> str:
        """Returns the events, container states and termination messages."""
        return re.sub(r"^\S+/\S+ \| .*\n?", "", self.output(), flags=re.MULTILINE)

    def wait_log(self, text: str) -> str:
        return self.wait_for(lambda: next((line for line in self.logs() if text in line), None), f'the line "{text}"')

    def wait_failure(self) -> str:
        self.wait_for(lambda: FAILURE.search(self.events()) or self.poll(), "a failure")
        return self.events()

    def wait_listening(self) -> "Pod":
        def listening() -> bool:
            assert not FAILURE.search(self.events()), "the pod failed to start"
            try:
                for replica in range(self.replicas):
                    self.connect(replica).close()
            except (OSError, LookupError):
                return False
            return True
        self.wait_for(listening, f"port {self.port} to open")
        return self

    def address(self, replica: int = 0) -> str:
        if found := re.search(rf"\bapp{replica} is at ([\d.]+):", self.events()):
            return found[1]
        raise LookupError("the pod has no address yet, or declares no port")

    def connect(self, replica: int = 0) -> socket.socket:
        return socket.create_connection((self.address(replica), self.port), TIMEOUT_S)

    def connection(self, replica: int = 0) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(self.address(replica), self.port, timeout=TIMEOUT_S)

    def request(self, target: str, method: str = "GET", body: Any = None, headers: dict[str, str] | None = None,
                replica: int = 0) -> Response:
        with contextlib.closing(self.connection(replica)) as connection:
            connection.request(method, target, body, headers or {})
            response = connection.getresponse()
            return Response(response.status, response.headers, response.read())

    def text(self, target: str, *args: Any, **options: Any) -> str:
        """Returns the body of a response that must have the status 200."""
        response = self.request(target, *args, **options)
        assert response.status == 200, f"{target}: {response.status} {response.text}\n{self.output()}"
        return response.text

    def pids(self) -> list[int]:
        """Returns the processes of oarsman-wasm, the oldest first."""
        found = []
        for link in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if any(os.path.samefile(link / "exe", paths.programs / name)
                       for name in ("oarsman-wasm", "oarsman-wasm-db")):
                    found.append(int(link.name))
        return sorted(found)

    def stop(self, grace_s: float | None = 1) -> None:
        super().stop(grace_s)


class TestCase(unittest.TestCase):
    maxDiff = None
    active: Pod | None = None

    def start(self, image: str, **options: Any) -> Pod:
        """Stops the test's previous pod, and starts a new one."""
        if self.active:
            self.active.stop()
        self.active = Pod(image, **options)
        self.addCleanup(self.active.stop)
        return self.active

    def serve(self, image: str, **options: Any) -> Pod:
        return self.start(image, **options).wait_listening()

    def peer(self, responder: Responder | None = None, tls: bool = False, port: int = 0) -> Peer:
        peer = Peer(responder, tls, port)
        self.addCleanup(peer.stop)
        return peer
