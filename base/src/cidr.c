/* SPDX-License-Identifier: Apache-2.0 */
#include "base/cidr.h"

#include <errno.h>
#include <stdio.h>

#include "base/ip.h"
#include "base/mem.h"
#include "base/str.h"

int cidr_parse(const char *text, struct cidr *ret)
{
    const char *slash = strchr(text, '/');
    struct cidr range = { .address_len = 0 };
    uint64_t prefix_len;

    if (!slash)
        return -EINVAL;
    AUTO(free) char *address = xstrndup(text, (size_t)(slash - text));
    range.address_len = ip_parse(address, range.address);
    if (!range.address_len || str_to_u64(slash + 1, 8 * range.address_len, &prefix_len) < 0)
        return -EINVAL;
    range.prefix_len = (unsigned)prefix_len;
    *ret = range;
    return 0;
}

int cidr_parse_network(const char *text, struct cidr *ret)
{
    static const char spaces[] = " \t\r\n";
    const char *slash = text ? strchr(text, '/') : NULL;
    uint64_t prefix_len;

    if (!slash)
        return -EINVAL;
    text += strspn(text, spaces);
    AUTO(free) char *host = xstrndup(text, (size_t)(slash - text));
    AUTO(free) char *prefix = xstrndup(slash + 1, strcspn(slash + 1, spaces));
    const char *rest = slash + 1 + strlen(prefix);
    const struct ip_address address = ip_address_parse(host);
    const unsigned mapped_bits = address.len == 4 && strchr(host, ':') ? 96 : 0;

    if (!address.len || rest[strspn(rest, spaces)] ||
        str_to_u64(prefix, mapped_bits + 8U * address.len, &prefix_len) < 0 || prefix_len < mapped_bits)
        return -EINVAL;
    *ret = (struct cidr){ .address_len = address.len, .prefix_len = (unsigned)prefix_len - mapped_bits };
    for (unsigned bit = 0; bit < ret->prefix_len; bit++)
        ret->address[bit / 8] |= (unsigned char)(address.bytes[bit / 8] & 0x80 >> bit % 8);
    return 0;
}

bool cidr_contains(const struct cidr *range, const unsigned char *address, size_t address_len)
{
    const unsigned bytes = range->prefix_len / 8, bits = range->prefix_len % 8;

    if (address_len != range->address_len || memcmp(address, range->address, bytes) != 0)
        return false;
    return bits == 0 || (address[bytes] ^ range->address[bytes]) >> (8 - bits) == 0;
}

bool cidr_overlaps(const struct cidr *a, const struct cidr *b)
{
    if (!a->address_len)
        return false;
    return cidr_contains(a, b->address, b->address_len) || cidr_contains(b, a->address, a->address_len);
}

bool cidr_equal(const struct cidr *a, const struct cidr *b)
{
    return a->prefix_len == b->prefix_len && cidr_contains(a, b->address, b->address_len);
}

struct cidr cidr_of_address(const struct ip_address *address)
{
    struct cidr range = { .address_len = address->len, .prefix_len = 8U * address->len };

    memcpy(range.address, address->bytes, address->len);
    return range;
}

const char *cidr_to_text(const struct cidr *range, char ret[CIDR_TEXT_BYTES])
{
    const struct ip_address address = ip_address_from_bytes(range->address, range->address_len);

    (void)snprintf(ret, CIDR_TEXT_BYTES, "%s/%u", IP_ADDRESS_TEXT(&address), range->prefix_len);
    return ret;
}
