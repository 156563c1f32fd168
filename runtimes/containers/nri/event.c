/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event.c - delivers an event to one plugin after another, in the order of their indices.
 *
 * A creation then makes a second round for validation, and waits for the updates of other containers. The events of
 * one pod are delivered one at a time, so that none overtakes another.
 */
#include <errno.h>

#include "base/log.h"
#include "base/str.h"
#include "nri/adjustment.h"
#include "nri_private.h"

static const struct event_method {
    const char *name;
    bool can_refuse;
    bool is_state_change; /* Older plugins get it through the method StateChange. */
} methods[] = {
    [NRI_RUN_POD] = { "RunPodSandbox", true, true },
    [NRI_STOP_POD] = { "StopPodSandbox", false, true },
    [NRI_REMOVE_POD] = { "RemovePodSandbox", false, true },
    [NRI_CREATE_CONTAINER] = { "CreateContainer", true, false },
    [NRI_POST_CREATE_CONTAINER] = { "PostCreateContainer", false, true },
    [NRI_START_CONTAINER] = { "StartContainer", true, true },
    [NRI_POST_START_CONTAINER] = { "PostStartContainer", false, true },
    [NRI_UPDATE_CONTAINER] = { "UpdateContainer", true, false },
    [NRI_POST_UPDATE_CONTAINER] = { "PostUpdateContainer", false, true },
    [NRI_STOP_CONTAINER] = { "StopContainer", false, false },
    [NRI_REMOVE_CONTAINER] = { "RemoveContainer", false, true },
    [NRI_UPDATE_POD] = { "UpdatePodSandbox", true, false },
    [NRI_POST_UPDATE_POD] = { "PostUpdatePodSandbox", false, true },
    [NRI_VALIDATE] = { "ValidateContainerAdjustment", true, false },
};
#define STATE_CHANGE "StateChange"

struct nri_delivery { /* in the event's arena */
    struct nri *nri;
    struct nri_event event;
    struct nri_delivery *next; /* of the same pod */
    uint32_t joins;            /* Plugins that join later learn the state from their synchronization. */
    uint64_t rank;             /* of the last plugin that has had its turn */
    uint64_t message;          /* the number of the last response that had updates */
    size_t validators;         /* that have yet to approve */
    struct nri_call call;
    struct nri_merge merge;
    struct nri_validate_request validation;
    struct nri_batch *batch;
    struct loop_defer step;
    struct loop_timer batch_timer;
    struct err err;
};

/* ---- one plugin ---- */

static void delivery_encode(struct nri_delivery *d, const struct nri_plugin *p)
{
    const struct nri_event *e = &d->event;
    struct nri_call *call = &d->call;

    call->event = e->type;
    call->method = methods[e->type].name;
    if (methods[e->type].is_state_change && p->uses_state_change) {
        call->method = STATE_CHANGE;
        call->request = nri_encode(&nri_state_change_message,
                                   &(struct nri_state_change){ (int32_t)e->type, e->pod, e->container }, e->arena);
    } else if (e->type == NRI_VALIDATE) {
        call->request = nri_encode(&nri_validate_request_message, &d->validation, e->arena);
    } else if (e->type == NRI_UPDATE_POD) {
        call->request = nri_encode(&nri_pod_update_request_message,
                                   &(struct nri_pod_update_request){ e->pod, e->pod->linux_.overhead, e->resources },
                                   e->arena);
    } else {
        call->request = nri_encode(&nri_event_request_message,
                                   &(struct nri_event_request){ e->pod, e->container, e->resources }, e->arena);
    }
}

static int delivery_merge_creation(struct nri_delivery *d, const char *plugin, struct json_bytes payload)
{
    struct nri_create_response r;

    if (nri_decode(&nri_create_response_message, payload, d->event.arena, &r, &d->err) < 0)
        return err_wrap(&d->err, "plugin \"%s\"", plugin);
    if (nri_merge_adjustment(&d->merge, plugin, &r.adjustment, &d->err) < 0)
        return d->err.code;
    const struct nri_changes changes = { { r.updates.items, r.updates.len }, { r.evictions.items, r.evictions.len } };
    return nri_merge_changes(&d->merge, plugin, &changes, &d->err);
}

