# SPDX-License-Identifier: Apache-2.0
"""The tests' CSI driver on one node: its process, the claims of a pod, and the calls that it has received."""

import json
import os
import pathlib
import re
import subprocess

from testkit.api import Object
from testkit.cluster import Node, build
from volumes import CLAIMS, DRIVER

STAGES = "1"  # the number of the capability STAGE_UNSTAGE_VOLUME
# The claims need no attachment, so no controller has to run.
DRIVER_SPEC = {"attachRequired": False, "podInfoOnMount": True, "volumeLifecycleModes": ["Persistent", "Ephemeral"]}


class Driver:
    def __init__(self, node: Node, root: pathlib.Path, data: pathlib.Path) -> None:
        self.node, self._data = node, data
        (data / "volumes").mkdir(parents=True)
        (data / "calls").touch()
        self._command = build("--csi") / "csi-driver", "-name", DRIVER, "-can", STAGES, "-root", root, "-data", data
        self._process: subprocess.Popen[bytes] | None = None
        self._offset = 0
        self._calls: dict[str, dict[str, tuple[str, Object]]] = {}  # by volume and by "stage" or "publish"

    def start(self) -> None:
        """Does nothing if the driver runs. Like a registrar, it exits if its registration is refused."""
        if self._process and self._process.poll() is None:
            return
        with open(self._data / "log", "ab") as log:
            self._process = subprocess.Popen(self.node.command(*self._command), stdin=subprocess.DEVNULL, stdout=log,
                                             stderr=log, start_new_session=True)

    def stop(self) -> None:
        if self._process:
            self._process.kill()
            self._process.wait()

    def reset_owners(self) -> None:
        """A scratch disk is new after a reboot, so its mount needs the pod's fsGroup again."""
        for volume in (self._data / "volumes").iterdir():
            os.chown(volume, 0, 0)
            volume.chmod(0o755)

    def create_claim(self, name: str) -> None:
        """Creates a volume with a few files, and binds the claim to it. The name ends with a key of CLAIMS."""
        api, namespace, fields = self.node.cluster.api, self.node.name, CLAIMS[name.rpartition("-")[2]]
        (self._data / "volumes" / name / "data").mkdir(parents=True)
        for path in "key", "data/key":
            (self._data / "volumes" / name / path).write_text(path)
        volume, size = f"{name}-{namespace}", {"storage": "8Mi"}
        common = {"accessModes": fields["accessModes"], "storageClassName": ""}
        claims = f"/api/v1/namespaces/{namespace}/persistentvolumeclaims"
        claim = api.call("POST", claims, {"metadata": {"name": name},
                                          "spec": {**common, "volumeName": volume, "resources": {"requests": size}}})
        api.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": volume}, "spec": {
            **fields, **common, "capacity": size, "csi": {"driver": DRIVER, "volumeHandle": name, **fields["csi"]},
            "claimRef": {"namespace": namespace, "name": name, "uid": claim["metadata"]["uid"]}}})
        api.call("PATCH", f"{claims}/{name}/status",
                 {"status": {"phase": "Bound", "capacity": size, "accessModes": fields["accessModes"]}})

    def _read_calls(self) -> None:
        with open(self._data / "calls", "rb") as log:
            log.seek(self._offset)
            lines = [line for line in log if line.endswith(b"\n")]
        self._offset += sum(map(len, lines))
        for line in lines:
            if call := re.fullmatch(r"(Node(?:Un)?(stage|publish)Volume) (.*)\n", line.decode(), re.IGNORECASE):
                request = json.loads(call[3])
                paths = {key: request.pop(key) for key in ("staging_target_path", "target_path") if key in request}
                volume = request.pop("volume_id")
                if volume.startswith("csi-"):  # The ID of an inline volume is a hash.
                    volume = "/".join(paths["target_path"].split("/")[-5:-1:3])
                self._calls.setdefault(volume, {})[call[2].lower()] = call[1], request

    def requests(self, pod: Object, volume: Object) -> dict[str, Object]:
        """Returns the requests that have staged and published the volume, unless later ones have undone them."""
        self._read_calls()
        key = volume.get("persistentVolumeClaim", {}).get("claimName") or f"{pod['metadata']['uid']}/{volume['name']}"
        return {kind: request for kind, (method, request) in self._calls.get(key, {}).items()
                if not method.startswith("NodeUn")}
