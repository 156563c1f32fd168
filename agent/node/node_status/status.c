/* SPDX-License-Identifier: Apache-2.0 */
/*
 * status.c - the status of a Node as a function of what is known.
 *
 * Conditions are one table: type, and for either status the kubelet's reason, message and event.
 */
#include "node_private.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/version.h"
#include "k8s/node_network.h"
#include "k8s/version.h"

enum { OURS_READY = NODE_PRESSURE_NR, OURS_NR };

static const struct {
    const char *type;
    struct {
        const char *reason, *message, *event;
    } said[2]; /* by whether the condition is True */
} ours[OURS_NR] = {
    [NODE_MEMORY_PRESSURE] = { "MemoryPressure",
                               { { "KubeletHasSufficientMemory", "kubelet has sufficient memory available",
                                   "NodeHasSufficientMemory" },
                                 { "KubeletHasInsufficientMemory", "kubelet has insufficient memory available",
                                   "NodeHasInsufficientMemory" } } },
    [NODE_DISK_PRESSURE] = { "DiskPressure",
                             { { "KubeletHasNoDiskPressure", "kubelet has no disk pressure", "NodeHasNoDiskPressure" },
                               { "KubeletHasDiskPressure", "kubelet has disk pressure", "NodeHasDiskPressure" } } },
    [NODE_PID_PRESSURE] = { "PIDPressure",
                            { { "KubeletHasSufficientPID", "kubelet has sufficient PID available",
                                "NodeHasSufficientPID" },
                              { "KubeletHasInsufficientPID", "kubelet has insufficient PID available",
                                "NodeHasInsufficientPID" } } },
    [OURS_READY] = { "Ready",
                     { { "KubeletNotReady", NULL, "NodeNotReady" },
                       { "KubeletReady", "kubelet is posting ready status", "NodeReady" } } },
};

static const struct k8s_node_condition *node_status_find(const struct k8s_node_status *s, const char *type)
{
    for (size_t i = 0; i < s->conditions.len; i++) {
        if (str_eq(s->conditions.items[i].type, type))
            return &s->conditions.items[i];
    }
    return NULL;
}

static bool node_status_is_ours(const char *type)
{
    for (size_t i = 0; i < OURS_NR; i++) {
        if (str_eq(ours[i].type, type))
            return true;
    }
    return false;
}

/* ---- conditions ------------------------------------------------------------------------------------------ */

/* NULL: it is ready. Several reasons stand in brackets. was_ready: before, perhaps by another agent. */
static const char *why_not_ready(const struct node_status_in *in, bool was_ready, struct arena *arena)
{
    static const struct rt_health healthy = { .runtime_ready = true, .network_ready = true };
    const struct rt_health *h = was_ready && in->runtime_is_reconnecting ? &healthy : &in->health;
    const char *reasons[5], *all = NULL;
    size_t len = 0;
    if (in->stall)
        reasons[len++] = arena_strdup(arena, in->stall);
    if (!h->runtime_ready)
        reasons[len++] =
            arena_printf(arena, "container runtime not ready: RuntimeReady=false reason:RuntimeNotReady message:%s",
                         str_or(h->runtime_message, "the runtime is not responding"));
    if (!h->network_ready)
        reasons[len++] =
            arena_printf(arena,
                         "container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady "
                         "message:Network plugin returns error: %s",
                         str_or(h->network_message, "cni plugin not initialized"));
    if (in->proxy_failure)
        reasons[len++] = arena_printf(arena, "cannot install the rules of Services: %s", in->proxy_failure);
    if (in->lacks_csi_node && !was_ready)
        reasons[len++] = "CSINode is not yet initialized";
    for (size_t i = 0; i < len; i++)
        all = all ? arena_printf(arena, "%s, %s", all, reasons[i]) : reasons[i];
    return len > 1 ? arena_printf(arena, "[%s]", all) : all;
}

