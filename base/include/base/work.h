/* SPDX-License-Identifier: Apache-2.0 */
/*
 * work.h - runs a request on a worker thread, and then a callback on the loop.
 *
 * A request is a struct that begins with a struct work. It has its own arena, which may also hold its inputs and
 * results. The arena is freed after the callback:
 *
 *     struct removal { struct work work; const char *path; };
 *
 *     struct removal *r = work_new(sizeof(*r));
 *     r->path = arena_strdup(r->work.arena, path);
 *     work_start(&r->work, loop, WORKER_DISK, run_removal, done, user);
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "base/worker.h"

/* Runs on a pool thread. request comes from work_new(), and the function may allocate in its arena. */
typedef int (*work_run_fn)(void *request, struct err *err);
/* Runs once on the loop, asynchronously. err is NULL on success. Pass the request as user if the callback needs it. */
typedef void (*work_done_fn)(void *user, const struct err *err);

struct work {
    struct arena *arena; /* It is unbounded. Sizes that a peer controls are limited where they are read. */
    struct list node;    /* An owner that may be freed first links it into a list for works_forget(). */
    /* private */
    struct worker_job job;
    struct err err;
    work_run_fn run;
    work_done_fn done;
    void *user;
};

void *work_new(size_t bytes); /* Returns a zeroed request. */
void work_start(struct work *w, struct loop *loop, enum worker_class class_, work_run_fn run, work_done_fn done,
                void *user);           /* done may be NULL */
void works_forget(struct list *works); /* The requests run to completion, but without their callbacks. */
