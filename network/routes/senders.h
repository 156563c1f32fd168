/* SPDX-License-Identifier: Apache-2.0 */
/* senders.h - the addresses from which the VXLAN tunnel accepts packets. Pure. */
#pragma once

#include "network/tunnel_table.h"
#include "peer.h"

struct arena;

/* Returns all addresses of these Nodes, sorted and without duplicates. The items are in the arena. */
struct rt_cidrs senders_of_peers(const struct peer *peers, size_t len, struct arena *arena);
