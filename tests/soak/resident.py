# SPDX-License-Identifier: Apache-2.0
"""The pod that stays on a node. It is the target of most streams, and it must not be restarted."""

import base64
import json
import time

import pods
import verdict
from journal import PATIENCE_S, Violation
from network_stories import POLICIES, ask
from pod_stories import PATIENT_PROBE
from story import Story, http_get
from testkit.api import NETWORK_ERRORS
from testkit.cluster import BUSYBOX
from traits import add_volume
from websocket import Session

PAGE_LINES = 10000
# The ticker waits with a shell built-in, so the number of its processes is constant.
TICKER = """trap 'exit 0' TERM; mkfifo /dev/fifo; exec 3<>/dev/fifo; rm /dev/fifo; n=0
while :; do for _ in 1 2 3 4 5 6 7 8; do n=$((n + 1)); printf '%d %500s\\n' $n tick; done; read -t 1 _ <&3; done"""


def pod_name(node):
    return f"resident-{node.name}-0"


def responds(node):
    """Returns whether a command runs in each of the resident's containers."""
    try:
        for container in ("main", "ticker"):
            with Session(node.testbed.api, pod_name(node), "exec", container=container, command="true",
                         stdout=1) as session:
                if session.exit_code() != 0:
                    return False
    except NETWORK_ERRORS:
        return False
    return True


class Resident(Story):
    def __init__(self, node):
        super().__init__(node, "resident", 0, seed=0)
        self._boots_at_start = None

    def deploy(self):
        manifest = self.manifest(f"trap 'exit 0' TERM; seq {PAGE_LINES} >/www/page; httpd -f -p 8080 -h /www & wait",
                                 "Always")
        spec, probe = manifest["spec"], PATIENT_PROBE | {"periodSeconds": 2}
        add_volume(spec, "www", emptyDir={"medium": "Memory"})
        spec["volumes"].append({"name": "token", "projected": {"sources": [
            {"serviceAccountToken": {"path": "token", "expirationSeconds": 600}}]}})
        spec["containers"][0]["volumeMounts"].append({"name": "token", "mountPath": "/www/account"})
        spec["containers"][0] |= {"readinessProbe": {"httpGet": {"port": 8080, "path": "/account/token"}, **probe},
                                  "livenessProbe": {"tcpSocket": {"port": 8080}, **probe}}
        spec["containers"].append({
            "name": "ticker", "image": BUSYBOX, "command": ["sh", "-c", TICKER],
            "livenessProbe": {"exec": {"command": ["true"]}, **probe, "periodSeconds": 7}})
        if self.node.long_lived:  # This policy makes the agent follow every pod of both nodes for the whole run.
            manifest["metadata"]["labels"] = {"isolated": self.name}
            self.create(POLICIES, spec={"podSelector": {"matchLabels": {"isolated": self.name}},
                                        "ingress": [{"from": [{"podSelector": {}}]}]})
        self.start(manifest)
        self.node.resident_address = self.wait_ready()["status"]["podIP"]
        self.node.resident_network = self.network()
        self._boots_at_start = self.node.boots

    def check(self):
        reboots = self.node.boots - self._boots_at_start
        self.wait("the restarts after reboots", lambda pod: min(verdict.restart_counts(pod).values()) >= reboots)
        pod = self.wait_ready()
        counts = verdict.restart_counts(pod)
        if any(count != reboots for count in counts.values()):
            raise Violation(f"{self.name} has the restart counts {counts} after {reboots} reboots")
        token = http_get(pod["status"]["podIP"], 8080, "/account/token", PATIENCE_S)
        if not token or token.count(".") != 2:
            raise Violation(f"{self.name} serves no token: {pods.summary(pod)}")
        if json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))["exp"] < time.time():
            raise Violation(f"the token of {self.name} has expired")
        for isolated in self.testbed.pods.starting_with("resident-"):
            if "isolated" in isolated["metadata"].get("labels", {}):
                route = self.network(), isolated["status"]["podIP"]
                self.poll(f"the isolated resident to admit {self.name}",
                          lambda route=route: ask(*route, path="/page") == str(PAGE_LINES))
