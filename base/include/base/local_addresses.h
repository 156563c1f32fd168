/* SPDX-License-Identifier: Apache-2.0 */
/*
 * local_addresses.h - the IP addresses of this network namespace.
 *
 * getifaddrs() also fetches every interface with all its statistics, and a node has one interface for each pod.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/cidr.h"
#include "base/cleanup.h"

struct err;

struct local_address {
    int family; /* AF_INET or AF_INET6 */
    unsigned interface_index;
    unsigned prefix_len;
    unsigned char bytes[16]; /* in network order */
};

struct local_addresses {
    struct local_address *items;
    size_t len, cap;
};

/* Lists the addresses in the kernel's order, without the link-local ones of IPv6. family may be AF_UNSPEC. */
int local_addresses_list(int family, struct local_addresses *ret, struct err *err);
/* Appends the addresses that a datagram of rtnetlink adds or removes, again without the link-local ones of IPv6.
 * Returns 1 if the datagram ends a dump, 0 if it does not, or the kernel's error. Pure. */
int local_addresses_parse(const void *datagram, size_t len, struct local_addresses *ret);
/* Whether the subnet of an address contains another address of its family, given in network order. Pure. */
bool local_address_covers(const struct local_address *a, const unsigned char *bytes);
/* Returns the address with its prefix length. Pure. */
struct cidr local_address_subnet(const struct local_address *a);
void local_addresses_done(struct local_addresses *a);
DEFINE_CLEANUP_DONE(struct local_addresses, local_addresses_done)
