# SPDX-License-Identifier: Apache-2.0
"""One node of the testbed: its agent, its CSI driver, and its simulated machine."""

import contextlib
import os
import pathlib
import queue
import signal
import subprocess
import threading
import uuid

from api import Client
from testbed import CSI_DRIVER, SMALL_IMAGES, TESTS, ToolError, run

SETTINGS = """
rotateCertificates: true
serverTLSBootstrap: true
crashLoopBackOff: {maxContainerRestartPeriod: 1s}
containerLogMaxSize: 256Ki
imageMinimumGCAge: 30s
imageMaximumGCAge: 2m
"""
DISK_SIZE, RUN_SIZE = "96m", "32m"


def read(path):
    """Returns the text of a file, or an empty string if the file or its process is gone."""
    try:
        with open(path, errors="replace") as file:
            return file.read()
    except OSError:
        return ""


def stat_fields(pid):
    """Returns the fields of /proc/PID/stat from the state onwards."""
    return read(f"/proc/{pid}/stat").rpartition(")")[2].split()


def all_pids():
    return [int(name) for name in os.listdir("/proc") if name.isdigit()]


class Node:
    """A long-lived node uses the built-in bridge. The other kind uses CNI plugins and small file systems."""

    def __init__(self, cleanup, testbed, name, long_lived):
        self.testbed, self.name, self.long_lived = testbed, name, long_lived
        self.directory = testbed.directory / f"oarsman-{name}"
        self.address = testbed.variables[f"NODEIP_{name}"]
        self.bridge = ("pods" if long_lived else "cni") + self.address.rpartition(".")[2]
        self.run_directory = pathlib.Path(self.tool("run-dir"))
        self.kubelet_api = Client(self.address, 10250, testbed.tls)
        self.unused_images = queue.SimpleQueue()
        for reference in SMALL_IMAGES:
            self.unused_images.put(reference)
        self.boots = 1
        self._should_run, self._driver = False, None
        self._lock = threading.Lock()  # It keeps check_processes() away from a process that is being stopped.

        self._create()
        cleanup.callback(self._remove)
        self.holder = self._recorded_pid("mounts")
        (self.directory / "static").mkdir()
        (self.directory / "csi").mkdir()
        if not long_lived:
            self.enter("mount", "-o", f"remount,size={RUN_SIZE}", self.run_directory)
            self._new_boot_id()
            self.enter("mount", "--bind", self.directory / "boot_id", "/proc/sys/kernel/random/boot_id")
        self._machine_mounts = set(self.mount_points())

    def _create(self):
        # Without disk thresholds, a full disk causes errors that the agent must survive, and no evictions.
        flags = ["--bootstrap-kubeconfig", self.testbed.directory / f"node-{self.name}.kubeconfig",
                 "--kubeconfig", self.directory / "kubelet.conf", "--pod-manifest-path", self.directory / "static",
                 "--eviction-hard", "memory.available=100Mi"]
        if self.long_lived:
            self.tool("make", *flags, "--network-services", "builtin", OARSMAN_KUBELET=SETTINGS,
                      OARSMAN_NETWORK="bridge")
        else:
            self.tool("make", *flags, OARSMAN_KUBELET=SETTINGS, OARSMAN_NETWORK="cni", NODE_DISK=DISK_SIZE)

    def _remove(self):
        with self._lock:
            self._should_run = False
            self._stop_driver()
        self.tool("stop")

    def tool(self, command, *arguments, **environment):
        return run(TESTS / "cluster/node-oarsman", command, self.testbed.directory, self.name, *arguments,
                   environment=environment)

    def _in_mount_namespace(self, *command):
        return ["nsenter", f"--mount=/proc/{self.holder}/ns/mnt", "--", *command]

    def enter(self, *command):
        return run(*self._in_mount_namespace(*command))

    def path(self, inner):
        """Returns the path by which this process reaches a file in the node's mount namespace."""
        return pathlib.Path(f"/proc/{self.holder}/root{inner}")

    def remove_image(self, reference):
        try:
            self.enter(os.environ["OARSMAN"], "image", "rm", "--config", self.directory / "config.yaml", reference)
        except ToolError:
            if reference in self.small_images():  # Otherwise the agent's garbage collector was faster.
                raise

    def small_images(self):
        index = read(self.path(self.directory / "state/images/index.json"))
        return [reference for reference in SMALL_IMAGES if reference in index.replace("\\/", "/")]

    # ---- Processes ----

    def _recorded_pid(self, name):
        pid, _, start_time = read(self.directory / f"{name}.process").strip().partition(" ")
        fields = stat_fields(pid) if pid else []
        return int(pid) if fields and fields[0] != "Z" and fields[19] == start_time else None

    def agent_pid(self):
        return self._recorded_pid("agent")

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
        command = self._in_mount_namespace(self.testbed.csi_program, "-name", CSI_DRIVER, "-can", "1,2",
                                           "-root", self.directory / "root", "-data", self.directory / "csi")
        with open(self.directory / "csi.log", "ab") as log:
            self._driver = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            start_new_session=True)

    def _stop_driver(self):
        if self._driver:
            self._driver.kill()
            self._driver.wait()

    def pids(self):
        """Returns the processes in the node's cgroups, and the supervisors, which name its run directory."""
        cgroup, run_directory = f":/{self.run_directory.name}/", f"{self.run_directory}/"
        return [pid for pid in all_pids() if pid != self.holder
                and (cgroup in read(f"/proc/{pid}/cgroup") or run_directory in read(f"/proc/{pid}/cmdline"))
                and stat_fields(pid)[:1] not in ([], ["Z"])]

    # ---- The machine ----

    def mount_points(self):
        """Leaves out the machine's other mounts, and the copies that propagate to the root of the node's disk."""
        points = (line.split()[4] for line in read(f"/proc/{self.holder}/mountinfo").splitlines())
        return [point for point in points if point.startswith((f"{self.directory}/", f"{self.run_directory}"))
                and not point.startswith(f"{self.directory}/disk/")]

    def cgroups(self):
        """Returns the cgroups below the node's own, with children before their parents."""
        mounts = [line.split() for line in read("/proc/mounts").splitlines()]
        tops = [f"{fields[1]}/{self.run_directory.name}" for fields in mounts if fields[2] in ("cgroup", "cgroup2")]
        return [path for top in tops for path, _, _ in os.walk(top, topdown=False)
                if path not in (top, f"{top}/daemons")]

    def _new_boot_id(self):
        (self.directory / "boot_id").write_text(f"{uuid.uuid4()}\n")

    def power_off(self):
        """Removes all that ends with a boot. The disk keeps everything, even data that was not synced."""
        poll = self.testbed.journal.poll
        self.stop_agent("kill")
        self._stop_driver()
        poll(f"the end of the processes of {self.name}", self._kill_processes, 0.05)
        if points := [point for point in reversed(self.mount_points()) if point not in self._machine_mounts]:
            with contextlib.suppress(ToolError):  # Propagation has already removed some of them.
                self.enter("umount", "--lazy", *points)
        if points := set(self.mount_points()) - self._machine_mounts:
            raise ToolError(f"cannot unmount {sorted(points)}")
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
