# SPDX-License-Identifier: Apache-2.0
"""The pods that both nodes run.

The kubelet checks its containers once a second, and less often on a busy machine. So no container acts after a time:
at the word SEEN its script blocks on a FIFO until the test has seen its node report it as running.

An entry is a specification, UNTIL (a text that its record must come to hold) and, for some, WHEN (a text upon which
the pod is deleted, or gets an expired deadline if UNTIL is DEADLINE)."""

BUSYBOX = "127.0.0.1:5000/busybox:1"
STAYS = "trap 'exit 0' TERM; sleep 1000 & wait"
READY = 'condition Ready: ["True"'
CRASHES_TWICE = "back-off 20s"
GONE = "gone"
DEADLINE = "DeadlineExceeded"
RUNS = 'state: {"running"'
GATES = "/gates"
PROBED = "trap 'exit 0' TERM; SEEN; touch /tmp/seen; sleep 1000 & wait"
AFTER_SEEN = "until [ -e /tmp/seen ]; do sleep 1; done; "
TAKEN_PORT = 8099  # by the pod that runs before all others


def container(script, name="main", **more):
    script = script.replace("SEEN", f"read _ <{GATES}/{name}")
    return {"name": name, "image": BUSYBOX, "command": ["sh", "-c", script]} | more


def pod(script="SEEN", init=(), other=(), policy="Never", volumes=(), spec=None, **more):
    """A pod whose container "main" runs the script; MORE goes into the container, SPEC into the pod."""
    return {"restartPolicy": policy, "terminationGracePeriodSeconds": 60, "initContainers": list(init),
            "containers": [container(script, **more), *other], "volumes": list(volumes),
            "automountServiceAccountToken": False} | (spec or {})  # the API server may refuse the first one: chance


def probe(command, **more):
    return {"exec": {"command": ["sh", "-c", command]}, "periodSeconds": 1, "timeoutSeconds": 120} | more


def hook(command):
    return {"exec": {"command": ["sh", "-c", command]}}


