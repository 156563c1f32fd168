/* SPDX-License-Identifier: Apache-2.0 */
/* cleanup.c - the last three actions of a pod, which remove its directory, its API object, and its logs and record. */
#include "action.h"
#include "action/run.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "worker/paths.h"

enum { FORGET_RETRY_MAX_MS = 60000 };

int action_remove_directory(struct action *a, struct err *err)
{
    const struct pod_providers *providers = action_providers(a);
    const struct pod_worker *w = a->task.worker;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);

    providers->refs->ops->release(providers->refs, w->record->uid); /* as in the kubelet's SyncTerminatedPod */
    if (!w->record->end_is_tentative) /* Otherwise the pod may need them after the boot. */
        pod_store_remove_refs(providers->store, w->record->uid);
    effect("pod directory remove");
    return pod_files_remove_tree(providers->files, path_of_pod_directory(w, arena), err);
}

/* Only the watch proves that the object has gone. An API server that has just started may not find it for a moment. */
int action_delete_object(struct action *a, struct err *err)
{
    struct pod_cluster *cluster = worker_cluster(a->task.worker);

    effect("pod delete");
    cluster->ops->remove(cluster, a->task.object, pod_task_on_done, a);
    return pod_task_wait(&a->task, err);
}

/* ---- The logs, the record and the worker ---- */

/* Returns false if the logs get no grace period. Otherwise the task must wait. */
static bool begin_grace_period(struct action *a, const char *log_dir)
{
    const struct pod_worker *w = a->task.worker;
    struct pod_log_grace *grace = w->pods->providers->log_grace;
    AUTO(strv_free) char **links = strv_new();

    if (!grace)
        return false;
    for (size_t i = 0; i < 2 * w->record->containers_len; i++) {
        const struct container_record *c = &w->record->containers[i / 2];
        const char *id = i % 2 ? c->previous->id : c->current->id;
        const char *link = id ? path_of_log_link(w, c->name, id, a->arena) : NULL;

        if (link)
            strv_push(&links, link);
    }
    return grace->begin(grace, log_dir, links, pod_task_on_done, a);
}

static int remove_logs(struct action *a, const char *log_dir, struct err *err)
{
    const struct pod_providers *providers = action_providers(a);
    int r;

    do {
        container_log_unlink_all(a->task.worker, pod_task_on_done, a);
        r = pod_task_wait(&a->task, NULL);
    } while (r < 0 && pod_task_wait_for_retry(&a->task, FORGET_RETRY_MAX_MS));

    r = fiber_check_cancelled(err);
    if (r < 0)
        return r;

    if (providers->log_retention)
        return providers->log_retention->add(providers->log_retention, log_dir, clock_wall_ns(), err);
    return pod_files_remove_tree(providers->files, log_dir, err);
}

static int dispose_of_logs(struct action *a, struct err *err)
{
    const char *log_dir = path_of_log_directory(a->task.worker, a->arena);
    int r;

    if (begin_grace_period(a, log_dir))
        return pod_task_wait(&a->task, err);

    do {
        err_clear(err);
        r = remove_logs(a, log_dir, err);
    } while (errno_is_transient(r) && pod_task_wait_for_retry(&a->task, FORGET_RETRY_MAX_MS));
    return r;
}

/* The record is removed last. As long as it exists, the next agent finds what is left of the pod. */
int action_forget(struct action *a, struct err *err)
{
    struct pod_worker *w = a->task.worker;

    a->arena = arena_new(SIZE_MAX);
    w->is_forgotten = true;

    const int r = dispose_of_logs(a, err);
    if (!a->task.worker)
        return r;
    if (r < 0)
        log_warn("pod", "cannot remove the pod's logs, ignoring", "pod=%s/%s error=" LOG_Q, w->record->namespace_,
                 w->record->name, LOG_QUOTE(err->msg));

    effect("pod forget");
    pod_store_remove(w->pods->providers->store, w->record->uid);
    worker_free(w); /* That detaches the action, so it records no result. */
    return 0;
}
