/* SPDX-License-Identifier: Apache-2.0 */
/*
 * steps.h - packs the operations of a commit into transactions of a bounded size, in their order. Pure.
 *
 * A transaction holds the lock of nftables, which every pod's start needs.
 */
#pragma once

#include "base/list.h"
#include "kernel/nft_transaction.h"

/* A step has either input for nft, or changes for netlink. */
struct policy_step {
    struct list node;
    struct buf text;
    struct nft_transaction inet, bridge;
    size_t weight;
    bool ends_with_definition;
};
struct policy_step *policy_step_free(struct policy_step *step); /* NULL; it unlinks the step. */

struct policy_steps {
    const char *table; /* borrowed */
    size_t max_weight; /* of a step with several operations; a rule or an element weighs 1 */
    struct buf *log;   /* If set, it gets each operation as a command for nft. */
    struct list list;
};

void policy_steps_init(struct policy_steps *s, const char *table);
void policy_steps_clear(struct policy_steps *s);

/* Adds commands for nft, which stay together. Takes the content of the buffer. */
void policy_steps_add_text(struct policy_steps *s, struct buf *text, size_t weight);
/* Adds a set or a chain to the inet table. Adjacent ones share a block, which costs as much as ten sets. */
void policy_steps_add_definition(struct policy_steps *s, const char *text, size_t weight);
/* Returns the step that takes changes of this weight, which then stay together. */
struct policy_step *policy_steps_reserve(struct policy_steps *s, size_t weight) __attribute__((returns_nonnull));
