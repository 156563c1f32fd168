/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop.c - the event loop, on libuv.
 *
 * One round: due timers, then one wait for descriptors and finished worker jobs, then deferred calls.
 */
#include "base/loop.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/subject.h"
#include "base/transient.h"
#include "base/worker.h"
#include "loop_impl.h"

#undef clock_gettime /* The CPU time of a thread is not a time that a simulator replaces. */

uint64_t loop_enter(void)
{
    return uv_hrtime();
}

static void keep_longest(struct loop_longest *longest, int64_t ns, const char *name)
{
    if (ns > longest->ns)
        *longest = (struct loop_longest){ .ns = ns, .source = name };
}

/* Returns the thread's CPU time since the last reading. Reading it is a system call, so that is done at most once in a
 * millisecond. All callbacks that ended since the last reading therefore took less than a millisecond together. */
static int64_t cpu_since_last_reading(struct loop *loop, uint64_t now_ns)
{
    struct timespec t;

    if (now_ns - loop->cpu_read_ns < NS_PER_MS || clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t) < 0)
        return 0;
    const int64_t cpu_ns = (int64_t)t.tv_sec * NS_PER_S + t.tv_nsec;
    loop->cpu_read_ns = now_ns;
    return cpu_ns - TAKE(loop->cpu_ns, cpu_ns);
}

void loop_leave(struct loop *loop, const char *name, uint64_t entered_ns)
{
    const uint64_t now_ns = uv_hrtime();
    const int64_t took_ns = (int64_t)(now_ns - entered_ns), cpu_ns = cpu_since_last_reading(loop, now_ns);

    loop->callbacks++;
    name = name ? name : "unnamed";
    keep_longest(&loop->stats.wall, took_ns, name);
    keep_longest(&loop->stats.cpu, cpu_ns < took_ns ? cpu_ns : took_ns, name);
    if (loop->on_slow && took_ns / NS_PER_MS > LIMIT_LOOP_CALLBACK_MS)
        loop->on_slow(name, took_ns / NS_PER_MS);
}

struct loop_stats loop_stats(const struct loop *loop)
{
    return loop->stats;
}

uint64_t loop_callbacks(const struct loop *loop)
{
    return loop->callbacks;
}

/*
 * ---- timers that are never early ----
 *
 * libuv counts in whole milliseconds from a time it took at the start of the round. We add what has passed since then,
 * rounded up, so that a delay is at least as long as requested, and do not move the loop's time: libuv runs due timers
 * until none is left, so a time that moved while they run would let them starve descriptors.
 */

struct timer_impl {
    uv_timer_t uv;
    struct loop_timer *owner; /* NULL: in the pool */
    struct list node;
};

static void loop_timer_release(struct loop_timer *t)
{
    struct timer_impl *impl = (struct timer_impl *)t->impl;

    t->impl = NULL;
    impl->owner = NULL;
    list_remove(&impl->node);
    list_push_front(&t->loop->timers_free, &impl->node);
}

static void on_timeout(uv_timer_t *uv)
{
    struct loop_timer *t = container_of(uv, struct timer_impl, uv)->owner;
    struct loop *loop = t->loop;
    const char *name = t->name;
    uint64_t entered_ns = loop_enter();
    SUBJECT_SCOPE(t->subject);

    loop_timer_release(t);
    loop->in_timer = true;
    t->fn(t);
    loop->in_timer = false;
    loop_leave(loop, name, entered_ns);
}

static struct timer_impl *loop_timer_acquire(struct loop *loop)
{
    struct timer_impl *impl = list_first(&loop->timers_free, struct timer_impl, node);

    if (impl) {
        list_remove(&impl->node);
    } else {
        impl = NEW(struct timer_impl);
        (void)uv_timer_init(&loop->uv, &impl->uv);
    }
    list_push_back(&loop->timers, &impl->node);
    return impl;
}

static uint64_t passed_ms(struct loop *loop)
{
    uint64_t now_ms = (uv_hrtime() + 999999u) / 1000000u, round_ms = uv_now(&loop->uv);

    return now_ms > round_ms ? now_ms - round_ms : 0;
}

