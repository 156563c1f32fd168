/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/early_check.h"

#include "base/cleanup.h"
#include "base/minmax.h"

enum {
    /* Most programs start within this time. After it, a node with many pods that never become ready must be almost
     * idle. */
    LATE_AFTER_MS = 60 * 1000,
    LATE_DIVISOR = 20,

    CLOSED_PAUSE_MIN_MS = 10,
    CLOSED_PAUSE_MAX_MS = 50,
    CLOSED_DIVISOR = 10,

    /* With these, the permitted responses last for a minute and a half. */
    RESPONSE_PAUSE_MIN_MS = 20,
    RESPONSE_DIVISOR = 6,

    NETWORK_MS_PER_CHECK = 2, /* This allows the node 500 checks a second. */

    EXEC_PAUSE_PER_DURATION = 9, /* One probe runs for at most a tenth of the time. */
    EXEC_NODE_DIVISOR = 2,       /* All of them together run for at most half of the time. */
    EXEC_LATE_DIVISOR = 200,     /* The late ones together run for at most a hundredth of it. */

    /* Lookups of ports happen at multiples of these times, so that those of all probes share one wake-up. */
    PORT_TICK_MS = 80,
    PORT_FAST_TICK_MS = 20,
    PORT_FAST_FOR_MS = 5000,
    PORT_LATE_LOOKUPS_PER_TICK = 25, /* With more ports than this, late probes skip ticks. */
};

bool early_check_is_late(int64_t waited_ms)
{
    return waited_ms >= LATE_AFTER_MS;
}

/* ---- pauses ---- */

static int64_t pause_for_age_ms(const struct early_checks *e, int64_t now_ms)
{
    const int64_t waited_ms = now_ms - e->since_ms;
    int64_t pause_ms = 0;

    if (e->has_reached)
        pause_ms = max_i64((now_ms - e->first_response_ms) / RESPONSE_DIVISOR, RESPONSE_PAUSE_MIN_MS);
    else
        pause_ms = min_i64(max_i64(waited_ms / CLOSED_DIVISOR, CLOSED_PAUSE_MIN_MS), CLOSED_PAUSE_MAX_MS);

    if (early_check_is_late(waited_ms))
        return max_i64(pause_ms, waited_ms / LATE_DIVISOR);
    return pause_ms;
}

static int64_t pause_for_cost_ms(const struct early_checks *e)
{
    return e->type == EARLY_CHECK_EXEC ? e->duration_ms * EXEC_PAUSE_PER_DURATION : e->duration_ms;
}

static int64_t pause_for_node_ms(const struct early_checks *e, int64_t waiting, int64_t now_ms)
{
    if (e->type == EARLY_CHECK_NETWORK)
        return waiting * NETWORK_MS_PER_CHECK;
    if (early_check_is_late(now_ms - e->since_ms))
        return e->duration_ms * (waiting - 1) * EXEC_LATE_DIVISOR;
    return e->duration_ms * waiting * EXEC_NODE_DIVISOR;
}

int64_t early_checks_pause_ms(const struct early_checks *e, size_t waiting, int64_t now_ms)
{
    const int64_t own_ms = max_i64(pause_for_age_ms(e, now_ms), pause_for_cost_ms(e));

    return max_i64(own_ms, pause_for_node_ms(e, (int64_t)waiting, now_ms));
}

/* The check should end before the regular one is due. A command is also followed by its pause. */
static int64_t early_checks_margin_ms(const struct early_checks *e)
{
    return e->type == EARLY_CHECK_EXEC ? e->duration_ms + pause_for_cost_ms(e) : e->duration_ms;
}

/* ---- the next check ---- */

static void early_checks_uncount(struct early_checks *e)
{
    if (e->counter)
        (*e->counter)--;
    e->counter = NULL;
}

static void early_checks_count(struct early_checks *e, struct early_check_counts *counts, int64_t now_ms)
{
    size_t *counters = early_check_is_late(now_ms - e->since_ms) ? counts->late : counts->recent;

    e->counter = &counters[e->type];
    (*e->counter)++;
}

void early_checks_end(struct early_checks *e)
{
    e->are_on = false;
    early_checks_uncount(e);
}

/* Only a lookup of the port can start the next early check. */
static bool early_checks_await_port(const struct early_checks *e, int64_t now_ms)
{
    if (e->type == EARLY_CHECK_EXEC)
        return !e->port_is_open;
    return e->port_is_closed && early_check_is_late(now_ms - e->since_ms);
}