static int delivery_merge_changes(struct nri_delivery *d, const char *plugin, struct json_bytes payload)
{
    const struct nri_event *e = &d->event;
    const size_t earlier = d->merge.changes.updates.len;
    struct nri_changes changes;

    if (nri_decode(&nri_changes_message, payload, e->arena, &changes, &d->err) < 0)
        return err_wrap(&d->err, "plugin \"%s\"", plugin);
    if (nri_merge_changes(&d->merge, plugin, &changes, &d->err) < 0)
        return d->err.code;
    if (e->resources) {
        for (size_t i = earlier; i < d->merge.changes.updates.len; i++) {
            const struct nri_update *u = &d->merge.changes.updates.items[i];

            if (str_eq(u->container_id, e->container->id))
                nri_resources_overlay(e->resources, &u->linux_.resources, e->arena);
        }
    }
    return 0;
}

static int delivery_read_verdict(struct nri_delivery *d, const char *plugin, struct json_bytes payload)
{
    struct nri_validate_response r;

    if (nri_decode(&nri_validate_response_message, payload, d->event.arena, &r, &d->err) < 0)
        return err_wrap(&d->err, "plugin \"%s\"", plugin);
    if (r.reject)
        return err_set(&d->err, -EPERM, "validator \"%s\" rejected container adjustment, reason: %s", plugin,
                       str_or(r.reason, "unknown rejection reason"));
    d->validators--;
    return 0;
}

static int delivery_read_response(struct nri_delivery *d, const char *plugin, const struct ttrpc_response *response)
{
    if (response->status.code == TTRPC_UNIMPLEMENTED && d->event.type == NRI_UPDATE_POD)
        return 0; /* An older plugin has subscribed to all events. */
    if (response->status.code)
        return err_set(&d->err, -EPERM, "plugin \"%s\": %s: %s", plugin, methods[d->event.type].name,
                       response->status.message);
    switch (d->event.type) {
    case NRI_CREATE_CONTAINER:
        return delivery_merge_creation(d, plugin, response->payload);
    case NRI_UPDATE_CONTAINER:
    case NRI_STOP_CONTAINER:
        return delivery_merge_changes(d, plugin, response->payload);
    case NRI_VALIDATE:
        return delivery_read_verdict(d, plugin, response->payload);
    default:
        return 0;
    }
}

/* A plugin that has failed does not count as present, but a validator's approval is still needed. */
static void delivery_count_plugin(struct nri_delivery *d, const struct nri_plugin *p)
{
    struct arena *arena = d->event.arena;

    if (d->event.type != NRI_CREATE_CONTAINER)
        return;
    const struct nri_registration instance = { arena_strdup(arena, p->name + 3), arena_strndup(arena, p->name, 2) };
    if (!p->failure)
        NRI_APPEND(arena, d->validation.plugins, &instance, 1);
    if (p->state >= NRI_SYNCHRONIZING && nri_plugin_subscribes(p, NRI_VALIDATE))
        d->validators++;
}

static void delivery_on_response(struct nri_call *call, struct nri_plugin *p, const struct ttrpc_response *response)
{
    struct nri_delivery *d = container_of(call, struct nri_delivery, call);
    const struct event_method *method = &methods[d->event.type];
    const size_t updates_len = d->merge.changes.updates.len;

    if (response && response->status.code == TTRPC_UNIMPLEMENTED && method->is_state_change &&
        !str_eq(call->method, STATE_CHANGE)) {
        p->uses_state_change = true;
        delivery_encode(d, p);
        nri_connection_call(p, call);
        return;
    }
    if (response) {
        if (delivery_read_response(d, arena_strdup(d->event.arena, p->name), response) < 0 && !method->can_refuse) {
            log_warn(LOG_MODULE, "a plugin has failed to handle an event", "error=" LOG_Q, LOG_QUOTE(d->err.msg));
            err_clear(&d->err);
        }
    }
    if (d->merge.changes.updates.len > updates_len)
        d->message = ++d->nri->messages;
    delivery_count_plugin(d, p);
    loop_defer_start(&d->step);
}

/* ---- all plugins ---- */

static uint64_t nri_plugin_rank(const struct nri_plugin *p)
{
    return (uint64_t)(p->name[0] << 8 | p->name[1]) << 32 | p->joined;
}

/* Returns false at the end of the round. */
static bool delivery_call_next(struct nri_delivery *d)
{
    while (d->err.code == 0) {
        struct nri_plugin *p, *next = NULL;

        list_each(p, &d->nri->plugins, struct nri_plugin, node) {
            if (!p->joined || p->joined > d->joins || nri_plugin_rank(p) <= d->rank)
                continue;
            if (!next || nri_plugin_rank(p) < nri_plugin_rank(next))
                next = p;
        }
        if (!next)
            break;
        d->rank = nri_plugin_rank(next);
        if (nri_plugin_subscribes(next, d->event.type)) {
            delivery_encode(d, next);
            nri_connection_queue(next, &d->call);
            return true;
        }
        delivery_count_plugin(d, next);
    }
    return false;
}

