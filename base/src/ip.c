/* SPDX-License-Identifier: Apache-2.0 */
#include "base/ip.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

struct ip_address ip_address_from_bytes(const void *bytes, size_t len)
{
    struct ip_address a = { .len = len == 4 || len == 16 ? (uint16_t)len : 0 };

    memcpy(a.bytes, bytes, a.len);
    return a;
}

struct ip_address ip_address_parse(const char *text)
{
    static const unsigned char mapped[12] = { [10] = 0xff, [11] = 0xff };
    char trimmed[INET6_ADDRSTRLEN + 1] = "";
    unsigned char bytes[16] = { 0 };
    size_t len = 0;

    if (!text)
        text = "";
    for (; *text && len < sizeof(trimmed) - 1; text++) {
        const bool starts_field = len == 0 || trimmed[len - 1] == '.' || trimmed[len - 1] == ':';

        if (!starts_field || *text != '0' || !isxdigit((unsigned char)text[1]))
            trimmed[len++] = *text;
    }
    len = ip_parse(trimmed, bytes);
    if (len == 16 && memcmp(bytes, mapped, sizeof(mapped)) == 0)
        return ip_address_from_bytes(bytes + sizeof(mapped), 4);
    return ip_address_from_bytes(bytes, len);
}

const char *ip_address_format(const struct ip_address *a, char ret[INET6_ADDRSTRLEN])
{
    if (!a->len || !inet_ntop(a->len == 4 ? AF_INET : AF_INET6, a->bytes, ret, INET6_ADDRSTRLEN))
        ret[0] = '\0';
    return ret;
}

int ip_address_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct ip_address));
}

int ip_endpoint_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct ip_endpoint));
}
