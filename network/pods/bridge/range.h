/* SPDX-License-Identifier: Apache-2.0 */
/*
 * range.h - the bridge's pod CIDRs, and the addresses of its interfaces. Pure.
 *
 * An address is an offset into a range. The first one belongs to the overlay's interface, the second to the bridge, and
 * the last is IPv4's broadcast address.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/ip.h"

enum { BRIDGE_IPV4, BRIDGE_IPV6, BRIDGE_FAMILIES }; /* array indexes */
enum { BRIDGE_GATEWAY_OFFSET = 1, BRIDGE_FIRST_POD_OFFSET = 2 };
enum { BRIDGE_IPV6_MTU_MIN = 1280 };

static inline int bridge_family(size_t address_len)
{
    return address_len == 16 ? BRIDGE_IPV6 : BRIDGE_IPV4;
}

/* These structs have no padding, so memcmp() compares them. The entry of an unused family is zero. */
struct bridge_range {
    struct ip_address network;
    uint16_t prefix_len;
};
struct bridge_ranges {
    struct bridge_range of[BRIDGE_FAMILIES];
    uint16_t primary; /* the family that was named first */
};
struct bridge_addresses {
    struct ip_address of[BRIDGE_FAMILIES];
};

static inline bool bridge_ranges_have(const struct bridge_ranges *r, int family)
{
    return r->of[family].network.len > 0;
}

/* Parses one CIDR, or one of each family with a comma between them. Returns 0 or -EINVAL. */
int bridge_ranges_parse(const char *text, struct bridge_ranges *ret, struct err *err);
struct bridge_addresses bridge_ranges_gateways(const struct bridge_ranges *r);
/* Returns the offset of a pod's address in the range of its family, or 0 if no pod can get it. */
uint32_t bridge_ranges_offset(const struct bridge_ranges *r, const struct ip_address *address);
uint32_t bridge_range_last_offset(const struct bridge_range *r);
struct ip_address bridge_range_address(const struct bridge_range *r, uint32_t offset);

struct bridge_addresses bridge_addresses_parse(const char *const *texts, size_t len); /* skips invalid texts */
/* The MAC address follows from the IP addresses, so neighbour caches stay valid when those are reused. With IPv4, it
 * ends with that address. */
void bridge_addresses_mac(const struct bridge_addresses *a, uint8_t ret[6]);
struct ip_address bridge_addresses_link_local(const struct bridge_addresses *a);
