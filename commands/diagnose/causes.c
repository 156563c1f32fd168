/* SPDX-License-Identifier: Apache-2.0 */
/* causes.c - tables of causes and remedies, by the reasons that every kubelet reports. Their messages have the details.
 * */
#include "pods.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/str.h"

struct cause {
    const char *reason, *part; /* part: of the message; NULL: any */
    const char *what, *help;
};

/* Why a container waits. The first row that fits counts. */
static const struct cause waiting[] = {
    { "ImagePullBackOff", NULL, "its image cannot be pulled",
      "check name and tag, the pod's imagePullSecrets, and the connection to the registry: oarsman image pull IMAGE" },
    { "ErrImagePull", NULL, "its image cannot be pulled",
      "check name and tag, the pod's imagePullSecrets, and the connection to the registry: oarsman image pull IMAGE" },
    { "ErrImageNeverPull", NULL, "its image is not on this node, and imagePullPolicy is Never",
      "load it (oarsman image load), or choose IfNotPresent" },
    { "InvalidImageName", NULL, "its image name is invalid", "correct spec.containers[].image" },
    { "ImageInspectError", NULL, "its image is damaged on this node",
      "remove it (oarsman image rm): the node then pulls it again" },
    { "CrashLoopBackOff", NULL, "it exits repeatedly, and the restart back-off grows",
      "read the log of its last run: oarsman logs -p POD" },
    { "CreateContainerConfigError", "not found", "an object that it refers to does not exist",
      "create the ConfigMap or Secret, or mark the reference as optional" },
    { "CreateContainerConfigError", NULL, "it requests something that this node cannot provide",
      "change the field that the message names" },
    { "CreateContainerError", NULL, "the runtime cannot create it",
      "the message is the runtime's; the agent's log has more" },
    { "RunContainerError", NULL, "its program cannot be started", "check command and working directory in the image" },
    { "PreCreateHookError", NULL, "a hook failed before its creation", "see the agent's log" },
    { "PreStartHookError", NULL, "a hook failed before its start", "see the agent's log" },
};

/* Why a pod as a whole does not run. */
static const struct cause failed[] = {
    { "Evicted", NULL, "the node evicted it",
      "the message names the resource: raise the pod's limit, or free some on the node" },
    { "OutOf", NULL, "the node had insufficient capacity for its requests", "lower them, or remove other pods" },
    { "NodeAffinity", NULL, "this node does not match its nodeSelector or affinity",
      "compare them with the node's labels" },
    { "DeadlineExceeded", NULL, "it ran longer than activeDeadlineSeconds", "raise it, or find out what took so long" },
    { "VolumeAttachmentLimitExceeded", NULL, "this node has reached the volume limit of the CSI driver",
      "let it run on another node" },
    { "Quarantined", "event loop", "it blocks the agent's event loop",
      "delete it, and report the bug with its manifest; a reboot or another version of oarsman tries it again" },
    { "Quarantined", NULL, "it makes the agent crash",
      "delete it, and report the bug with its manifest; a reboot or another version of oarsman tries it again" },
    { "UnexpectedAdmissionError", NULL, "the node could not admit it", "see the message" },
};

