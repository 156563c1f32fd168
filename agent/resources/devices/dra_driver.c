/* SPDX-License-Identifier: Apache-2.0 */
/* dra_driver.c - registers DRA drivers, watches the health of their devices, and deletes stale ResourceSlices. */
#include <errno.h>

#include "base/effect.h"
#include "base/utf8.h"
#include "devices_private.h"
#include "k8s/rest.h"

enum {
    WIPE_DELAY_MS = 30 * 1000, /* A driver that is being updated returns within this time. */
    WATCH_INTERVAL_MS = 5 * 1000,
    HEALTH_TIMEOUT_S = 30,       /* unless the driver sets another */
    HEALTH_MESSAGE_BYTES = 1024, /* The API server rejects a status with a longer message. */
    HEALTH_DEVICES_MAX = 16384,
};

struct dra_driver { /* one instance; during a rolling update there are two */
    struct list node;
    struct devices *d;
    const struct plugin *plugin; /* only compared; NULL: it has deregistered, and stays until its slices are deleted */
    char *name, *socket;         /* name NULL stands for the drivers that have not returned since the start. */
    const char *version, *health_method;
    bool reachable;
    struct grpc_client_call watch;
    struct k8s_call wipe;
    unsigned wipe_failures;
    int64_t watch_deadline, health_deadline, wipe_deadline;
    struct map health; /* by "POOL/DEVICE": struct health_entry */
};
struct health_entry {
    int64_t expiry_boot_ms;
    const char *health;
    char message[];
};

const struct dra_driver *dra_driver_find(const struct devices *d, const char *name)
{
    struct dra_driver *v;

    list_each(v, &d->drivers, struct dra_driver, node) /* The newest instance is the first. */
        if (v->reachable && str_eq(v->name, name))
            return v;
    return NULL;
}

void dra_driver_call(const struct dra_driver *v, struct grpc_client_call *call, struct grpc_rpc rpc,
                     const void *message, grpc_done_fn on_done)
{
    AUTO(free) char *method = xasprintf("/k8s.io.kubelet.pkg.apis.dra.%s.DRAPlugin/%s", v->version, rpc.method);

    rpc.method = method;
    devices_call(v->d, call, v->socket, &rpc, message, on_done);
}

static void dra_driver_set_reachable(struct dra_driver *v, bool reachable)
{
    if (v->reachable == reachable)
        return;
    v->reachable = reachable;
    log_info(LOG_MODULE, "a DRA driver's connection has changed", "driver=%s reachable=%d", v->name, reachable);
    /* The pass clears the deadline while an instance is reachable. */
    pass_set_deadline(&v->d->pass, &v->wipe_deadline, WIPE_DELAY_MS);
    dra_claims_driver_changed(v->d, v->name, true);
}

/* ---- ResourceSlices, which would make the scheduler allocate devices that no driver can prepare ---- */

static void slices_on_deleted(struct k8s_call *call, const struct k8s_result *r)
{
    struct dra_driver *v = container_of(call, struct dra_driver, wipe);

    pass_schedule(&v->d->pass);
    if (r->outcome == K8S_OK || r->outcome == K8S_NOT_FOUND)
        return;
    if (r->outcome != K8S_UNREACHABLE) /* The watches report that. */
        log_warn(LOG_MODULE, "cannot delete the ResourceSlices of an absent driver, retrying", "driver=%s error=" LOG_Q,
                 str_or(v->name, "any"), LOG_QUOTE(r->err.msg));
    pass_set_deadline(&v->d->pass, &v->wipe_deadline, backoff_delay_ms(1000, 300 * 1000, v->wipe_failures++));
}

static void slices_delete(struct dra_driver *v)
{
    AUTO(buf_done) struct buf query = BUF_TEXT;
    struct k8s_result failed = { .outcome = K8S_INVALID };
    struct dra_driver *other;

    buf_printf(&query, "fieldSelector=spec.nodeName%%3D%s", v->d->opts.node_name);
    if (v->name)
        buf_printf(&query, "%%2Cspec.driver%%3D%s", v->name);
    list_each(other, &v->d->drivers, struct dra_driver, node)
        if (!v->name && other->name)
            buf_printf(&query, "%%2Cspec.driver%%21%%3D%s", other->name);
    const struct k8s_request request = {
        .verb = K8S_DELETE, .kind = K8S_KIND_RESOURCE_CLAIM, .resource = "resourceslices", .query = buf_str(&query)
    };
    effect("delete resource slices");
    if (k8s_call_start(&v->wipe, v->d->opts.client, &request, &failed.err) < 0)
        slices_on_deleted(&v->wipe, &failed);
}

