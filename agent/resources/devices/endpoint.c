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
    DEVICES_MAX = 200 * 1000, /* A longer list would block the event loop. */
};

/* A name is never forgotten, because a pod that requests it must not start without its devices. */
struct plugin_resource *plugin_resource_add(struct devices *d, const char *name)
{
    struct plugin_resource *r = map_get(&d->resources, name);

    if (r)
        return r;
    r = xcalloc(1, sizeof(*r) + strlen(name) + 1);
    memcpy(r->name, name, strlen(name) + 1);
    r->expiry_deadline = clock_boot_ms() + EXPIRY_MS;
    r->revision = checkpoint_change(d);
    (void)map_put(&d->resources, name, r);
    return r;
}

/* A resource is advertised once its name is on the disk. */
size_t devices_resources(struct devices *d, const struct device_resource **ret)
{
    size_t len = 0;
    const struct plugin_resource *r;

    *ret = d->shown = xrealloc(d->shown, (map_len(&d->resources) + 1) * sizeof(*d->shown));
    map_each(r, &d->resources) {
        const int64_t capacity = r->endpoint || r->expiry_deadline ? (int64_t)r->capacity : -1;
        const size_t allocatable = r->endpoint && !r->revision ? r->endpoint->inventory.healthy : 0;

        d->shown[len++] = (struct device_resource){ r->name, capacity, (int64_t)allocatable };
    }
    return len;
}

/* During a rolling update a resource has two endpoints. */
static void plugin_resource_update(struct devices *d, struct plugin_resource *r)
{
    const struct endpoint *before = TAKE_PTR(r->endpoint);
    struct endpoint *e;

    list_each(e, &d->endpoints, struct endpoint, node)
        if (e->resource == r && e->arena)
            r->endpoint = e;
    r->capacity = r->endpoint ? r->endpoint->inventory.len : r->capacity;
    if (r->endpoint != before)
        log_info(LOG_MODULE, r->endpoint ? "a plugin has listed its devices" : "a device plugin has disconnected",
                 "resource=%s devices=%zu", r->name, r->capacity);
    pass_set_deadline(&d->pass, &r->expiry_deadline, EXPIRY_MS);
    d->opts.changed(d->opts.user);
    allocations_resource_changed(d, r);
}

static void endpoint_free(struct endpoint *e, const char *why)
{
    if (e->registration)
        grpc_fail(e->registration, GRPC_UNKNOWN, "failed to dial device plugin: %s", why);
    grpc_client_cancel(&e->call);
    list_remove(&e->node);
    map_done(&e->inventory.by_id);
    arena_unref(e->arena);
    free(e->socket);
    free(e);
}

/* A plugin that has restarted is connected twice: by the redial, and by its registration for the same or a new name. */
static void endpoint_replace_older(struct endpoint *e)
{
    struct endpoint *old;

    list_each(old, &e->d->endpoints, struct endpoint, node) {
        if (old == e)
            break;
        if (!str_eq(old->socket, e->socket) || (old->resource != e->resource && !old->redials))
            continue;
        old->arena = arena_unref(old->arena);
        plugin_resource_update(e->d, old->resource);
        endpoint_free(old, "the plugin has registered again");
    }
}

/* If an ID is listed twice, its last entry counts. */
static void endpoint_on_list(struct grpc_client_call *call, const void *message)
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

        if (!to) {
            to = &all->items[all->len++];
            (void)map_put(&all->by_id, from->id, to);
        } else if (device_is_healthy(to)) { /* A later entry with the same ID replaces this one. */
            all->healthy--;
        }
        *to = (struct plugin_device){ .id = arena_strdup(e->arena, from->id),
                                      .health = device_is_healthy(from) ? "Healthy" : "Unhealthy",
                                      .topology.nodes.len = nodes };
        if (nodes)
            to->topology.nodes.items =
                arena_copy(e->arena, from->topology.nodes.items, nodes * sizeof(struct numa_node));
        if (device_is_healthy(to))
            all->healthy++;
    }
    endpoint_replace_older(e);
    plugin_resource_update(e->d, e->resource);
}