void loop_timer_init(struct loop_timer *t, struct loop *loop, const char *name, loop_timer_fn fn)
{
    *t = (struct loop_timer){ .loop = loop, .name = name, .fn = fn, .subject = subject_current() };
}

void loop_timer_start(struct loop_timer *t, int64_t delay_ms)
{
    struct timer_impl *impl = (struct timer_impl *)t->impl;
    uint64_t wait_ms;

    if (!impl) {
        impl = loop_timer_acquire(t->loop);
        impl->owner = t;
        t->impl = impl;
    }
    /* 0 from a timer's callback would run in this very round, and again, without end */
    wait_ms = delay_ms > 0 ? (uint64_t)delay_ms + passed_ms(t->loop) : t->loop->in_timer;
    (void)uv_timer_start(&impl->uv, on_timeout, wait_ms, 0);
}

void loop_timer_stop(struct loop_timer *t)
{
    struct timer_impl *impl = (struct timer_impl *)t->impl;

    if (!impl)
        return;
    (void)uv_timer_stop(&impl->uv);
    loop_timer_release(t);
}

bool loop_timer_running(const struct loop_timer *t)
{
    return t->impl != NULL;
}

static void loop_timers_free(struct loop *loop)
{
    struct timer_impl *impl;

    list_each(impl, &loop->timers, struct timer_impl, node)
        free(impl);
    list_each(impl, &loop->timers_free, struct timer_impl, node)
        free(impl);
}

/*
 * ---- readiness of descriptors: an epoll set of our own, which libuv watches as one descriptor ----
 *
 * libuv's poll handles would make every watched descriptor non-blocking, give up on one that reports an error, and
 * cannot move to another descriptor without being closed. Here an error or a hang-up is readiness (the next read or
 * write returns it), a paused source costs nothing, and impls are pooled. An impl that is stopped while a batch of
 * events is delivered is pooled only after the batch, because the batch may still name it.
 */

#define BATCH_EVENTS 64

struct fd_impl {
    struct loop_fd *owner; /* NULL: stopped */
    int events;            /* wanted; 0: paused, not in the epoll set */
    int postponed;         /* events that are to be watched as soon as a shortage has passed */
    struct list node;
};

static const struct {
    int events;
    uint32_t epoll;
} translation[] = {
    { LOOP_READ, EPOLLIN },
    { LOOP_WRITE, EPOLLOUT },
    { LOOP_HANGUP, EPOLLRDHUP },
    { LOOP_URGENT, EPOLLPRI },
};

static uint32_t to_epoll(int events)
{
    uint32_t bits = 0;

    for (size_t i = 0; i < ARRAY_LEN(translation); i++)
        bits |= events & translation[i].events ? translation[i].epoll : 0;
    return bits;
}

static int from_epoll(uint32_t bits, int wanted)
{
    int events = 0;

    for (size_t i = 0; i < ARRAY_LEN(translation); i++)
        events |= bits & translation[i].epoll ? translation[i].events : 0;
    events &= wanted;
    if (bits & (EPOLLHUP | EPOLLERR))
        events |= LOOP_HANGUP | (wanted & (LOOP_READ | LOOP_WRITE));
    return events;
}

static void loop_fd_deliver(struct loop *loop, const struct epoll_event *event)
{
    struct fd_impl *impl = (struct fd_impl *)event->data.ptr;
    struct loop_fd *f = impl->owner;
    int events = f ? from_epoll(event->events, impl->events) : 0;
    const char *name;
    uint64_t entered_ns;

    if (!events || !impl->events)
        return;
    SUBJECT_SCOPE(f->subject);
    name = f->name;
    entered_ns = loop_enter();
    f->fn(f, events);
    loop_leave(loop, name, entered_ns);
}

