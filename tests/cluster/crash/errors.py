# SPDX-License-Identifier: Apache-2.0
"""Makes each call site of the agent fail once with each error that it can have. inject.c finds and fails the sites.

A round arms a batch of sites. It then starts the agent, pulls an image, runs several pods, restarts the agent, and
deletes the pods. A pod that meets an error backs off, and the next pod meets the next error, so they share the batch.
"""

import errno
import mmap
import random
import re
import struct
import time

import node
from testkit.api import PODS
from testkit.cluster import BUSYBOX
from testkit.system import run

SLOTS, SITE, ARMED_OFFSET = 1 << 15, struct.Struct("QII5I28s"), 8
ERRORS = (errno.ENOSPC, errno.EMFILE, errno.ENOMEM, errno.EIO)  # in the order of the CAN_* bits
INJECTED = re.compile(r"^injected (\d+) (\d+)$", re.MULTILINE)
CRASHED = re.compile(r"^crashed \d+ (\d+)$", re.MULTILINE)
STARTED = re.compile(r"started.* version=")
STEP_S, PULL_S, POLL_S = 150, 3, 0.25
SETTLE_S = 70  # The agent retries a QoS cgroup after a minute, as the kubelet does.
ADOPTION_S = 1.5  # A wrong conclusion about an adopted container has this long to reach the API.
BROKEN_MAX, LOG_LINES = 5, 200


class Sites:
    """The table that the agent shares with the test. A site is the index of its slot."""

    def __init__(self, path, program):
        self.program = program
        with open(path, "w+b") as file:
            file.truncate(SLOTS * SITE.size)
            self.table = mmap.mmap(file.fileno(), 0)
        self.tried = {}  # site: the errors that it has been armed with
        self.names = {}

    def slot(self, site):
        _, armed, errors, *frames, call = SITE.unpack_from(self.table, site * SITE.size)
        return armed, [e for bit, e in enumerate(ERRORS) if errors & 1 << bit], frames, call.rstrip(b"\0").decode()

    def all(self):
        return [site for site, fields in enumerate(SITE.iter_unpack(self.table)) if fields[2]]

    def clean_exits(self):
        return self.slot(0)[0]

    def resolve(self, sites):
        """Sets names[site] to the call and its callers."""
        frames = {site: [f for f in self.slot(site)[2] if f] for site in sites if site not in self.names}
        offsets = sorted({f for each in frames.values() for f in each})
        lines = run("addr2line", "-fs", "-e", self.program, *(hex(f - 1) for f in offsets)).splitlines()
        where = {f: f"{name} ({line.split()[0]})" for f, name, line in zip(offsets, lines[::2], lines[1::2])}
        self.names |= {site: " < ".join([self.slot(site)[3], *map(where.get, each)]) for site, each in frames.items()}

    def arm(self, rng, count, passes, pattern):
        """Returns the number of sites that were armed. A site that the agent does not reach stays armed."""
        untried = {}
        for site in self.all():
            armed, errors, _, _ = self.slot(site)
            tried = self.tried.setdefault(site, [])
            if not armed and len(tried) < min(passes, len(errors)):
                untried[site] = [e for e in errors if e not in tried]
        if pattern:
            self.resolve(untried)
        sites = [site for site in untried if not pattern or re.search(pattern, self.names[site])]
        rng.shuffle(sites)
        batch = sorted(sites, key=lambda site: len(self.tried[site]))[:count]
        for site in batch:
            self.tried[site].append(rng.choice(untried[site]))
            struct.pack_into("I", self.table, site * SITE.size + ARMED_OFFSET, self.tried[site][-1])
        return len(batch)


