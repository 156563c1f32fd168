/* SPDX-License-Identifier: Apache-2.0 */
/* rules.h - the hooks of the NetworkPolicy tables, and what the rules of namespaces share with them. Pure. */
#pragma once

#include "base/buf.h"
#include "network/policy_table.h"

#define POLICY_WATCHED_CHAIN "to-node"
#define POLICY_DROP_CHAIN    "dropped" /* It counts the packets of all namespaces. */
#define POLICY_CHANGED_SET   "changed" /* the addresses for which cached verdicts may be out of date */

/* The difference allows for the time between the start of a transaction and its effect. */
enum { POLICY_CACHE_SECONDS = 1, POLICY_CHANGED_SECONDS = 3 };

struct policy_family {
    const char *header, *suffix;
    size_t address_len;
};
extern const struct policy_family policy_families[]; /* The entry after the last has no header. */
extern const char *const policy_direction_names[RT_DIRECTION_NR];
extern const char *const policy_class_prefixes[RT_POLICY_CLASS_NR]; /* for the names in a partition */
/* The chains for packets that no rule allows, by direction and is_reply. Their names are also their log prefixes. */
extern const char *const policy_denial_chains[RT_DIRECTION_NR][2];

/* The header fields that hold the ends of a connection. */
struct packet_view {
    const char *subject, *peer, *client, *server, *server_port;
};
struct packet_view policy_packet_view(enum rt_policy_direction direction, bool is_reply);
void policy_write_if_reply(const char *verdict, struct buf *out);

/* These write the bodies of the two tables. The fixed sets of all partitions must have been declared. */
void policy_rules_write_inet(const char *bridge, uint16_t log_group, struct buf *out);
void policy_rules_write_bridge(struct buf *out);
/* Adds the hook for the host ports of other nodes to the inet table. */
void policy_rules_write_translation(const char *bridge, struct buf *out);
