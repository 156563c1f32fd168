# SPDX-License-Identifier: Apache-2.0
"""Generates valid pods. They run only the workload program, and reach only their own directory on the node."""

import volumes
from case import IMAGE, LONG_GRACE_S, LONG_PERIOD_S, POD, Dice, containers_of, runs_to_completion
from testkit.api import Object

EXIT_CODES = 0, 0, 0, 1, 1, 42, 137, 143, 255
FIRST_PORT, CLOSED_PORT = 8000, 9
USERS = 0, 1000, 1000, 4242, 2147483647


def handler(dice: Dice, container: Object, kind: str) -> Object:
    """Returns a hook or a probe that reaches the test, by a command or through the container's HTTP port."""
    port = port_of(container)
    if not port or dice.chance(0.5 if kind in ("postStart", "preStop") else 0.1):
        return {"exec": {"command": ["/workload", kind, container["name"]]}}
    path = dice.pick("/{}", "/{}", "{}", "/{}?a=b&c", "/a/../{}", "/a//{}", "/{}/a b/é", "/{}%2F#part").format(kind)
    headers = dice.several(2, {"name": "X-Test", "value": "a b"}, {"name": "x-test", "value": ""},
                           {"name": "Accept", "value": ""}, {"name": "Host", "value": "example.com"})
    named = container.get("ports") and dice.chance(0.5)
    return {"httpGet": {"path": path, "port": "http" if named else port,
                        **dice.optional(httpHeaders=headers, scheme="HTTP")}}


def port_of(container: Object) -> int:
    arguments = container.get("command", []) + container.get("args", [])
    return int(arguments[arguments.index("run") + 2])


def add_hook(dice: Dice, container: Object, kind: str) -> None:
    container.setdefault("lifecycle", {})[kind] = handler(dice, container, kind)


def add_probe(dice: Dice, spec: Object, container: Object, kind: str) -> None:
    """No probe times out. The kubelet sees an exit late, so a few refused connections kill no container."""
    thresholds = (2, 3) if kind == "readiness" else (5, 6)
    container[f"{kind}Probe"] = {
        **handler(dice, container, kind), "periodSeconds": 1, "timeoutSeconds": LONG_GRACE_S,
        "failureThreshold": dice.choice(thresholds), **dice.optional(initialDelaySeconds=1),
        **(dice.optional(successThreshold=2) if kind == "readiness"
           else dice.optional(terminationGracePeriodSeconds=spec["terminationGracePeriodSeconds"] + 1))}


def add_handlers(dice: Dice, spec: Object, container: Object) -> None:
    for kind in "postStart", "preStop":
        if dice.chance(dice.density):
            add_hook(dice, container, kind)
        elif dice.chance(0.04):
            container.setdefault("lifecycle", {})[kind] = {"sleep": {"seconds": dice.pick(0, 1)}}
    for kind in "startup", "liveness", "readiness":
        if dice.chance(dice.density / 2):
            add_probe(dice, spec, container, kind)
    if port_of(container) and dice.chance(0.05):
        container["readinessProbe"] = {"periodSeconds": 1, "timeoutSeconds": 30, **dice.pick(
            {"tcpSocket": {"port": port_of(container)}}, {"tcpSocket": {"port": CLOSED_PORT}},
            {"grpc": {"port": CLOSED_PORT, "service": "some"}})}


def add_slow_probe(dice: Dice, spec: Object) -> None:
    """It is never a command, because that may not run early, and would then pass or fail by chance."""
    container = dice.choice([each for each in containers_of(spec) if not runs_to_completion(spec, each)])
    if container.keys() & {"readinessProbe", "startupProbe"}:
        return
    probe = handler(dice, container, "readiness")
    if "exec" not in probe:
        container["readinessProbe"] = {**probe, "periodSeconds": LONG_PERIOD_S, "timeoutSeconds": LONG_GRACE_S}


def identity(dice: Dice) -> Object:
    """Returns the fields that the security contexts of pods and containers share."""
    fields = dice.often(runAsUser=dice.choice(USERS), runAsGroup=dice.choice(USERS))
    return fields | dice.optional(runAsNonRoot=bool(fields.get("runAsUser")) or dice.chance(0.2),
                                  seccompProfile={"type": dice.pick("RuntimeDefault", "Unconfined")})


