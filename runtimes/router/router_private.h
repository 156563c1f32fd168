/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "base/arena.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/mem.h"
#include "router/router.h"

struct routed_backend {
    struct router *router;
    struct rt_runtime *runtime;
    const char *endpoint;
    struct rt_strings handlers;
    struct map sent_parents; /* The keys are the entries of router.parents whose current limits it has got. */
    bool is_sending_parent, has_reported_connection, was_stale;
    struct loop_timer parent_retry;
};

struct router {
    struct rt_runtime runtime;
    struct rt_images images;
    struct rt_sandboxes sandboxes;
    struct rt_containers containers;
    struct rt_containers_ops containers_ops;

    struct loop *loop;
    struct arena *arena, *handlers_arena;
    struct routed_backend *backends, *default_backend;
    size_t backends_len;
    const char *routes_dir;
    struct map routes;         /* pod UID → struct routed_backend */
    struct map owners;         /* sandbox or container ID → struct routed_backend; only a cache */
    struct map parents;        /* cgroup → struct rt_resources */
    struct list sandbox_calls; /* struct routed_call */
    bool is_stopped;

    struct rt_sandbox *listed_sandboxes;
    const struct rt_container **listed_containers;
    size_t listed_sandboxes_cap, listed_containers_cap;

    rt_event_fn on_event;
    void *event_user;
    void (*changed)(void *user);
    void (*connection)(void *user, const char *endpoint, const char *problem);
    void (*warn)(void *user, const char *text);
    void *user;
};

/* The creation or removal of a remote sandbox. The pod's route is updated when it ends. */
struct routed_call {
    struct list node;
    struct routed_backend *backend;
    struct rt_call call;
    char pod_uid[];
};

#define router_each_backend(it, router) \
    for ((it) = (router)->backends; (it) < (router)->backends + (router)->backends_len; (it)++)

static inline bool routed_backend_is_stale(const struct routed_backend *b)
{
    return b->endpoint && b->runtime->health(b->runtime).lists_are_stale;
}

/* router.c */
bool routed_backend_has_pod(const struct routed_backend *b, const char *pod_uid);
struct routed_backend *router_backend_of_pod(struct router *r, const char *pod_uid, const char *handler);
struct routed_backend *router_backend_of_id(struct router *r, const char *id);

/* routes.c */
int router_load_routes(struct router *r, struct err *err);
int router_add_route(struct routed_backend *b, const char *pod_uid, struct err *err);
/* These add and remove routes, so that they match the backend's lists. They do nothing while those are stale. */
void router_sync_route(struct routed_backend *b, const char *pod_uid);
void router_sync_routes(struct routed_backend *b);

/* sandboxes.c */
void router_send_parents(struct routed_backend *b);

extern const struct rt_images_ops router_images_ops;
extern const struct rt_sandboxes_ops router_sandboxes_ops;
extern const struct rt_containers_ops router_containers_ops;
