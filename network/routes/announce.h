/* SPDX-License-Identifier: Apache-2.0 */
/* announce.h - writes this node's routing annotations, and its condition NetworkUnavailable. */
#pragma once

#include "base/loop.h"
#include "k8s/watch.h"
#include "k8s/writer.h"
#include "plan.h"

struct announcer {
    struct k8s_client *client;
    const struct k8s_watch *nodes; /* of struct route_node */
    const char *node_name;
    struct arena *arena;
    const struct route_announcement *desired; /* NULL: nothing is written. */
    struct network_condition {
        bool is_known;
        char *reason; /* NULL: the network is available. */
    } stored, wanted;
    char *message; /* of the wanted condition */
    struct k8s_writer writer;
    struct k8s_call call;
    struct loop_timer timer;
    struct err err; /* of the last write, while it is still needed */
};

/* The arguments are borrowed. */
void announcer_init(struct announcer *a, struct k8s_client *client, const struct k8s_watch *nodes,
                    const char *node_name);
void announcer_set_plan(struct announcer *a, const struct route_plan *plan);
/* reason is NULL if the network is available. An available network adds no condition. The strings are copied. */
void announcer_set_condition(struct announcer *a, const char *reason, const char *message);
void announcer_set_node(struct announcer *a, const struct k8s_node *node);