/* Conditions of the node that are not in their healthy state. */
static const struct cause conditions[] = {
    { "Ready", "no address range", "pods have no addresses: the cluster has assigned no podCIDR to this node",
      "check the controller manager, and the Node's events; if it assigns none, set --pod-cidr to an unused range" },
    { "Ready", " is refused, because ", "it takes no pods, because their addresses would not be unique",
      "follow the advice at the end of that message" },
    { "Ready", "failed (status)", "the CNI plugin reports that it is not ready",
      "check the plugin's pod on this node" },
    { "Ready", "network not ready", "the pod network is not ready",
      "install a CNI plugin, which writes its configuration to /etc/cni/net.d, or set network.mode: bridge" },
    { "Ready", NULL, "it accepts no pods", "see the message, and the agent's log" },
    { "MemoryPressure", NULL, "memory is low", "remove pods, or set memory limits" },
    { "DiskPressure", NULL, "a disk is nearly full",
      "oarsman image ls shows the sizes of the images; also check /var/log/pods" },
    { "PIDPressure", NULL, "there are too many processes", "find the pod that starts them, and set podPidsLimit" },
    { "NetworkPolicyUnavailable", "lacks permission", "it cannot enforce NetworkPolicies",
      "kubectl apply -f manifests/cluster/services.yaml" },
    { "NetworkPolicyUnavailable", "kernel module", "it cannot enforce NetworkPolicies",
      "install the module, and restart the agent" },
    { "NetworkPolicyUnavailable", NULL, "it cannot enforce all NetworkPolicies",
      "see docs/network/network-policies.md" },
    { "NetworkUnavailable", " is refused, because ", "it takes no new pods, because an older Node has its pod CIDR",
      "follow the advice at the end of that message" },
    { "NetworkUnavailable", "has no effect on the built-in",
      "it takes no new pods, because a network add-on cannot work", "follow the advice at the end of that message" },
    { "NetworkUnavailable", "no other node are reachable",
      "it takes no new pods, because it is cut off from the other nodes' pods",
      "repair one of the paths above; the node then returns to service by itself. If it is meant to work alone, as "
      "behind NAT, set network.testPaths: false" },
    { "NetworkUnavailable", "no other node", "it takes no new pods, because it is cut off from the other nodes' pods",
      "repair one of the paths above; the node then returns to service by itself" },
    { "NetworkUnavailable", "cannot be encrypted", "it takes no new pods, because it cannot encrypt their traffic",
      "remove the cause in the message, such as a missing kernel module; the agent retries" },
    { "NetworkUnavailable", "need a tunnel", "it takes no new pods, because it cannot create its tunnel",
      "install the kernel module, or stop the program that has the UDP port (ss -ulnp); the agent retries" },
    { "NetworkUnavailable", NULL, "its network has not been set up",
      "check the cluster's network plugin or cloud controller, which sets it up" },
};

/* Problems between the node and its cluster; the last row is for all others. */
static const struct cause reaching[] = {
    { "", "no tunnel to ", "kubectl logs, exec and port-forward fail through one server",
      "check that it runs, and that this node can reach the address that it advertises; see docs/install/api-servers.md" },
    { "", "API server discovery: ", "the node does not learn of new API servers",
      "let nodes get the Endpoints default/kubernetes, or set apiServer.addresses instead" },
    { "", "loopback port ", "local programs cannot reach the API servers through apiServer.localPorts",
      "find the programs that use this port: ss -tanp" },
    { "", "has expired on", "the node's client certificate has expired", "run oarsman join again" },
    { "", "not yet valid", "the API server's certificate is not valid at this time",
      "compare the two times: set this machine's clock (timedatectl set-ntp true), or renew that certificate" },
    { "", "unknown authority", "the responding server does not belong to the cluster that this node has joined",
      "if the cluster was rebuilt: oarsman reset, then join" },
    { "", "x509: certificate is", "the API server's certificate lacks the name in the kubeconfig",
      "use one of its names in the kubeconfig, or set tls-server-name" },
    { "", "machine's clock is", "the API server may refuse certificates and tokens", "timedatectl set-ntp true" },
    { "", "nauthorized", "the API server rejects the node's credentials", "run oarsman join again" },
    { "", "permission to watch Services", "pods cannot reach Services",
      "kubectl apply -f manifests/cluster/services.yaml" },
    { "", "permission to watch Nodes", "pods cannot reach the pods of other nodes",
      "kubectl apply -f manifests/cluster/services.yaml" },
    { "", "has no spec.podCIDR although", "the cluster has assigned no pod CIDR to this node",
      "check that the controller manager runs and has a free range in its --cluster-cidr, or set --pod-cidr" },
    { "", "pod addresses: ", "the node's pod CIDR collides with other addresses",
      "see \"Pod addresses\" in docs/network/networking.md" },
    { "", "WireGuard", "pods cannot reach the pods of another node", "see docs/network/encryption.md" },
    { "", "too small for IPv6", "large IPv6 datagrams to the pods of other nodes are lost",
      "raise the interface's MTU to 1350, or set network.encryption: wireguard on all nodes" },
    { "", "not respond through the tunnel", "pods cannot reach the pods of another node",
      "allow the tunnel's UDP port in both directions, in the nodes' firewalls and between them, "
      "or set another network.overlay.port on all nodes" },
    { "", "not respond over the direct route", "pods cannot reach the pods of another node",
      "check that node's agent; if the network drops pod addresses and the nodes do not change to the tunnel by "
      "themselves, allow network.overlay.port (UDP 8472) and set network.overlay.mode: always" },
    { "", "no router leads to", "pods cannot reach the pods of another node",
      "add routes to the pod CIDRs on your routers, or let both nodes use the tunnel: check network.overlay.mode and "
      "network.bridge.nonMasqueradeCIDRs on both" },
    { "", "which this machine has too", "two nodes have the same address",
      "give each node a unique --node-ip, or delete the other Node if it is stale" },
    { "", "responds neither at", "another node is down, or cut off from this one",
      "check that machine, and the routes and firewalls between the two" },
    { "", "although small ones arrive", "large transfers to the pods of another node hang",
      "set network.bridge.mtu to what the path carries, or let the network pass ICMP errors" },
    { "", "firewall drops the probes", "the node cannot test its paths to other nodes",
      "let the node send to the cluster's pod range: at least ICMP echo requests, or UDP to port 33434" },
    { "", "cannot send probes", "the node cannot test its paths to other nodes",
      "check that the bridge has that address: ip address" },
    { "", "no route back", "the pods of a flannel node cannot reach the pods of this one",
      "see \"With flannel\" in docs/network/networking.md" },
    { "", "pod routes: ", "pods on other nodes may be unreachable", "see docs/network/networking.md" },
    { "", NULL, "the API server cannot be reached",
      "check its address in the kubeconfig, routes, firewalls and proxies" },
};

