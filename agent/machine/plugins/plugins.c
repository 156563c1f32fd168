/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plugins.c - finds the sockets of plugins, and runs the registration protocol on them.
 *
 *   found ─▶ GetInfo ─▶ check, added ─▶ verdict ─▶ NotifyRegistrationStatus ─▶ registered
 *     ▲                                                 │ refused, or failed anywhere
 *     └─────────────── after a backoff ◀────────────────┘
 *
 * The whole directory is rescanned after any change. A socket that was recreated under the same name has a different
 * inode or birth time, and counts as a new plugin that replaces the old one.
 */
#include "plugins/plugins.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/backoff.h"
#include "base/dir_watch.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/grpc.h"
#include "base/http.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/now.h"
#include "base/str.h"
#include "base/transient.h"

static const char mod[] = "plugins";

enum { SETTLE_MS = 5, INFO_TIMEOUT_MS = 1000, NOTIFY_TIMEOUT_MS = 5000, FIRST_RETRY_MS = 100, RETRY_MAX_MS = 122000 };

/* ---- messages: k8s.io/kubelet, pkg/apis/pluginregistration/v1/api.proto ---- */

#define PLUGIN_INFO_FIELDS(F)           \
    F(1, value, const char *, type)     \
    F(2, value, const char *, name)     \
    F(3, value, const char *, endpoint) \
    F(4, values, const char *, versions)
PROTOBUF_DEFINE(plugin_info, PLUGIN_INFO_FIELDS);

#define PLUGIN_STATUS_FIELDS(F)   \
    F(1, value, bool, registered) \
    F(2, value, const char *, error)
PROTOBUF_DEFINE(plugin_status, PLUGIN_STATUS_FIELDS);

/* ---- state ---- */

struct plugins {
    struct loop *loop;
    char *dir;
    const struct plugin_handler *handlers;
    size_t handlers_len;
    struct http_pool *pool;
    struct dir_watch changes;
    struct fiber_group scan;
    struct list sockets;
};

struct socket_id {
    uint64_t inode;
    int64_t btime_ns;
};

struct registration {
    struct plugin plugin; /* the first member; the registration owns its strings */
    struct list node;
    struct plugins *all;
    char *path;
    struct socket_id id;
    const struct plugin_handler *handler; /* NULL: the plugin has not been added to a handler */
    struct grpc_client_call call;
    char *refused; /* the reason for the rejection, or NULL */
    struct loop_timer retry;
    struct backoff backoff;
};

static void registration_reset(struct registration *r)
{
    if (r->handler)
        r->handler->removed(r->handler->user, &r->plugin);
    r->handler = NULL;
    free((void *)(uintptr_t)r->plugin.type);
    free((void *)(uintptr_t)r->plugin.name);
    free((void *)(uintptr_t)r->plugin.endpoint);
    strv_free((char **)(uintptr_t)r->plugin.versions);
    r->plugin = (struct plugin){ .type = NULL };
    free(TAKE_PTR(r->refused));
}

static void registration_free(struct registration *r)
{
    grpc_client_cancel(&r->call);
    loop_timer_stop(&r->retry);
    registration_reset(r);
    list_remove(&r->node);
    free(r->path);
    free(r);
}

/* ---- the registration protocol ---- */

static void registration_fail(struct registration *r, const char *why)
{
    int64_t wait_ms = backoff_next_ms(&r->backoff, 0);

    if (r->refused || wait_ms > FIRST_RETRY_MS) /* A plugin that has just bound its socket may not listen yet. */
        log_warn(mod, "cannot register a plugin, retrying", "socket=%s retry_ms=%lld error=" LOG_Q, r->path,
                 (long long)wait_ms, LOG_QUOTE(why));
    registration_reset(r);
    loop_timer_start(&r->retry, wait_ms);
}

static void registration_on_notified(struct grpc_client_call *call, const struct grpc_status *status,
                                     const void *response)
{
    struct registration *r = container_of(call, struct registration, call);
    AUTO(free) char *text = response ? xstrdup(r->refused) : grpc_status_text(status);

    (void)response;
    if (text) {
        registration_fail(r, text);
        return;
    }
    backoff_reset(&r->backoff);
    log_info(mod, "registered", "type=%s name=%s endpoint=%s", r->plugin.type, r->plugin.name, r->plugin.endpoint);
}

