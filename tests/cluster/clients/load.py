# SPDX-License-Identifier: Apache-2.0
"""HTTP clients that count what happens to their requests."""

import asyncio
import collections
import concurrent.futures
import contextlib
import dataclasses
import errno
import re
import threading
import time
from collections.abc import Collection, Iterator

from testkit.network import Namespace
from testkit.system import TIME_SCALE

HUNG_AFTER_S = 5 * TIME_SCALE
SLOW_AFTER_S = 1  # TCP repeats a lost SYN after this time.
KEPT_ALIVE_PAUSE_S = 0.05
REQUEST_ERRORS = (OSError, EOFError, ValueError, asyncio.TimeoutError)

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


@dataclasses.dataclass
class Failure:
    time: float  # at which the request began
    client: str
    reason: str


@dataclasses.dataclass
class Counts:
    requests: int = 0
    slow: int = 0
    failures: list[Failure] = dataclasses.field(default_factory=list)

    def reasons(self) -> collections.Counter[str]:
        return collections.Counter(failure.reason for failure in self.failures)


@dataclasses.dataclass
class Load:
    new: Counts = dataclasses.field(default_factory=Counts)  # the first request of each connection
    kept_alive: Counts = dataclasses.field(default_factory=Counts)  # further requests


def failure_reason(error: Exception) -> str:
    if isinstance(error, asyncio.TimeoutError):
        return "hung"
    if isinstance(error, OSError):
        return errno.errorcode.get(error.errno or 0, str(error))
    return "closed" if isinstance(error, EOFError) else str(error)


class Client:
    """It runs in one thread, which is in the network namespace of a machine."""

    def __init__(self, name: str, address: str, has_ended: threading.Event) -> None:
        self.name, self.address, self.has_ended = name, address, has_ended
        self.load = Load()

    async def _exchange(self, connection: Connection | None, keeps_alive: bool) -> Connection | None:
        reader, writer = connection or await asyncio.open_connection(self.address, 80)
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(writer.close)
            writer.write(b"GET / HTTP/1.1\r\nHost: web\r\n%s\r\n" % (b"" if keeps_alive else b"Connection: close\r\n"))
            head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
            length = re.search(r"content-length: (\d+)", head)
            if " 200 " not in head or not length:
                raise ValueError(head.splitlines()[0])
            await reader.readexactly(int(length[1]))
            if not keeps_alive or "connection: close" in head:
                return None
            cleanup.pop_all()
        return reader, writer

    async def _request(self, connection: Connection | None = None, keeps_alive: bool = False) -> Connection | None:
        """Returns the connection if it can take another request."""
        counts, began = self.load.kept_alive if connection else self.load.new, time.time()
        counts.requests += 1
        try:
            connection = await asyncio.wait_for(self._exchange(connection, keeps_alive), HUNG_AFTER_S)
        except REQUEST_ERRORS as error:
            counts.failures.append(Failure(began, self.name, failure_reason(error)))
            return None
        counts.slow += time.time() - began >= SLOW_AFTER_S
        return connection

    async def _keep_alive(self) -> None:
        connection = None
        while not self.has_ended.is_set():
            connection = await self._request(connection, keeps_alive=True)
            await asyncio.sleep(KEPT_ALIVE_PAUSE_S)
        if connection:
            connection[1].close()

    async def send(self, requests_per_s: float) -> Load:
        """Opens connections at a steady rate, also while earlier ones hang."""
        tasks: list[asyncio.Task[object]] = [asyncio.create_task(self._keep_alive())]
        due = time.monotonic()
        while not self.has_ended.is_set():
            tasks.append(asyncio.create_task(self._request()))
            due = max(due + 1 / requests_per_s, time.monotonic() - 0.1)  # A stall is followed by no large burst.
            await asyncio.sleep(due - time.monotonic())
        await asyncio.gather(*tasks)
        return self.load


def add_counts(total: Counts, parts: Collection[Counts]) -> None:
    for part in parts:
        total.requests += part.requests
        total.slow += part.slow
        total.failures += part.failures


@contextlib.contextmanager
def sending_requests(machines: dict[str, Namespace], address: str, requests_per_s: float) -> Iterator[Load]:
    """The machines share the rate. The counts are complete when the block has ended."""
    total, has_ended = Load(), threading.Event()

    def send_from(name: str) -> Load:
        with machines[name].entered():
            return asyncio.run(Client(name, address, has_ended).send(requests_per_s / len(machines)))

    with concurrent.futures.ThreadPoolExecutor(len(machines)) as pool:
        jobs = [pool.submit(send_from, name) for name in machines]
        try:
            yield total
        finally:
            has_ended.set()
    add_counts(total.new, [job.result().new for job in jobs])
    add_counts(total.kept_alive, [job.result().kept_alive for job in jobs])
