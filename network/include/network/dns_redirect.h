/* SPDX-License-Identifier: Apache-2.0 */
/* dns_redirect.h - sends the DNS queries of this node and its pods to a local responder instead of a Service. */
#pragma once

#include "base/ip.h"

struct err;
struct loop;

#define LIMIT_DNS_SERVICES 3 /* A pod has no more name servers. */

enum { RT_DNS_PORT = 53 };
enum rt_dns_transport { RT_DNS_UDP, RT_DNS_TCP, RT_DNS_TRANSPORT_NR };

struct rt_dns_service {
    struct ip_address address;
    /* Egress policies are applied as if the query went to this endpoint. Without one, they see the node. */
    struct ip_endpoint endpoints[RT_DNS_TRANSPORT_NR];
};

struct rt_dns_redirect {
    const char *bridge;
    uint16_t ports[RT_DNS_TRANSPORT_NR]; /* of the responder, on all addresses; other packets for them are dropped */
    struct rt_dns_service services[LIMIT_DNS_SERVICES];
    size_t services_len;
};

/* Returns a descriptor or -errno. The kernel removes the rules when it is closed. This call and the close block. */
int rt_dns_redirect_install(const struct rt_dns_redirect *redirect, struct err *err);
/* Deletes the conntrack entries of UDP queries, on a worker. Call it after the rules have come or gone. */
void rt_dns_redirect_delete_flows(const struct rt_dns_redirect *redirect, struct loop *loop);