static const struct cause *find_cause(const struct cause *table, size_t len, const char *reason, const char *message)
{
    for (size_t i = 0; i < len; i++)
        if (str_has_prefix(str_or(reason, ""), table[i].reason) &&
            (!table[i].part || strstr(str_or(message, ""), table[i].part)))
            return &table[i];
    return NULL;
}

static void put_problem(struct buf *out, const char *who, const struct cause *c, const char *reason,
                        const char *message)
{
    buf_printf(out, "%s: %s (%s)\n", who, c ? c->what : "it does not run", str_or(reason, "no reason"));
    if (!str_empty(message))
        buf_printf(out, "    %s\n", message);
}

static void put_finding(struct buf *out, const char *who, const struct cause *c, const char *reason,
                        const char *message)
{
    put_problem(out, who, c, reason, message);
    if (c)
        buf_printf(out, "    → %s\n", c->help);
}

/* Fills in the IMAGE or POD at the end of a remedy, so that its command can be run as it is printed. */
static void put_container_remedy(struct buf *out, const char *help, const struct k8s_pod *pod,
                                 const struct k8s_container_status *s, bool init)
{
    const char *namespace_ = str_or(pod->metadata.namespace, "default");

    buf_puts(out, "    → ");
    if (str_has_suffix(help, " IMAGE") && !str_empty(s->image)) {
        buf_add(out, help, strlen(help) - strlen("IMAGE"));
        buf_puts(out, s->image);
    } else if (str_has_suffix(help, " POD")) {
        buf_add(out, help, strlen(help) - strlen("POD"));
        if (!str_eq(namespace_, "default"))
            buf_printf(out, "-n %s ", namespace_);
        if (init || pod->status.container_statuses.len > 1)
            buf_printf(out, "-c %s ", s->name);
        buf_puts(out, str_or(pod->metadata.name, "POD"));
    } else {
        buf_puts(out, help);
    }
    buf_putc(out, '\n');
}

static size_t check_container(const struct k8s_pod *pod, const struct k8s_container_status *s, bool init,
                              struct buf *out)
{
    const struct k8s_container_state_waiting *w = s->state.waiting;
    const struct k8s_container_state_terminated *t = s->state.terminated, *last = s->last_state.terminated;
    AUTO(free) char *who = xasprintf("%s %s", init ? "init container" : "container", s->name);

    if (w && !str_eq(w->reason, "ContainerCreating") && !str_eq(w->reason, "PodInitializing")) {
        const struct cause *cause = find_cause(waiting, ARRAY_LEN(waiting), w->reason, w->message);

        put_problem(out, who, cause, w->reason, w->message);
        if (cause)
            put_container_remedy(out, cause->help, pod, s, init);
        if (last)
            buf_printf(out, "    its last run exited with code %d (%s)\n", last->exit_code, str_or(last->reason, ""));
        return 1;
    }
    if (t && t->exit_code) {
        buf_printf(out, "%s: it exited with code %d (%s)\n", who, t->exit_code, str_or(t->reason, "Error"));
        if (!str_empty(t->message))
            buf_printf(out, "    %s\n", t->message);
        if (str_eq(t->reason, "OOMKilled"))
            buf_puts(out, "    → raise resources.limits.memory, or make it use less\n");
        return 1;
    }
    if (s->state.running && !s->ready && !init) {
        buf_printf(out,
                   "%s: it runs, but is not ready\n    → its readiness or startup probe fails, or has not passed "
                   "yet: the pod's events say how\n",
                   who);
        return 1;
    }
    return 0;
}

