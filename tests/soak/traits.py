# SPDX-License-Identifier: Apache-2.0
"""Optional features of a pod. Each changes the pod's spec, and may return a shell condition that proves its effect."""

from testkit.api import CORE
from testkit.cluster import BUSYBOX

UNTIL_TERM = "trap 'exit 0' TERM; sleep 86400 & wait"
TRAIT_FAILED = 99


def write_file(text, path):
    """Returns a shell command that outlasts a full disk."""
    return f"until printf {text} 2>/dev/null >{path}; do sleep 0.5; done"


def add_volume(spec, name, **source):
    spec["volumes"].append({"name": name, **source})
    spec["containers"][0]["volumeMounts"].append({"name": name, "mountPath": f"/{name}"})


def init_container(story, spec):
    add_volume(spec, "work", emptyDir=story.random.choice([{}, {"medium": "Memory"}, {"sizeLimit": "8Mi"}]))
    spec.setdefault("initContainers", []).append({
        "name": "init", "image": BUSYBOX, "command": ["sh", "-c", write_file("prepared", "/work/state")],
        "volumeMounts": [{"name": "work", "mountPath": "/work"}]})
    return "grep -q prepared /work/state"


def sidecar(story, spec):
    spec.setdefault("initContainers", []).append({
        "name": "sidecar", "image": BUSYBOX, "command": ["sh", "-c", UNTIL_TERM], "restartPolicy": "Always"})


def config_map(story, spec):
    story.create(CORE + "/configmaps", data={"OWNER": story.name})
    add_volume(spec, "config", configMap={"name": story.name})
    main = spec["containers"][0]
    main["volumeMounts"].append({"name": "config", "mountPath": "/owner", "subPath": "OWNER"})
    main["envFrom"] = [{"configMapRef": {"name": story.name}}]
    return f'[ "$OWNER" = {story.name} ] && grep -qx $OWNER /config/OWNER && grep -qx $OWNER /owner'


def secret(story, spec):
    story.create(CORE + "/secrets", stringData={"key": story.name})
    add_volume(spec, "secret", secret={"secretName": story.name})
    return f"grep -qx {story.name} /secret/key"


def limits(story, spec):
    spec["containers"][0]["resources"] = {"requests": {"cpu": "10m"},
                                          "limits": {"memory": "48Mi", "ephemeral-storage": "16Mi"}}


def pull_always(story, spec):
    spec["containers"][0]["imagePullPolicy"] = "Always"


def seccomp(story, spec):
    spec["securityContext"] = {"seccompProfile": {"type": "RuntimeDefault"}}
    return "grep -q 'Seccomp:.2' /proc/self/status"


def user_namespace(story, spec):
    spec["hostUsers"] = False
    return "! grep -q 4294967295 /proc/self/uid_map"


def shared_pids(story, spec):
    spec["shareProcessNamespace"] = True
    return "grep -q pause /proc/1/comm"


def host_network(story, spec):
    spec["hostNetwork"] = True
    return "grep -q node0 /proc/net/dev"


def host_port(story, spec):
    if story.node.long_lived:  # A simulated reboot would not remove the rules of the portmap plugin.
        spec["containers"][0]["ports"] = [{"containerPort": 80, "hostPort": 20000 + story.number % 10000}]


def oci_runtime(story, spec):
    spec["runtimeClassName"] = "crun"


COMBINABLE = [init_container, sidecar, config_map, secret, limits, pull_always, seccomp]
EXCLUSIVE = [user_namespace, shared_pids, host_network, host_port, oci_runtime]


def varied(story, manifest):
    """Adds the story's traits, or random ones. The container exits with TRAIT_FAILED if one has no effect."""
    traits = story.traits
    if traits is None:
        traits = [trait for trait in COMBINABLE if story.random.random() < 0.15]
        traits += story.random.sample(EXCLUSIVE, int(story.random.random() < 0.35))
    command = manifest["spec"]["containers"][0]["command"]
    for trait in traits:
        if condition := trait(story, manifest["spec"]):
            command[2] = f"{condition} || {{ echo {trait.__name__} >>$LEDGER; exit {TRAIT_FAILED}; }}; {command[2]}"
    return manifest
