/* SPDX-License-Identifier: Apache-2.0 */
/* dra_driver.c - registers DRA drivers, watches the health of their devices, and deletes stale ResourceSlices. */
#include <errno.h>

#include "base/effect.h"
#include "devices_private.h"
#include "k8s/rest.h"

enum {
    WIPE_DELAY_MS = 30 * 1000, /* A driver that is being updated returns within this time. */
    HEALTH_RETRY_MS = 5 * 1000,
    HEALTH_TIMEOUT_S = 30,       /* unless the driver sets another */
    HEALTH_MESSAGE_BYTES = 1024, /* The API server rejects a status with a longer message. */
};

struct dra_driver {
    struct list node;
    struct devices *d;
    const struct plugin *plugin; /* only compared, because the registry is freed first */
    char *name, *socket;
    const char *version, *health_method;
    struct grpc_ask stream;
    struct loop_timer retry, expiry;
    struct arena *arena;
    struct map health; /* by "POOL/DEVICE": struct health_entry, in the arena */
};
struct health_entry {
    struct k8s_resource_health status;
    int64_t expiry_boot_ms;
};
struct slice_wipe {
    struct list node;
    struct devices *d;
    char *driver;
    struct loop_timer timer;
    struct k8s_call call;
    struct backoff backoff;
};

/* ---- ResourceSlices, which would make the scheduler allocate devices that nobody can prepare ---- */

static void slice_wipe_free(struct slice_wipe *w)
{
    loop_timer_stop(&w->timer);
    k8s_call_cancel(&w->call);
    list_remove(&w->node);
    free(w->driver);
    free(w);
}

static void slice_wipe_on_deleted(struct k8s_call *call, const struct k8s_result *r)
{
    struct slice_wipe *w = container_of(call, struct slice_wipe, call);

    if (r->outcome == K8S_OK || r->outcome == K8S_NOT_FOUND) {
        slice_wipe_free(w);
        return;
    }
    if (r->outcome != K8S_UNREACHABLE) /* The watches report that. */
        log_warn(LOG_MODULE, "cannot delete the ResourceSlices of an absent driver, retrying", "driver=%s error=" LOG_Q,
                 str_or(w->driver, "any"), LOG_QUOTE(r->err.msg));
    loop_timer_start(&w->timer, backoff_next_ms(&w->backoff, 0));
}

static void slice_wipe_on_timer(struct loop_timer *t)
{
    struct slice_wipe *w = container_of(t, struct slice_wipe, timer);
    AUTO(buf_done) struct buf query = BUF_TEXT;
    struct k8s_result failed = { .outcome = K8S_INVALID };
    struct dra_driver *v;

    buf_printf(&query, "fieldSelector=spec.nodeName%%3D%s", w->d->opts.node_name);
    if (w->driver)
        buf_printf(&query, "%%2Cspec.driver%%3D%s", w->driver);
    list_each(v, &w->d->drivers, struct dra_driver, node)
        if (!w->driver)
            buf_printf(&query, "%%2Cspec.driver%%21%%3D%s", v->name);
    const struct k8s_request request = {
        .verb = K8S_DELETE, .kind = K8S_KIND_RESOURCE_CLAIM, .resource = "resourceslices", .query = buf_str(&query)
    };
    effect("delete resource slices");
    if (k8s_call_start(&w->call, w->d->opts.client, &request, &failed.err) < 0)
        slice_wipe_on_deleted(&w->call, &failed);
}

void dra_wipe_slices_later(struct devices *d, const char *driver)
{
    struct slice_wipe *w = NEW(struct slice_wipe);

    *w =
        (struct slice_wipe){ .d = d, .driver = xstrdup(driver), .backoff = { .first_ms = 1000, .max_ms = 300 * 1000 } };
    k8s_call_init(&w->call, slice_wipe_on_deleted);
    loop_timer_init(&w->timer, d->loop, "resource slices", slice_wipe_on_timer);
    loop_timer_start(&w->timer, WIPE_DELAY_MS);
    list_push_back(&d->slice_wipes, &w->node);
}

