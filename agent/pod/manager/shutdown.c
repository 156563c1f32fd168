/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shutdown.c - terminates the pods before the machine shuts down, in groups by priority, the least important first.
 *
 * The next group begins when the time of the previous one is over, or when its pods have ended, their statuses have
 * been sent and their volumes are unmounted: a pod of the next group may serve these volumes. A pod that uses all of
 * its grace period is killed only at the end, so a short wait for its status follows the last group. A status
 * that the API server has denied is not waited for, because the node is probably being removed.
 */
#include "base/clock.h"
#include "worker/worker.h"

enum { SHUTDOWN_POLL_MS = 100, LAST_STATUS_MS = 5000 };

static size_t group_of(const struct pods *p, const struct k8s_pod *pod)
{
    size_t at = 0;
    for (size_t i = 1; i < p->shutdown.groups_len; i++)
        if (pod->spec.priority.value >= p->shutdown.groups[i].priority)
            at = i;
    return at;
}

/* The final wait covers all pods. */
static bool is_in_current_group(const struct pod_worker *w)
{
    const struct pods *p = w->pods;

    if (!w->object || w->is_forgotten || w->record->verdict != VERDICT_ADMITTED)
        return false;
    return p->shutdown.group == p->shutdown.groups_len || group_of(p, worker_pod(w)) == p->shutdown.group;
}

static bool group_has_ended(const struct pods *p)
{
    const struct pod_worker *w;
    for (size_t i = 0; (w = worker_next_active(p, &i));) {
        const struct pod_record *r = w->record;

        if (!is_in_current_group(w))
            continue;
        if (!phase_is_terminal(r->phase) || r->may_have_volumes)
            return false;
        if (!r->live.status_delivered && !w->status_is_denied)
            return false;
    }
    return true;
}

static void terminate_group(struct pods *p)
{
    const struct reason_info *terminated = reason_info(REASON_TERMINATED);
    const int64_t grace_ms = p->shutdown.groups[p->shutdown.group].grace_ms;
    const struct pod_worker *w;
    p->shutdown.deadline_boot_ms = clock_boot_ms() + grace_ms;
    for (size_t i = 0; (w = worker_next_active(p, &i));) {
        if (!is_in_current_group(w) || phase_is_terminal(w->record->phase))
            continue;
        int64_t own_ms = spec_grace_ms(worker_pod(w));
        (void)pods_evict(p, w->record->uid, terminated->reason, terminated->format, NULL,
                         own_ms < grace_ms ? own_ms : grace_ms);
    }
}

static void shutdown_on_timer(struct loop_timer *t)
{
    struct pods *p = container_of(t, struct pods, shutdown.poll);
    while (group_has_ended(p) || clock_boot_ms() >= p->shutdown.deadline_boot_ms) {
        if (p->shutdown.group == p->shutdown.groups_len) {
            p->shutdown.done(p->shutdown.user);
            return;
        }
        if (++p->shutdown.group < p->shutdown.groups_len)
            terminate_group(p);
        else
            p->shutdown.deadline_boot_ms = clock_boot_ms() + LAST_STATUS_MS;
    }
    loop_timer_start(t, SHUTDOWN_POLL_MS);
}

void pods_shut_down(struct pods *p, const struct pods_shutdown_group *groups, size_t len, void (*done)(void *user),
                    void *user)
{
    p->shutdown.has_begun = true;
    p->shutdown.groups = groups;
    p->shutdown.groups_len = len;
    p->shutdown.done = done;
    p->shutdown.user = user;
    loop_timer_init(&p->shutdown.poll, p->providers->loop, "shutdown", shutdown_on_timer);
    terminate_group(p);
    loop_timer_start(&p->shutdown.poll, SHUTDOWN_POLL_MS);
}
