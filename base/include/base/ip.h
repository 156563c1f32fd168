/* SPDX-License-Identifier: Apache-2.0 */
/* ip.h - IPv4 and IPv6 addresses. Pure. */
#pragma once

#include <arpa/inet.h>
#include <stddef.h>
#include <stdint.h>

/* Reads "10.9.8.7" or "2001:db8::1" into network order: returns the number of bytes, 4 or 16; 0: not an address, or
 * NULL. */
static inline size_t ip_parse(const char *text, unsigned char ret_bytes[16])
{
    if (!text)
        return 0;
    return inet_pton(AF_INET, text, ret_bytes) == 1 ? 4 : inet_pton(AF_INET6, text, ret_bytes) == 1 ? 16 : 0;
}

/* Neither struct has padding, and unused bytes are zero, so memcmp() compares them. */
struct ip_address {
    uint16_t len;            /* 4 or 16; 0 means no address */
    unsigned char bytes[16]; /* in network order */
};
struct ip_endpoint {
    struct ip_address address;
    uint16_t port;
};

/* Parses an address of an API object as Kubernetes does: leading zeros are decimal, and "::ffff:10.9.8.7" is IPv4.
 * The length of the result is 0 if text is NULL or invalid. */
struct ip_address ip_address_parse(const char *text);
struct ip_address ip_address_from_bytes(const void *bytes, size_t len);
const char *ip_address_format(const struct ip_address *a, char ret[INET6_ADDRSTRLEN]); /* Returns ret. */
#define IP_ADDRESS_TEXT(a) ip_address_format((a), (char[INET6_ADDRSTRLEN]){ 0 }) /* valid in the enclosing block */
/* Both are for qsort() and bsearch(). */
int ip_address_compare(const void *a, const void *b);
int ip_endpoint_compare(const void *a, const void *b);
