/* SPDX-License-Identifier: Apache-2.0 */
/* policy_internal.h - the pure parts below policy.c. */
#pragma once

#include "base/buf.h"
#include "network/policy_table.h"

struct nft_transaction;

/* ---- policy_rules.c ---- */

#define POLICY_WATCHED_CHAIN "to-node"

/* Writes the hooks and the fixed sets of the inet and bridge tables with this name. */
void policy_rules_write_base(const char *table, const char *bridge, struct buf *out);
/* Writes the chains of a namespace as the body of a table, and appends their names to *chains. */
void policy_rules_write_namespace(const char *namespace_, const struct rt_policy_rule *rules, size_t len,
                                  char ***chains, struct buf *out);
/* Returns the chain for a namespace's isolated pods. The caller frees it. */
char *policy_rules_chain(const char *namespace_, enum rt_policy_direction direction);

/* ---- policy_ranges.c ---- */

/* Writes the union of the blocks with this address length as disjoint ranges, "A-B, C", or nothing if it is empty. */
void policy_ranges_write(const struct rt_policy_block *blocks, size_t len, size_t address_len, struct buf *out);

/* ---- policy_table.c ---- */

const char *policy_set_name(const struct rt_policy_set *set); /* The kernel has NAME-v4 and NAME-v6. */
bool policy_table_is_empty(const struct rt_policy_table *t);
bool policy_table_has_changes(const struct rt_policy_table *t);
/* These write input for nft. The first replaces both tables with that name, and the second deletes them. */
void policy_table_write(const struct rt_policy_table *t, const char *name, const char *bridge, struct buf *out);
void policy_table_write_deletion(const char *name, struct buf *out);
void policy_table_write_changes(const struct rt_policy_table *t, const char *name, struct buf *out);
/* Adds the changes to the transactions, or returns false if they need nft. */
bool policy_table_encode_changes(const struct rt_policy_table *t, struct nft_transaction *inet,
                                 struct nft_transaction *bridge);
void policy_table_mark_committed(struct rt_policy_table *t);
