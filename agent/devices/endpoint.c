/* SPDX-License-Identifier: Apache-2.0 */
/* endpoint.c - registers device plugins and watches their devices. */
#include <errno.h>

#include "base/limits.h"
#include "devices_private.h"

#define PLUGIN_VERSION "v1beta1"

enum {
    CONNECT_MS = 10 * 1000,
    EXPIRY_MS = 5 * 60 * 1000, /* A plugin that is being updated returns within this time. */
    RESOURCES_MAX = 4 * LIMIT_DEVICE_PLUGINS,
    DEVICES_MAX = 200 * 1000, /* A longer list would hold the event loop. */
};

/* A name is never forgotten, because a pod that requests it must not start without its devices. */
struct plugin_resource *plugin_resource_add(struct devices *d, const char *name)
{
    struct plugin_resource *r = map_get(&d->resources, name);

    if (r)
        return r;
    r = NEW(struct plugin_resource);
    *r = (struct plugin_resource){ .name = xstrdup(name),
                                   .expiry_boot_ms = clock_boot_ms() + EXPIRY_MS,
                                   .revision = checkpoint_change(d) };
    (void)map_put(&d->resources, name, r);
    return r;
}

void endpoints_reconcile(struct devices *d)
{
    struct plugin_resource *r;

    for (size_t i = 0; (r = map_next_value(&d->resources, &i));) {
        if (r->revision && r->revision <= d->checkpoint.synced) {
            r->revision = 0;
            d->opts.changed(d->opts.user);
        }
        if (!r->endpoint && !devices_is_before(d, r->expiry_boot_ms) && TAKE(r->expiry_boot_ms, 0))
            d->opts.changed(d->opts.user);
    }
}

/* A resource is advertised once its name is on the disk. */
size_t devices_resources(struct devices *d, const struct device_resource **ret)
{
    size_t len = 0;
    const struct plugin_resource *r;

    *ret = d->shown = xrealloc(d->shown, (map_len(&d->resources) + 1) * sizeof(*d->shown));
    for (size_t i = 0; (r = map_next_value(&d->resources, &i));) {
        const struct endpoint *e = r->revision ? NULL : r->endpoint;

        d->shown[len++] = (struct device_resource){ r->name,
                                                    r->endpoint || r->expiry_boot_ms ? (int64_t)r->capacity : -1,
                                                    e ? (int64_t)e->inventory.healthy : 0 };
    }
    return len;
}

/* During a rolling update a resource has two endpoints. */
static void plugin_resource_update(struct devices *d, struct plugin_resource *r)
{
    const size_t capacity = r->endpoint ? r->capacity : SIZE_MAX;
    struct endpoint *e;

    r->endpoint = NULL;
    list_each(e, &d->endpoints, struct endpoint, node)
        if (e->resource == r && e->arena)
            r->endpoint = e;
    r->capacity = r->endpoint ? r->endpoint->inventory.len : r->capacity;
    r->was_listed = true;
    r->expiry_boot_ms = clock_boot_ms() + EXPIRY_MS;
    if (!r->endpoint)
        log_info(LOG_MODULE, "a device plugin has disconnected", "resource=%s", r->name);
    else if (r->capacity != capacity)
        log_info(LOG_MODULE, "a plugin has listed its devices", "resource=%s devices=%zu", r->name, r->capacity);
    d->opts.changed(d->opts.user);
    allocations_resource_changed(d, r);
}

static void endpoint_free(struct endpoint *e, const char *why)
{
    if (e->registration)
        grpc_fail(e->registration, GRPC_UNKNOWN, "failed to dial device plugin: %s", why);
    if (e->resource->endpoint == e)
        e->resource->endpoint = NULL;
    grpc_ask_cancel(&e->call);
    loop_timer_stop(&e->redial);
    list_remove(&e->node);
    map_done(&e->inventory.by_id);
    arena_unref(e->arena);
    free(e->socket);
    free(e);
}

static struct endpoint *endpoint_find_older(const struct endpoint *e)
{
    struct endpoint *old;

    list_each(old, &e->d->endpoints, struct endpoint, node)
        if (old->resource == e->resource && str_eq(old->socket, e->socket))
            return old == e ? NULL : old;
    return NULL;
}