def container_security(dice: Dice) -> Object:
    capabilities = dice.often(add=dice.several(2, "NET_ADMIN", "SYS_PTRACE", "chown", "CAP_KILL"),
                              drop=dice.several(2, "ALL", "NET_RAW", "CHOWN"))
    escalation = dice.pick({}, {}, {"privileged": True}, {"privileged": False}, {"allowPrivilegeEscalation": False},
                           {"allowPrivilegeEscalation": True})
    return identity(dice) | escalation | dice.often(capabilities=capabilities, readOnlyRootFilesystem=True,
                                                    procMount="Default")


def pod_security(dice: Dice, spec: Object) -> Object:
    sysctls = [] if spec.get("hostNetwork") else [
        {"name": dice.pick("net.ipv4.tcp_keepalive_time", "net/ipv4/tcp_keepalive_time"), "value": "1234"}]
    fields = identity(dice)
    if "runAsUser" not in fields:
        fields.pop("runAsGroup", None)  # containerd cannot create a sandbox with only a group.
    return fields | dice.often(fsGroup=dice.choice(USERS)) | dice.optional(
        supplementalGroups=dice.several(3, 0, 5, 2000, 4242), supplementalGroupsPolicy=dice.pick("Merge", "Strict"),
        fsGroupChangePolicy=dice.pick("Always", "OnRootMismatch"), sysctls=sysctls)


def burstable(dice: Dice) -> Object:
    """The requests are small, because many pods share a node. The limits do not slow a container's start."""
    return {"requests": {"cpu": dice.pick("1m", "3m", "0.0041"), "memory": dice.pick("8Mi", "10M", "9000001"),
                         **dice.optional(**{"ephemeral-storage": "1Mi"})},
            "limits": dice.often(cpu=dice.pick("500m", "1"), memory=dice.pick("64Mi", "0.1Gi", "1e8"))}


def restart_fields(dice: Dice, policies: tuple[str, ...]) -> Object:
    rules = [{"action": dice.pick("Restart", "RestartAllContainers"),
              "exitCodes": {"operator": dice.pick("In", "NotIn"), "values": sorted({*dice.several(3, *EXIT_CODES)})}}
             for _ in range(dice.pick(1, 1, 2))]
    return {"restartPolicy": dice.choice(policies), **dice.often(restartPolicyRules=rules)}


def container(dice: Dice, spec: Object, name: str) -> Object:
    """Returns the fields that all kinds of containers have."""
    port = 0 if spec.get("hostNetwork") else FIRST_PORT + len(containers_of(spec))
    arguments = ["run", name, str(port), *dice.pick([], [], ["$(A)", "$$(A)", "$(B)", "", "a b"])]
    tag = "volumes" if dice.chance(0.02) else dice.pick("1", "1", "1", "2", "odd")
    result: Object = {"name": name, "image": f"{IMAGE}:{tag}"}
    result |= dice.pick({"args": arguments}, {"command": ["/workload", *arguments]},
                        {"command": ["/workload"], "args": arguments})
    result |= dice.optional(
        imagePullPolicy=dice.pick("Always", "IfNotPresent", "Never"), securityContext=container_security(dice),
        workingDir=dice.pick("/", "/tmp/", "/new/dir", "/link"), stdin=True, stdinOnce=True, tty=True,
        terminationMessagePath=dice.pick("/tmp/message", "/new//message é", "/dev/message"),
        terminationMessagePolicy=dice.pick("File", "FallbackToLogsOnError"))
    result |= volumes.environment(dice, name, spec["volumes"][1:])
    privileged = result.get("securityContext", {}).get("privileged", False)
    result["volumeMounts"] = [volumes.CONTROL_MOUNT, *volumes.mounts(dice, spec["volumes"][1:], privileged)]
    return result


def ephemeral_container(dice: Dice, spec: Object) -> Object:
    result = container(dice, spec, "debug") | dice.often(targetContainerName=spec["containers"][0]["name"])
    for mount in result["volumeMounts"][1:]:
        mount.pop("subPath", None)
        mount.pop("subPathExpr", None)
    return result


def add_container(dice: Dice, spec: Object, name: str, kind: str) -> None:
    added = container(dice, spec, name)
    if kind == "sidecar":
        added |= restart_fields(dice, ("Always",))
    elif dice.chance(0.3):
        added |= restart_fields(dice, ("Never", "OnFailure", *(["Always"] if kind == "main" else [])))
    spec.setdefault("containers" if kind == "main" else "initContainers", []).append(added)
    if port_of(added):
        ports = [{"name": "http", "containerPort": port_of(added)},
                 {"containerPort": 53, "protocol": dice.pick("TCP", "UDP", "SCTP")}]
        added |= dice.optional(ports=ports)
    added |= dice.optional(resources=burstable(dice))
    if not runs_to_completion(spec, added):
        add_handlers(dice, spec, added)


