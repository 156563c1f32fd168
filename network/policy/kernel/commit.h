/* SPDX-License-Identifier: Apache-2.0 */
/* commit.h - turns an rt_policy_table into operations for the kernel. Pure. */
#pragma once

#include "policy/kernel/partition.h"
#include "policy/kernel/steps.h"

/* These write input for nft about the inet and bridge tables with this name. */
void policy_write_deletion(const struct rt_policy_table *t, const char *name, struct buf *out);
/* Replaces the tables with ones whose partitions are empty. */
void policy_write_base(const struct rt_policy_table *t, const char *name, const char *bridge, struct buf *out);
/* Fills an empty partition. */
void policy_write_partition(const struct rt_policy_partition *p, const char *name, struct buf *out);

/* Adds the steps that lead from the partition's last commit to its present content. */
void policy_add_changes(const struct rt_policy_partition *p, struct policy_steps *steps);
