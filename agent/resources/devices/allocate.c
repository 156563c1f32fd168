/* SPDX-License-Identifier: Apache-2.0 */
/*
 * allocate.c - carries out allocation_plan().
 *
 * A resource has one call in flight, in the order of the pods' requests: plugins that share a GPU infer the pod from
 * that order.
 */
#include <errno.h>

#include "decide/containers.h"
#include "devices_private.h"
#include "k8s/quantity.h"

static const struct grpc_rpc allocate_rpc = { "/v1beta1.DevicePlugin/Allocate", &device_id_lists_message,
                                              &allocate_response_message, .timeout_ms = 5 * 60 * 1000 };
static const struct grpc_rpc preference_rpc = { "/v1beta1.DevicePlugin/GetPreferredAllocation",
                                                &preference_request_message, &device_id_lists_message,
                                                .timeout_ms = 30 * 1000 };

struct allocation *allocation_add(struct devices *d, const struct allocation_record *record)
{
    AUTO(free) char *key = xasprintf("%s/%s/%s", record->pod_uid, record->container, record->resource);
    struct allocation *a = map_get(&d->allocations, key);

    if (a)
        return a;
    a = NEW(struct allocation);
    *a = (struct allocation){ .d = d, .resource = plugin_resource_add(d, record->resource) };
    a->record = json_replace(&a->arena, &allocation_record_type, record);
    (void)map_put(&d->allocations, key, a);
    return a;
}

struct allocation *allocation_next(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *c,
                                   size_t *i)
{
    struct allocation *a = NULL;

    while (d && !a && *i < c->resources.limits.len && map_len(&d->allocations)) {
        AUTO(free)
        char *key = xasprintf("%s/%s/%s", pod->metadata.uid, c->name, c->resources.limits.items[(*i)++].name);
        a = map_get(&d->allocations, key);
    }
    return a;
}

static void allocation_free(struct allocation *a)
{
    grpc_client_cancel(&a->call);
    pass_retry_clear(&a->failure);
    arena_unref(a->arena);
    free(a);
}

/* ---- calls ---- */

static void allocation_fail(struct allocation *a, char *message, bool refused)
{
    a->selected = false;
    a->refused = refused;
    devices_record_failure(a->d, &a->failure, a->record->resource, message, RETRY_MAX_MS);
}

static void allocation_call(struct allocation *a, const struct grpc_rpc *rpc, const void *message, grpc_done_fn on_done)
{
    a->resource->caller = a;
    devices_call(a->d, &a->call, a->resource->endpoint->socket, rpc, message, on_done);
}

static struct allocation *allocation_of_call(struct grpc_client_call *call)
{
    struct allocation *a = container_of(call, struct allocation, call);

    a->resource->caller = NULL;
    pass_schedule(&a->d->pass);
    return a;
}

/* A broken connection is not a response from the plugin, so it does not fail the pod. */
static void allocation_on_allocated(struct grpc_client_call *call, const struct grpc_status *status,
                                    const void *message)
{
    struct allocation *a = allocation_of_call(call);
    const struct allocate_response *response = message;
    struct allocation_record r = *a->record;
    AUTO(buf_done) struct buf encoded = BUF_TEXT;

    if (!response || !response->containers.len) {
        allocation_fail(a, response ? xstrdup("no containers return in allocation response") : grpc_status_text(status),
                        !status->error || status->error == -ETIMEDOUT);
        return;
    }
    protobuf_encode(&container_response_message, &response->containers.items[0], &encoded);
    r.response = (struct json_bytes){ (const unsigned char *)encoded.data, encoded.len };
    r.allocated = true;
    a->record = json_replace(&a->arena, &allocation_record_type, &r);
    a->revision = checkpoint_change(a->d);
}

static void allocation_reserve(struct allocation *a, const struct device_ids *preferred);

/* The preference is a hint. Without one, the reserved devices are allocated. */
static void allocation_on_preferred(struct grpc_client_call *call, const struct grpc_status *status,
                                    const void *message)
{
    struct allocation *a = allocation_of_call(call);
    const struct device_id_lists *response = message;

    (void)status;
    if (response && response->containers.len && a->resource->endpoint && a->d->pods.liveness)
        allocation_reserve(a, &response->containers.items[0]);
}

