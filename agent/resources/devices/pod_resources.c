/* SPDX-License-Identifier: Apache-2.0 */
/* pod_resources.c - the PodResources API, which GPU exporters and network plugins such as Multus read. */
#include "base/array.h"
#include "decide/containers.h"
#include "devices_private.h"
#include "pinning/pinning.h"

struct pod_listing {
    const struct devices *d;
    struct arena *arena;
    const struct get_pod_request *filter; /* NULL: all pods */
    struct pod_resources *pods;
    size_t len, cap;
};

/* Each device gets its own entry, because each has its own topology. */
static struct container_devices device_entry(const struct plugin_resource *r, const char *const *id)
{
    const struct plugin_device *device = r->endpoint ? map_get(&r->endpoint->inventory.by_id, *id) : NULL;

    return (struct container_devices){ r->name,
                                       { id, 1 },
                                       device && device->topology.nodes.len ? &device->topology : NULL };
}

static struct dynamic_resource claim_entry(const struct claim_record *r, struct arena *arena)
{
    struct claim_resource *all = arena_alloc(arena, (r->devices.len + 1) * sizeof(*all));

    if (!all) /* The arena records the failure. */
        return (struct dynamic_resource){ r->name, r->namespace_, { NULL, r->devices.len } };
    for (size_t i = 0; i < r->devices.len; i++) {
        const struct claim_device *x = &r->devices.items[i];
        struct cdi_name *cdi = arena_alloc(arena, (x->cdi.len + 1) * sizeof(*cdi));

        if (cdi) {
            for (size_t n = 0; n < x->cdi.len; n++)
                cdi[n].name = x->cdi.items[n];
        }
        all[i] = (struct claim_resource){ { cdi, x->cdi.len }, x->driver, x->pool, x->device, x->share_id };
    }
    return (struct dynamic_resource){ r->name, r->namespace_, { all, r->devices.len } };
}

static size_t list_cpu_ids(const struct cpuset *cpus, struct arena *arena, const int64_t **ret)
{
    int64_t *ids = arena_alloc(arena, (cpuset_count(cpus) + 1) * sizeof(*ids));
    size_t len = 0;

    cpuset_each(cpu, cpus)
        if (ids)
            ids[len++] = cpu;
    *ret = ids;
    return len;
}

static struct container_memory memory_entry(enum memory_type type, int64_t bytes, uint64_t nodes, struct arena *arena)
{
    struct numa_node ids[NUMA_NODES_MAX];
    size_t len = 0;

    for (unsigned id = 0; id < NUMA_NODES_MAX; id++)
        if (nodes >> id & 1)
            ids[len++].id = id;
    return (struct container_memory){ memory_type_name(type),
                                      (uint64_t)bytes,
                                      { { arena_copy(arena, ids, len * sizeof(*ids)), len } } };
}

static void list_pinned_resources(const struct container_assignment *a, struct arena *arena,
                                  struct container_resources *c)
{
    struct container_memory *memory = a ? arena_alloc(arena, MEMORY_TYPES * sizeof(*memory)) : NULL;
    struct cpuset cpus;

    if (!memory || cpuset_parse(a->cpus, &cpus) < 0)
        return;
    c->cpu_ids.len = list_cpu_ids(&cpus, arena, &c->cpu_ids.items);
    c->memory.items = memory;
    if (!a->memory_nodes)
        return;
    for (enum memory_type type = 0; type < MEMORY_TYPES; type++)
        if (a->bytes.items[type])
            memory[c->memory.len++] = memory_entry(type, a->bytes.items[type], a->memory_nodes, arena);
}

static struct container_resources list_container_resources(const struct pod_listing *l, const struct k8s_pod *pod,
                                                           const struct k8s_container *spec)
{
    struct dynamic_resource *claims = arena_alloc(l->arena, (pod->spec.resource_claims.len + 1) * sizeof(*claims));
    struct container_resources c = { .name = spec->name, .dynamic_resources.items = claims };
    const struct allocation *a;
    struct claim_ref ref;

    if (!claims) /* The arena records the failure. */
        return c;
    for (size_t i = 0; claim_ref_at(pod, i, &ref); i++) {
        const struct claim_record r = container_claim(l->d, pod, spec, &ref, l->arena);
        if (r.devices.len)
            claims[c.dynamic_resources.len++] = claim_entry(&r, l->arena);
    }
    for (size_t i = 0; (a = allocation_next(l->d, pod, spec, &i));) {
        if (arena_failed(l->arena))
            break;
        struct container_devices *all =
            array_join(l->arena, c.devices.items, c.devices.len, NULL, a->record->ids.len, sizeof(*all));

        c.devices.items = all;
        if (!all)
            break;
        for (size_t n = 0; n < a->record->ids.len; n++)
            all[c.devices.len++] = device_entry(a->resource, &a->record->ids.items[n]);
    }
    list_pinned_resources(pinning_find(l->d->opts.pinning, pod->metadata.uid, spec->name), l->arena, &c);
    return c;
}

