/* SPDX-License-Identifier: Apache-2.0 */
/*
 * routes_driver.h - plans the routes to Nodes, for the node "here" on a fixed network.
 *
 * It needs the include directory network.
 */
#pragma once

#include "k8s/object.h"
#include "routes/plan.h"

/* The machine has 192.0.2.1/24 and fd00::1/128 on the link fd00::/64. */
struct routes_setting {
    enum overlay_mode mode;
    bool has_foreign_link, tunnel_failed, is_routed, encrypts;
};
extern const struct ip_endpoint routes_driver_api_server;

/* Returns NULL if the text is invalid. The caller unrefs the result. */
struct k8s_object *routes_driver_decode(const char *json, size_t len);
struct route_plan routes_driver_plan(struct k8s_object *const *nodes, size_t len, const struct routes_setting *setting);
