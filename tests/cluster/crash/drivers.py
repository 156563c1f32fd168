# SPDX-License-Identifier: Apache-2.0
"""Runs a CSI driver, a device plugin and a DRA driver for a node, and reports resources that were not released."""

import json
import os
import subprocess

import node
from testkit.cluster import build

STORAGE, RESOURCE, CLAIMS = "test.csi.oarsman.dev", "example.org/gpu", "claims.example.org"
CLAIM = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims"


class Drivers:
    def __init__(self, n1):
        self.node, self.dir = n1, n1.cluster.directory
        self.devices = build("--device-plugin") / "devices"
        storage = build("--csi") / "csi-driver"
        (self.dir / "csi/volumes").mkdir(parents=True)
        (self.dir / "csi/volumes/driven").symlink_to(n1.claimed)
        self.node.path(node.ROOT + "/plugins_registry").mkdir()
        self.write_cdi_spec(RESOURCE, {f"device-{n}": f"PLUGGED{n}=yes" for n in range(4)})
        self.write_cdi_spec(CLAIMS + "/claimed", {"a": "CLAIMED=a"})
        self.create_objects(n1.cluster.api)
        self.running, self.registered_at = {}, None
        self.start("storage", storage, "-name", STORAGE, "-data", self.dir / "csi")
        self.start("claims", self.devices, "driver", CLAIMS, "n1", node.ROOT)

    def write_cdi_spec(self, kind, variables):
        devices = [{"name": name, "containerEdits": {"env": [variable]}} for name, variable in variables.items()]
        self.node.path(f"{node.CDI}/{kind.partition('/')[0]}.json").write_text(
            json.dumps({"cdiVersion": "0.6.0", "kind": kind, "devices": devices}))

    def create_objects(self, api):
        """The ResourceClaim is allocated here: the pods name their node, so no scheduler sees them."""
        common, size = {"storageClassName": "", "accessModes": ["ReadWriteOnce"]}, {"storage": "1Mi"}
        named = {"metadata": {"name": "driven"}}
        api.call("POST", "/apis/storage.k8s.io/v1/csidrivers",
                 {"metadata": {"name": STORAGE},
                  "spec": {"attachRequired": False, "volumeLifecycleModes": ["Persistent", "Ephemeral"]}})
        api.call("POST", "/api/v1/persistentvolumes",
                 named | {"spec": common | {"capacity": size, "csi": {"driver": STORAGE, "volumeHandle": "driven"}}})
        api.call("POST", "/api/v1/namespaces/default/persistentvolumeclaims",
                 named | {"spec": common | {"volumeName": "driven", "resources": {"requests": size}}})
        request = {"name": "it", "exactly": {"deviceClassName": "any"}}
        claim = api.call("POST", CLAIM, {"metadata": {"name": "crash"}, "spec": {"devices": {"requests": [request]}}})
        result = {"request": "it", "driver": CLAIMS, "pool": "n1", "device": "a"}
        api.call("PUT", CLAIM + "/crash/status", claim | {"status": {"allocation": {"devices": {"results": [result]}}}})

    def start(self, name, *command):
        """Starts a driver in the node's mount namespace, but outside its cgroups: it is not the agent's process."""
        self.end(name)
        with open(self.dir / f"{name}.log", "ab") as log:
            self.running[name] = subprocess.Popen(
                self.node.command(*command), stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, env=os.environ | {"KUBECONFIG": str(self.dir / "admin.kubeconfig")})

    def end(self, name):
        if process := self.running.pop(name, None):
            process.kill()
            process.wait()

    def keep_running(self):
        """Restarts the device plugin when kubelet.sock is recreated. Many real plugins exit and restart then."""
        try:
            created_at = self.node.path(node.ROOT + "/device-plugins/kubelet.sock").stat().st_ctime_ns
        except FileNotFoundError:
            return
        if created_at != self.registered_at or self.running["plugin"].poll() is not None:
            self.registered_at = created_at
            self.start("plugin", self.devices, "plugin", RESOURCE)

    def left(self):
        """Reports a claim that was not unprepared. A leaked volume would show up in the node's mounts."""
        calls = [line for line in (self.dir / "claims.log").read_text().splitlines() if "prepare " in line]
        return [] if calls[-1:] == ["unprepare crash"] else ["+ the claim is still prepared"]

    def stop(self):
        for name in list(self.running):
            self.end(name)
