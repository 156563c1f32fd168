/* SPDX-License-Identifier: Apache-2.0 */
#include "settings.h"

#include <errno.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "config/sizing.h"
#include "translate/translate.h"

enum { MEMORY_MIN_MIB = 128, SHUTDOWN_GRACE_MS = 30000 };

/* This node must evict a pod that fills the disk before the host evicts the whole node, by default at 15%. A disk that
 * is nearly full already, which kind allows, must stay usable. */
static int64_t disk_threshold_bytes(const struct outer_pod *pod)
{
    const int64_t of_size = pod->disk_bytes / 5, of_available = pod->disk_available_bytes / 3 * 2;

    return of_size < of_available ? of_size : of_available;
}

/* The reservation keeps the pods' limit below the container's. maxPods leaves most of the host's addresses to it. */
static char *virtual_node_defaults(const struct outer_pod *pod)
{
    return xasprintf("apiVersion: kubelet.config.k8s.io/v1beta1\n"
                     "kind: KubeletConfiguration\n"
                     "authentication: {x509: {clientCAFile: " SERVICE_ACCOUNT "/ca.crt}}\n"
                     "maxPods: 32\n"
                     "resolvConf: " VIRTUAL_NODE_RESOLV_CONF "\n"
                     "kubeReserved: {memory: 64Mi}\n"
                     "evictionHard: {memory.available: 32Mi, nodefs.available: %lldMi}\n"
                     "makeIPTablesUtilChains: false\n"
                     "---\n"
                     "apiVersion: oarsman.dev/v1alpha1\n"
                     "kind: OarsmanConfiguration\n"
                     "images: {pullMemory: 16Mi}\n",
                     (long long)(disk_threshold_bytes(pod) >> 20) + 1);
}

/* A pod's search list begins with NAMESPACE.svc.DOMAIN, svc.DOMAIN and DOMAIN. */
static void default_to_outer_dns(struct config *c, const struct outer_pod *pod)
{
    AUTO(strv_free) char **searches = NULL;

    strv_free(c->cluster_dns);
    translate_resolv_conf(pod->resolv_conf, &c->cluster_dns, &searches);
    if (strv_len(searches) >= 3 && str_has_prefix(searches[1], "svc.")) {
        free(c->cluster_domain);
        c->cluster_domain = xstrdup(searches[2]);
    }
}

/* The kubelet's labels of this kind are also applied to an existing Node. One Ready Node without a zone would turn off
 * topology-aware routing in the whole cluster. */
static void default_node_label(struct config_map *labels, const char *key, const char *value)
{
    if (str_empty(value))
        return;
    for (size_t i = 0; i < labels->len; i++)
        if (str_eq(labels->items[i].key, key))
            return;
    labels->items = xrealloc(labels->items, (labels->len + 1) * sizeof(*labels->items));
    labels->items[labels->len++] = (struct config_pair){ .key = xstrdup(key), .value = xstrdup(value) };
}

/* The manifest creates the Node, so these settings have an effect only after that Node has been deleted. */
static int check_registration_settings(const struct config *c, const struct config_warn *warn, struct err *err)
{
    static const char remedy[] = "set this in the Node object, which the manifest creates";
    const struct {
        bool is_set;
        const char *flag;
    } settings[] = {
        { c->node_labels.len > 0, "node-labels" },
        { c->register_with_taints.len > 0, "register-with-taints" },
        { !c->register_taint, "register-taint" },
        { !str_empty(c->provider_id), "provider-id" },
    };

    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        if (!settings[i].is_set)
            continue;
        if (!c->register_node)
            return err_set(err, -EINVAL, "--%s: %s", settings[i].flag, remedy);
        AUTO(free) char *message = xasprintf("--%s may not apply to an existing Node: %s", settings[i].flag, remedy);
        if (warn->fn)
            warn->fn(warn->user, message);
    }
    return 0;
}

