/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remove.c - removes all resources of a container, from any state in which its creation or removal was interrupted.
 * rt_container_destroy(), at the end, names the steps.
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

/* ---- the processes ---- */

/* The removal blocks other operations while it waits, so no start can run. */
static int kill_processes(struct container *c, struct err *err)
{
    if (!c->record.made) /* A crashed agent may just have spawned a supervisor. */
        return fiber_run_on_worker(WORKER_RUNTIME, rt_object_kill_strays, c, err);
    if (!container_is_alive(c))
        return 0;
    container_kill(c);
    return container_wait_for_exit(c, err);
}

/* ---- the runtime's state and the bundle, in parallel ---- */

/* Returns 1 if the command runs, and 0 if it is not needed. */
static int start_runtime_delete(const struct container *c, struct runtime_command *command, struct err *err)
{
    const struct rt_method *method = container_method(c);
    const char *args[] = { "--force", c->record.id, NULL };

    /* delete runs the poststop hooks that a killed supervisor has left. */
    if (method->cgroup == RT_CGROUP_BY_AGENT && !(method->features & RT_FEATURE_HOOKS))
        return 0;
    AUTO(free) char *path = xasprintf("%s/%s", c->s->state_dir, c->record.id);
    int r = path_presence(path, err);
    if (r != PATH_PRESENT)
        return r < 0 ? r : 0;

    r = runtime_command_start(command, c->s, c->record.runtime, "delete", args, err);
    if (r == -ENOENT) /* The runtime was uninstalled. Its state is removed with the other files. */
        return 0;
    return r < 0 ? r : 1;
}

/* The runtime's delete fails on incomplete state that has no resources behind it. That is ignored, because the state
 * directory is removed with the other files. A timeout is an error, because processes and cgroups may remain. */
static int wait_for_runtime_delete(struct runtime_command *command, struct err *err)
{
    const int r = runtime_command_wait(command, err);

    return r == -ETIMEDOUT ? r : 0;
}

static int destroy_bundle_on_worker(void *user, struct err *err)
{
    const struct container *c = user;

    if (destroy_bundle(c->s, c->record.id, c->object.dir, c->record.cgroup_path, err) < 0)
        return err_wrap(err, "remove container %s", c->record.id);
    return 0;
}

static int remove_state_and_bundle(struct container *c, struct err *err)
{
    AUTO(runtime_command_done) struct runtime_command command = { 0 };
    struct err delete_err = ERR_INIT;

    int delete_result = start_runtime_delete(c, &command, &delete_err);
    const int r = fiber_run_on_worker(WORKER_DISK, destroy_bundle_on_worker, c, err);
    if (delete_result > 0)
        delete_result = wait_for_runtime_delete(&command, &delete_err);

    if (r < 0)
        return r;
    if (delete_result < 0)
        err_copy(err, &delete_err);
    return delete_result;
}

/* ---- the files ---- */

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

static int remove_files_on_worker(void *user, struct err *err)
{
    const struct container *c = user;

    int r = kill_supervisor(c, err);
    if (r >= 0)
        r = gvisor_remove_state(c, err);
    if (r >= 0)
        r = remove_files(c->s, c->record.id, c->object.dir, err);
    if (r < 0)
        return err_wrap(err, "remove container %s", c->record.id);
    return 0;
}

/* ---- all steps ---- */

int rt_container_destroy(void *object, struct err *err)
{
    struct container *c = object;

    int r = kill_processes(c, err);
    if (r < 0)
        return r;
    r = container_announce_removal(c, err);
    if (r < 0)
        return r;
    r = container_release_external(c, err);
    if (r < 0)
        return r;

    c->retries.save = c->retries.write_exit_file = false; /* A retry would recreate a file that is being removed. */
    r = remove_state_and_bundle(c, err);
    if (r < 0)
        return r;
    return fiber_run_on_worker(WORKER_RUNTIME, remove_files_on_worker, c, err);
}
