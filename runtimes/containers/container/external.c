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

static void external_step_start(struct container_operation *o, isolated_run_fn run, isolated_done_fn done,
                                rt_operation_fn next)
{
    struct err err = ERR_INIT;

    o->after_child = next;
    if (isolated_start(&o->child, o->op.all->loop, ISOLATED_DEADLINE_MS, run, done, &err) < 0)
        done(&o->child, &(struct isolated_result){ .err = &err });
}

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
static int attach_in_child(struct isolated *child, struct err *err)
{
    struct container_operation *o = container_of(child, struct container_operation, child);
    const struct container *c = o->op.object;

    if (check_sources(o->bundle.external, err) < 0)
        return err->code;
    isolated_write("", 1);
    if (!o->bundler->attach)
        return 0;
    /* It is unknown which source hangs from here on. The log path is the same for each retry of this container, so it
     * stands in for that source, and only one child gets stuck. */
    return isolated_enter(c->record.log_path, err) < 0 ? err->code : o->bundler->attach(&o->bundle, err);
}

static void finish_bundle_run(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);

    (void)o->bundler->finish(&o->bundle, o->attached, &op->err);
}

static void external_on_attached(struct isolated *child, const struct isolated_result *r)
{
    struct container_operation *o = container_of(child, struct container_operation, child);

    err_copy(&o->op.err, r->err);
    if (r->err && r->err->code == -ETIMEDOUT && r->output_len > 0)
        (void)err_set(&o->op.err, -ETIMEDOUT, "a file system in one of the container's volumes does not respond");
    if (!r->err && o->bundler->finish) {
        o->attached = arena_copy(o->op.arena, (const char *)r->output + 1, r->output_len - 1);
        if (o->attached) {
            rt_operation_worker(&o->op, WORKER_RUNTIME, finish_bundle_run, o->after_child);
            return;
        }
        (void)err_set(&o->op.err, -E2BIG, "the container's configuration is too large");
    }
    o->after_child(&o->op);
}

void container_attach_external(struct container_operation *o, rt_operation_fn next)
{
    if (!o->bundle.external && mounts_have_external(o->bundle.config))
        o->bundle.external = o->bundle.config;
    if (o->bundle.external && o->op.err.code == 0 && !o->op.task.reported)
        external_step_start(o, attach_in_child, external_on_attached, next);
    else
        next(&o->op);
}

/* ---- removal ---- */

static int release_in_child(struct isolated *child, struct err *err)
{
    const struct container_operation *o = container_of(child, struct container_operation, child);
    const struct container *c = o->op.object;

    return mount_release(c->object.dir, err);
}

static void external_on_released(struct isolated *child, const struct isolated_result *r)
{
    struct container_operation *o = container_of(child, struct container_operation, child);

    if (r->err) {
        err_copy(&o->op.err, r->err);
        o->op.destroyed(&o->op);
    } else {
        o->after_child(&o->op);
    }
}

/* Dropping the last mount of a network file system waits for its server. */
void container_release_external(struct container_operation *o, rt_operation_fn next)
{
    const struct container *c = o->op.object;

    if (mount_has_volumes(c->object.dir))
        external_step_start(o, release_in_child, external_on_released, next);
    else
        next(&o->op);
}
