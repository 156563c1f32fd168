# SPDX-License-Identifier: Apache-2.0
"""The images of workload.c, and the server that controls its processes in one pod."""

import asyncio
import contextlib
import dataclasses
import pathlib
import re
import socket
import struct
import time

from case import IMAGE
from mkimage import Blobs, Image, Layer, Registry
from testkit.api import Object
from testkit.cluster import REGISTRY
from testkit.system import run

HANDLERS = re.compile("postStart|preStop|startup|liveness|readiness")
WARM_UP_S = 0.2  # Like a real server, a new run fails its readiness probe for a moment.
SO_PEERGROUPS = 59
ODD_GROUP = 2000  # "extra", the group in the USER of the image "odd"
TAGS: dict[str, Object] = {
    "1": {},
    "2": {"Env": ["FROM_IMAGE=2"], "User": "user", "WorkingDir": "/tmp"},
    "odd": {"Env": ["FROM_IMAGE=$(A)", "A=image"], "User": "4242:extra", "StopSignal": "SIGUSR1"},
    "volumes": {"Volumes": {"/data": {}, "/mnt/a/../image-volume/": {}}},
}


def push_images(directory: pathlib.Path) -> None:
    program = directory / "workload"
    run("cc", "-D_GNU_SOURCE", "-Os", "-static", "-s", "-o", program, pathlib.Path(__file__).with_name("workload.c"))
    layer = (Layer().file("workload", program.read_bytes(), mode=0o755).dir("etc").dir("mnt").dir("tmp", mode=0o1777)
             .dir("data", uid=1000).file("data/key", "from the image").symlink("link", "mnt")
             .symlink("device-link", "/dev")
             .file("etc/passwd", "root:x:0:0::/root:/\nuser:x:1000:1000::/home/user:/\n")
             .file("etc/group", "root:x:0:\nuser:x:1000:user\nextra:x:2000:user\r\nmore:x:3000:root,user\n"))
    for tag, config in TAGS.items():
        blobs = Blobs()
        image = Image([layer], {"Entrypoint": ["/workload"], **config})
        Registry(REGISTRY).push(blobs, image.build(blobs), IMAGE.rpartition("/")[2], tag)


@dataclasses.dataclass
class Run:
    """One run of a container, from the start of its main process."""

    pid: int
    greeting: str
    writer: asyncio.StreamWriter
    user: tuple[int, int, list[int]] = (0, 0, [])  # the UID, the GID and the sorted groups
    started_at: float = dataclasses.field(default_factory=time.monotonic)
    alive: bool = True
    has_power: bool = True
    events: list[str] = dataclasses.field(default_factory=list)  # hooks, signals and the end
    requests: dict[str, str] = dataclasses.field(default_factory=dict)  # the last one of each hook and probe
    failing: set[str] = dataclasses.field(default_factory=set)  # hooks and probes
    held_in: str = ""
    released: asyncio.Event = dataclasses.field(default_factory=asyncio.Event)


class Workload:
    """Records what the processes of one pod report. A hook, a probe or a signal gets its response at once, unless
    `hold` names its container and state."""

    def __init__(self, on_signal: dict[str, int | None], message_paths: dict[str, str]) -> None:
        self.on_signal, self.message_paths = on_signal, message_paths
        self.runs: dict[str, list[Run]] = {}
        self.hold = ("", "")
        self.changed_at = time.monotonic()
        self._tasks: set[asyncio.Task[None]] = set()

    def live(self, container: str) -> Run | None:
        return next((each for each in self.runs.get(container, []) if each.alive), None)

    def live_runs(self) -> dict[str, Run]:
        return {name: each for name, runs in self.runs.items() for each in runs if each.alive}

    def state(self, container: str) -> str:
        if current := self.live(container):
            return current.held_in or "running"
        return "exited" if container in self.runs else "waiting"

    def exit(self, container: str, current: Run, code: int) -> None:
        """Only odd codes come with a termination message, so that the fallback to the log is used, too."""
        if current.alive and not any(event.startswith("exit") for event in current.events):
            self._record(current, f"exit {code}")
            current.writer.write(f"{code} {self.message_paths.get(container, '') if code % 2 else ''}\n".encode())

    def release(self) -> None:
        """Ends all holds but the one that `hold` names."""
        for name, current in self.live_runs().items():
            if current.held_in and (name, current.held_in) != self.hold:
                current.released.set()
                current.held_in, current.released = "", asyncio.Event()
                self.changed_at = time.monotonic()

    def cut_power(self) -> None:
        """The test kills a node's processes one after another, so a container can notice that its terminal is gone."""
        for current in self.live_runs().values():
            current.has_power = False

    def accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._tasks.add(task := asyncio.create_task(self._serve(reader, writer)))
        task.add_done_callback(self._tasks.discard)

    def close(self) -> None:
        """Ends all processes: each exits when its connection closes."""
        for task in self._tasks:
            task.cancel()

    def _record(self, current: Run, event: str) -> None:
        current.events.append(event)
        self.changed_at = time.monotonic()

    async def _pass(self, container: str, current: Run, state: str) -> None:
        if self.hold == (container, state):
            current.held_in, self.changed_at = state, time.monotonic()
            await current.released.wait()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(ConnectionError):
            if not (line := (await reader.readline()).decode(errors="replace").rstrip("\n")):
                return
            kind, container, detail = line.split(" ", 2)
            if kind == "run":
                await self._serve_run(container, detail, reader, writer)
                return
            while not (current := self.live(container)):  # A hook can be faster than the main process.
                if reader.at_eof():
                    return
                await asyncio.sleep(0.02)
            kind = next(iter(HANDLERS.findall(f"{kind} {detail}")), "unknown")
            current.requests[kind] = detail
            if kind in ("postStart", "preStop"):
                self._record(current, kind)
            await self._pass(container, current, kind)
            is_warming_up = kind == "readiness" and time.monotonic() - current.started_at < WARM_UP_S
            writer.write(b"1\n" if kind in current.failing or is_warming_up else b"0\n")

    async def _serve_run(self, container: str, greeting: str, reader: asyncio.StreamReader,
                         writer: asyncio.StreamWriter) -> None:
        async def react() -> None:
            await self._pass(container, current, "signalled")
            if (code := self.on_signal.get(container, 0)) is not None:
                self.exit(container, current, code)

        peer = writer.get_extra_info("socket")
        pid, uid, gid = struct.unpack("3i", peer.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
        groups = peer.getsockopt(socket.SOL_SOCKET, SO_PEERGROUPS, 256) if peer.family == socket.AF_UNIX else b""
        current = Run(pid, greeting, writer, (uid, gid, sorted(memoryview(groups).cast("i"))))
        self.runs.setdefault(container, []).append(current)
        self._record(current, "start")
        try:
            while line := await reader.readline():
                if not current.has_power:
                    continue
                self._record(current, f"signal {int(line)}")
                self._tasks.add(asyncio.create_task(react()))
        finally:
            current.alive = False
            self._record(current, "end")