static void registration_notify(struct registration *r)
{
    const struct plugin_status status = { .registered = !r->refused, .error = r->refused };
    static const struct grpc_rpc rpc = { "/pluginregistration.Registration/NotifyRegistrationStatus",
                                         &plugin_status_message, &protobuf_nothing_message,
                                         .timeout_ms = NOTIFY_TIMEOUT_MS };

    grpc_client_start_unix(&r->call, r->all->pool, r->path, &rpc, &status, registration_on_notified);
}

void plugins_finish_registration(const struct plugin *p, const struct err *err)
{
    struct registration *r = container_of((void *)(uintptr_t)p, struct registration, plugin);

    if (err)
        r->refused = xasprintf("RegisterPlugin error -- plugin registration failed with err: %s", err->msg);
    registration_notify(r);
}

static void registration_on_info(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct registration *r = container_of(call, struct registration, call);
    const struct plugin_info *info = response;
    const struct plugin_handler *handler = NULL;
    struct err err = ERR_INIT;

    if (!info) {
        AUTO(free) char *text = grpc_status_text(status);
        registration_fail(r, text);
        return;
    }
    char **versions = strv_new();
    for (size_t i = 0; i < info->versions.len; i++)
        strv_push(&versions, info->versions.items[i]);
    r->plugin = (struct plugin){ .type = xstrdup(str_or(info->type, "")),
                                 .name = xstrdup(str_or(info->name, "")),
                                 .endpoint = xstrdup(str_or(info->endpoint, r->path)),
                                 .versions = (const char *const *)versions,
                                 .versions_len = info->versions.len };
    for (size_t i = 0; i < r->all->handlers_len; i++)
        if (str_eq(r->all->handlers[i].type, r->plugin.type))
            handler = &r->all->handlers[i];
    if (!handler)
        r->refused = xasprintf("RegisterPlugin error -- no handler registered for plugin type: %s at socket %s",
                               r->plugin.type, r->path);
    else if (handler->check(handler->user, &r->plugin, &err) < 0)
        r->refused = xasprintf("RegisterPlugin error -- plugin validation failed with err: %s", err.msg);
    if (handler && !r->refused) {
        r->handler = handler;
        handler->added(handler->user, &r->plugin);
    } else {
        registration_notify(r);
    }
}

static void registration_begin(struct registration *r)
{
    static const struct grpc_rpc rpc = { "/pluginregistration.Registration/GetInfo", NULL, &plugin_info_message,
                                         .timeout_ms = INFO_TIMEOUT_MS };

    grpc_client_start_unix(&r->call, r->all->pool, r->path, &rpc, NULL, registration_on_info);
}

static void registration_on_retry(struct loop_timer *t)
{
    registration_begin(container_of(t, struct registration, retry));
}

/* ---- scanning the directory ---- */

struct found_socket {
    const char *path;
    struct socket_id id;
};

enum { SCAN_RETRY_MS = 2000 };

struct scan {
    struct arena *arena;
    struct plugins *all;
    const char *dir; /* the directory that is being read */
    struct found_socket *sockets;
    size_t len, cap;
    unsigned depth;
};

static void socket_scan_done(struct scan *s)
{
    arena_unref(s->arena);
    free(s->sockets);
}
DEFINE_CLEANUP_DONE(struct scan, socket_scan_done)

static int scan_plugin_dir(struct scan *s, const char *dir, struct err *err);

static int scan_entry(int dirfd, const char *name, void *user)
{
    struct scan *s = user;
    const char *path = arena_printf(s->arena, "%s/%s", s->dir, name);
    struct statx st;

    if (*name == '.')
        return 0;
    if (statx(dirfd, name, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_TYPE | STATX_BTIME, &st) < 0)
        return errno_is_transient(-errno) ? -errno : 0;
    if (S_ISDIR(st.stx_mode) && s->depth < LIMIT_PLUGIN_SUBDIRS_DEPTH) {
        const int r = scan_plugin_dir(s, path, NULL);
        return r == -E2BIG || errno_is_transient(r) ? r : 0; /* The directory may have been removed meanwhile. */
    }
    if (!S_ISSOCK(st.stx_mode))
        return 0;
    if (s->len == LIMIT_PLUGINS)
        return -E2BIG;
    s->sockets = xgrow(s->sockets, &s->cap, s->len + 1, sizeof(*s->sockets));
    s->sockets[s->len++] =
        (struct found_socket){ .path = path,
                               .id = { st.stx_ino, ns_from_seconds(st.stx_btime.tv_sec, st.stx_btime.tv_nsec) } };
    return 0;
}

static int scan_plugin_dir(struct scan *s, const char *dir, struct err *err)
{
    const char *outer = s->dir;

    s->dir = dir;
    s->depth++;
    (void)dir_watch_add(&s->all->changes, dir);
    int r = path_each(dir, scan_entry, s, err);
    s->depth--;
    s->dir = outer;
    return r;
}

