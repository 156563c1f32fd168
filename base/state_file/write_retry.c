/* SPDX-License-Identifier: Apache-2.0 */
/* write_retry.c - retries a startup write until the disk accepts it. */
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/state_file.h"

enum { RETRY_MS = 2000 };

static void write_retry_on_timer(struct loop_timer *timer)
{
    struct write_retry *retry = container_of(timer, struct write_retry, timer);
    struct err err = ERR_INIT;

    if (retry->fn(retry, &err) < 0)
        loop_timer_start(timer, RETRY_MS);
    else
        log_info("state", "a postponed write has succeeded", "what=" LOG_Q, LOG_QUOTE(timer->name));
}

int write_retry_start(struct write_retry *retry, struct loop *loop, const char *what, write_retry_fn fn,
                      struct err *err)
{
    struct err own = ERR_INIT;

    retry->fn = fn;
    loop_timer_init(&retry->timer, loop, what, write_retry_on_timer);
    const int r = fn(retry, &own);
    if (r >= 0)
        return 0;
    if (!state_file_disk_refuses(r)) {
        if (err)
            err_copy(err, &own);
        return r;
    }
    log_warn("state", "the disk is full or read-only; a write is postponed", "what=" LOG_Q " error=" LOG_Q,
             LOG_QUOTE(what), LOG_QUOTE(own.msg));
    loop_timer_start(&retry->timer, RETRY_MS);
    return 0;
}

void write_retry_stop(struct write_retry *retry)
{
    if (retry->timer.loop)
        loop_timer_stop(&retry->timer);
}
