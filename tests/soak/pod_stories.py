# SPDX-License-Identifier: Apache-2.0
"""Stories about the lifecycle of pods."""

import json

import pods
from journal import PATIENCE_S
from story import NODE_FAULT, REBOOT, SHORTAGE, kind, numbered_lines
from testbed import CSI_DRIVER, NRI_PLUGIN
from testkit.api import CORE, PODS
from testkit.cluster import BUSYBOX, REGISTRY
from traits import UNTIL_TERM, add_volume, varied, write_file

COUNT_RUN = "echo run >>$LEDGER; runs=$(grep -c run $LEDGER)"
# A fault or a busy machine must not make these probes fail.
PATIENT_PROBE = {"periodSeconds": 1, "timeoutSeconds": int(PATIENCE_S / 2), "failureThreshold": 1000}


def restart_count(pod):
    return pods.main_status(pod).get("restartCount")


@kind(weight=34)
def run_once(story):
    code, lines = story.random.choice([0, 0, 0, 1, 7, 200]), story.random.choice([1, 20, 20, 1500])
    script = (f"{COUNT_RUN}; sleep {story.random.choice([0, 0, 0.5, 3])}; seq {lines}; "
              f"{write_file(story.name, '/dev/termination-log')}; exit {code}")
    story.start(varied(story, story.manifest(script)))
    pod = story.wait_finished()
    story.expect_exit(pod, code)
    story.expect("the termination message", pods.termination(pod).get("message"), story.name)
    story.expect("the ledger and restart count", (story.ledger(), restart_count(pod)), (["run"], 0))
    story.expect_log(numbered_lines(lines))


@kind(weight=2, excused_by=REBOOT | SHORTAGE)
def job(story):
    def succeeded():
        return sum(pods.phase(pod) == "Succeeded" for pod in story.testbed.pods.starting_with(story.name + "-"))

    template = {"spec": story.manifest(COUNT_RUN)["spec"]}
    story.create("/apis/batch/v1/namespaces/default/jobs",
                 spec={"completions": 3, "parallelism": 2, "backoffLimit": 100, "template": template})
    story.wait("three completions", lambda _: succeeded() == 3)
    story.remove_objects()
    story.wait("the removal of the Job's pods", lambda _: not story.testbed.pods.starting_with(story.name + "-"))
    story.expect("the ledger", story.ledger(), ["run"] * 3)


@kind(weight=3, excused_by=REBOOT | SHORTAGE)
def crash_loop(story):
    crashes = story.random.randint(1, 3)
    script = f"{COUNT_RUN}; echo attempt $runs; [ $runs -gt {crashes} ] || exit 2$runs"
    story.start(varied(story, story.manifest(script, "OnFailure")))
    pod = story.wait_finished()
    story.expect_exit(pod, 0)
    story.expect("the restart count", restart_count(pod), crashes)
    story.expect("the previous exit code", pods.termination(pod, "lastState").get("exitCode"), 20 + crashes)
    story.expect_log(f"attempt {crashes}\n", previous=True)
    story.expect_log(f"attempt {crashes + 1}\n")


@kind(weight=2, excused_by=REBOOT | SHORTAGE)
def probes(story):
    """The first run becomes ready and then fails its liveness probe. The second run exits at once."""
    script = f"{COUNT_RUN}; [ $runs = 1 ] || exit 0; httpd -p 8080 -h /etc; trap 'exit 1' TERM; sleep 86400 & wait"
    manifest = story.manifest(script, "OnFailure")
    manifest["spec"]["containers"][0] |= {
        "startupProbe": {"tcpSocket": {"port": 8080}, **PATIENT_PROBE},
        "readinessProbe": {"httpGet": {"port": 8080, "path": "/hostname"}, **PATIENT_PROBE},
        "livenessProbe": {"exec": {"command": ["sh", "-c", "[ ! -e $LEDGER.unhealthy ]"]}, **PATIENT_PROBE,
                          "failureThreshold": 2}}
    story.start(manifest)
    story.wait_ready()
    (story.testbed.ledgers / f"{story.name}.unhealthy").touch()
    pod = story.wait_finished()
    story.expect_exit(pod, 0)
    story.expect("the restart count", restart_count(pod), 1)


