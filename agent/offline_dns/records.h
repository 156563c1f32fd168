/* SPDX-License-Identifier: Apache-2.0 */
/* records.h - derives the DNS zone and its redirect from Services and EndpointSlices. Pure. */
#pragma once

#include "k8s/object.h"
#include "network/dns_redirect.h"

struct dns_objects { /* k8s_service_brief and k8s_slice_brief, in any order */
    struct k8s_object **items;
    size_t len;
};

/* Appends the format of responder/protocol.h. It stops early if out is too large. */
void dns_records_write(struct dns_objects objects, const char *domain, struct buf *out);
/* Returns false if no Service has this cluster IP. */
bool dns_service_find(struct dns_objects objects, const char *address, const char *node_name,
                      struct rt_dns_service *ret);