def variable(name, path):
    return {"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}}


SHOWS = ('[ "$NAME $SPACE" = "downward-api $NAMESPACE" ] && [ "$LIMIT" = 67108864 ] && [ -n "$POD_IP$NODE" ] && '
         'cat /labels >/dev/termination-log; SEEN')

PODS = {
    "succeeds": (pod(imagePullPolicy="Always"), "Succeeded"),
    "fails-never": (pod("SEEN; exit 3"), "Failed"),
    "fails-on-failure": (pod("SEEN; exit 3", policy="OnFailure"), CRASHES_TWICE),
    "fails-always": (pod("SEEN; exit 3", policy="Always"), CRASHES_TWICE),
    "succeeds-always": (pod(policy="Always"), CRASHES_TWICE),
    "out-of-memory": (pod("SEEN; tail /dev/zero", resources={"limits": {"memory": "16Mi"}}), "OOMKilled"),
    "bad-image-name": (pod(image="Not A Name"), "InvalidImageName"),
    "missing-image": (pod(image="127.0.0.1:5000/none:1"), "ImagePullBackOff"),
    "never-pulled": (pod(image="127.0.0.1:5000/none:2", imagePullPolicy="Never"), "ErrImageNeverPull"),
    "missing-configmap": (pod(envFrom=[{"configMapRef": {"name": "none"}}]), "CreateContainerConfigError"),
    "missing-secret-key": (pod(env=[{"name": "A", "valueFrom": {"secretKeyRef": {"name": "some", "key": "none"}}}]),
                           "CreateContainerConfigError"),
    "missing-volume": (pod(volumes=[{"name": "v", "configMap": {"name": "none"}}],
                           volumeMounts=[{"name": "v", "mountPath": "/v"}]), "FailedMount"),
    "unused-volume": (pod(volumes=[{"name": "v", "configMap": {"name": "none"}}]), "Succeeded"),
    "init-succeeds": (pod(init=[container("SEEN", "first"), container("SEEN", "second")]), "Succeeded"),
    "init-fails": (pod(init=[container("SEEN; exit 4", "first"), container("SEEN", "second")]), "Failed"),
    "init-crashes": (pod(init=[container("SEEN; exit 4", "first")], policy="Always"), CRASHES_TWICE),
    "sidecar": (pod("SEEN", init=[container(STAYS, "proxy", restartPolicy="Always",
                                               startupProbe=probe("true"))]), "Succeeded"),
    "two-containers": (pod(other=[container("SEEN; exit 5", "other")]), "Failed"),
    "ready": (pod(STAYS, readinessProbe=probe("true", periodSeconds=60)), READY, READY),
    "not-ready": (pod(STAYS, readinessProbe=probe("echo why; exit 1", periodSeconds=5)), "Unhealthy"),
    "not-alive": (pod(PROBED, policy="Always", livenessProbe=probe(AFTER_SEEN + "echo why; exit 1")),
                  "restartCount: 2"),
    "started": (pod(PROBED, startupProbe=probe(AFTER_SEEN + "true")), READY),
    "never-started": (pod(PROBED, startupProbe=probe(AFTER_SEEN + "exit 1")), "Succeeded"),
    "hooks": (pod(STAYS, lifecycle={"postStart": hook("true"), "preStop": hook("sleep 1")}), GONE, READY),
    "post-start-fails": (pod(STAYS, lifecycle={"postStart": hook("sleep 2; exit 7")}), "FailedPostStartHook"),
    "pre-stop-fails": (pod(STAYS, lifecycle={"preStop": hook("exit 7")}), GONE, READY),
    "last-words": (pod("SEEN; echo done >/dev/termination-log"), "Succeeded"),
    "last-log-lines": (pod("seq 100; SEEN; echo last; exit 1",
                           terminationMessagePolicy="FallbackToLogsOnError"), "Failed"),
    "deadline": (pod(STAYS), DEADLINE, READY),
    "ignores-term": (pod("trap '' TERM; sleep 1000", spec={"terminationGracePeriodSeconds": 5}), GONE, READY),
    "deleted": (pod(STAYS, policy="Always"), GONE, READY),
    "no-such-command": (pod(command=["/no/such"]), "StartError"),
    "refuses-root": (pod(securityContext={"runAsNonRoot": True}), "CreateContainerConfigError"),
    "sub-path": (pod("cat /here; SEEN", volumes=[{"name": "v", "configMap": {"name": "some"}}],
                     volumeMounts=[{"name": "v", "mountPath": "/here", "subPath": "key"}]), "Succeeded"),
    "downward-api": (pod(SHOWS, resources={"limits": {"memory": "64Mi"}}, env=[
        variable("NAME", "metadata.name"),
        variable("SPACE", "metadata.namespace"), variable("NAMESPACE", "metadata.namespace"),
        variable("NODE", "spec.nodeName"), variable("POD_IP", "status.podIP"),
        {"name": "LIMIT", "valueFrom": {"resourceFieldRef": {"resource": "limits.memory"}}}],
        volumes=[{"name": "v", "downwardAPI": {"items": [
            {"path": "labels", "fieldRef": {"fieldPath": "metadata.labels"}}]}}],
        volumeMounts=[{"name": "v", "mountPath": "/labels", "subPath": "labels"}]), "Succeeded"),
    "full-disk": (pod("SEEN; dd if=/dev/zero of=/v/x bs=1M count=8; sleep 1000", volumes=[
        {"name": "v", "emptyDir": {"sizeLimit": "1Mi"}}], volumeMounts=[{"name": "v", "mountPath": "/v"}]), "Evicted"),
    "readiness-gate": (pod(STAYS, spec={"readinessGates": [{"conditionType": "example.org/gate"}]}),
                       "ReadinessGatesNotReady"),
    "restart-rules": (pod("SEEN; [ -f /v/x ] && exit 0; touch /v/x; exit 42", restartPolicy="Never",
                          restartPolicyRules=[{"action": "Restart", "exitCodes": {"operator": "In", "values": [42]}}],
                          volumes=[{"name": "v", "emptyDir": {}}],
                          volumeMounts=[{"name": "v", "mountPath": "/v"}]), "Succeeded"),
    "host-network": (pod(spec={"hostNetwork": True}), "Succeeded"),
    "other-node": (pod(spec={"nodeSelector": {"example.org/is": "another"}}), "NodeAffinity"),
    "unsafe-sysctl": (pod(spec={"securityContext": {"sysctls": [{"name": "kernel.msgmax", "value": "1000"}]}}),
                      "SysctlForbidden"),
    "port-taken": (pod(ports=[{"containerPort": 80, "hostPort": TAKEN_PORT}]), "NodePorts"),
    "deadline-in-init": (pod(init=[container(STAYS, "first")]), DEADLINE, RUNS),
    "sub-path-outside": (pod(init=[container("ln -s /etc /v/etc; SEEN", "first",
                                             volumeMounts=[{"name": "v", "mountPath": "/v"}])],
                             volumes=[{"name": "v", "emptyDir": {}}],
                             volumeMounts=[{"name": "v", "mountPath": "/here", "subPath": "etc"}]),
                         "CreateContainerConfigError"),
    "sidecar-crashes": (pod(STAYS, init=[container("SEEN; exit 6", "proxy", restartPolicy="Always")]),
                        CRASHES_TWICE),
    "sidecar-leaves": (pod(STAYS, init=[container(STAYS, "proxy", restartPolicy="Always",
                                                  lifecycle={"preStop": hook("sleep 1")})]), GONE, READY),
    "never-started-again": (pod(PROBED, policy="Always", startupProbe=probe(AFTER_SEEN + "exit 1")),
                            "restartCount: 1"),
    "http-refused": (pod(STAYS, readinessProbe={"httpGet": {"port": 81}, "periodSeconds": 1}), "Unhealthy"),
    "tcp-refused": (pod(STAYS, readinessProbe={"tcpSocket": {"port": 81}, "periodSeconds": 1}), "Unhealthy"),
    "grpc-refused": (pod(STAYS, readinessProbe={"grpc": {"port": 81}, "periodSeconds": 1}), "Unhealthy"),
    "limits-of-the-pod": (pod(spec={"resources": {"limits": {"cpu": "1", "memory": "64Mi"}}}), "Succeeded"),
}