@kind(weight=1)
def out_of_memory(story):
    manifest = story.manifest("exec dd if=/dev/zero of=/dev/null bs=64M count=1")
    manifest["spec"]["containers"][0]["resources"] = {"limits": {"memory": "12Mi"}}
    story.start(manifest)
    pod = story.wait_finished()
    story.expect_exit(pod, 137)
    story.expect("the reason", pods.termination(pod).get("reason"), "OOMKilled")


@kind(weight=3, excused_by=NODE_FAULT)
def hooks(story):
    def hook(name):
        return {"exec": {"command": ["sh", "-c", f"echo {name} >>$LEDGER"]}}

    script = "trap 'echo term >>$LEDGER; exit 0' TERM; echo main >>$LEDGER; sleep 86400 & wait"
    manifest = story.manifest(script, "Always")
    manifest["spec"]["terminationGracePeriodSeconds"] = int(PATIENCE_S / 2)
    manifest["spec"]["containers"][0]["lifecycle"] = {"postStart": hook("postStart"), "preStop": hook("preStop")}
    story.start(manifest)
    story.wait_ready()
    story.poll("the signal handler", lambda: "main" in story.ledger())
    story.delete_pod()
    ledger = story.ledger()
    story.expect("the ledger", sorted(ledger[:2]) + ledger[2:], ["main", "postStart", "preStop", "term"])


@kind(weight=2, excused_by=REBOOT | SHORTAGE)
def resize(story):
    manifest = story.manifest(UNTIL_TERM, "Always")
    manifest["spec"]["containers"][0]["resources"] = {"requests": {"memory": "16Mi"}, "limits": {"memory": "32Mi"}}
    story.start(manifest)
    story.wait_ready()
    larger = {"memory": "40Mi"}
    story.api.call("PATCH", f"{PODS}/{story.name}/resize",
                   {"spec": {"containers": [{"name": "main", "resources": {"limits": larger}}]}})
    pod = story.wait("the new limit", lambda pod: pods.main_status(pod).get("resources", {}).get("limits") == larger)
    story.expect("the restart count", restart_count(pod), 0)


@kind(weight=2, excused_by=REBOOT | SHORTAGE)
def ephemeral_container(story):
    def terminated(pod):
        return pod["status"].get("ephemeralContainerStatuses", [{"state": {}}])[0]["state"].get("terminated")

    story.start(story.manifest(UNTIL_TERM, "Always"))
    story.wait_ready()
    debugger = {"name": "debugger", "image": BUSYBOX, "command": ["sh", "-c", "exit 5"]}
    story.api.call("PATCH", f"{PODS}/{story.name}/ephemeralcontainers", {"spec": {"ephemeralContainers": [debugger]}})
    story.expect("the exit code", terminated(story.wait("the ephemeral container", terminated))["exitCode"], 5)


@kind(weight=12)
def forced_deletion(story):
    """The pod is deleted during or after its start, which may be failing. The next rest checks the result."""
    manifest = varied(story, story.manifest("exec sleep 86400", "Always"))
    manifest["spec"]["containers"][0] |= story.random.choice([
        *[{}] * 5, {"command": ["/missing"]}, {"image": f"{REGISTRY}/missing:{story.number}"},
        {"envFrom": [{"configMapRef": {"name": f"missing-{story.number}"}}]}])
    story.start(manifest)
    story.journal.pause(2 * story.random.random() ** 3)
    story.delete_pod(force=True)
    story.wait("the pod's removal", lambda pod: not pod)


@kind(weight=3)
def configuration_update(story):
    story.create(CORE + "/configmaps", data={"value": "old"})
    story.create(CORE + "/secrets", stringData={"value": "old"})
    manifest = story.manifest("until grep -q new /config/value && grep -q new /secret/value; do sleep 0.5; done")
    add_volume(manifest["spec"], "config", configMap={"name": story.name})
    add_volume(manifest["spec"], "secret", secret={"secretName": story.name})
    story.start(manifest)
    story.wait_ready()
    story.api.call("PATCH", f"{CORE}/configmaps/{story.name}", {"data": {"value": "new"}})
    story.api.call("PATCH", f"{CORE}/secrets/{story.name}", {"stringData": {"value": "new"}})
    story.expect_exit(story.wait_finished(), 0)


