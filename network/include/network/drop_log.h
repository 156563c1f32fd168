/* SPDX-License-Identifier: Apache-2.0 */
/* drop_log.h - receives samples of the packets that NetworkPolicies drop, through nfnetlink_log. */
#pragma once

#include "network/policy_table.h"

struct err;
struct loop;
struct rt_drop_log;

struct rt_dropped_packet {
    enum rt_policy_direction direction; /* of the policies that have dropped it */
    bool is_reply;                      /* Its sender is the connection's server. */
    uint8_t protocol;                   /* an IPPROTO_ constant */
    /* The ports are 0 if the protocol has none, or if the sample does not contain them. */
    struct ip_endpoint source, destination;
};

typedef void (*rt_drop_fn)(void *user, const struct rt_dropped_packet *packet);

/* Listens to a free log group, which the caller passes to rt_policy_table_set_log_group(). fn must not free the log. */
int rt_drop_log_new(struct loop *loop, rt_drop_fn fn, void *user, struct rt_drop_log **ret, struct err *err);
struct rt_drop_log *rt_drop_log_free(struct rt_drop_log *log); /* NULL */
uint16_t rt_drop_log_group(const struct rt_drop_log *log);

/* Calls fn for each packet in a datagram of the kernel, and skips what is malformed. Pure. The datagram must be aligned
 * to four bytes. */
void rt_drop_log_parse(const void *datagram, size_t len, rt_drop_fn fn, void *user);
