/* SPDX-License-Identifier: Apache-2.0 */
/* drivers.c - registers CSI drivers, and watches their CSIDriver objects. */
#include <errno.h>
#include <stdio.h>

#include "base/http.h"
#include "base/log.h"
#include "base/str.h"
#include "csi_private.h"

enum { TOPOLOGY_KEYS_MAX = 256 };

struct csi_driver *csi_driver_find(const struct csi *c, const char *name)
{
    struct csi_driver *d;

    list_each(d, &c->drivers, struct csi_driver, node) {
        if (d->is_registered && str_eq(d->plugin->name, name))
            return d;
    }
    return NULL;
}

const struct k8s_csi_driver_spec *csi_driver_spec(const struct csi *c, const char *name)
{
    static const struct k8s_csi_driver_spec defaults;
    const struct k8s_csi_driver *object = K8S_OBJECT_AS(k8s_watch_get(&c->objects, NULL, name), k8s_csi_driver);

    return object ? &object->spec : &defaults;
}

/* Parses "1.2.3", "v1.2" and the like into an ordered number. Returns 0 if there is no version 1.x. */
static uint64_t highest_version(const struct plugin *p)
{
    uint64_t highest = 0;

    for (size_t i = 0; i < p->versions_len; i++) {
        const char *text = p->versions[i];
        unsigned major = 0, minor = 0, patch = 0;

        if (*text == 'v')
            text++;
        (void)sscanf(text, "%5u.%5u.%5u", &major, &minor, &patch);
        const uint64_t version = (uint64_t)major << 40 | (uint64_t)minor << 20 | patch;
        if (major == 1 && version > highest)
            highest = version;
    }
    return highest;
}

static int driver_check(void *user, const struct plugin *p, struct err *err)
{
    const struct csi *c = user;
    uint64_t version = highest_version(p);
    AUTO(buf_done) struct buf versions = BUF_TEXT;
    struct csi_driver *d;

    for (size_t i = 0; i < p->versions_len; i++)
        buf_printf(&versions, "%s\"%s\"", i ? " " : "", p->versions[i]);
    if (!version)
        err_set(err, -EINVAL,
                CSI_LOG "ValidatePlugin for CSI driver \"%s\" failed. None of the versions specified [%s] are "
                        "supported. err=none of the versions are supported",
                p->name, buf_str(&versions));
    list_each(d, &c->drivers, struct csi_driver, node) {
        if (!err->code && str_eq(d->plugin->name, p->name) && version <= d->version)
            err_set(err, -EEXIST,
                    CSI_LOG "ValidatePlugin for CSI driver \"%s\" failed. Another driver with the same name is already "
                            "registered with a higher supported version: \"%u.%u.%u\"",
                    p->name, (unsigned)(d->version >> 40), (unsigned)(d->version >> 20 & 0xfffff),
                    (unsigned)(d->version & 0xfffff));
    }
    return err->code ? err_wrap(err, "validation failed for CSI Driver %s at endpoint %s", p->name, p->endpoint) : 0;
}

static void driver_store_info(struct csi_driver *d, const struct csi_node_info *info)
{
    arena_unref(d->arena);
    d->arena = arena_new(SIZE_MAX);
    d->topology = (struct json_map){ .len = 0 };
    for (size_t i = 0; i < info->topology.segments.len; i++)
        json_map_set(&d->topology, arena_strdup(d->arena, info->topology.segments.items[i].key),
                     arena_strdup(d->arena, info->topology.segments.items[i].value), d->arena);
    d->node_id = arena_strdup(d->arena, info->node_id);
    d->max_volumes = info->max_volumes > 0 ? info->max_volumes : 0;
    csi_report(d->csi);
}

static void driver_refresh_later(struct csi_driver *d)
{
    const int64_t period_s = csi_driver_spec(d->csi, d->plugin->name)->node_allocatable_update_period_seconds.value;

    if (period_s > 0 && period_s <= INT32_MAX)
        loop_timer_start(&d->refresh, period_s * 1000);
}

