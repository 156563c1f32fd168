# SPDX-License-Identifier: Apache-2.0
"""A control plane and its nodes, as the scripts in tests/cluster create them.

    with start_cluster("n1", "n2") as cluster:
        cluster.start_registry("busybox", "pause")
        Node(cluster, "n1").start()
        Node(cluster, "n2", "kubelet").start()
        cluster.api.call("POST", PODS, pod)
"""

import contextlib
import ctypes
import functools
import glob
import os
import pathlib
import re
import ssl
from collections.abc import Iterator
from typing import IO

from .api import Api, Client
from .system import TESTS, Argument, all_pids, read, run, stat_fields

REGISTRY = "127.0.0.1:5000"
BUSYBOX = f"{REGISTRY}/busybox:1"
KUBELET_PORT = 10250
CLONE_NEWNET = 0x40000000
COMMAND_TIMEOUT_S = 600


def build(option: str) -> pathlib.Path:
    """Returns the directory of a program of build-controlplane. A first build needs the machine's network."""
    return pathlib.Path(run(TESTS / "cluster/build-controlplane", option))


def enter_network(namespace: IO[bytes]) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET) < 0:
        raise OSError(ctypes.get_errno(), f"cannot enter {namespace.name}")


class Cluster:
    """A running control plane. Its clients have the administrator's certificate."""

    def __init__(self, directory: Argument) -> None:
        self.directory = pathlib.Path(directory)
        exports = (self.directory / "env").read_text()
        self.variables: dict[str, str] = dict(re.findall(r"^export (\w+)=(.*?)(?::\$PATH)?$", exports, re.MULTILINE))
        self.tls = ssl.create_default_context(cafile=self.directory / "pki/ca.crt")
        self.tls.load_cert_chain(self.directory / "pki/admin.crt", self.directory / "pki/admin.key")
        self.api = Api(self.tls)
        self.cleanup = contextlib.ExitStack()  # After pop_all(), the cluster outlives this process.

    def command(self, *arguments: Argument) -> list[Argument]:
        return [TESTS / "cluster/cluster", "-d", self.directory, *arguments]

    def tool(self, *arguments: Argument, stdin: str = "") -> str:
        """Runs a command of tests/cluster/cluster, such as "kubectl" or "stop"."""
        return run(*self.command(*arguments), stdin=stdin)

    def start_registry(self, *images: str, name: str = "registry") -> None:
        """Starts REGISTRY in this thread's network namespace, with these images of tests/support/images."""
        run(TESTS / "support/registry", "start", self.directory / name)
        self.cleanup.callback(run, TESTS / "support/registry", "remove", self.directory / name)
        run(TESTS / "support/images", "--push", REGISTRY, *images)


@contextlib.contextmanager
def start_cluster(*nodes: str, **environment: str) -> Iterator[Cluster]:
    """Starts a control plane that accepts these nodes. At the end, it removes the cluster with all that it contains.

    Meanwhile this thread is in the cluster's network namespace, and so are the threads and programs that it starts.
    """
    cluster = Cluster(run(TESTS / "cluster/cluster", "up", "--nodes", " ".join(nodes), environment=environment))
    with open("/proc/thread-self/ns/net", "rb") as outside, cluster.cleanup:
        cluster.cleanup.callback(cluster.tool, "down")
        with open(cluster.variables["NETNS"], "rb") as inside:
            enter_network(inside)
        cluster.cleanup.callback(enter_network, outside)
        yield cluster


