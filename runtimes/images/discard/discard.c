/* SPDX-License-Identifier: Apache-2.0 */
/* discard.c - each layer has several of these jobs, and nothing follows them, so they need no fiber. */
#include "discard.h"

#include <stdio.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/worker.h"

struct discard {
    struct worker_job job;
    char *path;
    int fd;
};

static void discard_run_removal(struct worker_job *job)
{
    const char *path = container_of(job, struct discard, job)->path;
    const char *name = strrchr(path, '/') + 1;
    AUTO(free) char *gone = xasprintf("%.*sgone-temp-%s", (int)(name - path), path, name);

    effect("image.discard");
    if (path_remove_tree(path, NULL) < 0)
        (void)rename(path, gone); /* The next collection removes what has such a name in the scratch directory. */
}

static void discard_run_close(struct worker_job *job)
{
    cleanup_close(&container_of(job, struct discard, job)->fd);
}

static void discard_job_free(struct worker_job *job)
{
    struct discard *d = container_of(job, struct discard, job);

    free(d->path);
    free(d);
}

void discard_tree(struct loop *loop, const char *path)
{
    if (!path)
        return;

    struct discard *d = NEW(struct discard);
    d->path = xstrdup(path);
    worker_submit(loop, WORKER_DISK, &d->job, discard_run_removal, discard_job_free);
}

void close_on_worker(struct loop *loop, int fd)
{
    if (fd < 0)
        return;

    struct discard *d = NEW(struct discard);
    d->fd = fd;
    worker_submit(loop, WORKER_DISK, &d->job, discard_run_close, discard_job_free);
}
