/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/record.h"

#include "base/mem.h"
#include "base/str.h"
#include "decide/action.h"
#include "decide/reasons.h"

static const char *const phase_names[PHASE_NR] = {
    [PHASE_PENDING] = "Pending",
    [PHASE_RUNNING] = "Running",
    [PHASE_SUCCEEDED] = "Succeeded",
    [PHASE_FAILED] = "Failed",
};

const char *phase_name(enum pod_phase phase)
{
    return phase_names[phase];
}

enum pod_phase phase_from_name(const char *name)
{
    for (size_t i = PHASE_PENDING; i < PHASE_NR; i++)
        if (str_eq(phase_names[i], name))
            return (enum pod_phase)i;
    return PHASE_NONE;
}

void record_string(char **dst, const char *src)
{
    if (str_empty(src))
        src = NULL;
    if (str_eq(*dst, src))
        return;
    char *copy = xstrdup(src); /* first: src may be a part of *dst */
    free(*dst);
    *dst = copy;
}

void retry_clear(struct retry *r)
{
    free(r->reason);
    free(r->message);
    *r = (struct retry){ .delay_ms = 0 };
}

void record_run(const struct rt_container **dst, const struct rt_container *taken)
{
    rt_container_unref(*dst);
    *dst = taken;
}

struct pod_record *pod_record_new(const char *uid, const char *namespace_, const char *name)
{
    struct pod_record *r = NEW(struct pod_record);
    r->uid = xstrdup(uid);
    r->namespace_ = xstrdup(namespace_);
    r->name = xstrdup(name);
    return r;
}

static void container_record_done(struct container_record *c)
{
    free(c->name);
    free(c->image_ref);
    free(c->backoff_image);
    rt_container_unref(c->current);
    rt_container_unref(c->previous);
    free(c->live.image_id);
    (void)strv_free(c->live.volume_image_ids);
    free(c->live.image_name);
    free(c->live.image_ref);
    retry_clear(&c->live.pull);
    retry_clear(&c->live.create);
    retry_clear(&c->live.stop);
    free(c->live.oom.last_kill);
}

static void pod_live_done(struct pod_live *l)
{
    map_done(&l->volume_readiness);
    map_destroy(&l->prefetches, free);
    retry_clear(&l->volumes);
    retry_clear(&l->sandbox);
    retry_clear(&l->volumes_teardown);
    retry_clear(&l->sandbox_teardown);
    retry_clear(&l->api);
    retry_clear(&l->directory_removal);
    retry_clear(&l->resize);
    free(l->resize_refusal);
    free(l->unsupported);
}

struct pod_record *pod_record_free(struct pod_record *r)
{
    if (!r)
        return NULL;
    for (size_t i = 0; i < r->containers_len; i++)
        container_record_done(&r->containers[i]);
    for (size_t i = 0; i < r->conditions_len; i++) {
        struct condition_record *c = &r->conditions[i];
        free(c->type);
        free(c->status);
        free(c->reason);
        free(c->message);
    }
    free(r->containers);
    map_done(&r->container_positions);
    free(r->conditions);
    strv_free(r->pod_ips);
    free(r->uid);
    free(r->name);
    free(r->namespace_);
    free(r->verdict_reason);
    free(r->verdict_message);
    free(r->reason);
    free(r->message);
    pod_live_done(&r->live);
    free(r);
    return NULL;
}

bool pod_record_is_remnant(const struct pod_record *r, bool from_before)
{
    bool was_displaced = r->stop == STOP_EVICTED && (str_eq(r->verdict_reason, reason_name(REASON_TERMINATED)) ||
                                                     str_eq(r->verdict_reason, reason_name(REASON_PREEMPTED)));
    return r->stop == STOP_REMOVED || (from_before && (was_displaced || r->verdict == VERDICT_REJECTED));
}

static void index_new_containers(struct pod_record *r)
{
    enum { UNINDEXED_CONTAINERS_MAX = 8 };

    if (r->containers_len <= UNINDEXED_CONTAINERS_MAX)
        return;
    for (size_t i = map_len(&r->container_positions); i < r->containers_len; i++)
        (void)map_put(&r->container_positions, str_or(r->containers[i].name, ""), (void *)(uintptr_t)(i + 1));
}

struct container_record *pod_record_container(const struct pod_record *r, const char *name)
{
    if (map_len(&r->container_positions) > 0) {
        const size_t position = (size_t)(uintptr_t)map_get(&r->container_positions, str_or(name, ""));

        return position ? &r->containers[position - 1] : NULL;
    }
    for (size_t i = 0; i < r->containers_len; i++)
        if (str_eq(r->containers[i].name, name))
            return &r->containers[i];
    return NULL;
}

