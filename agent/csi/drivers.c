/* SPDX-License-Identifier: Apache-2.0 */
/* drivers.c - CSI drivers that register here, from their socket to the CSINode. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/http.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "csi_private.h"
#include "k8s/client.h"

static const char mod[] = "csi";

struct csi_driver *csi_driver_find(const struct csi *c, const char *name)
{
    struct csi_driver *d;

    list_each(d, &c->drivers, struct csi_driver, node) {
        if (d->state == CSI_DRIVER_READY && str_eq(d->plugin->name, name))
            return d;
    }
    return NULL;
}

const struct k8s_csi_driver *csi_driver_object(const struct csi *c, const char *name)
{
    return K8S_OBJECT_AS(k8s_watch_get(&c->objects, NULL, name), k8s_csi_driver);
}

bool csi_is_attachable(const struct csi *c, const char *name)
{
    const struct k8s_csi_driver *object = csi_driver_object(c, name);

    return !object || !object->spec.attach_required.has || object->spec.attach_required.value;
}

uint32_t csi_can(const struct csi_capabilities *c)
{
    uint32_t can = 0;

    for (size_t i = 0; i < c->items.len; i++)
        if (c->items.items[i].rpc && c->items.items[i].rpc->type > 0 && c->items.items[i].rpc->type < 32)
            can |= 1u << c->items.items[i].rpc->type;
    return can;
}

void csi_call(struct csi *c, const char *driver, struct grpc_ask *ask, grpc_done_fn done,
              const struct csi_method *method, const void *request)
{
    const struct csi_driver *d = csi_driver_find(c, driver);
    /* One that has gone is asked where it was: that fails like any call of one that is away. */
    AUTO(free) char *usual = xasprintf("%s/plugins/%s/csi.sock", c->opts.root_dir, driver);
    AUTO(free) char *path = xasprintf("/csi.v1.Node/%s", method->name);

    grpc_ask_init(ask, NULL, done);
    (void)grpc_ask_start(ask, c->pool,
                         &(struct grpc_request){ .socket = d ? d->plugin->endpoint : usual,
                                                 .method = path,
                                                 .type = method->request,
                                                 .response_type = method->response,
                                                 .message = request,
                                                 .timeout_ms = CSI_TIMEOUT_MS },
                         NULL);
}

/* ---- versions ---- */

/* "1.2.3", also with a "v" or without the last numbers; 0: it is none of 1.x. */
static uint64_t version_of(const char *text)
{
    unsigned major = 0, minor = 0, patch = 0;

    if (*text == 'v')
        text++;
    return sscanf(text, "%5u.%5u.%5u", &major, &minor, &patch) > 0 && major == 1
               ? (uint64_t)major << 40 | (uint64_t)minor << 20 | patch
               : 0;
}

