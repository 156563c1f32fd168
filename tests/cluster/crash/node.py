# SPDX-License-Identifier: Apache-2.0
"""The node of the crash test, whose agent is killed and started again. Times are in seconds."""

import contextlib
import os
import shlex
import signal
import threading
import time

from testkit.cluster import BUSYBOX, REGISTRY, Node
from testkit.inventory import Inventory
from testkit.system import TESTS, HarnessError, read, run

OBEY = f"{REGISTRY}/obey-wasm:1"
ROOT, CDI = "/var/lib/kubelet", "/run/cdi"

WRAPPER = """#!/bin/sh
for word; do
	[ "$word" != start ] || start=yes
	id=$word
done
[ -n "$start" ] || exec crun "$@"
[ ! -e {slow} ] || sleep 0.5
crun "$@" && echo "$id" >>{log}
"""

MOUNT_NFS = """#!/bin/sh
mount -t tmpfs "$1" "$2"
"""


class Broken(Exception):
    pass


def write_program(path, text):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)
    return path


class CrashInventory(Inventory):
    optional_files = frozenset()

    def snapshot(self):
        snapshot = super().snapshot()
        snapshot["files"] -= self.optional_files
        return snapshot


class CrashNode(Node):
    def __init__(self, cluster, program, options, guests):
        super().__init__(cluster, "n1")
        self.program, self.keep, self.image = program, options.keep, OBEY if guests else BUSYBOX
        self.effects, self.runtime_log, self.slow, self.claimed = (
            cluster.directory / name for name in ("effects", "runtime.log", "slow", "claimed"))
        self.runtime_log.touch()
        self.claimed.mkdir()
        self.drivers = None
        self.wrap = {}  # The error sweep sets OARSMAN_WRAP.
        write_program(cluster.directory / "bin/mount.nfs", MOUNT_NFS)
        if guests:
            run(TESTS / "support/wasm-image", "cncf", f"{guests}/obey.wasm", OBEY)
        flags = ["--v", "4", "--image-layer-format", options.layers]
        if options.oci:  # This runtime is crun, but it records each start, and delays it while the file "slow" exists.
            text = WRAPPER.format(log=shlex.quote(str(self.runtime_log)), slow=shlex.quote(str(self.slow)))
            flags += ["--runtime", write_program(cluster.directory / "runtime", text)]
        if options.runsc:
            flags += [f"--runtime-handlers=runsc={options.runsc}"]
            cluster.api.call("POST", "/apis/node.k8s.io/v1/runtimeclasses",
                             {"metadata": {"name": "runsc"}, "handler": "runsc"})
        if options.drivers:  # Device plugins know only the default root directory.
            flags += ["--root-dir", ROOT]
        self.create(*flags, NODE_PRIVATE=f"{ROOT} {CDI}" if options.drivers else "")
        self.inventory = CrashInventory(self, ROOT if options.drivers else None)

    def start_agent(self, crash_at=0):
        """With the effects counted anew."""
        self.effects.unlink(missing_ok=True)
        self.tool("again", OARSMAN=str(self.program), CRASH_LOG=str(self.effects), CRASH_AT=str(crash_at),
                  PATH=f"{self.cluster.directory}/bin:{os.environ['PATH']}", **self.wrap)

    def kill_after(self, effect, delay_s):
        """In the background: delay_s after this life has reached the effect, which is a number or a name."""
        pid = self.agent_pid()

        def watch():
            while self.agent_pid() == pid != 0:
                reached = read(self.effects).splitlines()
                names = [line.partition(" ")[2] for line in reached]
                if len(reached) >= effect if isinstance(effect, int) else effect in names:
                    time.sleep(delay_s)
                    if self.agent_pid() == pid:
                        os.kill(pid, signal.SIGKILL)
                    return
                time.sleep(0.001)

        threading.Thread(target=watch, daemon=True).start()

    def kill(self):
        pid = self.agent_pid()
        if pid:
            os.kill(pid, signal.SIGKILL)
            self.tool("kill")

    def forget_image(self):
        """While the agent is down, so that its next life pulls it again."""
        if (self.directory / "containerd.sock").exists():
            digests = {row[0]: row[2] for row in map(str.split, self.tool("ctr", "images", "list").splitlines())}
            names = [name for name, digest in digests.items() if digest == digests.get(self.image)]
            self.tool("ctr", "images", "delete", "--sync", self.image, *names)
            return
        with contextlib.suppress(HarnessError):
            self.tool("exec", self.program, "image", "rm", "--config", self.directory / "config.yaml", self.image)

    def abandoned_shims(self):
        """Yields the shims that have no child, and whose bundle, which is their working directory, is deleted."""
        parents = {pid: int(fields[1]) for pid, fields in self.processes().items() if fields[0] != "Z"}
        for pid in parents.keys() - parents.values():
            if read(f"/proc/{pid}/comm") == "containerd-shim\n":
                with contextlib.suppress(OSError):
                    if os.readlink(f"/proc/{pid}/cwd").endswith(" (deleted)"):
                        yield pid

    def last_effect(self):
        """(number, name) of the last effect that the last life reached."""
        lines = read(self.effects).splitlines()
        return (int(lines[-1].split()[0]), lines[-1].partition(" ")[2]) if lines else (0, "")
