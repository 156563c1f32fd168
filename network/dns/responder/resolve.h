/* SPDX-License-Identifier: Apache-2.0 */
/* resolve.h - computes the response to a query. Pure. */
#pragma once

#include "message.h"
#include "zone.h"

struct dns_request {
    const uint8_t *query;
    size_t query_len;
    bool tcp;
    uint16_t upstream_id; /* random */
    /* After DNS_FORWARD, the caller repeats the request with one of these: */
    const uint8_t *upstream_response;
    size_t upstream_len;
    bool upstream_failed;
};

enum dns_action {
    DNS_IGNORE,  /* The query, or the upstream response if there is one, is not usable. */
    DNS_RESPOND, /* out is for the client. */
    DNS_FORWARD, /* out is for an upstream server. */
};

/* out does not overlap the request's messages, which have at most DNS_MESSAGE_BYTES. */
enum dns_action dns_resolve(const struct dns_zone *zone, const struct dns_request *request,
                            uint8_t out[DNS_MESSAGE_BYTES], size_t *ret_len);