/* If an ID is listed twice, its last entry counts. */
static void endpoint_on_list(struct grpc_ask *call, const void *message)
{
    struct endpoint *e = container_of(call, struct endpoint, call);
    const struct list_and_watch *list = message;
    struct inventory *all = &e->inventory;

    if (list->devices.len > DEVICES_MAX) {
        log_warn(LOG_MODULE, "a plugin's list of devices is too long and is ignored", "resource=%s limit=%d",
                 e->resource->name, DEVICES_MAX);
        return;
    }
    map_done(&all->by_id);
    arena_unref(TAKE(e->arena, arena_new(SIZE_MAX)));
    *all = (struct inventory){ .items = arena_alloc(e->arena, (list->devices.len + 1) * sizeof(*all->items)) };
    for (size_t i = 0; i < list->devices.len; i++) {
        const struct plugin_device *from = &list->devices.items[i];
        const size_t nodes = from->topology.nodes.len;
        struct plugin_device *to = map_get(&all->by_id, from->id);

        if (to)
            all->healthy -= device_is_healthy(to);
        else
            (void)map_put(&all->by_id, from->id, to = &all->items[all->len++]);
        *to = (struct plugin_device){ .id = arena_strdup(e->arena, from->id),
                                      .health = device_is_healthy(from) ? "Healthy" : "Unhealthy",
                                      .topology.nodes.len = nodes };
        if (nodes)
            to->topology.nodes.items =
                arena_copy(e->arena, from->topology.nodes.items, nodes * sizeof(struct numa_node));
        all->healthy += device_is_healthy(to);
    }
    struct endpoint *old; /* A plugin that has restarted is connected twice: by the redial and by its registration. */
    while ((old = endpoint_find_older(e)))
        endpoint_free(old, "the plugin has registered again");
    plugin_resource_update(e->d, e->resource);
}

static void endpoint_on_end(struct grpc_ask *call, const struct grpc_status *status, const void *response);
static void endpoint_on_options(struct grpc_ask *call, const struct grpc_status *status, const void *response);

static void endpoint_call(struct endpoint *e, bool lists)
{
    static const struct rpc list = { "/v1beta1.DevicePlugin/ListAndWatch", NULL, &list_and_watch_message, 0 };
    static const struct rpc options = { "/v1beta1.DevicePlugin/GetDevicePluginOptions", NULL, &plugin_options_message,
                                        CONNECT_MS };
    struct err err = ERR_INIT;

    grpc_ask_init(&e->call, lists ? endpoint_on_list : NULL, lists ? endpoint_on_end : endpoint_on_options);
    if (devices_call(e->d, &e->call, e->socket, lists ? &list : &options, NULL, &err) < 0)
        e->call.on_done(&e->call, &(struct grpc_status){ GRPC_UNAVAILABLE, err.msg, err.code }, NULL);
}

static void endpoint_on_redial(struct loop_timer *t)
{
    endpoint_call(container_of(t, struct endpoint, redial), false);
}

/* A plugin does not register again unless it restarts, so a connection that has only broken is dialled again. */
static void endpoint_on_end(struct grpc_ask *call, const struct grpc_status *status, const void *response)
{
    struct endpoint *e = container_of(call, struct endpoint, call);
    struct plugin_resource *r = e->resource;
    struct devices *d = e->d;
    const bool was_current = r->endpoint == e;

    (void)response;
    e->dials = e->arena ? 0 : e->dials;
    e->deadline_boot_ms = e->arena ? clock_boot_ms() + CONNECT_MS : e->deadline_boot_ms;
    e->arena = arena_unref(e->arena);
    if (was_current)
        plugin_resource_update(d, r);
    if (status->error && (e->registry || clock_boot_ms() < e->deadline_boot_ms)) {
        loop_timer_start(&e->redial, backoff_delay_ms(100, 2000, e->dials++));
        return;
    }
    log_info(LOG_MODULE, "a device plugin is deregistered", "resource=%s socket=" LOG_Q " error=" LOG_Q, r->name,
             LOG_QUOTE(e->socket), LOG_QUOTE(status->message));
    endpoint_free(e, status->message);
}

static void endpoint_on_options(struct grpc_ask *call, const struct grpc_status *status, const void *response)
{
    struct endpoint *e = container_of(call, struct endpoint, call);

    if (!response) {
        endpoint_on_end(call, status, NULL);
        return;
    }
    e->options = *(const struct plugin_options *)response;
    if (e->registration)
        grpc_answer(TAKE_PTR(e->registration), &(struct protobuf_nothing){ false });
    endpoint_call(e, true);
}

