/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proc.c - child processes with pipes, and the two ways to wait for them: on the loop and blocking.
 */
#include "base/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "loop_impl.h"

/* ---- which process a pid means ---- */

#define STAT_BYTES       4096
#define FIELD_START_TIME 22 /* man 5 proc, /proc/PID/stat; counted from 1 */
#define FIELD_AFTER_NAME 3

int proc_start_time(pid_t pid, uint64_t *ret_ticks)
{
    AUTO(buf_done) struct buf text = BUF_INIT(STAT_BYTES);
    AUTO(strv_free) char **fields = NULL;
    const char *after_name;
    char path[64];
    int r;

    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    r = file_read(AT_FDCWD, path, &text, NULL);
    if (r < 0)
        return r == -ENOENT ? -ESRCH : r;
    after_name = strrchr(buf_str(&text), ')'); /* the name itself may hold blanks and brackets */
    if (!after_name || after_name[1] != ' ')
        return -EINVAL;
    fields = strv_split(after_name + 2, ' ');
    if (strv_len(fields) <= FIELD_START_TIME - FIELD_AFTER_NAME)
        return -EINVAL;
    return str_to_u64(fields[FIELD_START_TIME - FIELD_AFTER_NAME], UINT64_MAX, ret_ticks);
}

/* There is a lasting pidfd for each container. They leave this range free for the descriptors that children get,
 * because a child copies the descriptor table up to the highest of those. */
enum { FREE_RANGE_FIRST_FD = 128, FREE_RANGE_END_FD = 256 };

static int leave_free_range(int fd)
{
    const bool is_inside = fd >= FREE_RANGE_FIRST_FD && fd < FREE_RANGE_END_FD;
    const int moved = is_inside ? fcntl(fd, F_DUPFD_CLOEXEC, FREE_RANGE_END_FD) : -1;

    if (moved < 0)
        return fd;
    (void)close(fd);
    return moved;
}

int proc_open(pid_t pid, uint64_t start_ticks, int *ret_pidfd)
{
    AUTO(close) int pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
    uint64_t ticks;
    int r;

    if (pidfd < 0) /* With EINVAL and ENOENT the number names no process, but for example a thread. */
        return errno == EINVAL || errno == ENOENT ? -ESRCH : -errno;
    r = proc_start_time(pid, &ticks); /* after opening: now the pid cannot come to mean another */
    if (r < 0)
        return r;
    if (ticks != start_ticks)
        return -ESRCH;
    *ret_pidfd = leave_free_range(TAKE_FD(pidfd));
    return 0;
}

/* ---- killed children without an owner are collected, so that none stays a zombie ---- */

struct reaper {
    struct loop_fd source;
    int pidfd;
    struct list node; /* in loop->proc_reapers */
};

static void reaper_free(struct reaper *reaper)
{
    siginfo_t info;

    (void)waitid(P_PIDFD, (id_t)reaper->pidfd, &info, WEXITED | WNOHANG);
    loop_fd_stop(&reaper->source);
    list_remove(&reaper->node);
    (void)close(reaper->pidfd);
    free(reaper);
}

static void proc_reaper_on_exit_event(struct loop_fd *f, int events)
{
    (void)events;
    reaper_free(container_of(f, struct reaper, source));
}

/* pidfd: taken. */
static void proc_reaper_start(struct loop *loop, int pidfd)
{
    struct reaper *reaper = NEW(struct reaper);

    reaper->pidfd = pidfd;
    list_push_back(&loop->proc_reapers, &reaper->node);
    loop_fd_init(&reaper->source, loop, "proc reaper", proc_reaper_on_exit_event);
    if (loop_fd_start(&reaper->source, pidfd, LOOP_READ) < 0)
        reaper_free(reaper);
}

void proc_reapers_free(struct loop *loop)
{
    struct reaper *reaper;

    list_each(reaper, &loop->proc_reapers, struct reaper, node)
        reaper_free(reaper);
}

/* ---- pipes that nobody wants to read any more ---- */

/* A pause after each burst bounds the CPU time that one writer can cost. */
enum { DISCARD_BURST_BYTES = 512 * KIB, DISCARD_PAUSE_MS = 20 };

struct discard {
    struct list node; /* in loop->proc_discards */
    struct loop_fd source;
    struct loop_timer pause;
    int fd;
    size_t burst_bytes;
    char *owner;
};

