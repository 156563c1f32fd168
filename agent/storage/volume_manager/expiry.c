/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry.c - removes the replaced content of volumes once its readers have had time to open their files.
 *
 * A version never becomes current again, so its removal need not wait for the pod's other steps. If the agent exits
 * first, the next write of the volume removes it.
 */
#include <stdlib.h>

#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/worker.h"
#include "manager_private.h"
#include "volume/volume.h"

enum { OLD_CONTENT_LIFETIME_MS = 1000 };

struct content_expiry {
    struct list node;
    struct loop *loop;
    struct loop_timer timer;
    struct worker_job job;
    char **paths;
    bool needs_retry;
};

static void content_expiry_free(struct content_expiry *e)
{
    loop_timer_stop(&e->timer);
    list_remove(&e->node);
    strv_free(e->paths);
    free(e);
}

static void content_expiry_run(struct worker_job *job)
{
    struct content_expiry *e = container_of(job, struct content_expiry, job);

    e->needs_retry = false;
    for (char **path = e->paths; *path; path++)
        if (errno_is_transient(volume_remove_old_content(*path, NULL)))
            e->needs_retry = true;
}

static void content_expiry_done(struct worker_job *job)
{
    struct content_expiry *e = container_of(job, struct content_expiry, job);

    if (e->needs_retry)
        loop_timer_start(&e->timer, OLD_CONTENT_LIFETIME_MS);
    else
        content_expiry_free(e);
}

static void content_expiry_on_timer(struct loop_timer *t)
{
    struct content_expiry *e = container_of(t, struct content_expiry, timer);

    worker_submit(e->loop, WORKER_RUNTIME, &e->job, content_expiry_run, content_expiry_done);
}

void content_expiry_start(struct pod_volumes *v, char **paths)
{
    if (!*paths) {
        strv_free(paths);
        return;
    }
    struct content_expiry *e = NEW(struct content_expiry);
    e->loop = v->loop;
    e->paths = paths;
    list_push_back(&v->expiries, &e->node);
    loop_timer_init(&e->timer, v->loop, "old volume content", content_expiry_on_timer);
    loop_timer_start(&e->timer, OLD_CONTENT_LIFETIME_MS);
}

void content_expiries_free(struct pod_volumes *v)
{
    list_destroy(&v->expiries, struct content_expiry, node, content_expiry_free);
}
