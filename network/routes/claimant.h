/* SPDX-License-Identifier: Apache-2.0 */
/* claimant.h - passes the decisions of claim.h on to the bridge, once they are unlikely to change. */
#pragma once

#include "base/loop.h"
#include "claim.h"
#include "routes/routes.h"

struct claimant {
    const struct routes_opts *opts;
    struct claim_settings settings;
    char *pending; /* usable ranges that wait for the timer, or NULL */
    struct loop_timer timer;
    bool has_node;
    struct peer self; /* only its addresses and has_spec_ranges */
};

void claimant_init(struct claimant *c, const struct routes_opts *opts); /* opts is borrowed. */
void claimant_set_node(struct claimant *c, const struct k8s_node *node);
void claimant_apply(struct claimant *c, const struct claim *claim);
/* For a node that may not read other Nodes. It has no routes to them, so a collision is harmless until it may. */
void claimant_decide_alone(struct claimant *c);
