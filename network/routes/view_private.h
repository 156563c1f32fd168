/* SPDX-License-Identifier: Apache-2.0 */
/* view_private.h - what routes.c gives to a view. */
#pragma once

#include "plan.h"
#include "routes/view.h"
#include "verdict.h"

struct routes_view_input {                 /* All are borrowed. */
    const struct route_node *const *nodes; /* including this one */
    size_t nodes_len;
    const char *node_name;
    const struct route_plan *plan; /* It is empty before the first pass. */
    const struct path_table *paths;
    bool encrypts;
    char *const *routed_cidrs;               /* nonMasqueradeCIDRs, NULL-terminated; may be NULL */
    const char *tunnel_error, *routes_error; /* of the last pass, or NULL */
};
const struct routes_view *routes_view_new(const struct routes_view_input *input, struct arena *arena);
