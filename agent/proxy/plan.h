/* SPDX-License-Identifier: Apache-2.0 */
/* plan.h - what one Service and its EndpointSlices mean for this node. Pure. */
#pragma once

#include "k8s/service_brief.h"
#include "network/services.h"

struct proxy_node {
    const char *name;
    const char *zone;         /* may be NULL */
    struct ip_address ips[2]; /* the first of each family */
};

struct proxy_slices {
    const struct k8s_slice_brief **items;
    size_t len, cap;
};

struct proxy_plan {
    struct rt_frontend *frontends;
    size_t len;
    bool too_large; /* Some frontends are missing because of LIMIT_SERVICE_ELEMENTS. */
    bool load_balancer;
    uint16_t health_port; /* 0: none */
    size_t healthy_local; /* the number of ready endpoints on this node, if there is a health port */
};

/* service may be NULL. The result is in the arena, which must have no maximum. */
struct proxy_plan proxy_plan(const struct k8s_service_brief *service, const struct proxy_slices *slices,
                             const struct proxy_node *node, struct arena *arena);
