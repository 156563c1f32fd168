/* SPDX-License-Identifier: Apache-2.0 */
/* network.c - chooses the network mode, and describes the node that results. */
#include "join/network.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/cidr.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/node_taint.h"

static void choose_mode(struct network_choice *choice, const char *mode, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
static void choose_mode(struct network_choice *choice, const char *mode, const char *fmt, ...)
{
    va_list ap;

    choice->settings.mode = mode;
    va_start(ap, fmt);
    (void)vsnprintf(choice->reason, sizeof(choice->reason), fmt, ap);
    va_end(ap);
}

static void choose_by_probe(const struct network_evidence *e, struct network_choice *choice)
{
    const bool uses_flannel = e->plugin && (strstr(e->plugin, "canal") || strstr(e->plugin, "flannel"));
    if (e->plugin && e->proxy)
        choose_mode(choice, "cni", "the cluster runs the DaemonSets %s and %s on this node", e->plugin, e->proxy);
    else if (e->add_on)
        choose_mode(choice, "cni", "the cluster runs the DaemonSet %s on this node, which needs a CNI plugin",
                    e->add_on);
    else if (uses_flannel && e->embeds_proxy)
        choose_mode(choice, "bridge", "the cluster has no DaemonSet of kube-proxy, and %s uses flannel's overlay",
                    e->plugin);
    else if (e->plugin)
        choose_mode(choice, "cni",
                    "the cluster runs the DaemonSet %s on this node. It runs no kube-proxy here, so that plugin or "
                    "another program must implement Services",
                    e->plugin);
    else if (e->proxy && e->cni_config)
        choose_mode(choice, "cni", "this machine has %s, and the cluster runs the DaemonSet %s on this node",
                    e->cni_config, e->proxy);
    else
        choose_mode(choice, "bridge", "the cluster has scheduled no CNI plugin on this node");
}

bool join_network_choose(const struct network_evidence *e, struct network_choice *ret)
{
    if (e->requested.mode)
        choose_mode(ret, e->requested.mode, "you requested it");
    else if (e->has_cri_endpoint)
        choose_mode(ret, "cni", "the pods of a CRI runtime cannot use the built-in bridge");
    else if (e->earlier.mode)
        choose_mode(ret, e->earlier.mode, "this machine used it before");
    else if (e->is_kind)
        choose_mode(ret, "bridge", "this is a kind cluster, whose network DaemonSets work only in kind's containers");
    else if (e->embeds_flannel)
        choose_mode(ret, "bridge", "it replaces the flannel and kube-proxy inside k3s");
    else if (e->probed)
        choose_by_probe(e, ret);
    else
        return false;
    const char *usual = str_eq(ret->settings.mode, "bridge") ? "builtin" : "external";
    const char *earlier = str_eq(ret->settings.mode, e->earlier.mode) ? e->earlier.services : NULL;
    ret->settings.services = str_or(e->requested.services, str_or(earlier, usual));
    return true;
}

/* The command works without a checkout, and creates the objects of the manifest. */
static void describe_missing_permissions(struct network_permissions granted, struct buf *out)
{
    buf_puts(out, "  Pods wait until nodes may read Services and each NetworkPolicy. Once in each cluster, apply\n"
                  "  manifests/cluster/services.yaml, or run:\n    ");
    if (!granted.services)
        buf_puts(out, "kubectl create clusterrolebinding oarsman:services --clusterrole=system:node-proxier "
                      "--group=system:nodes");
    if (!granted.services && !granted.policies)
        buf_puts(out, " && ");
    if (!granted.policies)
        buf_puts(out, "kubectl create clusterrole oarsman:policies --verb=list,watch "
                      "--resource=networkpolicies.networking.k8s.io,pods,namespaces && kubectl create "
                      "clusterrolebinding oarsman:policies --clusterrole=oarsman:policies --group=system:nodes");
    buf_putc(out, '\n');
}

void join_network_describe(const struct network_choice *choice, struct network_permissions granted, struct buf *out)
{
    const bool is_bridge = str_eq(choice->settings.mode, "bridge");

    buf_printf(out, "network: %s (network.mode: %s, network.services: %s), because %s\n",
               is_bridge ? "the built-in bridge" : "the cluster's own", choice->settings.mode,
               choice->settings.services, choice->reason);
    if (!is_bridge) {
        buf_puts(out, "  The node becomes Ready when its CNI plugin is configured.\n");
        return;
    }
    if (str_eq(choice->settings.services, "builtin")) {
        if (granted.services && granted.policies)
            return;
        describe_missing_permissions(granted, out);
    } else {
        buf_puts(
            out,
            "  NetworkPolicy is not enforced by the agent with external Services.\n"
            "  Other nodes reach its pods only if they have a route to its pod CIDR. An overlay network gives them none.\n");
    }
    buf_puts(out, "  To use a CNI plugin instead, run oarsman reset and join again with --network-mode cni.\n");
}

/* kind names the API server after a container, and gives its kubelets a cgroup root that other installers do not. */
bool join_is_kind(const char *server, const char *kubelet_config)
{
    if (!server || !kubelet_config)
        return false;
    if (!strstr(kubelet_config, "cgroupRoot: /kubelet\n"))
        return false;
    return strstr(server, "-control-plane:") || strstr(server, "-external-load-balancer:");
}

static bool is_private_ipv4(const struct ip_address *a)
{
    static const struct cidr ranges[] = {
        { { 10 }, 4, 8 }, { { 100, 64 }, 4, 10 }, { { 127 }, 4, 8 }, { { 172, 16 }, 4, 12 }, { { 192, 168 }, 4, 16 }
    };

    for (size_t i = 0; i < ARRAY_LEN(ranges); i++)
        if (cidr_contains(&ranges[i], a->bytes, a->len))
            return true;
    return false;
}

bool join_is_behind_nat(const char *node_ip, const struct ip_address *server)
{
    const struct ip_address node = ip_address_parse(node_ip);

    return is_private_ipv4(&node) && server->len == node.len && !is_private_ipv4(server);
}

static void write_tolerations(struct json_writer *w, const struct k8s_node *node)
{
    json_write_key_array(w, "tolerations");
    for (size_t i = 0; i < node->spec.taints.len; i++) {
        const char *key = node->spec.taints.items[i].key;
        if (i > 0 && str_eq(key, node->spec.taints.items[i - 1].key))
            continue;
        json_write_object(w);
        json_write_key_string(w, "key", key);
        json_write_key_string(w, "operator", "Exists");
        json_write_end(w);
    }
    json_write_end(w);
}

void join_describe_taints(const struct k8s_node *node, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);
    const size_t len = node->spec.taints.len;

    if (len == 0) {
        buf_puts(out, "the node registers with no taint, so it takes any pod. To start one there:\n");
    } else {
        buf_printf(out, "the node registers with the taint%s", len > 1 ? "s" : "");
        for (size_t i = 0; i < len; i++) {
            const struct k8s_taint *t = &node->spec.taints.items[i];
            buf_printf(out, " %s%s%s:%s,", t->key, str_empty(t->value) ? "" : "=", str_or(t->value, ""), t->effect);
        }
        buf_printf(out, " so it takes only pods that tolerate %s. To start one:\n", len > 1 ? "them" : "it");
    }
    buf_puts(out, "  kubectl run hello --image=busybox:1 --overrides='");
    json_write_object(&w);
    json_write_key_object(&w, "spec");
    if (len > 0)
        write_tolerations(&w, node);
    json_write_key_object(&w, "nodeSelector");
    json_write_key_string(&w, "kubernetes.io/hostname", node->metadata.name);
    json_write_end(&w);
    json_write_end(&w);
    json_write_end(&w);
    buf_puts(out, "' -- sleep 3600\n");
}

static bool has_own_taint(const struct k8s_node *node)
{
    for (size_t i = 0; i < node->spec.taints.len; i++) {
        const struct k8s_taint *t = &node->spec.taints.items[i];

        if (str_eq(t->key, NODE_TAINT) && !str_eq(t->effect, "PreferNoSchedule"))
            return true;
    }
    return false;
}

void join_describe_daemonsets(const struct k8s_node *node, struct buf *out)
{
    if (has_own_taint(node))
        buf_puts(out,
                 "note: DaemonSets skip this node unless they tolerate its taint " NODE_TAINT ", and most log and\n"
                 "security agents do not. Add the toleration to each, or with Kubernetes 1.36 or newer run:\n"
                 "  kubectl apply -f manifests/cluster/daemonsets.yaml\n"
                 "  kubectl label daemonset -n NAMESPACE NAME oarsman.dev/tolerate=true\n");
}

void join_describe_k0s_dns(const struct k8s_node *node, struct buf *out)
{
    if (has_own_taint(node))
        buf_printf(
            out,
            "warning: k0s counts tainted nodes when it scales CoreDNS, so a replica can stay Pending and stall its rollouts\n"
            "    → kubectl taint node %s " NODE_TAINT "-\n",
            node->metadata.name);
}
