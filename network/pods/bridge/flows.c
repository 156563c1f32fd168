/* SPDX-License-Identifier: Apache-2.0 */
/*
 * flows.c - deletes the UDP flows of pods whose source address contradicts the masquerading rules.
 *
 * The kernel decides that at a flow's first packet, which may precede a peer or fall into a firewall's reload.
 */
#include <string.h>

#include "base/subject.h"
#include "kernel/conntrack.h"
#include "pods/bridge/bridge.h"

struct source_sweep {
    struct bridge_ranges ranges;
    struct bridge_intervals configured, peers;
};

/* A Service can masquerade for its own reasons. */
static bool has_right_source(const void *user, const struct conntrack_entry *e)
{
    const struct source_sweep *s = user;
    const struct ip_address *to = &e->flow.service.address;

    if (!bridge_ranges_offset(&s->ranges, &e->source) || bridge_ranges_offset(&s->ranges, to) || e->is_to_node ||
        ip_address_compare(to, &e->flow.target.address) != 0)
        return true;
    const bool keeps_source = ip_address_compare(&e->source, &e->translated_source) == 0;

    return keeps_source == (bridge_intervals_contain(&s->configured, to) || bridge_intervals_contain(&s->peers, to));
}

static int source_sweep_run(void *request, struct err *err)
{
    (void)err;
    conntrack_filter_udp(has_right_source, request);
    return 0;
}

static struct bridge_intervals intervals_copy(struct bridge_intervals all, struct arena *arena)
{
    const size_t bytes = all.len * sizeof(*all.items);

    all.items = bytes ? memcpy(arena_alloc(arena, bytes), all.items, bytes) : NULL;
    return all;
}

static void sweep_sources(void *user)
{
    const struct rt_network *n = user;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct source_sweep sweep = { .ranges = n->bridge.ranges,
                                  .configured = intervals_copy(n->bridge.masquerade.configured, arena),
                                  .peers = intervals_copy(n->bridge.table_peers, arena) };

    (void)fiber_run_on_worker(WORKER_RUNTIME, source_sweep_run, &sweep, NULL);
}

void bridge_sweep_sources(struct rt_network *n)
{
    SUBJECT_SCOPE(0); /* The work is for all pods. */

    if (n->bridge.serves && !n->bridge.table_peers.items) /* The table has the peers of an earlier process. */
        return;
    fiber_spawn(NULL, n->loop, "source sweep", sweep_sources, n);
}
