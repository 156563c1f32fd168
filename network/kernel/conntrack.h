/* SPDX-License-Identifier: Apache-2.0 */
/*
 * conntrack.h - deletes stale UDP conntrack entries of Services. A host port counts as a Service of this node.
 *
 * While packets keep arriving, the kernel keeps a flow's original destination. That may be a deleted endpoint, or no
 * endpoint if the flow predates the first one. Once the entry is deleted, the next packet reaches a current endpoint.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/ip.h"

struct conntrack_flow {
    /* This is the original destination. 0.0.0.0 and :: match this node's addresses of their family. */
    struct ip_endpoint service;
    struct ip_endpoint target; /* This is the source of the replies. */
};
struct conntrack_flows { /* These are the allowed flows. An empty target stands for the service itself. */
    struct conntrack_flow *items;
    size_t len, cap;
};
/* Allows flows from service to these targets, and to no others. len may be 0. */
void conntrack_flows_add(struct conntrack_flows *c, struct ip_endpoint service, const struct ip_endpoint *targets,
                         size_t len);
void conntrack_flows_sort(struct conntrack_flows *c);
void conntrack_flows_done(struct conntrack_flows *c);
DEFINE_CLEANUP_DONE(struct conntrack_flows, conntrack_flows_done)
/* Returns true if a flow is in the sorted set c, or goes to none of its services. here means that the flow's
 * original destination is an address of this node. */
bool conntrack_flow_fits(const struct conntrack_flows *c, struct conntrack_flow one, bool here);

struct loop;
/* Deletes the flows that c does not allow from the kernel, on a worker. Takes ownership of c. */
void conntrack_sweep(struct loop *loop, struct conntrack_flows c);
void conntrack_sweep_now(struct conntrack_flows *c); /* The same, but it blocks, and only sorts c. */

struct conntrack_entry {
    struct conntrack_flow flow;
    struct ip_address source, translated_source;
    bool is_to_node;
};
typedef bool (*conntrack_keep_fn)(const void *user, const struct conntrack_entry *e);
void conntrack_filter_udp(conntrack_keep_fn keep, const void *user); /* Deletes the other entries. It blocks. */