static struct k8s_node_condition condition_with_times(const struct node_status_in *in, struct k8s_node_condition c,
                                                      const struct k8s_node_status *stored)
{
    const struct k8s_node_condition *before = node_status_find(stored, c.type);
    bool same = before && str_eq(before->status, c.status);
    c.last_heartbeat_time = c.last_transition_time = k8s_time_at(in->wall_ns);
    if (same && before->last_transition_time.has)
        c.last_transition_time = before->last_transition_time;
    if (!in->beat && before && before->last_heartbeat_time.has)
        c.last_heartbeat_time = before->last_heartbeat_time;
    return c;
}

#define POD_NETWORK_ISOLATED "PodNetworkIsolated"

static struct k8s_node_condition virtual_network_condition(const struct config_virtual_node *node, struct arena *arena)
{
    if (node->network == VIRTUAL_NETWORK_PLACEHOLDERS)
        return (struct k8s_node_condition){
            .type = POD_NETWORK_ISOLATED,
            .status = "False",
            .reason = "Placeholders",
            .message = arena_printf(arena,
                                    "Pods get the addresses of placeholder pods, because %s. Host ports and Services "
                                    "with a Local traffic policy do not work.",
                                    node->network_reason),
        };
    if (node->network == VIRTUAL_NETWORK_HOST_CNI)
        return (struct k8s_node_condition){
            .type = POD_NETWORK_ISOLATED,
            .status = "False",
            .reason = "HostCNI",
            .message = "Pods get their addresses from the host's CNI plugins. Host ports and Services with a Local "
                       "traffic policy do not work.",
        };
    return (struct k8s_node_condition){
        .type = POD_NETWORK_ISOLATED,
        .status = "True",
        .reason = "PrivateBridge",
        .message = arena_printf(arena,
                                "Pods are on a private bridge, because %s. Services and other nodes cannot reach them, "
                                "unless they use hostNetwork. To connect them, give the node placeholder pods: "
                                "placeholders.enabled=true in its Helm chart.",
                                node->network_reason),
    };
}

#define NETWORK_POLICY_UNAVAILABLE "NetworkPolicyUnavailable"

static struct k8s_node_condition network_policy_condition(const struct k8s_node_condition *c, struct arena *arena)
{
    return (struct k8s_node_condition){ .type = NETWORK_POLICY_UNAVAILABLE,
                                        .status = c->status,
                                        .reason = c->reason,
                                        .message = arena_strdup(arena, c->message) };
}

static bool keeps_stored_condition(const struct node_status_in *in, const struct k8s_node_condition *stored)
{
    const char *type = stored->type;

    /* Only the built-in network would clear these. */
    if (str_eq(stored->reason, NODE_NO_PEER_REACHABLE) || str_eq(stored->reason, NODE_TUNNEL_FAILED) ||
        str_eq(stored->reason, NODE_POD_CIDR_CONFLICT) || str_eq(stored->reason, NODE_PODS_UNPROTECTED))
        return str_eq(in->config->network_services, "builtin");
    if (str_eq(type, NETWORK_POLICY_UNAVAILABLE))
        return in->network_policy && !in->network_policy->status;
    return !node_status_is_ours(type) && !(in->config->virtual_node && str_eq(type, POD_NETWORK_ISOLATED));
}

static void set_conditions(const struct node_status_in *in, const struct k8s_node_status *before, struct arena *arena,
                           struct k8s_node_status *ret)
{
    struct k8s_node_condition *items = arena_alloc(arena, (before->conditions.len + OURS_NR + 2) * sizeof *items);
    size_t n = 0;
    if (!items)
        return;
    for (size_t i = 0; i < before->conditions.len; i++)
        if (keeps_stored_condition(in, &before->conditions.items[i]))
            items[n++] = before->conditions.items[i];
    if (in->network_policy && in->network_policy->status)
        items[n++] = condition_with_times(in, network_policy_condition(in->network_policy, arena), before);
    if (in->config->virtual_node)
        items[n++] = condition_with_times(in, virtual_network_condition(in->config->virtual_node, arena), before);
    for (size_t i = 0; i < OURS_NR; i++) {
        const char *trouble = i != OURS_READY  ? NULL
                              : in->shuts_down ? "node is shutting down"
                                               : why_not_ready(in, node_status_ready(before), arena);
        bool is = i == OURS_READY ? !trouble : in->pressures && in->pressures[i];
        const struct k8s_node_condition c = { .type = ours[i].type,
                                              .status = is ? "True" : "False",
                                              .reason = ours[i].said[is].reason,
                                              .message = trouble ? trouble : ours[i].said[is].message };
        items[n++] = condition_with_times(in, c, before);
    }
    ret->conditions.items = items;
    ret->conditions.len = n;
}

