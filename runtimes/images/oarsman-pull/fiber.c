/* SPDX-License-Identifier: Apache-2.0 */
#include "fiber.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/sanitizer.h"

#if ADDRESS_SANITIZED
#include <sanitizer/asan_interface.h>
#include <sanitizer/common_interface_defs.h>
#endif

#define STACK_BYTES ((size_t)(1 * MIB)) /* Only the pages that are used cost memory. */
#define GUARD_BYTES ((size_t)(64 * KIB))

struct context {
    ucontext_t registers;
    const void *stack; /* The sanitizer needs these two. */
    size_t stack_bytes;
};

struct fiber {
    struct context context;
    char *mapping;
    struct loop_defer resume;
    void (*run)(void *user);
    void *user;
    struct fiber *joiner;
    bool is_cancelled, is_done;
};

struct fiber_timer {
    struct loop_timer timer;
    struct fiber *fiber;
};

struct fiber_watch {
    struct loop_fd source;
    struct fiber *fiber;
};

struct fiber_waiter {
    struct list node;
    struct fiber *fiber;
};

/* Every switch is between the loop and one fiber. */
static struct context loop_context;
static struct fiber *current;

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
    __sanitizer_finish_switch_fiber(NULL, &loop_context.stack, &loop_context.stack_bytes);
#endif
    f->run(f->user);
    f->is_done = true;
    loop_defer_stop(&f->resume);
    if (f->joiner)
        fiber_wake(f->joiner);

#if ADDRESS_SANITIZED
    __sanitizer_start_switch_fiber(NULL, loop_context.stack, loop_context.stack_bytes);
#endif
    (void)setcontext(&loop_context.registers);
    abort();
}

static void fiber_on_resume(struct loop_defer *d)
{
    assert(!current);
    current = container_of(d, struct fiber, resume);
    context_switch(&loop_context, &current->context);
    current = NULL;
}

static void fiber_suspend(void)
{
    context_switch(&fiber_current()->context, &loop_context);
}

/* ---- the lifecycle ---- */

static void fiber_prepare_context(struct fiber *f)
{
    f->mapping = mmap(NULL, GUARD_BYTES + STACK_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    if (f->mapping == MAP_FAILED)
        abort(); /* The one cause of these three failures is a lack of memory. */
    if (mprotect(f->mapping + GUARD_BYTES, STACK_BYTES, PROT_READ | PROT_WRITE) < 0)
        abort();
    if (getcontext(&f->context.registers) < 0)
        abort();

    f->context.stack = f->mapping + GUARD_BYTES;
    f->context.stack_bytes = STACK_BYTES;
    f->context.registers.uc_stack = (stack_t){ .ss_sp = f->mapping + GUARD_BYTES, .ss_size = STACK_BYTES };
    makecontext(&f->context.registers, fiber_main, 0);
}

struct fiber *fiber_start(struct loop *loop, void (*run)(void *user), void *user)
{
    struct fiber *f = NEW(struct fiber);

    f->run = run;
    f->user = user;
    fiber_prepare_context(f);
    loop_defer_init(&f->resume, loop, "fiber", fiber_on_resume);
    fiber_wake(f);
    return f;
}

bool fiber_is_done(const struct fiber *f)
{
    return f->is_done;
}

struct fiber *fiber_free(struct fiber *f)
{
    if (!f)
        return NULL;

    f->is_cancelled = true;
    f->joiner = current;
    fiber_wake(f);
    while (!f->is_done)
        fiber_suspend();

#if ADDRESS_SANITIZED
    __asan_unpoison_memory_region(f->context.stack, STACK_BYTES);
#endif
    (void)munmap(f->mapping, GUARD_BYTES + STACK_BYTES);
    free(f);
    return NULL;
}

void fiber_wake(struct fiber *f)
{
    if (!f->is_done)
        loop_defer_start(&f->resume);
}

/* ---- waiting ---- */

struct fiber *fiber_current(void)
{
    assert(current);
    return current;
}

bool fiber_is_cancelled(void)
{
    return fiber_current()->is_cancelled;
}

int fiber_wait(void)
{
    const struct fiber *f = fiber_current();

    if (!f->is_cancelled)
        fiber_suspend();
    return f->is_cancelled ? -ECANCELED : 0;
}

static void fiber_on_timer(struct loop_timer *t)
{
    fiber_wake(container_of(t, struct fiber_timer, timer)->fiber);
}

int fiber_sleep(int64_t ms)
{
    struct fiber_timer t = { .fiber = fiber_current() };
    int r = 0;

    loop_timer_init(&t.timer, t.fiber->resume.loop, "fiber", fiber_on_timer);
    loop_timer_start(&t.timer, ms);
    while (r == 0 && loop_timer_running(&t.timer))
        r = fiber_wait();
    loop_timer_stop(&t.timer);
    return r;
}

static void fiber_on_fd(struct loop_fd *source, int events)
{
    (void)events;
    fiber_wake(container_of(source, struct fiber_watch, source)->fiber);
}

int fiber_wait_fd(int fd, int events)
{
    struct fiber_watch watch = { .fiber = fiber_current() };

    loop_fd_init(&watch.source, watch.fiber->resume.loop, "fiber", fiber_on_fd);
    int r = loop_fd_start(&watch.source, fd, events);
    if (r == 0)
        r = fiber_wait();
    loop_fd_stop(&watch.source);
    return r;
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
