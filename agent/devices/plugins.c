/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plugins.c - who brings devices, and which.
 *
 * A plugin watches for the creation of our socket and registers anew when it sees it: that is how it survives a restart
 * of the agent. So the socket is made at each start, and the plugin is asked for its devices by a stream that ends
 * with it.
 */
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "devices_private.h"

#define PLUGINS_DIR "device-plugins"
#define VERSION     "v1beta1"

enum {
    ASK_MS = 10 * 1000,
    AWAY_MS = 5 * 60 * 1000, /* a plugin that is updated comes back within; then the node has its resource no more */
};

static const char mod[] = "devices";

/* ---- resources ---- */

struct resource *resource_find(const struct devices *d, const char *name)
{
    struct resource *r;

    list_each(r, &d->resources, struct resource, node)
        if (str_eq(r->name, name))
            return r;
    return NULL;
}

struct resource *resource_add(struct devices *d, const char *name)
{
    struct resource *r = NEW(struct resource);

    r->name = xstrdup(name);
    r->gone_boot_ms = clock_boot_ms() + AWAY_MS;
    list_push_back(&d->resources, &r->node);
    loop_timer_start(&d->forget, AWAY_MS);
    return r;
}

bool device_is_healthy(const struct plugin_device *device)
{
    return str_eq(device->health, "Healthy");
}

static void on_forget(struct loop_timer *t)
{
    struct devices *d = container_of(t, struct devices, forget);
    int64_t now = clock_boot_ms(), next = 0;
    struct resource *r;

    list_each(r, &d->resources, struct resource, node) {
        if (!r->plugin && r->gone_boot_ms > now && (!next || r->gone_boot_ms < next))
            next = r->gone_boot_ms;
        if (!r->plugin && r->gone_boot_ms <= now && r->arena) {
            r->arena = arena_unref(r->arena);
            r->listed = NULL;
        }
    }
    if (next)
        loop_timer_start(t, next - now);
    d->opts.changed(d->opts.user);
    devices_wake(d, NULL);
}

size_t devices_resources(struct devices *d, const struct device_resource **ret)
{
    int64_t now = clock_boot_ms();
    struct resource *r;
    size_t len = 0;

    free(d->shown);
    d->shown = xcalloc(list_len(&d->resources) + 1, sizeof(*d->shown));
    list_each(r, &d->resources, struct resource, node) {
        struct device_resource *shown = &d->shown[len++];

        *shown = (struct device_resource){ .name = r->name, .capacity = !r->plugin && r->gone_boot_ms <= now ? -1 : 0 };
        for (size_t i = 0; shown->capacity >= 0 && r->listed && i < r->listed->devices.len; i++) {
            shown->capacity++;
            shown->allocatable += r->plugin && device_is_healthy(&r->listed->devices.items[i]);
        }
    }
    *ret = d->shown;
    return len;
}

/* ---- plugins ---- */

static void device_plugin_free(struct device_plugin *p)
{
    struct devices *d = p->d;
    struct resource *r = p->resource;

    grpc_ask_cancel(&p->about);
    grpc_ask_cancel(&p->list);
    list_remove(&p->node);
    if (r->plugin == p) {
        r->plugin = NULL;
        r->gone_boot_ms = clock_boot_ms() + AWAY_MS;
        loop_timer_start(&d->forget, AWAY_MS);
        log_info(mod, "a plugin has gone", "resource=%s", r->name);
        d->opts.changed(d->opts.user);
    }
    free(p->socket);
    free(p);
}

