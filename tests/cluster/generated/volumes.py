# SPDX-License-Identifier: Apache-2.0
"""Generates volumes, mounts and environment variables, with the odd names and paths that the API accepts."""

import json
import posixpath
import re

from case import HOST, IMAGE, LATE, POD, Dice, containers_of
from testkit.api import Object

# The content of every ConfigMap and Secret.
DATA = {"key": "value", "other.key": "two\nlines\n", ".hidden": "", "UPPER_1": "$(A) é"}
CONTROL_VOLUME = {"name": "control", "hostPath": {"path": f"{HOST}/control"}}
CONTROL_MOUNT = {"name": "control", "mountPath": "/control"}

DRIVER = "test.csi.oarsman.dev"
# The PersistentVolumes that a claim can have. Only the first gets a pod's fsGroup.
CLAIMS: dict[str, Object] = {
    "disk": {"accessModes": ["ReadWriteOnce"], "csi": {"fsType": "ext4"}},
    "shared": {"accessModes": ["ReadWriteMany"], "mountOptions": ["noatime"],
               "csi": {"fsType": "ext4", "volumeAttributes": {"a": "b"}}},
    "locked": {"accessModes": ["ReadOnlyMany"], "csi": {"readOnly": True}},
}

DIVISORS = ("cpu", "1m"), ("memory", "1Mi"), ("memory", "1k"), ("ephemeral-storage", "1Gi")
MODES = 0, 0o400, 0o440, 0o644, 0o755, 0o777
FIELDS = ("metadata.name", "metadata.namespace", "metadata.uid", "metadata.labels['app']",
          "metadata.annotations['note']", "metadata.annotations['missing']")
ENV_FIELDS = ("spec.nodeName", "spec.host", "spec.serviceAccountName", "status.hostIP", "status.hostIPs",
              "status.podIP", "status.podIPs")
# Paths below HOST/files, each with the types that fit. replica.py creates those that exist from the start.
HOST_PATHS = {
    "tree": ("", "Directory", "DirectoryOrCreate"), "tree/": ("Directory",), "./tree//data": ("", "Directory"),
    "tree/inside": ("", "Directory"), "tree/key": ("", "File", "FileOrCreate"), "socket": ("", "Socket"),
    "new": ("", "DirectoryOrCreate"), "new/deep er": ("DirectoryOrCreate",),
    "created": ("FileOrCreate",), "dangling": ("FileOrCreate",), f"{LATE}-file": ("", "", "File"),
    f"{LATE}-directory": ("", "Directory"),
}
# These block their pod, unless another volume creates the directory "new".
BAD_HOST_PATHS = {"tree/data": ("File", "CharDevice", "BlockDevice"), "new/file": ("FileOrCreate",)}
SUB_PATHS = ("key", "data", "./data/", "data//new", "new dir/é", ".", "..data", "inside", "outside", "returning",
             LATE, LATE)


def file_path(dice: Dice, name: str) -> str:
    """Returns a path in a volume. Different names give different paths."""
    if dice.chance(0.005):
        return f"./..{name}"  # The API accepts it, but the kubelet not in a downwardAPI volume.
    return dice.pick("{}", "{}", "./{}", "data/{}", "data//{}", "data/./{}", "{}/", ".{}", "data/..{}",
                     "{} é\\\"", "{}..", "-{}:,=", "{}" + "x" * 240).format(name)


def object_name(dice: Dice) -> Object:
    """Returns a reference to a ConfigMap or Secret."""
    if dice.chance(0.7):
        return {"name": "present", **dice.optional(optional=dice.chance(0.5))}
    return dice.pick({"name": f"{POD}-{LATE}"}, {"name": f"{POD}-{LATE}", "optional": True},
                     {"name": "missing", "optional": True})


def keys(dice: Dice, prefix: str) -> Object:
    source = object_name(dice)
    names = dice.several(3, *DATA, *(["missing"] if source.get("optional") else []))
    items = [{"key": key, "path": file_path(dice, f"{prefix}{index}"), **dice.often(mode=dice.choice(MODES))}
             for index, key in enumerate(names)]
    return source | dice.often(items=items)


