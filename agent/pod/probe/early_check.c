/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/early_check.h"

enum {
    PAUSE_MIN_MS = 10,

    /* Most programs start within this time. After it, a node with many pods that never become ready must be almost
     * idle. */
    LATE_AFTER_MS = 60 * 1000,

    NETWORK_PAUSE_MAX_MS = 70, /* A network check is cheap, so it stays frequent until it is late. */
    NETWORK_LATE_DIVISOR = 20,
    NETWORK_MS_PER_CHECK = 2, /* This allows the node 500 checks a second. */

    EXEC_PAUSE_PER_DURATION = 9, /* One probe runs for at most a tenth of the time. */
    EXEC_NODE_DIVISOR = 2,       /* All of them together run for at most half of the time. */
    EXEC_LATE_DIVISOR = 200,     /* The late ones together run for at most a hundredth of it. */
};

bool early_check_is_late(int64_t waited_ms)
{
    return waited_ms >= LATE_AFTER_MS;
}

static int64_t longer_pause(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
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
        pause_ms = longer_pause(pause_ms, in->duration_ms);
    return longer_pause(pause_ms, (int64_t)in->waiting * NETWORK_MS_PER_CHECK);
}

static int64_t exec_pause_ms(const struct early_check_input *in)
{
    int64_t pause_ms = in->waited_ms / 10;

    pause_ms = longer_pause(pause_ms, in->duration_ms * EXEC_PAUSE_PER_DURATION);
    if (early_check_is_late(in->waited_ms))
        return longer_pause(pause_ms, in->duration_ms * ((int64_t)in->waiting - 1) * EXEC_LATE_DIVISOR);
    return longer_pause(pause_ms, in->duration_ms * (int64_t)in->waiting * EXEC_NODE_DIVISOR);
}

int64_t early_check_pause_ms(const struct early_check_input *in)
{
    const int64_t pause_ms = in->type == EARLY_CHECK_EXEC ? exec_pause_ms(in) : network_pause_ms(in);

    return longer_pause(pause_ms, PAUSE_MIN_MS);
}

/* The check should end before the regular one is due. A command is also followed by its pause. */
int64_t early_check_margin_ms(const struct early_check_input *in)
{
    return in->type == EARLY_CHECK_EXEC ? in->duration_ms * (1 + EXEC_PAUSE_PER_DURATION) : in->duration_ms;
}
