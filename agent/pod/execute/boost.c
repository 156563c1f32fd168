/* SPDX-License-Identifier: Apache-2.0 */
/*
 * boost.c - applies the steps of the startup CPU boost (decide/boost.h), one at a time and never during a resize.
 *
 * The steps are not part of the pod's plan, because a boost must end on time in every stage of the pod.
 */
#include "decide/boost.h"

#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "rt/annotations.h"
#include "worker.h"

enum { BOOST_RETRY_S = 2, BOOST_FAILURES_MAX = 15 };

/* The event is about the call's container, or about the pod if there is none. */
static void boost_report(const struct pod_call *call, enum word word, const char *detail)
{
    const struct container_record *c = pod_record_container(call->worker->record, str_or(call->container, ""));
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct pod_events events = { .arena = arena };

    pod_events_add(&events, c ? c->name : NULL, c ? container_traits(c->kind)->list : NULL, word, detail);
    report_events(call->worker, &events);
    pod_events_done(&events);
}

void boost_configure(struct pod_call *call, const struct container_ref *c, struct rt_container_config *config)
{
    struct err err = ERR_INIT;

    if (config->resources.cpu_quota_us <= 0 || !call->all->ports->runtime->containers->ops->update_resources)
        return;
    const int64_t duration_ms =
        boost_duration_ms(K8S_OBJECT_AS(call->object, k8s_pod), c, call->all->settings->max_boost_ms, &err);

    if (duration_ms < 0)
        boost_report(call, WORD_BOOST_REFUSED, err.msg);
    if (duration_ms <= 0)
        return;
    json_map_set(&config->annotations, RT_ANNOTATION_BOOST, "true", call->arena);
    if (!arena_failed(call->arena))
        config->resources.cpu_quota_us = -1;
}

/* If a stop has failed, the next failed update repeats it. */
static void boost_end_call(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;

    (void)err;
    (void)result;
    if (call->worker) {
        call->worker->boost.in_flight = false;
        worker_dirty(call->worker);
    }
    call_free(call);
}

static void boost_handle_failure(struct pod_call *call, const struct err *err)
{
    struct rt_containers *containers = call->all->ports->runtime->containers;
    struct pod_boost *boost = &call->worker->boost;

    boost->retry_boot_ns = clock_boot_ns() + BOOST_RETRY_S * NS_PER_S;
    if (!call->container)
        boost->pod_quota_us = 0;
    if (++boost->failures == 2) /* A single failure is normal if the container has just exited. */
        boost_report(call, WORD_BOOST_FAILED, err->msg);
    if (!call->container || boost->failures < BOOST_FAILURES_MAX) {
        boost_end_call(call, NULL, NULL);
        return;
    }
    boost_report(call, WORD_KILLING_BOOSTED, call->container);
    effect("container stop");
    (void)containers->ops->stop(containers, call->id, 0, &(struct rt_call){ .done = boost_end_call, .user = call });
}

static void boost_on_updated(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;

    if (call->worker && err) {
        boost_handle_failure(call, err);
        return;
    }
    if (call->worker) {
        call->worker->boost.failures = 0;
        if (call->container)
            boost_report(call, WORD_BOOST_ENDED, call->worker->boost.cause);
    }
    boost_end_call(call, NULL, result);
}

static void boost_start_step(struct pod_worker *w, const struct boost_step *step, const char *sandbox_id)
{
    const struct rt_runtime *rt = w->all->ports->runtime;
    const struct pod_action target = { .container = step->run ? step->run->name : NULL,
                                       .id = step->run ? step->run->id : sandbox_id };
    struct pod_call *call = call_new(w, ACT_NONE, &target);
    const struct rt_call done = { .done = boost_on_updated, .user = call };

    if (TAKE(w->boost.cause, step->cause) != step->cause)
        w->boost.failures = 0; /* The failures of the pod's cgroup do not count against a container. */
    w->boost.in_flight = true;
    effect("boost");
    if (step->run) {
        (void)rt->containers->ops->update_resources(rt->containers, call->id, &step->to, &done);
    } else {
        w->boost.pod_quota_us = step->to.cpu_quota_us;
        (void)rt->sandboxes->ops->update_resources(rt->sandboxes, call->id, &step->to, &done);
    }
}

static bool boost_was_granted(const struct rt_container *run)
{
    return json_map_get(&run->annotations, RT_ANNOTATION_BOOST) != NULL;
}

int64_t boost_reconcile(struct pod_worker *w, const struct pod_observed *seen, const struct now *now)
{
    struct rt_containers *containers = w->all->ports->runtime->containers;
    struct pod_boost *boost = &w->boost;

    for (size_t i = 0; i < seen->containers_len && !boost->is_used; i++)
        boost->is_used = boost_was_granted(seen->containers[i]);
    if (!boost->is_used || boost->in_flight || !w->object || w->record->live.in_flight[LANE_RESIZE] != ACT_NONE)
        return 0;
    if (w->backend_is_stale)
        return 0; /* An outage of the runtime must not count towards the failures that kill a container. */
    if (boost->retry_boot_ns > now->boot_ns)
        return boost->retry_boot_ns;
    const struct rt_sandbox_list sandboxes = observe_sandboxes(w);
    const struct rt_sandbox *sandbox = sandboxes.len ? &sandboxes.items[0] : NULL;
    const struct rt_container_list all = containers->ops->list(containers, w->record->uid);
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
        .max_ms = w->all->settings->max_boost_ms,
        .now = *now,
    });

    if (step.run)
        boost_start_step(w, &step, NULL);
    else if (step.to.cpu_quota_us && sandbox && sandbox->state == RT_SANDBOX_READY &&
             w->record->live.in_flight[LANE_SANDBOX] == ACT_NONE)
        boost_start_step(w, &step, sandbox->id);
    return step.wake_boot_ns;
}
