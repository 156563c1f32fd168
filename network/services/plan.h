/* SPDX-License-Identifier: Apache-2.0 */
/* plan.h - what one Service and its EndpointSlices mean for this node. Pure. */
#pragma once

#include "base/map.h"
#include "k8s/service_brief.h"
#include "network/services.h"

struct proxy_addresses {
    struct ip_address *items;
    size_t len;
};

struct proxy_node {
    const char *name;
    const char *zone;              /* may be NULL */
    struct ip_address ips[2];      /* the first of each family */
    bool is_virtual;               /* Its host can serve what it cannot. */
    const struct map *other_nodes; /* On a virtual node: name → struct proxy_addresses. It may be NULL. */
};

struct proxy_slices {
    const struct k8s_slice_brief **items;
    size_t len, cap;
};

/* Any user of the cluster can choose these numbers, and they multiply. */
enum proxy_cost_kind {
    COST_FRONTENDS,     /* addresses times ports */
    COST_ELEMENTS,      /* the endpoints and source ranges of each frontend */
    COST_SOURCE_RULES,  /* the rules that check loadBalancerSourceRanges */
    COST_AFFINITY_SETS, /* ports with session affinity times their endpoints */
    COST_NR,
};
struct proxy_cost {
    size_t of[COST_NR];
};
extern const struct proxy_cost proxy_service_max;
/* Estimates the time for storing or removing so much, in the units of proxy_plan.work. */
size_t proxy_cost_work(const struct proxy_cost *cost);

enum proxy_omission {
    OMITTED_PORTS = 1 << 0, /* The last ports are not served. */
    OMITTED_BALANCERS =
        1 << 1, /* The load balancer's addresses are not served, since their source check is too large. */
    OMITTED_ENDPOINTS = 1 << 2, /* Some endpoints get no connections from this node. */
    OMITTED_AFFINITY = 1 << 3,  /* A hash of the client's address replaces the sets of clients. */
};

struct proxy_plan {
    struct rt_frontend *frontends;
    size_t len;
    bool load_balancer;
    uint16_t health_port; /* 0: none */
    size_t healthy_local; /* the number of ready endpoints on this node, if there is a health port */
    struct proxy_cost cost;
    unsigned omitted; /* enum proxy_omission */
    bool is_starved;  /* Something was omitted for a budget below proxy_service_max. */
    size_t work;      /* about one for each endpoint of each frontend */
};

/* service may be NULL. The plan's cost is within the budget, which is at most proxy_service_max. The result is in the
 * arena, which must have no maximum. */
struct proxy_plan proxy_plan(const struct k8s_service_brief *service, const struct proxy_slices *slices,
                             const struct proxy_node *node, const struct proxy_cost *budget, struct arena *arena);
