/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compilation.c - runs the compiler in a cgroup of its own. It gets descriptors, not paths, and its description of the
 * module is untrusted input.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/layers.h"
#include "cache_private.h"

#define RETRY_MIN_MS        ((int64_t)10 * 1000)
#define RETRY_MAX_MS        ((int64_t)3600 * 1000)
#define DEADLINE_STEP_BYTES (8 * MIB)
enum { DESCRIPTION_FD = 3, PIDS_MAX = 64, RETRY_FACTOR = 10, LINE_MAX_BYTES = 900 };

struct compilation compilation_create(const struct cache_settings *s, const char *group)
{
    return (struct compilation){
        .settings = s,
        .group = s->cgroups && group ? xasprintf("%s/%s", s->cgroup, group) : NULL,
        .module_fd = -1,
        .out_fd = -1,
        .description_fd = -1,
        .code = { .fd = -1 },
    };
}

static void close_fd(int *fd)
{
    if (*fd >= 0)
        (void)close(*fd);
    *fd = -1;
}

void compilation_done(struct compilation *c)
{
    fiber_child_done(&c->compiler); /* before its files go */
    close_fd(&c->module_fd);
    close_fd(&c->out_fd);
    close_fd(&c->description_fd);
    entry_temp_done(&c->code);
    free(TAKE_PTR(c->group));
}

/* ---- before ---- */

static uint64_t oom_kills(const struct compilation *c)
{
    struct rt_cgroup_usage usage;
    return c->group && rt_cgroup_usage(c->settings->cgroups, c->group, &usage, NULL) == 0 ? usage.oom_kills : 0;
}

int compilation_prepare(struct compilation *c, struct err *err)
{
    const struct cache_settings *s = c->settings;
    struct rt_resources limits = { .memory_bytes = (int64_t)s->memory_max_bytes, .pids = PIDS_MAX };
    struct stat st;
    AUTO(close) int fd = -1;
    int rc = layer_file_open(c->module_layer, c->module_path, &fd, err);
    if (rc < 0)
        return rc;
    if (fstat(fd, &st) < 0)
        return err_errno(err, errno, "stat %s", c->module_path);
    if (!S_ISREG(st.st_mode))
        return err_set(err, -EINVAL, "%s is not a file", c->module_path);
    if ((uint64_t)st.st_size > LIMIT_WASM_MODULE_BYTES)
        return err_set(err, -E2BIG, "module is larger than %llu MiB", LIMIT_WASM_MODULE_BYTES / MIB);
    c->module_fd = TAKE_FD(fd);
    c->deadline_ms = compilation_deadline_ms(s->deadline_ms, (uint64_t)st.st_size);

    rc = c->group ? rt_cgroup_make(s->cgroups, c->group, &limits, err) : 0;
    if (rc < 0)
        return rc;
    c->oom_kills = oom_kills(c);

    rc = entry_temp_make(s, c->key, "cwasm", &c->code, err);
    if (rc < 0)
        return rc;
    /* The compiler writes through an open file of its own: it cannot release our lock, which ends with us. */
    c->out_fd = open(c->code.path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
    if (c->out_fd < 0)
        return err_errno(err, errno, "open %s", c->code.path);
    c->description_fd = memfd_create("oarsman-wasm-description", MFD_CLOEXEC);
    return c->description_fd < 0 ? err_errno(err, errno, "memfd") : 0;
}

/* ---- the process ---- */

struct launch {
    char **argv, **groups;
    struct proc_fd fds[3];
    struct proc_spec spec;
};

static void launch_init(struct launch *l, const struct compilation *c)
{
    const struct cache_settings *s = c->settings;
    *l = (struct launch){
        .argv = strv_new(),
        .groups = c->group ? rt_cgroup_join_files(s->cgroups, c->group, RT_CGROUP_JOIN_ALL) : NULL,
        .fds = { { c->module_fd, 0 }, { c->out_fd, 1 }, { c->description_fd, DESCRIPTION_FD } },
    };
    strv_push(&l->argv, "oarsman-wasm-compile");
    strv_push(&l->argv, "--describe");
    strv_pushf(&l->argv, "%d", DESCRIPTION_FD);
    strv_push(&l->argv, "--memory");
    strv_pushf(&l->argv, "%llu", (unsigned long long)s->memory_max_bytes);
    if (c->role != WASM_ROLE_PLAIN) {
        strv_push(&l->argv, "--role");
        strv_push(&l->argv, wasm_role_name(c->role));
    }
    if (s->text_format)
        strv_push(&l->argv, "--text");
    l->spec = (struct proc_spec){
        .path = s->compile,
        .argv = (const char *const *)l->argv,
        .fds = l->fds,
        .fds_len = ARRAY_LEN(l->fds),
        .death_signal = SIGKILL,
        .cgroup_procs = (const char *const *)l->groups,
    };
}

static void compilation_launch_done(struct launch *l)
{
    (void)strv_free(l->argv);
    (void)strv_free(l->groups);
}

int compilation_start(struct compilation *c, struct err *err)
{
    struct proc_opts opts = { .deadline_ms = c->deadline_ms, .capture_error = true };
    struct launch l;
    launch_init(&l, c);
    effect("wasm.compile");
    int rc = fiber_child_start(&c->compiler, "oarsman-wasm-compile", &l.spec, &opts, err);
    compilation_launch_done(&l);
    return rc;
}

int compilation_run(struct compilation *c, struct entry *ret, struct err *err)
{
    AUTO(buf_done) struct buf output = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    struct proc_exit exit;
    struct launch l;
    launch_init(&l, c);
    effect("wasm.compile");
    int rc = proc_run(&l.spec, c->deadline_ms, NULL, &output, &exit, err);
    compilation_launch_done(&l);
    return rc == 0 ? compilation_finish(c, &exit, buf_str(&output), ret, err) : rc;
}

/* ---- after ---- */

int compilation_finish(struct compilation *c, const struct proc_exit *exit, const char *error_output, struct entry *ret,
                       struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_WASM_DESCRIPTION_BYTES);
    struct compiler_end end = {
        .exit = *exit,
        .error_output = error_output,
        .out_of_memory = exit->signal && oom_kills(c) > c->oom_kills,
        .memory_max_bytes = c->settings->memory_max_bytes,
        .deadline_ms = c->deadline_ms,
    };
    struct wasm_description d;
    enum wasm_kind kind;
    close_fd(&c->out_fd);
    int rc = compilation_result(&end, err);
    if (rc < 0)
        return rc;
    char *room = buf_reserve(&text, LIMIT_WASM_DESCRIPTION_BYTES);
    ssize_t n = room ? pread(c->description_fd, room, LIMIT_WASM_DESCRIPTION_BYTES, 0) : -1;
    if (n < 0)
        rc = err_set(err, -EIO, "cannot be read");
    else
        buf_commit(&text, (size_t)n);
    if (rc == 0)
        rc = json_decode(&wasm_description_type, buf_str(&text), text.len, NULL, arena, &d, err);
    if (rc == 0)
        rc = description_check(&d, c->settings->engine, &kind, err);
    if (rc < 0)
        return err_wrap(err, "the compiler's description of the module");
    return entry_store(c->settings, c->key, c->identity, c->role, &d, &c->code, ret, err);
}