static void abandon_pipe(int fd)
{
    (void)fcntl(fd, F_SETFL, O_NONBLOCK | PROC_PIPE_ABANDONED);
    (void)close(fd);
}

static void discard_free(struct discard *d)
{
    loop_fd_stop(&d->source);
    loop_timer_stop(&d->pause);
    list_remove(&d->node);
    abandon_pipe(d->fd);
    free(d->owner);
    free(d);
}

static void discard_on_readable(struct loop_fd *f, int events)
{
    struct discard *d = container_of(f, struct discard, source);
    char data[16 * KIB];
    ssize_t n = read(d->fd, data, sizeof(data));

    (void)events;
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (n <= 0) {
        discard_free(d);
        return;
    }
    d->burst_bytes += (size_t)n > 1 * KIB ? (size_t)n : 1 * KIB; /* A small read costs as much as this. */
    if (d->burst_bytes >= DISCARD_BURST_BYTES) {
        loop_fd_stop(&d->source);
        loop_timer_start(&d->pause, DISCARD_PAUSE_MS);
    }
}

static void discard_resume(struct loop_timer *t)
{
    struct discard *d = container_of(t, struct discard, pause);

    d->burst_bytes = 0;
    if (loop_fd_start(&d->source, d->fd, LOOP_READ) < 0)
        discard_free(d);
}

static bool discard_is_allowed(struct loop *loop, const char *owner)
{
    size_t all = 0, own = 0;
    struct discard *d;

    list_each(d, &loop->proc_discards, struct discard, node) {
        all++;
        own += str_eq(d->owner, owner);
    }
    return all < LIMIT_PROC_DISCARDS && own < LIMIT_PROC_DISCARDS_EACH;
}

void proc_discard(struct loop *loop, int fd, const char *owner)
{
    struct pollfd p = { .fd = fd };
    const bool has_no_writer = poll(&p, 1, 0) == 1 && (p.revents & POLLHUP);
    struct discard *d;

    if (has_no_writer || !discard_is_allowed(loop, owner)) {
        abandon_pipe(fd);
        return;
    }
    d = NEW(struct discard);
    d->fd = fd;
    d->owner = xstrdup(owner);
    list_push_back(&loop->proc_discards, &d->node);
    loop_fd_init(&d->source, loop, "discard", discard_on_readable);
    loop_timer_init(&d->pause, loop, "discard", discard_resume);
    discard_resume(&d->pause);
}

void proc_discards_free(struct loop *loop)
{
    struct discard *d;

    list_each(d, &loop->proc_discards, struct discard, node)
        discard_free(d);
}

/* ---- the start, with pipes ---- */

/* A started child with the parent's ends of its pipes; -1: none. */
struct proc_launched {
    pid_t pid;
    int pidfd;
    int in, out, error_out;
};

/* Our end does not block, the child's does. */
static int make_pipe(bool wanted, bool child_reads, int *ret_ours, int *ret_theirs, struct err *err)
{
    int ends[2];

    if (!wanted)
        return 0;
    if (pipe2(ends, O_CLOEXEC) < 0)
        return err_errno(err, errno, "pipe");
    *ret_ours = ends[child_reads ? 1 : 0];
    *ret_theirs = ends[child_reads ? 0 : 1];
    if (fcntl(*ret_ours, F_SETFL, O_NONBLOCK) < 0)
        return err_errno(err, errno, "pipe");
    return 0;
}

static int proc_launch(const struct proc_spec *spec, bool want_in, bool want_out, bool want_error,
                       struct proc_launched *ret, struct err *err)
{
    AUTO(close) int in = -1, out = -1, error_out = -1;
    AUTO(close) int child_in = -1, child_out = -1, child_error = -1;
    struct proc_launched child = { .pidfd = -1 };
    int r;

    r = make_pipe(want_in, true, &in, &child_in, err);
    if (r == 0)
        r = make_pipe(want_out, false, &out, &child_out, err);
    if (r == 0)
        r = make_pipe(want_error, false, &error_out, &child_error, err);
    if (r == 0)
        r = proc_child_start(spec, (const int[3]){ child_in, child_out, child_error }, &child.pid, &child.pidfd, err);
    if (r < 0)
        return r;
    child.in = TAKE_FD(in);
    child.out = TAKE_FD(out);
    child.error_out = TAKE_FD(error_out);
    *ret = child;
    return 0;
}

