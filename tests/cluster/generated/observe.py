# SPDX-License-Identifier: Apache-2.0
"""Turns a pod's runs, status and processes into facts that can be compared between the nodes.

A fact's name is "KIND [CONTAINER] [DETAIL]". Processes are examined from outside, through /proc. The name of a mount or
a file in a volume ends with the kind of that volume, such as "(secret)" or "(secret subPath)".
"""

import base64
import contextlib
import dataclasses
import json
import os
import posixpath
import re
import stat
from collections.abc import Container, Iterator

from testkit.api import Object
from testkit.system import entries, read
from workload import Run, Workload

Facts = Iterator[tuple[str, object]]

STATUS_LINES = "Uid", "Gid", "Groups", "Umask", "CapInh", "CapPrm", "CapEff", "CapBnd", "NoNewPrivs", "Seccomp"
CGROUP_FILES = {"memory": ("memory.limit_in_bytes",), "cpu": ("cpu.cfs_quota_us", "cpu.shares"),
                "": ("memory.max", "cpu.max")}  # by controller; cgroup v2 names none
NOT_LISTED = re.compile(r"/(proc|sys)(/.*)?|/|/dev(/pts|/shm|/mqueue|/console)?|/control")
HEADERS = re.compile(r"GET |(host|accept|x-test):", re.IGNORECASE)
CONTENT_BYTES = 4096


def container_statuses(pod: Object) -> list[Object]:
    return [each for key in ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")
            for each in pod.get("status", {}).get(key, [])]


def run_facts(workload: Workload) -> Facts:
    for name, runs in workload.runs.items():
        yield f"runs {name}", "; ".join(", ".join(run.events) for run in runs)
        yield f"state {name}", workload.state(name)


def describe_state(state: Object) -> str:
    """Leaves out times, and the messages of the runtimes. A failed pull alternates between two reasons."""
    kind = next(iter(state), "none")
    fields = state.get(kind, {})
    reason = fields.get("reason", "").replace("ImagePullBackOff", "ErrImagePull")
    message = fields.get("message", "") if reason in ("Completed", "Error") else ""
    return " ".join(str(part) for part in (kind, reason, fields.get("exitCode", ""), message) if part != "")


def status_facts(pod: Object) -> Facts:
    status = pod.get("status", {})
    yield "phase", f"{status.get('phase')} {status.get('reason', '')}".strip()
    for key in "qosClass", "podIP", "hostIP", "observedGeneration":
        yield f"pod.{key}", status.get(key)
    for each in status.get("conditions", []):
        yield f"condition {each['type']}", f"{each['status']} {each.get('reason', '')}".strip()
    for each in container_statuses(pod):
        for key in "state", "lastState":
            yield f"status.{key} {each['name']}", describe_state(each.get(key, {}))
        for key in "restartCount", "ready", "started", "image", "resources", "allocatedResources", "user":
            yield f"status.{key} {each['name']}", each.get(key)


def content_of(path: str) -> str:
    with open(path, "rb") as file:
        text = file.read(CONTENT_BYTES).decode(errors="replace")
    if token := re.fullmatch(r"eyJ[\w-]+\.([\w-]+)\.[\w-]+", text):
        claims = json.loads(base64.urlsafe_b64decode(token[1] + "=="))
        return f"a token for {claims['aud']}, valid for {claims['exp'] - claims['iat']} s"
    if path.endswith("/resolv.conf"):  # The kubelet writes the options in random order.
        return re.sub("(?<=options ).*", lambda line: " ".join(sorted(line[0].split())), text)
    return "a program" if text.startswith("\x7fELF") else text


def file_facts(name: str, path: str, suffix: str, mount_points: Container[str] = ()) -> Facts:
    """Lists the tree at the path without following its links. A nested volume is listed separately, with its kind."""
    with contextlib.suppress(OSError):
        info = os.lstat(path)
        content = (content_of(path) if stat.S_ISREG(info.st_mode)
                   else os.readlink(path) if stat.S_ISLNK(info.st_mode) else "")
        yield f"file {name}{suffix}", f"{stat.filemode(info.st_mode)} {info.st_uid}:{info.st_gid} {content}"
        for entry in entries(path) if stat.S_ISDIR(info.st_mode) else []:
            if f"{path}/{entry}" not in mount_points:
                yield from file_facts(f"{name}/{entry}", f"{path}/{entry}", suffix, mount_points)