int compilation_result(const struct compiler_end *end, struct err *err)
{
    const char *output = end->error_output;
    size_t len = strcspn(output, "\n");
    int shown = (int)(len < LINE_MAX_BYTES ? len : LINE_MAX_BYTES);
    if (end->exit.timed_out) {
        bool seconds = end->deadline_ms % 1000 == 0;
        return err_set(err, -ETIMEDOUT, "compiling took longer than %lld %s",
                       (long long)(seconds ? end->deadline_ms / 1000 : end->deadline_ms), seconds ? "s" : "ms");
    }
    if (end->exit.code == 0)
        return 0;
    /* The compiler's bound on its own memory comes before its group's: an allocation that fails is its end. */
    if (end->out_of_memory ||
        (end->exit.signal && (strstr(output, "memory allocation of") || strstr(output, "out of memory"))))
        return err_set(err, -ENOMEM, "compiling needs more than %llu MiB of memory",
                       (unsigned long long)(end->memory_max_bytes / MIB));
    if (end->exit.signal)
        return err_set(err, -EIO, "the compiler was killed by signal %d%s%.*s", end->exit.signal, len ? ": " : "",
                       shown, output);
    if (len == 0)
        return err_set(err, -EIO, "the compiler failed with exit code %d", end->exit.code);
    return err_set(err, strstr(output, "No space left") ? -ENOSPC : -EINVAL, "%.*s", shown, output);
}

int64_t compilation_deadline_ms(int64_t base_ms, uint64_t module_bytes)
{
    const uint64_t factor = 1 + module_bytes / DEADLINE_STEP_BYTES;
    return base_ms * (factor < WASM_COMPILE_FACTOR_MAX ? (int64_t)factor : WASM_COMPILE_FACTOR_MAX);
}

int64_t compilation_retry_ms(int64_t took_ms)
{
    if (took_ms > RETRY_MAX_MS / RETRY_FACTOR)
        return RETRY_MAX_MS;
    int64_t ms = took_ms * RETRY_FACTOR;
    return ms < RETRY_MIN_MS ? RETRY_MIN_MS : ms;
}
