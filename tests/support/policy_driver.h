/* SPDX-License-Identifier: Apache-2.0 */
/* policy_driver.h - leads API objects up to the NetworkPolicy rules, without an API server and a kernel. */
#pragma once

#include "plan.h"
#include "policy/kernel/commit.h"

#define POLICY_DRIVER_TABLE "t"

struct policy_driver {
    struct rt_policy_table *table;
    struct policy_plan *plan;
    struct map local_addresses; /* address → the namespace and name of the local pod that has had it */
    size_t max_step_bytes;      /* the longest input for one run of nft so far */
};

struct policy_driver *policy_driver_new(void);
struct policy_driver *policy_driver_free(struct policy_driver *d);
DEFINE_CLEANUP(struct policy_driver *, policy_driver_free)

/* Applies the JSON of a NetworkPolicy, Pod or Namespace, according to its "kind". An object with a deletionTimestamp is
 * removed. A Pod is local if its nodeName is "local", and has the addresses of its status. Returns 0 or -errno. */
int policy_driver_apply(struct policy_driver *d, const char *json, size_t len);
/* Does what one pass of the agent does, with commits that succeed at once. Returns true if anything was left to do. */
bool policy_driver_pass(struct policy_driver *d, struct buf *log);
/* Repeats that until nothing is left. If log is not NULL, it gets all operations as commands for nft. */
void policy_driver_commit(struct policy_driver *d, struct buf *log);
/* Writes the input for nft that replaces the whole table. */
void policy_driver_write_table(const struct policy_driver *d, struct buf *out);