static void loop_fd_on_ready(uv_poll_t *poll, int status, int uv_events)
{
    struct loop *loop = container_of(poll, struct loop, epoll);
    struct epoll_event batch[BATCH_EVENTS];
    int n = epoll_wait(loop->epoll_fd, batch, BATCH_EVENTS, 0);

    (void)status;
    (void)uv_events;
    loop->in_fds = true;
    for (int i = 0; i < n; i++)
        loop_fd_deliver(loop, &batch[i]);
    loop->in_fds = false;
    while (!list_empty(&loop->fds_stopped)) {
        struct list *node = loop->fds_stopped.next;

        list_remove(node);
        list_push_front(&loop->fds_free, node);
    }
}

static int loop_fds_init(struct loop *loop)
{
    int r;

    loop->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    if (loop->epoll_fd < 0)
        return -errno;
    r = uv_poll_init(&loop->uv, &loop->epoll, loop->epoll_fd);
    if (r < 0)
        return r;
    r = uv_poll_start(&loop->epoll, UV_READABLE, loop_fd_on_ready);
    uv_unref((uv_handle_t *)&loop->epoll);
    return r;
}

static void loop_fds_free(struct loop *loop)
{
    struct list *lists[] = { &loop->fds, &loop->fds_free, &loop->fds_stopped };
    struct fd_impl *impl;

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        list_each(impl, lists[i], struct fd_impl, node)
            free(impl);
    }
    if (loop->epoll_fd >= 0)
        (void)close(loop->epoll_fd);
}

enum { FDS_RETRY_MS = 100 };

/* The epoll set follows impl->events; armed sources keep the loop alive. */
static int loop_fd_set_events(struct loop *loop, struct fd_impl *impl, int fd, int events)
{
    struct epoll_event event = { .events = to_epoll(events), .data = { .ptr = impl } };
    int op = !impl->events ? EPOLL_CTL_ADD : events ? EPOLL_CTL_MOD : EPOLL_CTL_DEL;

    impl->postponed = 0;
    if (!impl->events && !events)
        return 0;
    if (epoll_ctl(loop->epoll_fd, op, fd, &event) < 0 && op != EPOLL_CTL_DEL) {
        if (!errno_is_shortage(-errno))
            return -errno;
        impl->postponed = events;
        if (!loop_timer_running(&loop->fds_retry))
            loop_timer_start(&loop->fds_retry, FDS_RETRY_MS);
        return 0;
    }
    if (op == EPOLL_CTL_ADD && loop->fds_armed++ == 0)
        uv_ref((uv_handle_t *)&loop->epoll);
    if (op == EPOLL_CTL_DEL && --loop->fds_armed == 0)
        uv_unref((uv_handle_t *)&loop->epoll);
    impl->events = events;
    return 0;
}

static void loop_fds_on_retry(struct loop_timer *t)
{
    struct fd_impl *impl;

    list_each(impl, &t->loop->fds, struct fd_impl, node) {
        if (impl->postponed)
            (void)loop_fd_set_events(t->loop, impl, impl->owner->fd, impl->postponed);
    }
}

static struct fd_impl *loop_fd_acquire(struct loop *loop)
{
    struct fd_impl *impl = list_first(&loop->fds_free, struct fd_impl, node);

    if (impl)
        list_remove(&impl->node);
    else
        impl = NEW(struct fd_impl);
    list_push_back(&loop->fds, &impl->node);
    return impl;
}

void loop_fd_init(struct loop_fd *f, struct loop *loop, const char *name, loop_fd_fn fn)
{
    *f = (struct loop_fd){ .loop = loop, .name = name, .fn = fn, .subject = subject_current(), .fd = -1 };
}

int loop_fd_start(struct loop_fd *f, int fd, int events)
{
    struct fd_impl *impl;
    int r;

    if (f->impl && f->fd != fd)
        loop_fd_stop(f);
    impl = (struct fd_impl *)f->impl;
    if (!impl) {
        impl = loop_fd_acquire(f->loop);
        impl->owner = f;
        f->impl = impl;
        f->fd = fd;
    }
    r = loop_fd_set_events(f->loop, impl, fd, events);
    if (r < 0)
        loop_fd_stop(f);
    return r;
}