@kind(weight=2)
def static_pod(story):
    manifest = story.manifest(UNTIL_TERM, "Always")
    del manifest["spec"]["nodeName"]
    story.pod_name = f"{story.name}-{story.node.name}"
    draft, path = story.node.directory / f"{story.name}.json", story.node.directory / "static" / f"{story.name}.json"
    draft.write_text(json.dumps(manifest))
    draft.rename(path)
    try:
        story.wait_ready()
    finally:
        path.unlink(missing_ok=True)
    story.wait("the removal of the mirror pod", lambda pod: not pod)


@kind(weight=2, excused_by=REBOOT | SHORTAGE)
def image_pull(story):
    reference = story.node.unused_images.get()
    story.afterwards.callback(story.node.unused_images.put, reference)
    manifest = story.manifest("")
    manifest["spec"]["containers"][0] |= {"image": reference,
                                          "command": ["/sh", "-c", "read -r line </reference; echo $line"]}
    story.start(manifest)
    story.expect_exit(story.wait_finished(), 0)
    story.expect_log(reference + "\n")
    story.delete_pod()
    if story.random.random() < 0.7:  # The garbage collector or the next rest removes the others.
        story.poll("the image's removal", lambda: story.node.remove_image(reference))


def write_to_csi_volume(story, **source):
    manifest = story.manifest(f"{COUNT_RUN}; echo written >/data/{story.name}")
    add_volume(manifest["spec"], "data", **source)
    story.start(manifest)
    story.expect_exit(story.wait_finished(), 0)
    files = list((story.node.directory / "csi/volumes").glob(f"*/{story.name}"))
    story.expect("the content of the driver's volumes", [file.read_text() for file in files], ["written\n"])
    files[0].unlink()


@kind(weight=3)
def csi_claim(story):
    write_to_csi_volume(story, persistentVolumeClaim={"claimName": story.node.name})


@kind(weight=2)
def csi_inline(story):
    write_to_csi_volume(story, csi={"driver": CSI_DRIVER})


@kind(weight=6)
def nri_adjustment(story):
    """The pod requires the plugin, so its container must never start without the variable, the mount and the limit."""
    limit = story.random.randint(32, 64) * 2**20
    adjustment = {"env": [{"key": "ADJUSTED", "value": story.name}],
                  "mounts": [{"destination": "/adjusted", "type": "bind", "source": str(story.testbed.ledgers),
                              "options": ["rbind", "rw"]}],
                  "linux": {"resources": {"memory": {"limit": {"value": limit}}}}}
    manifest = story.manifest("cd /sys/fs/cgroup; echo $ADJUSTED $(cat memory.max || cat memory/memory.limit_in_bytes) "
                              f">>/adjusted/{story.name}")
    manifest["metadata"]["annotations"] = {f"{NRI_PLUGIN}.nri.test/CreateContainer": json.dumps({"adjust": adjustment}),
                                           "required-plugins.noderesource.dev": f"[{NRI_PLUGIN}]"}
    story.start(manifest)
    story.expect_exit(story.wait_finished(), 0)
    story.expect("the ledger", story.ledger(), [story.name, str(limit)])


def wasm_manifest(story, guest, restart_policy, **container):
    manifest = story.manifest("", restart_policy)
    manifest["spec"] |= {"runtimeClassName": "wasm", "volumes": [],
                         "containers": [{"name": "main", "image": f"{REGISTRY}/{guest}-wasm:1", **container}]}
    return manifest


@kind(weight=6, needs="wasm")
def wasm_command(story):
    code = story.random.choice([0, 0, 3, 100])
    story.start(wasm_manifest(story, "exit", "Never", command=["exit", str(code)]))
    story.expect_exit(story.wait_finished(), code)
    story.expect_log(f"ending with {code}\n")


@kind(weight=3, needs="wasm")
def wasm_http(story):
    story.start(wasm_manifest(story, "http", "Always", env=[{"name": "STORY", "value": story.name}]))
    story.wait_for_page(8080, "/env?STORY", story.name + "\n")
