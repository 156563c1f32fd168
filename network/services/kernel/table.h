/* SPDX-License-Identifier: Apache-2.0 */
/* table.h - what the table of Services should contain, what it does contain, and the next change. Pure. */
#pragma once

#include "base/list.h"
#include "base/map.h"
#include "kernel/conntrack.h"
#include "services/kernel/rules.h"

struct service_table {
    const struct rt_services_config *config;
    bool complete;
    /* private */
    struct map owners, frontends, objects;
    struct map queues;  /* tenant → its dirty frontends */
    struct list turns;  /* these queues, in the order in which they are served */
    struct list unused; /* objects */
    struct buf ranges;  /* the nft commands for them */
    bool ranges_dirty;
    size_t unchecked;             /* the frontends that have had no turn since the last reset or the completion */
    size_t changes_since_cleanup; /* of the unused objects */
};
void service_table_init(struct service_table *t, const struct rt_services_config *config);
void service_table_done(struct service_table *t);

/* These implement the functions of network/services.h. */
void service_table_set(struct service_table *t, const char *owner, const struct rt_frontend *frontends, size_t len);
void service_table_set_ranges(struct service_table *t, const struct cidr *ranges, size_t len);
void service_table_complete(struct service_table *t);
struct rt_service_claim service_table_find(const struct service_table *t, const struct rt_frontend *like);

/* Forgets what the kernel has, and appends the nft commands for the table and its hooks. The caller then passes in what
 * it has read from the kernel. */
void service_table_reset(struct service_table *t, struct buf *ret_commands);
void service_table_adopt_object(struct service_table *t, enum nft_object_kind kind, const char *name);
void service_table_adopt_element(struct service_table *t, const struct service_key *key,
                                 const struct service_element *e);

struct service_change {  /* The parts are applied in this order. Any can be empty. */
    struct buf commands; /* for nft */
    struct nft_transaction transaction;
    struct conntrack_flows flows;
};
/* Appends a change of bounded size, and assumes that it succeeds. If it does not, the caller resets the table. Returns
 * false if nothing was left to do. */
bool service_table_next(struct service_table *t, struct service_change *ret);
/* Returns true once the table is complete and each frontend has had a turn. Later changes may be waiting. */
bool service_table_has_caught_up(const struct service_table *t);