void loop_fd_stop(struct loop_fd *f)
{
    struct fd_impl *impl = (struct fd_impl *)f->impl;

    if (!impl)
        return;
    (void)loop_fd_set_events(f->loop, impl, f->fd, 0);
    f->impl = NULL;
    f->fd = -1;
    impl->owner = NULL;
    list_remove(&impl->node);
    list_push_front(f->loop->in_fds ? &f->loop->fds_stopped : &f->loop->fds_free, &impl->node);
}

/* ---- calls at the end of the round. Those started by such a call wait for the next round ---- */

struct defer_impl {
    struct loop_defer *owner;
    struct list node;
};

static void loop_defer_release(struct loop_defer *d)
{
    struct defer_impl *impl = (struct defer_impl *)d->impl;

    d->impl = NULL;
    list_remove(&impl->node);
    list_push_front(&d->loop->defers_free, &impl->node);
}

static void stay_awake(uv_idle_t *idle)
{
    (void)idle;
}

static void run_due(uv_check_t *check)
{
    struct loop *loop = container_of(check, struct loop, defer_check);
    struct list now;

    if (list_empty(&loop->defers_due))
        return;
    list_push_front(&loop->defers_due, &now); /* takes over the whole list */
    list_remove(&loop->defers_due);
    while (!list_empty(&now)) {
        struct loop_defer *d = list_first(&now, struct defer_impl, node)->owner;
        const char *name = d->name;
        uint64_t entered_ns = loop_enter();
        SUBJECT_SCOPE(d->subject);

        loop_defer_release(d);
        d->fn(d);
        loop_leave(loop, name, entered_ns);
    }
    if (list_empty(&loop->defers_due))
        (void)uv_idle_stop(&loop->defer_idle);
}

static void loop_defers_free(struct loop *loop)
{
    struct defer_impl *impl;

    list_each(impl, &loop->defers_due, struct defer_impl, node)
        free(impl);
    list_each(impl, &loop->defers_free, struct defer_impl, node)
        free(impl);
}

void loop_defer_init(struct loop_defer *d, struct loop *loop, const char *name, loop_defer_fn fn)
{
    *d = (struct loop_defer){ .loop = loop, .name = name, .fn = fn, .subject = subject_current() };
}

void loop_defer_start(struct loop_defer *d)
{
    struct defer_impl *impl;

    if (d->impl)
        return;
    impl = list_first(&d->loop->defers_free, struct defer_impl, node);
    if (impl)
        list_remove(&impl->node);
    else
        impl = NEW(struct defer_impl);
    impl->owner = d;
    d->impl = impl;
    list_push_back(&d->loop->defers_due, &impl->node);
    (void)uv_idle_start(&d->loop->defer_idle, stay_awake);
}

void loop_defer_stop(struct loop_defer *d)
{
    if (!d->impl)
        return;
    loop_defer_release(d);
    if (list_empty(&d->loop->defers_due))
        (void)uv_idle_stop(&d->loop->defer_idle);
}

/* ---- signals of the process: few and rare, so each gets a libuv handle and gives it back ---- */

struct signal_impl {
    uv_signal_t uv;
    struct loop_signal *owner;
};

static void loop_signal_on_signal(uv_signal_t *uv, int signum)
{
    struct loop_signal *s = container_of(uv, struct signal_impl, uv)->owner;
    struct loop *loop;
    uint64_t entered_ns;

    if (!s)
        return;
    loop = s->loop;
    entered_ns = loop_enter();
    s->fn(s, signum);
    loop_leave(loop, "signal", entered_ns);
}

static void on_closed(uv_handle_t *handle)
{
    free(container_of((uv_signal_t *)handle, struct signal_impl, uv));
}

int loop_signal_start(struct loop_signal *s, struct loop *loop, int signum, loop_signal_fn fn)
{
    struct signal_impl *impl = NEW(struct signal_impl);
    int r;

    r = uv_signal_init(&loop->uv, &impl->uv);
    if (r < 0) {
        free(impl);
        return r;
    }
    impl->owner = s;
    *s = (struct loop_signal){ .loop = loop, .fn = fn, .impl = impl };
    r = uv_signal_start(&impl->uv, loop_signal_on_signal, signum);
    if (r < 0)
        loop_signal_stop(s);
    return r;
}