static uint64_t highest_version(const struct plugin *p)
{
    uint64_t highest = 0;

    for (size_t i = 0; i < p->versions_len; i++)
        if (version_of(p->versions[i]) > highest)
            highest = version_of(p->versions[i]);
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
    if (!p->versions_len)
        err_set(err, -EINVAL,
                CSI_LOG "ValidatePlugin for CSI driver \"%s\" failed. Plugin returned an empty list for supported "
                        "versions",
                p->name);
    else if (!version)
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

/* ---- what a driver says about this machine ---- */

static int pair_by_key(const void *a, const void *b)
{
    return strcmp(((const struct json_pair *)a)->key, ((const struct json_pair *)b)->key);
}

static void driver_take_info(struct csi_driver *d, const struct csi_node_info *info)
{
    size_t len = info->topology ? info->topology->segments.len : 0;

    arena_unref(d->arena);
    d->arena = arena_new(SIZE_MAX);
    struct json_pair *pairs = arena_alloc(d->arena, (len + 1) * sizeof(*pairs));
    for (size_t i = 0; i < len; i++) {
        const struct json_pair *segment = &info->topology->segments.items[i];
        pairs[i] = (struct json_pair){ arena_strdup(d->arena, segment->key), arena_strdup(d->arena, segment->value) };
    }
    qsort(pairs, len, sizeof(*pairs), pair_by_key);
    d->topology = (struct json_map){ pairs, len };
    d->node_id = arena_strdup(d->arena, info->node_id);
    d->max_volumes = info->max_volumes > 0 ? info->max_volumes : 0;
}

static void driver_fail(struct csi_driver *d, const char *why)
{
    struct err err = ERR_INIT;

    if (d->state == CSI_DRIVER_READY) { /* it was asked again, and what it said before stays */
        log_warn(mod, "a driver does not say how many volumes it takes", "driver=%s error=" LOG_Q, d->plugin->name,
                 LOG_QUOTE(why));
        return;
    }
    err_set(&err, -EIO, "%s", why);
    plugins_answer(d->plugin, &err);
}

static void driver_refresh_later(struct csi_driver *d)
{
    const struct k8s_csi_driver *object = csi_driver_object(d->csi, d->plugin->name);

    if (object && object->spec.node_allocatable_update_period_seconds.value > 0)
        loop_timer_start(&d->refresh, object->spec.node_allocatable_update_period_seconds.value * 1000);
}

static void driver_on_info(struct grpc_ask *ask, const struct grpc_status *status, const void *response)
{
    struct csi_driver *d = container_of(ask, struct csi_driver, ask);
    const struct csi_node_info *info = response;
    AUTO(free) char *why = info ? NULL : grpc_status_text(status);

    driver_refresh_later(d);
    if (info && str_empty(info->node_id))
        why = xstrdup("error updating CSINode object with CSI driver node info: error updating Node object with CSI "
                      "driver node info: driver returned an empty node ID");
    if (why || !info) {
        driver_fail(d, str_or(why, ""));
        return;
    }
    driver_take_info(d, info);
    if (d->state == CSI_DRIVER_ASKED)
        d->state = CSI_DRIVER_PUBLISHED;
    csi_publish(d->csi);
}

static void driver_ask(struct csi_driver *d)
{
    const struct grpc_request request = {
        .socket = d->plugin->endpoint,
        .method = "/csi.v1.Node/NodeGetInfo",
        .type = &protobuf_nothing_message,
        .response_type = &csi_node_info_message,
        .message = &(struct protobuf_nothing){ .unused = false },
        .timeout_ms = CSI_TIMEOUT_MS,
    };

    grpc_ask_cancel(&d->ask);
    grpc_ask_init(&d->ask, NULL, driver_on_info);
    (void)grpc_ask_start(&d->ask, d->csi->pool, &request, NULL);
}

void csi_driver_ask_again(struct csi *c, const char *name)
{
    struct csi_driver *d = csi_driver_find(c, name);

    if (d)
        driver_ask(d);
}

static void driver_on_refresh(struct loop_timer *t)
{
    driver_ask(container_of(t, struct csi_driver, refresh));
}

/* What has waited for it is tried at once. */
static void driver_is_ready(const struct csi_driver *d)
{
    struct csi *c = d->csi;
    struct csi_use *u;

    list_each(u, &c->uses, struct csi_use, node) {
        if (u->lacks_driver && str_eq(u->data.driver, d->plugin->name))
            c->opts.retry(c->opts.user, u->uid);
    }
    AUTO(strv_free) char **failed = TAKE(c->failed, strv_new());
    for (char **uid = failed; *uid; uid++)
        c->opts.retry(c->opts.user, *uid);
    csi_tidy(c);
}

void csi_driver_on_published(struct csi_driver *d, const struct err *err)
{
    if (d->state == CSI_DRIVER_READY)
        return;
    if (!err) {
        d->state = CSI_DRIVER_READY;
        driver_is_ready(d);
    }
    plugins_answer(d->plugin, err);
}

/* ---- coming and going ---- */

static void driver_come(void *user, const struct plugin *p)
{
    struct csi *c = user;
    struct csi_driver *d = NEW(struct csi_driver);

    *d = (struct csi_driver){ .csi = c, .plugin = p, .version = highest_version(p) };
    loop_timer_init(&d->refresh, c->loop, mod, driver_on_refresh);
    list_push_front(&c->drivers, &d->node); /* the newest is used */
    driver_ask(d);
}

static void driver_free(struct csi_driver *d)
{
    grpc_ask_cancel(&d->ask);
    loop_timer_stop(&d->refresh);
    list_remove(&d->node);
    arena_unref(d->arena);
    free(d);
}

static void driver_gone(void *user, const struct plugin *p)
{
    struct csi *c = user;
    struct csi_driver *d;
    bool another = false, known = false;

    list_each(d, &c->drivers, struct csi_driver, node) {
        if (d->plugin == p) {
            known = d->state != CSI_DRIVER_ASKED;
            driver_free(d);
        } else {
            another = another || str_eq(d->plugin->name, p->name);
        }
    }
    if (known && !another)
        csi_publish_without(c, p->name);
}

struct plugin_handler csi_plugin_handler(struct csi *c)
{
    return (struct plugin_handler){
        .type = "CSIPlugin", .check = driver_check, .come = driver_come, .gone = driver_gone, .user = c
    };
}

/* ---- all of it ---- */

static void csi_on_wake(struct loop_defer *d)
{
    struct csi *c = container_of(d, struct csi, wake);
    struct csi_take_down *t;
    struct csi_use *u;

    list_each(u, &c->uses, struct csi_use, node)
        csi_use_wake(u);
    list_each(t, &c->takes_down, struct csi_take_down, node)
        csi_take_down_wake(t);
}

void csi_wake(struct csi *c)
{
    loop_defer_start(&c->wake);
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
    struct csi_driver *d;

    (void)before;
    list_each(d, &c->drivers, struct csi_driver, node) {
        if (after && d->state == CSI_DRIVER_READY && str_eq(d->plugin->name, k8s_object_metadata(last)->name))
            driver_refresh_later(d);
    }
}

struct csi *csi_new(const struct csi_opts *opts)
{
    struct csi *c = NEW(struct csi);

    c->opts = *opts;
    c->loop = k8s_client_loop(opts->client);
    c->pool = grpc_pool_new(c->loop, mod);
    list_init(&c->drivers);
    list_init(&c->devices);
    list_init(&c->uses);
    list_init(&c->takes_down);
    list_init(&c->works);
    c->failed = strv_new();
    c->node_in_use = strv_new();
    c->node_attached = strv_new();
    loop_defer_init(&c->wake, c->loop, mod, csi_on_wake);
    csi_publish_init(c);
    csi_devices_load(c);
    k8s_watch_init(&c->objects, drivers_on_object, drivers_on_listed, NULL);
    k8s_watch_start(&c->objects, opts->client, &(struct k8s_watch_opts){ .kind = K8S_KIND_CSI_DRIVER });
    return c;
}

struct csi *csi_free(struct csi *c)
{
    struct csi_driver *d;

    if (!c)
        return NULL;
    csi_volumes_done(c);
    loop_defer_stop(&c->wake);
    strv_free(c->failed);
    strv_free(c->node_in_use);
    strv_free(c->node_attached);
    list_each(d, &c->drivers, struct csi_driver, node)
        driver_free(d);
    k8s_watch_stop(&c->objects);
    csi_publish_done(c);
    http_pool_free(c->pool);
    free(c);
    return NULL;
}
