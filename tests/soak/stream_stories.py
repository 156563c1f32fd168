# SPDX-License-Identifier: Apache-2.0
"""Stories about the kubelet API: streams that run to their end, streams whose client vanishes, and metrics."""

import contextlib
import json
import os
import select
import subprocess

import resident
import tunnel
from journal import PATIENCE_S, Violation
from story import ANY_FAULT, NODE_FAULT, kind, numbered_lines
from testkit.api import PODS
from traits import UNTIL_TERM
from websocket import HALF_CLOSE, STDIN, STDOUT, Session

PORT_HEADER = (8080).to_bytes(2, "little")  # Each channel of a port-forward starts with its port.
PAGES = {"/metrics": "kubelet_running_pods", "/metrics/cadvisor": "container_cpu_usage_seconds_total",
         "/metrics/resource": "node_memory_working_set_bytes", "/metrics/probes": "prober_probe_total",
         "/metrics/slis": "kubernetes_healthcheck", "/stats/summary": "resident-", "/pods": "resident-",
         "/runningpods/": "resident-", "/configz": "kubeletconfig"}


def resident_session(story, subresource, **query):
    return Session(story.api, resident.pod_name(story.node), subresource, **query)


def exec_session(story, script, **query):
    return resident_session(story, "exec", container="main", command=["sh", "-c", script], stdin=1, stdout=1, **query)


def linger(story):
    story.journal.pause(story.random.choice([0, 0.1, 1, 3]))


@kind(weight=4, excused_by=ANY_FAULT)
def exec_complete(story):
    code, sent = story.random.choice([0, 9]), bytearray()
    with exec_session(story, f"cat; exit {code}") as session:
        for _ in range(story.random.choice([1, 1, 40])):
            chunk = story.random.randbytes(story.random.randint(1, 30000))
            session.send(STDIN, chunk)
            sent.extend(chunk)
            session.receive_until(lambda: len(session.received[STDOUT]) >= len(sent))
        session.send(HALF_CLOSE, bytes([STDIN]))
        story.expect("the exit code", session.exit_code(), code)
        story.expect("the output", session.received[STDOUT], sent)


@kind(weight=4, excused_by=ANY_FAULT)
def exec_abandoned(story):
    script, terminal = story.random.choice([("exec cat", 0), ("exec cat", 1), ("sleep 2", 0), ("seq 200000", 0)])
    with exec_session(story, script, tty=terminal) as session:
        session.send(STDIN, b"unfinished line")
        linger(story)


@kind(weight=2, excused_by=ANY_FAULT)
def attach_complete(story):
    manifest = story.manifest("read -r line; echo received $line")
    manifest["spec"]["containers"][0] |= {"stdin": True, "stdinOnce": True}
    story.start(manifest)
    story.wait_ready()
    with Session(story.api, story.name, "attach", container="main", stdin=1, stdout=1) as session:
        session.send(STDIN, b"input\n")
        story.expect("the status", session.exit_code(), 0)
        story.expect("the output", session.received[STDOUT], b"received input\n")
    story.expect_exit(story.wait_finished(), 0)


@kind(weight=2, excused_by=ANY_FAULT)
def attach_abandoned(story):
    with resident_session(story, "attach", container="ticker", stdout=1) as session:
        if story.random.random() < 0.5:
            session.receive_until(lambda: b"tick" in session.received[STDOUT])
        linger(story)


@kind(weight=2, excused_by=ANY_FAULT)
def port_forward_complete(story):
    page = numbered_lines(resident.PAGE_LINES).encode()
    with resident_session(story, "portforward", ports=8080) as session:
        data = session.received[0]
        session.send(0, b"GET /page HTTP/1.0\r\n\r\n")
        session.receive_until(lambda: len(data.partition(b"\r\n\r\n")[2]) >= len(page))
        story.expect("the port and the page", (data[:2], data.partition(b"\r\n\r\n")[2]), (PORT_HEADER, page))