/* ---- device health ---- */

static void dra_health_on_expiry(struct loop_timer *t)
{
    struct dra_driver *v = container_of(t, struct dra_driver, expiry);
    const int64_t now_ms = clock_boot_ms();
    int64_t next_ms = INT64_MAX;
    const char *key;
    void *value;

    for (size_t i = 0; map_next(&v->health, &i, &key, &value);) {
        const int64_t expiry_ms = ((struct health_entry *)value)->expiry_boot_ms;

        if (expiry_ms <= now_ms)
            (void)map_remove(&v->health, key);
        else if (expiry_ms < next_ms)
            next_ms = expiry_ms;
    }
    if (map_len(&v->health))
        loop_timer_start(t, next_ms - now_ms);
    dra_claims_driver_changed(v->d, v->name, false);
}

static void dra_health_on_report(struct grpc_ask *stream, const void *message)
{
    struct dra_driver *v = container_of(stream, struct dra_driver, stream);
    const struct health_report *report = message;

    map_done(&v->health);
    arena_unref(TAKE(v->arena, arena_new(SIZE_MAX)));
    for (size_t i = 0; i < report->devices.len; i++) {
        const struct device_health *h = &report->devices.items[i];
        AUTO(free) char *key = xasprintf("%s/%s", h->device.pool_name, h->device.device_name);
        struct health_entry *entry = ARENA_NEW(v->arena, struct health_entry);
        const int64_t timeout_s = h->timeout_s <= 0          ? HEALTH_TIMEOUT_S
                                  : h->timeout_s < INT32_MAX ? h->timeout_s
                                                             : INT32_MAX;
        size_t len = strnlen(h->message, HEALTH_MESSAGE_BYTES);

        while (len && (h->message[len] & 0xc0) == 0x80) /* A UTF-8 character is not cut in two. */
            len--;
        entry->status.health = h->health == 1 ? "Healthy" : h->health == 2 ? "Unhealthy" : "Unknown";
        entry->status.message = len ? arena_strndup(v->arena, h->message, len) : NULL;
        entry->expiry_boot_ms = clock_boot_ms() + timeout_s * 1000;
        (void)map_put(&v->health, key, entry);
    }
    dra_health_on_expiry(&v->expiry);
}

static void dra_health_on_end(struct grpc_ask *stream, const struct grpc_status *status, const void *response)
{
    struct dra_driver *v = container_of(stream, struct dra_driver, stream);

    (void)response;
    if (map_len(&v->health))
        dra_health_on_report(stream, &(struct health_report){ { NULL, 0 } });
    if (status->code != GRPC_UNIMPLEMENTED)
        loop_timer_start(&v->retry, HEALTH_RETRY_MS);
}

static void dra_health_watch(struct loop_timer *t)
{
    struct dra_driver *v = container_of(t, struct dra_driver, retry);
    const struct rpc rpc = { v->health_method, NULL, &health_report_message, 0 };

    if (v->health_method && devices_call(v->d, &v->stream, v->socket, &rpc, NULL, NULL) < 0)
        loop_timer_start(t, HEALTH_RETRY_MS);
}

struct k8s_resource_health dra_device_health(const struct devices *d, const struct claim_device *device)
{
    AUTO(free) char *key = xasprintf("%s/%s", str_or(device->pool, ""), str_or(device->device, ""));
    const struct health_entry *entry;
    struct dra_driver *v;

    list_each(v, &d->drivers, struct dra_driver, node)
        if (str_eq(v->name, device->driver) && (entry = map_get(&v->health, key)))
            return entry->status;
    return (struct k8s_resource_health){ .health = "Unknown" };
}

/* ---- registration ---- */

/* During a rolling update this returns the newer of two. */
static const struct dra_driver *dra_driver_find(const struct devices *d, const char *name)
{
    struct dra_driver *v;

    list_each(v, &d->drivers, struct dra_driver, node)
        if (str_eq(v->name, name))
            return v;
    return NULL;
}