int64_t early_checks_plan_next(struct early_checks *e, struct early_check_counts *counts, int64_t due_ms,
                               int64_t now_ms)
{
    early_checks_uncount(e);
    if (!e->are_on || early_checks_await_port(e, now_ms))
        return -1;
    if (now_ms < e->since_ms)
        return e->since_ms < due_ms ? e->since_ms - now_ms : -1;

    early_checks_count(e, counts, now_ms);
    const bool skips_pause = TAKE(e->skips_pause, false);
    const int64_t pause_ms = skips_pause ? 0 : early_checks_pause_ms(e, *e->counter, now_ms);
    const int64_t margin_ms = skips_pause ? 0 : early_checks_margin_ms(e);

    if (now_ms + pause_ms + margin_ms < due_ms)
        return pause_ms;
    early_checks_uncount(e);
    return -1;
}

/* The first request has waited for the server's start. The second one may have waited behind the regular checks that
 * timed out meanwhile. Their durations say nothing about the cost of a check. */
static bool early_checks_response_was_queued(const struct early_checks *e, bool is_overdue)
{
    return e->type == EARLY_CHECK_NETWORK && (e->responses == 1 || (e->responses == 2 && is_overdue));
}

bool early_checks_record(struct early_checks *e, enum early_check_result result, int64_t began_ms, int64_t now_ms)
{
    const int64_t duration_ms = now_ms - began_ms;
    const bool is_overdue = e->type == EARLY_CHECK_NETWORK && duration_ms > e->timeout_ms;

    if (result == EARLY_CHECK_PASSED && !is_overdue)
        return true;

    e->has_reached = result != EARLY_CHECK_UNREACHED;
    e->duration_ms = 0;
    if (!e->has_reached)
        return false;

    if (e->responses == 0)
        e->first_response_ms = now_ms;
    e->responses++;
    if (early_checks_response_was_queued(e, is_overdue))
        e->skips_pause = result == EARLY_CHECK_PASSED;
    else
        e->duration_ms = duration_ms;

    const bool is_unanswered = duration_ms >= EARLY_CHECK_RESPONSE_WAIT_MS;
    if (result == EARLY_CHECK_THROTTLED || e->responses >= EARLY_CHECK_RESPONSES_MAX || is_unanswered)
        early_checks_end(e);
    return false;
}

/* ---- lookups of the port ---- */

static int64_t until_next_tick_ms(int64_t now_ms, int64_t tick_ms)
{
    return tick_ms - now_ms % tick_ms;
}

static int64_t late_port_tick_ms(size_t watched_ports)
{
    const size_t ticks = (watched_ports + PORT_LATE_LOOKUPS_PER_TICK - 1) / PORT_LATE_LOOKUPS_PER_TICK;

    return max_i64((int64_t)ticks, 1) * PORT_TICK_MS;
}

int64_t early_checks_port_wait_ms(const struct early_checks *e, size_t watched_ports, int64_t now_ms)
{
    const int64_t waited_ms = now_ms - e->since_ms;

    if (!e->are_on)
        return -1;
    if (waited_ms < 0) /* During the initial delay, the time only tells the owner how much of that was needless. */
        return until_next_tick_ms(now_ms, PORT_TICK_MS);
    if (early_check_is_late(waited_ms))
        return until_next_tick_ms(now_ms, late_port_tick_ms(watched_ports));
    if (e->type == EARLY_CHECK_NETWORK)
        return LATE_AFTER_MS - waited_ms; /* Until then, the checks themselves are frequent enough. */
    return until_next_tick_ms(now_ms, waited_ms < PORT_FAST_FOR_MS ? PORT_FAST_TICK_MS : PORT_TICK_MS);
}

bool early_checks_port_wait_is_gap(int64_t wait_ms, size_t watched_ports)
{
    return wait_ms > late_port_tick_ms(watched_ports);
}

bool early_checks_record_open_port(struct early_checks *e, bool was_closed, int64_t now_ms)
{
    const bool is_exec = e->type == EARLY_CHECK_EXEC;

    e->port_is_open = true;
    if (now_ms < e->since_ms)
        return is_exec;

    /* A server is usually ready soon after it has begun to listen, so its probe is no longer late. */
    if (was_closed)
        e->since_ms = now_ms;
    if (!was_closed && !is_exec)
        return false;
    e->skips_pause = true;
    return true;
}
