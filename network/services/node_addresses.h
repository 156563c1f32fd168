/* SPDX-License-Identifier: Apache-2.0 */
/* node_addresses.h - follows the addresses at which the cluster's nodes serve node ports. */
#pragma once

#include "k8s/watch.h"
#include "plan.h"

enum { NODE_ADDRESS_SOURCES = 2 };

struct node_addresses;
typedef void (*node_addresses_fn)(struct node_addresses *nodes);

struct node_addresses {
    struct map by_name; /* struct proxy_addresses */
    /* The rest is private. */
    struct node_address_source {
        struct k8s_watch watch;
        struct node_addresses *owner;
        bool has_settled;
    } sources[NODE_ADDRESS_SOURCES];
    node_addresses_fn on_change;
};

/* nodes must be zeroed. The watches run until the process ends. */
void node_addresses_start(struct node_addresses *nodes, struct k8s_client *client, node_addresses_fn on_change);
/* Returns true once each first list is complete or has failed. on_change follows that. */
bool node_addresses_have_settled(const struct node_addresses *nodes);
