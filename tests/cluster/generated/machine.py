# SPDX-License-Identifier: Apache-2.0
"""The machine of one node: its CSI driver, the mocks that announce a shutdown, and the loss of power."""

import contextlib
import json
import os
import pathlib
import signal

from csi import Driver
from logind import Logind
from testkit.cluster import Node
from testkit.system import HarnessError, read, run, wait_for

SHUTDOWN_S = 20  # Without the API server, oarsman uses all of this time.
SETTINGS = f"""\
syncFrequency: 4s
crashLoopBackOff: {{maxContainerRestartPeriod: 1s}}
shutdownGracePeriod: {SHUTDOWN_S}s
maxPods: 250
eventRecordQPS: 1
kubeAPIQPS: 1000
kubeAPIBurst: 1000"""
# By default, containerd reads the statistics of every container each second.
ENVIRONMENT = {"KUBELET_CONFIG": SETTINGS, "OARSMAN_KUBELET": SETTINGS, "GOGC": "400",
               "CONTAINERD_CONFIG": 'stats_collect_period = "1m"'}


class Machine:
    def __init__(self, node: Node) -> None:
        self.node, self.is_kubelet = node, node.kind == "kubelet"
        self.directory = node.cluster.directory / f"machine-{node.name}"
        self.directory.mkdir()
        self.root = node.directory / ("kubelet" if self.is_kubelet else "root")
        self.driver = Driver(node, self.root, self.directory / "csi")
        self._logind = Logind(self.directory / "bus") if self.is_kubelet else None
        self._environment = ENVIRONMENT | {"PATH": f"{self.directory}:{os.environ['PATH']}",
                                           "DBUS_SYSTEM_BUS_ADDRESS": f"unix:path={self.directory}/bus"}
        self._set_state("running")

    def _set_state(self, state: str) -> None:
        """After SIGTERM, oarsman asks systemctl whether the machine is shutting down."""
        script = self.directory / "systemctl"
        script.write_text(f"#!/bin/sh\necho {state}\n")
        script.chmod(0o755)

    def start(self) -> None:
        self.node.start(**self._environment)
        self.node.cluster.cleanup.callback(self.driver.stop)
        self.driver.start()

    def replace(self) -> None:
        """Discards the node with all of its pods, and starts a new one."""
        self.driver.stop()
        self.node.tool("stop")
        self.node.cluster.api.call("DELETE", f"/api/v1/namespaces/{self.node.name}/pods?gracePeriodSeconds=0")
        self.node.tool("start", **self._environment)
        self.driver.start()

    def restart_agent(self, stop_command: str) -> None:
        self.node.tool(stop_command)
        self.node.tool("again", **self._environment)

    def boot(self) -> None:
        self._set_state("running")
        self.driver.start()
        self.node.tool("again", **self._environment)

    # ---- A graceful shutdown ----

    @property
    def _shutdown_record(self) -> pathlib.Path:
        return self.root / "graceful_node_shutdown_state"

    def begin_shutdown(self) -> None:
        if self._logind:
            self._shutdown_record.unlink(missing_ok=True)
            self._logind.announce_shutdown()
        elif pid := self.node.agent_pid():
            self._set_state("stopping")
            os.kill(pid, signal.SIGTERM)

    def has_shut_down(self) -> bool:
        if self.is_kubelet:  # Until it has finished, the end time is in the year 1.
            return not json.loads(read(self._shutdown_record) or "{}").get("endTime", "0001").startswith("0001")
        return not self.node.agent_pid()

    # ---- The loss of power ----

    def power_off(self, has_shut_down: bool) -> None:
        """Removes all that ends with a boot. The disk keeps everything, even data that was not synced."""
        if self.is_kubelet:
            self.node.tool("power-off")
        else:
            if has_shut_down and not self.node.agent_pid():  # This exit is not an unexpected one.
                (self.node.directory / "agent.process").unlink()
            self.node.tool("kill")
            self._clear_oarsman()
        self.driver.stop()
        self.driver.reset_owners()

    def _clear_oarsman(self) -> None:
        node = self.node
        wait_for(self._kill_processes, f"the end of the processes of {node.name}")
        below = f"{node.run_directory}/", f"{node.directory}/"

        def unmount() -> bool:
            points = [point for point, _, _ in reversed(node.mounts()) if point.startswith(below)]
            with contextlib.suppress(HarnessError):  # Propagation has already removed some of them.
                if points:
                    node.enter("umount", "--lazy", *points)
            return not points

        wait_for(unmount, f"the removal of the mounts of {node.name}")
        node.enter("find", node.run_directory, "-xdev", "-mindepth", "1", "-delete")
        wait_for(self._remove_pod_cgroups, f"the removal of the cgroups of {node.name}")
        for link in json.loads(run("ip", "-json", "link", "show", "type", "bridge")):
            if link.get("ifname", "").startswith("pods"):
                run("ip", "link", "delete", link["ifname"])
        with contextlib.suppress(HarnessError):
            run("nft", "delete", "table", "ip", "oarsman")

    def _kill_processes(self) -> bool:
        """All stop before the first one dies, so no supervisor records an exit."""
        pids = [pid for pid, fields in self.node.processes().items() if fields[0] != "Z"]
        for number in signal.SIGSTOP, signal.SIGKILL:
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)
        return not pids

    def _remove_pod_cgroups(self) -> bool:
        paths = [path for path in self.node.cgroups() if "/kubepods" in path]
        for path in paths:
            with contextlib.suppress(OSError):  # A cgroup is busy until its last process has been released.
                os.rmdir(path)
        return not paths