void loop_signal_stop(struct loop_signal *s)
{
    struct signal_impl *impl = (struct signal_impl *)s->impl;

    if (!impl)
        return;
    s->impl = NULL;
    impl->owner = NULL;
    uv_close((uv_handle_t *)&impl->uv, on_closed);
}

/* ---- the loop ---- */

static void refresh_time(uv_prepare_t *prepare)
{
    uv_update_time(prepare->loop);
}

int loop_new(struct loop **ret_loop, struct err *err)
{
    struct loop *loop = NEW(struct loop);
    struct list *lists[] = { &loop->timers,      &loop->timers_free,  &loop->fds,
                             &loop->fds_free,    &loop->fds_stopped,  &loop->defers_due,
                             &loop->defers_free, &loop->proc_reapers, &loop->proc_discards };
    int r;

    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        list_init(lists[i]);
    list_init(&loop->isolated);
    loop->epoll_fd = -1;
    loop_timer_init(&loop->fds_retry, loop, "loop", loop_fds_on_retry);
    loop->stats.wall.source = loop->stats.cpu.source = "";
    r = uv_loop_init(&loop->uv);
    if (r < 0) {
        free(loop);
        return err_errno(err, -r, "event loop");
    }
    (void)uv_prepare_init(&loop->uv, &loop->before_poll);
    (void)uv_prepare_start(&loop->before_poll, refresh_time);
    uv_unref((uv_handle_t *)&loop->before_poll);
    (void)uv_timer_init(&loop->uv, &loop->once);
    loop->workers = worker_pool_new();
    (void)uv_idle_init(&loop->uv, &loop->defer_idle);
    (void)uv_check_init(&loop->uv, &loop->defer_check);
    uv_unref((uv_handle_t *)&loop->defer_check);
    r = uv_check_start(&loop->defer_check, run_due);
    if (r == 0)
        r = loop_fds_init(loop);
    if (r < 0) {
        loop_free(loop);
        return err_errno(err, -r, "event loop");
    }
    /* A peer that closes its end is an error of that write, not the end of the program. */
    (void)signal(SIGPIPE, SIG_IGN);
    *ret_loop = loop;
    return 0;
}

static void close_handle(uv_handle_t *handle, void *user)
{
    (void)user;
    if (!uv_is_closing(handle))
        uv_close(handle, NULL);
}

struct loop *loop_free(struct loop *loop)
{
    if (!loop)
        return NULL;
    worker_drain(loop);
    proc_reapers_free(loop);
    proc_discards_free(loop);
    isolated_children_free(loop);
    uv_walk(&loop->uv, close_handle, NULL);
    (void)uv_run(&loop->uv, UV_RUN_DEFAULT);
    (void)uv_loop_close(&loop->uv);
    loop_timers_free(loop);
    loop_fds_free(loop);
    loop_defers_free(loop);
    worker_pool_free(loop->workers);
    free(loop);
    return NULL;
}

void loop_run(struct loop *loop)
{
    (void)cpu_since_last_reading(loop, uv_hrtime()); /* The program's start is not part of the first callback. */
    (void)uv_run(&loop->uv, UV_RUN_DEFAULT);
}

void loop_stop(struct loop *loop)
{
    uv_stop(&loop->uv);
}

/* On a busy machine the time may be over before uv_run() looks at it first: it would then wait for whatever comes
 * next. */
static void loop_enough(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

bool loop_once(struct loop *loop, int timeout_ms)
{
    if (!uv_loop_alive(&loop->uv))
        return false;
    if (timeout_ms > 0) {
        uv_update_time(&loop->uv);
        (void)uv_timer_start(&loop->once, loop_enough, (uint64_t)timeout_ms, 0);
    }
    (void)uv_run(&loop->uv, timeout_ms == 0 ? UV_RUN_NOWAIT : UV_RUN_ONCE);
    (void)uv_timer_stop(&loop->once);
    return uv_loop_alive(&loop->uv) != 0;
}

void loop_on_slow(struct loop *loop, loop_slow_fn fn)
{
    loop->on_slow = fn;
}