@kind(weight=2, excused_by=ANY_FAULT)
def port_forward_abandoned(story):
    port, request = story.random.choice([(8080, b"GET /pa"), (8080, b"GET /page HTTP/1.0\r\n\r\n"), (81, None)])
    with resident_session(story, "portforward", ports=port) as session:
        if request:
            session.send(0, request)
        linger(story)


@kind(weight=2, excused_by=ANY_FAULT)
def follow_complete(story):
    story.start(story.manifest("seq 100; until [ -e $LEDGER ]; do sleep 0.3; done; seq 101 200"))
    story.wait_ready()
    with story.node.kubelet_api.stream(f"/containerLogs/default/{story.name}/main?follow=true") as response:
        (story.testbed.ledgers / story.name).touch()
        story.expect("the log", response.read().decode(), numbered_lines(200))


@kind(weight=2, excused_by=ANY_FAULT)
def follow_abandoned(story):
    """Some followers stay long enough to meet a rotation of the log."""
    path = f"{PODS}/{resident.pod_name(story.node)}/log?container=ticker&follow=true&tailLines=1"
    with story.api.stream(path) as response:
        lines = [response.readline() for _ in range(story.random.choice([1, 10, 10, 60]))]
        if not all(line.endswith(b" tick\n") for line in lines):
            raise Violation(f"the log has ended, or has a broken line: {[line[:20] for line in lines[-3:]]}")
        numbers = [int(line.split()[0]) for line in lines]
        story.expect("the sequence of lines", numbers, list(range(numbers[0], numbers[0] + len(numbers))))
        linger(story)


@kind(weight=2, excused_by=ANY_FAULT)
def through_tunnel(story):
    """All streams of the API server take the tunnel. This story also finds their bytes in its counters."""
    log, data = "".join(f"{number:1000}\n" for number in range(1, 101)).encode(), story.random.randbytes(60000)
    story.start(story.manifest(f"printf '%1000d\\n' $(seq 100); {UNTIL_TERM}"))
    story.wait_ready()
    before = tunnel.bytes_carried(story.node)
    with story.api.stream(f"{PODS}/{story.name}/log?follow=true") as response:
        story.expect("the log", response.read(len(log)), log)
    with exec_session(story, "exec cat") as session:
        session.send(STDIN, data)
        session.receive_until(lambda: len(session.received[STDOUT]) >= len(data))
        story.expect("the output", session.received[STDOUT], data)
    received, sent = (new - old for old, new in zip(before, tunnel.bytes_carried(story.node)))
    if received < len(data) or sent < len(data) + len(log):
        raise Violation(f"the tunnel has received only {received} bytes, and sent {sent}")


@kind(weight=1, excused_by=ANY_FAULT)
def kubectl_spdy(story):
    """kubectl speaks the older protocol, and is killed in half of the sessions."""
    variables, abandon = story.testbed.cluster.variables, story.random.random() < 0.5
    command = [f"{variables['PATH']}/kubectl", "exec", "-i", resident.pod_name(story.node), "-c", "main", "--",
               "sh", "-c", "echo started; cat; exit 4"]
    environment = os.environ | {"KUBECONFIG": variables["KUBECONFIG"], "KUBECTL_REMOTE_COMMAND_WEBSOCKETS": "false",
                                "KUBECACHEDIR": str(story.node.cluster.directory / "kubectl-cache"), "GOGC": "off"}
    with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as kubectl:
        try:
            readable = select.select([kubectl.stdout], [], [], PATIENCE_S)[0]
            story.expect("kubectl's output", readable and kubectl.stdout.readline(), b"started\n")
            if not abandon:
                kubectl.stdin.close()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    kubectl.wait(PATIENCE_S)
                story.expect("kubectl's exit code", kubectl.returncode, 4)
        finally:
            kubectl.kill()


@kind(weight=3, excused_by=NODE_FAULT)
def metrics(story):
    for path in story.random.sample(list(PAGES), 3):
        page = story.get_from_node(path)
        if PAGES[path] not in page:
            raise Violation(f"{path} lacks {PAGES[path]}")
        if not path.startswith("/metrics"):
            try:
                json.loads(page)
            except json.JSONDecodeError as error:
                raise Violation(f"{path} is not JSON: {error}") from error
