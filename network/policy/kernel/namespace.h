/* SPDX-License-Identifier: Apache-2.0 */
/* namespace.h - the chains and sets that hold the rules of one namespace. Pure. */
#pragma once

#include "base/map.h"
#include "kernel/nft_transaction.h"
#include "network/policy_table.h"

struct policy_object {
    char *name;
    enum nft_object_kind kind;
    /* An entry is a chain with a fixed name. The name of any other object contains a hash of its content, so the object
     * never changes, and can be installed ahead of the entries that will use it. */
    bool is_entry;
    size_t weight; /* its cost for nft, in rules */
    char *text;    /* its definition in the body of a table */
};

struct policy_ruleset {
    struct map objects; /* name → struct policy_object; each follows the objects that it uses, except for entries */
};

struct policy_ruleset *policy_ruleset_new(enum rt_policy_class class_, const char *namespace_,
                                          const struct rt_policy_rule *rules, size_t len);
struct policy_ruleset *policy_ruleset_free(struct policy_ruleset *ruleset);                /* NULL */
bool policy_ruleset_equal(const struct policy_ruleset *a, const struct policy_ruleset *b); /* Either may be NULL. */

/* Returns the name of the chain for a namespace's isolated pods. The caller frees it. */
char *policy_entry_chain(enum rt_policy_class class_, const char *namespace_, enum rt_policy_direction direction);
