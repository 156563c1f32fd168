/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resources.c - resizes the CPU and memory of a running pod, and maintains the QoS cgroups.
 *
 * If a memory limit decreases, the usage is measured first. The steps then run in order, and a failed step ends the
 * resize. The values applied so far are known, so the next attempt continues from there.
 */
#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/resize.h"
#include "decide/resources.h"
#include "translate.h"
#include "worker.h"

struct call_resize { /* This is allocated in the call's arena. */
    struct resize_step *steps;
    size_t len, at;
    struct resize_use *uses;
    size_t uses_len, measured;
};

static void resize_next(struct pod_call *call);

/* ---- steps ---- */

static void on_step(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;
    (void)result;
    call->op = NULL;
    if (!call->worker || err) {
        act_end(call, err, NULL);
        return;
    }
    call->resize->at++;
    resize_next(call);
}

static void resize_next(struct pod_call *call)
{
    const struct rt_runtime *rt = call->all->ports->runtime;
    const struct rt_call completion = { .done = on_step, .user = call };
    const struct resize_step *step = &call->resize->steps[call->resize->at];
    if (call->resize->at == call->resize->len) {
        act_end(call, NULL, NULL);
        return;
    }
    effect("resize");
    call->op = step->container ? rt->containers->ops->update_resources(rt->containers, step->id, &step->to, &completion)
                               : rt->sandboxes->ops->update_resources(rt->sandboxes, call->id, &step->to, &completion);
}

/* ---- memory usage ---- */

static void resize_measure(struct pod_call *call);

static void resize_fail(struct pod_call *call, const char *why)
{
    (void)err_set(&call->err, -EBUSY, "%s", why);
    act_end_kept(call);
}

static void on_measured(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;
    struct call_resize *z = call->resize;
    const struct rt_container_stats *stats = result;
    call->op = NULL;
    if (!call->worker || err) {
        resize_fail(call, arena_printf(call->arena, "unable to read memory usage: %s",
                                       err ? err->msg : "the pod is being removed"));
        return;
    }
    z->uses[z->measured++].bytes = stats->memory_usage_bytes;
    resize_measure(call);
}

static void resize_measure(struct pod_call *call)
{
    struct rt_containers *containers = call->all->ports->runtime->containers;
    struct call_resize *z = call->resize;
    if (z->measured < z->uses_len) {
        const struct container_record *c = pod_record_container(call->worker->record, z->uses[z->measured].container);
        call->op = containers->ops->stats(containers, c && c->current->id ? c->current->id : "",
                                          &(struct rt_call){ .done = on_measured, .user = call });
        return;
    }
    const char *fault = resize_fault(z->steps, z->len, z->uses, z->uses_len, call->arena);
    if (fault)
        resize_fail(call, fault);
    else
        resize_next(call);
}

void resize_start(struct pod_call *call)
{
    const struct pod_worker *w = call->worker;
    const struct pod_record *r = w->record;
    struct call_resize *z;
    struct rt_sandbox_list sandboxes = observe_sandboxes(w);
    bool shrinks = false;
    if (!sandboxes.len) {
        act_end(call, NULL, NULL);
        return;
    }
    call->arena = arena_new(LIMIT_POD_MANIFEST_BYTES);
    call->resize = z = ARENA_NEW(call->arena, struct call_resize);
    z->uses = arena_alloc(call->arena, (r->containers_len + 1) * sizeof(*z->uses));
    const struct compute_facts facts = worker_compute_facts(w);
    z->len = resize_steps(worker_pod(w), r, &sandboxes.items[0].resources, &facts, call->arena, &z->steps);
    for (size_t i = 0; i < z->len; i++)
        shrinks = shrinks || (z->steps[i].shrinks && z->steps[i].to.memory_bytes);
    for (size_t i = 0; shrinks && i < r->containers_len; i++)
        if (r->containers[i].current->state == RT_CONTAINER_RUNNING)
            z->uses[z->uses_len++].container = arena_strdup(call->arena, r->containers[i].name);
    record_string(&call->id, sandboxes.items[0].id);
    resize_measure(call);
}

/* ---- QoS cgroups ---- */

/* The QoS cgroups are the parents of all pod cgroups. After each round of passes, their values are recomputed from
 * the pods, and the cgroups that differ are updated one at a time. */

enum { QOS_RETRY_MS = 60 * 1000 };

