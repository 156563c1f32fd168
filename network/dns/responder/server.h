/* SPDX-License-Identifier: Apache-2.0 */
/* server.h - serves DNS on the sockets of protocol.h. */
#pragma once

#include <netinet/in.h>

#include "base/err.h"
#include "zone.h"

#define LIMIT_DNS_UPSTREAMS 4   /* a DNS pod, and as many as the C libraries use */
#define LIMIT_DNS_SESSIONS  256 /* TCP connections and forwarded UDP queries */

union dns_address {
    struct sockaddr_in6 v6;
    struct sockaddr_in v4;
    struct sockaddr any;
};

struct dns_upstreams {
    union dns_address items[LIMIT_DNS_UPSTREAMS];
    size_t len;
};

/* Returns only after an error. */
int dns_serve(const struct dns_zone *zone, const struct dns_upstreams *upstreams, struct err *err);