/* Reads the available data into buf, at most limit bytes; drops data beyond the maximum of buf. 0: nothing more for
 * now; 1: end of file or an error. */
static int proc_read_pipe(int fd, struct buf *buf, size_t limit)
{
    char chunk[4096];

    while (limit > 0) {
        size_t want = limit < sizeof(chunk) ? limit : sizeof(chunk);
        ssize_t n = read(fd, chunk, want);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0 && errno == EAGAIN)
            return 0;
        if (n <= 0)
            return 1;
        limit -= (size_t)n;
        buf_fill(buf, chunk, (size_t)n);
    }
    return 0;
}

/* Collects an exited child: 0, or -EAGAIN while it runs. */
static int proc_collect(int pidfd, struct proc_exit *ret_exit)
{
    siginfo_t info = { .si_pid = 0 };
    bool exited;

    while (waitid(P_PIDFD, (id_t)pidfd, &info, WEXITED | WNOHANG) < 0) {
        if (errno != EINTR)
            return -errno;
    }
    if (info.si_pid == 0)
        return -EAGAIN;
    exited = info.si_code == CLD_EXITED;
    *ret_exit = (struct proc_exit){
        .code = exited ? info.si_status : 128 + info.si_status,
        .signal = exited ? 0 : info.si_status,
    };
    return 0;
}

/*
 * ---- a child on the loop ----
 *
 * The pidfd becomes readable when the child has ended; that is the end, also when a descendant still holds the child's
 * pipes: their contents at that moment are read, and then the owner's function is called. The impl holds all that is
 * needed while the child runs; it is gone before that call.
 */

struct proc_impl {
    struct proc *owner;
    struct loop_fd exit, in, out, error_out;
    int in_fd, out_fd, error_fd; /* our ends of the pipes; -1: none or closed */
    struct loop_timer deadline;
    const char *input;
    size_t input_len;
    bool timed_out, outlives_owner;
    char *discard_for;
};

static void close_pipe(struct loop_fd *source, int *fd)
{
    loop_fd_stop(source);
    if (*fd >= 0)
        (void)close(*fd);
    *fd = -1;
}

static void release_output(struct proc_impl *impl, struct loop_fd *source, int *fd)
{
    loop_fd_stop(source);
    if (*fd >= 0 && impl->discard_for)
        proc_discard(source->loop, TAKE_FD(*fd), impl->discard_for);
    close_pipe(source, fd);
}

static void impl_free(struct proc_impl *impl)
{
    loop_timer_stop(&impl->deadline);
    loop_fd_stop(&impl->exit);
    close_pipe(&impl->in, &impl->in_fd);
    release_output(impl, &impl->out, &impl->out_fd);
    release_output(impl, &impl->error_out, &impl->error_fd);
    free(impl->discard_for);
    free(impl);
}

static void proc_on_exit_event(struct loop_fd *f, int events)
{
    struct proc_impl *impl = container_of(f, struct proc_impl, exit);
    struct proc *p = impl->owner;
    struct proc_exit end;
    int r = proc_collect(p->pidfd, &end);

    (void)events;
    if (r == -EAGAIN)
        return;
    if (r < 0) /* somebody else has reaped it: only its exit code is lost */
        end = (struct proc_exit){ .code = 255 };
    /* it may have ended by itself before the signal came */
    end.timed_out = impl->timed_out && end.signal == SIGKILL;
    if (impl->out_fd >= 0)
        (void)proc_read_pipe(impl->out_fd, &p->out, LIMIT_PROC_DRAIN_BYTES);
    if (impl->error_fd >= 0)
        (void)proc_read_pipe(impl->error_fd, &p->error_out, LIMIT_PROC_DRAIN_BYTES);
    impl_free(impl);
    p->impl = NULL;
    (void)close(p->pidfd);
    p->pidfd = -1;
    p->fn(p, &end);
}

static void on_out(struct loop_fd *f, int events)
{
    struct proc_impl *impl = container_of(f, struct proc_impl, out);

    (void)events;
    if (proc_read_pipe(impl->out_fd, &impl->owner->out, LIMIT_PROC_CAPTURE_BYTES))
        close_pipe(f, &impl->out_fd);
}

