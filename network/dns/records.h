/* SPDX-License-Identifier: Apache-2.0 */
/* records.h - derives the DNS zone and its redirect from Services and EndpointSlices. Pure. */
#pragma once

#include "k8s/object.h"
#include "k8s/service_brief.h"
#include "network/dns_redirect.h"

struct dns_objects { /* k8s_service_brief and k8s_slice_brief, in any order */
    struct k8s_object **items;
    size_t len;
};

enum { DNS_NAMESPACE_SHARE_DIVISOR = 2 }; /* One namespace gets at most half of the zone. */

struct dns_omissions {
    size_t services;                         /* the number of those that lack some records */
    const struct k8s_service_brief *largest; /* one of them, or NULL */
};

static inline bool dns_endpoint_is_ready(const struct k8s_endpoint_brief *e)
{
    return !e->conditions.ready.has || e->conditions.ready.value;
}

/* Writes the format of responder/protocol.h to an empty buffer. It leaves out what would exceed its maximum. */
struct dns_omissions dns_records_write(struct dns_objects objects, const char *domain, struct buf *out);
/* Returns false if no Service has this cluster IP. */
bool dns_service_find(struct dns_objects objects, const char *address, const char *node_name,
                      struct rt_dns_service *ret);
