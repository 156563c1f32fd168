/* SPDX-License-Identifier: Apache-2.0 */
/*
 * size.c - how large and how full a volume is: the last steps of set_up.c's way, taken again each minute for as long
 * as a pod has the volume.
 *
 * When a volume has grown, its file system on this node has to follow. The claim says what is wanted and how far it
 * is. A node may read claims, but not watch them. What several nodes use grows on each of them, and the first one says
 * so.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "csi_private.h"
#include "events/events.h"
#include "k8s/patch.h"
#include "k8s/persistent_volume.h"

#define IN_PROGRESS   "NodeResizeInProgress"
#define CONDITION     "FileSystemResizePending"
#define FAILED        "NodeResizeError"
#define NEEDS_NO_NODE "volume.kubernetes.io/node-expansion-not-required"

static const struct k8s_persistent_volume_claim *claim_of(const struct csi_use *u)
{
    return K8S_OBJECT_AS(u->claim, k8s_persistent_volume_claim);
}

/* What fails here leaves the pod as it is: its volume has the old size. */
static void expand_give_up(struct csi_use *u, const char *why)
{
    log_warn("csi", "a volume has not grown yet", "pod=%s volume=%s error=" LOG_Q, u->uid, u->name, LOG_QUOTE(why));
    u->claim = k8s_object_unref(u->claim);
    csi_use_next(u);
}

/* ---- what the claim says ---- */

static bool is_pending(const struct k8s_persistent_volume_claim_status *s)
{
    const char *status = json_map_get(&s->allocated_resource_statuses, "storage");

    for (size_t i = 0; !status && i < s->conditions.len; i++) /* as older resizers tell it */
        if (str_eq(s->conditions.items[i].type, CONDITION) && str_eq(s->conditions.items[i].status, "True"))
            return true;
    return str_eq(status, "NodeResizePending") || str_eq(status, IN_PROGRESS);
}

static int64_t size_told(const struct k8s_persistent_volume_claim *claim)
{
    const struct k8s_quantity *q = k8s_resource_list_get(&claim->status.capacity, "storage");

    return q ? k8s_quantity_value(q) : 0;
}

static bool has_grown_elsewhere(const struct csi_use *u, const struct k8s_persistent_volume_claim *claim)
{
    const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(u->persistent, k8s_persistent_volume);
    bool shared = false;

    for (size_t i = 0; i < pv->spec.access_modes.len; i++)
        shared = shared || str_eq(pv->spec.access_modes.items[i], "ReadWriteMany");
    return shared && u->device->bytes && size_told(claim) > u->device->bytes &&
           !json_map_get(&claim->metadata.annotations, NEEDS_NO_NODE);
}

static const struct k8s_quantity *wanted_size(const struct k8s_persistent_volume_claim *claim)
{
    const struct k8s_quantity *q = k8s_resource_list_get(&claim->status.allocated_resources, "storage");

    return q ? q : k8s_resource_list_get(&claim->spec.resources.requests, "storage");
}

static void expand_on_claim(struct k8s_call *call, const struct k8s_result *r)
{
    struct csi_use *u = container_of(call, struct csi_use, call);
    const struct k8s_persistent_volume_claim *claim = K8S_OBJECT_AS(r->object, k8s_persistent_volume_claim);

    if (!claim) {
        csi_use_next(u);
        return;
    }
    u->grown_elsewhere = !is_pending(&claim->status) && has_grown_elsewhere(u, claim);
    if ((u->grown_elsewhere || is_pending(&claim->status)) && wanted_size(claim))
        u->claim = k8s_object_ref(r->object);
    else if (!u->device->bytes)
        u->device->bytes = size_told(claim);
    csi_use_next(u);
}

enum csi_pace csi_expand_look(struct csi_use *u)
{
    const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(u->persistent, k8s_persistent_volume);
    const struct k8s_object_reference *ref = pv ? pv->spec.claim_ref : NULL;

    u->claim = k8s_object_unref(u->claim);
    if (!ref || u->read_only || u->cannot_grow || !csi_has(u->can, CSI_CAN_EXPAND))
        return CSI_GOES_ON;
    return csi_use_request(u, expand_on_claim,
                           &(struct k8s_request){ .verb = K8S_GET,
                                                  .kind = K8S_KIND_PERSISTENT_VOLUME_CLAIM,
                                                  .namespace = ref->namespace,
                                                  .name = ref->name });
}

/* ---- what the claim is told ---- */

static void expand_on_told(struct k8s_call *call, const struct k8s_result *r)
{
    struct csi_use *u = container_of(call, struct csi_use, call);

    if (r->outcome == K8S_OK)
        csi_use_next(u);
    else
        expand_give_up(u, r->err.msg);
}

