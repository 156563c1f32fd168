/* SPDX-License-Identifier: Apache-2.0 */
#include "worker/qos_cgroups.h"

#include <string.h>

#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "translate/translate.h"

enum { QOS_RETRY_MS = 60 * 1000 };

void qos_cgroups_set_share(struct pod_worker *w, const struct k8s_pod *pod)
{
    struct pods *p = w->pods;
    const int64_t milli = pod ? qos_group_request(pod) : 0;
    const struct memory_controls memory = pod ? memory_controls_of_pod(pod, &p->settings->compute)
                                              : (struct memory_controls){ .min_bytes = 0 };

    p->qos_cgroups.burstable_milli += milli - w->qos_share.cpu_milli;
    p->qos_cgroups.memory.min_bytes += memory.min_bytes - w->qos_share.memory.min_bytes;
    p->qos_cgroups.memory.low_bytes += memory.low_bytes - w->qos_share.memory.low_bytes;
    w->qos_share.cpu_milli = milli;
    w->qos_share.memory = memory;
}

/* Memory protection changes with every pod, so it is not reported as a change of the node's limits. */
static void report_top_cgroup(const struct pods *p, const struct err *err)
{
    const struct rt_resources *written = &p->qos_cgroups.written;
    struct rt_resources before = p->qos_cgroups.applied.of[QOS_GUARANTEED];

    before.memory_min_bytes = written->memory_min_bytes;
    before.memory_low_bytes = written->memory_low_bytes;
    if (p->qos_cgroups.on_limited && (err || !json_equal(&rt_resources_type, &before, written)))
        p->qos_cgroups.on_limited(p->qos_cgroups.limited_user, err);
    if (!p->qos_cgroups.on_protected || err)
        return;

    const int64_t min_bytes = written->memory_min_bytes > 0 ? written->memory_min_bytes : 0;
    const int64_t low_bytes = written->memory_low_bytes > 0 ? written->memory_low_bytes : 0;
    p->qos_cgroups.on_protected(p->qos_cgroups.protected_user, min_bytes, low_bytes);
}

static void on_qos_cgroup_retry(struct loop_timer *t)
{
    struct pods *p = container_of(t, struct pods, qos_cgroups.retry);
    memset(p->qos_cgroups.failed, 0, sizeof(p->qos_cgroups.failed));
    qos_cgroups_update(p);
}

static void on_qos_cgroup_written(void *user, const struct err *err, const void *result)
{
    struct pods *p = user;
    const enum qos q = p->qos_cgroups.writing;
    (void)result;
    if (p->is_stopped)
        return;
    p->qos_cgroups.in_flight = false;
    p->qos_cgroups.failed[q] = err;
    if (q == QOS_GUARANTEED)
        report_top_cgroup(p, err);
    if (err) {
        log_warn("pod", "cannot set the limits of the QoS cgroups, retrying", "error=" LOG_Q, LOG_QUOTE(err->msg));
        loop_timer_start(&p->qos_cgroups.retry, QOS_RETRY_MS);
    } else {
        p->qos_cgroups.applied.of[q] = p->qos_cgroups.written;
    }
    qos_cgroups_update(p);
}

void qos_cgroups_update(struct pods *p)
{
    static const struct rt_resources nothing;
    if (p->is_stopped) /* The runtime may have been freed. */
        return;
    struct rt_sandboxes *sandboxes = p->providers->runtime->sandboxes;
    if (p->qos_cgroups.in_flight || !sandboxes->ops->update_parent)
        return;
    int64_t burstable_milli = p->qos_cgroups.burstable_milli;
    if (p->qos_cgroups.burstable_max_milli && burstable_milli > p->qos_cgroups.burstable_max_milli)
        burstable_milli = p->qos_cgroups.burstable_max_milli;
    struct qos_groups wanted = qos_groups(burstable_milli, &p->settings->all_pods);
    memory_protect_qos_groups(&p->qos_cgroups.memory, &p->settings->compute.memory, &wanted);
    for (enum qos q = 0; q < QOS_NR; q++) {
        const bool is_current = !p->qos_cgroups.rewrite[q] &&
                                json_equal(&rt_resources_type, &wanted.of[q], &p->qos_cgroups.applied.of[q]);

        p->qos_cgroups.rewrite[q] = false;
        if (p->qos_cgroups.failed[q] || is_current || json_equal(&rt_resources_type, &wanted.of[q], &nothing))
            continue;
        AUTO(arena_unref) struct arena *arena = arena_new(2 * LIMIT_PATH_BYTES);
        p->qos_cgroups.in_flight = true;
        p->qos_cgroups.writing = q;
        p->qos_cgroups.written = wanted.of[q];
        (void)sandboxes->ops->update_parent(sandboxes, translate_qos_cgroup(p->settings, q, arena), &wanted.of[q],
                                            &(struct rt_call){ .done = on_qos_cgroup_written, .user = p });
        return;
    }
}

void pods_rewrite_qos_cgroups(struct pods *p)
{
    p->qos_cgroups.rewrite[QOS_BURSTABLE] = p->qos_cgroups.rewrite[QOS_BEST_EFFORT] = true;
    qos_cgroups_update(p);
}

void pods_on_limited(struct pods *p, pods_limited_fn fn, void *user)
{
    p->qos_cgroups.on_limited = fn;
    p->qos_cgroups.limited_user = user;
}

void pods_on_protected(struct pods *p, pods_protected_fn fn, void *user)
{
    p->qos_cgroups.on_protected = fn;
    p->qos_cgroups.protected_user = user;
}

void qos_cgroups_init(struct pods *p)
{
    loop_timer_init(&p->qos_cgroups.retry, p->providers->loop, "QoS cgroups", on_qos_cgroup_retry);
}
