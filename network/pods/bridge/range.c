/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/bridge/range.h"

#include <errno.h>
#include <string.h>

#include "base/cidr.h"
#include "base/str.h"

/* Pods use only the start of a range that has more than OFFSET_BITS_MAX host bits. */
enum { PREFIX_MIN = 8, HOST_BITS_MIN = 3, OFFSET_BITS_MAX = 24 };

static int bridge_range_parse(const char *text, struct bridge_range *ret, struct err *err)
{
    struct cidr written, network;

    if (cidr_parse(text, &written) < 0 || cidr_parse_network(text, &network) < 0 ||
        written.address_len != network.address_len)
        return err_set(err, -EINVAL, "network range \"%.64s\": expected a CIDR such as 10.85.0.0/16 or fd00:85::/64",
                       text);
    const size_t prefix_max = 8 * network.address_len - HOST_BITS_MIN;
    if (network.prefix_len < PREFIX_MIN || network.prefix_len > prefix_max)
        return err_set(err, -EINVAL, "network range \"%.64s\": the prefix must be between /%d and /%zu", text,
                       PREFIX_MIN, prefix_max);
    if (memcmp(written.address, network.address, network.address_len) != 0)
        return err_set(err, -EINVAL, "network range \"%.64s\": has bits set beyond its prefix", text);
    *ret = (struct bridge_range){ ip_address_from_bytes(network.address, network.address_len),
                                  (uint16_t)network.prefix_len };
    return 0;
}

int bridge_ranges_parse(const char *text, struct bridge_ranges *ret, struct err *err)
{
    AUTO(strv_free) char **parts = strv_split(text, ',');
    struct bridge_ranges ranges = { .primary = 0 };

    if (!parts[0])
        return err_set(err, -EINVAL, "the network range is empty");
    for (char **part = parts; *part; part++) {
        struct bridge_range range = { .prefix_len = 0 };
        if (bridge_range_parse(*part, &range, err) < 0)
            return -EINVAL;
        const int family = bridge_family(range.network.len);
        if (bridge_ranges_have(&ranges, family))
            return err_set(err, -EINVAL, "network ranges \"%.100s\": expected at most one of each IP family", text);
        ranges.of[family] = range;
        if (part == parts)
            ranges.primary = (uint16_t)family;
    }
    *ret = ranges;
    return 0;
}

uint32_t bridge_range_last_offset(const struct bridge_range *r)
{
    const int host_bits = 8 * r->network.len - r->prefix_len;

    return (UINT32_C(1) << (host_bits < OFFSET_BITS_MAX ? host_bits : OFFSET_BITS_MAX)) - 2;
}

struct ip_address bridge_range_address(const struct bridge_range *r, uint32_t offset)
{
    struct ip_address a = r->network;

    for (size_t i = a.len; i > 0 && offset > 0; i--, offset >>= 8)
        a.bytes[i - 1] |= (uint8_t)offset;
    return a;
}

struct bridge_addresses bridge_ranges_gateways(const struct bridge_ranges *r)
{
    return (struct bridge_addresses){ { bridge_range_address(&r->of[BRIDGE_IPV4], BRIDGE_GATEWAY_OFFSET),
                                        bridge_range_address(&r->of[BRIDGE_IPV6], BRIDGE_GATEWAY_OFFSET) } };
}

uint32_t bridge_ranges_offset(const struct bridge_ranges *r, const struct ip_address *address)
{
    const struct bridge_range *range = &r->of[bridge_family(address->len)];
    uint32_t offset = 0;

    if (address->len == 0 || address->len != range->network.len)
        return 0;
    const uint32_t last = bridge_range_last_offset(range);
    for (size_t i = 0; i < address->len && offset <= last; i++)
        offset = offset << 8 | (uint32_t)(address->bytes[i] ^ range->network.bytes[i]);
    return offset >= BRIDGE_FIRST_POD_OFFSET && offset <= last ? offset : 0;
}

struct bridge_addresses bridge_addresses_parse(const char *const *texts, size_t len)
{
    struct bridge_addresses addresses = { 0 };

    for (size_t i = 0; i < len; i++) {
        const struct ip_address a = ip_address_parse(texts[i]);
        if (a.len)
            addresses.of[bridge_family(a.len)] = a;
    }
    return addresses;
}

/* Both prefixes are locally administered. For IPv6, the offset is combined with a hash of the range: addresses of one
 * range never collide, and those of an earlier range almost never. */
void bridge_addresses_mac(const struct bridge_addresses *a, uint8_t ret[6])
{
    const unsigned char *ipv6 = a->of[BRIDGE_IPV6].bytes;

    if (a->of[BRIDGE_IPV4].len) {
        ret[0] = 0x02;
        ret[1] = 0x4f;
        memcpy(ret + 2, a->of[BRIDGE_IPV4].bytes, 4);
        return;
    }
    uint64_t hash = 0;
    for (size_t i = 0; i < 13; i++)
        hash = (hash + ipv6[i]) * UINT64_C(0x9e3779b97f4a7c15);
    ret[0] = 0x06;
    for (size_t i = 1; i < 6; i++)
        ret[i] = (uint8_t)(hash >> (64 - 8 * i) ^ (i < 3 ? 0 : ipv6[10 + i]));
}

struct ip_address bridge_addresses_link_local(const struct bridge_addresses *a)
{
    struct ip_address address = { 16, { 0xfe, 0x80 } };

    bridge_addresses_mac(a, address.bytes + 10);
    return address;
}