static void allocation_reserve(struct allocation *a, const struct device_ids *preferred)
{
    struct devices *d = a->d;
    const struct endpoint *e = a->resource->endpoint;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(free) struct allocation_holder *holders = xcalloc(map_len(&d->allocations), sizeof(*holders));
    struct selection_input in = { &e->inventory, holders, .count = a->count, .preferred = preferred };
    struct allocation_record r = *a->record;
    struct err err = ERR_INIT;
    struct selection s;
    const struct allocation *other;

    map_each(other, &d->allocations) {
        in.self = other == a ? in.holders_len : in.self;
        if (other->resource == a->resource)
            holders[in.holders_len++] =
                (struct allocation_holder){ other->record, d->pods.liveness(d->pods.user, other->record->pod_uid) };
    }
    in.affinity = d->opts.affinity ? d->opts.affinity(d->opts.user, r.pod_uid, r.container) : 0;
    if (allocation_select(&in, arena, &s, &err) < 0) {
        allocation_fail(a, xstrdup(err.msg), err.code != -EBUSY);
        return;
    }
    r.ids.items = s.ids.items;
    r.ids.len = s.ids.len;
    r.pre_start = e->options.pre_start_required;
    a->record = json_replace(&a->arena, &allocation_record_type, &r);
    a->selected = true;
    if (preferred || s.unchanged || !e->options.get_preferred_allocation_available)
        return;
    const struct container_preference container = { { s.available.items, s.available.len },
                                                    { s.must_include.items, s.must_include.len },
                                                    (int32_t)a->count };
    allocation_call(a, &preference_rpc, &(struct preference_request){ { &container, 1 } }, allocation_on_preferred);
}

/* ---- the pass ---- */

/* The containers of a pod get their devices in order, because later ones reuse those of init containers. */
static bool allocation_has_turn(struct allocation *a, struct map *pending)
{
    AUTO(free) char *key = xasprintf("%s/%s", a->record->pod_uid, a->record->resource);

    return !map_put(pending, key, a) && !a->resource->caller;
}

/* A pass selects devices only once, because that takes milliseconds if a plugin has very many. */
void allocations_reconcile(struct devices *d)
{
    AUTO(map_done) struct map pending = MAP_INIT;
    bool has_selected = false, has_released = false;
    const char *key;
    struct allocation *a;

    map_each_entry(key, a, &d->allocations) {
        const bool has_turn = !a->record->allocated && allocation_has_turn(a, &pending);
        const struct allocation_facts facts = { .pod = d->pods.liveness(d->pods.user, a->record->pod_uid),
                                                .requested = a->count > 0,
                                                .selected = a->selected,
                                                .synced = a->revision <= d->checkpoint.synced,
                                                .in_flight = a->resource->caller == a || a->pre_start.pod,
                                                .backs_off = pass_is_before(&d->pass, a->failure.retry_boot_ms),
                                                .has_plugin = a->resource->endpoint,
                                                .has_turn = has_turn && !has_selected };
        const enum allocation_step step = allocation_plan(a->record, &facts);
        const bool has_changed = a->step != step;

        a->step = step;
        if (has_changed || (step == ALLOCATION_AWAIT_CHECKPOINT && d->checkpoint.failure.message))
            d->pods.wake(d->pods.user, a->record->pod_uid);
        if (step == ALLOCATION_SELECT) {
            allocation_reserve(a, NULL);
            has_selected = true;
            pass_schedule(&d->pass);
        } else if (step == ALLOCATION_ALLOCATE) {
            const struct device_ids ids = { { a->record->ids.items, a->record->ids.len } };
            allocation_call(a, &allocate_rpc, &(struct device_id_lists){ { &ids, 1 } }, allocation_on_allocated);
        } else if (step == ALLOCATION_RELEASE) {
            allocation_free(map_remove(&d->allocations, key));
            has_released = true;
            (void)checkpoint_change(d);
        }
    }
    map_each(a, &d->allocations)
        if (has_released && !a->refused)
            a->failure.retry_boot_ms = 0;
}

