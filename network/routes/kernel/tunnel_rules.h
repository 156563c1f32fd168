/* SPDX-License-Identifier: Apache-2.0 */
/* tunnel_rules.h - the text of the tunnels' table. Pure. */
#pragma once

#include "base/buf.h"
#include "network/tunnel_table.h"

#define TUNNEL_GUARD_CHAIN "guard_postrouting" /* Only a table with encryption has it. */

/* Returns the name of the chain that checks the senders of a family. */
const char *tunnel_rules_sender_chain(enum rt_route_family family);

/* These append the declarations inside the table's braces. */
void tunnel_rules_clamp(const struct rt_tunnel_rules *rules, struct buf *ret);
void tunnel_rules_senders(const struct rt_tunnel_rules *rules, struct buf *ret);
void tunnel_rules_guard(const struct rt_tunnel_rules *rules, const char *bridge, struct buf *ret);
