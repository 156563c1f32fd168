# SPDX-License-Identifier: Apache-2.0
"""One node of the testbed: its agent, its CSI driver, and its simulated machine."""

import contextlib
import os
import queue
import signal
import subprocess
import threading
import uuid

from journal import PATIENCE_S
from testbed import CSI_DRIVER, SMALL_IMAGES
from testkit.cluster import Node
from testkit.system import HarnessError, read, run

SETTINGS = """
rotateCertificates: true
serverTLSBootstrap: true
crashLoopBackOff: {maxContainerRestartPeriod: 1s}
containerLogMaxSize: 256Ki
imageMinimumGCAge: 30s
imageMaximumGCAge: 2m
"""
DISK_SIZE, RUN_SIZE = "96m", "32m"


class SoakNode(Node):
    """A long-lived node uses the built-in bridge. The other kind uses CNI plugins and small file systems."""

    def __init__(self, testbed, name, long_lived):
        super().__init__(testbed.cluster, name)
        self.testbed, self.long_lived = testbed, long_lived
        self.bridge = ("pods" if long_lived else "cni") + self.address.rpartition(".")[2]
        self.kubelet_api.timeout_s = PATIENCE_S
        self.unused_images = queue.SimpleQueue()
        for reference in SMALL_IMAGES:
            self.unused_images.put(reference)
        self.boots = 1
        self._should_run, self._driver = False, None
        self._lock = threading.Lock()  # It keeps check_processes() away from a process that is being stopped.

        self._create()
        self.cluster.cleanup.callback(self._stop_supervising)
        (self.directory / "static").mkdir()
        (self.directory / "csi").mkdir()
        if not long_lived:
            self.enter("mount", "-o", f"remount,size={RUN_SIZE}", self.run_directory)
            self._new_boot_id()
            self.enter("mount", "--bind", self.directory / "boot_id", "/proc/sys/kernel/random/boot_id")
        self._machine_mounts = set(self.mount_points())

    def _create(self):
        # Without disk thresholds, a full disk causes errors that the agent must survive, and no evictions.
        flags = ["--bootstrap-kubeconfig", self.cluster.directory / f"node-{self.name}.kubeconfig",
                 "--kubeconfig", self.directory / "kubelet.conf", "--pod-manifest-path", self.directory / "static",
                 "--eviction-hard", "memory.available=100Mi"]
        if self.long_lived:
            self.create(*flags, "--network-services", "builtin", OARSMAN_KUBELET=SETTINGS, OARSMAN_NETWORK="bridge")
        else:
            self.create(*flags, OARSMAN_KUBELET=SETTINGS, OARSMAN_NETWORK="cni", NODE_DISK=DISK_SIZE)

    def _stop_supervising(self):
        with self._lock:
            self._should_run = False
            self._stop_driver()

    def remove_image(self, reference):
        try:
            self.enter(os.environ["OARSMAN"], "image", "rm", "--config", self.directory / "config.yaml", reference)
        except HarnessError:
            if reference in self.small_images():  # Otherwise the agent's garbage collector was faster.
                raise

    def small_images(self):
        index = read(self.path(self.directory / "state/images/index.json"))
        return [reference for reference in SMALL_IMAGES if reference in index.replace("\\/", "/")]

    # ---- Processes ----

    def start_agent(self):
        self.tool("again")
        self._should_run = True

    def stop_agent(self, how):
        """`how` is "term" or "kill"."""
        self.check_processes()
        with self._lock:
            self._should_run = False
        self.tool(how)

    def check_processes(self):
        """Ends the run if the agent has died. Restarts the CSI driver, which exits when a registration fails."""
        with self._lock:
            if not self._should_run:
                return
            if not self.agent_pid():
                self._should_run = False
                last_line = read(self.directory / "agent.log").rstrip().rpartition("\n")[2]
                self.testbed.journal.problem(f"{self.name}: the agent has died; its log ends with: {last_line}")
                self.testbed.journal.stopping.set()
            elif not self._driver or self._driver.poll() is not None:
                self._start_driver()

    def _start_driver(self):
        command = self.command(self.testbed.csi_program, "-name", CSI_DRIVER, "-can", "1,2",
                               "-root", self.directory / "root", "-data", self.directory / "csi")
        with open(self.directory / "csi.log", "ab") as log:
            self._driver = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            start_new_session=True)

    def _stop_driver(self):
        if self._driver:
            self._driver.kill()
            self._driver.wait()

    def pids(self):
        return [pid for pid, fields in self.processes().items() if fields[0] != "Z"]

    # ---- The machine ----

    def mount_points(self):
        """Leaves out the machine's other mounts, and the copies that propagate to the root of the node's disk."""
        return [point for point, _, _ in self.mounts()
                if point.startswith((f"{self.directory}/", f"{self.run_directory}"))
                and not point.startswith(f"{self.directory}/disk/")]

    def cgroups(self):
        """Leaves out the cgroup of the holder, which a reboot must not remove."""
        return [path for path in super().cgroups() if not path.endswith(f"/{self.cgroup}/daemons")]

    def _new_boot_id(self):
        (self.directory / "boot_id").write_text(f"{uuid.uuid4()}\n")

    def power_off(self):
        """Removes all that ends with a boot. The disk keeps everything, even data that was not synced."""
        poll = self.testbed.journal.poll
        self.stop_agent("kill")
        self._stop_driver()
        poll(f"the end of the processes of {self.name}", self._kill_processes, 0.05)
        if points := [point for point in reversed(self.mount_points()) if point not in self._machine_mounts]:
            with contextlib.suppress(HarnessError):  # Propagation has already removed some of them.
                self.enter("umount", "--lazy", *points)
        if points := set(self.mount_points()) - self._machine_mounts:
            raise HarnessError(f"cannot unmount {sorted(points)}")
        self.enter("find", self.run_directory, "-xdev", "-mindepth", "1", "-delete")
        poll(f"the removal of the cgroups of {self.name}", self._remove_cgroups)
        run("ip", "link", "delete", self.bridge)
        self._new_boot_id()
        self.boots += 1

    def _kill_processes(self):
        """Kills supervisors before their containers, so that no exit status is recorded."""
        pids = sorted(self.pids(), key=lambda pid: str(self.run_directory) not in read(f"/proc/{pid}/cmdline"))
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        return not pids

    def _remove_cgroups(self):
        for path in self.cgroups():
            with contextlib.suppress(OSError):  # A cgroup is busy until its last process has been released.
                os.rmdir(path)
        return not self.cgroups()
