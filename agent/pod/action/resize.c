/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resize.c - resizes the CPU and memory of a running pod.
 *
 * If a memory limit decreases, the usage is measured first. The steps then run in order, and a failed step ends the
 * resize. The values applied so far are known, so the next attempt continues from there.
 *
 * Memory-backed volumes shrink before those steps and grow after them, so none is larger than the pod's memory limit.
 */
#include "decide/resize.h"

#include <errno.h>

#include "action.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/mem.h"
#include "worker/observe.h"
#include "worker/pinning.h"

struct resize_action { /* The pointers lead into the arena. */
    struct action base;
    const char *sandbox_id;
    struct resize_use *uses; /* the running containers whose memory usage is measured */
    size_t uses_len, measured;
    uint64_t pod_bytes;
    struct resize_step *steps;
    size_t steps_len, applied;
    bool volumes_must_shrink, volumes_must_grow;
};

static void resize_continue(struct resize_action *z);

static void resize_fail(struct resize_action *z, const char *reason)
{
    (void)err_set(&z->base.err, -EBUSY, "%s", reason);
    action_end(&z->base, &z->base.err);
}

static void resize_on_measured(void *user, const struct err *err, const void *result)
{
    struct resize_action *z = user;
    const struct rt_container_stats *stats = result;

    z->base.op = NULL;
    if (!z->base.task.worker || err) {
        resize_fail(z, arena_printf(z->base.arena, "unable to read memory usage: %s",
                                    err ? err->msg : "the pod is being removed"));
        return;
    }
    z->uses[z->measured++].bytes = stats->memory_usage_bytes;
    resize_continue(z);
}

static void resize_measure(struct resize_action *z)
{
    struct rt_containers *containers = action_providers(&z->base)->runtime->containers;
    const struct container_record *c =
        pod_record_container(z->base.task.worker->record, z->uses[z->measured].container);

    z->base.op = containers->ops->stats(containers, c && c->current->id ? c->current->id : "",
                                        &(struct rt_call){ .done = resize_on_measured, .user = z });
}

static void resize_on_applied(void *user, const struct err *err, const void *result)
{
    struct resize_action *z = user;

    (void)result;
    z->base.op = NULL;
    if (!z->base.task.worker || err) {
        action_end(&z->base, err);
        return;
    }
    z->applied++;
    resize_continue(z);
}

static void resize_apply(struct resize_action *z)
{
    const struct rt_runtime *rt = action_providers(&z->base)->runtime;
    const struct resize_step *step = &z->steps[z->applied];
    const struct rt_call call = { .done = resize_on_applied, .user = z };

    effect("resize");
    z->base.op = step->container ? rt->containers->ops->update_resources(rt->containers, step->id, &step->to, &call)
                                 : rt->sandboxes->ops->update_resources(rt->sandboxes, z->sandbox_id, &step->to, &call);
}

static void resize_on_volumes_resized(void *user, const struct err *err)
{
    struct resize_action *z = user;

    if (!z->base.task.worker || err)
        action_end(&z->base, err);
    else
        resize_continue(z);
}

static void resize_volumes(struct resize_action *z, bool grows)
{
    z->volumes_must_shrink = false;
    z->volumes_must_grow = !grows;
    pod_volumes_resize(action_providers(&z->base)->volumes, z->base.task.object, grows, resize_on_volumes_resized, z);
}

static void resize_continue(struct resize_action *z)
{
    if (z->measured < z->uses_len) {
        resize_measure(z);
        return;
    }
    const char *obstacle =
        z->applied ? NULL : resize_fault(z->steps, z->steps_len, z->uses, z->uses_len, z->pod_bytes, z->base.arena);

    if (obstacle)
        resize_fail(z, obstacle);
    else if (z->volumes_must_shrink)
        resize_volumes(z, false);
    else if (z->applied < z->steps_len)
        resize_apply(z);
    else if (z->volumes_must_grow)
        resize_volumes(z, true);
    else
        action_end(&z->base, NULL);
}

static void resize_start(struct action *a)
{
    struct resize_action *z = container_of(a, struct resize_action, base);
    const struct pod_worker *w = a->task.worker;
    const struct pod_record *r = w->record;
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);
    const struct compute_facts facts = worker_compute_facts(w);
    struct pod_meter *meter = action_providers(a)->meter;
    bool shrinks_memory = false;

    if (!sandbox) {
        action_end(a, NULL);
        return;
    }
    a->arena = arena_new(LIMIT_POD_MANIFEST_BYTES);
    z->sandbox_id = arena_strdup(a->arena, sandbox->id);
    z->uses = arena_alloc(a->arena, (r->containers_len + 1) * sizeof(*z->uses));
    if (!z->sandbox_id || !z->uses) {
        (void)err_set(&a->err, -E2BIG, "the pod has too many containers to be resized");
        action_end(a, &a->err);
        return;
    }
    z->volumes_must_shrink = pod_has_volume_in_memory(worker_pod(w)) && !r->live.keeps_volume_sizes;
    z->steps_len = resize_steps(worker_pod(w), r, &sandbox->resources, &facts, a->arena, &z->steps);
    for (size_t i = 0; i < z->steps_len; i++)
        if (z->steps[i].shrinks && z->steps[i].to.memory_bytes)
            shrinks_memory = true;
    if (!shrinks_memory) {
        resize_continue(z);
        return;
    }

    /* A memory limit must not fall below what is in use, so that is measured first. */
    if (meter)
        z->pod_bytes = meter->working_set(meter, sandbox);
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].current->state == RT_CONTAINER_RUNNING)
            z->uses[z->uses_len++].container = arena_strdup(a->arena, r->containers[i].name);
    resize_continue(z);
}

const struct action_kind action_resize = { .size = sizeof(struct resize_action), .start = resize_start };