static enum csi_pace expand_tell(struct csi_use *u, const struct k8s_persistent_volume_claim_status *after)
{
    const struct k8s_persistent_volume_claim *claim = claim_of(u);
    AUTO(buf_done) struct buf patch = BUF_TEXT;

    if (!k8s_patch_status(&k8s_persistent_volume_claim_status_type, &claim->status, after, claim->metadata.uid, &patch))
        return CSI_GOES_ON;
    effect("csi claim status");
    return csi_use_request(u, expand_on_told,
                           &(struct k8s_request){ .verb = K8S_PATCH,
                                                  .kind = K8S_KIND_PERSISTENT_VOLUME_CLAIM,
                                                  .namespace = claim->metadata.namespace,
                                                  .name = claim->metadata.name,
                                                  .subresource = "status",
                                                  .body = buf_str(&patch),
                                                  .body_len = patch.len });
}

/* failure: the driver's words, or NULL. The claim keeps those of the first one. */
static enum csi_pace expand_tell_state(struct csi_use *u, const char *state, const char *failure)
{
    struct k8s_persistent_volume_claim_status after = claim_of(u)->status;

    if (json_map_get(&after.allocated_resource_statuses, "storage")) /* else its resizer does not know such states */
        csi_map_set(&after.allocated_resource_statuses, "storage", state, u->arena);
    for (size_t i = 0; i < after.conditions.len; i++)
        if (str_eq(after.conditions.items[i].type, FAILED))
            failure = NULL;
    if (failure) {
        struct k8s_persistent_volume_claim_condition *all =
            arena_alloc(u->arena, (after.conditions.len + 1) * sizeof(*all));
        for (size_t i = 0; i < after.conditions.len; i++)
            all[i] = after.conditions.items[i];
        all[after.conditions.len++] = (struct k8s_persistent_volume_claim_condition){
            .type = FAILED,
            .status = "True",
            .last_transition_time = k8s_time_at(clock_wall_ns()),
            .message = arena_printf(
                u->arena, "failed to expand pvc with Expander.NodeExpand failed to expand the volume : %s", failure),
        };
        after.conditions.items = all;
    }
    return expand_tell(u, &after);
}

enum csi_pace csi_expand_announce(struct csi_use *u)
{
    return u->claim && !u->grown_elsewhere ? expand_tell_state(u, IN_PROGRESS, NULL) : CSI_GOES_ON;
}

/* ---- the driver ---- */

static int64_t expansion_bytes(const struct csi_use *u)
{
    return u->grown_elsewhere ? size_told(claim_of(u)) : k8s_quantity_value(wanted_size(claim_of(u)));
}

static void expand_on_expanded(struct grpc_ask *ask, const struct grpc_status *status, const void *response)
{
    struct csi_use *u = container_of(ask, struct csi_use, ask);

    if (response || (u->grown_elsewhere && status->code == GRPC_UNIMPLEMENTED)) {
        u->device->bytes = expansion_bytes(u);
        csi_use_next(u);
        return;
    }
    AUTO(free) char *why = grpc_status_text(status);
    /* The resizer takes up another size, which the claim's owner may ask for, only once this one is given up. */
    const struct k8s_quantity *asked = k8s_resource_list_get(&claim_of(u)->spec.resources.requests, "storage");
    bool never = status->code == GRPC_INVALID_ARGUMENT || status->code == GRPC_OUT_OF_RANGE ||
                 status->code == GRPC_NOT_FOUND || (asked && k8s_quantity_value(asked) != expansion_bytes(u));
    const struct k8s_object_reference about = { .kind = "Pod",
                                                .namespace = k8s_object_metadata(u->pod)->namespace,
                                                .name = k8s_object_metadata(u->pod)->name,
                                                .uid = u->uid };
    events_record(
        u->csi->opts.events, &about, EVENT_WARNING, "VolumeResizeFailed",
        "NodeExpandVolume.NodeExpandVolume failed for volume \"%s\" : Expander.NodeExpand failed to expand the "
        "volume : %s",
        u->data.spec_name, why);
    u->cannot_grow = status->code == GRPC_FAILED_PRECONDITION; /* not while it is in use */
    enum csi_pace pace = CSI_GOES_ON;
    if (!u->grown_elsewhere && !csi_is_uncertain(status->code))
        pace = expand_tell_state(u, never ? "NodeResizeInfeasible" : IN_PROGRESS, why);
    u->claim = k8s_object_unref(u->claim);
    if (pace == CSI_GOES_ON)
        csi_use_next(u);
}

