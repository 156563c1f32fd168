/* SPDX-License-Identifier: Apache-2.0 */
/* policy.h - keeps an rt_policy_table in the kernel. The rules stay there when the process ends. */
#pragma once

#include "network/network.h"
#include "network/policy_table.h"

struct rt_policy;

#define RT_POLICY_INPUT_PRIORITY 10 /* of the chain that checks connections from pods to the node */

/* Changes nothing before the first commit. The network and the table are borrowed. changed() is called when a commit
 * has ended in the background, or another program has changed the rules. The owner should then commit again. */
int rt_policy_new(struct rt_network *n, struct rt_policy_table *table, rt_network_changed_fn changed, void *user,
                  struct rt_policy **ret, struct err *err);
struct rt_policy *rt_policy_free(struct rt_policy *p); /* NULL */

/* Sends the changes of each partition to the kernel in the background. It does nothing for one whose last commit is
 * still in progress, or during the back-off after a failure. */
void rt_policy_commit(struct rt_policy *p);

struct rt_policy_generation {
    uint64_t of[RT_POLICY_CLASS_NR]; /* 0 for a partition that does not matter */
};
enum { RT_POLICY_ALL_CLASSES = (1 << RT_POLICY_CLASS_NR) - 1 };
/* Stands for the present content of some partitions. classes has the bit 1 << CLASS for each. */
struct rt_policy_generation rt_policy_generation(const struct rt_policy *p, unsigned classes);
/* Returns whether the kernel has that content, or a later one. */
bool rt_policy_is_installed(const struct rt_policy *p, struct rt_policy_generation generation);

struct rt_policy_status {
    bool has_table;
    bool is_inherited;        /* The kernel's table is that of an earlier process. */
    bool awaits_whole_commit; /* The next commit replaces all partitions at once. */
    const char *error;        /* why the last commit failed, or NULL */
    unsigned failures;        /* in a row */
    bool is_overloaded;       /* The last failure was a timeout, or the rules were too large. */
};
struct rt_policy_status rt_policy_status(const struct rt_policy *p);
/* Returns the packets that the rules have dropped since rt_policy_new(). It never decreases. It blocks briefly. */
uint64_t rt_policy_dropped_packets(struct rt_policy *p);

/* Returns true if no set in the kernel has any of the addresses, and false after an error. Reads all elements. */
bool rt_policy_lacks_addresses(const struct rt_policy *p, const struct ip_address *addresses, size_t len);
/* Returns a sandbox's port of the bridge, borrowed, or NULL if it has none. */
const char *rt_policy_link(const struct rt_policy *p, const char *sandbox_id);
/* Deletes the rules that an earlier rt_policy has left, if there are any. Blocking. */
int rt_policy_uninstall(const struct rt_network *n, struct err *err);
