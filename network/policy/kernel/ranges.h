/* SPDX-License-Identifier: Apache-2.0 */
/* ranges.h - the address ranges of ipBlocks. Pure. */
#pragma once

#include "base/buf.h"
#include "network/policy_table.h"

struct ip_range {
    struct ip_address first, last;
};
struct ip_ranges {
    struct ip_range *items;
    size_t len, cap;
};

/* Returns the union of the blocks with this address length, sorted and disjoint. The caller frees the items. */
struct ip_ranges ip_ranges_from_blocks(const struct rt_policy_block *blocks, size_t len, size_t address_len);
void ip_range_write(const struct ip_range *range, struct buf *out); /* "A-B", or "A" */