static void on_error_out(struct loop_fd *f, int events)
{
    struct proc_impl *impl = container_of(f, struct proc_impl, error_out);

    (void)events;
    if (proc_read_pipe(impl->error_fd, &impl->owner->error_out, LIMIT_PROC_CAPTURE_BYTES))
        close_pipe(f, &impl->error_fd);
}

static void on_in(struct loop_fd *f, int events)
{
    struct proc_impl *impl = container_of(f, struct proc_impl, in);
    ssize_t n = write(impl->in_fd, impl->input, impl->input_len);

    (void)events;
    if (n > 0) {
        impl->input += n;
        impl->input_len -= (size_t)n;
    } else if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (n <= 0 || impl->input_len == 0) /* all is written, or the child reads no more */
        close_pipe(f, &impl->in_fd);
}

static void proc_on_deadline(struct loop_timer *t)
{
    struct proc_impl *impl = container_of(t, struct proc_impl, deadline);

    impl->timed_out = true;
    proc_kill(impl->owner, SIGKILL);
}

void proc_init(struct proc *p, struct loop *loop, const char *name, proc_exit_fn fn)
{
    *p = (struct proc){ .loop = loop, .name = name, .fn = fn, .pidfd = -1 };
}

static struct proc_impl *impl_new(struct proc *p, const struct proc_launched *child, const struct proc_opts *opts)
{
    struct proc_impl *impl = NEW(struct proc_impl);

    impl->owner = p;
    impl->in_fd = child->in;
    impl->out_fd = child->out;
    impl->error_fd = child->error_out;
    impl->input = (const char *)opts->input;
    impl->input_len = opts->input_len;
    impl->outlives_owner = opts->outlives_owner;
    impl->discard_for = opts->discard_for ? xstrdup(opts->discard_for) : NULL;
    loop_fd_init(&impl->exit, p->loop, p->name, proc_on_exit_event);
    loop_fd_init(&impl->in, p->loop, p->name, on_in);
    loop_fd_init(&impl->out, p->loop, p->name, on_out);
    loop_fd_init(&impl->error_out, p->loop, p->name, on_error_out);
    loop_timer_init(&impl->deadline, p->loop, p->name, proc_on_deadline);
    return impl;
}

static int proc_watch(struct proc *p, struct proc_impl *impl)
{
    int r = loop_fd_start(&impl->exit, p->pidfd, LOOP_READ);

    if (r == 0 && impl->in_fd >= 0)
        r = loop_fd_start(&impl->in, impl->in_fd, LOOP_WRITE);
    if (r == 0 && impl->out_fd >= 0)
        r = loop_fd_start(&impl->out, impl->out_fd, LOOP_READ);
    if (r == 0 && impl->error_fd >= 0)
        r = loop_fd_start(&impl->error_out, impl->error_fd, LOOP_READ);
    return r;
}

int proc_start(struct proc *p, const struct proc_spec *spec, const struct proc_opts *opts, struct err *err)
{
    static const struct proc_opts no_opts = { .deadline_ms = 0 };
    struct proc_launched child;
    struct proc_impl *impl;
    size_t max_bytes;
    int r;

    if (!opts)
        opts = &no_opts;
    max_bytes = opts->capture_max_bytes ? opts->capture_max_bytes : LIMIT_PROC_CAPTURE_BYTES;
    if (p->impl)
        return err_set(err, -EBUSY, "%s: still running", spec->path);
    r = proc_launch(spec, opts->input != NULL, opts->capture_out, opts->capture_error, &child, err);
    if (r < 0)
        return r;
    buf_done(&p->out);
    buf_done(&p->error_out);
    buf_init(&p->out, max_bytes);
    buf_init(&p->error_out, max_bytes);
    p->pid = child.pid;
    p->pidfd = child.pidfd;
    impl = impl_new(p, &child, opts);
    p->impl = impl;
    r = proc_watch(p, impl);
    if (r < 0) {
        proc_done(p);
        return err_errno(err, -r, "%s: watch", spec->path);
    }
    if (opts->deadline_ms > 0)
        loop_timer_start(&impl->deadline, opts->deadline_ms);
    return 0;
}

int proc_capture_fd(const struct proc *p, int child_fd)
{
    const struct proc_impl *impl = p->impl;

    if (!impl)
        return -1;
    return child_fd == STDOUT_FILENO ? impl->out_fd : impl->error_fd;
}

