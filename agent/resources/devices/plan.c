/* SPDX-License-Identifier: Apache-2.0 */
#include "plan.h"

#include <errno.h>

#include "base/mem.h"

JSON_TYPE(allocation_record, ALLOCATION_RECORD_FIELDS);
JSON_TYPE(claim_device, CLAIM_DEVICE_FIELDS);
JSON_TYPE(claim_record, CLAIM_RECORD_FIELDS);

/* ---- allocations ---- */

/* Allocate has no inverse, so the record needs to be synced only before the container starts. */
enum allocation_step allocation_plan(const struct allocation_record *r, const struct allocation_facts *f)
{
    if (f->pod == POD_ENDED)
        return f->in_flight ? ALLOCATION_WAIT : ALLOCATION_RELEASE;
    if (r->allocated)
        return f->synced ? ALLOCATION_READY : ALLOCATION_AWAIT_CHECKPOINT;
    if (!f->has_plugin)
        return ALLOCATION_AWAIT_PLUGIN;
    if (f->backs_off)
        return ALLOCATION_BACK_OFF;
    if (f->in_flight || !f->requested || !f->has_turn)
        return ALLOCATION_WAIT;
    return f->selected ? ALLOCATION_ALLOCATE : ALLOCATION_SELECT;
}

/* If several allocations name a device, the highest value counts. */
enum device_use { USE_FREE, USE_REUSABLE, USE_ENDING, USE_TAKEN };

static enum device_use use_by_holder(const struct selection_input *in, size_t i)
{
    const struct allocation_record *self = in->holders[in->self].record, *other = in->holders[i].record;

    if (!str_eq(other->pod_uid, self->pod_uid))
        return in->holders[i].pod == POD_ACTIVE ? USE_TAKEN : USE_ENDING;
    if (i < in->self)
        return other->reusable ? USE_REUSABLE : USE_TAKEN;
    return i == in->self || self->reusable ? USE_FREE : USE_TAKEN;
}

static void mark_device_uses(const struct selection_input *in, uint8_t *uses)
{
    const struct inventory *all = in->inventory;

    for (size_t i = 0; i < all->len; i++)
        uses[i] = device_is_healthy(&all->items[i]) ? USE_FREE : USE_TAKEN;
    for (size_t i = 0; i < in->holders_len; i++) {
        const enum device_use use = use_by_holder(in, i);

        for (size_t k = 0; k < in->holders[i].record->ids.len; k++) {
            const struct plugin_device *device = map_get(&all->by_id, in->holders[i].record->ids.items[k]);
            if (device && uses[device - all->items] < use)
                uses[device - all->items] = (uint8_t)use;
        }
    }
}

uint64_t device_numa_nodes(const struct plugin_device *device)
{
    uint64_t nodes = 0;

    for (size_t i = 0; i < device->topology.nodes.len; i++) {
        const int64_t id = device->topology.nodes.items[i].id;
        nodes |= id >= 0 && id < 64 ? UINT64_C(1) << id : 0;
    }
    return nodes;
}

/* If the aligned devices suffice, no others are available. Otherwise all of them must be included. */
static void apply_device_affinity(const struct selection_input *in, uint8_t *uses)
{
    const struct inventory *all = in->inventory;
    size_t usable = 0;

    for (size_t i = 0; i < all->len; i++)
        if (uses[i] == USE_REUSABLE || (uses[i] == USE_FREE && device_numa_nodes(&all->items[i]) & in->affinity))
            usable++;
    for (size_t i = 0; i < all->len; i++) {
        const bool is_aligned = device_numa_nodes(&all->items[i]) & in->affinity;

        if (uses[i] == USE_FREE && is_aligned == (usable < in->count))
            uses[i] = is_aligned ? USE_REUSABLE : USE_TAKEN;
    }
}

/* Appends the candidates that are available to ids, until that has in->count entries. Returns its new length. */
static size_t take_devices(const struct selection_input *in, const char *const *candidates, size_t candidates_len,
                           uint8_t *uses, const char **ids, size_t len)
{
    for (size_t i = 0; i < candidates_len && len < in->count; i++) {
        const struct plugin_device *device = map_get(&in->inventory->by_id, candidates[i]);

        if (device && uses[device - in->inventory->items] <= USE_REUSABLE) {
            uses[device - in->inventory->items] = USE_TAKEN;
            ids[len++] = device->id;
        }
    }
    return len;
}