/* ---- the rest -------------------------------------------------------------------------------------------- */

static void set_node_info(const struct node_status_in *in, struct arena *arena, struct k8s_node_status *ret)
{
    const struct machine_facts *f = in->facts;
    ret->node_info = (struct k8s_node_system_info){
        .machine_id = arena_strdup(arena, f->machine_id),
        .system_uuid = arena_strdup(arena, f->system_uuid),
        .boot_id = f->boot_id,
        .kernel_version = arena_strdup(arena, f->kernel_version),
        .os_image = arena_strdup(arena, f->os_image),
        .container_runtime_version =
            arena_printf(arena, "%s://%s", str_or(in->runtime_name, "oarsman"), str_or(in->runtime_version, "unknown")),
        .kubelet_version = str_or(
            config_reported_version(in->config),
            arena_printf(arena, "%s+%s", str_or(in->kubernetes_version, KUBERNETES_VERSION), build_version_metadata)),
        .kube_proxy_version = "",
        .operating_system = "linux",
        .running_in_user_namespace = { true, f->in_user_namespace },
        .architecture = in->config->wasm_krustlet ? NODE_KRUSTLET_ARCHITECTURE : f->architecture,
    };
    if (f->swap_bytes > 0) {
        struct k8s_node_swap_status *swap = ARENA_NEW(arena, struct k8s_node_swap_status);
        if (swap)
            swap->capacity = (struct opt_i64){ true, f->swap_bytes };
        ret->node_info.swap = swap;
    }
}

static void set_handlers(const struct node_status_in *in, struct arena *arena, struct k8s_node_status *ret)
{
    struct k8s_node_runtime_handler *items = arena_alloc(arena, (in->handlers_len + 1) * sizeof *items);
    if (!items)
        return;
    for (size_t i = 0; i < in->handlers_len; i++) {
        struct k8s_node_runtime_handler_features *f = ARENA_NEW(arena, struct k8s_node_runtime_handler_features);
        if (f) {
            f->recursive_read_only_mounts = (struct opt_bool){ true, in->handlers[i].recursive_readonly_mounts };
            f->user_namespaces = (struct opt_bool){ true, in->handlers[i].user_namespaces };
        }
        items[i] = (struct k8s_node_runtime_handler){ .name = str_or(in->handlers[i].name, ""), .features = f };
    }
    qsort(items, in->handlers_len, sizeof *items, node_by_name);
    ret->runtime_handlers.items = items;
    ret->runtime_handlers.len = in->handlers_len;
}

static void set_node_addresses(const struct node_status_in *in, struct arena *arena, struct k8s_node_status *status)
{
    /* A cloud controller knows the addresses better, once it has set them; until then only those given count. */
    bool cloud = !str_empty(in->config->cloud_provider), set_by_cloud = cloud && status->addresses.len > 0;
    size_t ips = cloud && strv_len(in->config->node_ips) == 0 ? 0 : strv_len(in->facts->ips);
    struct k8s_node_address *addresses = set_by_cloud ? NULL : arena_alloc(arena, (ips + 1) * sizeof *addresses);
    const char *hostname = in->facts->name;
    if (!addresses)
        return;
    /* Network add-ons route a node's pod CIDR through its InternalIP. That fails for the address of a pod. */
    if (in->config->virtual_node && ips > 0) {
        hostname = arena_strdup(arena, in->facts->ips[0]);
        ips = 0;
    }
    for (size_t i = 0; i < ips; i++)
        addresses[i] = (struct k8s_node_address){ "InternalIP", arena_strdup(arena, in->facts->ips[i]) };
    addresses[ips] = (struct k8s_node_address){ "Hostname", hostname };
    status->addresses.items = addresses;
    status->addresses.len = ips + 1;
}

