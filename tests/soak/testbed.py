# SPDX-License-Identifier: Apache-2.0
"""The control plane, the registry with its images, and the cluster objects that the stories share."""

import contextlib
import ctypes
import os
import pathlib
import re
import shlex
import shutil
import ssl
import subprocess
import sys
import tempfile

from api import CORE, Api
from pods import PodCache

TESTS = pathlib.Path(__file__).resolve().parent.parent
REGISTRY = "127.0.0.1:5000"
BUSYBOX = f"{REGISTRY}/busybox:1"
SMALL_IMAGES = [f"{REGISTRY}/small-{letter}:1" for letter in "abcdefgh"]
WASM_GUESTS = ("exit", "http")
CSI_DRIVER = "test.csi.oarsman.dev"
CLONE_NEWNET = 0x40000000
TOOL_TIMEOUT_S = 600


class ToolError(Exception):
    pass


def run(*command, environment=None):
    """Returns a program's output. The program has its own session, so that Ctrl-C does not leave its work half done."""
    command = [str(argument) for argument in command]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, start_new_session=True,
                            env=os.environ | (environment or {}), timeout=TOOL_TIMEOUT_S, check=False)
    if result.returncode != 0:
        raise ToolError(f"{shlex.join(command)}: exit code {result.returncode}: {result.stderr.strip()}")
    return result.stdout.strip()


class Testbed:
    """Enters the cluster's network namespace, so it must be created before any thread."""

    def __init__(self, cleanup, journal, node_names, certificate_lifetime_s):
        self.journal, self.certificate_lifetime_s = journal, certificate_lifetime_s
        self.csi_program = run(TESTS / "cluster/build-controlplane", "--csi") + "/csi-driver"
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="oarsman-soak."))
        cleanup.callback(self._remove_if_empty)
        self.cluster("up", "--nodes", " ".join(node_names), SIGNING_DURATION=f"{certificate_lifetime_s}s")
        cleanup.callback(self.cluster, "down")
        self.cluster("kill", "scheduler")  # Every pod names its node.
        exports = (self.directory / "env").read_text()
        self.variables = dict(re.findall(r"^export (\w+)=([^:\n]+)", exports, re.MULTILINE))
        self._enter_network()

        cleanup.callback(self._stop_registry)
        run(TESTS / "support/registry", "start", self.directory / "registry")
        self.ledgers = self.directory / "ledgers"
        self.ledgers.mkdir()
        self.ledgers.chmod(0o777)

        self.tls = ssl.create_default_context(cafile=self.directory / "pki/ca.crt")
        self.tls.load_cert_chain(self.directory / "pki/admin.crt", self.directory / "pki/admin.key")
        self.api = Api(self.tls, journal)
        self.pods = PodCache(self.api, journal)
        self._push_images()
        self._create_objects(node_names)

    def cluster(self, *arguments, **environment):
        return run(TESTS / "cluster/cluster", "-d", self.directory, *arguments, environment=environment)

    def _remove_if_empty(self):
        with contextlib.suppress(OSError):
            self.directory.rmdir()

    def _stop_registry(self):
        with contextlib.suppress(ToolError):  # It has removed its own processes if it did not start.
            run(TESTS / "support/registry", "stop", self.directory / "registry")

    def _enter_network(self):
        with open(self.variables["NETNS"]) as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET) < 0:
                raise OSError(ctypes.get_errno(), f"cannot enter {namespace.name}")

    def _push_images(self):
        sys.path.append(str(TESTS / "support"))
        import mkimage

        run(TESTS / "support/images", "--push", REGISTRY, "busybox")
        shell = mkimage.Layer("none").file("sh", pathlib.Path(shutil.which("busybox")).read_bytes(), mode=0o755)
        registry = mkimage.Registry(REGISTRY)
        for reference in SMALL_IMAGES:
            blobs = mkimage.Blobs()
            image = mkimage.Image([shell, mkimage.Layer().file("reference", reference + "\n")])
            registry.push(blobs, image.build(blobs), *reference.partition("/")[2].split(":"))

    def push_wasm_guests(self):
        guests = pathlib.Path(run(TESTS / "wasm/build-guests", "--check", "all"))
        for name in WASM_GUESTS:
            run(TESTS / "support/wasm-image", "cncf", guests / f"{name}.wasm", f"{REGISTRY}/{name}-wasm:1")

    def _create_objects(self, node_names):
        create = self.api.create
        self.cluster("kubectl", "create", "-f", TESTS.parent / "manifests/cluster/services.yaml")
        for handler in ("wasm", "crun"):
            create("/apis/node.k8s.io/v1/runtimeclasses", {"metadata": {"name": handler}, "handler": handler})
        create("/apis/storage.k8s.io/v1/csidrivers", {
            "metadata": {"name": CSI_DRIVER},
            "spec": {"attachRequired": False, "volumeLifecycleModes": ["Persistent", "Ephemeral"]}})
        size, access = {"storage": "1Mi"}, {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
        for name in node_names:
            create("/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
                **access, "capacity": size, "csi": {"driver": CSI_DRIVER, "volumeHandle": "claim"}}})
            create(CORE + "/persistentvolumeclaims", {"metadata": {"name": name}, "spec": {
                **access, "resources": {"requests": size}, "volumeName": name}})
