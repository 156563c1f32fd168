/* SPDX-License-Identifier: Apache-2.0 */
/* outage.c - waiters are called one per round of the loop, so that each may cancel any other. */
#include "outage.h"

#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/backoff.h"

enum { STAGGER_MS = 7000 };
enum { PROBE_MAX_MS = 18000 }; /* A watch can wait for its response much longer, and must not block the heartbeat. */

struct pacing cluster_pacing;

static void outage_on_notify(struct loop_defer *d)
{
    struct outage *o = container_of(d, struct outage, notify);
    struct outage_wait *w = list_first(&o->settled, struct outage_wait, node);

    if (!w)
        return;
    list_remove(&w->node);
    loop_defer_start(d);
    w->fn(w, o->ongoing ? &o->cause : NULL);
}

static void outage_settle(struct outage *o, bool heartbeats)
{
    struct outage_wait *w;

    list_each(w, &o->waiting, struct outage_wait, node) {
        if (w->is_heartbeat && !heartbeats)
            continue;
        list_remove(&w->node);
        list_push_back(&o->settled, &w->node);
    }
    loop_defer_start(&o->notify);
}

static void outage_set_probe(struct outage *o, struct outage_wait *w)
{
    o->probe = w;
    o->probed_ms = clock_boot_ms();
    loop_timer_start(&o->timer, PROBE_MAX_MS);
}

/* The back-off counts from the start of an attempt, because one that timed out has waited long enough. */
static void outage_schedule_probe(struct outage *o)
{
    const int64_t wait_ms =
        o->probed_ms + pacing_connect_ms(&cluster_pacing, o->attempts, backoff_chance("outage")) - clock_boot_ms();

    o->probe = NULL;
    loop_timer_start(&o->timer, wait_ms > 0 ? wait_ms : 0);
}

static void outage_on_timer(struct loop_timer *t)
{
    struct outage *o = container_of(t, struct outage, timer);
    struct outage_wait *w = list_first(&o->waiting, struct outage_wait, node);

    if (!w)
        return;
    list_remove(&w->node);
    outage_set_probe(o, w);
    w->fn(w, NULL);
}

bool outage_admit(struct outage *o, struct outage_wait *w)
{
    if (o->ongoing && !loop_timer_running(&o->timer))
        outage_set_probe(o, w);
    if (!o->ongoing || o->probe == w)
        return true;
    if (w->is_heartbeat && !o->affects_heartbeat)
        return true;
    if (w->is_heartbeat)
        list_push_front(&o->waiting, &w->node);
    else
        list_push_back(&o->waiting, &w->node);
    return false;
}

void outage_leave(struct outage *o, struct outage_wait *w)
{
    list_remove(&w->node);
    if (o->probe == w)
        outage_schedule_probe(o);
}

/* All waiters report the cause as their own error, so it names the server, but not the request that failed:
 * "GET https://HOST/PATH: REASON" becomes "https://HOST: REASON". */
static void outage_set_cause(struct outage *o, const struct err *err)
{
    const char *url = strchr(err->msg, ' ');

    err_copy(&o->cause, err);
    if (!url)
        return;
    url++;
    if (!str_has_prefix(url, "https://") && !str_has_prefix(url, "http://"))
        return;
    const char *reason = strstr(url, ": ");
    const char *path = strchr(strstr(url, "://") + strlen("://"), '/');
    if (!reason || !path || path > reason)
        return;
    (void)err_set_reason(&o->cause, err->code, err->reason, "%.*s%s", (int)(path - url), url, reason);
}

void outage_note_failure(struct outage *o, const struct outage_wait *w, bool had_connection, const struct err *err)
{
    if (w->is_heartbeat && !had_connection)
        o->affects_heartbeat = true;
    if (o->ongoing) {
        if (o->probe != w) /* During an outage, only the probe's result counts. */
            return;
        o->attempts++;
    } else {
        if (had_connection) /* Only a failure to connect begins an outage. */
            return;
        o->ongoing = true;
        o->attempts = 0;
        o->began_ms = o->probed_ms = clock_boot_ms();
        cluster_pacing.renewed_ms = 0; /* The other nodes may not be writing either. */
    }
    outage_set_cause(o, err);
    outage_schedule_probe(o);
    outage_settle(o, w->is_heartbeat);
}

void outage_end(struct outage *o)
{
    if (!o->ongoing)
        return;
    o->ongoing = false;
    o->affects_heartbeat = false;
    o->ended++;
    o->ended_ms = clock_boot_ms();
    o->probe = NULL;
    loop_timer_stop(&o->timer);
    outage_settle(o, true);
}

int64_t outage_stagger_ms(const struct outage *o, const struct outage_wait *w)
{
    return o->probe == w ? pacing_scale_ms(&cluster_pacing, STAGGER_MS) : 0;
}

void outage_init(struct outage *o, struct loop *loop)
{
    *o = (struct outage){ .ongoing = false };
    list_init(&o->waiting);
    list_init(&o->settled);
    loop_timer_init(&o->timer, loop, "outage", outage_on_timer);
    loop_defer_init(&o->notify, loop, "outage", outage_on_notify);
}

void outage_done(struct outage *o)
{
    loop_timer_stop(&o->timer);
    loop_defer_stop(&o->notify);
}