static void list_pod_resources(void *to, const struct k8s_pod *pod)
{
    struct pod_listing *l = to;
    struct container_resources *containers = arena_alloc(l->arena, (containers_len(pod) + 1) * sizeof(*containers));
    size_t len = 0;

    if (!containers)
        return;
    if (l->filter && (!str_eq(l->filter->pod_name, pod->metadata.name) ||
                      !str_eq(l->filter->pod_namespace, pod->metadata.namespace)))
        return;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        if (c.kind == CONTAINER_SIDECAR || c.kind == CONTAINER_MAIN)
            containers[len++] = list_container_resources(l, pod, c.spec);
    }
    l->pods = xgrow(l->pods, &l->cap, l->len + 1, sizeof(*l->pods));
    l->pods[l->len++] = (struct pod_resources){ pod->metadata.name, pod->metadata.namespace, { containers, len } };
}

/* grpc_respond() sends an error instead of the response if the arena has run full. */
static void pod_resources_get(void *user, struct grpc_call *call, const void *request)
{
    const struct devices *d = user;
    struct pod_listing l = { .d = d, .arena = grpc_call_arena(call), .filter = request };

    d->opts.pods(d->opts.user, list_pod_resources, &l);
    if (l.filter && !l.len)
        grpc_fail(call, GRPC_UNKNOWN, "pod %s in namespace %s not found", l.filter->pod_name, l.filter->pod_namespace);
    else
        grpc_respond(call, &(struct pod_resources_list){ { l.pods, l.filter ? 1 : l.len } });
    free(l.pods);
}

static void pod_resources_list(void *user, struct grpc_call *call, const void *request)
{
    (void)request;
    pod_resources_get(user, call, NULL);
}

static void pod_resources_allocatable(void *user, struct grpc_call *call, const void *request)
{
    const struct devices *d = user;
    AUTO(free) struct container_devices *all = NULL;
    size_t len = 0, cap = 0;
    const struct plugin_resource *r;

    (void)request;
    map_each(r, &d->resources) {
        const struct endpoint *e = r->endpoint;

        all = xgrow(all, &cap, len + 1 + (e ? e->inventory.healthy : 0), sizeof(*all));
        if (!e)
            continue;
        for (size_t n = 0; n < e->inventory.len; n++)
            if (device_is_healthy(&e->inventory.items[n]))
                all[len++] = device_entry(r, &e->inventory.items[n].id);
    }

    const struct cpuset cpus = pinning_allocatable_cpus(d->opts.pinning);
    struct container_memory memory[NUMA_NODES_MAX * MEMORY_TYPES];
    struct allocatable_response response = { .devices = { all, len }, .memory.items = memory };
    response.cpu_ids.len = list_cpu_ids(&cpus, grpc_call_arena(call), &response.cpu_ids.items);
    for (unsigned node = 0; node < NUMA_NODES_MAX; node++)
        for (enum memory_type type = 0; type < MEMORY_TYPES; type++) {
            const int64_t bytes = pinning_allocatable_bytes(d->opts.pinning, node, type);
            if (bytes)
                memory[response.memory.len++] = memory_entry(type, bytes, UINT64_C(1) << node, grpc_call_arena(call));
        }
    grpc_respond(call, &response);
}

struct grpc_server_opts pod_resources_service(struct devices *d)
{
    static const struct grpc_method methods[] = {
        { "/v1.PodResourcesLister/List", &protobuf_nothing_message, &pod_resources_list_message, pod_resources_list },
        { "/v1.PodResourcesLister/Get", &get_pod_request_message, &pod_resources_list_message, pod_resources_get },
        { "/v1.PodResourcesLister/GetAllocatableResources", &protobuf_nothing_message, &allocatable_response_message,
          pod_resources_allocatable },
        { "/v1alpha1.PodResourcesLister/List", &protobuf_nothing_message, &pod_resources_list_message,
          pod_resources_list },
    };

    return (struct grpc_server_opts){ .methods = methods, .methods_len = ARRAY_LEN(methods), .user = d };
}
