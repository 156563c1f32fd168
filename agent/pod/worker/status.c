/* SPDX-License-Identifier: Apache-2.0 */
/* status.c - computes a pod's status, and sends it when decide/status_sync.h says so. */
#include "decide/status.h"

#include <errno.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/update.h"
#include "worker/events.h"
#include "worker/report.h"
#include "worker/task.h"

enum { VERIFICATION_MS = 5000 }; /* the time in which the object should show an accepted status */

static const struct metric_bound start_bounds[] = {
    LE(0.5),  LE(1),
    LE(2),    LE(3),
    LE(4),    LE(5),
    LE(6),    LE(8),
    LE(10),   LE(20),
    LE(30),   LE(45),
    LE(60),   LE(120),
    LE(180),  LE(240),
    LE(300),  LE(360),
    LE(480),  LE(600),
    LE(900),  LE(1200),
    LE(1800), LE(2700),
    LE(3600), { .text = NULL },
};
struct metric pods_start_seconds = METRIC_HISTOGRAM("", start_bounds),
              pods_work_seconds = METRIC_HISTOGRAM("operation_type", metric_seconds);

/* ---- Computing ---- */

/* A final status is neither computed nor stored a second time. */
static bool object_has_final_status(struct pod_worker *w, const struct pod_observed *observed)
{
    const bool was_delivered = w->record->live.status_delivered;

    if (!status_sync_check_final(&w->status, worker_pod(w), w->record, observed))
        return false;
    loop_timer_stop(&w->status_verification);
    /* The deletion of the object waits for the status, and this pass has already made its plan. */
    if (!was_delivered && worker_pod(w)->metadata.deletion_timestamp.has)
        worker_dirty(w);
    return true;
}

static void on_phase_changed(struct pod_worker *w, enum pod_phase before, const struct now *now)
{
    const struct pod_record *r = w->record;
    const int64_t arrival_ns = w->admission.arrival_boot_ns;

    /* A pod that initializes again becomes Running a second time. */
    const bool is_first_start = r->phase == PHASE_RUNNING && !w->has_been_running;

    if (r->phase == PHASE_RUNNING)
        w->has_been_running = true;
    if (is_first_start && phase_from_name(worker_pod(w)->status.phase) != PHASE_RUNNING && arrival_ns) {
        const double seconds = (double)(now->boot_ns - arrival_ns) / NS_PER_S;

        metric_observe(&pods_start_seconds, seconds, "");
        metric_observe(&pods_work_seconds, seconds, "create");
    }
    if (phase_is_terminal(before) || !phase_is_terminal(r->phase))
        return;
    pods_wake_waiting(w->pods);
    if (str_eq(r->reason, reason_name(REASON_SANDBOX_LOST)))
        worker_event(w, REASON_SANDBOX_LOST, NULL);
}

/* Until its source has listed the pod, a stored object may be older than the status that was already reported. */
bool worker_status_compute(struct pod_worker *w, const struct pod_observed *observed, const struct now *now)
{
    const struct pod_policy *policy = &w->pods->settings->policy;
    const struct k8s_pod *pod = worker_pod(w);
    const enum pod_phase before = w->record->phase;

    if (!pod || !w->in_source || w->record->verdict == VERDICT_NONE || !observed->listed)
        return false;
    if (pod_status_stands_until(pod, w->record, policy, now) > now->boot_ns)
        return false;
    if (object_has_final_status(w, observed))
        return false;
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    const struct k8s_pod_status *status = pod_status(pod, w->record, observed, policy, now, arena);
    const int r = status ? status_sync_set(&w->status, w->record, status, now, arena) : -E2BIG;

    if (r < 0)
        log_error("pod", "status is too large", "pod=%s/%s", w->record->namespace_, w->record->name);
    if (r <= 0)
        return false;
    record_status(w->record, status);
    if (w->record->phase != before)
        on_phase_changed(w, before, now);
    return true;
}

/* ---- Sending ---- */

struct status_request {
    struct pod_task task;
    struct arena *arena; /* of the patch */
};

static void status_request_release(struct pod_task *task)
{
    arena_unref(container_of(task, struct status_request, task)->arena);
}

/* A static pod's object never shows a status: only its mirror pod does. */
static bool needs_verification(struct pod_worker *w)
{
    struct pod_cluster *cluster = w->pods->providers->cluster;

    return status_sync_is_unverified(&w->status) && worker_cluster(w) == cluster && cluster->ops->status;
}

static void on_status_response(void *user, const struct err *err)
{
    struct status_request *request = user;
    struct pod_worker *w = request->task.worker;

    if (w) {
        const struct now now = clock_now();

        /* The server closes the connection after a 401, so later requests may fail with other errors. */
        if (!err)
            w->status_is_denied = false;
        else if (err->code == -EACCES || err->code == -EPERM)
            w->status_is_denied = true;
        if (!status_sync_end(&w->status, worker_pod(w), w->record, err ? err->code : 0, &w->pods->settings->policy,
                             &now))
            log_warn("pod", "cannot report the pod status, retrying", "pod=%s/%s error=" LOG_Q, w->record->namespace_,
                     w->record->name, LOG_QUOTE(err ? err->msg : ""));
        if (!err && needs_verification(w))
            loop_timer_start(&w->status_verification, VERIFICATION_MS);
        worker_dirty(w);
    }
    pod_task_free(&request->task);
}

/* Returns false if no request is needed. */
static bool start_status_request(struct pod_worker *w, struct pod_cluster *cluster, const struct now *now)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    struct status_patch patch;

    if (!status_sync_begin(&w->status, worker_pod(w), now, arena, &patch))
        return false;
    struct status_request *request = pod_task_new(w, sizeof(*request), status_request_release);

    request->arena = TAKE_PTR(arena);
    cluster->ops->status(cluster, request->task.object, patch.before, patch.after, on_status_response, request);
    return true;
}

void worker_status_send(struct pod_worker *w, const struct now *now)
{
    struct pod_cluster *cluster = worker_cluster(w);
    const struct k8s_pod_status *status = status_sync_next(&w->status, worker_pod(w), w->record, now);

    if (!status || (cluster->ops->status && start_status_request(w, cluster, now)))
        return;
    if (!cluster->ops->status && cluster->ops->news)
        cluster->ops->news(cluster, worker_pod(w), status);
    status_sync_accept(&w->status, worker_pod(w), w->record);
    worker_dirty(w);
}

/* ---- Verification ---- */

void worker_status_observe(struct pod_worker *w)
{
    if (status_sync_observe(&w->status, worker_pod(w), w->record))
        loop_timer_stop(&w->status_verification);
    else if (needs_verification(w) && !loop_timer_running(&w->status_verification))
        loop_timer_start(&w->status_verification, VERIFICATION_MS);
}

static void on_verification_due(struct loop_timer *t)
{
    struct pod_worker *w = container_of(t, struct pod_worker, status_verification);

    if (status_sync_verify(&w->status, worker_pod(w), w->record))
        worker_dirty(w);
}

void worker_status_init(struct pod_worker *w)
{
    loop_timer_init(&w->status_verification, w->pods->providers->loop, "pod status", on_verification_due);
}

void worker_status_done(struct pod_worker *w)
{
    loop_timer_stop(&w->status_verification);
    status_sync_done(&w->status);
}
