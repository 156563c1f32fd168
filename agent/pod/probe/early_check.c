/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/early_check.h"

#include "base/minmax.h"

enum {
    PAUSE_MIN_MS = 10,

    /* Most programs start within this time. After it, a node with many pods that never become ready must be almost
     * idle. */
    LATE_AFTER_MS = 60 * 1000,

    NETWORK_PAUSE_MAX_MS = 50, /* A network check is cheap, so it stays frequent until it is late. */
    NETWORK_LATE_DIVISOR = 20,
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

static int64_t network_pause_ms(const struct early_check_input *in)
{
    int64_t pause_ms = in->waited_ms / 10;

    if (early_check_is_late(in->waited_ms))
        pause_ms = in->waited_ms / NETWORK_LATE_DIVISOR;
    else if (pause_ms > NETWORK_PAUSE_MAX_MS)
        pause_ms = NETWORK_PAUSE_MAX_MS;

    /* A slow response may be expensive for the server. A timeout is the sign of one that does not serve yet. */
    if (in->duration_ms < in->timeout_ms)
        pause_ms = max_i64(pause_ms, in->duration_ms);
    return max_i64(pause_ms, (int64_t)in->waiting * NETWORK_MS_PER_CHECK);
}

static int64_t exec_pause_ms(const struct early_check_input *in)
{
    int64_t pause_ms = in->waited_ms / 10;

    pause_ms = max_i64(pause_ms, in->duration_ms * EXEC_PAUSE_PER_DURATION);
    if (early_check_is_late(in->waited_ms))
        return max_i64(pause_ms, in->duration_ms * ((int64_t)in->waiting - 1) * EXEC_LATE_DIVISOR);
    return max_i64(pause_ms, in->duration_ms * (int64_t)in->waiting * EXEC_NODE_DIVISOR);
}

int64_t early_check_pause_ms(const struct early_check_input *in)
{
    const int64_t pause_ms = in->type == EARLY_CHECK_EXEC ? exec_pause_ms(in) : network_pause_ms(in);

    return max_i64(pause_ms, PAUSE_MIN_MS);
}

/* The check should end before the regular one is due. A command is also followed by its pause. */
int64_t early_check_margin_ms(const struct early_check_input *in)
{
    if (in->type == EARLY_CHECK_EXEC)
        return in->duration_ms * (1 + EXEC_PAUSE_PER_DURATION);
    if (in->duration_ms >= in->timeout_ms)
        return 0; /* See early_checks_timeout_ms(). */
    return in->duration_ms;
}

/* ---- The state of one probe ---- */

static void early_checks_uncount(struct early_checks *e)
{
    if (e->counter)
        (*e->counter)--;
    e->counter = NULL;
}

void early_checks_count(struct early_checks *e, struct early_check_counts *counts, int64_t now_ms)
{
    size_t *counters = early_check_is_late(now_ms - e->since_ms) ? counts->late : counts->recent;

    early_checks_uncount(e);
    e->counter = &counters[e->type];
    (*e->counter)++;
}

void early_checks_end(struct early_checks *e)
{
    e->are_on = false;
    early_checks_uncount(e);
}

/* The lookups of the port will start the next early check. */
static bool early_checks_await_port(const struct early_checks *e, int64_t now_ms)
{
    return e->type == EARLY_CHECK_NETWORK && e->port_is_closed && early_check_is_late(now_ms - e->since_ms);
}

int64_t early_checks_plan_next(struct early_checks *e, struct early_check_counts *counts, int64_t timeout_ms,
                               int64_t due_ms, int64_t now_ms)
{
    const int64_t regular_wait_ms = due_ms - now_ms;

    e->is_current = false;
    if (!e->are_on || now_ms < e->since_ms || early_checks_await_port(e, now_ms)) {
        early_checks_uncount(e);
        return regular_wait_ms;
    }

    early_checks_count(e, counts, now_ms);
    const struct early_check_input in = {
        .type = e->type,
        .waited_ms = now_ms - e->since_ms,
        .duration_ms = e->duration_ms,
        .timeout_ms = timeout_ms,
        .waiting = *e->counter,
    };
    const int64_t pause_ms = e->port_has_opened ? 0 : early_check_pause_ms(&in);

    e->port_has_opened = false;
    if (pause_ms + early_check_margin_ms(&in) >= regular_wait_ms) {
        early_checks_uncount(e);
        return regular_wait_ms;
    }
    e->is_current = true;
    return pause_ms;
}

/* Many servers listen long before they serve. A request that waits in their backlog is answered as soon as they do, so
 * one should be waiting at all times. */
int64_t early_checks_timeout_ms(const struct early_checks *e, int64_t timeout_ms, int64_t due_ms, int64_t now_ms)
{
    if (!e->is_current || e->type != EARLY_CHECK_NETWORK || e->duration_ms < timeout_ms)
        return timeout_ms;
    return min_i64(timeout_ms, max_i64(due_ms - now_ms, 1));
}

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

    if (e->type == EARLY_CHECK_NETWORK) {
        if (early_check_is_late(waited_ms))
            return until_next_tick_ms(now_ms, late_port_tick_ms(watched_ports));
        return LATE_AFTER_MS - waited_ms; /* Until then, the checks themselves are frequent enough. */
    }

    if (early_check_is_late(waited_ms))
        return -1;
    return until_next_tick_ms(now_ms, waited_ms < PORT_FAST_FOR_MS ? PORT_FAST_TICK_MS : PORT_TICK_MS);
}

bool early_checks_port_wait_is_gap(int64_t wait_ms, size_t watched_ports)
{
    return wait_ms > late_port_tick_ms(watched_ports);
}

bool early_checks_record_open_port(struct early_checks *e, int64_t now_ms)
{
    if (!e->are_on || now_ms < e->since_ms)
        return false;

    /* A server is usually ready soon after it has begun to listen, so its checks become frequent again. */
    if (e->type == EARLY_CHECK_NETWORK)
        e->since_ms = now_ms;
    e->port_has_opened = true;
    return true;
}
