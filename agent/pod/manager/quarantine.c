/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine.c - keeps a pod that has crashed the agent or blocked its loop away from the rest of the agent.
 *
 * The pod's object stays here, so its worker looks like an orphan, and no other code reads the spec. The worker has no
 * passes until the pod is deleted. This file reports the status, and deletes the object once the worker has gone.
 */
#include "decide/quarantine.h"

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "decide/update.h"
#include "manager.h"
#include "pod/recover.h"

enum { QUARANTINE_STEP_MS = 1000 };

struct quarantined_pod {
    struct pods *pods;
    struct k8s_object *object; /* as its source has it */
    struct arena *arena;       /* of the status */
    struct k8s_pod shown;      /* the object with the status of the quarantine */
    enum pod_reason cause;
    struct loop_timer step;
    bool is_removed; /* from its source */
    bool has_stopped;
    bool status_is_due;
    bool deletion_is_sent; /* A finalizer may keep the object. */
    struct {
        struct k8s_object *object; /* NULL if none is in flight */
        struct arena *arena;
    } request;
};

static struct crash_counts count_crashes(const struct pods *p, const char *uid)
{
    return crash_log_count(&p->settings->crashes, subject_of(uid));
}

enum quarantine pods_quarantine_level(const struct pods *p, const char *uid)
{
    return quarantine_of(count_crashes(p, uid));
}

const struct k8s_pod *pods_quarantined_pod(const struct pods *p, const char *uid)
{
    const struct quarantined_pod *q = map_get(&p->quarantined, uid);

    return q && !q->is_removed ? &q->shown : NULL;
}

bool worker_is_quarantined(const struct pod_worker *w)
{
    const enum quarantine level = pods_quarantine_level(w->pods, w->record->uid);

    if (level != QUARANTINE_UNTIL_DELETION)
        return level == QUARANTINE_PERMANENT;
    return !w->is_removed && (!w->pods->sources_ready || pods_quarantined_pod(w->pods, w->record->uid));
}

bool worker_is_abandoned(const struct pod_worker *w)
{
    struct rt_containers *containers = w->pods->providers->runtime->containers;

    if (!w->is_removed || !worker_is_quarantined(w))
        return false;
    const struct rt_container_list list = containers->ops->list(containers, w->record->uid);

    for (size_t i = 0; i < list.len; i++)
        if (list.items[i]->state == RT_CONTAINER_RUNNING)
            return false;
    return true;
}

/* ---- The status and the deletion ---- */

static void quarantine_update_status(struct quarantined_pod *q)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(q->object, k8s_pod);
    const struct now now = clock_now();

    arena_unref(q->arena);
    q->arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    const struct k8s_pod_status *status = quarantine_status(pod, q->cause, q->has_stopped, &now, q->arena);

    q->shown = *pod;
    if (status)
        q->shown.status = *status;
    q->status_is_due = true;
}

static void quarantine_end_request(struct quarantined_pod *q)
{
    k8s_object_unref(TAKE_PTR(q->request.object));
    arena_unref(TAKE_PTR(q->request.arena));
}

static void quarantine_free(struct quarantined_pod *q)
{
    (void)map_remove(&q->pods->quarantined, q->shown.metadata.uid);
    loop_timer_stop(&q->step);
    quarantine_end_request(q);
    k8s_object_unref(q->object);
    arena_unref(q->arena);
    free(q);
}

static void quarantine_on_response(void *user, const struct err *err)
{
    struct quarantined_pod *q = user;

    quarantine_end_request(q);
    if (err) {
        q->status_is_due = true;
        q->deletion_is_sent = false;
    }
    if (!q->pods->is_stopped)
        loop_timer_start(&q->step, QUARANTINE_STEP_MS);
}

static void quarantine_on_step(struct loop_timer *t)
{
    struct quarantined_pod *q = container_of(t, struct quarantined_pod, step);
    struct pod_cluster *cluster = pods_cluster_of(q->pods, &q->shown);
    const struct pod_worker *w = worker_get(q->pods, q->shown.metadata.uid);
    const bool is_deleted = q->shown.metadata.deletion_timestamp.has;

    if (q->request.object || q->pods->is_stopped)
        return;
    if (q->is_removed) {
        quarantine_free(q);
        return;
    }
    const bool containers_have_stopped = !w || worker_is_abandoned(w);
    if (is_deleted && !q->has_stopped && containers_have_stopped) {
        q->has_stopped = true;
        quarantine_update_status(q);
    }
    if (!q->status_is_due && (!q->has_stopped || q->deletion_is_sent)) {
        if (is_deleted && !q->has_stopped)
            loop_timer_start(t, QUARANTINE_STEP_MS);
        return;
    }
    q->request.object = k8s_object_ref(q->object);
    q->request.arena = arena_ref(q->arena);
    if (q->status_is_due) {
        q->status_is_due = false;
        cluster->ops->status(cluster, q->object, NULL, arena_copy(q->arena, &q->shown.status, sizeof(q->shown.status)),
                             quarantine_on_response, q);
    } else {
        q->deletion_is_sent = true;
        cluster->ops->remove(cluster, q->object, quarantine_on_response, q);
    }
}

/* ---- Changes from the sources ---- */

static struct quarantined_pod *quarantine_new(struct pods *p, const struct k8s_pod *pod)
{
    const enum pod_reason cause = quarantine_cause(count_crashes(p, pod->metadata.uid));
    const struct reason_info *text = reason_info(cause);
    struct quarantined_pod *q = NEW(struct quarantined_pod);

    q->pods = p;
    q->cause = cause;
    loop_timer_init(&q->step, p->providers->loop, "quarantined pod", quarantine_on_step);
    (void)map_put(&p->quarantined, pod->metadata.uid, q);
    pods_adopt(p, pod->metadata.uid, pod->metadata.namespace, pod->metadata.name);
    log_error("pod", "quarantined", "pod=%s/%s reason=" LOG_Q, pod->metadata.namespace, pod->metadata.name,
              LOG_QUOTE(text->format));
    p->providers->cluster->ops->refused(p->providers->cluster, pod, text->reason, text->format);
    return q;
}

void pods_quarantine_set(struct pods *p, struct k8s_object *object)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(object, k8s_pod);
    struct quarantined_pod *q = map_get(&p->quarantined, pod->metadata.uid);

    if (!q)
        q = quarantine_new(p, pod);
    k8s_object_unref(TAKE(q->object, k8s_object_ref(object)));
    q->is_removed = false;
    quarantine_update_status(q);
    if (!loop_timer_running(&q->step))
        loop_timer_start(&q->step, 0);
    struct pod_worker *w = worker_get(p, pod->metadata.uid);

    if (w)
        w->orphan_grace_ms = (struct opt_i64){ .has = true, .value = deletion_grace_ms(pod) };
    if (pod->metadata.deletion_timestamp.has)
        worker_remove_source(w);
    pods_notify_change(p, pod->metadata.uid);
}

void pods_quarantine_remove(struct pods *p, const char *uid)
{
    struct quarantined_pod *q = map_get(&p->quarantined, uid);

    if (!q)
        return;
    pods_notify_change(p, uid);
    q->is_removed = true;
    loop_timer_start(&q->step, 0);
}

void pods_quarantine_stop(struct pods *p)
{
    struct quarantined_pod *q;

    map_each(q, &p->quarantined)
        loop_timer_stop(&q->step);
}

void pods_quarantine_done(struct pods *p)
{
    struct quarantined_pod *q;

    map_each(q, &p->quarantined)
        quarantine_free(q);
    map_done(&p->quarantined);
}
