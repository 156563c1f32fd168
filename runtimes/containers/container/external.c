/* SPDX-License-Identifier: Apache-2.0 */
/*
 * external.c - the steps of a container's creation and removal that access the sources of external mounts.
 *
 * These file systems can hang, so the steps run in a child process (base/isolate.h). The child first checks that each
 * source responds. Otherwise the runtime would hang on it, and the error would not name it.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>

#include "base/isolate.h"
#include "base/mem.h"
#include "bundle/mounts.h"
#include "container_private.h"

/* ---- creation ---- */

/* Any response will do. The runtime reports what else is wrong with a source. */
static int check_sources(const struct rt_container_config *config, struct err *err)
{
    for (const struct rt_mount *m = config->mounts; m < config->mounts + config->mounts_len; m++) {
        struct statfs fs;
        struct stat st;

        if (!m->external)
            continue;
        if (isolated_enter(m->host_path, err) < 0)
            return err->code;
        (void)statfs(m->host_path, &fs); /* Unlike stat(), this call normally reaches the server. */
        (void)stat(m->host_path, &st);
    }
    return 0;
}

/* The first byte of the output says that the sources have responded. The rest is the bundler's. */
static int attach_in_child(void *user, struct err *err)
{
    struct container_creation *creation = user;

    if (check_sources(creation->bundle.external, err) < 0)
        return err->code;
    isolated_write("", 1);
    if (!creation->bundler->attach)
        return 0;
    /* It is unknown which source hangs from here on. The log path is the same for each retry of this container, so it
     * stands in for that source, and only one child gets stuck. */
    if (isolated_enter(creation->container->record.log_path, err) < 0)
        return err->code;
    return creation->bundler->attach(&creation->bundle, err);
}

/* A cancellation would kill the child without waiting for it, so a mount could appear after the rollback. */
static int attach_sources(struct container_creation *creation, struct buf *output, struct err *err)
{
    FIBER_UNCANCELLABLE;
    const int r = fiber_run_isolated(ISOLATED_DEADLINE_MS, attach_in_child, creation, output, err);

    if (r == -ETIMEDOUT && output->len > 0)
        return err_set(err, r, "a file system in one of the container's volumes does not respond");
    return r;
}

struct finish_job {
    struct container_creation *creation;
    const char *attached; /* the output of the bundler's attach() */
};

static int finish_bundle_on_worker(void *user, struct err *err)
{
    const struct finish_job *job = user;

    return job->creation->bundler->finish(&job->creation->bundle, job->attached, err);
}

int container_attach_external(struct container_creation *creation, struct err *err)
{
    struct rt_bundle *b = &creation->bundle;
    AUTO(buf_done) struct buf output = BUF_INIT(SIZE_MAX); /* base/isolate.h limits it. */

    if (!b->external && mounts_have_external(b->config))
        b->external = b->config;
    if (!b->external)
        return 0;

    int r = fiber_check_cancelled(err);
    if (r < 0)
        return r;
    r = attach_sources(creation, &output, err);
    if (r < 0)
        return r;
    if (!creation->bundler->finish)
        return 0;

    struct finish_job job = { creation, arena_copy(creation->arena, output.data + 1, output.len - 1) };
    if (!job.attached)
        return err_set(err, -E2BIG, "the container's configuration is too large");
    return fiber_run_on_worker(WORKER_RUNTIME, finish_bundle_on_worker, &job, err);
}

/* ---- removal ---- */

static int release_in_child(void *user, struct err *err)
{
    const struct container *c = user;

    return mount_release(c->object.dir, err);
}

/* Dropping the last mount of a network file system waits for its server. */
int container_release_external(struct container *c, struct err *err)
{
    if (!mount_has_volumes(c->object.dir))
        return 0;
    return fiber_run_isolated(ISOLATED_DEADLINE_MS, release_in_child, c, NULL, err);
}
