/* SPDX-License-Identifier: Apache-2.0 */
/* zone.h - the records of the cluster's domain, sorted by name. Pure. */
#pragma once

#include <stddef.h>
#include <stdint.h>

enum dns_type {
    DNS_EMPTY = 0,
    DNS_A = 1,
    DNS_CNAME = 5,
    DNS_SOA = 6,
    DNS_PTR = 12,
    DNS_TXT = 16,
    DNS_AAAA = 28,
    DNS_SRV = 33,
    DNS_OPT = 41,
};

struct dns_record {
    const char *name, *value;
    uint16_t type, port;
};

struct dns_records {
    const struct dns_record *items;
    size_t len;
};

struct dns_zone {
    const char *domain;
    struct dns_record *records;
    size_t len;
};

/* Splits text (see protocol.h) in place, and borrows it and domain. Invalid and repeated records are skipped. */
void dns_zone_init(struct dns_zone *zone, const char *domain, char *text);
void dns_zone_done(struct dns_zone *zone);
struct dns_records dns_zone_find(const struct dns_zone *zone, const char *name);
struct dns_records dns_records_of_type(struct dns_records of_name, uint16_t type);
