/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expand.c - grows a volume's file system with NodeExpandVolume, and reports the progress in its claim.
 *
 * A node may not watch claims, so it polls them. A ReadWriteMany volume grows on each of its nodes, and only the first
 * updates the claim. A failed expansion does not keep a pod from starting.
 */
#include <errno.h>

#include "base/array.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/str.h"
#include "csi_private.h"
#include "events/events.h"
#include "k8s/patch.h"

#define IN_PROGRESS       "NodeResizeInProgress"
#define PENDING_CONDITION "FileSystemResizePending"
#define ERROR_CONDITION   "NodeResizeError"
#define NEEDS_NO_NODE     "volume.kubernetes.io/node-expansion-not-required"

struct expansion {                                   /* The pointers lead into the operation's arena. */
    const struct k8s_persistent_volume_claim *claim; /* It is set if the file system may have to grow. */
    const struct k8s_quantity *size;                 /* the new size */
    bool has_grown_elsewhere;                        /* Another node has already updated the claim. */
    bool is_unrequested; /* No resizer has requested an expansion, so only a larger PersistentVolume causes one. */
};

static bool is_expansion_pending(const struct k8s_persistent_volume_claim_status *s)
{
    const char *status = json_map_get(&s->allocated_resource_statuses, "storage");

    if (status)
        return str_eq(status, "NodeResizePending") || str_eq(status, IN_PROGRESS);
    for (size_t i = 0; i < s->conditions.len; i++) { /* Older resizers set only the condition. */
        if (str_eq(s->conditions.items[i].type, PENDING_CONDITION) && str_eq(s->conditions.items[i].status, "True"))
            return true;
    }
    return false;
}

static int64_t storage_bytes(const struct k8s_resource_list *list)
{
    const struct k8s_quantity *q = k8s_resource_list_get(list, "storage");

    return q ? k8s_quantity_value(q) : 0;
}

/* While a resizer is at work, or has given up, the size of the PersistentVolume is its business. */
static bool may_be_enlarged_by_hand(const struct k8s_persistent_volume_claim_status *s)
{
    return storage_bytes(&s->capacity) > 0 && !json_map_get(&s->allocated_resource_statuses, "storage");
}

static bool has_grown_elsewhere(const struct csi_operation *op, const struct k8s_persistent_volume_claim *claim)
{
    return csi_has_access_mode(op->target, "ReadWriteMany") && op->volume->size_bytes &&
           storage_bytes(&claim->status.capacity) > op->volume->size_bytes &&
           !json_map_get(&claim->metadata.annotations, NEEDS_NO_NODE);
}

static int get_claim(struct csi_operation *op, struct expansion *x)
{
    const struct k8s_object_reference *ref = op->target->spec->claim_ref;
    const struct k8s_result *result = csi_get(op, K8S_KIND_PERSISTENT_VOLUME_CLAIM, ref->namespace, ref->name);
    if (!result)
        return op->err.code;

    const struct k8s_persistent_volume_claim *claim = K8S_OBJECT_AS(result->object, k8s_persistent_volume_claim);
    if (!claim)
        return 0;

    const bool is_pending = is_expansion_pending(&claim->status);
    x->has_grown_elsewhere = !is_pending && has_grown_elsewhere(op, claim);
    if (is_pending || x->has_grown_elsewhere) {
        x->claim = claim = json_dup(&k8s_persistent_volume_claim_type, claim, op->arena);
        x->size =
            k8s_resource_list_get(is_pending ? &claim->status.allocated_resources : &claim->status.capacity, "storage");
        return 0;
    }

    if (!op->volume->size_bytes)
        op->volume->size_bytes = storage_bytes(&claim->status.capacity);
    x->is_unrequested = may_be_enlarged_by_hand(&claim->status);
    if (x->is_unrequested)
        x->claim = json_dup(&k8s_persistent_volume_claim_type, claim, op->arena);
    return 0;
}

/* Older resizers and administrators record the new size only in the PersistentVolume. The claim may request more. */
static int get_volume_size(struct csi_operation *op, struct expansion *x)
{
    if (!x->claim || x->size)
        return 0;

    const struct k8s_result *result = csi_get(op, K8S_KIND_PERSISTENT_VOLUME, NULL, op->target->record.name);
    if (!result)
        return op->err.code;

    const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(result->object, k8s_persistent_volume);
    const struct k8s_quantity *size = pv ? k8s_resource_list_get(&pv->spec.capacity, "storage") : NULL;
    if (!size)
        return 0;

    if (!x->is_unrequested || k8s_quantity_value(size) > storage_bytes(&x->claim->status.capacity))
        x->size = json_dup(&k8s_quantity_type, size, op->arena);
    return 0;
}

static int patch_claim_status(struct csi_operation *op, const struct expansion *x,
                              const struct k8s_persistent_volume_claim_status *after)
{
    const struct k8s_persistent_volume_claim *claim = x->claim;
    AUTO(buf_done) struct buf patch = BUF_TEXT;

    if (x->has_grown_elsewhere)
        return 0;
    if (!k8s_patch_status(&k8s_persistent_volume_claim_status_type, &claim->status, after, claim->metadata.uid, &patch))
        return 0;
    effect("csi claim status");
    const struct k8s_request request = { .verb = K8S_PATCH,
                                         .kind = K8S_KIND_PERSISTENT_VOLUME_CLAIM,
                                         .namespace = claim->metadata.namespace,
                                         .name = claim->metadata.name,
                                         .subresource = "status",
                                         .body = buf_str(&patch),
                                         .body_len = patch.len };
    const struct k8s_result *result = csi_request(op, &request);
    if (!result)
        return op->err.code;

    if (result->outcome != K8S_OK)
        return err_set(&op->err, -EIO, "cannot update the claim: %s", result->err.msg);
    return 0;
}

