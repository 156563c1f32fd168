/* SPDX-License-Identifier: Apache-2.0 */
#include "base/fiber.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/sanitizer.h"
#include "base/subject.h"

#if ADDRESS_SANITIZED
#include <sanitizer/asan_interface.h>
#include <sanitizer/common_interface_defs.h>
#include <sanitizer/lsan_interface.h>
#endif

#define STACK_BYTES ((size_t)(1 * MIB)) /* Only the pages that are used cost memory. */
#define GUARD_BYTES ((size_t)(64 * KIB))

/* A guarded stack takes two of the process's 65530 mappings, and users decide how many fibers there are: a pod can
 * have a thousand containers. So further stacks get no guard, and the kernel merges their mappings. */
enum { GUARDED_STACKS_MAX = 8192 };

struct context {
    ucontext_t registers;
    const void *stack; /* The sanitizer needs these two. */
    size_t stack_bytes;
};

struct fiber {
    struct context context;
    struct context *caller; /* where it goes at its next wait; NULL while it waits */
    struct list node;       /* in its group */
    char *mapping;          /* the guard and the stack; NULL before the start and after the end */
    struct loop_defer resume;
    fiber_fn run;
    void *user;
    uint64_t subject;
    struct fiber_event end;
    unsigned cancellation_holds;
    bool is_cancelled, is_detached;
};

struct fiber_timer {
    struct loop_timer timer;
    struct fiber *fiber;
};

struct fiber_watch {
    struct loop_fd source;
    struct fiber *fiber;
    bool is_ready;
};

struct fiber_job {
    struct worker_job job;
    struct fiber *fiber;
    fiber_worker_fn run;
    void *user;
    struct err *err;
    int result;
    bool is_done;
};

struct fiber_waiter {
    struct list node;
    struct fiber *fiber;
};

static _Thread_local struct context loop_context;
static _Thread_local struct fiber *current;
static _Thread_local size_t stacks_len;

/* ---- switching ---- */

#if ADDRESS_SANITIZED
/* The sanitizer must know of each switch. It warns about swapcontext(), so two other calls replace that. */
static void context_switch(struct context *from, const struct context *to)
{
    volatile bool is_resumed = false;
    void *fake_stack = NULL;

    if (getcontext(&from->registers) < 0)
        abort();
    if (is_resumed) {
        __sanitizer_finish_switch_fiber(fake_stack, NULL, NULL);
        return;
    }
    is_resumed = true;
    __sanitizer_start_switch_fiber(&fake_stack, to->stack, to->stack_bytes);
    (void)setcontext(&to->registers);
    abort();
}
#else
static void context_switch(struct context *from, const struct context *to)
{
    if (swapcontext(&from->registers, &to->registers) < 0)
        abort(); /* Its one cause is a filter that forbids sigprocmask(). */
}
#endif

static void fiber_main(void)
{
    struct fiber *f = current;

#if ADDRESS_SANITIZED
    __sanitizer_finish_switch_fiber(NULL, &f->caller->stack, &f->caller->stack_bytes);
#endif
    f->run(f->user);
    fiber_event_set(&f->end);

#if ADDRESS_SANITIZED
    __sanitizer_start_switch_fiber(NULL, f->caller->stack, f->caller->stack_bytes);
#endif
    (void)setcontext(&f->caller->registers);
    abort();
}

