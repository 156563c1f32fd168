/* SPDX-License-Identifier: Apache-2.0 */
/*
 * link.h - the netlink part of the bridge mode, as a worker's job: the bridge itself, a pod's
 * pair of interfaces, its address and routes.
 */
#pragma once

#include "network/network.h"
#include "pods/bridge/range.h"

struct bridge_port {
    const char *name;
    struct bridge_addresses addresses;
};

struct bridge_link {
    const char *bridge;
    unsigned mtu;                       /* 0: 1500, or that of the link with the address host, if it is less */
    bool finds_mtu;                     /* mtu is 0 at first, and the job sets it. */
    const char *host;                   /* NULL: not known */
    uint64_t ingress_bits, egress_bits; /* as in struct rt_network_pod */
    unsigned route_mtu;                 /* of the default routes; 0: that of the interface */
    struct bridge_ranges ranges;
    bool serves;      /* The node runs the built-in proxy. */
    bool filters;     /* Bridged packets pass the inet hooks. */
    bool prepare;     /* check and complete the bridge even if it is there; the job sets it if it is missing */
    bool checks;      /* The job also sets prepare if the bridge is damaged. */
    bool strays;      /* pods with addresses of an older range live on: the bridge keeps its own there */
    const char *name; /* of the pod's interface outside; NULL: only the bridge */
    const char *netns_path;
    struct bridge_addresses addresses;
    enum rt_forward_rules forward_rules;
    const struct bridge_port *ports; /* of running pods, which prepare connects to the bridge again */
    size_t ports_len;
    int index;                                /* a result of prepare: that of the bridge */
    bool was_missing;                         /* likewise */
    uint64_t legacy_fingerprint;              /* likewise: of the iptables-legacy rules that it has checked */
    struct err forward_rules_err;             /* likewise; the pod starts despite it */
    struct err egress_err;                    /* a result: why the egress limit is only inside the pod */
    bool enabled_forwarding[BRIDGE_FAMILIES]; /* a result of prepare: forwarding was off before our bridges */
};

#define BRIDGE_POD_INTERFACE "eth0"

/* The MTU of a pod's default route, for a tunnel with this one. */
static inline unsigned bridge_route_mtu(int family, unsigned tunnel_mtu)
{
    return family == BRIDGE_IPV6 && tunnel_mtu < BRIDGE_IPV6_MTU_MIN ? BRIDGE_IPV6_MTU_MIN : tunnel_mtu;
}

#define BRIDGE_LINK_NAME_BYTES 16
void bridge_link_name(const char *sandbox_id, char out[BRIDGE_LINK_NAME_BYTES]); /* pure */
/* Names the interface that enforces the egress limit of the pod with this link. Pure. */
void bridge_queue_name(const char *link, char out[BRIDGE_LINK_NAME_BYTES]);
int bridge_link_create(struct bridge_link *l, struct err *err); /* The calling fiber waits for a worker. */