/* ---- the health of the driver and of its devices ---- */

static void dra_health_expire(struct dra_driver *v, int64_t boot_ms)
{
    const char *key;
    const struct health_entry *entry;

    v->health_deadline = 0;
    map_each_entry(key, entry, &v->health) {
        if (entry->expiry_boot_ms <= boot_ms)
            free(map_remove(&v->health, key));
        else if (!v->health_deadline || entry->expiry_boot_ms < v->health_deadline)
            v->health_deadline = entry->expiry_boot_ms;
    }
    dra_claims_driver_changed(v->d, v->name, false);
}

/* The name of a value of the health service's enum HealthStatus. */
static const char *dra_health_name(int64_t status)
{
    switch (status) {
    case 1:
        return "Healthy";
    case 2:
        return "Unhealthy";
    default:
        return "Unknown";
    }
}

/* A device that a report omits keeps its health until that expires. */
static void dra_health_on_report(struct grpc_client_call *stream, const void *message)
{
    struct dra_driver *v = container_of(stream, struct dra_driver, watch);
    const struct health_report *report = message;

    for (size_t i = 0; i < report->devices.len; i++) {
        const struct device_health *h = &report->devices.items[i];
        AUTO(free) char *key = xasprintf("%.253s/%.63s", h->device.pool_name, h->device.device_name);
        const int64_t timeout_s = h->timeout_s > 0 ? h->timeout_s : HEALTH_TIMEOUT_S;
        const size_t len = utf8_prefix_length(h->message, HEALTH_MESSAGE_BYTES);

        if (map_len(&v->health) == HEALTH_DEVICES_MAX && !map_get(&v->health, key))
            continue;
        struct health_entry *entry = xcalloc(1, sizeof(*entry) + len + 1);
        entry->expiry_boot_ms = clock_boot_ms() + (timeout_s < INT32_MAX ? timeout_s : INT32_MAX) * 1000;
        entry->health = dra_health_name(h->health);
        memcpy(entry->message, h->message, len);
        free(map_put(&v->health, key, entry));
    }
    dra_health_expire(v, clock_boot_ms());
}

static void dra_driver_on_watch_end(struct grpc_client_call *call, const struct grpc_status *status,
                                    const void *response)
{
    struct dra_driver *v = container_of(call, struct dra_driver, watch);

    (void)response;
    if (map_len(&v->health))
        dra_health_expire(v, INT64_MAX);
    if (call->on_message && status->code == GRPC_UNIMPLEMENTED)
        v->health_method = NULL;
    dra_driver_set_reachable(v, status->error != -ECONNREFUSED && status->error != -ENOENT);
    pass_set_deadline(&v->d->pass, &v->watch_deadline, WATCH_INTERVAL_MS);
}

/* A driver that crashes leaves its registration socket behind. So one without a health stream is probed, and any
 * response, including "unimplemented", shows that it is there. */
static void dra_driver_watch(struct dra_driver *v)
{
    const struct grpc_rpc stream = { v->health_method, NULL, &health_report_message, 0, dra_health_on_report };
    const struct grpc_rpc probe = { "/grpc.health.v1.Health/Check", NULL, &protobuf_nothing_message, WATCH_INTERVAL_MS,
                                    NULL };

    devices_call(v->d, &v->watch, v->socket, v->reachable && v->health_method ? &stream : &probe, NULL,
                 dra_driver_on_watch_end);
}

struct k8s_resource_health dra_device_health(const struct devices *d, const struct claim_device *device)
{
    AUTO(free) char *key = xasprintf("%s/%s", str_or(device->pool, ""), str_or(device->device, ""));
    struct dra_driver *v;

