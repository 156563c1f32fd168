/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remove.c - removes all resources of a container, from any state in which its creation or removal was interrupted.
 *
 * The first step kills a supervisor that a crashed agent had just spawned. It is found by its command line, which names
 * the bundle. Then the runtime's delete removes the runtime's state, while a worker removes what the bundler created.
 * The last step kills a supervisor that is still there, and removes the record, the exit file and the bundle.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "container_private.h"
#include "rt/log_error.h"

static int destroy_bundle(const struct rt_container_manager *s, const char *id, const char *dir,
                          const char *cgroup_path, struct err *err)
{
    AUTO(free) char *full_path = cgroup_path ? rt_cgroup_name(s->cgroups, cgroup_path) : NULL;
    const struct rt_bundle b = { .id = id, .dir = dir, .cgroup_path = full_path };
    int r = 0;

    effect("unmake bundle");
    /* The record does not name the bundler, so all are called. A bundler that finds nothing succeeds. */
    for (size_t i = 0; r == 0 && i < s->bundlers_len; i++)
        r = s->bundlers[i].unmake(s->bundlers[i].user, &b, err);
    return r;
}

static int remove_file(const char *dir, const char *name, const char *suffix, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s%s", dir, name, suffix);

    return path_unlink(path, err);
}

/* The record is removed before the exit file. A restarted agent that found only the record would report the exit code
 * as lost. */
static int remove_files(const struct rt_container_manager *s, const char *id, const char *dir, struct err *err)
{
    char path[LIMIT_PATH_BYTES];
    int r;

    effect("remove container record");
    r = remove_file(dir, "record.json", "", err);
    if (r < 0)
        return r;
    effect("remove exit file");
    r = remove_file(s->exits_dir, id, "", err);
    if (r == 0)
        r = remove_file(s->exits_dir, id, RT_LOG_ERROR_SUFFIX, err);
    if (r == 0)
        r = remove_file(s->exits_dir, id, RT_LOG_FULL_SUFFIX, err);
    (void)snprintf(path, sizeof(path), "%s/.%s.tmp", s->exits_dir, id); /* of a supervisor that was killed */
    if (r == 0)
        r = path_unlink(path, err);
    if (r < 0)
        return r;
    (void)snprintf(path, sizeof(path), "%s/%s", s->state_dir, id);
    effect("remove runtime state");
    r = path_remove_tree(path, err); /* The runtime may have left files behind. */
    if (r < 0)
        return r;
    effect("remove bundle");
    return path_remove_tree(dir, err);
}

/* Removes a bundle that has no record, because its creation had just begun or its removal had nearly finished. */
int container_clean(struct rt_objects *all, const char *id, struct err *err)
{
    const struct rt_container_manager *s = container_of(all, struct rt_container_manager, objects);
    AUTO(free) char *dir = xasprintf("%s/%s", all->dir, id);
    int r = destroy_bundle(s, id, dir, NULL, err);

    return r < 0 ? r : remove_files(s, id, dir, err);
}

/* ---- last step: the files ---- */

/* A supervisor exits right after its report of the exit, unless the container has taken it over. */
static int kill_supervisor(const struct container *c, struct err *err)
{
    const struct container_record *record = &c->record;
    AUTO(close) int fd = -1;

    if (!c->exited || record->conmon_pid <= 0 || !str_eq(record->boot_id, clock_boot_id()))
        return 0;
    int r = proc_open((pid_t)record->conmon_pid, record->conmon_start_ticks, &fd);
    if (r == 0)
        r = syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0) < 0 ? -errno : 0;
    return r < 0 && r != -ESRCH ? err_errno(err, -r, "kill the supervisor") : 0;
}

static void remove_files_run(struct rt_operation *o)
{
    const struct container *c = o->object;

    int r = kill_supervisor(c, &o->err);
    if (r >= 0)
        r = gvisor_remove_state(c, &o->err);
    if (r >= 0)
        r = remove_files(c->s, c->record.id, c->object.dir, &o->err);
    if (r < 0)
        (void)err_wrap(&o->err, "remove container %s", c->record.id);
}

static void remove_one_done(struct container_operation *o)
{
    o->pending--;
    if (o->pending > 0)
        return;
    if (o->op.err.code == 0 && o->command_err.code < 0)
        err_copy(&o->op.err, &o->command_err);
    if (o->op.err.code < 0)
        o->op.destroyed(&o->op);
    else
        rt_operation_worker(&o->op, WORKER_RUNTIME, remove_files_run, o->op.destroyed);
}

/* ---- second step: the runtime's state and the bundle, in parallel ---- */

static void remove_on_deleted(struct runtime_command *command, const struct err *err)
{
    struct container_operation *o = container_of(command, struct container_operation, command);

    /* The runtime's delete fails on incomplete state that has no resources behind it. That is ignored, because the
     * state directory is removed with the other files. A timeout is an error, because processes and cgroups may
     * remain. */
    if (err && err->code == -ETIMEDOUT)
        err_copy(&o->command_err, err);
    remove_one_done(o);
}

static void remove_state(struct container_operation *o)
{
    const struct container *c = o->op.object;
    const char *args[] = { "--force", c->record.id, NULL };
    char path[LIMIT_PATH_BYTES];

    (void)snprintf(path, sizeof(path), "%s/%s", c->s->state_dir, c->record.id);
    /* delete runs the poststop hooks that a killed supervisor has left. */
    const struct rt_method *method = container_method(c);
    if ((method->cgroup == RT_CGROUP_BY_AGENT && !(method->features & RT_FEATURE_HOOKS)) ||
        path_presence(path, &o->command_err) != PATH_PRESENT)
        return;
    if (runtime_command_start(&o->command, c->s, c->record.runtime, "delete", args, remove_on_deleted,
                              &o->command_err) == 0)
        o->pending++;
    else if (o->command_err.code == -ENOENT) /* The runtime was uninstalled. Its state is removed with the bundle. */
        err_clear(&o->command_err);
}

static void destroy_bundle_run(struct rt_operation *o)
{
    const struct container *c = o->object;

    if (destroy_bundle(c->s, c->record.id, c->object.dir, c->record.cgroup_path, &o->err) < 0)
        (void)err_wrap(&o->err, "remove container %s", c->record.id);
}

static void destroy_bundle_done(struct rt_operation *op)
{
    remove_one_done(container_of(op, struct container_operation, op));
}

static void remove_in_parallel(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    struct container *c = op->object;

    if (op->err.code < 0) {
        op->destroyed(op);
        return;
    }
    c->retries.save = c->retries.write_exit_file = false; /* A retry would recreate a file that is being removed. */
    err_clear(&o->command_err);
    o->pending = 1;
    remove_state(o);
    rt_operation_worker(op, WORKER_DISK, destroy_bundle_run, destroy_bundle_done);
}

static void remove_external_mounts(struct rt_operation *op)
{
    container_release_external(container_of(op, struct container_operation, op), remove_in_parallel);
}

static void remove_parts(struct rt_operation *op)
{
    container_announce_removal(container_of(op, struct container_operation, op), remove_external_mounts);
}

/* ---- first step: the processes ---- */

void container_destroy(struct rt_operation *o)
{
    struct container *c = o->object;

    if (container_is_alive(c)) {
        container_kill(c);
        /* The removal blocks other operations while it waits, so no start can run. */
        container_wait_for_exit(o, remove_parts);
    } else if (c->record.made) {
        remove_parts(o);
    } else {
        rt_operation_worker(o, WORKER_RUNTIME, rt_object_kill_strays, remove_parts);
    }
}