int allocation_select(const struct selection_input *in, struct arena *arena, struct selection *ret, struct err *err)
{
    const struct allocation_record *r = in->holders[in->self].record;
    const struct inventory *all = in->inventory;
    const char **available = arena_alloc(arena, (3 * all->len + 1) * sizeof(*available));
    uint8_t *uses = arena_alloc(arena, all->len + 1);
    size_t available_len = 0, reusable_len = 0, ending = 0;

    if (!available || !uses)
        return err_set(err, -E2BIG, "too many devices of %s", r->resource);
    if (!all->healthy)
        return err_set(err, -ENODEV, "no healthy devices present; cannot allocate unhealthy devices %s", r->resource);
    const char **reusable = available + all->len, **ids = reusable + all->len;
    mark_device_uses(in, uses);
    if (in->affinity && (in->preferred || !r->ids.len)) /* After a reboot, a container keeps its devices. */
        apply_device_affinity(in, uses);
    for (size_t i = 0; i < all->len; i++) {
        if (uses[i] <= USE_REUSABLE)
            available[available_len++] = all->items[i].id;
        if (uses[i] == USE_REUSABLE && reusable_len < in->count)
            reusable[reusable_len++] = all->items[i].id;
        if (uses[i] == USE_ENDING)
            ending++;
    }
    if (available_len + ending < in->count)
        return err_set(err, -ENODEV, "requested number of devices unavailable for %s. Requested: %zu, Available: %zu",
                       r->resource, in->count, available_len);
    if (available_len < in->count)
        return err_set(err, -EBUSY, "a terminating pod still has the devices of %s", r->resource);
    size_t len = in->preferred ? 0 : take_devices(in, r->ids.items, r->ids.len, uses, ids, 0);
    const bool unchanged = len == in->count;
    len = take_devices(in, reusable, reusable_len, uses, ids, len);
    if (in->preferred)
        len = take_devices(in, in->preferred->ids.items, in->preferred->ids.len, uses, ids, len);
    len = take_devices(in, available, available_len, uses, ids, len);
    *ret = (struct selection){ { ids, len }, { available, available_len }, { reusable, reusable_len }, unchanged };
    return 0;
}

/* ---- resource claims ---- */

bool operations_include(const char *const *operations, size_t len, const char *operation)
{
    return strings_have(operations, len, operation) || strings_have(operations, len, "*");
}

bool claim_driver_skips(const struct k8s_device_allocation *devices, const char *driver, const char *operation)
{
    for (size_t i = 0; i < devices->results.len; i++) {
        const struct k8s_allocated_device *device = &devices->results.items[i];

        if (!str_eq(str_or(device->driver, ""), driver))
            continue;
        if (!operations_include(device->skip_node_operations.items, device->skip_node_operations.len, operation))
            return false;
    }
    return true;
}

uint32_t claim_drivers_to_unprepare(const struct claim_record *r)
{
    uint32_t left = r->called;

    while (left > 0 && strings_have(r->skip_unprepare.items, r->skip_unprepare.len, r->drivers.items[left - 1]))
        left--;
    return left;
}

const char *claim_next_driver(const struct claim_record *r, const struct claim_facts *f)
{
    const uint32_t to_unprepare = claim_drivers_to_unprepare(r);

    if (f->ended == r->pods.len)
        return to_unprepare ? r->drivers.items[to_unprepare - 1] : NULL;
    return f->responses < r->drivers.len ? r->drivers.items[f->responses] : NULL;
}

/* Before a driver is called, the disk must show that the claim may be prepared, and that it may not be. An absent
 * driver is not marked as called, so it does not hold up the deletion of the pod. */
enum claim_step claim_plan(const struct claim_record *r, const struct claim_facts *f)
{
    const bool is_unused = f->ended == r->pods.len;

    if (f->ended && !is_unused)
        return CLAIM_DETACH_ENDED_PODS;
    if (f->in_flight)
        return CLAIM_WAIT;
    if (!is_unused && (r->prepared || !f->requested))
        return CLAIM_WAIT;
    if (!claim_next_driver(r, f))
        return is_unused ? CLAIM_FORGET : CLAIM_MARK_PREPARED;
    if (r->prepared)
        return CLAIM_MARK_UNPREPARED;
    if (!f->has_driver)
        return CLAIM_AWAIT_DRIVER;
    if (!is_unused && r->called <= f->responses)
        return CLAIM_MARK_CALLED;
    if (!f->synced)
        return CLAIM_AWAIT_CHECKPOINT;
    return f->backs_off ? CLAIM_WAIT : CLAIM_CALL;
}

