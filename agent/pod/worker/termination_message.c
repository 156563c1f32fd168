/* SPDX-License-Identifier: Apache-2.0 */
/* termination_message.c - reads the termination message of an exited container, from its file or else from its log. */
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "pod/termination.h"
#include "worker/observe.h"
#include "worker/paths.h"
#include "worker/task.h"

/* The pod is blocked while the read is retried, so a stopping pod has a shorter limit. */
enum { RETRY_MAX_MS = 10 * 60 * 1000, RETRY_MAX_STOPPING_MS = 10 * 1000 };

struct message_read {
    struct pod_task task;
    const struct rt_container *container; /* counted */
};

static void message_read_release(struct pod_task *task)
{
    struct message_read *m = container_of(task, struct message_read, task);

    if (m->task.worker)
        (void)map_remove(&m->task.worker->exits.reads, m->container->id);
    rt_container_unref(m->container);
}

static void cache_exit(struct pod_worker *w, const struct rt_container *c, const char *text)
{
    struct rt_container exited = *c;
    AUTO(free) char *both = !str_empty(text) && !str_empty(c->message) ? xasprintf("%s: %s", c->message, text) : NULL;

    exited.message = both ? both : str_or(text, c->message);
    rt_container_unref(map_put(&w->exits.known, c->id, (void *)(uintptr_t)rt_container_keep(&exited)));
}

static bool falls_back_to_log(const struct k8s_pod *pod, const struct rt_container *c)
{
    struct container_ref ref;

    return c->exit_code != 0 && c->log_path && pod && containers_find(pod, c->name, &ref) &&
           str_eq(ref.spec->termination_message_policy, "FallbackToLogsOnError");
}

/* Returns NULL after a transient error, and if the task is detached. */
static char *read_termination_message(const struct message_read *m)
{
    const struct pod_worker *w = m->task.worker;
    const struct rt_container *c = m->container;
    struct pod_files *files = w->pods->providers->files;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    const char *path = path_of_termination_log(w, c->name, c->attempt, arena);
    AUTO(free) char *text = pod_files_read_tail(files, path, TERMINATION_FILE_BYTES);

    if (text && !*text && falls_back_to_log(worker_pod(w), c))
        return pod_files_read_log(files, c->log_path, TERMINATION_LOG_LINES, TERMINATION_LOG_BYTES);
    return TAKE_PTR(text);
}

static void message_read_run(struct pod_task *task)
{
    const struct message_read *m = container_of(task, struct message_read, task);
    AUTO(free) char *text = read_termination_message(m);

    while (!text && task->worker) {
        const bool is_stopping = task->worker->record->stop != STOP_NONE;

        if (!pod_task_wait_for_retry(task, is_stopping ? RETRY_MAX_STOPPING_MS : RETRY_MAX_MS))
            break;
        text = read_termination_message(m);
    }
    if (!task->worker)
        return;

    cache_exit(task->worker, m->container, text);
    worker_dirty(task->worker);
}

static void start_message_read(struct pod_worker *w, const struct rt_container *c)
{
    if (map_get(&w->exits.reads, c->id))
        return;
    struct message_read *m = pod_task_new(w, sizeof(*m), message_read_release);

    m->container = rt_container_ref(c);
    (void)map_put(&w->exits.reads, c->id, m);
    pod_task_run(&m->task, "termination message", message_read_run);
}

static bool exit_is_recorded(const struct pod_record *r, const struct rt_container *c)
{
    const struct container_record *rec = pod_record_container(r, c->name);

    if (!rec)
        return false;
    if (rec->current->attempt == c->attempt)
        return rec->current->state == RT_CONTAINER_EXITED;
    return rec->current->attempt > c->attempt;
}

const struct rt_container *worker_exit_of(struct pod_worker *w, const struct rt_container *c)
{
    const struct rt_container *known = map_get(&w->exits.known, c->id);

    if (known)
        return known;
    if (exit_is_recorded(w->record, c))
        return c;
    start_message_read(w, c);
    return NULL;
}

void worker_exits_prune(struct pod_worker *w, const struct rt_container_list *existing)
{
    struct map kept = MAP_INIT;

    for (size_t i = 0; i < existing->len; i++) {
        void *known = map_remove(&w->exits.known, existing->items[i]->id);

        if (known)
            (void)map_put(&kept, existing->items[i]->id, known);
    }
    map_destroy(&w->exits.known, rt_container_unref);
    w->exits.known = kept;
}

void worker_exits_done(struct pod_worker *w)
{
    map_destroy(&w->exits.known, rt_container_unref);
    map_done(&w->exits.reads);
}
