/* SPDX-License-Identifier: Apache-2.0 */
/* forward_rules.h - the rules that let a bridge's packets pass an iptables firewall. Pure. */
#pragma once

#include "base/buf.h"
#include "network/network.h"

struct forward_rules {
    const char *bridge;
    enum rt_forward_rules mode;
    bool serves; /* The node forwards connections for Services. */
};

/* listing is the output of "iptables -S". Appends the lines for iptables-restore that lead to the wanted rules, or
 * nothing if they are in place. */
void forward_rules_plan(const struct forward_rules *want, const char *listing, struct buf *ret);

/* Returns the bridges to which Docker drops packets, according to the table "filter". The caller frees the list. */
char **forward_rules_closed_bridges(const char *listing);
/* Like forward_rules_plan(), for the table "raw". subnets are those of Docker's closed bridges, as CIDRs. */
void forward_rules_plan_raw(const char *bridge, char *const *subnets, const char *listing, struct buf *ret);