void node_status_build(const struct node_status_in *in, const struct k8s_node_status *before, struct arena *arena,
                       struct k8s_node_status *ret)
{
    size_t declared = 0;
    struct k8s_node_features *features = ARENA_NEW(arena, struct k8s_node_features);
    *ret = *before;
    struct k8s_resource_list capacity =
        node_with_devices(&before->capacity, in->devices, in->devices_len, false, arena);
    struct k8s_resource_list allocatable = /* An administrator advertises an extended resource only as capacity. */
        node_with_devices(&before->capacity, in->devices, in->devices_len, true, arena);
    node_resources(in->facts, in->config, &capacity, &allocatable, arena, &ret->capacity, &ret->allocatable);
    set_conditions(in, before, arena, ret);
    set_node_addresses(in, arena, ret);
    set_node_info(in, arena, ret);
    set_handlers(in, arena, ret);
    if (features)
        features->supplemental_groups_policy = (struct opt_bool){ true, in->supplemental_groups_policy };
    ret->features = features;
    while (in->declared_features && in->declared_features[declared])
        declared++;
    ret->declared_features.items = in->declared_features;
    ret->declared_features.len = declared;
    ret->daemon_endpoints.kubelet_endpoint.port = in->config->enable_server ? (int32_t)in->config->port : 0;
    ret->images.items = in->images;
    ret->images.len = in->images_len;
}

bool node_status_ready(const struct k8s_node_status *s)
{
    const struct k8s_node_condition *c = node_status_find(s, "Ready");
    return c && str_eq(c->status, "True");
}

void node_status_events(const struct k8s_node_status *before, const struct k8s_node_status *after,
                        void (*fn)(void *user, const char *reason), void *user)
{
    for (size_t i = 0; i < OURS_NR; i++) {
        const struct k8s_node_condition *was = node_status_find(before, ours[i].type),
                                        *is = node_status_find(after, ours[i].type);
        if (!is || (was && str_eq(was->status, is->status)))
            continue;
        if (i == OURS_READY && !was && !str_eq(is->status, "True"))
            continue; /* a node that starts as not ready needs no event */
        fn(user, ours[i].said[str_eq(is->status, "True")].event);
    }
}

/* ---- images: schedulers prefer nodes that have a pod's image ---------------------------------------------- */

static int larger_first(const void *a, const void *b)
{
    const struct k8s_container_image *x = a, *y = b;
    if (x->size_bytes != y->size_bytes)
        return x->size_bytes < y->size_bytes ? 1 : -1;
    return strcmp(x->names.items[0], y->names.items[0]); /* a stable order makes no patches */
}

static void add_names(const char **names, size_t *len, const struct rt_strings *from, struct arena *arena)
{
    for (size_t i = 0; i < from->len && *len < NODE_IMAGE_NAMES_MAX; i++) {
        names[*len] = arena_strdup(arena, from->items[i]);
        if (names[*len])
            (*len)++;
    }
}

void node_images_pick(const struct rt_image_list *list, int64_t max, struct arena *arena,
                      const struct k8s_container_image **ret_items, size_t *ret_len)
{
    struct k8s_container_image *items = arena_alloc(arena, (list->len ? list->len : 1) * sizeof *items);
    size_t n = 0;
    for (size_t i = 0; items && i < list->len; i++) {
        const struct rt_image *image = &list->items[i];
        const char **names = arena_alloc(arena, NODE_IMAGE_NAMES_MAX * sizeof *names);
        size_t len = 0;
        if (!names)
            break;
        add_names(names, &len, &image->repo_digests, arena);
        add_names(names, &len, &image->repo_tags, arena);
        if (len == 0)
            continue;
        items[n].names.items = names;
        items[n].names.len = len;
        items[n++].size_bytes = image->size_bytes < INT64_MAX ? (int64_t)image->size_bytes : INT64_MAX;
    }
    if (n > 0)
        qsort(items, n, sizeof *items, larger_first);
    /* Where not all have a place, the middle goes. A kubelet keeps the largest alone, and with them no module of
     * Wasm. */
    if (max >= 0 && n > (size_t)max) {
        size_t small = (size_t)max / 2;
        memmove(items + (size_t)max - small, items + n - small, small * sizeof *items);
        n = (size_t)max;
    }
    *ret_items = items;
    *ret_len = n;
}
