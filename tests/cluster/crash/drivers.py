# SPDX-License-Identifier: Apache-2.0
"""A storage driver, a device plugin and a driver of resource claims beside a node, and what they still hold."""

import json
import os
import pathlib
import subprocess

import node

STORAGE, RESOURCE, CLAIMS = "test.csi.oarsman.dev", "example.org/gpu", "claims.example.org"
BUILD = node.HERE.parent / "build-controlplane"
CLAIM = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims"


class Drivers:
    def __init__(self, n1):
        self.node, self.dir = n1, n1.cluster.dir
        self.inner = pathlib.Path(f"/proc/{n1.holder}/root")
        self.devices = node.run(BUILD, "--device-plugin") + "/devices"
        storage = node.run(BUILD, "--csi") + "/csi-driver"
        (self.dir / "csi/volumes").mkdir(parents=True)
        (self.dir / "csi/volumes/driven").symlink_to(n1.cluster.claimed)
        self.inside(node.ROOT + "/plugins_registry").mkdir()
        self.describe(RESOURCE, {f"device-{n}": f"PLUGGED{n}=yes" for n in range(4)})
        self.describe(CLAIMS + "/claimed", {"a": "CLAIMED=a"})
        self.make_objects(n1.cluster.api)
        self.running, self.registered_at = {}, None
        self.start("storage", storage, "-name", STORAGE, "-data", self.dir / "csi")
        self.start("claims", self.devices, "driver", CLAIMS, "n1", node.ROOT)

    def inside(self, path):
        return self.inner / path.lstrip("/")

    def describe(self, kind, variables):
        devices = [{"name": name, "containerEdits": {"env": [variable]}} for name, variable in variables.items()]
        self.inside(f"{node.CDI}/{kind.partition('/')[0]}.json").write_text(
            json.dumps({"cdiVersion": "0.6.0", "kind": kind, "devices": devices}))

    def make_objects(self, api):
        """The claim of devices is allocated here: the pods name their node, so no scheduler sees them."""
        common, size = {"storageClassName": "", "accessModes": ["ReadWriteOnce"]}, {"storage": "1Mi"}
        named = {"metadata": {"name": "driven"}}
        api.must("POST", "/apis/storage.k8s.io/v1/csidrivers",
                 {"metadata": {"name": STORAGE},
                  "spec": {"attachRequired": False, "volumeLifecycleModes": ["Persistent", "Ephemeral"]}})
        api.must("POST", "/api/v1/persistentvolumes",
                 named | {"spec": common | {"capacity": size, "csi": {"driver": STORAGE, "volumeHandle": "driven"}}})
        api.must("POST", "/api/v1/namespaces/default/persistentvolumeclaims",
                 named | {"spec": common | {"volumeName": "driven", "resources": {"requests": size}}})
        request = {"name": "it", "exactly": {"deviceClassName": "any"}}
        claim = api.must("POST", CLAIM, {"metadata": {"name": "crash"}, "spec": {"devices": {"requests": [request]}}})
        result = {"request": "it", "driver": CLAIMS, "pool": "n1", "device": "a"}
        api.must("PUT", CLAIM + "/crash/status", claim | {"status": {"allocation": {"devices": {"results": [result]}}}})

    def start(self, name, *command):
        """In the node's mounts, and outside of its groups: they are not the agent's processes."""
        self.end(name)
        with open(self.dir / f"{name}.log", "ab") as log:
            self.running[name] = subprocess.Popen(
                ["nsenter", f"--mount=/proc/{self.node.holder}/ns/mnt", "--", *command], stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, env=os.environ | {"KUBECONFIG": str(self.dir / "admin.kubeconfig")})

    def end(self, name):
        if process := self.running.pop(name, None):
            process.kill()
            process.wait()

    def keep_running(self):
        """Many plugins end when the node's socket is made anew, and are started again."""
        try:
            made_at = self.inside(node.ROOT + "/device-plugins/kubelet.sock").stat().st_ctime_ns
        except FileNotFoundError:
            return
        if made_at != self.registered_at or self.running["plugin"].poll() is not None:
            self.registered_at = made_at
            self.start("plugin", self.devices, "plugin", RESOURCE)

    def left(self):
        """What a driver was not asked to take back. A volume would be among the node's mounts."""
        calls = [line for line in (self.dir / "claims.log").read_text().splitlines() if "prepare " in line]
        return [] if calls[-1:] == ["unprepare crash"] else ["+ the claim is still prepared"]

    def stop(self):
        for name in list(self.running):
            self.end(name)