static void driver_on_info(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct csi_driver *d = container_of(call, struct csi_driver, get_info);
    const struct csi_node_info *info = response;
    AUTO(free) char *text = info ? NULL : grpc_status_text(status);
    struct err err = ERR_INIT;

    driver_refresh_later(d);
    if (!info)
        err_set(&err, -EIO, "%s", text);
    else if (str_empty(info->node_id))
        err_set(&err, -EIO, "error updating Node object with CSI driver node info: driver returned an empty node ID");
    else if (info->topology.segments.len > TOPOLOGY_KEYS_MAX)
        err_set(&err, -E2BIG, "driver returned more than %d topology keys", TOPOLOGY_KEYS_MAX);
    else
        driver_store_info(d, info);
    if (err.code && d->is_registered) /* The previous result stays valid. */
        log_warn("csi", "cannot refresh a driver's volume limit", "driver=%s error=" LOG_Q, d->plugin->name,
                 LOG_QUOTE(err.msg));
    else if (err.code)
        plugins_finish_registration(d->plugin, &err);
}

void csi_driver_get_info(struct csi_driver *d)
{
    const struct grpc_rpc rpc = { "/csi.v1.Node/NodeGetInfo", NULL, &csi_node_info_message, CSI_TIMEOUT_MS, NULL };

    grpc_client_cancel(&d->get_info);
    grpc_client_start_unix(&d->get_info, d->csi->pool, d->plugin->endpoint, &rpc, NULL, driver_on_info);
}

static void driver_on_refresh(struct loop_timer *t)
{
    csi_driver_get_info(container_of(t, struct csi_driver, refresh));
}

void csi_driver_on_reported(struct csi_driver *d, const struct err *err)
{
    if (d->is_registered)
        return;
    d->is_registered = !err;
    if (!err)
        csi_volumes_retry(d->csi, d->plugin->name);
    plugins_finish_registration(d->plugin, err);
}

static void driver_register(void *user, const struct plugin *p)
{
    struct csi *c = user;
    struct csi_driver *d = NEW(struct csi_driver);

    *d = (struct csi_driver){ .csi = c, .plugin = p, .version = highest_version(p) };
    loop_timer_init(&d->refresh, c->opts.loop, "csi", driver_on_refresh);
    list_push_front(&c->drivers, &d->node); /* The newest is used. */
    csi_driver_get_info(d);
}

static void driver_free(struct csi_driver *d)
{
    grpc_client_cancel(&d->get_info);
    loop_timer_stop(&d->refresh);
    list_remove(&d->node);
    arena_unref(d->arena);
    free(d);
}

static void driver_deregister(void *user, const struct plugin *p)
{
    struct csi *c = user;
    struct csi_driver *d;

    list_each(d, &c->drivers, struct csi_driver, node) {
        if (d->plugin == p)
            driver_free(d);
    }
    strv_push(&c->reporter.removed, p->name);
    csi_report(c);
}

struct plugin_handler csi_plugin_handler(struct csi *c)
{
    return (struct plugin_handler){
        .type = "CSIPlugin", .check = driver_check, .added = driver_register, .removed = driver_deregister, .user = c
    };
}

static void drivers_on_listed(struct k8s_watch *w, bool first)
{
    (void)first;
    csi_wake(container_of(w, struct csi, objects));
}

static void drivers_on_object(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                              struct k8s_object *last)
{
    struct csi *c = container_of(w, struct csi, objects);
    struct csi_driver *d = csi_driver_find(c, k8s_object_metadata(last)->name);

    (void)before;
    if (after && d)
        driver_refresh_later(d);
    csi_wake(c);
}

struct csi *csi_new(const struct csi_opts *opts)
{
    struct csi *c = NEW(struct csi);

    c->opts = *opts;
    c->pool = grpc_pool_new(c->opts.loop, "csi");
    list_init(&c->drivers);
    csi_report_init(c);
    csi_volumes_init(c);
    k8s_watch_init(&c->objects, drivers_on_object, drivers_on_listed, NULL);
    if (opts->client)
        k8s_watch_start(&c->objects, opts->client, &(struct k8s_watch_opts){ .kind = K8S_KIND_CSI_DRIVER });
    return c;
}

struct csi *csi_free(struct csi *c)
{
    if (!c)
        return NULL;
    csi_volumes_done(c);
    strv_free(c->node_in_use);
    strv_free(c->node_attached);
    list_destroy(&c->drivers, struct csi_driver, node, driver_free);
    k8s_watch_stop(&c->objects);
    csi_report_done(c);
    http_pool_free(c->pool);
    free(c);
    return NULL;
}