enum csi_pace csi_expand(struct csi_use *u)
{
    if (!u->claim)
        return CSI_GOES_ON;
    const struct csi_expand_request request = {
        .volume_id = u->data.volume_handle,
        .volume_path = u->place.path,
        .capacity_range.required_bytes = expansion_bytes(u),
        .staging_target_path = csi_has(u->can, CSI_CAN_STAGE) ? u->device->place.path : NULL,
        .capability = csi_use_capability(u),
        .secrets = u->secrets,
    };
    effect("csi expand");
    csi_call(u->csi, u->data.driver, &u->ask, expand_on_expanded,
             &(struct csi_method){ "NodeExpandVolume", &csi_expand_request_message, &csi_expand_response_message },
             &request);
    return CSI_UNDER_WAY;
}

/* ---- its end ---- */

static bool is_about_size(const char *condition)
{
    return str_eq(condition, CONDITION) || str_eq(condition, FAILED) || str_eq(condition, "Resizing") ||
           str_eq(condition, "ControllerResizeError");
}

enum csi_pace csi_expand_finish(struct csi_use *u)
{
    const struct k8s_persistent_volume_claim *claim = claim_of(u);

    if (!claim)
        return CSI_GOES_ON;
    struct k8s_persistent_volume_claim_status after = claim->status;
    struct k8s_persistent_volume_claim_condition *conditions =
        arena_alloc(u->arena, (after.conditions.len + 1) * sizeof(*conditions));
    struct k8s_resource *capacity = ARENA_NEW(u->arena, struct k8s_resource);
    const struct k8s_object_reference about[] = {
        { .kind = "Pod",
          .namespace = claim->metadata.namespace,
          .name = k8s_object_metadata(u->pod)->name,
          .uid = u->uid },
        { .kind = "PersistentVolumeClaim",
          .namespace = claim->metadata.namespace,
          .name = claim->metadata.name,
          .uid = claim->metadata.uid },
    };
    size_t len = 0;

    for (size_t i = 0; i < after.conditions.len; i++)
        if (!is_about_size(after.conditions.items[i].type))
            conditions[len++] = after.conditions.items[i];
    after.conditions.items = conditions;
    after.conditions.len = len;
    *capacity = (struct k8s_resource){ .name = "storage", .quantity = *wanted_size(claim) };
    after.capacity.items = capacity;
    after.capacity.len = 1;
    csi_map_set(&after.allocated_resource_statuses, "storage", NULL, u->arena);
    for (size_t i = 0; i < ARRAY_LEN(about); i++)
        events_record(u->csi->opts.events, &about[i], EVENT_NORMAL, "FileSystemResizeSuccessful",
                      "MountVolume.NodeExpandVolume succeeded for volume \"%s\" %s", u->data.spec_name,
                      u->csi->opts.node_name);
    return u->grown_elsewhere ? CSI_GOES_ON : expand_tell(u, &after);
}

/* ---- how full it is ---- */

static void room_on_answer(struct grpc_ask *ask, const struct grpc_status *status, const void *response)
{
    struct csi_use *u = container_of(ask, struct csi_use, ask);
    const struct csi_stats_response *stats = response;
    struct volume_room room = { -1, -1, -1, -1, -1, -1 };

    (void)status;
    for (size_t i = 0; stats && i < stats->usage.len; i++) {
        const struct csi_usage *usage = &stats->usage.items[i];
        if (usage->unit == CSI_BYTES) {
            room.bytes = usage->total;
            room.available_bytes = usage->available;
            room.used_bytes = usage->used;
        } else if (usage->unit == CSI_INODES) {
            room.inodes = usage->total;
            room.inodes_free = usage->available;
            room.inodes_used = usage->used;
        }
    }
    if (stats) /* else what it has said before is old, but better than nothing */
        u->room = room;
    u->has_room = u->has_room || stats;
    csi_use_next(u);
}

/* Not while the pod waits for its volumes. */
enum csi_pace csi_ask_room(struct csi_use *u)
{
    if (u->owner || !csi_has(u->can, CSI_CAN_TELL_STATS))
        return CSI_GOES_ON;
    const struct csi_stats_request request = {
        .volume_id = u->data.volume_handle,
        .volume_path = u->place.path,
        .staging_target_path = u->device && csi_has(u->can, CSI_CAN_STAGE) ? u->device->place.path : NULL,
    };
    csi_call(u->csi, u->data.driver, &u->ask, room_on_answer,
             &(struct csi_method){ "NodeGetVolumeStats", &csi_stats_request_message, &csi_stats_response_message },
             &request);
    return CSI_UNDER_WAY;
}

bool csi_room_of(const struct csi *c, const char *uid, const char *name, struct volume_room *ret)
{
    const struct csi_use *u = csi_use_find(c, uid, name);

    if (u && u->has_room)
        *ret = u->room;
    return u && u->has_room;
}