class Node:
    """A node that runs "oarsman" or the "kubelet". Keyword arguments are environment variables of its script."""

    def __init__(self, cluster: Cluster, name: str, kind: str = "oarsman") -> None:
        self.cluster, self.name, self.kind = cluster, name, kind
        self.directory = cluster.directory / f"{kind}-{name}"
        self.address = cluster.variables["NODEIP_" + re.sub(r"\W", "_", name)]
        self.kubelet_api = Client(self.address, KUBELET_PORT, cluster.tls)

    def tool(self, command: str, *arguments: Argument, **environment: str) -> str:
        """Runs a command of tests/cluster/node-oarsman or node-kubelet, such as "kill" or "again"."""
        return run(TESTS / f"cluster/node-{self.kind}", command, self.cluster.directory, self.name, *arguments,
                   environment=environment)

    def start(self, *flags: Argument, **environment: str) -> None:
        """Creates the node and waits until it is Ready."""
        self.tool("start", *flags, **environment)
        self.cluster.cleanup.callback(self.tool, "stop")

    def create(self, *flags: Argument, **environment: str) -> None:
        """Creates an oarsman node without starting its agent. The command "again" does that."""
        self.tool("make", *flags, **environment)
        self.cluster.cleanup.callback(self.tool, "stop")

    # ---- The mount namespace ----

    @property
    def holder(self) -> int:
        """The process that keeps the node's mount namespace alive."""
        return int((self.directory / "mounts.process").read_text().split()[0])

    def path(self, inner: Argument) -> pathlib.Path:
        """Returns the path by which this process reaches a file in the node's mount namespace."""
        return pathlib.Path(f"/proc/{self.holder}/root{inner}")

    def command(self, *command: Argument) -> list[Argument]:
        """Returns a command that runs in the node's mount namespace, but outside its cgroups."""
        return ["nsenter", f"--mount=/proc/{self.holder}/ns/mnt", "--", *command]

    def enter(self, *command: Argument) -> str:
        return run(*self.command(*command), timeout_s=COMMAND_TIMEOUT_S)

    def mounts(self) -> list[tuple[str, str, str]]:
        """Returns the mount point, the file system type and the root of each mount."""
        rows = map(str.split, read(f"/proc/{self.holder}/mountinfo").splitlines())
        return [(fields[4], fields[fields.index("-") + 1], fields[3]) for fields in rows]

    def loop_devices(self) -> list[str]:
        """Returns the backing file of each loop device in the node's directory."""
        files = (read(path).strip() for path in glob.glob("/sys/block/loop*/loop/backing_file"))
        return [path for path in files if path.startswith(f"{self.directory}/")]

    # ---- The processes and cgroups of an oarsman node ----

    @functools.cached_property
    def run_directory(self) -> pathlib.Path:
        return pathlib.Path(self.tool("run-dir"))

    @property
    def cgroup(self) -> str:
        return self.run_directory.name

    def agent_pid(self) -> int:
        """Returns 0 if the agent does not run."""
        pid, _, start_time = read(self.directory / "agent.process").strip().partition(" ")
        fields = stat_fields(int(pid)) if pid else []
        if not fields or fields[19] != start_time:
            return 0
        has_ended = fields[0] == "Z" and int(fields[17]) <= 1  # Any remaining thread keeps the agent's locks.
        return 0 if has_ended else int(pid)

    def processes(self) -> dict[int, list[str]]:
        """Returns the stat fields of each process in the node's cgroups, and of each that names its run directory.

        A supervisor may be in any cgroup. Zombies and the agent are included, but the holder is not.
        """
        holder, cgroup, run_directory = self.holder, f"/{self.cgroup}/", f"{self.run_directory}/"
        return {pid: fields for pid in all_pids() if pid != holder
                and (cgroup in read(f"/proc/{pid}/cgroup") or run_directory in read(f"/proc/{pid}/cmdline"))
                and (fields := stat_fields(pid))}

    def cgroups(self) -> list[str]:
        """Returns the cgroups below the node's own in all hierarchies, with children before their parents."""
        mounts = map(str.split, read("/proc/mounts").splitlines())
        tops = [f"{fields[1]}/{self.cgroup}" for fields in mounts if fields[2] in ("cgroup", "cgroup2")]
        return [path for top in tops for path, _, _ in os.walk(top, topdown=False) if path != top]
