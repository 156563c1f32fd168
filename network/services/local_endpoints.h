/* SPDX-License-Identifier: Apache-2.0 */
/* local_endpoints.h - the addresses on this node that the EndpointSlices list as ready. Pure. */
#pragma once

#include "base/map.h"
#include "k8s/service_brief.h"

struct local_endpoints { /* A zeroed one is empty. */
    struct map counts;   /* "namespace/address" → the number of its entries */
};

/* Passes on a watch's change. Either slice may be NULL. */
void local_endpoints_change(struct local_endpoints *l, const char *node_name, const struct k8s_slice_brief *before,
                            const struct k8s_slice_brief *after);
bool local_endpoints_contain(const struct local_endpoints *l, const char *namespace_, const char *address);
