# SPDX-License-Identifier: Apache-2.0
"""The faults. Those of servers and plugins affect all nodes; the others affect the node that is not long-lived."""

import errno
import os
import resource
import signal
import time

import certificates
import resident
from journal import Outage
from testkit.api import etcd
from testkit.system import HarnessError


def agent_kill(node, generator):
    node.stop_agent("kill")
    if generator.random() < 0.4:  # The next agent is killed while it recovers.
        node.start_agent()
        node.testbed.journal.pause(generator.uniform(0, 1))
        node.stop_agent("kill")
    node.testbed.journal.pause(generator.uniform(0, 3))
    node.start_agent()


def agent_restart(node, generator):
    node.stop_agent("term")
    node.testbed.journal.pause(generator.uniform(0, 3))
    node.start_agent()


def reboot(node, generator):
    node.power_off()
    node.testbed.journal.pause(generator.uniform(0, 3))
    node.start_agent()


def keep_full(node, directory, generator):
    """Takes all free space of one of the node's own tmpfs mounts for a while. The agent may have to start meanwhile."""
    path = node.path(directory / "filler")
    if os.stat(path.parent).st_dev == os.stat(path.parent.parent).st_dev:
        raise OSError(f"{directory} is not a file system of its own")
    end, restart = time.monotonic() + generator.uniform(3, 8), generator.random() < 0.3
    try:
        with open(path, "wb", buffering=0) as filler:
            while time.monotonic() < end:
                take_free_space(filler.fileno())
                if restart:
                    node.stop_agent("kill")
                    take_free_space(filler.fileno())
                    node.start_agent()
                    restart = False
                node.testbed.journal.pause(0.1)
    finally:
        path.unlink(missing_ok=True)


def take_free_space(descriptor):
    space = os.fstatvfs(descriptor)
    try:
        if space.f_bavail:
            os.posix_fallocate(descriptor, os.fstat(descriptor).st_size, space.f_bavail * space.f_frsize)
    except OSError as error:
        if error.errno != errno.ENOSPC:  # The node has taken some of the space meanwhile.
            raise


def full_disk(node, generator):
    keep_full(node, node.directory / "disk", generator)


def full_run_directory(node, generator):
    keep_full(node, node.run_directory, generator)


def no_descriptors(node, generator):
    """The agent keeps the descriptors that it has, but all numbers below the limit are in use."""
    pid = node.agent_pid()
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (12, limits[1]))
    try:
        node.testbed.journal.pause(generator.uniform(3, 8))
    finally:
        if node.agent_pid() == pid:
            resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)


def compaction(*_):
    """Discards etcd's history, so that no watch can resume from an older revision."""
    try:
        etcd("kv/compaction", {"revision": etcd("maintenance/status", {})["header"]["revision"]})
    except HarnessError as error:
        if "has been compacted" not in str(error):
            raise


def apiserver_restart(nodes, _):
    testbed = nodes[0].testbed
    testbed.api.ready.clear()
    try:
        testbed.cluster.tool("kill", "apiserver")
        compaction()
        testbed.cluster.tool("start", "apiserver")
    finally:
        testbed.api.ready.set()


def tunnel_restart(nodes, generator):
    testbed = nodes[0].testbed
    testbed.tunnel_server.kill()
    for node in filter(resident.responds, nodes):
        testbed.journal.problem(f"the API server reaches {node.name} without the tunnel")
    testbed.journal.pause(generator.uniform(0, 5))
    testbed.tunnel_server.start()


def plugin_restart(nodes, generator):
    """The NRI plugins hang first, so that they die with calls in flight."""
    journal = nodes[0].testbed.journal
    for node in nodes:
        os.kill(node.plugin.pid(), signal.SIGSTOP)
    journal.pause(generator.uniform(0, 5))
    for node in nodes:
        node.plugin.kill()
    journal.pause(generator.uniform(0, 5))
    for node in nodes:
        node.plugin.start()


# A restart of the API server costs as much CPU time as dozens of pods, so it is rare.
NODE_FAULTS = {agent_kill: 5, agent_restart: 2, reboot: 3, full_disk: 2, full_run_directory: 2, no_descriptors: 2}
CLUSTER_FAULTS = {apiserver_restart: 1, compaction: 1, tunnel_restart: 2, plugin_restart: 2}
FUNCTIONS = {function.__name__: function for function in NODE_FAULTS | CLUSTER_FAULTS}
WEIGHTS = {function.__name__: weight for function, weight in (NODE_FAULTS | CLUSTER_FAULTS).items()}


def inject(name, nodes, generator):
    """Returns when the affected nodes serve their resident pods again."""
    function, testbed = FUNCTIONS[name], nodes[0].testbed
    journal = testbed.journal
    affected = [node for node in nodes if function in CLUSTER_FAULTS or not node.long_lived]
    certificates.wait_for_margin(affected)
    outage = Outage(name, [node.name for node in affected])
    if function not in (compaction, plugin_restart):  # These excuse nothing.
        journal.outages.append(outage)
    journal.log(f"fault: {name}")
    if function in CLUSTER_FAULTS:
        function(nodes, generator)
    else:
        function(*affected, generator)
    for node in affected:
        journal.poll(f"the recovery of {node.name} from {name}", lambda node=node: resident.responds(node), 1)
    outage.end = time.monotonic()
    journal.count(journal.completed, name)