void allocations_resource_changed(struct devices *d, const struct plugin_resource *resource)
{
    struct allocation *a;

    map_each(a, &d->allocations)
        if (a->resource == resource && d->pods.wake) {
            a->failure.retry_boot_ms = 0;
            a->selected = a->selected && resource->caller == a;
            d->pods.wake(d->pods.user, a->record->pod_uid); /* Its status shows the health of its devices. */
        }
}

/* ---- requests of pods ---- */

bool resource_is_claim_backed(const struct k8s_pod *pod, const char *container, const char *resource)
{
    const struct k8s_pod_extended_resource_claim_status *e = pod->status.extended_resource_claim_status;

    if (!e)
        return false;
    for (size_t i = 0; i < e->request_mappings.len; i++)
        if (str_eq(e->request_mappings.items[i].container_name, container) &&
            str_eq(e->request_mappings.items[i].resource_name, resource))
            return true;
    return false;
}

/* Without a checkpoint, only the pod's status shows which devices a container has. container NULL matches any. */
static const struct k8s_resource_status *reported_devices(const struct k8s_pod *pod, const char *container,
                                                          const char *resource)
{
    for (size_t i = 0; i < pod->status.container_statuses.len; i++) {
        const struct k8s_container_status *s = &pod->status.container_statuses.items[i];

        for (size_t k = 0; (!container || str_eq(s->name, container)) && k < s->allocated_resources_status.len; k++)
            if (str_eq(s->allocated_resources_status.items[k].name, resource))
                return &s->allocated_resources_status.items[k];
    }
    return NULL;
}

/* Returns NULL if no device plugin provides the resource. */
static struct allocation *allocation_for_limit(struct devices *d, const struct k8s_pod *pod,
                                               const struct container_ref *c, const struct k8s_resource *limit)
{
    const int64_t count = k8s_quantity_value(&limit->quantity);

    if (count <= 0 || !strchr(limit->name, '/') || resource_is_claim_backed(pod, c->spec->name, limit->name))
        return NULL;
    if (!map_get(&d->resources, limit->name) && !reported_devices(pod, NULL, limit->name))
        return NULL;
    const struct k8s_resource_status *old = reported_devices(pod, c->spec->name, limit->name);
    struct allocation_record r = { pod->metadata.uid, c->spec->name, limit->name,
                                   .reusable = c->kind == CONTAINER_INIT };
    const size_t old_len = old ? old->resources.len : 0;
    AUTO(free) const char **ids = xcalloc(old_len + 1, sizeof(*ids));
    for (size_t i = 0; i < old_len; i++)
        ids[i] = str_or(old->resources.items[i].resource_id, "");
    r.ids.items = ids;
    r.ids.len = old_len;
    struct allocation *a = allocation_add(d, &r);
    const bool was_requested = a->count > 0;
    a->count = (size_t)count;
    if (!was_requested)
        pass_schedule(&d->pass);
    return a;
}

static const char *allocation_why(const struct allocation *a, struct arena *arena)
{
    if (a->step == ALLOCATION_AWAIT_PLUGIN)
        return arena_printf(arena, "the plugin of %s has not registered yet", a->record->resource);
    if (a->step == ALLOCATION_BACK_OFF)
        return a->failure.message;
    if (a->step == ALLOCATION_AWAIT_CHECKPOINT)
        return a->d->checkpoint.failure.message;
    return NULL;
}

enum devices_result allocations_request(struct devices *d, const struct k8s_pod *pod, struct arena *arena,
                                        const char **why)
{
    enum devices_result verdict = DEVICES_GRANTED;

    *why = NULL;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);

        for (size_t k = 0; k < c.spec->resources.limits.len; k++) {
            const struct allocation *a = allocation_for_limit(d, pod, &c, &c.spec->resources.limits.items[k]);
            if (!a || a->step == ALLOCATION_READY || verdict == DEVICES_REFUSED)
                continue;
            verdict = a->step == ALLOCATION_BACK_OFF && a->refused ? DEVICES_REFUSED : DEVICES_AWAITED;
            *why = *why && verdict == DEVICES_AWAITED ? *why : allocation_why(a, arena);
        }
    }
    return verdict;
}

void allocations_done(struct devices *d)
{
    map_destroy(&d->allocations, allocation_free);
}