void proc_kill(struct proc *p, int signum)
{
    if (p->impl)
        (void)syscall(SYS_pidfd_send_signal, p->pidfd, signum, NULL, 0); /* gone already is fine */
}

void proc_done(struct proc *p)
{
    struct proc_impl *impl = p->impl;

    if (impl) {
        if (!impl->outlives_owner)
            proc_kill(p, SIGKILL);
        impl_free(impl);
        p->impl = NULL;
        proc_reaper_start(p->loop, TAKE_FD(p->pidfd));
    }
    buf_done(&p->out);
    buf_done(&p->error_out);
}

/* ---- a child that a worker or a helper waits for ---- */

enum { AT_EXIT, AT_OUT, AT_ERROR, AT_NR };

struct deadline {
    int64_t end_ms; /* since boot; 0: none */
    bool passed;    /* the child has been sent SIGKILL */
    pid_t group;    /* the process group that the child leads, which is killed with it; 0: none */
};

/* Closes a pipe that is at its end, so that poll() skips it. */
static void read_pipe(struct pollfd *at, struct buf *buf, size_t limit)
{
    if (at->fd < 0 || !proc_read_pipe(at->fd, buf, limit))
        return;
    (void)close(at->fd);
    at->fd = -1;
}

/* The time that poll() may wait. Kills the child at the deadline; then poll() may wait without end. */
static int time_left_ms(struct deadline *deadline, int pidfd)
{
    int64_t left_ms = deadline->end_ms - clock_boot_ms();

    if (!deadline->end_ms || deadline->passed)
        return -1;
    if (left_ms > 0)
        return left_ms < 60000 ? (int)left_ms : 60000;
    (void)syscall(SYS_pidfd_send_signal, pidfd, SIGKILL, NULL, 0);
    if (deadline->group > 1) /* The child has not been reaped, so the id is still its own. */
        (void)kill(-deadline->group, SIGKILL);
    deadline->passed = true;
    return -1;
}

static int wait_for(struct pollfd at[AT_NR], struct deadline *deadline, struct buf *bufs[AT_NR],
                    struct proc_exit *ret_exit)
{
    for (;;) {
        int n = poll(at, AT_NR, time_left_ms(deadline, at[AT_EXIT].fd));
        int r = n < 0 && errno != EINTR ? -errno : -EAGAIN;

        for (int i = AT_OUT; i < AT_NR && n > 0; i++) {
            if (at[i].revents)
                read_pipe(&at[i], bufs[i], LIMIT_PROC_CAPTURE_BYTES);
        }
        if (n > 0 && at[AT_EXIT].revents)
            r = proc_collect(at[AT_EXIT].fd, ret_exit);
        if (r != -EAGAIN)
            return r;
    }
}

int proc_run(const struct proc_spec *spec, int64_t deadline_ms, struct buf *out, struct buf *error_out,
             struct proc_exit *ret_exit, struct err *err)
{
    struct buf *bufs[AT_NR] = { [AT_OUT] = out, [AT_ERROR] = error_out };
    struct proc_exit end = { .code = 0 };
    struct deadline deadline = { .end_ms = 0 };
    struct proc_launched child;
    struct pollfd at[AT_NR];
    int r;

    r = proc_launch(spec, false, out != NULL, error_out != NULL, &child, err);
    if (r < 0)
        return r;
    at[AT_EXIT] = (struct pollfd){ .fd = child.pidfd, .events = POLLIN };
    at[AT_OUT] = (struct pollfd){ .fd = child.out, .events = POLLIN };
    at[AT_ERROR] = (struct pollfd){ .fd = child.error_out, .events = POLLIN };
    if (deadline_ms > 0)
        deadline.end_ms = clock_boot_ms() + deadline_ms;
    deadline.group = spec->new_session ? child.pid : 0;
    r = wait_for(at, &deadline, bufs, &end);
    end.timed_out = deadline.passed && end.signal == SIGKILL;
    for (int i = AT_OUT; i < AT_NR; i++) {
        read_pipe(&at[i], bufs[i], LIMIT_PROC_DRAIN_BYTES);
        if (at[i].fd >= 0)
            (void)close(at[i].fd);
    }
    (void)close(child.pidfd);
    if (r < 0)
        return err_errno(err, -r, "%s: wait", spec->path);
    if (ret_exit)
        *ret_exit = end;
    return 0;
}
