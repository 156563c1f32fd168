/* SPDX-License-Identifier: Apache-2.0 */
/*
 * router.h - presents several backends as one runtime.
 *
 * A pod's handler selects the backend of its sandbox. The pod stays there while that backend has anything of it, even
 * if the configuration has changed. Each pod of a remote backend has a route, which is a record that names the backend.
 * The routes tell a restarted agent which pods to leave alone while that backend cannot be reached.
 *
 * The name and the health of the router are those of the default backend. For directories, usage() and all operations
 * on images except list(), callers get the backend from rt_backend_of().
 */
#pragma once

#include "rt/runtime.h"

struct rt_router_backend {
    struct rt_runtime *runtime; /* It is borrowed, and must implement all operations on sandboxes and containers. */
    const char *endpoint;       /* It is NULL for the local backend, whose lists are never stale. */
    struct rt_strings handlers; /* The default backend also gets every handler that no other backend names. */
};

struct rt_router_config {                     /* The arrays and strings are copied. */
    const struct rt_router_backend *backends; /* The first one is the local backend. */
    size_t backends_len, default_index;
    const char *routes_dir;      /* It is on a tmpfs, because no pod runs after a reboot. */
    void (*changed)(void *user); /* This is called when the health or the images of a backend change. */
    /* A backend has become reachable, or else problem says why it has not. This may be NULL. */
    void (*connection)(void *user, const char *endpoint, const char *problem);
    void (*warn)(void *user, const char *text);
    void *user;
};

/* Blocks briefly. Free the backends before the router, because their last callbacks use it. */
int rt_router_new(struct loop *loop, const struct rt_router_config *config, struct rt_runtime **ret, struct err *err);
/* Call this before the backends are freed. The router then only passes their last results on. */
void rt_router_stop(struct rt_runtime *router);

/* Appends the endpoints that routes name to a list, without duplicates. Each of them needs a backend. Blocks. */
int rt_router_recorded_endpoints(const char *routes_dir, char ***endpoints, struct err *err);
