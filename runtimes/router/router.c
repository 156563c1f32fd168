/* SPDX-License-Identifier: Apache-2.0 */
/* router.c - chooses backends, and merges their handlers and events. */
#include "base/str.h"
#include "router_private.h"

static struct router *router_of(struct rt_runtime *rt)
{
    return container_of(rt, struct router, runtime);
}

/* ---- Choosing a backend ---- */

/* Only the configuration decides, so a pod never falls back to another backend during an outage. */
static struct routed_backend *router_backend_of_handler(struct router *r, const char *handler)
{
    struct routed_backend *b;

    router_each_backend(b, r) {
        if (STRINGS_HAVE(b->handlers, handler))
            return b;
    }
    return r->default_backend;
}

bool routed_backend_has_pod(const struct routed_backend *b, const char *pod_uid)
{
    const struct rt_runtime *rt = b->runtime;

    return rt->sandboxes->ops->list(rt->sandboxes, pod_uid).len > 0 ||
           rt->containers->ops->list(rt->containers, pod_uid).len > 0;
}

struct routed_backend *router_backend_of_pod(struct router *r, const char *pod_uid, const char *handler)
{
    if (pod_uid && routed_backend_has_pod(&r->backends[0], pod_uid))
        return &r->backends[0];
    struct routed_backend *routed = pod_uid ? map_get(&r->routes, pod_uid) : NULL;
    return routed || !handler ? routed : router_backend_of_handler(r, handler);
}

static void router_index_ids(struct router *r)
{
    struct routed_backend *b;

    map_done(&r->owners);
    router_each_backend(b, r) {
        const struct rt_runtime *rt = b->runtime;
        const struct rt_sandbox_list sandboxes = rt->sandboxes->ops->list(rt->sandboxes, NULL);
        const struct rt_container_list containers = rt->containers->ops->list(rt->containers, NULL);

        for (size_t i = 0; i < sandboxes.len; i++)
            (void)map_put(&r->owners, sandboxes.items[i].id, b);
        for (size_t i = 0; i < containers.len; i++)
            (void)map_put(&r->owners, containers.items[i]->id, b);
    }
}

/* An unknown ID may belong to an unreachable backend. Any other backend would report that it has been removed. */
struct routed_backend *router_backend_of_id(struct router *r, const char *id)
{
    if (!map_get(&r->owners, id))
        router_index_ids(r);
    struct routed_backend *b = map_get(&r->owners, id);
    if (b)
        return b;
    map_each(b, &r->routes) {
        if (routed_backend_is_stale(b))
            return b;
    }
    return &r->backends[0];
}

/* ---- The description of the runtime ---- */

static void router_offer_handler(struct router *r, struct rt_handler *items, struct rt_handler handler)
{
    if (rt_handlers_have(items, r->runtime.handlers_len, handler.name))
        return;
    handler.name = arena_strdup(r->handlers_arena, handler.name);
    items[r->runtime.handlers_len++] = handler;
}

/* A remote backend's configured handlers are always offered, so that the node's labels do not change in an outage. */
static void router_offer_handlers(struct routed_backend *b, struct rt_handler *items)
{
    const struct rt_runtime *rt = b->runtime;

    for (size_t i = 0; i < rt->handlers_len; i++)
        if (router_backend_of_handler(b->router, rt->handlers[i].name) == b)
            router_offer_handler(b->router, items, rt->handlers[i]);
    if (!b->endpoint)
        return;
    for (size_t i = 0; i < b->handlers.len; i++)
        router_offer_handler(b->router, items, (struct rt_handler){ .name = b->handlers.items[i] });
}

static void router_describe(struct router *r)
{
    const struct rt_runtime *by_default = r->default_backend->runtime;
    struct routed_backend *b;
    size_t capacity = 1;

    router_each_backend(b, r) {
        capacity += b->runtime->handlers_len + b->handlers.len;
    }
    arena_unref(r->handlers_arena);
    r->handlers_arena = arena_new(SIZE_MAX);
    struct rt_handler *items = arena_alloc(r->handlers_arena, capacity * sizeof(*items));
    r->runtime.handlers = items;
    r->runtime.handlers_len = 0;
    router_offer_handlers(r->default_backend, items);
    router_each_backend(b, r) {
        router_offer_handlers(b, items);
    }
    r->runtime.name = arena_strdup(r->handlers_arena, by_default->name);
    r->runtime.version = arena_strdup(r->handlers_arena, by_default->version);
}

/* ---- Events ---- */

static void router_report_connection(struct routed_backend *b)
{
    const struct rt_health health = b->runtime->health(b->runtime);
    const bool is_news = !b->has_reported_connection || b->was_stale != health.lists_are_stale;

    b->has_reported_connection = true;
    b->was_stale = health.lists_are_stale;
    if (is_news && b->endpoint && b->router->connection)
        b->router->connection(b->router->user, b->endpoint, health.lists_are_stale ? health.runtime_message : NULL);
}

