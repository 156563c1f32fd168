/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shutdown.c - terminates the pods before the machine shuts down, in groups by priority, the least important first.
 *
 * A pod of the next group may be a storage server or the API server. That group therefore begins when the pods of the
 * previous one have stopped, their volumes are unstaged and their statuses have been sent, or else when the previous
 * one's time is over. CSI and DRA drivers outlive their own group for as long as other pods need a driver.
 *
 * A pod that uses all of its grace period is killed only at the end of that time. So the release of volumes and devices
 * gets some overtime, and a short wait for the statuses follows the last group. A status that the API server has denied
 * is not waited for, because the node is probably being removed.
 */
#include "base/clock.h"
#include "base/str.h"
#include "decide/storage.h"
#include "decide/update.h"
#include "worker/worker.h"

enum {
    SHUTDOWN_POLL_MS = 100,
    GROUP_STATUS_MS = 10000, /* how long a group that has stopped waits for an unreachable API server */
    LAST_STATUS_MS = 5000,
    OVERTIME_MS = 10000,         /* for all groups together */
    LATE_DRIVER_GRACE_MS = 2000, /* for a driver that was needed until the end of a group's time */
};

struct group_progress {
    bool has_stopped; /* No pod has containers, volumes or devices any more. */
    bool needs_drivers;
    bool is_reported;
    bool awaits_collector; /* A pod still serves, and its grace period has not begun; see stop_hold.h. */
};

static size_t group_of(const struct pods *p, const struct k8s_pod *pod)
{
    size_t at = 0;
    for (size_t i = 1; i < p->shutdown.groups_len; i++)
        if (pod->spec.priority.value >= p->shutdown.groups[i].priority)
            at = i;
    return at;
}

static bool worker_is_admitted(const struct pod_worker *w)
{
    return w->object && !w->is_forgotten && w->record->verdict == VERDICT_ADMITTED;
}

static bool worker_may_be_driver(const struct pod_worker *w)
{
    return w->object && pod_may_be_driver(worker_pod(w), w->pods->settings->root_dir);
}

static bool worker_needs_drivers(const struct pod_worker *w)
{
    const struct pod_providers *providers = w->pods->providers;
    const char *error = NULL;

    if (pod_volumes_need_drivers(providers->volumes, w->record->uid))
        return true;
    return pod_devices_has_claims(providers->devices, w->record->uid, &error);
}

/* The final wait covers all pods. A driver that is still needed holds up no group. */
static bool is_in_current_group(const struct pod_worker *w)
{
    const struct pods *p = w->pods;

    if (!worker_is_admitted(w))
        return false;
    if (p->shutdown.group == p->shutdown.groups_len)
        return true;
    if (worker_may_be_driver(w))
        return w->record->stop != STOP_NONE && group_of(p, worker_pod(w)) <= p->shutdown.group;
    return group_of(p, worker_pod(w)) == p->shutdown.group;
}

/* The phase does not show this for a pod that has run without the API server. */
static bool worker_has_stopped(const struct pod_worker *w)
{
    const char *error = NULL;

    if (!w->has_ended || w->record->may_have_volumes)
        return false;
    return !pod_devices_has_claims(w->pods->providers->devices, w->record->uid, &error);
}

/* The record must say that the API server has the status, or else the pod would return after the boot. */
static bool end_is_reported(const struct pod_worker *w)
{
    const struct pod_record *r = w->record;

    if (!r->live.saved && !r->live.save_failures)
        return false;
    if (w->status_is_denied)
        return true;
    return phase_is_terminal(r->phase) && r->live.status_delivered && !r->end_is_tentative;
}

static struct group_progress group_progress_of(const struct pods *p)
{
    const bool is_unstaging = pod_volumes_are_unstaging(p->providers->volumes);
    struct group_progress progress = { .has_stopped = !is_unstaging,
                                       .needs_drivers = is_unstaging,
                                       .is_reported = true };
    const struct pod_worker *w;

    for (size_t i = 0; (w = worker_next(p, &i));) {
        if (!is_in_current_group(w))
            continue;
        if (!worker_has_stopped(w))
            progress.has_stopped = false;
        if (worker_needs_drivers(w))
            progress.needs_drivers = true;
        if (!end_is_reported(w))
            progress.is_reported = false;
        if (w->traffic.is_holding && w->record->live.awaits_collector)
            progress.awaits_collector = true;
    }
    return progress;
}

