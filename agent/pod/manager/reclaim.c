/* SPDX-License-Identifier: Apache-2.0 */
#include "pod/reclaim.h"

#include "action/run.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "worker/paths.h"
#include "worker/task.h"

/* ---- Logs ---- */

static void remove_all_logs(struct pod_task *task)
{
    struct pod_worker *w = task->worker;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct err err = ERR_INIT;

    container_log_unlink_all(w, NULL, NULL); /* A link that stays is removed with the pod. */

    task->pods->log_removals++;
    const int r = pod_files_remove_tree(task->pods->providers->files, path_of_log_directory(w, arena), &err);
    task->pods->log_removals--;

    if (r < 0 && task->worker) {
        log_warn("pod", "cannot remove the logs of a finished pod", "pod=%s/%s error=" LOG_Q, w->record->namespace_,
                 w->record->name, LOG_QUOTE(err.msg));
        w->logs_are_reclaimed = false;
    }
}

static void reclaim_all_logs(struct pod_worker *w)
{
    if (w->logs_are_reclaimed)
        return;
    w->logs_are_reclaimed = true;
    pod_task_run(pod_task_new(w, sizeof(struct pod_task), NULL), "removal of logs", remove_all_logs);
}

static void reclaim_old_logs(const struct pod_worker *w, const struct container_record *c)
{
    if (c->previous->attempt == 0)
        return;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    AUTO(free)
    char *path = xasprintf("%s/%s/%u.log", path_of_log_directory(w, arena), c->name, c->previous->attempt - 1);

    pod_files_prune_logs(w->pods->providers->files, path, 0);
}

static bool worker_has_finished(const struct pod_worker *w)
{
    return phase_is_terminal(w->record->phase) && !w->has_containers;
}

void pods_reclaim_logs(struct pods *p)
{
    struct pod_worker *w;

    if (p->is_stopped)
        return;
    for (size_t i = 0; (w = worker_next(p, &i));) {
        if (w->is_forgotten)
            continue;
        if (worker_has_finished(w))
            reclaim_all_logs(w);
        else
            for (size_t k = 0; k < w->record->containers_len; k++)
                reclaim_old_logs(w, &w->record->containers[k]);
    }
}

static bool record_is_freeing_disk(const struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.in_flight == ACT_CONTAINER_REMOVE)
            return true;
    for (size_t lane = 0; lane < LANE_NR; lane++)
        if (r->live.in_flight[lane] == ACT_VOLUMES_TEARDOWN || r->live.in_flight[lane] == ACT_DIRECTORY_REMOVE)
            return true;
    return false;
}

bool pods_are_freeing_disk(const struct pods *p)
{
    const struct pod_worker *w;

    for (size_t i = 0; (w = worker_next_active(p, &i));)
        if (record_is_freeing_disk(w->record))
            return true;
    return p->log_removals > 0 || (p->providers->log_grace && p->providers->log_grace->removals > 0);
}

/* ---- Images ---- */

static void image_ids_add(char ***ids, const char *id)
{
    if (id && !strv_has(*ids, id))
        strv_push(ids, id);
}

void pods_list_images(const struct pods *p, bool with_finished, char ***ids)
{
    const struct pod_worker *w;

    for (size_t i = 0; (w = worker_next(p, &i));) {
        if (!with_finished && worker_has_finished(w))
            continue;
        for (size_t k = 0; k < w->record->containers_len; k++) {
            const struct container_record *c = &w->record->containers[k];

            image_ids_add(ids, c->current->image_id);
            image_ids_add(ids, c->live.image_id);
            for (char *const *id = c->live.volume_image_ids; id && *id; id++)
                image_ids_add(ids, *id);
        }
    }
}