    list_each(v, &d->drivers, struct dra_driver, node) {
        if (!v->reachable || !str_eq(v->name, device->driver))
            continue;
        const struct health_entry *entry = map_get(&v->health, key);
        if (entry)
            return (struct k8s_resource_health){ .health = entry->health, .message = str_or(entry->message, NULL) };
    }
    return (struct k8s_resource_health){ .health = "Unknown" };
}

/* ---- registration ---- */

static int dra_driver_validate(void *user, const struct plugin *p, struct err *err)
{
    (void)user;
    if (!*p->name || p->name[strspn(p->name, ALPHANUMERIC ".-")]) /* It is used in a URL. */
        return err_set(err, -EINVAL, "the driver's name \"%s\" is not a DNS subdomain", p->name);
    if (strings_have(p->versions, p->versions_len, "v1.DRAPlugin") ||
        strings_have(p->versions, p->versions_len, "v1beta1.DRAPlugin"))
        return 0;
    return err_set(err, -EINVAL, "the driver supports neither v1.DRAPlugin nor v1beta1.DRAPlugin");
}

struct dra_driver *dra_driver_new(struct devices *d, const char *name)
{
    struct dra_driver *v = NEW(struct dra_driver);

    *v = (struct dra_driver){ .d = d, .name = xstrdup(name) };
    pass_set_deadline(&d->pass, &v->wipe_deadline, WIPE_DELAY_MS);
    k8s_call_init(&v->wipe, slices_on_deleted);
    list_push_front(&d->drivers, &v->node);
    return v;
}

static void dra_driver_on_registered(void *user, const struct plugin *p)
{
    struct dra_driver *v = dra_driver_new(user, p->name);

    v->plugin = p;
    v->socket = xstrdup(p->endpoint);
    v->version = strings_have(p->versions, p->versions_len, "v1.DRAPlugin") ? "v1" : "v1beta1";
    if (strings_have(p->versions, p->versions_len, "v1.DRAResourceHealth"))
        v->health_method = "/v1.DRAResourceHealth/NodeWatchResources";
    else if (strings_have(p->versions, p->versions_len, "v1alpha1.DRAResourceHealth"))
        v->health_method = "/v1alpha1.DRAResourceHealth/NodeWatchResources";
    plugins_finish_registration(p, NULL);
    dra_driver_set_reachable(v, true);
    dra_driver_watch(v);
}

static void dra_driver_on_deregistered(void *user, const struct plugin *p)
{
    struct dra_driver *v;

    list_each(v, &((struct devices *)user)->drivers, struct dra_driver, node)
        if (v->plugin == p) {
            v->plugin = NULL;
            v->watch_deadline = 0;
            grpc_client_cancel(&v->watch);
            dra_driver_set_reachable(v, false);
        }
}

struct plugin_handler devices_plugin_handler(struct devices *d)
{
    return (struct plugin_handler){ "DRAPlugin", dra_driver_validate, dra_driver_on_registered,
                                    dra_driver_on_deregistered, d };
}

static void dra_driver_free(struct dra_driver *v)
{
    grpc_client_cancel(&v->watch);
    k8s_call_cancel(&v->wipe);
    map_destroy(&v->health, free);
    list_remove(&v->node);
    free(v->name);
    free(v->socket);
    free(v);
}

void dra_drivers_reconcile(struct devices *d)
{
    struct dra_driver *v;

    list_each(v, &d->drivers, struct dra_driver, node) {
        if (dra_driver_find(d, v->name)) {
            v->wipe_deadline = 0;
            k8s_call_cancel(&v->wipe);
        }
        if (pass_is_due(&d->pass, &v->wipe_deadline))
            slices_delete(v);
        if (pass_is_due(&d->pass, &v->watch_deadline))
            dra_driver_watch(v);
        if (pass_is_due(&d->pass, &v->health_deadline))
            dra_health_expire(v, clock_boot_ms());
        if (!v->plugin && !v->wipe_deadline && !k8s_call_running(&v->wipe))
            dra_driver_free(v);
    }
}

void dra_drivers_done(struct devices *d)
{
    list_destroy(&d->drivers, struct dra_driver, node, dra_driver_free);
}
