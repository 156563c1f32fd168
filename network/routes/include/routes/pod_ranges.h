/* SPDX-License-Identifier: Apache-2.0 */
/* pod_ranges.h - the pod CIDRs of one node. Pure. */
#pragma once

#include "base/cidr.h"
#include "base/ip.h"

struct arena;

struct pod_ranges {
    struct cidr of[2]; /* by enum rt_route_family. An absent range has the length 0. */
    unsigned primary;  /* the family that was named first */
};

/* Adds one CIDR, unless it is invalid, or too small or too large for a node's pods. */
void pod_ranges_add(struct pod_ranges *ranges, const char *cidr);
/* The same for CIDRs that are separated by commas. text may be NULL. */
struct pod_ranges pod_ranges_parse(const char *text);
/* Returns NULL if there is no range. */
const char *pod_ranges_format(const struct pod_ranges *ranges, struct arena *arena);
bool pod_ranges_are_empty(const struct pod_ranges *ranges);
bool pod_ranges_equal(const struct pod_ranges *a, const struct pod_ranges *b);
/* Returns the range that overlaps the CIDR, or NULL. */
const struct cidr *pod_ranges_overlap(const struct pod_ranges *ranges, const struct cidr *cidr);
/* Returns the range that contains the address, or NULL. */
const struct cidr *pod_ranges_cover(const struct pod_ranges *ranges, const struct ip_address *address);
