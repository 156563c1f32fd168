/* SPDX-License-Identifier: Apache-2.0 */
/*
 * drivers.c - drivers of resource claims (DRA) on this node: which are here, and how healthy their devices are.
 *
 * A driver publishes its devices itself, as ResourceSlices. When it has been away for a while these are deleted, or the
 * scheduler would go on choosing this node for devices that nobody can prepare.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "devices_private.h"

static const char mod[] = "devices";

enum {
    AWAY_MS = 30 * 1000, /* one that is updated comes back within */
    HEALTH_AGAIN_MS = 5 * 1000,
    HEALTH_LASTS_MS = 30 * 1000, /* unless the driver says otherwise */
};

/* ---- what those have published that are away ---- */

struct leftover {
    struct list node;
    struct devices *d;
    char *driver; /* NULL: any that is not here */
    struct loop_timer due;
    struct k8s_call call;
    struct backoff backoff;
};

static void leftover_free(struct leftover *l)
{
    loop_timer_stop(&l->due);
    k8s_call_cancel(&l->call);
    list_remove(&l->node);
    free(l->driver);
    free(l);
}

static void leftover_on_deleted(struct k8s_call *call, const struct k8s_result *r)
{
    struct leftover *l = container_of(call, struct leftover, call);

    if (r->outcome == K8S_OK || r->outcome == K8S_NOT_FOUND) {
        leftover_free(l);
        return;
    }
    if (r->outcome != K8S_UNREACHABLE) /* the watches say that */
        log_warn(mod, "devices of a driver that is away are still published, trying again", "driver=%s error=" LOG_Q,
                 str_or(l->driver, "any"), LOG_QUOTE(r->err.msg));
    loop_timer_start(&l->due, backoff_next_ms(&l->backoff, 0));
}

static void leftover_on_due(struct loop_timer *t)
{
    struct leftover *l = container_of(t, struct leftover, due);
    AUTO(buf_done) struct buf query = BUF_TEXT;
    struct dra_driver *driver;
    struct err err = ERR_INIT;

    buf_printf(&query, "fieldSelector=spec.nodeName%%3D%s", l->d->node_name);
    if (l->driver)
        buf_printf(&query, "%%2Cspec.driver%%3D%s", l->driver);
    list_each(driver, &l->d->drivers, struct dra_driver, node)
        if (!l->driver)
            buf_printf(&query, "%%2Cspec.driver%%21%%3D%s", driver->plugin->name);
    const struct k8s_request request = {
        .verb = K8S_DELETE, .kind = K8S_KIND_RESOURCE_CLAIM, .resource = "resourceslices", .query = buf_str(&query)
    };
    effect("delete resource slices");
    k8s_call_init(&l->call, leftover_on_deleted);
    if (k8s_call_start(&l->call, l->d->opts.client, &request, &err) < 0) {
        log_warn(mod, "devices of a driver that is away stay published", "error=" LOG_Q, LOG_QUOTE(err.msg));
        leftover_free(l);
    }
}

static void leftover_new(struct devices *d, const char *driver)
{
    struct leftover *l;

    if (!d->opts.client)
        return;
    l = NEW(struct leftover);
    *l = (struct leftover){ .d = d,
                            .driver = xstrdup(driver),
                            .backoff = { .first_ms = 1000, .max_ms = 5 * 60 * 1000 } };
    loop_timer_init(&l->due, d->loop, "resource slices", leftover_on_due);
    loop_timer_start(&l->due, AWAY_MS);
    list_push_back(&d->leftovers, &l->node);
}

/* ---- how healthy devices are ---- */

static void health_ask(struct dra_driver *v);

/* Their pods' status says it. */
static void health_tell(const struct dra_driver *v)
{
    struct claim *c;

    list_each(c, &v->d->claims, struct claim, node)
        for (size_t i = 0; strv_has(c->drivers, v->plugin->name) && c->pods[i]; i++)
            devices_wake(v->d, c->pods[i]);
}

static int64_t health_ends_ms(const struct dra_driver *v, const struct dra_health *h)
{
    return v->told_boot_ms + (h->lasts_s > 0 ? h->lasts_s * 1000 : HEALTH_LASTS_MS);
}

/* What it said last may be too old to be true now. */
static void health_on_timer(struct loop_timer *t)
{
    struct dra_driver *v = container_of(t, struct dra_driver, health_due);

    if (!v->watched)
        health_ask(v);
    health_tell(v);
}

static void health_on_report(struct grpc_ask *ask, const void *message)
{
    struct dra_driver *v = container_of(ask, struct dra_driver, health);
    struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    struct dra_report *report = ARENA_NEW(arena, struct dra_report);
    AUTO(buf_done) struct buf text = BUF_TEXT;
    int64_t next = INT64_MAX;

    protobuf_encode(&dra_report_message, message, &text); /* it is borrowed: a copy by way of the wire has all of it */
    if (!report || protobuf_decode(&dra_report_message, text.data, text.len, arena, report, NULL) < 0) {
        log_warn(mod, "a driver says too much about its devices' health", "driver=%s", v->plugin->name);
        arena_unref(arena);
        return;
    }
    arena_unref(v->arena);
    v->arena = arena;
    v->report = report;
    v->told_boot_ms = clock_boot_ms();
    for (size_t i = 0; i < report->devices.len; i++)
        if (health_ends_ms(v, &report->devices.items[i]) < next)
            next = health_ends_ms(v, &report->devices.items[i]);
    if (report->devices.len)
        loop_timer_start(&v->health_due, next - v->told_boot_ms + 1);
    health_tell(v);
}

