# SPDX-License-Identifier: Apache-2.0
"""One node of the testbed: its agent, its CSI driver, its NRI plugin, and its simulated machine."""

import contextlib
import os
import queue
import signal
import subprocess
import threading
import uuid

import tunnel
from journal import PATIENCE_S
from testbed import CSI_DRIVER, NRI_PLUGIN, NRI_SOCKET, PASSING_IMAGES, SMALL_IMAGES
from testkit.cluster import Node
from testkit.network import Daemon
from testkit.system import HarnessError, read, run

SETTINGS = """
rotateCertificates: true
serverTLSBootstrap: true
crashLoopBackOff: {maxContainerRestartPeriod: 1s}
containerLogMaxSize: 256Ki
imageMinimumGCAge: 30s
imageMaximumGCAge: 2m
failSwapOn: false
"""
OWN_SETTINGS = f"""
podSleep: true
apiServer: {{tunnelURL: "{tunnel.URL}"}}
nri: {{pluginDir: none, registrationTimeout: 1m, requestTimeout: 1m}}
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
        self.resident_address = self.resident_network = None
        self._should_run, self._driver = False, None
        self._lock = threading.Lock()  # It keeps check_processes() away from a process that is being stopped.

        self._create()
        self.cluster.cleanup.callback(self._stop_supervising)
        self.plugin = Daemon(self.cluster, testbed.network, self.command(
            testbed.nri_program, "-socket", NRI_SOCKET, "-index", "10", "-name", NRI_PLUGIN))
        self.plugin.log = self.directory / "nri.log"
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
        settings = {"OARSMAN_KUBELET": SETTINGS, "OARSMAN_OWN": OWN_SETTINGS}
        if self.long_lived:
            self.create(*flags, "--network-services", "builtin", **settings, OARSMAN_NETWORK="bridge")
        else:
            self.create(*flags, **settings, OARSMAN_NETWORK="cni", NODE_DISK=DISK_SIZE)

    def _stop_supervising(self):
        with self._lock:
            self._should_run = False
            self._stop_driver()

    def remove_image(self, reference):
        """Returns False if it is still in use. The API server deletes a finished pod without waiting for its node."""
        try:
            self.enter(os.environ["OARSMAN"], "image", "rm", "--config", self.directory / "config.yaml", reference)
        except HarnessError as error:
            if "in use by a container" in str(error):
                return False
            if reference in self.passing_images():  # Otherwise the agent's garbage collector was faster.
                raise
        return True

    def passing_images(self):
        """Returns the stored images that the garbage collector may remove at any time."""
        index = read(self.path(self.directory / "state/images/index.json"))
        return [reference for reference in PASSING_IMAGES if reference in index.replace("\\/", "/")]

    # ---- Processes ----

    def start_agent(self):
        self.plugin.kill()  # NRI's library waits for ever if the agent has died between registration and configuration.
        self.tool("again")
        self.plugin.start()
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

    def sockets(self, *selection):
        """Returns the lines of ss for the agent's connected sockets."""
        owner = f",pid={self.agent_pid()},"
        return [line for line in run("ss", "--oneline", "--numeric", "--processes", *selection).splitlines()
                if owner in line]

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
        for path in self.cgroups():  # On cgroup v1, a frozen process dies only when it is thawed.
            with contextlib.suppress(OSError), open(f"{path}/freezer.state", "r+") as state:
                state.write("THAWED")
        return not pids

    def _remove_cgroups(self):
        for path in self.cgroups():
            with contextlib.suppress(OSError):  # A cgroup is busy until its last process has been released.
                os.rmdir(path)
        return not self.cgroups()