static int check_virtual_settings(const struct config *c, struct err *err)
{
    static const char shared[] = "a virtual node shares its CPUs and memory with the host";
    const char *name = str_or(c->hostname_override, "");
    const struct {
        bool is_wrong;
        const char *flag, *reason;
    } checks[] = {
        { !path_is_name(name) || name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.")], "hostname-override",
          "expected the name of the Node, which consists of lower-case letters, digits, '-' and '.'" },
        { !str_empty(c->bootstrap_kubeconfig) && str_empty(c->kubeconfig), "bootstrap-kubeconfig",
          "needs --kubeconfig" },
        { !str_empty(c->cloud_provider), "cloud-provider", "a virtual node is not a machine of a cloud" },
        { !str_empty(c->cri_endpoint), "cri-endpoint", "its pods would run outside the virtual node's limits" },
        { !str_empty(c->pod_cidr), "pod-cidr", "on a virtual node, use --bridge-cidr" },
        { !str_eq(c->cpu_manager_policy, "none"), "cpu-manager-policy", shared },
        { !str_eq(c->memory_manager_policy, "None"), "memory-manager-policy", shared },
    };

    for (size_t i = 0; i < ARRAY_LEN(checks); i++)
        if (checks[i].is_wrong)
            return err_set(err, -EINVAL, "--%s: %s", checks[i].flag, checks[i].reason);
    return 0;
}

/* Calico and Cilium may give the addresses of the Node's pod CIDR to other pods, which would then get the traffic of
 * our Services. 198.18.0.0/16 is reserved for tests, and not routed. */
static char *private_bridge_cidr(const char *node_name)
{
    return xasprintf("198.18.%u.0/22", (unsigned)(str_hash(node_name, strlen(node_name)) % 64) * 4);
}

int virtual_node_configure(struct config *c, const struct outer_pod *pod, char *const *flags,
                           const struct config_warn *warn, struct err *err)
{
    AUTO(free) char *defaults = virtual_node_defaults(pod);

    if (pod->memory_bytes < (int64_t)(MEMORY_MIN_MIB * MIB))
        return err_set(err, -EINVAL, "resources.limits.memory: the container needs a limit of at least %dMi",
                       MEMORY_MIN_MIB);
    if (config_parse_documents(c, "defaults", defaults, strlen(defaults), warn, err) < 0)
        return err->code;
    default_to_outer_dns(c, pod);
    if (pod->host_client_ca) {
        free(c->client_ca_file);
        c->client_ca_file = xstrdup(pod->host_client_ca);
    }
    config_size_defaults(c, pod->memory_bytes);
    free(TAKE_PTR(c->network_mode));
    if (config_parse(c, (int)strv_len(flags), flags, warn, err) < 0)
        return err->code;
    if (check_virtual_settings(c, err) < 0)
        return err->code;
    if (check_registration_settings(c, warn, err) < 0)
        return err->code;
    default_node_label(&c->node_labels, "topology.kubernetes.io/zone", pod->zone);
    default_node_label(&c->node_labels, "topology.kubernetes.io/region", pod->region);
    if (!c->shutdown_grace_ms && !c->shutdown_graces.len)
        c->shutdown_grace_ms = SHUTDOWN_GRACE_MS;
    if (str_empty(c->bridge_cidr)) {
        free(c->bridge_cidr);
        c->bridge_cidr = private_bridge_cidr(c->hostname_override);
    }
    if (!str_empty(c->kubeconfig))
        return 0;
    if (str_empty(pod->api_host) || str_empty(pod->api_port))
        return err_set(err, -EINVAL,
                       "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT must be set, or else --kubeconfig");
    free(c->kubeconfig);
    c->kubeconfig = xstrdup(VIRTUAL_NODE_KUBECONFIG);
    return 0;
}

char *virtual_node_kubeconfig(const struct outer_pod *pod, const char *node_name)
{
    const bool is_ipv6 = strchr(pod->api_host, ':');
    AUTO(free) char *host = is_ipv6 ? xasprintf("[%s]", pod->api_host) : xstrdup(pod->api_host);

    return xasprintf("current-context: pod\n"
                     "contexts: [{name: pod, context: {cluster: pod, user: pod}}]\n"
                     "clusters:\n"
                     "- name: pod\n"
                     "  cluster: {server: 'https://%s:%s', certificate-authority: " SERVICE_ACCOUNT "/ca.crt}\n"
                     "users:\n"
                     "- name: pod\n"
                     "  user: {tokenFile: " SERVICE_ACCOUNT
                     "/token, as: 'system:node:%s', as-groups: ['system:nodes']}\n",
                     host, pod->api_port, node_name);
}

/* The search list is left out, because it names the outer pod's namespace. */
char *virtual_node_resolv_conf(const struct outer_pod *pod)
{
    AUTO(strv_free) char **servers = NULL, **searches = NULL;
    AUTO(buf_done) struct buf text = BUF_TEXT;

    translate_resolv_conf(pod->resolv_conf, &servers, &searches);
    for (char **server = servers; *server; server++)
        buf_printf(&text, "nameserver %s\n", *server);
    return xstrdup(buf_str(&text));
}