static void health_on_end(struct grpc_ask *ask, const struct grpc_status *status, const void *response)
{
    struct dra_driver *v = container_of(ask, struct dra_driver, health);

    (void)response;
    v->watched = false;
    v->arena = arena_unref(v->arena);
    v->report = NULL;
    if (status->code != GRPC_UNIMPLEMENTED)
        loop_timer_start(&v->health_due, HEALTH_AGAIN_MS);
    health_tell(v);
}

static void health_ask(struct dra_driver *v)
{
    const char *method = plugin_serves(v->plugin, "v1.DRAResourceHealth") ? "/v1.DRAResourceHealth/NodeWatchResources"
                         : plugin_serves(v->plugin, "v1alpha1.DRAResourceHealth")
                             ? "/v1alpha1.DRAResourceHealth/NodeWatchResources"
                             : NULL;
    const struct grpc_request request = { .socket = v->plugin->endpoint,
                                          .method = method,
                                          .type = &protobuf_nothing_message,
                                          .response_type = &dra_report_message,
                                          .message = &(struct protobuf_nothing){ false } };

    v->watched = method && grpc_ask_start(&v->health, v->d->pool, &request, NULL) == 0;
}

struct k8s_resource_health dra_health_of(const struct devices *d, const struct claim_device *device)
{
    static const char *const words[] = { "Unknown", "Healthy", "Unhealthy" };
    struct k8s_resource_health ret = { .health = words[0] };
    struct dra_driver *v;

    list_each(v, &d->drivers, struct dra_driver, node)
        for (size_t i = 0; v->report && str_eq(v->plugin->name, device->driver) && i < v->report->devices.len; i++) {
            const struct dra_health *h = &v->report->devices.items[i];
            if (str_eq(h->of.pool, device->pool) && str_eq(h->of.device, device->device) && h->health > 0 &&
                (size_t)h->health < ARRAY_LEN(words) && clock_boot_ms() <= health_ends_ms(v, h))
                return (struct k8s_resource_health){ .health = words[h->health],
                                                     .message = str_empty(h->message) ? NULL : h->message };
        }
    return ret;
}

/* ---- drivers, as they register ---- */

bool plugin_serves(const struct plugin *p, const char *service)
{
    for (size_t i = 0; i < p->versions_len; i++)
        if (str_eq(p->versions[i], service))
            return true;
    return false;
}

const struct plugin *dra_driver_find(const struct devices *d, const char *name)
{
    struct dra_driver *v;

    list_each(v, &d->drivers, struct dra_driver, node)
        if (str_eq(v->plugin->name, name))
            return v->plugin;
    return NULL;
}

static int dra_check(void *user, const struct plugin *p, struct err *err)
{
    (void)user;
    if (p->name[strspn(p->name, "abcdefghijklmnopqrstuvwxyz0123456789.-")]) /* it becomes part of a URL */
        return err_set(err, -EINVAL, "the driver's name \"%s\" is no DNS subdomain", p->name);
    if (plugin_serves(p, "v1.DRAPlugin") || plugin_serves(p, "v1beta1.DRAPlugin"))
        return 0;
    return err_set(err, -EINVAL, "none of its services is supported: v1.DRAPlugin, v1beta1.DRAPlugin");
}

static void dra_come(void *user, const struct plugin *p)
{
    struct devices *d = user;
    struct dra_driver *v = NEW(struct dra_driver);
    struct leftover *l;

    *v = (struct dra_driver){ .d = d, .plugin = p };
    loop_timer_init(&v->health_due, d->loop, "device health", health_on_timer);
    grpc_ask_init(&v->health, health_on_report, health_on_end);
    list_push_front(&d->drivers, &v->node); /* of a rolling update the newer one counts */
    list_each(l, &d->leftovers, struct leftover, node)
        if (str_eq(l->driver, p->name))
            leftover_free(l);
    plugins_answer(p, NULL);
    health_ask(v);
    claims_try_again(d);
}

static void dra_driver_free(struct dra_driver *v)
{
    loop_timer_stop(&v->health_due);
    grpc_ask_cancel(&v->health);
    arena_unref(v->arena);
    list_remove(&v->node);
    free(v);
}

static void dra_gone(void *user, const struct plugin *p)
{
    struct devices *d = user;
    struct dra_driver *v;

    list_each(v, &d->drivers, struct dra_driver, node)
        if (v->plugin == p) {
            dra_driver_free(v);
            if (!dra_driver_find(d, p->name))
                leftover_new(d, p->name);
            return;
        }
}

struct plugin_handler devices_plugin_handler(struct devices *d)
{
    return (struct plugin_handler){
        .type = "DRAPlugin", .check = dra_check, .come = dra_come, .gone = dra_gone, .user = d
    };
}

void drivers_begin(struct devices *d)
{
    list_init(&d->drivers);
    list_init(&d->leftovers);
    leftover_new(d, NULL); /* of those that have gone while no agent was here */
}

void drivers_done(struct devices *d)
{
    struct dra_driver *v;
    struct leftover *l;

    while ((v = list_first(&d->drivers, struct dra_driver, node)))
        dra_driver_free(v);
    while ((l = list_first(&d->leftovers, struct leftover, node)))
        leftover_free(l);
}