static void router_on_event(void *user, const struct rt_event *event)
{
    struct routed_backend *b = user;
    struct router *r = b->router;

    if (r->is_stopped)
        return;
    if (event->kind == RT_EVENT_HEALTH_CHANGED) {
        router_report_connection(b);
        router_describe(r);
        router_sync_routes(b);
        router_send_parents(b);
    } else if (event->pod_uid) {
        router_sync_route(b, event->pod_uid);
    }
    if (r->on_event)
        r->on_event(r->event_user, event);
    if (event->kind == RT_EVENT_HEALTH_CHANGED || event->kind == RT_EVENT_IMAGES_CHANGED)
        r->changed(r->user);
}

static void router_on_parent_retry(struct loop_timer *timer)
{
    router_send_parents(container_of(timer, struct routed_backend, parent_retry));
}

/* ---- struct rt_runtime ---- */

static struct rt_health router_health(struct rt_runtime *rt)
{
    struct rt_runtime *by_default = router_of(rt)->default_backend->runtime;

    return by_default->health(by_default);
}

static void router_set_events(struct rt_runtime *rt, rt_event_fn fn, void *user)
{
    router_of(rt)->on_event = fn;
    router_of(rt)->event_user = user;
}

static void router_set_pod_cidrs(struct rt_runtime *rt, const char *cidrs)
{
    struct routed_backend *b;

    router_each_backend(b, router_of(rt)) {
        if (b->runtime->set_pod_cidrs)
            b->runtime->set_pod_cidrs(b->runtime, cidrs);
    }
}

static struct rt_runtime *router_route(struct rt_runtime *rt, const char *pod_uid, const char *handler)
{
    const struct routed_backend *b = router_backend_of_pod(router_of(rt), pod_uid, handler);

    return b ? b->runtime : NULL;
}

static struct rt_runtime *router_backend_at(struct rt_runtime *rt, size_t index)
{
    return index < router_of(rt)->backends_len ? router_of(rt)->backends[index].runtime : NULL;
}

void rt_router_stop(struct rt_runtime *router)
{
    router_of(router)->is_stopped = true;
}

static void router_free(struct rt_runtime *rt)
{
    struct router *r = router_of(rt);
    struct routed_backend *b;
    struct routed_call *call;

    router_each_backend(b, r) {
        loop_timer_stop(&b->parent_retry);
        map_done(&b->sent_parents);
    }
    list_each(call, &r->sandbox_calls, struct routed_call, node)
        free(call);
    map_done(&r->routes);
    map_done(&r->owners);
    map_destroy(&r->parents, free);
    free(r->listed_sandboxes);
    free(r->listed_containers);
    arena_unref(r->handlers_arena);
    arena_unref(r->arena);
    free(r);
}

static void router_copy_backends(struct router *r, const struct rt_router_config *config)
{
    r->backends = arena_alloc(r->arena, config->backends_len * sizeof(*r->backends));
    r->backends_len = config->backends_len;
    r->default_backend = &r->backends[config->default_index];
    for (size_t i = 0; i < r->backends_len; i++) {
        const struct rt_router_backend *given = &config->backends[i];

        r->backends[i] = (struct routed_backend){ .router = r,
                                                  .runtime = given->runtime,
                                                  .endpoint = arena_strdup(r->arena, given->endpoint),
                                                  .handlers = rt_strings_copy(r->arena, &given->handlers) };
        loop_timer_init(&r->backends[i].parent_retry, r->loop, "parent cgroups", router_on_parent_retry);
    }
}

int rt_router_new(struct loop *loop, const struct rt_router_config *config, struct rt_runtime **ret, struct err *err)
{
    struct router *r = NEW(struct router);
    struct routed_backend *b;

    *r = (struct router){
        .runtime = { .images = &r->images,
                     .sandboxes = &r->sandboxes,
                     .containers = &r->containers,
                     .health = router_health,
                     .set_events = router_set_events,
                     .free = router_free,
                     .set_pod_cidrs = router_set_pod_cidrs,
                     .route = router_route,
                     .backend_at = router_backend_at },
        .images.ops = &router_images_ops,
        .sandboxes.ops = &router_sandboxes_ops,
        .containers.ops = &r->containers_ops,
        .containers_ops = router_containers_ops,
        .loop = loop,
        .arena = arena_new(SIZE_MAX),
        .changed = config->changed,
        .connection = config->connection,
        .warn = config->warn,
        .user = config->user,
    };
    /* A container without an id_scheme belongs to the local backend. */
    r->containers_ops.name = config->backends[0].runtime->containers->ops->name;
    r->routes_dir = arena_strdup(r->arena, config->routes_dir);
    list_init(&r->sandbox_calls);
    router_copy_backends(r, config);
    if (router_load_routes(r, err) < 0) {
        router_free(&r->runtime);
        return err->code;
    }
    router_describe(r);
    router_each_backend(b, r) {
        router_sync_routes(b);
        b->runtime->set_events(b->runtime, router_on_event, b);
    }
    *ret = &r->runtime;
    return 0;
}
