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
    struct loop_timer retry;
};

static void message_read_release(struct pod_task *task)
{
    struct message_read *m = container_of(task, struct message_read, task);

    if (m->task.worker)
        (void)map_remove(&m->task.worker->exits.reads, m->container->id);
    loop_timer_stop(&m->retry);
    rt_container_unref(m->container);
}

static void cache_exit(struct pod_worker *w, const struct rt_container *c, const char *text)
{
    struct rt_container exited = *c;
    AUTO(free) char *both = !str_empty(text) && !str_empty(c->message) ? xasprintf("%s: %s", c->message, text) : NULL;

    exited.message = both ? both : str_or(text, c->message);
    rt_container_unref(map_put(&w->exits.known, c->id, (void *)(uintptr_t)rt_container_keep(&exited)));
}

/* text is NULL after a transient error. */
static void on_message(void *user, const char *text)
{
    struct message_read *m = user;
    struct pod_worker *w = m->task.worker;

    if (w && !text &&
        pod_task_retry(&m->task, &m->retry, w->record->stop == STOP_NONE ? RETRY_MAX_MS : RETRY_MAX_STOPPING_MS))
        return;
    if (w) {
        cache_exit(w, m->container, text);
        worker_dirty(w);
    }
    pod_task_free(&m->task);
}

static bool falls_back_to_log(const struct k8s_pod *pod, const struct rt_container *c)
{
    struct container_ref ref;

    return c->exit_code != 0 && c->log_path && pod && containers_find(pod, c->name, &ref) &&
           str_eq(ref.spec->termination_message_policy, "FallbackToLogsOnError");
}

static void on_message_file(void *user, const char *text)
{
    struct message_read *m = user;

    if (text && !*text && m->task.worker && falls_back_to_log(worker_pod(m->task.worker), m->container))
        pod_files_read_log(m->task.pods->providers->files, m->container->log_path, TERMINATION_LOG_LINES,
                           TERMINATION_LOG_BYTES, on_message, m);
    else
        on_message(m, text);
}

static void read_message_file(struct message_read *m)
{
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);

    pod_files_read_tail(m->task.pods->providers->files,
                        path_of_termination_log(m->task.worker, m->container->name, m->container->attempt, arena),
                        TERMINATION_FILE_BYTES, on_message_file, m);
}

static void on_read_retry(struct loop_timer *t)
{
    struct message_read *m = container_of(t, struct message_read, retry);

    if (m->task.worker)
        read_message_file(m);
    else
        pod_task_free(&m->task);
}

static void start_message_read(struct pod_worker *w, const struct rt_container *c)
{
    if (map_get(&w->exits.reads, c->id))
        return;
    struct message_read *m = pod_task_new(w, sizeof(*m), message_read_release);

    m->container = rt_container_ref(c);
    (void)map_put(&w->exits.reads, c->id, m);
    loop_timer_init(&m->retry, w->pods->providers->loop, "retry of a termination message", on_read_retry);
    read_message_file(m);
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