def host_namespaces(dice: Dice) -> Object:
    if dice.chance(0.12):
        return dice.often(hostNetwork=True, hostPID=True, hostIPC=True)
    return dice.optional(shareProcessNamespace=True, hostUsers=True)


def names_and_dns(dice: Dice, spec: Object) -> Object:
    config = {"nameservers": ["192.0.2.1"], **dice.often(
        searches=dice.several(2, "example.com", "a_b.example.", "."),
        options=dice.several(2, {"name": "ndots", "value": "2"}, {"name": "edns0"}, {"name": "timeout", "value": ""}))}
    fields = dice.optional(
        hostname="h" * dice.pick(1, 63), subdomain="sub", setHostnameAsFQDN=True, dnsConfig=config,
        dnsPolicy=dice.pick("Default", "ClusterFirst", "ClusterFirstWithHostNet", "None"),
        hostAliases=[{"ip": "192.0.2.2", "hostnames": ["a", "b.example"]}, {"ip": "2001:db8::1", "hostnames": ["c"]}])
    if fields.get("dnsPolicy") == "None":
        fields["dnsConfig"] = config
    if fields.get("setHostnameAsFQDN"):
        fields["hostname"] = "short"
    elif not spec.get("hostNetwork"):
        fields |= dice.optional(hostnameOverride="other.example")
    return fields


def admission_fields(dice: Dice) -> Object:
    """A few of these do not fit the node, which then rejects the pod."""
    system = dice.pick(*["linux"] * 5, "other")
    term = dice.pick(
        {"matchExpressions": [{"key": "kubernetes.io/os", "operator": dice.pick("In", "NotIn"), "values": ["other"]}]},
        {"matchExpressions": [{"key": "kubernetes.io/arch", "operator": "Exists"}]},
        {"matchExpressions": [{"key": "missing", "operator": "DoesNotExist"}]},
        {"matchExpressions": [{"key": "missing", "operator": dice.pick("Gt", "Lt"), "values": ["1"]}]},
        {"matchFields": [{"key": "metadata.name", "operator": "NotIn", "values": ["other"]}]})
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}
    return dice.often(nodeSelector={"kubernetes.io/os": system}, affinity=affinity, os={"name": "linux"})


def add_pod_resources(dice: Dice, spec: Object) -> None:
    if dice.chance(0.04):
        for each in containers_of(spec):
            each["resources"] = {"limits": {"cpu": "100m", "memory": "64Mi"}}  # Guaranteed
    elif dice.chance(0.08):
        spec["resources"] = dice.often(requests={"cpu": "30m", "memory": "100Mi"}, limits={"memory": "512Mi"})


def pod(dice: Dice) -> Object:
    kinds = [dice.pick("init", "sidecar") for _ in range(dice.pick(0, 0, 1, 1, 2, 3))] + ["main"] * dice.pick(1, 1, 2)
    names = [f"{kind}{index}" + dice.pick(*[""] * 9, "-" + "x" * 50) for index, kind in enumerate(kinds)]
    spec: Object = {
        "restartPolicy": dice.pick("Always", "OnFailure", "Never"), "containers": [],
        "terminationGracePeriodSeconds": dice.pick(5, *[LONG_GRACE_S] * 5), **host_namespaces(dice),
        "automountServiceAccountToken": dice.chance(0.15),
        "volumes": [volumes.CONTROL_VOLUME,
                    *(volumes.volume(dice, index, names[-1]) for index in range(dice.pick(0, 0, 1, 2, 3)))]}
    spec |= names_and_dns(dice, spec) | dice.optional(
        enableServiceLinks=False, serviceAccountName="default", activeDeadlineSeconds=100000,
        readinessGates=[{"conditionType": "example.com/gate"}], imagePullSecrets=[{"name": "missing"}],
        priorityClassName="raised", runtimeClassName="runc")
    if dice.chance(0.3):
        spec["securityContext"] = pod_security(dice, spec)
    if dice.chance(0.06):
        spec |= admission_fields(dice)
    for name, kind in zip(names, kinds, strict=True):
        add_container(dice, spec, name, kind)
    add_pod_resources(dice, spec)
    note = dice.pick("plain", "", "quote \" and \\", "two\nlines\t", "é \u2028 \x7f \U0001f600")
    name = POD + dice.pick(*[""] * 8, ".with.dots", "-" + "x" * 50 + "-y" * 60)
    return {"apiVersion": "v1", "kind": "Pod", "spec": spec,
            "metadata": {"name": name, **dice.often(labels={"app": "a", "x.y/z": ""}, annotations={"note": note})}}
