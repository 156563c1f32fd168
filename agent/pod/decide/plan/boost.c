/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/boost.h"

#include <errno.h>
#include <stdio.h>

#include "base/duration.h"
#include "base/str.h"

int64_t boost_duration_ms(const struct k8s_pod *pod, const struct container_ref *c, int64_t max_ms, struct err *err)
{
    char own_key[sizeof(BOOST_CONTAINER_PREFIX) + 63]; /* A container's name is a DNS label. */
    int64_t ns = INT64_MAX;

    (void)snprintf(own_key, sizeof(own_key), BOOST_CONTAINER_PREFIX "%s", c->spec->name);
    const char *key = json_map_get(&pod->metadata.annotations, own_key) ? own_key : BOOST_ANNOTATION;
    const char *value = json_map_get(&pod->metadata.annotations, key);

    if (!value || str_eq(value, "false") || c->kind == CONTAINER_EPHEMERAL)
        return 0;
    if (!str_eq(value, "true") && (duration_parse(value, &ns) < 0 || ns < NS_PER_S))
        return err_set(err, -EINVAL,
                       "annotation %s: expected \"true\", \"false\" or a duration of at least 1s, got \"%.64s\"", key,
                       value);
    if (max_ms == 0)
        return err_set(err, -EPERM, "annotation %s: the node's setting maxStartupCPUBoost is 0", key);
    return ns / NS_PER_MS < max_ms ? ns / NS_PER_MS : max_ms;
}

/* The record's start time is preferred, because a change of the wall clock does not affect it. rec may be NULL. */
static int64_t boost_deadline_ns(const struct rt_container *run, const struct container_record *rec,
                                 int64_t duration_ms, const struct now *now)
{
    const int64_t since_ns = run->started_wall_ns ? run->started_wall_ns : run->created_wall_ns;

    if (rec && rec->live.started.wall_ns == since_ns)
        return rec->live.started.boot_ns + duration_ms * NS_PER_MS;
    if (since_ns > now->wall_ns + NS_PER_S)
        return now->boot_ns; /* The clock has been set back, so the age of the run is unknown. */
    return now->boot_ns - elapsed_ns_between(since_ns, now->wall_ns) + duration_ms * NS_PER_MS;
}

/* Returns whether the run is entitled to its boost. If its boost has to end, that becomes the step. */
static bool boost_check_run(const struct boost_input *in, const struct rt_container *run, struct boost_step *step)
{
    const struct container_record *rec = pod_record_container(in->record, run->name);
    struct container_ref ref;

    if (run->state != RT_CONTAINER_CREATED && run->state != RT_CONTAINER_RUNNING)
        return false;
    if (run->resources.cpu_quota_us > 0)
        return false; /* Its limit applies already. */
    if (!containers_find(in->pod, run->name, &ref))
        return false;
    const struct compute limit = container_compute(in->pod, &ref, in->facts);
    const int64_t duration_ms = boost_duration_ms(in->pod, &ref, in->max_ms, NULL);
    const int64_t deadline_ns = boost_deadline_ns(run, rec, duration_ms, &in->now);
    const char *cause = NULL;

    if (limit.cpu_quota_us < 0)
        return false;
    if (duration_ms <= 0)
        cause = "the pod or the node no longer enables it";
    else if (rec && str_eq(rec->current->id, run->id) && container_is_ready(&ref, rec))
        cause = "the container is ready";
    else if (deadline_ns <= in->now.boot_ns)
        cause = "the time limit was reached";

    if (cause && run->state == RT_CONTAINER_RUNNING) {
        step->to = (struct rt_resources){ .cpu_quota_us = limit.cpu_quota_us, .cpu_period_us = limit.cpu_period_us };
        step->run = run;
        step->cause = cause;
        return false;
    }
    /* A run whose start is overdue is polled, because no pass follows its start until its postStart hook has ended. */
    const int64_t wake_ns = cause ? in->now.boot_ns + NS_PER_S : deadline_ns;

    if (!step->wake_boot_ns || wake_ns < step->wake_boot_ns)
        step->wake_boot_ns = wake_ns;
    return !cause;
}

struct boost_step boost_next_step(const struct boost_input *in)
{
    const struct compute limit = pod_compute(in->pod, in->facts);
    struct boost_step step = { .run = NULL };
    bool is_boosted = false;

    for (size_t i = 0; i < in->runs_len; i++) {
        if (boost_check_run(in, in->runs[i], &step))
            is_boosted = true;
        if (step.run)
            return step;
    }
    if (limit.cpu_quota_us < 0)
        return step;
    /* A change from one quota to another is left to the resize. */
    if (is_boosted && in->pod_quota_us >= 0)
        step.to = (struct rt_resources){ .cpu_quota_us = -1, .cpu_period_us = limit.cpu_period_us };
    if (!is_boosted && in->pod_quota_us <= 0)
        step.to = (struct rt_resources){ .cpu_quota_us = limit.cpu_quota_us, .cpu_period_us = limit.cpu_period_us };
    return step;
}
