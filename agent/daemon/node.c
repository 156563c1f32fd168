/* SPDX-License-Identifier: Apache-2.0 */
/* node.c - sets up agent/node, and passes changes of the Node object on to the pods and the network. */
#include "base/clock.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "daemon_private.h"
#include "image_gc/image_gc.h"
#include "node_status/addresses.h"
#include "node_status/resources.h"
#include "pod/reclaim.h"
#include "policy/policy.h"

struct k8s_object_reference daemon_node_reference(const struct daemon *d)
{
    return (struct k8s_object_reference){ .kind = "Node", .name = d->machine.facts.name, .uid = d->machine.facts.name };
}

/* ---- from the Node to the other components ---- */

static bool names_are_equal(char *const *a, char *const *b)
{
    if (!a || !b)
        return false;
    while (*a && str_eq(*a, *b)) {
        a++;
        b++;
    }
    return !*a && !*b;
}

/* Adopts the addresses that a cloud controller has given the Node. pods_settings_changed() must follow. If the Node has
 * lost its IP addresses, as a recreated one has, the last ones stay in use. */
static void daemon_apply_cloud_addresses(struct daemon *d, const struct k8s_node *node)
{
    if (str_empty(d->config->cloud_provider))
        return;
    AUTO(strv_free) char **ips = node_host_ips(&node->status);
    AUTO(strv_free) char **names = node_serving_names(&node->status);
    const bool is_first = d->node.awaits_cloud_addresses;
    const bool has_new_names = ips[0] && !names_are_equal(names, d->node.cloud_names);

    d->node.awaits_cloud_addresses = false;
    if (ips[0]) {
        char **previous = d->node.cloud_ips; /* The settings borrow it until they are updated. */

        d->node.cloud_ips = TAKE_PTR(ips);
        daemon_apply_facts(d);
        daemon_store_cloud_addresses(d);
        strv_free(previous);
    }
    if (has_new_names) {
        char **previous = d->node.cloud_names;

        d->node.cloud_names = TAKE_PTR(names);
        daemon_renew_addresses(d);
        strv_free(previous);
    } else if (is_first) {
        daemon_renew_addresses(d);
    }
    if (is_first)
        daemon_watch_pods(d);
}

/* The pods' settings borrow from copies, because the Node object is replaced. This frees the previous copy's arena. */
static const void *copy_to_new_arena(struct arena **arena, const struct json_type *type, const void *src)
{
    void *copy = NULL;

    arena_unref(*arena);
    *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    if (json_copy(type, src, 0, *arena, &copy) < 0) /* It fails only if the arena is full. */
        return NULL;
    return copy;
}

static void on_node_changed(void *user)
{
    static const struct json_map no_labels;
    static const struct k8s_resource_list no_resources;
    struct daemon *d = user;
    const struct k8s_node *node = node_object(d->node.status);
    struct pod_settings *s = &d->pod.runner->settings;

    if (node) {
        daemon_use_pod_cidrs(d, node);
        daemon_apply_cloud_addresses(d, node);
        daemon_maintain_util_chains(d);
        mirrors_node(d->sources.mirrors, node->metadata.uid);
        const struct json_map *labels = copy_to_new_arena(&d->node.labels, &json_map_type, &node->metadata.labels);
        const struct k8s_node_spec *spec = copy_to_new_arena(&d->node.spec, &k8s_node_spec_type, &node->spec);
        s->node.labels = labels ? labels : &no_labels;
        s->node.taints = spec ? spec->taints.items : NULL;
        s->node.taints_len = spec ? spec->taints.len : 0;
        s->node_read_boot_ns = node_read_boot_ns(d->node.status);
    }
    const struct k8s_resource_list *allocatable =
        copy_to_new_arena(&d->node.allocatable, &k8s_resource_list_type, node_allocatable(d->node.status));
    s->node.allocatable = s->facts.node_allocatable = allocatable ? allocatable : &no_resources;
    const struct k8s_quantity *memory = k8s_resource_list_get(s->node.allocatable, "memory");
    s->compute.memory.allocatable_bytes = memory ? k8s_quantity_value(memory) : 0;
    pods_settings_changed(d->pod.runner->pods);
}

static void on_node_observed(void *user, const struct k8s_node *node)
{
    struct daemon *d = user;
    csi_set_node(d->storage.csi, node);
    routes_set_node(d->network.routes, node);
    proxy_set_node(d->network.proxy, node);
}

/* ---- from the other components to the Node's status ---- */

void daemon_on_node_outdated(void *user)
{
    struct daemon *d = user;

    if (d->node.status)
        node_status_soon(d->node.status);
}

static void on_node_stale(void *user)
{
    struct daemon *d = user;

    node_read(d->node.status);
}

static void daemon_on_image(void *user)
{
    struct daemon *d = user;

    node_images_changed(d->node.status);
}

static void daemon_on_backend_change(void *user)
{
    struct daemon *d = user;

    node_runtime_changed(d->node.status);
}

