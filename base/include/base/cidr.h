/* SPDX-License-Identifier: Apache-2.0 */
/* cidr.h - IPv4 and IPv6 ranges such as "10.0.0.0/8". Pure. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct ip_address;

struct cidr {
    unsigned char address[16]; /* in network order, as written: bits beyond the prefix may be set */
    size_t address_len;        /* 4 or 16 */
    unsigned prefix_len;
};

/* Returns 0 or -EINVAL. The prefix length is required. */
int cidr_parse(const char *text, struct cidr *ret);
/* Parses a range of an API object, whose address follows ip_address_parse(), and clears the bits beyond the prefix.
 * Spaces around it are ignored. Returns 0 or -EINVAL, also for NULL. */
int cidr_parse_network(const char *text, struct cidr *ret);
/* address is a result of ip_parse(). No range contains an address of the other family. */
bool cidr_contains(const struct cidr *range, const unsigned char *address, size_t address_len);
/* A range whose address has the length 0 is absent. It overlaps nothing, and equals only another absent one. */
bool cidr_overlaps(const struct cidr *a, const struct cidr *b);
bool cidr_equal(const struct cidr *a, const struct cidr *b);
/* Returns the range that contains only this address. */
struct cidr cidr_of_address(const struct ip_address *address);

enum { CIDR_TEXT_BYTES = 64 };
const char *cidr_to_text(const struct cidr *range, char ret[CIDR_TEXT_BYTES]); /* Returns ret. */
#define CIDR_TEXT(range) cidr_to_text((range), (char[CIDR_TEXT_BYTES]){ 0 })   /* valid in the enclosing block */