int dra_driver_call(struct devices *d, const char *name, struct rpc rpc, const void *message, struct grpc_ask *call,
                    struct err *err)
{
    const struct dra_driver *v = dra_driver_find(d, name);

    if (!v)
        return err_set(err, -ENOENT, "DRA driver %s is not registered", name);
    AUTO(free) char *method = xasprintf("/k8s.io.kubelet.pkg.apis.dra.%s.DRAPlugin/%s", v->version, rpc.method);
    rpc.method = method;
    return devices_call(d, call, v->socket, &rpc, message, err);
}

static bool plugin_serves(const struct plugin *p, const char *service)
{
    for (size_t i = 0; i < p->versions_len; i++)
        if (str_eq(p->versions[i], service))
            return true;
    return false;
}

static int dra_driver_validate(void *user, const struct plugin *p, struct err *err)
{
    (void)user;
    if (!*p->name || p->name[strspn(p->name, "abcdefghijklmnopqrstuvwxyz0123456789.-")]) /* It is used in a URL. */
        return err_set(err, -EINVAL, "the driver's name \"%s\" is not a DNS subdomain", p->name);
    if (plugin_serves(p, "v1.DRAPlugin") || plugin_serves(p, "v1beta1.DRAPlugin"))
        return 0;
    return err_set(err, -EINVAL, "none of its services is supported: v1.DRAPlugin, v1beta1.DRAPlugin");
}

static void dra_driver_on_registered(void *user, const struct plugin *p)
{
    struct devices *d = user;
    struct dra_driver *v = NEW(struct dra_driver);
    struct slice_wipe *w;

    *v = (struct dra_driver){ .d = d, .plugin = p, .name = xstrdup(p->name), .socket = xstrdup(p->endpoint) };
    v->version = plugin_serves(p, "v1.DRAPlugin") ? "v1" : "v1beta1";
    if (plugin_serves(p, "v1.DRAResourceHealth"))
        v->health_method = "/v1.DRAResourceHealth/NodeWatchResources";
    else if (plugin_serves(p, "v1alpha1.DRAResourceHealth"))
        v->health_method = "/v1alpha1.DRAResourceHealth/NodeWatchResources";
    loop_timer_init(&v->retry, d->loop, "device health", dra_health_watch);
    loop_timer_init(&v->expiry, d->loop, "device health", dra_health_on_expiry);
    grpc_ask_init(&v->stream, dra_health_on_report, dra_health_on_end);
    list_push_front(&d->drivers, &v->node);
    list_each(w, &d->slice_wipes, struct slice_wipe, node)
        if (str_eq(w->driver, p->name))
            slice_wipe_free(w);
    plugins_answer(p, NULL);
    dra_health_watch(&v->retry);
    dra_claims_driver_changed(d, v->name, true);
}

static void dra_driver_free(struct dra_driver *v)
{
    loop_timer_stop(&v->retry);
    loop_timer_stop(&v->expiry);
    grpc_ask_cancel(&v->stream);
    map_done(&v->health);
    arena_unref(v->arena);
    list_remove(&v->node);
    free(v->name);
    free(v->socket);
    free(v);
}

static void dra_driver_on_deregistered(void *user, const struct plugin *p)
{
    struct devices *d = user;
    struct dra_driver *v;

    list_each(v, &d->drivers, struct dra_driver, node)
        if (v->plugin == p)
            dra_driver_free(v);
    if (!dra_driver_find(d, p->name))
        dra_wipe_slices_later(d, p->name);
    dra_claims_driver_changed(d, p->name, true);
}

struct plugin_handler devices_plugin_handler(struct devices *d)
{
    return (struct plugin_handler){ "DRAPlugin", dra_driver_validate, dra_driver_on_registered,
                                    dra_driver_on_deregistered, d };
}

void dra_drivers_done(struct devices *d)
{
    struct dra_driver *v;
    struct slice_wipe *w;

    list_each(v, &d->drivers, struct dra_driver, node)
        dra_driver_free(v);
    list_each(w, &d->slice_wipes, struct slice_wipe, node)
        slice_wipe_free(w);
}
