/* SPDX-License-Identifier: Apache-2.0 */
/* rules.h - the elements, sets and chains that serve one frontend. Pure. */
#pragma once

#include "services/kernel/elements.h"

/* This bit of the conntrack mark lets firewalls recognize a Service's connections that do not pass the bridge. */
#define SERVICE_TRANSIT_MARK "0x2000"

/* Each of these chains counts the packets that it drops or rejects. */
#define SERVICE_CHAIN_REFUSE             "refuse"
#define SERVICE_CHAIN_NO_LOCAL_ENDPOINTS "drop_no_local_endpoints"
#define SERVICE_CHAIN_SOURCE_RANGE       "drop_source_range"
#define SERVICE_CHAIN_UNKNOWN_ADDRESS    "drop_unknown_address"

/* A set or a chain. Its name determines its definition, so frontends share it. */
struct service_object {
    enum nft_object_kind kind;
    const char *name;
    const char *declaration; /* the type of a set or the hook of a chain; may be "" */
    const char *rules;       /* the lines of a chain; with NULL, an existing one keeps its rules */
    bool common;             /* It will probably be needed again, so it stays while it is unused. */
};
/* Appends nft commands that define it, whether it exists or not. A set keeps its elements. */
void service_object_format(const char *table, const struct service_object *o, struct buf *ret);

struct service_rules {
    const struct rt_services_config *config;
    /* Receives each object after those that it refers to. It may get one twice. */
    void (*need)(void *user, const struct service_object *o);
    void *user;
};
void service_rules_base(const struct service_rules *r); /* the hooks, and the sets that they use */
void service_rules_frontend(const struct service_rules *r, const struct rt_frontend *f, struct service_elements *ret);
/* Appends the nft commands for rt_services_set_ranges(). */
void service_rules_format_ranges(const char *table, const struct cidr *ranges, size_t len, struct buf *ret);
/* Appends the body of a set of all pairs of equal bytes. nftables cannot compare two fields, but it can look up each
 * pair of their bytes. */
void service_rules_format_equal_bytes(struct buf *ret);
