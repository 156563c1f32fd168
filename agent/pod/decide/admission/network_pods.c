/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/network_pods.h"

#include <ctype.h>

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

/* k3s and MicroK8s have their own. */
static bool is_any_cni_conf_dir(const char *path)
{
    return is_cni_conf_dir(path) || (path && (strstr(path, "/cni/net.d") || strstr(path, "/args/cni-network")));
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

static bool writes_directory(const struct k8s_pod *pod, bool (*matches)(const char *path))
{
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];
        if (v->host_path && matches(v->host_path->path) && is_mounted_writable(pod, v->name))
            return true;
    }
    return false;
}

static bool contains_word(const char *text, const char *word)
{
    for (const char *at = strstr(text, word); at; at = strstr(at + 1, word)) {
        const bool begins = at == text || !isalpha((unsigned char)at[-1]);
        const bool ends = !isalpha((unsigned char)at[strlen(word)]);

        if (begins && ends)
            return true;
    }
    return false;
}

static bool names_add_on(const char *text)
{
    static const char *const add_ons[] = { "istio", "linkerd", "kuma", "consul", "mesh", "multus" };

    for (size_t i = 0; text && i < ARRAY_LEN(add_ons); i++)
        if (contains_word(text, add_ons[i]))
            return true;
    return false;
}

/* A plugin that provides the pod network cannot use it, so it always has the host's. */
static bool is_add_on(const struct k8s_pod *pod)
{
    if (!writes_directory(pod, is_any_cni_conf_dir))
        return false;
    if (!pod->spec.host_network || names_add_on(network_pod_daemon_set(pod)))
        return true;
    for (size_t i = 0; i < containers_len(pod); i++)
        if (names_add_on(containers_at(pod, i).spec->image))
            return true;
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
    if (is_add_on(pod))
        return NETWORK_ROLE_ADD_ON;
    return writes_directory(pod, is_cni_conf_dir) ? NETWORK_ROLE_PLUGIN : NETWORK_ROLE_NONE;
}

const char *replaced_message(const struct k8s_pod *pod, struct arena *arena)
{
    const enum network_role role = network_pod_role(pod);

    if (role == NETWORK_ROLE_NONE)
        return NULL;
    if (role == NETWORK_ROLE_ADD_ON)
        return arena_printf(
            arena,
            "the DaemonSet %s/%s has no effect on the built-in network, so the node starts no pods "
            "without hostNetwork. Use a CNI plugin (network.mode: cni), or keep that DaemonSet off this node",
            str_or(pod->metadata.namespace, "default"), network_pod_daemon_set(pod));
    return arena_printf(arena, "%s is not run here: this node uses its built-in network (network.services: builtin)",
                        network_pod_daemon_set(pod));
}
