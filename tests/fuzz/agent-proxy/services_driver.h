/* SPDX-License-Identifier: Apache-2.0 */
/*
 * services_driver.h - takes Services and EndpointSlices through all pure steps, up to rules and DNS records.
 *
 * It needs the include directories network and network.
 */
#pragma once

#include "dns/records.h"
#include "services/kernel/table.h"
#include "services/queue.h"

struct services_observer { /* Each function is optional. */
    void (*on_plan)(void *user, const char *service, const struct proxy_plan *plan);
    void (*on_change)(void *user, const struct service_change *change);
    void (*on_step)(void *user); /* The agent would return to its event loop here. */
    void *user;
};

struct services_driver {
    struct services_observer observer;
    struct map services, slices; /* "namespace/name" → struct k8s_object */
    struct proxy_queue queue;
    struct service_table table;
};

void services_driver_init(struct services_driver *d, const struct services_observer *observer);
void services_driver_done(struct services_driver *d);

/* Adds or replaces an object. It is a slice if the text has the key "addressType". Returns NULL if it is invalid. */
struct k8s_object *services_driver_put_json(struct services_driver *d, const char *json, size_t len);
void services_driver_put(struct services_driver *d, struct k8s_object *object);    /* borrowed */
void services_driver_remove(struct services_driver *d, struct k8s_object *object); /* one that has been put */
/* Plans all changes, and generates their rules. Returns the number of elements that have changed. */
size_t services_driver_sync(struct services_driver *d);
/* Writes the zone "cluster.local", and looks for the DNS Service at 10.96.0.10. */
struct dns_omissions services_driver_write_zone(struct services_driver *d, struct buf *ret);