class Sweep:
    def __init__(self, n1, library, variants, new_life):
        self.node, self.api, self.variants, self.new_life = n1, n1.cluster.api, variants, new_life
        table = n1.cluster.directory / "sites"
        self.sites = Sites(table, n1.program)
        n1.wrap = {"OARSMAN_WRAP": f"env LD_PRELOAD={library} INJECT_TABLE={table}"}
        n1.inventory.allows_temporary_files = True
        # A failed start removes this hint, and a failed write of it is not retried.
        n1.inventory.optional_files = {f"{n1.run_directory}/last-pod-addresses"}
        self.log = n1.directory / "agent.log"
        self.log.touch()
        self.before, self.pods, self.broken, self.injected = None, 0, [], []
        self.start_offset = self.clean_exits = 0

    def log_since(self, offset):
        with open(self.log, errors="replace") as file:
            file.seek(offset)
            return file.read()

    def start_agent(self):
        self.start_offset, self.clean_exits = self.log.stat().st_size, self.sites.clean_exits()
        self.node.start_agent()

    def keep_agent_running(self):
        """The agent may exit with an error while it starts, because its service manager starts it again."""
        if self.node.agent_pid():
            return
        log, crashed = self.log_since(self.start_offset), self.sites.clean_exits() == self.clean_exits
        self.start_agent()
        if frames := [hex(int(offset) - 1) for offset in CRASHED.findall(log)]:
            raise node.Broken("the agent has crashed:\n" + run("addr2line", "-fspe", self.node.program, *frames))
        if crashed or STARTED.search(log) or not INJECTED.search(log):
            raise node.Broken(f"the agent has {'crashed' if crashed else 'exited'}: {log.splitlines()[-3:]}")

    def until(self, seconds, condition):
        """The time limit counts from the last injected error, because the back-offs of several errors add up."""
        end, offset = time.monotonic() + seconds, self.log.stat().st_size
        while (reason := condition()) is not True:
            size = self.log.stat().st_size
            if INJECTED.search(self.log_since(offset)):
                end = time.monotonic() + seconds
            offset = size
            if time.monotonic() > end:
                raise node.Broken(reason)
            self.keep_agent_running()
            if self.node.drivers:
                self.node.drivers.keep_running()
            time.sleep(POLL_S)

    def agent_has_started(self):
        return bool(STARTED.search(self.log_since(self.start_offset))) or "the agent does not start"

    def list_pods(self):
        return {pod["metadata"]["name"]: pod for pod in self.api.call("GET", PODS)["items"]}

    def pull(self):
        """A pod that takes long is replaced, because the back-off of a failed pull would take minutes."""
        name, created = None, 0.0

        def pulled():
            nonlocal name, created
            status = self.api.call("GET", f"{PODS}/{name}")["status"] if name else {}
            if status.get("phase") == "Failed":
                raise node.Broken(f"pod {name} has failed: {status}")
            if name and (status["phase"] == "Succeeded" or time.monotonic() > created + PULL_S):
                self.api.call("DELETE", f"{PODS}/{name}")
                name = None
            if status.get("phase") == "Succeeded":
                return True
            if not name:
                self.pods += 1
                name, created = f"pull-{self.pods}", time.monotonic()
                self.api.call("POST", PODS, {"metadata": {"name": name}, "spec": {
                    "nodeName": "n1", "restartPolicy": "Never", "hostNetwork": True,
                    "automountServiceAccountToken": False, "tolerations": [{"operator": "Exists"}],
                    "containers": [{"name": "c", "image": BUSYBOX, "command": ["true"]}]}})
            return f"pod {name} does not finish: {status}"

        self.until(STEP_S, pulled)

    def are_running(self, lives):
        pods = self.list_pods()
        waiting = [life.describe(pods[life.name]) for life in lives if not life.may_be_deleted(pods[life.name])]
        return "\n    ".join(waiting) or True

    def are_gone(self):
        return "\n    ".join(f"pod {name} stays: {pod['status']}" for name, pod in self.list_pods().items()) or True

    def has_no_records(self):
        """A pod's record and its logs are the last things of it that the agent removes."""
        left = [path.name for part in ("state/pods", "logs") for path in (self.node.directory / part).iterdir()]
        return f"the records or logs of these pods stay: {left}" if left else True

    def run_pods(self):
        lives = []
        for variant in self.variants:
            self.pods += 1
            lives.append(self.new_life(self.node, self.pods, self.before, variant))
            for port in lives[-1].pod["spec"]["containers"][1].get("ports", []):
                port["hostPort"] += len(lives)
            self.api.call("POST", PODS, lives[-1].pod)
        self.until(STEP_S, lambda: self.are_running(lives))
        self.keep_agent_running()
        self.node.kill()
        self.start_agent()
        self.until(STEP_S, self.agent_has_started)
        time.sleep(ADOPTION_S)
        self.until(STEP_S, lambda: self.are_running(lives))
        self.api.call("DELETE", PODS)
        self.until(STEP_S, self.are_gone)
        if self.before:
            self.until(SETTLE_S, lives[0].settled)
        for life in lives:
            life.check_containers_ran_once()
        lives[0].check_shared_files(len(lives))

    def report(self, reason, log):
        def explain(match):
            return f"INJECTED {errno.errorcode[int(match[2])]}: {self.sites.names[int(match[1])]}"

        self.sites.resolve({int(site) for site, _ in INJECTED.findall(log)})
        lines = [line[:400] for line in INJECTED.sub(explain, log).splitlines()
                 if re.search("INJECTED|action failed|level=(warn|error)|^oarsman", line)]
        self.broken.append(f"BROKEN: {reason}")
        print(self.broken[-1], *lines[-LOG_LINES:], sep="\n  ", flush=True)
        if self.node.keep or len(self.broken) == BROKEN_MAX or not self.before:
            raise SystemExit(1)
        self.api.call("DELETE", PODS + "?gracePeriodSeconds=0")
        (self.node.claimed / "log").unlink(missing_ok=True)
        self.before = None  # What is left must not count against the next rounds.

    def round(self):
        offset, began, reason = self.log.stat().st_size, time.monotonic(), None
        try:
            self.start_agent()
            self.until(STEP_S, self.agent_has_started)
            self.pull()
            self.run_pods()
            self.until(SETTLE_S, self.has_no_records)
            self.keep_agent_running()
        except node.Broken as broken:
            reason = broken
        log = self.log_since(offset)
        injected = INJECTED.findall(log)
        self.injected += injected
        print(f"{len(injected)} errors: {time.monotonic() - began:.1f} s", flush=True)
        if reason:
            self.report(reason, log)
        elif not self.before:
            self.before = self.node.inventory.baseline()
        self.node.kill()
        self.node.forget_image()

    def run(self, seed, rounds, batch, passes, pattern):
        rng = random.Random(seed)
        print(f"the seed is {seed}", flush=True)
        for _ in range(rounds):
            while not self.before:
                self.round()
            if not self.sites.arm(rng, batch, passes, pattern):
                break
            self.round()
        sites = {site for site, _ in self.injected}
        print(f"{len(self.injected)} errors at {len(sites)} of {len(self.sites.all())} call sites")
        if not self.injected:
            self.broken.append("BROKEN: no call has failed")
