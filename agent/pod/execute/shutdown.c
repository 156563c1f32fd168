/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shutdown.c - the machine goes down: pods end in groups, the least important first. Each group has its time; the next
 * begins as soon as all of one have ended, their volumes are unmounted (whoever serves these may be of the next) and
 * the cluster knows. A pod that needs all of its time is killed only then, so a short wait for its status follows.
 */
#include "base/clock.h"
#include "worker.h"

enum { SHUTDOWN_POLL_MS = 100, LAST_STATUS_MS = 5000 };

static size_t group_of(const struct pods *p, const struct k8s_pod *pod)
{
    size_t at = 0;
    for (size_t i = 1; i < p->shutdown.groups_len; i++)
        if (pod->spec.priority.value >= p->shutdown.groups[i].priority)
            at = i;
    return at;
}

/* After the last group it is the turn of all pods. */
static bool is_its_turn(const struct pod_worker *w)
{
    const struct pods *p = w->all;
    return w->object && !w->forgotten && w->record->verdict == VERDICT_ADMITTED &&
           (p->shutdown.group == p->shutdown.groups_len || group_of(p, worker_pod(w)) == p->shutdown.group);
}

static bool group_is_over(const struct pods *p)
{
    const struct pod_worker *w;
    for (size_t i = 0; (w = worker_next_active(p, &i));) {
        const struct pod_record *r = w->record;
        if (is_its_turn(w) && !(phase_is_terminal(r->phase) && r->live.status_delivered && !r->volumes_made))
            return false;
    }
    return true;
}

static void group_end(struct pods *p)
{
    const struct word_text *why = word_text(WORD_TERMINATED);
    const int64_t grace_ms = p->shutdown.groups[p->shutdown.group].grace_ms;
    const struct pod_worker *w;
    p->shutdown.until_boot_ms = clock_boot_ms() + grace_ms;
    for (size_t i = 0; (w = worker_next_active(p, &i));) {
        if (!is_its_turn(w) || phase_is_terminal(w->record->phase))
            continue;
        int64_t own_ms = spec_grace_ms(worker_pod(w));
        (void)pods_evict(p, w->record->uid, why->reason, why->format, NULL, own_ms < grace_ms ? own_ms : grace_ms);
    }
}

static void shutdown_on_timer(struct loop_timer *t)
{
    struct pods *p = container_of(t, struct pods, shutdown.timer);
    while (group_is_over(p) || clock_boot_ms() >= p->shutdown.until_boot_ms) {
        if (p->shutdown.group == p->shutdown.groups_len) {
            p->shutdown.done(p->shutdown.user);
            return;
        }
        if (++p->shutdown.group < p->shutdown.groups_len)
            group_end(p);
        else
            p->shutdown.until_boot_ms = clock_boot_ms() + LAST_STATUS_MS;
    }
    loop_timer_start(t, SHUTDOWN_POLL_MS);
}

void pods_shut_down(struct pods *p, const struct pods_group *groups, size_t len, void (*done)(void *user), void *user)
{
    p->shutdown.begun = true;
    p->shutdown.groups = groups;
    p->shutdown.groups_len = len;
    p->shutdown.done = done;
    p->shutdown.user = user;
    loop_timer_init(&p->shutdown.timer, p->ports->loop, "shutdown", shutdown_on_timer);
    group_end(p);
    loop_timer_start(&p->shutdown.timer, SHUTDOWN_POLL_MS);
}