def resource_field(dice: Dice, container: str) -> Object:
    resource, divisor = dice.pick(*DIVISORS)
    return {"containerName": container, "resource": f"{dice.pick('limits', 'requests')}.{resource}",
            **dice.often(divisor=divisor)}


def downward_items(dice: Dice, prefix: str, container: str) -> Object:
    def source() -> Object:
        if dice.chance(0.3):
            return {"resourceFieldRef": resource_field(dice, container)}
        path = dice.pick(*FIELDS, "metadata.labels", "metadata.annotations")
        return {"fieldRef": {"fieldPath": path, **dice.optional(apiVersion="v1")}}

    return {"items": [{"path": file_path(dice, f"{prefix}{index}"), **source(), **dice.often(mode=dice.choice(MODES))}
                      for index in range(dice.randint(1, 3))]}


def projections(dice: Dice, container: str) -> list[Object]:
    token = {"path": file_path(dice, "token"), **dice.often(audience="someone", expirationSeconds=7200)}
    bundle: Object = dice.pick({"name": "present"}, {"name": "missing", "optional": True},
                               {"signerName": "example.com/signer", "labelSelector": {}, "optional": True})
    return dice.several(3, {"configMap": keys(dice, "c")}, {"secret": keys(dice, "s")},
                        {"downwardAPI": downward_items(dice, "d", container)}, {"serviceAccountToken": token},
                        {"clusterTrustBundle": {"path": file_path(dice, "bundle"), **bundle}})


def volume(dice: Dice, index: int, container: str) -> Object:
    kind = dice.pick("emptyDir", "emptyDir", "hostPath", "hostPath", "hostPath", "configMap", "secret", "downwardAPI",
                     "projected", "projected", "image")
    source = dice.often(defaultMode=dice.choice(MODES))
    if kind == "emptyDir":
        source = dice.often(medium="Memory", sizeLimit=dice.pick("10Mi", "1500k", "1Ti"))
    elif kind == "hostPath":
        path, types = dice.choice(list((BAD_HOST_PATHS if dice.chance(0.05) else HOST_PATHS).items()))
        source = {"path": f"{HOST}/files/{path}", "type": dice.choice(types)}
    elif kind == "image":
        source = {"reference": f"{IMAGE}:2", **dice.often(pullPolicy=dice.pick("Always", "IfNotPresent", "Never"))}
    elif kind == "downwardAPI":
        source |= downward_items(dice, "d", container)
    elif kind == "projected":
        source["sources"] = projections(dice, container)
    else:
        source |= keys(dice, "k")
    if kind == "secret":
        source["secretName"] = source.pop("name")
    return {"name": dice.pick("v{}", "v{}", "{}", "v{}-" + "x" * 60).format(index), kind: source}


def may_block(volumes: list[Object]) -> bool:
    """Returns whether one of the volumes may fail to mount."""
    return any(word in json.dumps(volumes) for word in (LATE, '"./..', *(f"files/{path}" for path in BAD_HOST_PATHS)))


def is_file(source: Object) -> bool:
    return str(source.get("hostPath", {}).get("path")).endswith(("key", "socket", "file", "created", "dangling"))


def mount(dice: Dice, source: Object, path: str, privileged: bool) -> Object:
    result = {"name": source["name"], "mountPath": path}
    if not is_file(source) and dice.chance(0.08 if "image" in source else 0.3):
        result |= dice.pick({"subPathExpr": dice.pick("$(A)", "data/$(A)-$$(A)")},
                            *[{"subPath": dice.choice(SUB_PATHS)}] * 3)
        if not source.keys() & {"emptyDir", "hostPath", "image"}:
            # A new directory among the files makes the kubelet rewrite the volume, and the mount fails at random.
            for key in result.keys() & {"subPath", "subPathExpr"}:
                result[key] = re.sub("^data/", "other/", result[key])
    if dice.chance(0.25):
        recursive = dice.pick("Disabled", "Disabled", "IfPossible", "IfPossible", "Enabled")
        return result | {"readOnly": True, **dice.often(recursiveReadOnly=recursive)}
    both_ways = ["Bidirectional"] if privileged and "hostPath" in source else []
    return result | dice.optional(mountPropagation=dice.pick("None", "HostToContainer", *both_ways))


