# SPDX-License-Identifier: Apache-2.0
"""Drives the guests "services" and "services-async"."""

import json
import re
from collections.abc import Sequence
from typing import Any, TypeVar

from .images import spin_image
from .peer import certificates
from .pods import TestCase
from .servers import Server

CONFIG = "/runtime-config.toml"
OK = "Ok(())"
S = TypeVar("S", bound=Server)


def application(hosts: Sequence[str] = (), stores: Sequence[str] = ("default",),
                databases: Sequence[str] = ("default",), models: Sequence[str] = ()) -> str:
    return spin_image('spin_manifest_version = 2\napplication.name = "services"\n' + "".join(f"""
        [[trigger.http]]
        route = "/{name}"
        component = "{name}"
        [component.{name}]
        source = "{name}.wasm"
        variables = {{ colour = "blue" }}
        allowed_outbound_hosts = {json.dumps(hosts)}
        key_value_stores = {json.dumps(stores)}
        ai_models = {json.dumps(models)}
        sqlite_databases = {json.dumps(databases)}
    """ for name in ("services", "services-async")))


def ca_bundle() -> dict[str, str]:
    return {"/etc/ssl/certs/ca-certificates.crt": (certificates() / "ca.crt").read_text()}


class ServiceTest(TestCase):
    def keep(self, server: S) -> S:
        """Keeps a server running until the end of the test."""
        self.addCleanup(server.stop)
        return server

    def call(self, interface: str, name: str, *calls: str, replica: int = 0) -> list[str]:
        """Runs calls whose words are separated by " | ", and returns their results without the names of Rust types."""
        assert self.active
        script = "\n".join([f"{interface} | {name}", *calls]).replace(" | ", "\t")
        route = "/services-async" if interface.endswith("-async") else "/services"
        text = self.active.text(route, "POST", script.encode(), replica=replica)
        return re.sub(r"\b[A-Z]\w*::", "", text).split("\n")[:max(len(calls), 1)]

    def check(self, interface: str, name: str, *steps: tuple[str, str], **options: Any) -> None:
        """Runs pairs of a call and its expected result in one request. In a result, "..." matches any text."""
        results = self.call(interface, name, *(call for call, _ in steps), **options)
        for (call, expected), result in zip(steps, results, strict=True):
            if not re.fullmatch(".*".join(map(re.escape, expected.split("..."))), result):
                self.fail(f"{interface}: {call[:200]}\nexpected: {expected[:500]}\nreceived: {result[:500]}")