struct container_record *pod_record_add_container(struct pod_record *r, const char *name, enum container_kind kind)
{
    struct container_record *c = pod_record_container(r, name);
    if (!c) {
        r->containers = xgrow(r->containers, &r->containers_cap, r->containers_len + 1, sizeof(*c));
        c = &r->containers[r->containers_len++];
        *c = (struct container_record){ .name = xstrdup(name),
                                        .current = &rt_container_none,
                                        .previous = &rt_container_none };
        index_new_containers(r);
    }
    c->kind = kind;
    return c;
}

struct condition_record *pod_record_condition(const struct pod_record *r, const char *type)
{
    for (size_t i = 0; i < r->conditions_len; i++)
        if (str_eq(r->conditions[i].type, type))
            return &r->conditions[i];
    return NULL;
}

bool pod_record_is_ready(const struct pod_record *r)
{
    const struct condition_record *ready = pod_record_condition(r, "Ready");

    return ready && str_eq(ready->status, "True");
}

struct condition_record *pod_record_add_condition(struct pod_record *r, const char *type)
{
    struct condition_record *c = pod_record_condition(r, type);
    if (c)
        return c;
    r->conditions = xgrow(r->conditions, &r->conditions_cap, r->conditions_len + 1, sizeof(*c));
    c = &r->conditions[r->conditions_len++];
    *c = (struct condition_record){ .type = xstrdup(type) };
    return c;
}

/* ---- actions, and the events that they cause ---- */

static const struct {
    const char *name;
    enum pod_lane lane;
} acts[ACT_NR] = {
    [ACT_NONE] = { "none", LANE_API },
    [ACT_IMAGE_CHECK] = { "image.check", LANE_CONTAINER },
    [ACT_IMAGE_PULL] = { "image.pull", LANE_CONTAINER },
    [ACT_CONTAINER_CREATE] = { "container.create", LANE_CONTAINER },
    [ACT_CONTAINER_START] = { "container.start", LANE_CONTAINER },
    [ACT_CONTAINER_PRE_STOP] = { "container.leave", LANE_CONTAINER },
    [ACT_CONTAINER_STOP] = { "container.stop", LANE_CONTAINER },
    [ACT_CONTAINER_REMOVE] = { "container.remove", LANE_CONTAINER },
    [ACT_PREFETCH_CHECK] = { "prefetch.check", LANE_PREFETCH },
    [ACT_PREFETCH_PULL] = { "prefetch.pull", LANE_PREFETCH },
    [ACT_SANDBOX_CREATE] = { "sandbox.create", LANE_SANDBOX },
    [ACT_SANDBOX_STOP] = { "sandbox.stop", LANE_SANDBOX },
    [ACT_SANDBOX_REMOVE] = { "sandbox.remove", LANE_SANDBOX },
    [ACT_RESIZE] = { "resize", LANE_RESIZE },
    [ACT_VOLUMES_PREPARE_EARLY] = { "volumes.lay", LANE_VOLUMES },
    [ACT_VOLUMES_PREPARE] = { "volumes.prepare", LANE_VOLUMES },
    [ACT_VOLUMES_REFRESH] = { "volumes.refresh", LANE_CONTENTS },
    [ACT_VOLUMES_TEARDOWN] = { "volumes.teardown", LANE_VOLUMES },
    [ACT_DIRECTORY_REMOVE] = { "remains.remove", LANE_DIRECTORY },
    [ACT_API_DELETE] = { "api.delete", LANE_API },
    [ACT_FORGET] = { "forget", LANE_API },
};

const char *act_name(enum pod_act act)
{
    return acts[act].name;
}

enum pod_lane act_lane(enum pod_act act)
{
    return acts[act].lane;
}

void pod_events_add(struct pod_events *e, const char *container, const char *kind_list, enum pod_reason reason_id, ...)
{
    if (!e)
        return;
    va_list ap;
    va_start(ap, reason_id);
    const char *message = reason_vmessage(reason_id, e->arena, ap);
    va_end(ap);
    e->items = xgrow(e->items, &e->cap, e->len + 1, sizeof(*e->items));
    e->items[e->len++] = (struct pod_event){
        .reason_id = reason_id,
        .container = container,
        .kind_list = kind_list,
        .message = message ? message : reason_info(reason_id)->format,
    };
}

void pod_events_done(struct pod_events *e)
{
    free(e->items);
    *e = (struct pod_events){ .arena = e->arena };
}
