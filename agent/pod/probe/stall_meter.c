/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/stall_meter.h"

#include "base/clock.h"
#include "base/mem.h"

enum { PULSE_MS = 100, STALL_MIN_MS = 20 };

static void stall_meter_start_pulse(struct stall_meter *m)
{
    m->pulse_due_ms = clock_boot_ms() + PULSE_MS;
    loop_timer_start(&m->pulse, PULSE_MS);
}

int64_t stall_meter_read_ms(struct stall_meter *m)
{
    const int64_t late_ms = clock_boot_ms() - m->pulse_due_ms;

    if (late_ms >= STALL_MIN_MS) {
        m->stalled_ms += late_ms;
        stall_meter_start_pulse(m);
    }
    return m->stalled_ms;
}

static void stall_meter_on_pulse(struct loop_timer *t)
{
    struct stall_meter *m = container_of(t, struct stall_meter, pulse);

    (void)stall_meter_read_ms(m);
    stall_meter_start_pulse(m);
}

void stall_meter_init(struct stall_meter *m, struct loop *loop)
{
    *m = (struct stall_meter){ .users = 0 };
    loop_timer_init(&m->pulse, loop, "pulse", stall_meter_on_pulse);
}

void stall_meter_acquire(struct stall_meter *m)
{
    if (m->users == 0)
        stall_meter_start_pulse(m);
    m->users++;
}

void stall_meter_release(struct stall_meter *m)
{
    m->users--;
    if (m->users == 0)
        loop_timer_stop(&m->pulse);
}
