/* SPDX-License-Identifier: Apache-2.0 */
#include "throttle.h"

#include "base/clock.h"
#include "base/subject.h"

void throttle_init(struct throttle *t, int64_t per_second, int64_t burst)
{
    rate_limit_init(&t->rate, per_second, burst, clock_boot_ms());
    fair_queue_init(&t->reservations, (struct fair_limits){ .slots = 8, .per_tenant = 6, .per_subject = 2 });
}

/* Returns the time until the token is due, or -1 if that is too late. */
static int64_t throttle_reserve(struct throttle_wait *w)
{
    const int64_t now_ms = clock_boot_ms();
    const int64_t delay_ms = rate_limit_reserve(&w->throttle->rate, now_ms, *w->deadline_ms - now_ms);

    w->has_reserved = delay_ms > 0;
    if (delay_ms < 0)
        *w->deadline_ms = now_ms;
    return delay_ms;
}

static void throttle_grant_slots(struct throttle *t)
{
    for (struct list *node = fair_queue_take(&t->reservations); node; node = fair_queue_take(&t->reservations)) {
        struct throttle_wait *w = list_entry(node, struct throttle_wait, node);

        w->slot = THROTTLE_HOLDS_SLOT;
        loop_timer_start(w->timer, throttle_reserve(w));
    }
}

static bool throttle_enter_for_subject(struct throttle_wait *w)
{
    struct throttle *t = w->throttle;
    const int64_t now_ms = clock_boot_ms();

    if (fair_queue_is_idle(&t->reservations)) {
        if (rate_limit_try(&t->rate, now_ms))
            return true;
    }
    w->slot = THROTTLE_AWAITS_SLOT;
    fair_queue_push(&t->reservations, w->subject, &w->node);
    loop_timer_start(w->timer, *w->deadline_ms - now_ms + 1);
    throttle_grant_slots(t);
    return false;
}

bool throttle_enter(struct throttle_wait *w, struct throttle *t, struct loop_timer *timer, int64_t *deadline_ms)
{
    *w = (struct throttle_wait){ .throttle = t, .timer = timer, .subject = subject_current() };
    w->deadline_ms = deadline_ms;
    if (w->subject)
        return throttle_enter_for_subject(w);
    const int64_t delay_ms = throttle_reserve(w);

    if (delay_ms == 0)
        return true;
    loop_timer_start(timer, delay_ms);
    return false;
}

void throttle_leave(struct throttle_wait *w)
{
    const enum throttle_slot slot = w->slot;

    w->slot = THROTTLE_NO_SLOT;
    w->has_reserved = false;
    if (slot == THROTTLE_AWAITS_SLOT)
        fair_queue_remove(&w->throttle->reservations, w->subject, &w->node);
    if (slot == THROTTLE_HOLDS_SLOT) {
        fair_queue_release(&w->throttle->reservations, w->subject);
        throttle_grant_slots(w->throttle);
    }
}

void throttle_cancel(struct throttle_wait *w)
{
    if (w->has_reserved)
        rate_limit_give_back(&w->throttle->rate);
    throttle_leave(w);
}