def mounts(dice: Dice, volumes: list[Object], privileged: bool) -> list[Object]:
    """Mounts some of the volumes. A mount may be nested in a writable emptyDir, and be listed before it."""
    result: list[Object] = []
    parents: list[str] = []
    for index, source in enumerate(each for each in volumes for _ in range(dice.pick(0, 1, 1, 1, 2))):
        path = dice.pick("/m{}", "/m{}", "/m{}/", "//mnt/./m{}", "m{}", "/mnt/a/../m{}", "/mnt/m {}:é,\\", "/etc/m{}",
                         "/dev/m{}", "/link/m{}", "/device-link/m{}", *parents, *parents).format(index)
        result.append(mount(dice, source, path, privileged))
        if "emptyDir" in source and len(result[-1]) == 2:
            parents.append(posixpath.join(path, "nested{}"))
    dice.shuffle(result)
    return result


def add_csi_volume(dice: Dice, spec: Object) -> None:
    """Adds a claim or an inline volume, which most containers mount."""
    if dice.chance(0.75):
        source = {"persistentVolumeClaim": {"claimName": f"{POD}-{dice.pick('disk', 'disk', *CLAIMS)}",
                                            **dice.optional(readOnly=True)}}
    else:
        source = {"csi": {"driver": DRIVER, **dice.optional(readOnly=True), **dice.often(
            fsType="ext4", volumeAttributes={"a": "b"}, nodePublishSecretRef={"name": "present"})}}
    spec["volumes"].append({"name": "csi", **source})
    for each in containers_of(spec):
        if not dice.chance(0.7):
            continue
        added = mount(dice, spec["volumes"][-1], "/csi", privileged=False)
        if re.search("readOnly|locked", json.dumps(source)):
            # The driver's read-only remount does not reach the kubelet's mount namespace, so it could create a subPath.
            added = {key: value for key, value in added.items() if not key.startswith("subPath")}
        each["volumeMounts"].append(added)
    if dice.chance(0.4):
        spec.setdefault("securityContext", {}).setdefault("fsGroup", 1000)


def variable(dice: Dice, container: str, volumes: list[Object]) -> Object:
    def key_of_object() -> Object:
        source = object_name(dice)
        return source | {"key": dice.pick(*DATA, *(["missing"] if source.get("optional") else []))}

    files = [{"fileKeyRef": {"volumeName": each["name"], "path": dice.pick(LATE, f"./{LATE}"), "key": "KEY",
                             **dice.optional(optional=False)}} for each in volumes if "emptyDir" in each]
    source = dice.pick({"fieldRef": {"fieldPath": dice.pick(*FIELDS, *ENV_FIELDS)}},
                       {"resourceFieldRef": resource_field(dice, dice.pick("", container))},
                       {"configMapKeyRef": key_of_object()}, {"secretKeyRef": key_of_object()}, *files[:1])
    value = dice.pick("", "plain", "$(A)", "$$(A)", "$(B)-$(UNSET)", "$(A", "$", "two\nlines é", "$(KUBERNETES_PORT)")
    name = dice.pick("B", "B", "C", "key", "1 odd.name-!", "PATH", "HOME", "HOSTNAME", "FROM_IMAGE")
    content = dice.pick({"value": value}, {"valueFrom": source})
    (reference,) = source.values()
    if "valueFrom" in content and LATE in reference.get("name", "") and reference.get("optional"):
        # Either node can start the container before it sees this source. The rule optional-late-source knows the
        # variable by the key in its name, and no other value may take its place or depend on it.
        name = f"LATE_{reference['key']}"
    return {"name": name, **content}


def environment(dice: Dice, container: str, volumes: list[Object]) -> Object:
    """The variable A is always set, because other fields refer to it."""
    more = [variable(dice, container, volumes) for _ in range(3) if dice.chance(dice.density * 1.5)]
    sources = [{kind: object_name(dice), **dice.often(prefix=dice.pick("P_", "1.", " "))}
               for kind in dice.several(2, "configMapRef", "secretRef")]
    return {"env": [{"name": "A", "value": "data"}, *more], **dice.optional(envFrom=sources)}
