/* SPDX-License-Identifier: Apache-2.0 */
/* endpoints.h - the endpoints behind each port of a Service, in one IP family. Pure. */
#pragma once

#include "plan.h"

enum endpoint_flag {
    ENDPOINT_READY = 1 << 0,
    ENDPOINT_SERVING = 1 << 1,
    ENDPOINT_TERMINATING = 1 << 2,
    ENDPOINT_LOCAL = 1 << 3,
    ENDPOINT_HAS_NODE_HINTS = 1 << 4,
    ENDPOINT_FOR_THIS_NODE = 1 << 5,
    ENDPOINT_HAS_ZONE_HINTS = 1 << 6,
    ENDPOINT_FOR_THIS_ZONE = 1 << 7,
};

struct candidate {
    struct ip_endpoint at;
    unsigned flags;
    const char *node_name; /* may be NULL */
};

struct candidates { /* They are sorted, and each occurs once. */
    struct candidate *items;
    size_t len;
};

struct endpoints_query {
    const struct k8s_service_spec *spec;
    const struct proxy_slices *slices;
    const struct proxy_node *node;
    size_t address_len;
    size_t candidates_max; /* of all ports together */
};

struct service_endpoints {
    struct candidates *of_port; /* by the index in spec.ports */
    size_t ports_len;           /* The remaining ports have too many endpoints. */
    size_t ready_local;         /* the number of such addresses */
    bool is_partial;            /* Some slices were not read. */
    size_t work;                /* the number of entries that were read or written */
};

/* The result is in the arena, which must have no maximum. */
struct service_endpoints service_endpoints_find(const struct endpoints_query *query, struct arena *arena);

static inline bool is_port_number(int32_t port)
{
    return port > 0 && port <= UINT16_MAX;
}
