# SPDX-License-Identifier: Apache-2.0
"""Lists everything that an oarsman node could leak, and compares two such lists.

Interfaces, addresses, routes and nftables rules are those of the whole network namespace.
"""

import contextlib
import glob
import os
import re
import time
from collections.abc import Iterator

from .cluster import Node
from .system import Argument, HarnessError, entries, read, run

BASELINE_S, BASELINE_TRIES = 1, 30
TEMPORARY = re.compile(r"\.(.+?)(\.backup)?\.tmp")
# The cgroups for compilations last as long as the agent, and a plugin's socket as long as the plugin.
TRANSIENT = re.compile(r"(oarsman-compile((/|%2F)\d)?|device-plugins/test-\d+\.sock)$")

Snapshot = dict[str, set[str]]


class Inventory:
    def __init__(self, node: Node, root: Argument | None = None) -> None:
        """Ignores the mounts that exist now. `root` is the agent's root directory, if a flag has changed it."""
        self.node, self.root = node, root or node.directory / "root"
        # The namespace has copies of the mounts of other tests, and a copy vanishes when its test ends.
        self.ignored_mounts = {point for point, _, _ in node.mounts()}
        self.allows_temporary_files = False

    def snapshot(self) -> Snapshot:
        def ip(*arguments: str) -> list[str]:
            return run("ip", *arguments).splitlines()

        agent = self.node.agent_pid()
        pids = [pid for pid, fields in self.node.processes().items()
                if pid != agent and (fields[0] != "Z" or int(fields[1]) == agent)]  # The agent must reap its children.
        pids = [pid for pid in pids if read(f"/proc/{pid}/cmdline") != "oarsman-prober\0"]  # It stays for ten minutes.
        return {
            "mounts": {" ".join(mount) for mount in self.node.mounts() if mount[0] not in self.ignored_mounts},
            "files": set(self._files()),
            "loop devices": set(self._loop_devices()),
            "cgroups": set(self.node.cgroups()),
            "processes": {f"{pid} " + read(f"/proc/{pid}/cmdline").replace("\0", " ").strip() for pid in pids},
            "namespaces": set(namespaces(agent, pids)),
            "interfaces": {line.split(":")[1].split("@")[0].strip() for line in ip("-o", "link")},
            "addresses": {" ".join(line.split()[1:4]) for line in ip("-o", "addr") if " fe80:" not in line},
            "routes": {line.replace("linkdown", "").strip() for line in ip("route")},
            "nft": set(nft_rules()),
            "containerd": set(self._containerd_objects()),
        }

    def baseline(self) -> Snapshot:
        """Waits for two equal snapshots. A single one may have a file or a child process that is about to go."""
        latest = self.snapshot()
        for _ in range(1, BASELINE_TRIES):
            time.sleep(BASELINE_S)
            previous, latest = latest, self.snapshot()
            if latest == previous:
                return latest
        raise HarnessError("\n    ".join(["the idle node keeps changing:", *differences(previous, latest)]))

    def _files(self) -> Iterator[str]:
        node, inner = self.node, str(self.node.path(""))
        mounted = self.root, node.run_directory, "/run/netns", "/var/log/containers"
        for top in node.directory / "state", node.directory / "logs", *map(node.path, mounted):
            for directory, directories, files in os.walk(top):
                if directory.endswith("/images/ingest"):
                    continue  # Each process has a directory with a random name. The next start removes stale ones.
                if directory.endswith("/images/fields"):
                    continue  # This cache is optional: after a failed write, the next start fills it.
                if directory == str(top) and "snapshots" in directories:
                    directories.remove("snapshots")  # Timers write these files, and their names are fixed.
                if re.search("/images/layers/[^/]+$", directory) and "fs" in directories:
                    directories.remove("fs")  # After an error, a layer may be a directory instead of an EROFS file.
                    files.append("fs")
                parent = re.sub("(/images/ingest)/[^/]+", r"\1/*", directory).removeprefix(inner)
                for name in directories + files:
                    if name.endswith(".backup") and name.removesuffix(".backup") in files:
                        continue  # A backup is optional: after a failed write, the next save or start creates it.
                    if self.allows_temporary_files and (match := TEMPORARY.fullmatch(name)) and match[1] in files:
                        continue  # The cleanup after a failed write may fail too. The next write reuses this file.
                    yield f"{parent}/{name}"

    def _loop_devices(self) -> Iterator[str]:
        """The agent may keep one device for each layer in its store. Any other device is a leak."""
        files = self.node.loop_devices()
        for path in files:
            if path.startswith(f"{self.node.directory}/state/") and (files.count(path) > 1 or not os.path.exists(path)):
                yield path

    def _containerd_objects(self) -> Iterator[str]:
        """Yields the sandboxes, containers and pod addresses of the node's containerd, if it has one."""
        if (self.node.directory / "containerd").exists():
            yield from glob.glob(f"{self.node.directory}/containerd/io.containerd.grpc.v1.cri/*/*")
            yield from glob.glob(str(self.node.path("/var/lib/cni/addresses/*/[0-9]*")))


def descriptors(pid: int) -> Iterator[str]:
    """Yields the target of each descriptor, or the protocol of a socket."""
    for number in entries(f"/proc/{pid}/fd"):
        path = f"/proc/{pid}/fd/{number}"
        with contextlib.suppress(OSError):  # The descriptor was closed meanwhile.
            target = os.readlink(path).removesuffix(" (deleted)")  # Another process may have replaced the file.
            is_socket = target.startswith("socket:")
            yield os.getxattr(path, "system.sockprotoname").decode().rstrip("\0") if is_socket else target


def namespaces(agent: int, pids: list[int]) -> Iterator[str]:
    """Yields the network namespaces of the processes, and the namespaces that the agent has open."""
    for pid in pids:
        with contextlib.suppress(OSError):
            yield os.readlink(f"/proc/{pid}/ns/net")
    yield from (f"the agent holds {target}" for target in descriptors(agent)
                if re.match(r"(net|ipc|uts|pid|user):\[", target))


def nft_rules() -> Iterator[str]:
    """Yields each line of the rule set behind the table and the chain that contain it."""
    blocks = []
    for line in run("nft", "list", "ruleset").splitlines():
        if " expires " in line:  # the addresses of pods that are gone, which the kernel removes by itself
            continue
        line = re.sub(r"counter packets \d+ bytes \d+", "counter", line.strip())
        if line.endswith("{"):
            blocks.append(line)
        yield " ".join(blocks) + " " + line
        if line == "}":
            blocks.pop()


def differences(before: Snapshot, after: Snapshot) -> list[str]:
    """Returns a line such as "+ mounts: …" for each new object, and one with "-" for each missing one."""
    return [f"{sign} {kind}: {line}" for kind in before
            for sign, lines in (("+", after[kind] - before[kind]), ("-", before[kind] - after[kind]))
            for line in sorted(lines) if not TRANSIENT.search(line)]