void qos_groups_set_request(struct pod_worker *w, const struct k8s_pod *pod)
{
    struct pods *p = w->all;
    const int64_t milli = pod ? qos_group_request(pod) : 0;
    const struct memory_controls memory = pod ? memory_controls_of_pod(pod, &p->settings->compute)
                                              : (struct memory_controls){ .min_bytes = 0 };

    p->qos_groups.burstable_milli += milli - TAKE(w->qos_group_milli, milli);
    p->qos_groups.memory.min_bytes += memory.min_bytes - w->qos_group_memory.min_bytes;
    p->qos_groups.memory.low_bytes += memory.low_bytes - w->qos_group_memory.low_bytes;
    w->qos_group_memory = memory;
}

/* Memory protection changes with every pod, so it is not reported as a change of the node's limits. */
static void report_top_cgroup(const struct pods *p, const struct err *err)
{
    const struct rt_resources *written = &p->qos_groups.written;
    struct rt_resources before = p->qos_groups.have.of[QOS_GUARANTEED];

    before.memory_min_bytes = written->memory_min_bytes;
    before.memory_low_bytes = written->memory_low_bytes;
    if (p->qos_groups.limited && (err || !json_equal(&rt_resources_type, &before, written)))
        p->qos_groups.limited(p->qos_groups.limited_user, err);
    if (p->qos_groups.on_protected && !err)
        p->qos_groups.on_protected(p->qos_groups.protected_user,
                                   written->memory_min_bytes > 0 ? written->memory_min_bytes : 0,
                                   written->memory_low_bytes > 0 ? written->memory_low_bytes : 0);
}

static void on_qos_cgroup_retry(struct loop_timer *t)
{
    struct pods *p = container_of(t, struct pods, qos_groups.again);
    memset(p->qos_groups.failed, 0, sizeof(p->qos_groups.failed));
    qos_groups_follow(p);
}

static void on_qos_cgroup_written(void *user, const struct err *err, const void *result)
{
    struct pods *p = user;
    const enum qos q = p->qos_groups.writing;
    (void)result;
    if (p->stopped)
        return;
    p->qos_groups.busy = false;
    p->qos_groups.failed[q] = err;
    if (q == QOS_GUARANTEED)
        report_top_cgroup(p, err);
    if (err) {
        log_warn("pod", "cannot set the limits of the QoS cgroups, retrying", "error=" LOG_Q, LOG_QUOTE(err->msg));
        loop_timer_start(&p->qos_groups.again, QOS_RETRY_MS);
    } else {
        p->qos_groups.have.of[q] = p->qos_groups.written;
    }
    qos_groups_follow(p);
}

void qos_groups_follow(struct pods *p)
{
    static const struct rt_resources nothing;
    struct rt_sandboxes *sandboxes = p->ports->runtime->sandboxes;
    if (p->stopped || p->qos_groups.busy || !sandboxes->ops->update_parent)
        return;
    struct qos_groups wanted = qos_groups(p->qos_groups.burstable_milli, &p->settings->all_pods);
    memory_protect_qos_groups(&p->qos_groups.memory, &p->settings->compute.memory, &wanted);
    for (enum qos q = 0; q < QOS_NR; q++) {
        if (p->qos_groups.failed[q] || json_equal(&rt_resources_type, &wanted.of[q], &p->qos_groups.have.of[q]) ||
            json_equal(&rt_resources_type, &wanted.of[q], &nothing))
            continue;
        AUTO(arena_unref) struct arena *arena = arena_new(2 * LIMIT_PATH_BYTES);
        p->qos_groups.busy = true;
        p->qos_groups.writing = q;
        p->qos_groups.written = wanted.of[q];
        (void)sandboxes->ops->update_parent(sandboxes, translate_qos_cgroup(p->settings, q, arena), &wanted.of[q],
                                            &(struct rt_call){ .done = on_qos_cgroup_written, .user = p });
        return;
    }
}

void pods_on_limited(struct pods *p, pods_limited_fn fn, void *user)
{
    p->qos_groups.limited = fn;
    p->qos_groups.limited_user = user;
}

void pods_on_protected(struct pods *p, pods_protected_fn fn, void *user)
{
    p->qos_groups.on_protected = fn;
    p->qos_groups.protected_user = user;
}

void qos_groups_init(struct pods *p)
{
    loop_timer_init(&p->qos_groups.again, p->ports->loop, "QoS cgroups", on_qos_cgroup_retry);
}