static bool names_sidecar(const struct k8s_pod *pod, const char *name)
{
    for (size_t i = 0; i < pod->spec.init_containers.len; i++)
        if (str_eq(pod->spec.init_containers.items[i].name, name))
            return str_eq(pod->spec.init_containers.items[i].restart_policy, "Always");
    return false;
}

static void put_pending_cause(const struct k8s_pod *pod, struct buf *out)
{
    for (size_t i = 0; i < pod->status.init_container_statuses.len; i++) {
        const struct k8s_container_status *s = &pod->status.init_container_statuses.items[i];
        const bool is_sidecar = names_sidecar(pod, s->name);

        if (!s->state.running || (is_sidecar && s->started.value))
            continue;
        if (is_sidecar) {
            buf_printf(out, "sidecar %s: it runs, but has not started\n", s->name);
            buf_puts(out, "    → its startup probe fails, or has not passed yet: the pod's events say how\n");
        } else {
            buf_printf(out, "init container %s: it has not finished yet\n", s->name);
            put_container_remedy(out, "if this persists, read its log: oarsman logs POD", pod, s, true);
        }
        return;
    }
    buf_puts(out,
             "pod: it is being created\n    → if this persists, volumes or its network are missing: the pod's events "
             "(FailedMount, FailedCreatePodSandBox) say which\n");
}

size_t check_pod(const struct k8s_pod *pod, struct buf *out)
{
    const struct k8s_pod_status *s = &pod->status;
    size_t found = 0;

    if (str_eq(s->phase, "Succeeded"))
        return 0;
    for (size_t i = 0; i < s->conditions.len; i++)
        if (str_eq(s->conditions.items[i].reason, "ReplacedByNode"))
            return 0;
    if ((str_eq(s->phase, "Failed") && !str_empty(s->reason)) || str_eq(s->reason, "Quarantined")) {
        put_finding(out, "pod", find_cause(failed, ARRAY_LEN(failed), s->reason, s->message), s->reason, s->message);
        found++;
    }
    for (size_t i = 0; i < s->init_container_statuses.len; i++)
        found += check_container(pod, &s->init_container_statuses.items[i], true, out);
    for (size_t i = 0; i < s->container_statuses.len; i++)
        found += check_container(pod, &s->container_statuses.items[i], false, out);
    if (!found && pod->metadata.deletion_timestamp.has) {
        buf_puts(out, "pod: it is being deleted\n    → its processes have until the end of their grace period\n");
        found++;
    }
    if (!found && str_eq(str_or(s->phase, "Pending"), "Pending")) {
        put_pending_cause(pod, out);
        found++;
    }
    return found;
}

size_t check_node(const struct k8s_node *node, struct buf *out)
{
    size_t found = 0;

    for (size_t i = 0; i < node->status.conditions.len; i++) {
        const struct k8s_node_condition *c = &node->status.conditions.items[i];
        const struct cause *cause = find_cause(conditions, ARRAY_LEN(conditions), c->type, c->message);
        if (!cause || str_eq(c->status, str_eq(c->type, "Ready") ? "True" : "False"))
            continue;
        put_finding(out, "node", cause, c->reason, c->message);
        found++;
    }
    if (node->spec.unschedulable) {
        buf_printf(out, "node: the scheduler sends no new pods here (cordoned)\n    → kubectl uncordon %s\n",
                   node->metadata.name);
        found++;
    }
    return found;
}

const char *cluster_problem_remedy(const char *line)
{
    return find_cause(reaching, ARRAY_LEN(reaching), "", line)->help;
}

size_t check_cluster(const char *trouble, struct buf *out)
{
    AUTO(strv_free) char **lines = strv_split(trouble, '\n');
    size_t found = 0;

    for (char **line = lines; *line; line++) {
        if (str_empty(*line))
            continue;
        const struct cause *c = find_cause(reaching, ARRAY_LEN(reaching), "", *line);
        buf_printf(out, "cluster: %s\n    %s\n    → %s\n", c->what, *line, c->help);
        found++;
    }
    return found;
}