/* failure is the driver's error, or NULL. The claim keeps the first one. */
static int patch_resize_state(struct csi_operation *op, const struct expansion *x, const char *state,
                              const char *failure)
{
    struct k8s_persistent_volume_claim_status after = x->claim->status;

    if (json_map_get(&after.allocated_resource_statuses, "storage")) /* Older resizers do not know these states. */
        json_map_set(&after.allocated_resource_statuses, "storage", state, op->arena);
    for (size_t i = 0; i < after.conditions.len; i++)
        if (str_eq(after.conditions.items[i].type, ERROR_CONDITION))
            failure = NULL;
    if (failure) {
        struct k8s_persistent_volume_claim_condition added = { .type = ERROR_CONDITION, .status = "True" };
        added.last_transition_time = k8s_time_at(clock_wall_ns());
        added.message = arena_printf(op->arena, "failed to expand pvc with %s", failure);
        after.conditions.items =
            array_join(op->arena, after.conditions.items, after.conditions.len, &added, 1, sizeof(added));
        after.conditions.len++;
    }
    return patch_claim_status(op, x, &after);
}

static int call_expand(struct csi_operation *op, const struct expansion *x)
{
    const struct csi_expand_request request = { .volume_id = op->volume->id,
                                                .volume_path = op->target->record.path,
                                                .capacity_range.required_bytes = k8s_quantity_value(x->size),
                                                .staging_target_path = csi_staging_path(op->volume),
                                                .capability = csi_capability_of(op),
                                                .secrets = { op->secrets, op->secrets_len } };

    return csi_call(op, "NodeExpandVolume", &csi_expand_request_message, &request);
}

static int report_failed_expansion(struct csi_operation *op, const struct expansion *x,
                                   const struct k8s_object_reference *pod)
{
    const enum grpc_code code = op->code;
    const char *failure =
        arena_printf(op->arena, "Expander.NodeExpand failed to expand the volume : %s", op->driver_error);
    /* The resizer starts on another requested size only after this one has been marked as infeasible. */
    const int64_t requested = storage_bytes(&x->claim->spec.resources.requests);
    const bool is_refused = code == GRPC_INVALID_ARGUMENT || code == GRPC_OUT_OF_RANGE || code == GRPC_NOT_FOUND;
    const bool is_superseded = requested && requested != k8s_quantity_value(x->size);
    const bool is_infeasible = is_refused || is_superseded;

    events_record(op->volume->csi->opts.events, pod, EVENT_WARNING, "VolumeResizeFailed",
                  "NodeExpandVolume.NodeExpandVolume failed for volume \"%s\" : %s", op->target->record.name, failure);
    if (csi_is_uncertain(code))
        return 0;
    return patch_resize_state(op, x, is_infeasible ? "NodeResizeInfeasible" : IN_PROGRESS, failure);
}

static bool is_resize_condition(const char *type)
{
    return str_eq(type, PENDING_CONDITION) || str_eq(type, ERROR_CONDITION) || str_eq(type, "Resizing") ||
           str_eq(type, "ControllerResizeError");
}

static int report_expansion(struct csi_operation *op, const struct expansion *x)
{
    const struct csi_opts *opts = &op->volume->csi->opts;
    const struct k8s_object_meta *pod = k8s_object_metadata(op->target->pod), *claim = &x->claim->metadata;
    const struct k8s_object_reference about[] = {
        { "Pod", pod->namespace, pod->name, pod->uid, .api_version = "v1" },
        { "PersistentVolumeClaim", claim->namespace, claim->name, claim->uid, .api_version = "v1" },
    };
    struct k8s_persistent_volume_claim_status after = x->claim->status;
    struct k8s_persistent_volume_claim_condition *conditions =
        arena_alloc(op->arena, (after.conditions.len + 1) * sizeof(*conditions));
    const struct k8s_resource capacity = { .name = "storage", .quantity = *x->size };

    if (op->driver_error && !(x->has_grown_elsewhere && op->code == GRPC_UNIMPLEMENTED))
        return report_failed_expansion(op, x, &about[0]);
    op->volume->size_bytes = k8s_quantity_value(x->size);
    after.conditions.items = conditions;
    after.conditions.len = 0;
    for (size_t i = 0; i < x->claim->status.conditions.len; i++)
        if (!is_resize_condition(x->claim->status.conditions.items[i].type))
            conditions[after.conditions.len++] = x->claim->status.conditions.items[i];
    after.capacity.items = &capacity;
    after.capacity.len = 1;
    json_map_set(&after.allocated_resource_statuses, "storage", NULL, op->arena);
    for (size_t i = 0; i < ARRAY_LEN(about); i++)
        events_record(opts->events, &about[i], EVENT_NORMAL, "FileSystemResizeSuccessful",
                      "MountVolume.NodeExpandVolume succeeded for volume \"%s\" %s", op->target->record.name,
                      opts->node_name);
    return patch_claim_status(op, x, &after);
}

int csi_expand(struct csi_operation *op)
{
    struct expansion x = { .claim = NULL };

    int r = get_claim(op, &x);
    if (r < 0)
        return r;

    r = get_volume_size(op, &x);
    if (r < 0 || !x.size)
        return r;

    r = patch_resize_state(op, &x, IN_PROGRESS, NULL);
    if (r < 0)
        return r;

    r = csi_get_secrets(op);
    if (r < 0)
        return r;

    r = call_expand(op, &x);
    if (r == -ECANCELED)
        return r;

    err_clear(&op->err); /* The driver's error goes into an event and into the claim. */
    return report_expansion(op, &x);
}