static void fiber_allocate_stack(struct fiber *f)
{
    f->mapping = mmap(NULL, GUARD_BYTES + STACK_BYTES, PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
    if (f->mapping == MAP_FAILED)
        out_of_memory();

    char *stack = f->mapping + GUARD_BYTES;
    if (stacks_len++ < GUARDED_STACKS_MAX && mprotect(f->mapping, GUARD_BYTES, PROT_NONE) < 0)
        out_of_memory();
    if (stacks_len > GUARDED_STACKS_MAX) /* Before Linux 6.7, merged stacks would get huge pages. */
        (void)madvise(f->mapping, GUARD_BYTES + STACK_BYTES, MADV_NOHUGEPAGE);
#if ADDRESS_SANITIZED
    __lsan_register_root_region(stack, STACK_BYTES); /* A program may exit while a fiber waits. */
#endif

    if (getcontext(&f->context.registers) < 0)
        abort();
    f->context.stack = stack;
    f->context.stack_bytes = STACK_BYTES;
    f->context.registers.uc_stack = (stack_t){ .ss_sp = stack, .ss_size = STACK_BYTES };
    makecontext(&f->context.registers, fiber_main, 0);
}

static void fiber_release_stack(struct fiber *f)
{
#if ADDRESS_SANITIZED
    __lsan_unregister_root_region(f->context.stack, STACK_BYTES);
    __asan_unpoison_memory_region(f->context.stack, STACK_BYTES);
#endif
    stacks_len--;
    (void)munmap(TAKE_PTR(f->mapping), GUARD_BYTES + STACK_BYTES);
}

/* Runs the fiber until its next wait. */
static void fiber_enter(struct fiber *f)
{
    struct fiber *const previous = current;
    SUBJECT_SCOPE(f->subject);

    if (!f->mapping)
        fiber_allocate_stack(f);

    f->caller = previous ? &previous->context : &loop_context;
    current = f;
    context_switch(f->caller, &f->context);
    current = previous;
    f->caller = NULL;
    f->subject = subject_current();
    if (!fiber_is_done(f))
        return;

    loop_defer_stop(&f->resume);
    list_remove(&f->node);
    fiber_release_stack(f);
    if (f->is_detached)
        free(f);
}

/* Only the loop's own callbacks call this. */
static void fiber_resume(struct fiber *f)
{
    assert(!current); /* A fiber must not run the loop. */
    fiber_enter(f);
}

static void fiber_on_wake(struct loop_defer *d)
{
    fiber_resume(container_of(d, struct fiber, resume));
}

static void fiber_suspend(void)
{
    struct fiber *f = fiber_current();

    context_switch(&f->context, f->caller);
}

/* ---- the lifecycle ---- */

static struct fiber *fiber_new(struct loop *loop, const char *name, fiber_fn run, void *user)
{
    struct fiber *f = NEW(struct fiber);

    f->run = run;
    f->user = user;
    f->subject = subject_current();
    loop_defer_init(&f->resume, loop, name, fiber_on_wake);
    return f;
}

struct fiber *fiber_start(struct loop *loop, const char *name, fiber_fn run, void *user)
{
    struct fiber *f = fiber_new(loop, name, run, user);

    fiber_wake(f);
    return f;
}

struct fiber *fiber_start_detached(struct loop *loop, const char *name, fiber_fn run, void *user)
{
    struct fiber *f = fiber_start(loop, name, run, user);

    f->is_detached = true;
    return f;
}

bool fiber_is_done(const struct fiber *f)
{
    return f->end.is_set;
}

struct fiber *fiber_free(struct fiber *f)
{
    if (!f)
        return NULL;

    assert(!f->is_detached && f != current);
    fiber_cancel(f);
    if (current) {
        FIBER_UNCANCELLABLE;
        (void)fiber_join(f);
    }
    while (!fiber_is_done(f))
        (void)loop_once(f->resume.loop, -1);
    free(f);
    return NULL;
}

void fiber_wake(struct fiber *f)
{
    if (!fiber_is_done(f))
        loop_defer_start(&f->resume);
}

void fiber_wake_now(struct fiber *f)
{
    if (f->caller || fiber_is_done(f))
        return;
    loop_defer_stop(&f->resume);
    fiber_enter(f);
}

struct fiber *fiber_current(void)
{
    assert(current);
    return current;
}

struct loop *fiber_loop(void)
{
    return fiber_current()->resume.loop;
}

/* ---- groups ---- */

void fiber_spawn(struct fiber_group *group, struct loop *loop, const char *name, fiber_fn run, void *user)
{
    struct fiber *f = fiber_new(loop, name, run, user);

    f->is_detached = true;
    if (group) {
        if (fiber_group_is_empty(group))
            list_init(&group->fibers);
        list_push_back(&group->fibers, &f->node);
    }
    fiber_enter(f);
}

bool fiber_group_is_empty(const struct fiber_group *group)
{
    return !list_linked(&group->fibers);
}

void fiber_group_cancel(struct fiber_group *group)
{
    while (!fiber_group_is_empty(group)) {
        struct fiber *f = list_entry(group->fibers.next, struct fiber, node);

        list_remove(&f->node);
        fiber_cancel(f);
    }
}

void fiber_group_cancel_now(struct fiber_group *group)
{
    while (!fiber_group_is_empty(group)) {
        struct fiber *f = list_entry(group->fibers.next, struct fiber, node);

        list_remove(&f->node);
        fiber_cancel(f);
        fiber_wake_now(f);
    }
}

/* ---- cancellation ---- */

void fiber_cancel(struct fiber *f)
{
    if (!f)
        return;
    f->is_cancelled = true;
    fiber_wake(f);
}

bool fiber_is_cancelled(void)
{
    const struct fiber *f = fiber_current();

    return f->is_cancelled && f->cancellation_holds == 0;
}

int fiber_check_cancelled(struct err *err)
{
    return fiber_is_cancelled() ? err_set(err, -ECANCELED, "cancelled") : 0;
}

struct fiber *fiber_hold_cancellation(void)
{
    struct fiber *f = fiber_current();

    f->cancellation_holds++;
    return f;
}

void fiber_allow_cancellation(struct fiber *const *f)
{
    (*f)->cancellation_holds--;
}

/* ---- waiting for the loop's sources ---- */

int fiber_wait(void)
{
    if (!fiber_is_cancelled())
        fiber_suspend();
    return fiber_is_cancelled() ? -ECANCELED : 0;
}

static void fiber_on_timer(struct loop_timer *t)
{
    fiber_resume(container_of(t, struct fiber_timer, timer)->fiber);
}

static void fiber_timer_init(struct fiber_timer *t)
{
    t->fiber = fiber_current();
    loop_timer_init(&t->timer, fiber_loop(), t->fiber->resume.name, fiber_on_timer);
}

int fiber_sleep(int64_t ms)
{
    struct fiber_timer t;
    int r = 0;

    fiber_timer_init(&t);
    loop_timer_start(&t.timer, ms);
    while (r == 0 && loop_timer_running(&t.timer))
        r = fiber_wait();
    loop_timer_stop(&t.timer);
    return r;
}

static void fiber_on_fd(struct loop_fd *source, int events)
{
    struct fiber_watch *watch = container_of(source, struct fiber_watch, source);

    (void)events;
    watch->is_ready = true;
    fiber_resume(watch->fiber);
}

int fiber_wait_fd(int fd, int events, int64_t timeout_ms)
{
    struct fiber_watch watch = { .fiber = fiber_current() };
    struct fiber_timer timeout;

    fiber_timer_init(&timeout);
    if (timeout_ms >= 0)
        loop_timer_start(&timeout.timer, timeout_ms);
    loop_fd_init(&watch.source, fiber_loop(), watch.fiber->resume.name, fiber_on_fd);

    int r = loop_fd_start(&watch.source, fd, events);
    while (r == 0 && !watch.is_ready) {
        if (timeout_ms >= 0 && !loop_timer_running(&timeout.timer))
            r = -ETIMEDOUT;
        else
            r = fiber_wait();
    }

    loop_fd_stop(&watch.source);
    loop_timer_stop(&timeout.timer);
    return r;
}

static void fiber_job_run(struct worker_job *job)
{
    struct fiber_job *j = container_of(job, struct fiber_job, job);

    j->result = j->run(j->user, j->err);
}

static void fiber_job_on_done(struct worker_job *job)
{
    struct fiber_job *j = container_of(job, struct fiber_job, job);

    j->is_done = true;
    fiber_resume(j->fiber);
}

int fiber_run_on_worker(enum worker_class class_, fiber_worker_fn run, void *user, struct err *err)
{
    struct fiber_job j = { .fiber = fiber_current(), .run = run, .user = user, .err = err };
    const int r = fiber_check_cancelled(err);

    if (r < 0)
        return r;
    worker_submit(fiber_loop(), class_, &j.job, fiber_job_run, fiber_job_on_done);
    while (!j.is_done)
        fiber_suspend();
    return j.result;
}

/* ---- waiting for other fibers and callbacks ---- */

void fiber_event_set(struct fiber_event *e)
{
    e->is_set = true;
    if (e->waiter)
        fiber_wake(e->waiter);
}

int fiber_event_wait(struct fiber_event *e)
{
    int r = 0;

    assert(!e->waiter);
    e->waiter = fiber_current();
    while (r == 0 && !e->is_set)
        r = fiber_wait();
    e->waiter = NULL;
    return e->is_set ? 0 : r;
}

int fiber_join(struct fiber *f)
{
    return fiber_event_wait(&f->end);
}

void fiber_queue_init(struct fiber_queue *q)
{
    list_init(&q->waiters);
}

int fiber_queue_wait(struct fiber_queue *q)
{
    struct fiber_waiter waiter = { .fiber = fiber_current() };

    list_push_back(&q->waiters, &waiter.node);
    const int r = fiber_wait();
    list_remove(&waiter.node);
    return r;
}

void fiber_queue_wake_all(struct fiber_queue *q)
{
    const struct fiber_waiter *waiter;

    list_each(waiter, &q->waiters, struct fiber_waiter, node)
        fiber_wake(waiter->fiber);
}
