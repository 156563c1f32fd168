/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lifecycle.c - the hooks that run in the node's namespaces, during create, start and delete. init.c runs the others.
 *
 * A container with hooks has more files in its state directory:
 *
 *   hooks.json   A copy of the hooks, written before the first one runs. Its lock is held during poststart and
 *                poststop, so they keep their order even if the container exits at once.
 *   result       A FIFO that the init process holds until execve. It carries the error of a failed start.
 *   poststop.N   That hook has run. The finisher runs poststop at the container's exit, and delete runs the rest.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "cgroup/cgroup.h"
#include "run.h"

#define HOOKS_FILE       "%s/%s/hooks.json"
#define RESULT_FIFO      "%s/%s/result"
#define HOOKS_FILE_BYTES (2 * LIMIT_CONTAINER_SPEC_BYTES)

enum { KILL_WAIT_MS = 5000 };

JSON_TYPE(run_hooks, RUN_HOOKS_FIELDS);

/* Returns PATH_ABSENT if the container has no hooks. */
static int hooks_lock_and_read(const struct init_options *o, struct arena *arena, struct run_hooks *ret, int *ret_lock,
                               struct err *err)
{
    AUTO(free) char *path = xasprintf(HOOKS_FILE, o->root, o->id);
    AUTO(buf_done) struct buf text = BUF_INIT(HOOKS_FILE_BYTES);

    *ret_lock = open(path, O_RDONLY | O_CLOEXEC);
    if (*ret_lock < 0 && errno == ENOENT)
        return PATH_ABSENT;
    if (*ret_lock < 0)
        return err_errno(err, errno, "lock %s", path);
    if (TEMP_FAILURE_RETRY(flock(*ret_lock, LOCK_EX)) < 0)
        return err_errno(err, errno, "lock %s", path);
    const int r = file_read_optional(AT_FDCWD, path, &text, err);
    if (r != PATH_PRESENT)
        return r;
    const struct json_decode_opts opts = { .max_bytes = HOOKS_FILE_BYTES };
    if (json_decode(&run_hooks_type, buf_str(&text), text.len, &opts, arena, ret, err) < 0)
        return err_wrap(err, "%s", path);
    return PATH_PRESENT;
}

static struct run_hook_call hooks_on_node(const struct run_hooks *h, enum oci_stage stage, pid_t pid)
{
    return (struct run_hook_call){ .container = h, .stage = stage, .pid = pid, .cwd = h->bundle };
}

/* ---- poststop ---- */

/* Processes in a shared pid namespace survive the init process, and may still use what a hook releases. */
static void hooks_kill_survivors(const char *cgroup)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *all = NULL;

    if (rt_cgroups_open(&(const struct rt_cgroups_config){ .prefix = NULL }, &all, NULL) == 0)
        (void)rt_cgroup_kill(all, cgroup, KILL_WAIT_MS, NULL); /* The agent repeats this. */
}

void run_poststop(const struct init_options *o, struct buf *warnings)
{
    AUTO(arena_unref) struct arena *arena = arena_new(2 * HOOKS_FILE_BYTES);
    AUTO(close) int lock = -1;
    struct run_hooks h = { .id = NULL };
    struct err err = ERR_INIT;
    const int r = hooks_lock_and_read(o, arena, &h, &lock, &err);
    struct run_hook_call call = hooks_on_node(&h, OCI_POSTSTOP, 0);

    call.bounded = o->force; /* Each of the agent's attempts to delete must get past one hook. */
    if (r < 0)
        buf_printf(warnings, "oarsman-run: warning: poststop hooks: %s\n", err.msg);
    if (r == PATH_PRESENT && h.cgroup && h.hooks.poststop.len > 0)
        hooks_kill_survivors(h.cgroup);
    for (size_t i = 0; r == PATH_PRESENT && i < h.hooks.poststop.len; i++) {
        AUTO(free) char *done = xasprintf("%s/%s/poststop.%zu", o->root, o->id, i);

        err_clear(&err);
        if (path_presence(done, NULL) != PATH_PRESENT) {
            if (run_hook(&call, i, &err) < 0)
                buf_printf(warnings, "oarsman-run: warning: %s\n", err.msg);
        }
        (void)mknod(done, S_IFREG | 0600, 0); /* Without the file, the hook may run twice. */
    }
}

