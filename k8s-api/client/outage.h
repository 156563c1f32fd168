/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outage.h - one connection back-off for all watches and heartbeats of a client.
 *
 * An outage begins when a connection cannot be made, and ends with any response. Meanwhile, callers wait here. After
 * each back-off one of them, the probe, sends its request, and all share the result. Requests that a pod or a user
 * waits for do not pass through here.
 */
#pragma once

#include "base/err.h"
#include "base/list.h"
#include "base/loop.h"
#include "pacing.h"

extern struct pacing cluster_pacing; /* All clients of a process use one cluster, but only one renews the Lease. */

struct outage_wait {
    void (*fn)(struct outage_wait *w, const struct err *err); /* err NULL: call outage_admit() again */
    struct list node;
    bool is_heartbeat; /* It is preferred as the probe, and never fails because of a watch. */
};

struct outage {
    bool ongoing;
    bool affects_heartbeat;   /* Its connection may still work when new ones fail. */
    unsigned ended, attempts; /* the number of past outages, and of failed probes in this one */
    int64_t began_ms, ended_ms, probed_ms;
    struct err cause;
    struct outage_wait *probe;
    struct list waiting, settled;
    struct loop_timer timer; /* until the next probe */
    struct loop_defer notify;
};
void outage_init(struct outage *o, struct loop *loop);
void outage_done(struct outage *o);

bool outage_admit(struct outage *o, struct outage_wait *w); /* false: w->fn is called later */
void outage_leave(struct outage *o, struct outage_wait *w); /* Its request has ended, or is no longer wanted. */
void outage_note_failure(struct outage *o, const struct outage_wait *w, bool had_connection, const struct err *err);
void outage_end(struct outage *o);
/* Returns the request's stagger_max_ms (base/http.h), by which its timeouts must be extended. */
int64_t outage_stagger_ms(const struct outage *o, const struct outage_wait *w);
