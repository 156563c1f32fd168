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

/* ---- The directory ---- */

static void directory_remove_start(struct action *a)
{
    const struct pod_providers *providers = action_providers(a);
    const struct pod_worker *w = a->task.worker;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);

    providers->refs->ops->release(providers->refs, w->record->uid); /* as in the kubelet's SyncTerminatedPod */
    if (!w->record->end_is_tentative) /* Otherwise the pod may need them after the boot. */
        pod_store_remove_refs(providers->store, w->record->uid);
    effect("pod directory remove");
    pod_files_remove_tree(providers->files, path_of_pod_directory(w, arena), action_on_result, a);
}

const struct action_kind action_directory_remove = { .size = sizeof(struct action), .start = directory_remove_start };

/* ---- The API object ---- */

/* Only the watch proves that the object has gone. An API server that has just started may not find it for a moment. */
static void api_delete_start(struct action *a)
{
    struct pod_cluster *cluster = worker_cluster(a->task.worker);

    effect("pod delete");
    cluster->ops->remove(cluster, a->task.object, action_on_result, a);
}

const struct action_kind action_api_delete = { .size = sizeof(struct action), .start = api_delete_start };

/* ---- The logs, the record and the worker. No record is left for a result, so the task frees itself. ---- */

struct forget_action {
    struct action base;
    struct loop_timer retry;
};

/* The record is removed last. As long as it exists, the next agent finds what is left of the pod. */
static void forget_on_logs_removed(void *user, const struct err *err)
{
    struct forget_action *f = user;
    struct pod_task *task = &f->base.task;
    struct pod_worker *w = task->worker;

    if (err && errno_is_transient(err->code) && pod_task_retry(task, &f->retry, FORGET_RETRY_MAX_MS))
        return;
    if (w && err)
        log_warn("pod", "cannot remove the pod's logs, ignoring", "pod=%s/%s error=" LOG_Q, w->record->namespace_,
                 w->record->name, LOG_QUOTE(err->msg));
    if (w) {
        effect("pod forget");
        pod_store_remove(w->pods->providers->store, w->record->uid);
        worker_free(w);
    }
    pod_task_free(task);
}

static void forget_on_links_removed(void *user, const struct err *err)
{
    struct forget_action *f = user;
    const struct pod_worker *w = f->base.task.worker;

    if (!w) {
        pod_task_free(&f->base.task);
        return;
    }
    if (err && pod_task_retry(&f->base.task, &f->retry, FORGET_RETRY_MAX_MS))
        return;
    const struct pod_providers *providers = w->pods->providers;
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);

    if (providers->log_retention)
        providers->log_retention->add(providers->log_retention, path_of_log_directory(w, arena), clock_wall_ns(),
                                      forget_on_logs_removed, f);
    else
        pod_files_remove_tree(providers->files, path_of_log_directory(w, arena), forget_on_logs_removed, f);
}

static void forget_remove_logs(struct forget_action *f)
{
    container_log_unlink_all(f->base.task.worker, forget_on_links_removed, f);
}

static bool forget_begin_grace_period(struct forget_action *f)
{
    const struct pod_worker *w = f->base.task.worker;
    struct pod_log_grace *grace = w->pods->providers->log_grace;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(strv_free) char **links = strv_new();

    if (!grace)
        return false;
    for (size_t i = 0; i < 2 * w->record->containers_len; i++) {
        const struct container_record *c = &w->record->containers[i / 2];
        const char *id = i % 2 ? c->previous->id : c->current->id;
        const char *link = id ? path_of_log_link(w, c->name, id, arena) : NULL;

        if (link)
            strv_push(&links, link);
    }
    return grace->begin(grace, path_of_log_directory(w, arena), links, forget_on_logs_removed, f);
}

static void on_forget_retry(struct loop_timer *t)
{
    struct forget_action *f = container_of(t, struct forget_action, retry);

    if (f->base.task.worker)
        forget_remove_logs(f);
    else
        pod_task_free(&f->base.task);
}

static void forget_start(struct action *a)
{
    struct forget_action *f = container_of(a, struct forget_action, base);

    loop_timer_init(&f->retry, action_providers(a)->loop, "retry of a log removal", on_forget_retry);
    a->task.worker->is_forgotten = true;
    if (!forget_begin_grace_period(f))
        forget_remove_logs(f);
}

static void forget_release(struct action *a)
{
    loop_timer_stop(&container_of(a, struct forget_action, base)->retry);
}

const struct action_kind action_forget = {
    .size = sizeof(struct forget_action),
    .start = forget_start,
    .release = forget_release,
};