/* A plugin does not register again unless it restarts, so a connection that has only broken is dialled again. */
static void endpoint_on_end(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct endpoint *e = container_of(call, struct endpoint, call);

    (void)response;
    if (e->arena) {
        e->redials = clock_boot_ms() < e->give_up_boot_ms ? e->redials : 0; /* A stream may break repeatedly. */
        e->give_up_boot_ms = clock_boot_ms() + CONNECT_MS;
        e->arena = arena_unref(e->arena);
    }
    if (e->resource->endpoint == e)
        plugin_resource_update(e->d, e->resource);
    if (e->registry || (status->error && clock_boot_ms() < e->give_up_boot_ms)) {
        pass_set_deadline(&e->d->pass, &e->dial_deadline, backoff_delay_ms(100, 2000, e->redials++));
        return;
    }
    log_info(LOG_MODULE, "a device plugin is deregistered", "resource=%s socket=" LOG_Q " error=" LOG_Q,
             e->resource->name, LOG_QUOTE(e->socket), LOG_QUOTE(status->message));
    endpoint_free(e, status->message);
}

static void endpoint_on_options(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    static const struct grpc_rpc list = { "/v1beta1.DevicePlugin/ListAndWatch", NULL, &list_and_watch_message, 0,
                                          endpoint_on_list };
    struct endpoint *e = container_of(call, struct endpoint, call);

    if (!response) {
        endpoint_on_end(call, status, NULL);
        return;
    }
    e->options = *(const struct plugin_options *)response;
    if (e->registration)
        grpc_respond(TAKE_PTR(e->registration), &(struct protobuf_nothing){ false });
    devices_call(e->d, call, e->socket, &list, NULL, endpoint_on_end);
}

void endpoints_reconcile(struct devices *d)
{
    static const struct grpc_rpc options = { "/v1beta1.DevicePlugin/GetDevicePluginOptions", NULL,
                                             &plugin_options_message, CONNECT_MS, NULL };
    struct plugin_resource *r;
    struct endpoint *e;

    list_each(e, &d->endpoints, struct endpoint, node)
        if (pass_is_due(&d->pass, &e->dial_deadline))
            devices_call(d, &e->call, e->socket, &options, NULL, endpoint_on_options);
    map_each(r, &d->resources) {
        const bool is_new = r->revision != 0 && r->revision <= d->checkpoint.synced;

        if (is_new)
            r->revision = 0;
        bool has_expired = false;
        if (!r->endpoint)
            has_expired = pass_is_due(&d->pass, &r->expiry_deadline);
        if (has_expired || is_new)
            d->opts.changed(d->opts.user);
    }
}

/* This follows IsExtendedResourceName(): "requests.NAME" must be a qualified name outside kubernetes.io. */
static int endpoint_check(const struct devices *d, const char *name, struct err *err)
{
    const char *slash = strchr(name, '/');

    if (!slash || slash == name || !slash[1] || strchr(slash + 1, '/') || strstr(name, "kubernetes.io/") ||
        str_has_prefix(name, "requests.") || strlen(slash + 1) > 63 || slash - name > 253 - 9 ||
        name[strspn(name, ALPHANUMERIC "-_./")])
        return err_set(err, -EINVAL, "the ResourceName \"%s\" is invalid", name);
    if (list_len(&d->endpoints) >= LIMIT_DEVICE_PLUGINS)
        return err_set(err, -E2BIG, "%d device plugins are already registered", LIMIT_DEVICE_PLUGINS);
    if (map_len(&d->resources) >= RESOURCES_MAX && !map_get(&d->resources, name))
        return err_set(err, -E2BIG, "%d resources have already been registered", RESOURCES_MAX);
    return 0;
}

static void endpoint_add(struct devices *d, const char *name, const char *socket, struct grpc_call *registration,
                         const struct plugin *registry)
{
    struct endpoint *e = NEW(struct endpoint);

    *e = (struct endpoint){ .d = d, .socket = xstrdup(socket), .registration = registration, .registry = registry };
    e->resource = plugin_resource_add(d, name);
    e->give_up_boot_ms = clock_boot_ms() + CONNECT_MS;
    list_push_back(&d->endpoints, &e->node);
    pass_set_deadline(&d->pass, &e->dial_deadline, 0);
    log_info(LOG_MODULE, "registering a device plugin", "resource=%s socket=" LOG_Q, name, LOG_QUOTE(socket));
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
    if (strings_have(p->versions, p->versions_len, PLUGIN_VERSION))
        return endpoint_check(user, p->name, err);
    return err_set(err, -EINVAL, "manager version, %s, is not among plugin supported versions", PLUGIN_VERSION);
}

static void endpoint_on_registered(void *user, const struct plugin *p)
{
    endpoint_add(user, p->name, p->endpoint, NULL, p);
    plugins_finish_registration(p, NULL);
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

    list_each(e, &d->endpoints, struct endpoint, node)
        endpoint_free(e, "the agent is stopping");
    map_destroy(&d->resources, free);
    free(d->shown);
}
