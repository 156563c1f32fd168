# SPDX-License-Identifier: Apache-2.0
"""Stories about sleeping pods. They need no swap."""

import glob

import pods
from journal import PATIENCE_S
from pod_stories import PATIENT_PROBE, restart_count
from story import ANY_FAULT, REBOOT, SHORTAGE, http_get, kind
from testkit.system import read
from websocket import STDOUT, Session


def is_frozen(story):
    own = f"{story.node.cgroup}/kubepods/besteffort/pod{story.pod()['metadata']['uid']}/**"
    patterns = f"freezer/{own}/freezer.state", f"unified/{own}/cgroup.events", f"{own}/cgroup.events"
    return any({"FROZEN", "frozen 1"} & set(read(path).splitlines())
               for pattern in patterns for path in glob.glob(f"/sys/fs/cgroup/{pattern}", recursive=True))


def sleep_and_wake(story, read_state):
    """The pod keeps its state and its readiness, and gets its signal if it is deleted during sleep."""
    manifest = story.manifest("trap 'echo term >>$LEDGER; exit 0' TERM; cd /dev/shm; "
                              "tee state </proc/sys/kernel/random/uuid >$LEDGER; httpd -f -p 8080 & wait", "Always")
    manifest["metadata"]["annotations"] = {"oarsman.dev/sleep-after": "2s"}
    manifest["spec"]["terminationGracePeriodSeconds"] = int(PATIENCE_S / 2)
    manifest["spec"]["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": 8080}, **PATIENT_PROBE}
    story.start(manifest)
    story.wait("the condition Sleeping", lambda pod: pods.has_condition(pod, "oarsman.dev/Sleeping"))
    state = story.ledger()
    for _ in range(story.random.randint(1, 4)):
        story.poll("a frozen cgroup", lambda: is_frozen(story))
        story.expect("the state after the wake-up", (read_state() or "no response").split(), state)
    story.poll("a frozen cgroup", lambda: is_frozen(story))
    story.expect("the restart count", restart_count(story.wait_ready()), 0)
    story.delete_pod()
    story.expect("the ledger", story.ledger(), [*state, "term"])


@kind(weight=3, excused_by=REBOOT | SHORTAGE)
def wake_by_request(story):
    """A single request must be enough, even while the agent is down."""
    sleep_and_wake(story, lambda: http_get(story.wait_ready()["status"]["podIP"], 8080, "/state", PATIENCE_S / 2))


@kind(weight=2, excused_by=ANY_FAULT)
def wake_by_exec(story):
    def read_state():
        with Session(story.api, story.name, "exec", command=["cat", "/dev/shm/state"], stdout=1) as session:
            story.expect("the exit code", session.exit_code(), 0)
            return session.received[STDOUT].decode()

    sleep_and_wake(story, read_state)
