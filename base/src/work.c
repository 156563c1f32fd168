/* SPDX-License-Identifier: Apache-2.0 */
#include "base/work.h"

#include <stdint.h>

void *work_new(size_t bytes)
{
    struct arena *arena = arena_new(SIZE_MAX);
    struct work *w = arena_alloc(arena, bytes);

    if (!w)
        out_of_memory();
    w->arena = arena;
    return w;
}

static void work_on_thread(struct worker_job *job)
{
    struct work *w = container_of(job, struct work, job);

    (void)w->run(w, &w->err);
}

static void work_on_done(struct worker_job *job)
{
    struct work *w = container_of(job, struct work, job);

    list_remove(&w->node);
    if (w->done)
        w->done(w->user, w->err.code ? &w->err : NULL);
    arena_unref(w->arena);
}

void work_start(struct work *w, struct loop *loop, enum worker_class class_, work_run_fn run, work_done_fn done,
                void *user)
{
    w->run = run;
    w->done = done;
    w->user = user;
    worker_submit(loop, class_, &w->job, work_on_thread, work_on_done);
}

void works_forget(struct list *works)
{
    struct work *w;

    list_each(w, works, struct work, node) {
        w->done = NULL;
        list_remove(&w->node); /* The list may be freed before the work ends. */
    }
}