static int scan_run(void *request, struct err *err)
{
    struct scan *s = request;

    if (path_mkdirs(s->all->dir, 0750, err) < 0)
        return err->code;
    int r = scan_plugin_dir(s, s->all->dir, err);
    if (errno_is_transient(r))
        return err_errno(err, -r, "list %s", s->all->dir);
    return r == -E2BIG ? err_set(err, r, "%s: more than %d sockets", s->all->dir, LIMIT_PLUGINS) : r;
}

static void registration_new(struct plugins *all, const struct found_socket *found)
{
    struct registration *r = NEW(struct registration);

    *r = (struct registration){ .all = all,
                                .path = xstrdup(found->path),
                                .id = found->id,
                                .backoff = { .first_ms = FIRST_RETRY_MS, .max_ms = RETRY_MAX_MS } };
    loop_timer_init(&r->retry, all->loop, mod, registration_on_retry);
    list_push_back(&all->sockets, &r->node);
    registration_begin(r);
}

static bool scan_has_socket(const struct scan *s, const struct registration *r)
{
    for (size_t i = 0; i < s->len; i++) {
        const bool is_same_file = s->sockets[i].id.inode == r->id.inode && s->sockets[i].id.btime_ns == r->id.btime_ns;

        if (is_same_file && str_eq(s->sockets[i].path, r->path))
            return true;
    }
    return false;
}

static void plugins_apply_scan(struct plugins *all, const struct scan *s)
{
    struct registration *r;

    list_each(r, &all->sockets, struct registration, node) {
        if (scan_has_socket(s, r))
            continue;
        if (r->plugin.name)
            log_info(mod, "deregistered", "type=%s name=%s socket=%s", r->plugin.type, r->plugin.name, r->path);
        registration_free(r);
    }
    for (size_t i = 0; i < s->len; i++) {
        bool known = false;
        list_each(r, &all->sockets, struct registration, node) {
            if (str_eq(s->sockets[i].path, r->path))
                known = true;
        }
        if (!known)
            registration_new(all, &s->sockets[i]);
    }
}

static void plugins_scan(void *user)
{
    struct plugins *all = user;
    AUTO(socket_scan_done) struct scan s = { .arena = arena_new(SIZE_MAX), .all = all };
    struct err err = ERR_INIT;

    const int r = fiber_run_on_worker(WORKER_READ, scan_run, &s, &err);
    if (fiber_is_cancelled())
        return;

    if (r < 0)
        log_warn(mod, "cannot scan the plugin directory", "error=" LOG_Q, LOG_QUOTE(err.msg));
    if (r == 0 || r == -E2BIG) /* After any other error, the set of sockets is unknown. */
        plugins_apply_scan(all, &s);
    dir_watch_wait(&all->changes, errno_is_transient(r) ? SCAN_RETRY_MS : DIR_WATCH_UNTIL_CHANGE);
}

static void plugins_start_scan(struct dir_watch *w)
{
    struct plugins *all = container_of(w, struct plugins, changes);

    fiber_spawn(&all->scan, all->loop, mod, plugins_scan, all);
}

static const struct dir_watch_kind plugin_directory = {
    .name = mod,
    .events = IN_CREATE | IN_DELETE | IN_MOVE | IN_ONLYDIR,
    .settle_ms = SETTLE_MS,
    .scan = plugins_start_scan,
};

struct plugins *plugins_new(struct loop *loop, const char *dir, const struct plugin_handler *handlers, size_t len)
{
    struct plugins *all = NEW(struct plugins);

    *all = (struct plugins){
        .loop = loop, .dir = xstrdup(dir), .handlers = handlers, .handlers_len = len, .pool = grpc_pool_new(loop, mod)
    };
    list_init(&all->sockets);
    dir_watch_init(&all->changes, loop, &plugin_directory, all->dir);
    dir_watch_wait(&all->changes, 0);
    return all;
}

struct plugins *plugins_free(struct plugins *all)
{
    struct registration *r;

    if (!all)
        return NULL;
    if (!fiber_group_is_empty(&all->scan)) {
        fiber_group_cancel(&all->scan);
        worker_drain(all->loop); /* The worker adds directories to the watch. */
    }
    dir_watch_done(&all->changes);
    list_each(r, &all->sockets, struct registration, node) {
        r->handler = NULL;
        registration_free(r);
    }
    http_pool_free(all->pool);
    free(all->dir);
    free(all);
    return NULL;
}
