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

struct resize { /* The pointers lead into the action's arena. */
    const char *sandbox_id;
    struct resize_step *steps;
    size_t steps_len;
    struct resize_use *uses; /* the running containers whose memory usage is measured */
    size_t uses_len;
    uint64_t pod_bytes;
};

static bool shrinks_memory(const struct resize *z)
{
    for (size_t i = 0; i < z->steps_len; i++)
        if (z->steps[i].shrinks && z->steps[i].to.memory_bytes)
            return true;
    return false;
}

static int measure_memory(struct action *a, const struct rt_sandbox *sandbox, struct resize *z, struct err *err)
{
    const struct pod_record *record = a->task.worker->record;
    struct rt_containers *containers = action_providers(a)->runtime->containers;
    struct pod_meter *meter = action_providers(a)->meter;
    struct err cause = ERR_INIT;

    if (meter)
        z->pod_bytes = meter->working_set(meter, sandbox);
    for (size_t i = 0; i < record->containers_len; i++)
        if (record->containers[i].current->state == RT_CONTAINER_RUNNING)
            z->uses[z->uses_len++].container = arena_strdup(a->arena, record->containers[i].name);

    for (size_t i = 0; i < z->uses_len; i++) {
        const struct container_record *c = pod_record_container(record, z->uses[i].container);
        const char *id = c && c->current->id ? c->current->id : "";

        if (pod_task_wait_op(&a->task, containers->ops->stats(containers, id, &a->task.call), &cause) < 0)
            return err_set(err, -EBUSY, "unable to read memory usage: %s", cause.msg);
        z->uses[i].bytes = ((const struct rt_container_stats *)a->task.result)->memory_usage_bytes;
    }
    return 0;
}

static int apply_step(struct action *a, const char *sandbox_id, const struct resize_step *step, struct err *err)
{
    const struct rt_runtime *rt = action_providers(a)->runtime;
    struct rt_op *op;

    effect("resize");
    if (step->container)
        op = rt->containers->ops->update_resources(rt->containers, step->id, &step->to, &a->task.call);
    else
        op = rt->sandboxes->ops->update_resources(rt->sandboxes, sandbox_id, &step->to, &a->task.call);
    return pod_task_wait_op(&a->task, op, err);
}

static int apply_resize(struct action *a, const struct resize *z, bool resizes_volumes, struct err *err)
{
    struct pod_volumes *volumes = action_providers(a)->volumes;
    int r;

    if (resizes_volumes) {
        r = pod_volumes_resize(volumes, action_pod(a), false, err);
        if (r < 0)
            return r;
    }

    for (size_t i = 0; i < z->steps_len; i++) {
        r = apply_step(a, z->sandbox_id, &z->steps[i], err);
        if (r < 0)
            return r;
    }

    if (!resizes_volumes)
        return 0;
    return pod_volumes_resize(volumes, action_pod(a), true, err);
}

int action_resize(struct action *a, struct err *err)
{
    const struct pod_worker *w = a->task.worker;
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);
    const struct compute_facts facts = worker_compute_facts(w);
    struct resize z = { .steps = NULL };

    if (!sandbox)
        return 0;

    a->arena = arena_new(LIMIT_POD_MANIFEST_BYTES);
    z.sandbox_id = arena_strdup(a->arena, sandbox->id);
    z.uses = arena_alloc(a->arena, (w->record->containers_len + 1) * sizeof(*z.uses));
    if (!z.sandbox_id || !z.uses)
        return err_set(err, -E2BIG, "the pod has too many containers to be resized");
    z.steps_len = resize_steps(worker_pod(w), w->record, &sandbox->resources, &facts, a->arena, &z.steps);
    const bool resizes_volumes = pod_has_volume_in_memory(worker_pod(w)) && !w->record->live.keeps_volume_sizes;

    /* A memory limit must not fall below what is in use. */
    if (shrinks_memory(&z)) {
        const int r = measure_memory(a, sandbox, &z, err);

        if (r < 0)
            return r;
    }
    const char *obstacle = resize_fault(z.steps, z.steps_len, z.uses, z.uses_len, z.pod_bytes, a->arena);
    if (obstacle)
        return err_set(err, -EBUSY, "%s", obstacle);

    return apply_resize(a, &z, resizes_volumes, err);
}
