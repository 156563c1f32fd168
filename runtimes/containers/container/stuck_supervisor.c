/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stuck_supervisor.c - detects the exit of a container whose supervisor does not report it.
 *
 * A supervisor can be stopped by a signal, frozen, or blocked on the disk of the log. Once its container has exited, it
 * gets SIGCONT every second. If it still does not reap the container, the exit code is read from the zombie. The
 * supervisor can then write the rest of the log until the container is removed.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "container_private.h"

/* oarsman-run waits for up to 10 s for the rotations that the container's last output needs. */
enum { CHECK_MS = 1000, CHECKS_BEFORE_TAKEOVER = 20 };

static int read_zombie_exit_code(const struct container *c, int *ret_code)
{
    enum { FIRST_FIELD = 3, START_TIME_FIELD = 22, EXIT_CODE_FIELD = 52 }; /* of proc_pid_stat(5) */
    AUTO(free) char *path = xasprintf("/proc/%lld/stat", (long long)c->record.pid);
    AUTO(buf_done) struct buf text = BUF_INIT(4 * KIB);
    uint64_t start_ticks;
    int64_t status;

    const int r = file_read(AT_FDCWD, path, &text, NULL);
    if (r < 0)
        return r;
    const char *name_end = strrchr(buf_str(&text), ')');
    if (!name_end || !str_has_prefix(name_end, ") Z "))
        return -ESRCH;

    AUTO(free) char *line = xstrndup(name_end + 2, strcspn(name_end + 2, "\n"));
    AUTO(strv_free) char **fields = strv_split(line, ' ');
    if (strv_len(fields) <= EXIT_CODE_FIELD - FIRST_FIELD)
        return -EINVAL;
    if (str_to_u64(fields[START_TIME_FIELD - FIRST_FIELD], UINT64_MAX, &start_ticks) < 0)
        return -EINVAL;
    if (start_ticks != c->record.pid_start_ticks)
        return -ESRCH;
    if (str_to_i64(fields[EXIT_CODE_FIELD - FIRST_FIELD], 0, UINT16_MAX, &status) < 0)
        return -EINVAL;
    *ret_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    return 0;
}

static void on_check(struct loop_timer *t)
{
    struct container *c = container_of(t, struct container, stuck.timer);
    int code = 0;

    loop_timer_start(t, CHECK_MS);
    (void)syscall(SYS_pidfd_send_signal, c->watch_fd, SIGCONT, NULL, 0);
    c->stuck.checks++;
    if (c->stuck.checks < CHECKS_BEFORE_TAKEOVER)
        return;
    if (read_zombie_exit_code(c, &code) == 0)
        exits_take_over(c, code);
}

static void on_container_exit(struct loop_fd *f, int events)
{
    struct container *c = container_of(f, struct container, stuck.watch);

    (void)events;
    loop_fd_stop(f);
    loop_timer_start(&c->stuck.timer, CHECK_MS);
}

void stuck_supervisor_init(struct container *c)
{
    loop_fd_init(&c->stuck.watch, c->s->loop, "container process", on_container_exit);
    loop_timer_init(&c->stuck.timer, c->s->loop, "stuck supervisor", on_check);
}

int stuck_supervisor_watch(struct container *c)
{
    if (c->s->objects.observed)
        return 0;
    if (c->init_fd >= 0)
        return loop_fd_start(&c->stuck.watch, c->init_fd, LOOP_READ);
    loop_timer_start(&c->stuck.timer, CHECK_MS);
    return 0;
}

void stuck_supervisor_unwatch(struct container *c)
{
    loop_fd_stop(&c->stuck.watch);
    loop_timer_stop(&c->stuck.timer);
}
