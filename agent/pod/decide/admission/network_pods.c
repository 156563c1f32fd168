/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/network_pods.h"

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"

const char *network_pod_daemon_set(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < pod->metadata.owner_references.len; i++)
        if (str_eq(pod->metadata.owner_references.items[i].kind, "DaemonSet"))
            return str_or(pod->metadata.owner_references.items[i].name, "");
    return NULL;
}

static bool is_labelled_as(const struct k8s_pod *pod, const char *program)
{
    static const char *const keys[] = { "k8s-app", "app", "name", "component", "app.kubernetes.io/name" };

    if (!pod->spec.host_network)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        if (str_eq(json_map_get(&pod->metadata.labels, keys[i]), program))
            return true;
    return false;
}

static bool is_cni_conf_dir(const char *path)
{
    return str_eq(path, "/etc/cni") || str_eq(path, "/etc/cni/") || str_eq(path, "/etc/cni/net.d") ||
           str_eq(path, "/etc/cni/net.d/");
}

static bool is_mounted_writable(const struct k8s_pod *pod, const char *volume)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;
        for (size_t k = 0; k < c->volume_mounts.len; k++)
            if (str_eq(c->volume_mounts.items[k].name, volume) && !c->volume_mounts.items[k].read_only)
                return true;
    }
    return false;
}

static bool writes_cni_config(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];
        if (v->host_path && is_cni_conf_dir(v->host_path->path) && is_mounted_writable(pod, v->name))
            return true;
    }
    return false;
}

enum network_role network_pod_role(const struct k8s_pod *pod)
{
    static const char *const plugins[] = { "kindnet",      "flannel",   "calico-node", "cilium",
                                           "cilium-envoy", "weave-net", "kube-router", "canal" };

    if (!network_pod_daemon_set(pod))
        return NETWORK_ROLE_NONE;
    if (is_labelled_as(pod, "kube-proxy"))
        return NETWORK_ROLE_PROXY;
    for (size_t i = 0; i < ARRAY_LEN(plugins); i++)
        if (is_labelled_as(pod, plugins[i]))
            return NETWORK_ROLE_PLUGIN;
    return writes_cni_config(pod) ? NETWORK_ROLE_PLUGIN : NETWORK_ROLE_NONE;
}

const char *replaced_message(const struct k8s_pod *pod, struct arena *arena)
{
    if (network_pod_role(pod) == NETWORK_ROLE_NONE)
        return NULL;
    return arena_printf(arena, "%s is not run here: this node uses its built-in network (network.services: builtin)",
                        network_pod_daemon_set(pod));
}