static void on_list(struct grpc_ask *a, const void *message)
{
    struct device_plugin *p = container_of(a, struct device_plugin, list);
    struct resource *r = p->resource;
    struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    void *listed = NULL;
    AUTO(buf_done) struct buf text = BUF_TEXT;

    if (r->plugin != p) {
        arena_unref(arena);
        return;
    }
    /* The message is borrowed: a copy by way of the wire has all of it. */
    protobuf_encode(&plugin_list_message, message, &text);
    listed = ARENA_NEW(arena, struct plugin_list);
    if (!listed || protobuf_decode(&plugin_list_message, text.data, text.len, arena, listed, NULL) < 0) {
        log_warn(mod, "a plugin's list of devices is too large, keeping the one before", "resource=%s", r->name);
        arena_unref(arena);
        return;
    }
    arena_unref(r->arena);
    r->arena = arena;
    r->listed = listed;
    log_info(mod, "devices", "resource=%s devices=%zu", r->name, r->listed->devices.len);
    p->d->opts.changed(p->d->opts.user);
    devices_wake(p->d, NULL);
}

static void on_list_end(struct grpc_ask *a, const struct grpc_status *status, const void *response)
{
    struct device_plugin *p = container_of(a, struct device_plugin, list);

    (void)status;
    (void)response;
    device_plugin_free(p);
}

static void on_about(struct grpc_ask *a, const struct grpc_status *status, const void *response)
{
    struct device_plugin *p = container_of(a, struct device_plugin, about);
    const struct grpc_request list = { .socket = p->socket,
                                       .method = "/" VERSION ".DevicePlugin/ListAndWatch",
                                       .type = &protobuf_nothing_message,
                                       .response_type = &plugin_list_message,
                                       .message = &(struct protobuf_nothing){ false } };

    if (response) {
        p->options = *(const struct plugin_options *)response;
        p->resource->plugin = p;
        if (grpc_ask_start(&p->list, p->d->pool, &list, NULL) == 0)
            return;
    } else {
        log_warn(mod, "a plugin does not answer", "resource=%s error=" LOG_Q, p->resource->name,
                 LOG_QUOTE(status->message));
    }
    device_plugin_free(p);
}

/* ---- registration ---- */

/* As IsExtendedResourceName() has it: a name of somebody's own, which fits into "requests.NAME". */
static bool is_extended(const char *name)
{
    const char *slash = strchr(str_or(name, ""), '/');

    return slash && slash != name && slash[1] && !strchr(slash + 1, '/') && !strstr(name, "kubernetes.io/") &&
           !str_has_prefix(name, "requests.") && strlen(slash + 1) <= 63 && slash - name <= 253 - 9 &&
           name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./")] == '\0';
}

/* false: there are too many. */
static bool device_plugin_add(struct devices *d, const char *resource, const char *socket)
{
    const struct grpc_request about = { .socket = socket,
                                        .method = "/" VERSION ".DevicePlugin/GetDevicePluginOptions",
                                        .type = &protobuf_nothing_message,
                                        .response_type = &plugin_options_message,
                                        .message = &(struct protobuf_nothing){ false },
                                        .timeout_ms = ASK_MS };

    if (list_len(&d->plugins) >= LIMIT_DEVICE_PLUGINS)
        return false;

    struct resource *r = resource_find(d, resource);
    struct device_plugin *p = NEW(struct device_plugin);
    p->d = d;
    p->resource = r ? r : resource_add(d, resource);
    p->socket = xstrdup(socket);
    list_push_back(&d->plugins, &p->node);
    grpc_ask_init(&p->about, NULL, on_about);
    grpc_ask_init(&p->list, on_list, on_list_end);
    log_info(mod, "a plugin registers", "resource=%s socket=" LOG_Q, resource, LOG_QUOTE(socket));
    if (grpc_ask_start(&p->about, d->pool, &about, NULL) < 0)
        device_plugin_free(p);
    return true;
}

