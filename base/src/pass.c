/* SPDX-License-Identifier: Apache-2.0 */
/* pass.c - a deferred call, and a timer that starts it. */
#include "base/pass.h"

#include "base/backoff.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"

static void pass_on_defer(struct loop_defer *d)
{
    struct pass *p = container_of(d, struct pass, defer);

    loop_timer_stop(&p->timer);
    p->fn(p);
}

static void pass_on_timer(struct loop_timer *t)
{
    pass_schedule(container_of(t, struct pass, timer));
}

void pass_init(struct pass *p, struct loop *loop, const char *name, pass_fn fn)
{
    p->fn = fn;
    loop_defer_init(&p->defer, loop, name, pass_on_defer);
    loop_timer_init(&p->timer, loop, name, pass_on_timer);
}

void pass_stop(struct pass *p)
{
    loop_defer_stop(&p->defer);
    loop_timer_stop(&p->timer);
}

void pass_schedule(struct pass *p)
{
    loop_defer_start(&p->defer);
}

void pass_schedule_at(struct pass *p, int64_t boot_ms)
{
    if (loop_timer_running(&p->timer) && p->timer_boot_ms <= boot_ms)
        return;
    p->timer_boot_ms = boot_ms;
    loop_timer_start(&p->timer, boot_ms - clock_boot_ms());
}

bool pass_is_before(struct pass *p, int64_t boot_ms)
{
    if (!boot_ms || boot_ms <= clock_boot_ms())
        return false;
    pass_schedule_at(p, boot_ms);
    return true;
}

void pass_set_deadline(struct pass *p, int64_t *deadline, int64_t delay_ms)
{
    *deadline = clock_boot_ms() + delay_ms;
    pass_schedule(p);
}

bool pass_is_due(struct pass *p, int64_t *deadline)
{
    if (pass_is_before(p, *deadline) || *deadline == 0)
        return false;
    *deadline = 0;
    return true;
}

bool pass_retry_later(struct pass *p, struct pass_retry *r, char *message, int64_t first_ms, int64_t max_ms)
{
    AUTO(free) char *last = TAKE(r->message, message);

    pass_set_deadline(p, &r->retry_boot_ms, backoff_delay_ms(first_ms, max_ms, r->count++));
    return !str_eq(last, message);
}

void pass_retry_clear(struct pass_retry *r)
{
    free(r->message);
    *r = (struct pass_retry){ .message = NULL };
}
