/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fallback.h - the annotation "tunnel-to", which lists the nodes whose direct route has failed. Pure.
 *
 * Its entries are CIDRs: the address of one node, or the prefix length 0 for all nodes. Two nodes use the tunnel if
 * either lists the other. The annotation is the only record of that, so both ends agree, also after a restart.
 */
#pragma once

#include "peer.h"

struct fallback_change {
    struct cidr nodes;
    bool is_added; /* false: the entries that overlap it are removed. */
};

/* list may be NULL in both functions. */
bool fallback_lists(const char *list, const struct ip_address *node);
/* Returns the list with the changes, and without the addresses that no peer has. It is NULL if it is empty. */
const char *fallback_update(const char *list, const struct fallback_change *changes, size_t changes_len,
                            const struct peer *peers, size_t peers_len, struct arena *arena);