static size_t daemon_volumes_in_use(void *user, const char **ret, size_t max)
{
    struct daemon *d = user;
    return csi_volumes_in_use(d->storage.csi, ret, max);
}

static void on_in_use_settled(void *user)
{
    struct daemon *d = user;
    csi_in_use_settled(d->storage.csi);
}

static bool daemon_has_csi_node(void *user)
{
    struct daemon *d = user;
    return csi_node_is_known(d->storage.csi);
}

static int64_t count_skipped_pods(const struct pods *pods)
{
    struct pod_view view;
    int64_t count = 0;

    for (size_t i = 0; pods_next_active(pods, &i, &view);)
        count += view.pod && virtual_node_skips(view.pod);
    return count;
}

static int64_t daemon_pods_max(void *user)
{
    struct daemon *d = user;
    const int64_t placeholders = rt_network_pods_max(runtime_stack_network(d->machine.runtime));

    if (placeholders < 0)
        return -1;
    const int64_t skipped_pods = count_skipped_pods(d->pod.runner->pods);
    d->node.skipped_slots = virtual_node_skipped_slots(d->node.skipped_slots, skipped_pods, clock_boot_ms());
    return placeholders + d->node.skipped_slots.count;
}

static void count_starts(void *user, uint64_t *ret_good, uint64_t *ret_failed)
{
    struct daemon *d = user;
    struct pods_starts starts = pods_starts(d->pod.runner->pods);
    *ret_good = starts.good;
    *ret_failed = starts.failed;
}

static bool daemon_has_compiled(void *user, const char *image)
{
    struct daemon *d = user;
    return runtime_stack_has_compiled(d->machine.runtime, image);
}

static uint64_t daemon_compiled_version(void *user)
{
    struct daemon *d = user;
    return runtime_stack_compilations(d->machine.runtime).version;
}

/* ---- image garbage collection ---- */

static void daemon_on_images_listed(void *user, const struct rt_image_list *images)
{
    struct daemon *d = user;

    image_gc_observe(d->node.image_gc, images);
}

static void daemon_list_used_images(void *user, bool with_finished, char ***ids)
{
    const struct daemon *d = user;

    pods_list_images(d->pod.runner->pods, with_finished, ids);
}

static void open_image_gc(struct daemon *d)
{
    const struct image_gc_opts opts = {
        .config = d->config,
        .runtime = runtime_stack_runtime(d->machine.runtime),
        .events = d->cluster.events,
        .node_name = d->machine.facts.name,
        .removed = daemon_on_image,
        .list_used = daemon_list_used_images,
        .user = d,
    };

    d->node.image_gc = image_gc_new(d->loop, &opts);
}

/* ---- start ---- */

int daemon_check_node_resources(struct daemon *d, struct err *err)
{
    return node_resources_check(&d->machine.facts, d->config, err);
}

void daemon_open_node(struct daemon *d)
{
    /* The API server passes WebSockets through: exec, attach and port forwarding. */
    static const char *const with_server[] = { RUNNER_CLAIM_FEATURES, "ExtendWebSocketsToKubelet", RUNNER_POD_FEATURES,
                                               NULL };
    static const char *const without_server[] = { RUNNER_CLAIM_FEATURES, RUNNER_POD_FEATURES, NULL };
    const struct node_opts opts = {
        .client = d->cluster.client,
        .events = d->cluster.events,
        .config = d->config,
        .facts = &d->machine.facts,
        .refresh = daemon_refresh_machine,
        .runtime = runtime_stack_runtime(d->machine.runtime),
        .devices = d->resources.devices,
        .supplemental_groups_policy = true,
        .declared_features = d->config->enable_server ? with_server : without_server,
        .changed = on_node_changed,
        .volumes_in_use = daemon_volumes_in_use,
        .in_use_settled = on_in_use_settled,
        .has_csi_node = daemon_has_csi_node,
        .pods_max = daemon_pods_max,
        .seen = on_node_observed,
        .images_listed = daemon_on_images_listed,
        .network_policy = policy_agent_condition(d->network.policy),
        .pressures = eviction_conditions(d->pod.runner->eviction),
        .starts = count_starts,
        .compiled = daemon_has_compiled,
        .compiled_version = daemon_compiled_version,
        .user = d,
    };

    struct pod_settings *settings = &d->pod.runner->settings;
    settings->node.supplemental_groups_policy = true;
    daemon_apply_facts(d);
    d->node.status = node_new(&opts);
    open_image_gc(d);
    eviction_watch_node(d->pod.runner->eviction, d->node.status, d->node.image_gc, &d->machine.facts,
                        d->cluster.events);
    pods_on_stale_node(d->pod.runner->pods, on_node_stale, d);
    rt_network_on_change(runtime_stack_network(d->machine.runtime), daemon_on_network_changed, d);
    runtime_stack_on_image(d->machine.runtime, daemon_on_image, d);
    runtime_stack_on_backend_change(d->machine.runtime, daemon_on_backend_change, d);
    on_node_changed(d); /* allocatable is known before the node is registered */
}
