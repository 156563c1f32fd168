/* SPDX-License-Identifier: Apache-2.0 */
/* launch.c - runs the programs in the plugin directory. They die with the agent, and are restarted after a failure. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"
#include "base/transient.h"
#include "nri_private.h"

enum { RESTART_FIRST_MS = 1000, RESTART_MAX_MS = 5 * 60 * 1000, LIMIT_NRI_CONFIG_BYTES = 1 << 20 };

struct nri_program {
    struct nri *nri;
    struct list node;
    char *name;
    struct proc proc;
    int64_t started_ms;
    struct backoff backoff;
    struct loop_timer restart;
};

/* The end of the connection triggers the restart, because a wrapper may exit and leave the plugin running. */
static void nri_program_on_exit(struct proc *proc, const struct proc_exit *exit)
{
    const struct nri_program *program = container_of(proc, struct nri_program, proc);

    log_info(LOG_MODULE, "plugin exited", "plugin=" LOG_Q " code=%d", LOG_QUOTE(program->name), exit->code);
}

void nri_program_on_disconnect(struct nri_program *program)
{
    proc_kill(&program->proc, SIGKILL);
    if (clock_boot_ms() - program->started_ms > RESTART_MAX_MS)
        backoff_reset(&program->backoff);
    loop_timer_start(&program->restart, backoff_next_ms(&program->backoff, 0));
}

static int nri_program_read_config(const struct nri_program *program, struct buf *ret, struct err *err)
{
    const char *const names[] = { program->name, program->name + 3 };
    int r = PATH_ABSENT;

    for (size_t i = 0; r == PATH_ABSENT && i < ARRAY_LEN(names); i++) {
        AUTO(free) char *path = xasprintf("%s/%s.conf", program->nri->config.config_dir, names[i]);

        r = file_read_optional(AT_FDCWD, path, ret, err);
    }
    return r < 0 ? r : 0;
}

static int nri_program_spawn(struct nri_program *program, int *ret_fd, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", program->nri->config.plugin_dir, program->name);
    AUTO(free) char *name = xasprintf("NRI_PLUGIN_NAME=%s", program->name + 3);
    AUTO(free) char *index = xasprintf("NRI_PLUGIN_IDX=%.2s", program->name);
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return err_errno(err, errno, "socketpair");
    AUTO(close) int ours = pair[0], theirs = pair[1];
    const struct proc_spec spec = {
        .path = path,
        .argv = (const char *const[]){ path, NULL },
        .env = (const char *const[]){ name, index, "NRI_PLUGIN_SOCKET=3", NULL },
        .fds = &(struct proc_fd){ theirs, 3 },
        .fds_len = 1,
        .new_session = true,
        .death_signal = SIGKILL,
    };
    if (proc_start(&program->proc, &spec, NULL, err) < 0)
        return err->code == -ENOEXEC ? err_wrap(err, "it must be a program for this machine, and not WebAssembly")
                                     : err->code;
    *ret_fd = TAKE_FD(ours);
    return 0;
}

/* Events wait for a plugin's first start, so that it misses no container after a boot. */
static void nri_program_launch(struct loop_timer *timer)
{
    struct nri_program *program = container_of(timer, struct nri_program, restart);
    AUTO(buf_done) struct buf config = BUF_INIT(LIMIT_NRI_CONFIG_BYTES);
    struct err err = ERR_INIT;
    int fd = -1;

    proc_done(&program->proc);
    proc_init(&program->proc, program->nri->loop, "NRI plugin", nri_program_on_exit);
    program->started_ms = clock_boot_ms();
    int r = nri_program_read_config(program, &config, &err);
    if (r >= 0)
        r = nri_program_spawn(program, &fd, &err);
    if (r < 0) {
        log_warn(LOG_MODULE, "cannot start a plugin", "plugin=" LOG_Q " error=" LOG_Q, LOG_QUOTE(program->name),
                 LOG_QUOTE(err.msg));
        nri_program_on_disconnect(program);
        return;
    }
    struct nri_plugin *p = nri_plugin_new(program->nri, fd);
    p->program = program;
    p->name = xstrdup(program->name);
    p->config = buf_take(&config);
    if (program->backoff.failures == 0)
        nri_plugin_join(p);
}

static void nri_program_add(struct nri *nri, const char *name)
{
    struct nri_program *program = NEW(struct nri_program);

    program->nri = nri;
    program->name = xstrdup(name);
    program->backoff = (struct backoff){ .first_ms = RESTART_FIRST_MS, .max_ms = RESTART_MAX_MS };
    list_push_back(&nri->programs, &program->node);
    proc_init(&program->proc, nri->loop, "NRI plugin", nri_program_on_exit);
    loop_timer_init(&program->restart, nri->loop, "NRI plugin restart", nri_program_launch);
    nri_program_launch(&program->restart);
}

static int collect_plugin_program(int dirfd, const char *name, void *user)
{
    struct stat st;

    if (fstatat(dirfd, name, &st, 0) == 0 && (S_ISDIR(st.st_mode) || !(st.st_mode & 0111)))
        return 0;
    if (nri_plugin_has_index(name))
        strv_push(user, name);
    else
        log_warn(LOG_MODULE, "ignoring a plugin whose name does not start with two digits and a hyphen", "file=" LOG_Q,
                 LOG_QUOTE(name));
    return 0;
}

static void nri_programs_scan(struct loop_timer *timer)
{
    struct nri *nri = container_of(timer, struct nri, scan_retry);
    AUTO(strv_free) char **names = strv_new();
    struct err err = ERR_INIT;

    if (path_each(nri->config.plugin_dir, collect_plugin_program, &names, &err) < 0) {
        if (log_is_news(clock_boot_ms(), "nri %s", err.msg))
            log_warn(LOG_MODULE, "cannot list the plugins", "error=" LOG_Q, LOG_QUOTE(err.msg));
        if (errno_is_transient(err.code))
            loop_timer_start(timer, RESTART_FIRST_MS);
        return;
    }
    strv_sort(names);
    for (char **name = names; *name; name++)
        nri_program_add(nri, *name);
}

void nri_programs_start(struct nri *nri)
{
    loop_timer_init(&nri->scan_retry, nri->loop, "NRI plugins", nri_programs_scan);
    if (nri->config.plugin_dir)
        nri_programs_scan(&nri->scan_retry);
}

void nri_programs_stop(struct nri *nri)
{
    struct nri_program *program;

    loop_timer_stop(&nri->scan_retry);
    list_each(program, &nri->programs, struct nri_program, node) {
        loop_timer_stop(&program->restart);
        proc_done(&program->proc);
        free(program->name);
        free(program);
    }
}
