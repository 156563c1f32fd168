/* SPDX-License-Identifier: Apache-2.0 */
/* labeller.h - keeps the runtime labels of all nodes equal to their runtime handlers, with one request at a time. */
#pragma once

#include "base/loop.h"
#include "base/map.h"
#include "k8s/rest.h"

struct hook_node;

struct labeller {
    struct k8s_client *client;
    struct map nodes;             /* name → struct labelled_node, for nodes that need a patch or recently had one */
    struct labelled_node *active; /* the node of the running request */
    struct k8s_call call;
    struct loop_timer timer;
    int64_t paused_until_ms;
};

void labeller_init(struct labeller *l, struct k8s_client *client);
void labeller_on_node(struct labeller *l, const struct hook_node *node); /* Call it for each change of a node. */
void labeller_done(struct labeller *l);