/* This follows IsExtendedResourceName(): "requests.NAME" must be a qualified name outside kubernetes.io. */
static int endpoint_check(const struct devices *d, const char *name, struct err *err)
{
    const char *slash = strchr(name, '/');

    if (!slash || slash == name || !slash[1] || strchr(slash + 1, '/') || strstr(name, "kubernetes.io/") ||
        str_has_prefix(name, "requests.") || strlen(slash + 1) > 63 || slash - name > 253 - 9 ||
        name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./")])
        return err_set(err, -EINVAL, "the ResourceName \"%s\" is invalid", name);
    if (list_len(&d->endpoints) >= LIMIT_DEVICE_PLUGINS)
        return err_set(err, -E2BIG, "%d device plugins are registered already", LIMIT_DEVICE_PLUGINS);
    if (map_len(&d->resources) >= RESOURCES_MAX && !map_get(&d->resources, name))
        return err_set(err, -E2BIG, "%d resources have been registered already", RESOURCES_MAX);
    return 0;
}

static void endpoint_add(struct devices *d, const char *name, const char *socket, struct grpc_call *registration,
                         const struct plugin *registry)
{
    struct plugin_resource *r = plugin_resource_add(d, name);
    struct endpoint *e = NEW(struct endpoint);

    *e = (struct endpoint){ .d = d,
                            .resource = r,
                            .socket = xstrdup(socket),
                            .registration = registration,
                            .registry = registry,
                            .deadline_boot_ms = clock_boot_ms() + CONNECT_MS };
    list_push_back(&d->endpoints, &e->node);
    loop_timer_init(&e->redial, d->loop, "device plugin", endpoint_on_redial);
    log_info(LOG_MODULE, "a device plugin registers", "resource=%s socket=" LOG_Q, name, LOG_QUOTE(socket));
    endpoint_call(e, false);
}

/* The response waits for the connection, so that a plugin can retry a failed registration. */
void endpoint_register(struct devices *d, const char *dir, struct grpc_call *call, const struct register_request *q)
{
    AUTO(free) char *socket = xasprintf("%s/%s", dir, q->endpoint);
    struct err err = ERR_INIT;

    if (!str_eq(q->version, PLUGIN_VERSION))
        grpc_fail(call, GRPC_UNKNOWN,
                  "requested API version \"%s\" is not supported by kubelet. Supported version is [\"%s\"]", q->version,
                  PLUGIN_VERSION);
    else if (endpoint_check(d, q->resource_name, &err) < 0)
        grpc_fail(call, err.code == -E2BIG ? GRPC_RESOURCE_EXHAUSTED : GRPC_UNKNOWN, "%s", err.msg);
    else if (str_empty(q->endpoint) || strstr(q->endpoint, ".."))
        grpc_fail(call, GRPC_UNKNOWN, "the endpoint \"%s\" is not a socket in %s", q->endpoint, dir);
    else
        endpoint_add(d, q->resource_name, socket, call, NULL);
}

static int endpoint_validate(void *user, const struct plugin *p, struct err *err)
{
    for (size_t i = 0; i < p->versions_len; i++)
        if (str_eq(p->versions[i], PLUGIN_VERSION))
            return endpoint_check(user, p->name, err);
    return err_set(err, -EINVAL, "manager version, %s, is not among plugin supported versions", PLUGIN_VERSION);
}

static void endpoint_on_registered(void *user, const struct plugin *p)
{
    endpoint_add(user, p->name, p->endpoint, NULL, p);
    plugins_answer(p, NULL);
}

/* The endpoint stays for as long as its stream does. */
static void endpoint_on_deregistered(void *user, const struct plugin *p)
{
    struct endpoint *e;

    list_each(e, &((struct devices *)user)->endpoints, struct endpoint, node)
        if (e->registry == p)
            e->registry = NULL;
}

struct plugin_handler devices_registry_handler(struct devices *d)
{
    return (struct plugin_handler){ "DevicePlugin", endpoint_validate, endpoint_on_registered, endpoint_on_deregistered,
                                    d };
}

void endpoints_done(struct devices *d)
{
    struct endpoint *e;
    void *r;

    list_each(e, &d->endpoints, struct endpoint, node)
        endpoint_free(e, "the agent is stopping");
    for (size_t i = 0; map_next(&d->resources, &i, NULL, &r); free(r))
        free(((struct plugin_resource *)r)->name);
    map_done(&d->resources);
    free(d->shown);
}
