# SPDX-License-Identifier: Apache-2.0
"""The control plane, the registry with its images, and the cluster objects that the stories share."""

import pathlib
import shutil

import mkimage
import tunnel
from api import RetryingApi
from pods import PodCache
from testkit.api import CORE
from testkit.cluster import REGISTRY, build, start_cluster
from testkit.network import Namespace
from testkit.system import TESTS, run

SMALL_IMAGES = [f"{REGISTRY}/small-{letter}:1" for letter in "abcdefgh"]
WASM_GUESTS = ("exit", "http")
PASSING_IMAGES = [*SMALL_IMAGES, *(f"{REGISTRY}/{name}-wasm:1" for name in WASM_GUESTS)]
NRI_PLUGIN, NRI_SOCKET = "soak", "/var/run/nri/nri.sock"
CSI_DRIVER = "test.csi.oarsman.dev"


class Testbed:
    """Enters the cluster's network namespace, so it must be created before any thread."""

    def __init__(self, cleanup, journal, node_names, certificate_lifetime_s):
        self.journal, self.certificate_lifetime_s = journal, certificate_lifetime_s
        self.csi_program = build("--csi") / "csi-driver"
        self.nri_program = build("--nri") / "nri-plugin"
        tunnel_command = tunnel.prepare(cleanup)
        self.cluster = cleanup.enter_context(start_cluster(*node_names, SIGNING_DURATION=f"{certificate_lifetime_s}s"))
        self.cluster.tool("kill", "scheduler")  # Every pod names its node.
        self.network = Namespace(self.cluster.variables["NETNS"])
        self.tunnel_server = tunnel.start_server(self.cluster, tunnel_command)
        self.cluster.start_registry("busybox")
        self.ledgers = self.cluster.directory / "ledgers"
        self.ledgers.mkdir()
        self.ledgers.chmod(0o777)

        self.api = RetryingApi(self.cluster.tls, journal)
        self.pods = PodCache(self.api, journal)
        self._push_images()
        self._create_objects(node_names)

    def _push_images(self):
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
        for name in ("services", "network-policies"):
            self.cluster.tool("kubectl", "create", "-f", TESTS.parent / f"manifests/cluster/{name}.yaml")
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
