# SPDX-License-Identifier: Apache-2.0
"""The servers that tests/wasm/get-services installs, and sqld. Each listens on PEER."""

import functools
import http.client
import json
import subprocess
from pathlib import Path
from typing import Any

from .namespace import PEER, TESTS, wait_for
from .servers import PASSWORD, Server


@functools.cache
def installed() -> Path:
    return Path(subprocess.check_output([TESTS / "wasm/get-services", "--check"], text=True).strip())


class Vault(Server):
    user, ready, url = 0, "Development mode should NOT", "http://peer:8200"

    def __init__(self) -> None:
        super().__init__()
        self.command = [f"{installed()}/bin/vault", "server", "-dev", "-dev-no-store-token",
                        f"-dev-root-token-id={PASSWORD}", f"-dev-listen-address={PEER}:8200"]
        self.start()

    def put(self, path: str, **data: object) -> None:
        def attempt() -> bool:
            connection = http.client.HTTPConnection(PEER, 8200)
            connection.request("POST", f"/v1/secret/data/{path}", json.dumps({"data": data}),
                               {"X-Vault-Token": PASSWORD, "Connection": "close"})
            with connection.getresponse() as response:
                return response.status == 200
        wait_for(attempt, "Vault's key-value engine")


class Llama(Server):
    user, ready, url = 0, "all slots are idle", "http://peer:8080"

    def __init__(self) -> None:
        super().__init__()
        self.command = [f"{installed()}/bin/llama-server", "--model", f"{installed()}/model.gguf", "--host", PEER,
                        "--port", "8080", "--api-key", PASSWORD, "--threads", "1", "--ctx-size", "512", "--temp", "0",
                        "--embeddings", "--pooling", "mean", "--chat-template", "chatml", "--offline"]
        self.start()


class Sqld(Server):
    ready, url = "listening for incoming user HTTP", "http://peer:8081"

    def __init__(self, program: str) -> None:
        super().__init__()
        self.command = [program, "--http-listen-addr", f"{PEER}:8081", "--http-self-url", f"http://{PEER}:8081"]
        self.start()


class Collector(Server):
    user, ready = 0, "listening"
    grpc_url, url, grpc_tls_url = "http://peer:4317", "http://peer:4318", "https://peer:4319"

    def __init__(self) -> None:
        super().__init__()
        self.command = [f"{installed()}/python/bin/python", f"{TESTS}/wasm/services/collector.py", PEER]
        self.start()

    def spans(self) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.log.read_text().split("\n")[:-1] if line.startswith("{")]

    def span(self, **fields: object) -> dict[str, Any]:
        """Waits for a span with these fields."""
        found: dict[str, Any] = wait_for(
            lambda: next((span for span in self.spans() if fields.items() <= span.items()), {}), f"the span {fields}")
        return found
