/* SPDX-License-Identifier: Apache-2.0 */
#include "blockers.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/subject.h"

enum {
    CALLBACK_MIN_MS = 1000, /* An ordinary pod's longest callback takes a few milliseconds. */
    DEBT_MIN_MS = 3000,
    REPAYMENT_RATIO = 60, /* Each minute repays one second. */
};

struct debt {
    int64_t repaid_boot_ms; /* when nothing will be left of it */
};

static int64_t ms_at_least(int64_t value, int64_t minimum)
{
    return value > minimum ? value : minimum;
}

/* The debt's limit comes before the node is reported as not ready, and before systemd kills the agent. */
struct blocker_limits blocker_limits_for(int64_t stall_timeout_ms, int64_t watchdog_interval_ms)
{
    int64_t debt_ms = stall_timeout_ms / 4;

    if (watchdog_interval_ms > 0 && watchdog_interval_ms < debt_ms)
        debt_ms = watchdog_interval_ms;
    return (struct blocker_limits){ .callback_ms = ms_at_least(stall_timeout_ms / 60, CALLBACK_MIN_MS),
                                    .debt_ms = ms_at_least(debt_ms, DEBT_MIN_MS) };
}

static void forget_repaid_debts(struct blockers *b, int64_t now_ms)
{
    const char *key;
    struct debt *debt;

    map_each_entry(key, debt, &b->debts) {
        if (debt->repaid_boot_ms <= now_ms)
            free(map_remove(&b->debts, key));
    }
}

static bool charge_subject(struct blockers *b, const struct loop_sample *sample, int64_t ms)
{
    const struct subject_key key = subject_key(sample->subject);

    forget_repaid_debts(b, sample->boot_ms);
    struct debt *debt = map_get(&b->debts, key.text);

    if (!debt) {
        debt = NEW(struct debt);
        debt->repaid_boot_ms = sample->boot_ms;
        (void)map_put(&b->debts, key.text, debt);
    }
    debt->repaid_boot_ms += ms * REPAYMENT_RATIO;
    if (debt->repaid_boot_ms - sample->boot_ms < b->limits.debt_ms * REPAYMENT_RATIO)
        return false;
    free(map_remove(&b->debts, key.text));
    return true;
}

bool blockers_update(struct blockers *b, const struct loop_sample *sample)
{
    const struct loop_sample previous = b->last;

    b->last = *sample;
    if (!sample->subject || sample->subject != previous.subject || sample->callback != previous.callback) {
        b->computed_ms = 0;
        b->charged_ms = 0;
        return false;
    }
    b->computed_ms += BLOCKERS_SAMPLE_MS;
    if (b->computed_ms < b->limits.callback_ms)
        return false;
    const int64_t new_ms = b->computed_ms - b->charged_ms;

    b->charged_ms = b->computed_ms;
    return charge_subject(b, sample, new_ms);
}

void blockers_done(struct blockers *b)
{
    map_destroy(&b->debts, free);
}
