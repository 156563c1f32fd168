/* SPDX-License-Identifier: Apache-2.0 */
/*
 * boost.c - applies the steps of the startup CPU boost (decide/boost.h), one at a time and never during a resize.
 *
 * The steps are not part of the pod's plan, because a boost must end on time in every stage of the pod.
 */
#include "decide/boost.h"

#include "base/clock.h"
#include "base/effect.h"
#include "base/mem.h"
#include "base/str.h"
#include "rt/annotations.h"
#include "worker/boost.h"
#include "worker/events.h"
#include "worker/observe.h"
#include "worker/pinning.h"
#include "worker/task.h"

enum { BOOST_RETRY_S = 2, BOOST_FAILURES_MAX = 15 };

struct boost_update {
    struct pod_task task;
    char *container; /* NULL for the pod's cgroup */
    char *id;        /* of the container or the sandbox */
};

static void boost_update_release(struct pod_task *task)
{
    struct boost_update *u = container_of(task, struct boost_update, task);

    free(u->container);
    free(u->id);
}

void worker_configure_boost(struct pod_worker *w, const struct k8s_pod *pod, const struct container_ref *c,
                            struct arena *arena, struct rt_container_config *config)
{
    struct err err = ERR_INIT;

    if (config->resources.cpu_quota_us <= 0 || !w->pods->providers->runtime->containers->ops->update_resources)
        return;
    const int64_t duration_ms = boost_duration_ms(pod, c, w->pods->settings->max_boost_ms, &err);

    if (duration_ms < 0)
        worker_container_event(w, c->spec->name, REASON_BOOST_REFUSED, err.msg);
    if (duration_ms <= 0)
        return;
    json_map_set(&config->annotations, RT_ANNOTATION_BOOST, "true", arena);
    if (!arena_failed(arena))
        config->resources.cpu_quota_us = -1;
}

/* If a stop has failed, the next failed update repeats it. */
static void boost_end_update(void *user, const struct err *err, const void *result)
{
    struct boost_update *u = user;

    (void)err;
    (void)result;
    if (u->task.worker) {
        u->task.worker->boost.in_flight = false;
        worker_dirty(u->task.worker);
    }
    pod_task_free(&u->task);
}

static void boost_handle_failure(struct boost_update *u, const struct err *err)
{
    struct pod_worker *w = u->task.worker;
    struct rt_containers *containers = w->pods->providers->runtime->containers;
    struct worker_boost *boost = &w->boost;

    boost->retry_boot_ns = clock_boot_ns() + BOOST_RETRY_S * NS_PER_S;
    if (!u->container)
        boost->pod_quota_us = 0;
    if (++boost->failures == 2) /* A single failure is normal if the container has just exited. */
        worker_container_event(w, u->container, REASON_BOOST_FAILED, err->msg);
    if (!u->container || boost->failures < BOOST_FAILURES_MAX) {
        boost_end_update(u, NULL, NULL);
        return;
    }
    worker_container_event(w, u->container, REASON_KILLING_BOOSTED, u->container);
    effect("container stop");
    (void)containers->ops->stop(containers, u->id, 0, &(struct rt_call){ .done = boost_end_update, .user = u });
}

static void boost_on_updated(void *user, const struct err *err, const void *result)
{
    struct boost_update *u = user;
    struct pod_worker *w = u->task.worker;

    if (w && err) {
        boost_handle_failure(u, err);
        return;
    }
    if (w) {
        w->boost.failures = 0;
        if (u->container)
            worker_container_event(w, u->container, REASON_BOOST_ENDED, w->boost.cause);
    }
    boost_end_update(u, NULL, result);
}

static void boost_start_step(struct pod_worker *w, const struct boost_step *step, const char *sandbox_id)
{
    const struct rt_runtime *rt = w->pods->providers->runtime;
    struct boost_update *u = pod_task_new(w, sizeof(*u), boost_update_release);
    const struct rt_call done = { .done = boost_on_updated, .user = u };

    u->container = xstrdup(step->run ? step->run->name : NULL);
    u->id = xstrdup(step->run ? step->run->id : sandbox_id);
    if (w->boost.cause != step->cause)
        w->boost.failures = 0; /* The failures of the pod's cgroup do not count against a container. */
    w->boost.cause = step->cause;
    w->boost.in_flight = true;
    effect("boost");
    if (step->run) {
        (void)rt->containers->ops->update_resources(rt->containers, u->id, &step->to, &done);
    } else {
        w->boost.pod_quota_us = step->to.cpu_quota_us;
        (void)rt->sandboxes->ops->update_resources(rt->sandboxes, u->id, &step->to, &done);
    }
}

static bool boost_was_granted(const struct rt_container *run)
{
    return json_map_get(&run->annotations, RT_ANNOTATION_BOOST) != NULL;
}

int64_t worker_reconcile_boost(struct pod_worker *w, const struct pod_observed *observed, const struct now *now)
{
    struct worker_boost *boost = &w->boost;

    for (size_t i = 0; i < observed->containers_len && !boost->is_used; i++)
        boost->is_used = boost_was_granted(observed->containers[i]);
    if (!boost->is_used || boost->in_flight || !w->object || w->record->live.in_flight[LANE_RESIZE] != ACT_NONE)
        return 0;
    if (w->backend.is_unreachable)
        return 0; /* An outage of the runtime must not count towards the failures that kill a container. */
    if (boost->retry_boot_ns > now->boot_ns)
        return boost->retry_boot_ns;
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);
    const struct rt_container_list all = worker_containers(w);
    AUTO(free) const struct rt_container **runs = xcalloc(all.len + 1, sizeof(const struct rt_container *));
    size_t runs_len = 0;

    for (size_t i = 0; i < all.len; i++)
        if (boost_was_granted(all.items[i]))
            runs[runs_len++] = all.items[i];
    /* A previous agent may have been killed between a write and its record, so the quota starts as unknown. */
    if (boost->pod_quota_us && sandbox && sandbox->resources.cpu_quota_us)
        boost->pod_quota_us = sandbox->resources.cpu_quota_us;
    const struct compute_facts facts = worker_compute_facts(w);
    const struct boost_step step = boost_next_step(&(struct boost_input){
        .pod = worker_pod(w),
        .record = w->record,
        .runs = runs,
        .runs_len = runs_len,
        .pod_quota_us = boost->pod_quota_us,
        .facts = &facts,
        .max_ms = w->pods->settings->max_boost_ms,
        .now = *now,
    });

    if (step.run)
        boost_start_step(w, &step, NULL);
    else if (step.to.cpu_quota_us && sandbox && sandbox->state == RT_SANDBOX_READY &&
             w->record->live.in_flight[LANE_SANDBOX] == ACT_NONE)
        boost_start_step(w, &step, sandbox->id);
    return step.wake_boot_ns;
}
