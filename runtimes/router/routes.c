/* SPDX-License-Identifier: Apache-2.0 */
/*
 * routes.c - records which pods are in a remote backend.
 *
 * A route is the symbolic link routes_dir/UID, which names the endpoint. One system call creates it, so it cannot be
 * torn. It exists from before the creation of a sandbox until the backend has confirmed that the pod is gone.
 */
#include <errno.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/str.h"
#include "router_private.h"

struct route_scan {
    const char *dir;
    void (*found)(void *user, const char *pod_uid, const char *endpoint);
    void *user;
    struct err *err;
};

static int route_scan_entry(int dir_fd, const char *name, void *user)
{
    const struct route_scan *scan = user;
    char endpoint[LIMIT_PATH_BYTES];
    const ssize_t len = readlinkat(dir_fd, name, endpoint, sizeof(endpoint) - 1);

    if (len < 0) /* EINVAL means that the entry is not a symlink. */
        return errno == EINVAL ? 0 : err_errno(scan->err, errno, "read the link %s/%s", scan->dir, name);
    endpoint[len] = '\0';
    scan->found(scan->user, name, endpoint);
    return 0;
}

static void route_collect_endpoint(void *user, const char *pod_uid, const char *endpoint)
{
    char ***endpoints = user;

    (void)pod_uid;
    if (!strv_has(*endpoints, endpoint))
        strv_push(endpoints, endpoint);
}

int rt_router_recorded_endpoints(const char *routes_dir, char ***endpoints, struct err *err)
{
    struct route_scan scan = { routes_dir, route_collect_endpoint, endpoints, err };

    return path_each(routes_dir, route_scan_entry, &scan, err);
}

static void route_adopt(void *user, const char *pod_uid, const char *endpoint)
{
    struct router *r = user;
    struct routed_backend *b;

    router_each_backend(b, r) {
        if (str_eq(b->endpoint, endpoint))
            (void)map_put(&r->routes, pod_uid, b);
    }
}

int router_load_routes(struct router *r, struct err *err)
{
    struct route_scan scan = { r->routes_dir, route_adopt, r, err };

    return path_each(r->routes_dir, route_scan_entry, &scan, err);
}

static int router_remove_route(struct router *r, const char *pod_uid, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", r->routes_dir, pod_uid);

    effect("route removal");
    if (unlink(path) < 0 && errno != ENOENT)
        return err_errno(err, errno, "remove %s", path);
    (void)map_remove(&r->routes, pod_uid);
    return 0;
}

int router_add_route(struct routed_backend *b, const char *pod_uid, struct err *err)
{
    struct router *r = b->router;

    if (map_get(&r->routes, pod_uid))
        return 0;
    if (!path_is_name(pod_uid))
        return err_set(err, -EINVAL, "%s: \"%.100s\" is not the UID of a pod", b->endpoint, pod_uid);
    AUTO(free) char *path = xasprintf("%s/%s", r->routes_dir, pod_uid);
    if (path_mkdirs(r->routes_dir, 0700, err) < 0)
        return err->code;
    effect("route");
    (void)unlink(path); /* An entry that is not a valid route would block the new link. */
    if (symlink(b->endpoint, path) < 0)
        return err_errno(err, errno, "create %s", path);
    (void)map_put(&r->routes, pod_uid, b);
    return 0;
}

static bool router_has_sandbox_call(struct router *r, const char *pod_uid)
{
    struct routed_call *call;

    list_each(call, &r->sandbox_calls, struct routed_call, node)
        if (str_eq(call->pod_uid, pod_uid))
            return true;
    return false;
}

/* A failure is retried at the pod's next event, or when the backend's health changes. */
void router_sync_route(struct routed_backend *b, const char *pod_uid)
{
    struct router *r = b->router;
    struct err err = ERR_INIT;

    if (r->is_stopped || !b->endpoint || routed_backend_is_stale(b))
        return;
    if (routed_backend_has_pod(b, pod_uid))
        (void)router_add_route(b, pod_uid, &err);
    else if (map_get(&r->routes, pod_uid) == b && !router_has_sandbox_call(r, pod_uid))
        (void)router_remove_route(r, pod_uid, &err);
    if (err.code)
        r->warn(r->user, err.msg);
}

void router_sync_routes(struct routed_backend *b)
{
    struct rt_sandboxes *sandboxes = b->runtime->sandboxes;
    const struct rt_sandbox_list list = sandboxes->ops->list(sandboxes, NULL);
    AUTO(strv_free) char **uids = strv_new();
    const char *uid;
    void *backend;

    for (size_t i = 0; i < list.len; i++)
        strv_push(&uids, list.items[i].uid);
    map_each_entry(uid, backend, &b->router->routes)
        strv_push(&uids, uid);
    for (char **each = uids; *each; each++)
        router_sync_route(b, *each);
}
