/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host.h - the settings of the whole machine that a bridge needs. All functions block.
 *
 * Our bridges record the original forwarding settings, so the record ends with the boot, as the settings do. The link
 * group has IPv4's, and the alias has IPv6's. A new bridge inherits both, and the last one restores them.
 */
#pragma once

#include "kernel/netlink.h"
#include "pods/bridge/forward_rules.h"

/* The link group of our bridges: whether the machine forwarded IPv4 before the first of them. */
enum { BRIDGE_GROUP_OF_HOST = 0x4f415230, BRIDGE_GROUP_OF_ROUTER = 0x4f415231 };
static inline bool bridge_group_is_ours(uint32_t group)
{
    return group == BRIDGE_GROUP_OF_HOST || group == BRIDGE_GROUP_OF_ROUTER;
}

int bridge_host_choose_group(struct netlink *nl, uint32_t *ret, struct err *err); /* for a new bridge */
bool bridge_host_forwarding_is_off(bool ipv6);
int bridge_host_forward_ipv4(struct err *err);
int bridge_host_forward_link(const char *link, struct err *err); /* IPv4 also has a switch for each interface. */
int bridge_host_forward_ipv6(struct netlink *nl, const struct netlink_link *bridge, struct err *err);
bool bridge_host_enabled_ipv6(const struct netlink_link *bridge); /* IPv6 forwarding was off before our bridges. */
/* Call it after deleting a bridge. Forwarding stays on while another program has a bridge. */
int bridge_host_restore_forwarding(struct netlink *nl, const struct netlink_link *deleted, struct err *err);

bool bridge_host_has_ipv6(void);
/* Writes net.ipv6.conf.LINK.NAME. It does nothing if the interface has no IPv6. */
int bridge_host_set_ipv6(const char *link, const char *name, const char *value, struct err *err);

bool bridge_host_has_netfilter(void); /* br_netfilter */
void bridge_host_load_netfilter(void);

/* Brings our rules in both backends of iptables up to date, in the given families. It runs no program on a machine
 * without iptables rules. Returns 1 if it has changed anything, 0, or -errno. */
int bridge_host_sync_forward_rules(const struct forward_rules *want, bool ipv4, bool ipv6, struct err *err);