/* This also moves the group's deadline, and spends the overtime. */
static bool poll_group(struct pods *p)
{
    struct pods_shutdown *s = &p->shutdown;
    const struct group_progress progress = group_progress_of(p);
    const int64_t now_ms = clock_boot_ms();
    const bool is_final_wait = s->group == s->groups_len;

    if (progress.has_stopped && progress.is_reported)
        return true;
    if (progress.awaits_collector && !is_final_wait)
        s->deadline_boot_ms = now_ms + s->groups[s->group].grace_ms;
    if (progress.has_stopped && s->deadline_boot_ms > now_ms + GROUP_STATUS_MS)
        s->deadline_boot_ms = now_ms + GROUP_STATUS_MS;
    if (now_ms < s->deadline_boot_ms)
        return false;
    if (!progress.needs_drivers || is_final_wait || s->overtime_ms >= OVERTIME_MS)
        return true;
    s->overtime_ms += SHUTDOWN_POLL_MS;
    return false;
}

static void terminate_for_shutdown(const struct pod_worker *w, int64_t max_grace_ms)
{
    const struct reason_info *terminated = reason_info(REASON_TERMINATED);
    const int64_t own_ms = spec_grace_ms(worker_pod(w));
    const struct now now = clock_now();

    if (phase_is_terminal(w->record->phase))
        return;
    record_stop_deadline(w->record, max_grace_ms, &now);
    (void)pods_evict(w->pods, w->record->uid, terminated->reason, terminated->format, NULL,
                     own_ms < max_grace_ms ? own_ms : max_grace_ms);
}

static bool drivers_are_needed(const struct pods *p)
{
    const struct pod_worker *w;

    if (p->shutdown.group == p->shutdown.groups_len)
        return false; /* The time is over. */
    for (size_t i = 0; (w = worker_next(p, &i));)
        if (worker_needs_drivers(w) && !worker_may_be_driver(w))
            return true;
    return pod_volumes_are_unstaging(p->providers->volumes);
}

/* Terminates the drivers of this and of earlier groups, once no other pod needs one. */
static void terminate_drivers(struct pods *p)
{
    const struct pods_shutdown *s = &p->shutdown;
    int64_t grace_ms = s->group < s->groups_len ? s->deadline_boot_ms - clock_boot_ms() : 0;
    const struct pod_worker *w;

    if (drivers_are_needed(p))
        return;
    if (grace_ms < LATE_DRIVER_GRACE_MS)
        grace_ms = LATE_DRIVER_GRACE_MS;
    for (size_t i = 0; (w = worker_next_active(p, &i));) {
        if (!worker_is_admitted(w) || w->record->stop != STOP_NONE || !worker_may_be_driver(w))
            continue;
        if (group_of(p, worker_pod(w)) <= s->group)
            terminate_for_shutdown(w, grace_ms);
    }
}

static void terminate_group(struct pods *p)
{
    const int64_t grace_ms = p->shutdown.groups[p->shutdown.group].grace_ms;
    const struct pod_worker *w;

    p->shutdown.deadline_boot_ms = clock_boot_ms() + grace_ms;
    for (size_t i = 0; (w = worker_next_active(p, &i));)
        if (is_in_current_group(w))
            terminate_for_shutdown(w, grace_ms);
}

static void shutdown_on_timer(struct loop_timer *t)
{
    struct pods *p = container_of(t, struct pods, shutdown.poll);

    for (;;) {
        terminate_drivers(p);
        if (!poll_group(p))
            break;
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
    p->shutdown.group = 0;
    p->shutdown.overtime_ms = 0;
    p->shutdown.groups = groups;
    p->shutdown.groups_len = len;
    p->shutdown.done = done;
    p->shutdown.user = user;
    loop_timer_init(&p->shutdown.poll, p->providers->loop, "shutdown", shutdown_on_timer);
    terminate_group(p);
    loop_timer_start(&p->shutdown.poll, SHUTDOWN_POLL_MS);
}

void pods_cancel_shutdown(struct pods *p)
{
    struct pod_worker *w;

    p->shutdown.has_begun = false;
    loop_timer_stop(&p->shutdown.poll);
    for (size_t i = 0; (w = worker_next(p, &i));) {
        const char *reason = w->record->verdict_reason;

        if (str_eq(reason, reason_name(REASON_TERMINATED)) || str_eq(reason, reason_name(REASON_NODE_SHUTDOWN)))
            w->shutdown_is_cancelled = true;
    }
}