char *claim_refusal(const struct k8s_resource_claim_object *claim, const char *pod_uid, const char *pod_name,
                    bool generated)
{
    const struct k8s_object_meta *meta = &claim->metadata;
    bool owned = !generated, reserved = false;

    for (size_t i = 0; i < meta->owner_references.len; i++)
        if (str_eq(meta->owner_references.items[i].uid, pod_uid))
            owned = true;
    for (size_t i = 0; i < claim->status.reserved_for.len; i++)
        if (str_eq(claim->status.reserved_for.items[i].uid, pod_uid))
            reserved = true;
    if (!owned)
        return xasprintf("ResourceClaim %s/%s was not created for pod %s/%s (pod is not owner)", meta->namespace,
                         meta->name, meta->namespace, pod_name);
    if (!reserved)
        return xasprintf("pod %s (%s) is not allowed to use ResourceClaim %s (%s)", pod_name, pod_uid, meta->name,
                         meta->uid);
    return claim->status.allocation ? NULL : xasprintf("ResourceClaim %s: not allocated", meta->name);
}

/* Records of older releases and of a kubelet have only the devices that the drivers returned. */
static bool claim_has_device(const struct claim_record *r, const struct k8s_allocated_device *x)
{
    for (size_t i = 0; i < r->results.len; i++) {
        const struct k8s_allocated_device *y = &r->results.items[i];
        if (!y->admin_access && str_eq(y->driver, x->driver) && str_eq(y->pool, x->pool) &&
            str_eq(y->device, x->device))
            return true;
    }
    if (r->results.len)
        return false;
    for (size_t i = 0; i < r->devices.len; i++) {
        const struct claim_device *y = &r->devices.items[i];
        if (str_eq(y->driver, x->driver) && str_eq(y->pool, x->pool) && str_eq(y->device, x->device))
            return true;
    }
    return false;
}

/* After a forced deletion the scheduler reuses a claim and its devices although they are still prepared here. */
char *claim_conflict(const struct k8s_resource_claim_object *claim, const struct claim_record *r,
                     const struct claim_facts *f)
{
    const struct k8s_device_allocation *wanted = &claim->status.allocation->devices;
    const bool same = str_eq(r->namespace_, claim->metadata.namespace) && str_eq(r->name, claim->metadata.name);

    if (same && !str_eq(r->uid, claim->metadata.uid))
        return xasprintf("old ResourceClaim with same name %s and different UID %s still exists (previous pod "
                         "force-deleted?!)",
                         r->name, r->uid);
    if (f->active)
        return NULL;
    if (same) {
        const struct k8s_device_allocation held = { { r->results.items, r->results.len } };
        const bool reusable = f->ended < r->pods.len && json_equal(&k8s_device_allocation_type, wanted, &held);
        return reusable ? NULL : xasprintf("ResourceClaim %s is being unprepared", r->name);
    }
    for (size_t i = 0; i < wanted->results.len; i++) {
        const struct k8s_allocated_device *x = &wanted->results.items[i];

        if (!x->admin_access && !x->share_id && claim_has_device(r, x))
            return xasprintf("device %s/%s/%s is still prepared for ResourceClaim %s/%s", x->driver, x->pool, x->device,
                             r->namespace_, r->name);
    }
    return NULL;
}

bool claim_ref_at(const struct k8s_pod *pod, size_t i, struct claim_ref *ret)
{
    const struct k8s_pod_extended_resource_claim_status *extended = pod->status.extended_resource_claim_status;

    if (i >= pod->spec.resource_claims.len) {
        *ret = (struct claim_ref){ .name = extended ? extended->resource_claim_name : NULL };
        return extended && i == pod->spec.resource_claims.len;
    }
    const struct k8s_pod_resource_claim *c = &pod->spec.resource_claims.items[i];
    *ret = (struct claim_ref){ str_or(c->resource_claim_name, NULL), c->name, str_empty(c->resource_claim_name) };
    if (!ret->generated)
        return true;
    for (size_t n = 0; n < pod->status.resource_claim_statuses.len; n++)
        if (str_eq(pod->status.resource_claim_statuses.items[n].name, c->name))
            ret->name = str_or(pod->status.resource_claim_statuses.items[n].resource_claim_name, "");
    return true;
}

/* A device without request names belongs to all requests. "gpu/large" is a subrequest of "gpu". */
bool claim_device_matches(const struct claim_device *device, const char *request)
{
    for (size_t n = 0; !str_empty(request) && n < device->requests.len; n++)
        if (str_has_prefix(device->requests.items[n], request) &&
            strchr("/", device->requests.items[n][strlen(request)]))
            return true;
    return str_empty(request) || !device->requests.len;
}
