# SPDX-License-Identifier: Apache-2.0
"""Lists everything on a node that could leak, by names that stay the same from one pod or boot to the next."""

import collections
import os
import re

import tunnel
from testkit.cluster import KUBELET_PORT
from testkit.inventory import descriptors
from testkit.system import all_pids, entries, read, run, stat_fields

VARIABLE = re.compile(r"(?<=kube-api-access-)\w+|(?<=/ingest/)[^/]+|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"
                      r"|[0-9a-f]{12,}|\d+")
CONNECTIONS = ("TCP", "TCPv6", "UNIX-STREAM")  # libcurl has a socket pair for each pool of connections.
OPAQUE = re.compile(r"/(images/layers/[^/]+|rootfs)$")
CONTENT_VERSION = re.compile(r"\.\.\d")
ROTATED_LOG = re.compile(r"\d+\.log\.\d")


def normalized(name):
    return VARIABLE.sub("#", name)


def files(top):
    """Skips the contents of images, and rotated logs, whose number varies."""
    for directory, directories, others in os.walk(top):
        for version in [name for name in directories if CONTENT_VERSION.match(name)][:2]:
            directories.remove(version)  # A volume keeps its current and its previous content.
        names = [name for name in directories + others if not ROTATED_LOG.match(name)]
        yield from (os.path.join(directory, name).removeprefix(f"{top}/") for name in names)
        directories[:] = [name for name in directories if not OPAQUE.search(f"{directory}/{name}")]


def inotify_watches(pid):
    for number in entries(f"/proc/{pid}/fdinfo"):
        yield from re.findall(r"^inotify wd:.* (mask:\w+) ignored", read(f"/proc/{pid}/fdinfo/{number}"), re.MULTILINE)


def zombies(parent):
    return [command_name(pid) for pid in all_pids() if stat_fields(pid)[:2] == ["Z", str(parent)]]


def command_name(pid):
    return read(f"/proc/{pid}/comm").strip()


def veths(node):
    """A veth without a bridge counts for every node."""
    lines = run("ip", "-oneline", "link", "show", "type", "veth").splitlines()
    return ["veth" for line in lines if f" master {node.bridge} " in line or " master " not in line]


def nft_rules(node):
    """Yields the rules and set elements in the tables of the node's bridge, Services and NetworkPolicies."""
    for table in re.split(r"^(?=table )", run("nft", "--stateless", "list", "ruleset"), flags=re.MULTILINE):
        if match := re.match(rf"table (\w+ {node.bridge}(-\S+)?) ", table):
            table = re.sub(r"set gone6? \{.*?\n\t\}", "", table, flags=re.DOTALL)  # Its elements expire.
            items = re.split(r"[\n,{}]", table)
            yield from (f"{match[1]}: {item.strip()}" for item in items if item.strip())


def sockets(node):
    """Returns the connections of the tunnel and of NRI, for which no spare ones are allowed."""
    uses = {"tunnel": rf":{tunnel.PORT}\s+users:", "tunnelled connection": rf":{KUBELET_PORT}\s+users:",
            "NRI plugin": r"/nri\.sock"}
    return [use for line in node.sockets("--tcp", "--unix") for use, sign in uses.items() if re.search(sign, line)]


def without_tunnel_credentials(targets):
    """The tunnel keeps the certificate with which it has connected, so a renewal adds one set of these files."""
    names = collections.Counter(targets)
    if names["/memfd:cert"] > 1:
        names.subtract(["/memfd:ca", "/memfd:cert", "/memfd:key"])
    return list(names.elements())


def without_probers(counters):
    """An idle prober stays for ten minutes, so each running one is subtracted, with the agent's descriptors for it."""
    for _ in range(counters["processes"].pop("oarsman-prober", 0)):
        counters["descriptors"] -= collections.Counter(["/memfd:suspect", "anon_inode:[pidfd]", "pipe:[#]"])
        counters["connections"] -= collections.Counter(["UNIX-STREAM"])
    return counters


def objects(node):
    """Returns a Counter of names for each kind of object."""
    pid = node.agent_pid()
    targets = without_tunnel_credentials(descriptors(pid))
    found = {
        "descriptors": [target for target in targets if target not in CONNECTIONS],
        "connections": [target for target in targets if target in CONNECTIONS],
        "sockets": sockets(node),
        "threads": ["thread" for _ in entries(f"/proc/{pid}/task")],
        "zombies": zombies(pid),
        "inotify_watches": inotify_watches(pid),
        "processes": map(command_name, node.pids()),
        "mounts": node.mount_points(),
        "loop_devices": node.loop_devices(),
        "cgroups": node.cgroups(),
        "veths": veths(node),
        "cni_addresses": [name for name in entries(node.path("/var/lib/cni/addresses/pods")) if name[0].isdigit()],
        "nft_rules": nft_rules(node),
        "run_files": files(node.path(node.run_directory)),
        "state_files": files(node.path(node.directory / "state")),
        "root_files": files(node.path(node.directory / "root")),
        "log_files": [*files(node.path(node.directory / "logs")), *files(node.path("/var/log/containers"))],
    }
    return without_probers({kind: collections.Counter(map(normalized, names)) for kind, names in found.items()})


def connections(node):
    return sum(target in CONNECTIONS for target in descriptors(node.agent_pid()))


def usage(node):
    """Returns the agent's memory and CPU time, or None if it does not respond."""
    if not (metrics := node.kubelet_api.try_page("/metrics")):
        return None
    values = dict(re.findall(r"^(\w+) (\S+)$", metrics.decode(), re.MULTILINE))
    return {"heap_bytes": int(float(values["oarsman_heap_allocated_bytes"])),
            "resident_bytes": int(float(values["process_resident_memory_bytes"])),
            "cpu_seconds": round(float(values["process_cpu_seconds_total"]), 1)}
