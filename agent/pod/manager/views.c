/* SPDX-License-Identifier: Apache-2.0 */
/* views.c - read-only views of pods, for the rest of the agent. */
#include <stdio.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/status.h"
#include "manager.h"
#include "worker/observe.h"
#include "worker/paths.h"
#include "worker/sleep.h"

static struct pod_view view_of(const struct pod_worker *w)
{
    struct k8s_object *object = w->desired ? w->desired : w->object;
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);
    const bool is_evicted = w->record->stop == STOP_EVICTED &&
                            str_eq(w->record->verdict_reason, reason_name(REASON_EVICTED));
    /* The phase changes with the status, and none is computed before the API server has listed the pod. */
    const bool has_ended = is_evicted || phase_is_terminal(w->record->phase);
    const bool is_inherited = !w->admission.arrival_boot_ns && !w->admission.is_preempted;
    return (struct pod_view){
        .uid = w->record->uid,
        .namespace_ = w->record->namespace_,
        .name = w->record->name,
        .object = object,
        .allocated = worker_pod(w),
        .quarantined = pods_quarantined_pod(w->pods, w->record->uid),
        .pod = K8S_OBJECT_AS(object, k8s_pod),
        .status = w->status.is_final ? &worker_pod(w)->status : w->status.latest.status,
        .waits_for = w->waits_for,
        .sleep = worker_sleep_view(w),
        .has_volumes = w->record->live.volumes_ready || w->has_containers,
        .is_evicted = is_evicted,
        .is_abandoned = worker_is_abandoned(w),
        .is_cleaned = has_ended && !sandbox && !w->has_containers && !w->record->may_have_volumes,
        .is_remnant = !w->pods->shutdown.has_begun &&
                      pod_record_is_remnant(w->record, is_inherited || w->shutdown_is_cancelled),
        .sandbox_id = sandbox && sandbox->state == RT_SANDBOX_READY ? sandbox->id : NULL,
    };
}

size_t pods_len(const struct pods *p)
{
    return map_len(&p->workers);
}

bool pods_describe_start(const struct pods *p, const char *uid, struct buf *out)
{
    const struct pod_worker *w = worker_get(p, uid);
    const struct now now = clock_now();

    if (!w)
        return false;
    pod_timeline_describe(&w->timeline, worker_pod(w), &now, out);
    return true;
}

struct pods_starts pods_starts(const struct pods *p)
{
    return p->starts;
}

bool pods_next(const struct pods *p, size_t *i, struct pod_view *ret)
{
    const struct pod_worker *w = worker_next(p, i);
    if (w)
        *ret = view_of(w);
    return w;
}

bool pods_next_active(const struct pods *p, size_t *i, struct pod_view *ret)
{
    const struct pod_worker *w = worker_next_active(p, i);
    if (w)
        *ret = view_of(w);
    return w;
}

bool pods_find_uid(const struct pods *p, const char *uid, struct pod_view *ret)
{
    struct pod_worker *w = worker_get(p, uid);
    if (w)
        *ret = view_of(w);
    return w;
}

bool pods_find(const struct pods *p, const char *namespace_, const char *name, struct pod_view *ret)
{
    const struct pod_worker *w = worker_get_by_name(p, namespace_, name);
    if (w)
        *ret = view_of(w);
    return w;
}

/* While a container waits for its restart, its newest run is also the previous one. */
static bool is_shown_as_last_state(const struct pod_worker *w, const struct container_record *rec)
{
    const struct k8s_container_status *s = pod_status_container(w->status.latest.status, rec->name);

    return rec->current->state == RT_CONTAINER_EXITED && s && s->state.waiting &&
           s->restart_count == (int64_t)rec->current->attempt;
}

bool pods_log(const struct pods *p, const char *namespace_, const char *name, const char *container, uint32_t back,
              struct pod_log *ret)
{
    const struct pod_worker *w = worker_get_by_name(p, namespace_, name);
    const struct container_record *rec = w ? pod_record_container(w->record, container) : NULL;
    if (!rec)
        return false;
    bool has_not_started = rec->current->state == RT_CONTAINER_NONE || rec->current->state == RT_CONTAINER_CREATED;
    const bool is_previous = has_not_started || (back && !is_shown_as_last_state(w, rec));
    const struct rt_container *run = is_previous ? rec->previous : rec->current;
    const uint32_t older = back > 1 ? back - 1 : 0;
    if (run->state == RT_CONTAINER_NONE || run->attempt < older)
        return false;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    (void)snprintf(ret->path, sizeof(ret->path), "%s/%s/%u.log", path_of_log_directory(w, arena), container,
                   run->attempt - older);
    (void)snprintf(ret->container_id, sizeof(ret->container_id), "%s", older ? "" : str_or(run->id, ""));
    ret->running = run->state == RT_CONTAINER_RUNNING;
    return true;
}

const char *pods_running_container(const struct pods *p, const char *namespace_, const char *name,
                                   const char *container)
{
    const struct pod_worker *w = worker_get_by_name(p, namespace_, name);
    const struct container_record *rec = w ? pod_record_container(w->record, container) : NULL;
    /* The record shows a container as running only after its postStart hook. */
    const struct rt_container *run = rec && rec->current->id ? worker_find_container(w, rec->current->id) : NULL;
    return run && run->state == RT_CONTAINER_RUNNING ? rec->current->id : NULL;
}
