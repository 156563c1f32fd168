/* SPDX-License-Identifier: Apache-2.0 */
#include "layer_watch.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"

#undef clock_gettime /* It reads the CPU time of another process, which no simulation replaces. */

/* Counting checks, and not time, makes a pause of this process or of the machine harmless. */
#define CHECKS_PER_TIMEOUT 4

/* ---- memory ---- */

/* A helper that has gone or does not read needs no response. */
static void watch_on_granted(struct memory_claim *c)
{
    struct layer_watch *w = container_of(c, struct layer_watch, claim);

    w->idle_checks = 0;
    (void)send(w->socket_fd, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void watch_on_request(struct loop_fd *f, int events)
{
    struct layer_watch *w = container_of(f, struct layer_watch, socket);
    uint64_t bytes = 0;

    (void)events;
    const ssize_t n = recv(w->socket_fd, &bytes, sizeof(bytes), MSG_DONTWAIT);
    if (n == 0) /* The helper has shut the socket down. */
        loop_fd_stop(f);
    if (n == sizeof(bytes) && w->pid > 0)
        memory_claim_set(&w->claim, bytes);
}

/* ---- stalls ---- */

static int64_t process_cpu_ns(pid_t pid)
{
    struct timespec time;
    clockid_t clock;

    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &time) < 0)
        return -1;
    return ns_from_seconds(time.tv_sec, time.tv_nsec);
}

static bool helper_has_work(const struct layer_watch *w)
{
    struct pollfd input = { .fd = w->input_fd, .events = POLLIN };

    if (w->input_fd >= 0 && poll(&input, 1, 0) <= 0)
        return false;
    /* After the end of its input, it waits for the lower layers, but never with memory of the budget. */
    return (input.revents & POLLIN) || w->has_below || memory_claim_is_holding(&w->claim);
}

static void watch_on_check(struct loop_timer *t)
{
    struct layer_watch *w = container_of(t, struct layer_watch, timer);
    const bool is_waiting = memory_claim_is_waiting(&w->claim);
    const int64_t cpu_ns = process_cpu_ns(w->pid);
    const bool has_run = cpu_ns < 0 || cpu_ns != w->cpu_ns;

    w->cpu_ns = cpu_ns;
    if (has_run || (!is_waiting && !helper_has_work(w)))
        w->idle_checks = 0;
    else
        w->idle_checks++;

    if (w->idle_checks >= CHECKS_PER_TIMEOUT && !is_waiting) {
        w->on_stall(w);
        return;
    }
    if (w->idle_checks >= CHECKS_PER_TIMEOUT)
        memory_claim_set_overdue(&w->claim);
    loop_timer_start(t, w->timeout_ms / CHECKS_PER_TIMEOUT);
}

/* ---- the interface ---- */

int layer_watch_init(struct layer_watch *w, const struct layer_watch_opts *opts,
                     void (*on_stall)(struct layer_watch *w), struct err *err)
{
    int sockets[2];

    *w = (struct layer_watch){
        .on_stall = on_stall,
        .helper_fd = -1,
        .timeout_ms = opts->timeout_ms,
        .claim = { .budget = opts->memory, .image = opts->image, .on_granted = watch_on_granted },
        .socket_fd = -1,
        .input_fd = -1,
    };
    loop_fd_init(&w->socket, opts->loop, "unpacker's memory", watch_on_request);
    loop_timer_init(&w->timer, opts->loop, "unpacker's progress", watch_on_check);
    if (!opts->memory)
        return 0;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) < 0)
        return err_errno(err, errno, "socketpair");
    w->socket_fd = sockets[0];
    w->helper_fd = sockets[1];

    const int r = loop_fd_start(&w->socket, w->socket_fd, LOOP_READ);
    return r < 0 ? err_errno(err, -r, "watch the unpacker's socket") : 0;
}

void layer_watch_done(struct layer_watch *w)
{
    layer_watch_stop(w);
    loop_fd_stop(&w->socket);
    cleanup_close(&w->socket_fd);
    cleanup_close(&w->helper_fd);
}

void layer_watch_start(struct layer_watch *w, pid_t pid, int input_fd)
{
    w->pid = pid;
    w->input_fd = input_fd;
    w->cpu_ns = -1;
    w->idle_checks = 0;
    loop_timer_start(&w->timer, w->timeout_ms / CHECKS_PER_TIMEOUT);
}

void layer_watch_stop(struct layer_watch *w)
{
    w->pid = 0;
    w->input_fd = -1;
    loop_timer_stop(&w->timer);
    memory_claim_set(&w->claim, 0);
}
