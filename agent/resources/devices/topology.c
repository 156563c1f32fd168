/* SPDX-License-Identifier: Apache-2.0 */
/* topology.c - describes the devices that a pod requests to the topology manager. */
#include "decide/containers.h"
#include "devices_private.h"
#include "pinning/assignment.h"

/* Returns NULL for a device without a topology, and beyond DEVICE_GROUPS_MAX different ones. */
static struct device_group *device_group_of(struct device_pool *pool, const struct plugin_device *device)
{
    const uint64_t nodes = device_numa_nodes(device);

    for (size_t i = 0; i < pool->len; i++)
        if (pool->groups[i].nodes == nodes)
            return &pool->groups[i];
    if (!nodes || pool->len == DEVICE_GROUPS_MAX)
        return NULL;
    pool->groups[pool->len] = (struct device_group){ .nodes = nodes };
    return &pool->groups[pool->len++];
}

/* Returns false while another pod's devices are being selected, because the free ones are not known then. */
static bool describe_device_pool(const struct devices *d, const struct plugin_resource *resource, const char *pod_uid,
                                 struct device_pool *ret)
{
    const struct inventory *all = &resource->endpoint->inventory;
    AUTO(map_done) struct map holders = MAP_INIT;
    bool is_settled = true;
    struct allocation *a;

    map_each(a, &d->allocations) {
        if (a->resource != resource || str_eq(a->record->pod_uid, pod_uid))
            continue;
        if (a->count && !a->record->allocated && !a->failure.message)
            is_settled = false;
        for (size_t i = 0; i < a->record->ids.len; i++)
            (void)map_put(&holders, a->record->ids.items[i], a);
    }
    *ret = (struct device_pool){ .resource = resource->name };
    for (size_t i = 0; i < all->len; i++) {
        struct device_group *group = device_group_of(ret, &all->items[i]);
        const struct allocation *holder = map_get(&holders, all->items[i].id);

        if (!group)
            continue;
        group->total++;
        if (!device_is_healthy(&all->items[i]))
            continue;
        if (!holder)
            group->free++;
        else if (d->pods.liveness(d->pods.user, holder->record->pod_uid) != POD_ACTIVE)
            group->ending++;
    }
    return is_settled || !ret->len;
}

bool devices_topology(const struct devices *d, const struct k8s_pod *pod, struct arena *arena, struct device_pools *ret,
                      const char **why)
{
    AUTO(map_done) struct map requested = MAP_INIT;
    struct plugin_resource *resource;

    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;

        for (size_t k = 0; k < c->resources.limits.len; k++) {
            const struct k8s_resource *limit = &c->resources.limits.items[k];

            resource = map_get(&d->resources, limit->name);
            if (resource && k8s_quantity_value(&limit->quantity) > 0 &&
                !resource_is_claim_backed(pod, c->name, limit->name))
                (void)map_put(&requested, limit->name, resource);
        }
    }
    struct device_pool *pools = arena_alloc(arena, (map_len(&requested) + 1) * sizeof(*pools));
    *ret = (struct device_pools){ pools, 0 };
    map_each(resource, &requested) {
        if (!resource->endpoint) {
            *why = arena_printf(arena, "the plugin of %s has not registered yet", resource->name);
            return false;
        }
        if (!describe_device_pool(d, resource, pod->metadata.uid, &pools[ret->len]))
            return false;
        if (pools[ret->len].len > 0)
            ret->len++;
    }
    return true;
}