static void delivery_begin_validation(struct nri_delivery *d)
{
    d->event.type = NRI_VALIDATE;
    d->rank = 0;
    d->validation.pod = d->event.pod;
    d->validation.adjustment = &d->merge.adjustment;
    d->validation.updates.items = d->merge.changes.updates.items;
    d->validation.updates.len = d->merge.changes.updates.len;
    d->validation.owners = nri_merge_owners(&d->merge);
    (void)nri_validate(&d->nri->config.policy, &d->validation, &d->err);
    loop_defer_start(&d->step);
}

static struct nri_delivery *nri_delivery_free(struct nri_delivery *d)
{
    struct nri_delivery *next = d->next;

    if (d->batch)
        d->batch->waiter = NULL;
    loop_defer_stop(&d->step);
    loop_timer_stop(&d->batch_timer);
    nri_merge_done(&d->merge);
    arena_unref(d->event.arena);
    return next;
}

static void nri_delivery_finish(struct loop_timer *timer)
{
    struct nri_delivery *d = container_of(timer, struct nri_delivery, batch_timer);

    if (d->batch && d->batch->waiter)
        (void)map_remove(&d->nri->deliveries, d->event.container->id);
    if (d->err.code)
        (void)err_wrap(&d->err, "NRI");
    if (d->event.done)
        d->event.done(d->event.user, d->err.code ? &d->err : NULL, &d->merge);
    (void)nri_delivery_free(d);
}

/* The pod's next event need not wait for the updates, which may be queued behind the operation that sent it. */
static void delivery_release_pod(struct nri_delivery *d)
{
    struct map *all = &d->nri->deliveries;

    (void)map_remove(all, d->event.pod->id);
    if (d->next) {
        loop_defer_start(&d->next->step);
        (void)map_put(all, d->event.pod->id, TAKE_PTR(d->next));
    }
}

static void delivery_on_step(struct loop_defer *defer)
{
    struct nri_delivery *d = container_of(defer, struct nri_delivery, step);

    if (delivery_call_next(d))
        return;
    if (d->err.code == 0 && d->event.type == NRI_CREATE_CONTAINER) {
        delivery_begin_validation(d);
        return;
    }
    if (d->err.code == 0 && d->validators > 0)
        (void)err_set(&d->err, -EPERM, "a validator plugin has disconnected or timed out");
    if (d->err.code == 0)
        d->batch = nri_batch_start(d->nri, &d->merge.changes, d->message, d->event.arena);
    delivery_release_pod(d);
    if (d->batch && d->batch->prompt && d->event.type == NRI_VALIDATE) {
        d->batch->waiter = &d->batch_timer;
        (void)map_put(&d->nri->deliveries, d->event.container->id, d);
        loop_timer_start(&d->batch_timer, d->nri->config.request_timeout_ms);
    } else {
        nri_delivery_finish(&d->batch_timer);
    }
}

void nri_send(struct nri *nri, const struct nri_event *event)
{
    struct arena *arena = arena_ref(event->arena);
    struct nri_delivery *d = ARENA_NEW(arena, struct nri_delivery), *last = map_get(&nri->deliveries, event->pod->id);

    d->nri = nri;
    d->event = *event;
    d->joins = nri->joins;
    d->call.done = delivery_on_response;
    d->merge = (struct nri_merge){ .arena = arena, .target = event->target };
    if (event->type == NRI_CREATE_CONTAINER) {
        d->merge.created = event->container;
        d->validation.container = arena_copy(arena, event->container, sizeof(*event->container));
    }
    loop_defer_init(&d->step, nri->loop, "NRI event", delivery_on_step);
    loop_timer_init(&d->batch_timer, nri->loop, "NRI event", nri_delivery_finish);
    while (last && last->next)
        last = last->next;
    if (last) {
        last->next = d;
    } else {
        (void)map_put(&nri->deliveries, event->pod->id, d);
        loop_defer_start(&d->step);
    }
}

void nri_deliveries_supersede(struct nri *nri, const struct nri_update *newer, uint64_t message)
{
    struct nri_delivery *d;

    map_each(d, &nri->deliveries)
        if (!d->batch && d->message < message)
            nri_merge_supersede(&d->merge, newer);
}

void nri_deliveries_abandon(struct nri *nri)
{
    struct nri_delivery *d;

    map_each(d, &nri->deliveries)
        while (d)
            d = nri_delivery_free(d);
    map_done(&nri->deliveries);
}
