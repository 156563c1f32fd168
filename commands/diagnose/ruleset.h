/* SPDX-License-Identifier: Apache-2.0 */
/* ruleset.h - finds the traffic of the built-in network that a firewall's rules drop, and the remedy. Pure. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cidr.h"

enum { FIREWALL_IPV4, FIREWALL_IPV6, FIREWALL_FAMILIES };
enum { FIREWALL_ADDRESSES_MAX = 32 };

struct firewall_needs {
    const char *bridge;
    bool has_family[FIREWALL_FAMILIES];
    struct cidr pods[FIREWALL_FAMILIES];           /* this node's ranges; address_len is 0 if one is not known */
    struct cidr services[FIREWALL_FAMILIES];       /* an address in the range of Services, likewise */
    struct cidr addresses[FIREWALL_ADDRESSES_MAX]; /* of this machine */
    size_t addresses_len;
    bool serves;                /* The node forwards connections for Services. */
    bool expects_forward_rules; /* The agent is about to add its rules to iptables. */
    struct firewall_tunnel {
        const char *link;
        int family; /* of the packets between the nodes */
        int64_t port;
    } tunnels[FIREWALL_FAMILIES];
    size_t tunnels_len;
};

/* Both append one finding to the strv for each chain that drops needed packets: a sentence, and a line for each
 * command. They pass over a chain if some rule in it may accept the packets. */

/* rules is the output of "nft list ruleset". ignored_tables is a strv of names such as "ip filter", or NULL. */
void ruleset_check_nftables(const char *rules, char *const *ignored_tables, const struct firewall_needs *needs,
                            char ***findings);
/* rules is the output of "PROGRAM -S". */
void ruleset_check_iptables(const char *rules, const char *program, int family, const struct firewall_needs *needs,
                            char ***findings);
