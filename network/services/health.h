/* SPDX-License-Identifier: Apache-2.0 */
/*
 * health.h - answers the health checks of load balancers as kube-proxy does: each Service's healthCheckNodePort, and
 * port 10256 for the node as a whole. Port 10249 tells local programs the proxy's mode and metrics.
 */
#pragma once

#include "base/buf.h"
#include "base/loop.h"
#include "base/map.h"
#include "plan.h"

struct proxy_health {
    bool leaving;    /* The Node is about to be deleted. */
    bool is_private; /* No load balancer sends connections here, so no port is opened. */
    void (*write_metrics)(void *user, struct buf *out);
    void *user;
    /* private */
    bool in_sync;
    int64_t synced_wall_ns;
    struct loop *loop;
    struct map checks; /* one for each load balancer, and two for the node */
    struct loop_timer listen;
};

void proxy_health_init(struct proxy_health *h, struct loop *loop);
/* Says whether the rules are installed. No port is opened before they are. Returns true if they newly are. */
bool proxy_health_set_in_sync(struct proxy_health *h, bool in_sync);
/* service is "namespace/name". */
void proxy_health_update(struct proxy_health *h, const char *service, const struct proxy_plan *plan);
void proxy_health_write_metrics(struct buf *out);