@dataclasses.dataclass(frozen=True)
class Mount:
    volume: str
    kind: str
    sub_path: str

    @property
    def suffix(self) -> str:
        return f" ({self.kind} subPath)" if self.sub_path else f" ({self.kind})"


def mounts_of(spec: Object, container: Object) -> dict[str, Mount]:
    """Returns a container's volume mounts by their paths, with the image's links resolved."""
    kinds = {each["name"]: next(iter(each.keys() - {"name"})) for each in spec["volumes"]}
    mounts = {}
    for each in container.get("volumeMounts", []):
        point = posixpath.normpath("/" + each["mountPath"].lstrip("/"))
        point = re.sub("^/device-link/", "/dev/", re.sub("^/link/", "/mnt/", point))
        sub_path = each.get("subPath") or each.get("subPathExpr", "").replace("$(A)", "data")
        mounts[point] = Mount(each["name"], kinds[each["name"]], sub_path)
    return mounts


def mount_facts(container: str, pid: int, mounts: dict[str, Mount]) -> Facts:
    mount_points = {f"/proc/{pid}/root{each}" for each in mounts}
    for fields in map(str.split, read(f"/proc/{pid}/mountinfo").splitlines()):
        point = re.sub(r"\\(\d{3})", lambda escape: chr(int(escape[1], 8)), fields[4])
        if point.startswith("/sys/fs/cgroup"):
            continue
        access, *flags = (flag for flag in fields[5].split(",") if "time" not in flag)
        end = fields.index("-")
        propagation = [tag.partition(":")[0] for tag in fields[6:end]]
        name, suffix = f"{container} {point}", mounts[point].suffix if point in mounts else ""
        yield f"mount {name}{suffix}", " ".join([access, *propagation])
        yield f"mount.flags {name}{suffix}", " ".join([*flags, "on", fields[end + 1]] if flags else [])
        if not NOT_LISTED.fullmatch(point):
            yield f"mount.size {name}{suffix}", "".join(re.findall(r"size=(\w+)", fields[-1]))
            yield from file_facts(name, f"/proc/{pid}/root{point}", suffix, mount_points)


def cgroup_facts(container: str, pid: int) -> Facts:
    for line in read(f"/proc/{pid}/cgroup").splitlines():
        _, controllers, path = line.split(":", 2)
        for name in CGROUP_FILES.get(controllers.partition(",")[0], ()):
            for level, directory in ("container", path), ("pod", os.path.dirname(path)):
                if value := read(f"/sys/fs/cgroup/{controllers}{directory}/{name}"):
                    yield f"cgroup {container} {level} {name}", value.strip()


def process_facts(container: str, run: Run, mounts: dict[str, Mount]) -> Facts:
    proc = f"/proc/{run.pid}"
    status = dict(line.split(":", 1) for line in read(f"{proc}/status").splitlines())
    for key in STATUS_LINES:
        yield f"process {container} {key}", " ".join(status.get(key, "").split())
    yield f"process {container} start", run.greeting
    yield f"process {container} arguments", read(f"{proc}/cmdline").split("\0")
    yield f"process {container} oom_score_adj", read(f"{proc}/oom_score_adj").strip()
    yield f"process {container} is PID 1", status.get("NSpid", "").split()[-1:] == ["1"]
    with contextlib.suppress(OSError):
        yield f"process {container} directory", os.readlink(f"{proc}/cwd")
        for kind in "net", "ipc", "pid":
            shared = os.readlink(f"{proc}/ns/{kind}") == os.readlink(f"/proc/thread-self/ns/{kind}")
            yield f"process {container} host {kind}", shared
    for variable in filter(None, read(f"{proc}/environ").split("\0")):
        name, _, value = variable.partition("=")
        yield f"env {container} {name}", value
    for kind, request in run.requests.items():
        yield f"request {container} {kind}", sorted(filter(HEADERS.match, request.split("\t")))
    yield from cgroup_facts(container, run.pid)
    yield from mount_facts(container, run.pid, mounts)