/* The warnings go to log, or to standard error if it is NULL. */
static void poststop_and_warn(const struct init_options *o, struct run_log *log)
{
    AUTO(buf_done) struct buf warnings = BUF_TEXT;

    run_poststop(o, &warnings);
    if (log)
        run_log_write(log, RUN_LOG_STDERR, buf_str(&warnings), warnings.len);
    else
        (void)fputs(buf_str(&warnings), stderr);
}

void run_before_delete(const struct init_options *o)
{
    poststop_and_warn(o, NULL);
}

/* ---- create ---- */

static int hooks_record(struct init_process *init, struct err *err)
{
    struct run_init_args *plan = init->user;
    const struct init_options *o = init->options;
    AUTO(free) char *path = xasprintf(HOOKS_FILE, o->root, o->id), *fifo = xasprintf(RESULT_FIFO, o->root, o->id);
    AUTO(buf_done) struct buf text = BUF_INIT(HOOKS_FILE_BYTES);

    /* A cgroup that the caller has created for this container alone is named after it. */
    const char *cgroup = init->config->linux_.cgroups_path;
    if (init->cgroup_files && cgroup && strstr(cgroup, o->id) && !run_creates_namespace(init->config, "pid"))
        plan->hooks.cgroup = cgroup;
    if (json_encode(&run_hooks_type, &plan->hooks, &text) < 0)
        return err_set(err, -E2BIG, "%s: too long", path);
    if (mkfifo(fifo, 0600) < 0)
        return err_errno(err, errno, "%s", fifo);
    init->result_fd = open(fifo, O_RDWR | O_CLOEXEC);
    if (init->result_fd < 0)
        return err_errno(err, errno, "%s", fifo);
    return file_write_atomic(AT_FDCWD, path, text.data, text.len, 0600, 0, err);
}

static int hooks_on_pause(struct init_process *init, struct err *err)
{
    const struct run_init_args *plan = init->user;
    const struct run_hook_call prestart = hooks_on_node(&plan->hooks, OCI_PRESTART, init->pid);
    const struct run_hook_call create_runtime = hooks_on_node(&plan->hooks, OCI_CREATE_RUNTIME, init->pid);

    return run_hook_stage(&prestart, err) < 0 ? err->code : run_hook_stage(&create_runtime, err);
}

static void hooks_on_destroy(struct init_process *init)
{
    const struct run_init_args *plan = init->user;

    poststop_and_warn(init->options, plan->log);
}

const struct init_callbacks run_hook_callbacks = { hooks_record, hooks_on_pause, hooks_on_destroy };

/* ---- start ---- */

static int await_execve(int result_fd, struct err *err)
{
    char text[ERR_MSG_MAX];
    const ssize_t n = fcntl(result_fd, F_SETFL, 0) < 0 ? -1 : TEMP_FAILURE_RETRY(read(result_fd, text, sizeof(text)));

    if (n < 0)
        return err_errno(err, errno, "wait for the container's start");
    return n > 0 ? err_set(err, -EIO, "%.*s", (int)n, text) : 0;
}

int run_start_command(const struct init_options *o, const struct init_state *state, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(2 * HOOKS_FILE_BYTES);
    AUTO(free) char *fifo = xasprintf(RESULT_FIFO, o->root, o->id);
    AUTO(close) int lock = -1;
    struct run_hooks h = { .id = NULL };
    const int r = hooks_lock_and_read(o, arena, &h, &lock, err);

    if (r != PATH_PRESENT)
        return r < 0 ? r : init_state_start(o->root, state, err);
    AUTO(close) int result_fd = open(fifo, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (result_fd < 0)
        return err_errno(err, errno, "%s", fifo);
    if (init_state_start(o->root, state, err) < 0)
        return err->code;
    const struct run_hook_call poststart = hooks_on_node(&h, OCI_POSTSTART, (pid_t)state->pid);
    if (await_execve(result_fd, err) == 0) {
        if (run_hook_stage(&poststart, err) == 0)
            return 0;
    }
    /* An agent that has restarted meanwhile finds the reason in this file. */
    AUTO(free) char *refused = xasprintf("%s/refused", h.bundle);
    if (h.supervised)
        (void)file_write_atomic(AT_FDCWD, refused, err->msg, strlen(err->msg), 0600, 0, NULL);
    (void)init_state_signal(state, SIGKILL, NULL); /* It may have exited. */
    /* The agent may restart the container as soon as this returns. */
    cleanup_close(&lock);
    if (init_state_wait(state, KILL_WAIT_MS))
        poststop_and_warn(o, NULL);
    return err->code;
}