static void devices_register(void *user, struct grpc_call *call, const void *request)
{
    const struct plugin_register_request *q = request;
    struct devices *d = user;

    if (!str_eq(q->version, VERSION)) {
        grpc_fail(call, GRPC_UNKNOWN,
                  "requested API version \"%s\" is not supported by kubelet. Supported version is [\"" VERSION "\"]",
                  str_or(q->version, ""));
        return;
    }
    if (!is_extended(q->resource_name)) {
        grpc_fail(call, GRPC_UNKNOWN, "the ResourceName \"%s\" is invalid", str_or(q->resource_name, ""));
        return;
    }
    if (str_empty(q->endpoint) || strstr(q->endpoint, "..")) {
        grpc_fail(call, GRPC_UNKNOWN, "the endpoint \"%s\" is no name of a socket in this folder",
                  str_or(q->endpoint, ""));
        return;
    }
    AUTO(free) char *socket = xasprintf("%s/" PLUGINS_DIR "/%s", d->root_dir, q->endpoint);
    if (device_plugin_add(d, q->resource_name, socket))
        grpc_answer(call, &(struct protobuf_nothing){ false });
    else
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "%d device plugins are registered already", LIMIT_DEVICE_PLUGINS);
}

/* ---- the other way to register: a socket among those of all plugins ---- */

static int registry_check(void *user, const struct plugin *p, struct err *err)
{
    (void)user;
    if (!is_extended(p->name))
        return err_set(err, -EINVAL, "invalid name of device plugin socket: %s", p->name);
    for (size_t i = 0; i < p->versions_len; i++)
        if (str_eq(p->versions[i], VERSION))
            return 0;
    return err_set(err, -EINVAL, "manager version, %s, is not among plugin supported versions", VERSION);
}

static void registry_come(void *user, const struct plugin *p)
{
    struct err err = ERR_INIT;

    if (!device_plugin_add(user, p->name, p->endpoint))
        (void)err_set(&err, -E2BIG, "%d device plugins are registered already", LIMIT_DEVICE_PLUGINS);
    plugins_answer(p, err.code ? &err : NULL);
}

static void registry_gone(void *user, const struct plugin *p)
{
    (void)user; /* its list of devices ends with it */
    (void)p;
}

struct plugin_handler devices_registry_handler(struct devices *d)
{
    return (struct plugin_handler){
        .type = "DevicePlugin", .check = registry_check, .come = registry_come, .gone = registry_gone, .user = d
    };
}

static const struct grpc_method registration[] = { { "/" VERSION ".Registration/Register",
                                                     &plugin_register_request_message, &protobuf_nothing_message,
                                                     devices_register } };

/* What earlier plugins have left would be asked by nobody; other files are theirs. */
static void remove_sockets(const char *dir)
{
    DIR *folder = opendir(dir);

    for (struct dirent *e; folder && (e = readdir(folder));) {
        AUTO(free) char *path = xasprintf("%s/%s", dir, e->d_name);
        struct stat st;
        if (lstat(path, &st) == 0 && S_ISSOCK(st.st_mode))
            (void)unlink(path);
    }
    if (folder)
        (void)closedir(folder);
}

int plugins_serve(struct devices *d, struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s/" PLUGINS_DIR, d->root_dir);
    AUTO(free) char *path = xasprintf("%s/kubelet.sock", dir);
    const struct grpc_server_opts opts = { .methods = registration, .methods_len = ARRAY_LEN(registration), .user = d };

    if (!d->forget.loop)
        loop_timer_init(&d->forget, d->loop, "devices forgotten", on_forget);
    if (path_mkdirs(dir, 0750, err) < 0)
        return err->code;
    remove_sockets(dir);
    return grpc_server_new(d->loop, &opts, -1, path, &d->registration, err);
}

void plugins_done(struct devices *d)
{
    struct device_plugin *p;
    struct resource *r;

    grpc_server_free(d->registration);
    while ((p = list_first(&d->plugins, struct device_plugin, node))) {
        p->resource->plugin = NULL;
        device_plugin_free(p);
    }
    while ((r = list_first(&d->resources, struct resource, node))) {
        list_remove(&r->node);
        arena_unref(r->arena);
        free(r->name);
        free(r);
    }
    if (d->forget.loop)
        loop_timer_stop(&d->forget);
    free(d->shown);
}
