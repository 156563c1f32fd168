/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proxy.c - two watches; a moment after a change, all rules are computed again. Until the first lists are complete,
 * the rules of an earlier agent stay in the kernel and work on, except those that could block the API server.
 */
#include "proxy/proxy.h"

#include <stdlib.h>
#include <sys/socket.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/watch.h"
#include "network/network.h"
#include "plan.h"

#define NO_PERMISSION "nodes lack permission to watch Services"

static const char mod[] = "proxy";

enum { TOGETHER_MS = 20, AGAIN_MS = 10000 };
enum watched { SERVICES, SLICES, WATCHED_NR };

struct proxy {
    struct loop *loop;
    char *node_name;
    struct rt_network *network;
    struct rt_services *services;
    struct watched_kind {
        struct k8s_watch watch;
        struct proxy *proxy;
        bool forbidden; /* The last failure of the watch was a 403. */
    } kinds[WATCHED_NR];
    struct loop_timer update;
};

static void update_soon(struct proxy *p)
{
    if (!loop_timer_running(&p->update))
        loop_timer_start(&p->update, TOGETHER_MS);
}

/* All objects of a watch; in the arena. */
static const void **all_of(const struct k8s_watch *w, struct arena *arena, size_t *ret_len)
{
    const void **all = arena_alloc(arena, (k8s_watch_len(w) + 1) * sizeof(*all));
    struct k8s_object *o;

    *ret_len = 0;
    for (size_t i = 0; all && k8s_watch_next(w, &i, &o);)
        all[(*ret_len)++] = k8s_object_get(o);
    return all;
}

static void proxy_on_services(void *user, const struct err *err)
{
    struct proxy *p = user;

    if (!err)
        return;
    log_warn(mod, "cannot update the Service rules, retrying", "retry_ms=%d error=" LOG_Q, AGAIN_MS,
             LOG_QUOTE(err->msg));
    loop_timer_start(&p->update, AGAIN_MS);
}

static void update_services(struct proxy *p, struct arena *arena)
{
    size_t services_len, slices_len, len = 0;
    const void **services = all_of(&p->kinds[SERVICES].watch, arena, &services_len);
    const void **slices = all_of(&p->kinds[SLICES].watch, arena, &slices_len);
    const struct rt_service *rules = services && slices
                                         ? proxy_services((const struct k8s_service *const *)services, services_len,
                                                          (const struct k8s_endpoint_slice **)slices, slices_len,
                                                          p->node_name, arena, &len)
                                         : NULL;

    if (rules)
        rt_services_set(p->services, rules, len, proxy_on_services, p);
    else
        log_warn(mod, "there are too many services", "services=%zu slices=%zu", services_len, slices_len);
}

static void proxy_on_update(struct loop_timer *t)
{
    struct proxy *p = container_of(t, struct proxy, update);
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);

    if (k8s_watch_listed(&p->kinds[SERVICES].watch) && k8s_watch_listed(&p->kinds[SLICES].watch))
        update_services(p, arena);
}

/* ---- watches ---- */

static void proxy_on_change(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                            struct k8s_object *last)
{
    (void)before;
    (void)after;
    (void)last;
    update_soon(container_of(w, struct watched_kind, watch)->proxy);
}

static void proxy_on_listed(struct k8s_watch *w, bool first)
{
    (void)first;
    update_soon(container_of(w, struct watched_kind, watch)->proxy);
}

static void unblock_api_server(struct proxy *p)
{
    struct err err = ERR_INIT;

    if (rt_services_unblock(p->services, &err) < 0 && log_is_news(clock_boot_ms(), "unblock %d", err.code))
        log_warn(mod, "cannot remove the reject rules of the previous agent", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

/* Nodes may read these only with a binding for their group: the message has the command. */
static void proxy_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    struct watched_kind *kind = container_of(w, struct watched_kind, watch);

    kind->forbidden = outcome == K8S_FORBIDDEN;
    unblock_api_server(kind->proxy); /* The first attempt may have failed. */
    if (!log_is_news(clock_boot_ms(), "watch services %d %d", outcome, err->code))
        return;
    log_warn(mod,
             outcome == K8S_FORBIDDEN ? NO_PERMISSION ": kubectl apply -f manifests/cluster/services.yaml"
                                      : "cannot watch Services",
             "outcome=%s retry_ms=%lld error=" LOG_Q, k8s_outcome_str(outcome), (long long)retry_ms,
             LOG_QUOTE(err->msg));
}

const char *proxy_trouble(const struct proxy *p)
{
    for (size_t i = 0; p && i < WATCHED_NR; i++)
        if (p->kinds[i].forbidden && !k8s_watch_listed(&p->kinds[i].watch))
            return NO_PERMISSION;
    return NULL;
}

struct proxy *proxy_new(const struct proxy_opts *opts)
{
    static const enum k8s_kind_id kinds[] = { [SERVICES] = K8S_KIND_SERVICE, [SLICES] = K8S_KIND_ENDPOINT_SLICE };
    struct proxy *p = NEW(struct proxy);

    p->loop = k8s_client_loop(opts->client);
    p->node_name = xstrdup(opts->node_name);
    p->network = opts->network;
    p->services =
        rt_services_new(p->loop, &(struct rt_services_config){ .table = opts->table, .bridge = opts->bridge });
    unblock_api_server(p);
    rt_services_enable_forwarding(p->network);
    loop_timer_init(&p->update, p->loop, "proxy", proxy_on_update);
    for (size_t i = 0; i < WATCHED_NR; i++) {
        p->kinds[i].proxy = p;
        k8s_watch_init(&p->kinds[i].watch, proxy_on_change, proxy_on_listed, proxy_on_trouble);
        k8s_watch_start(&p->kinds[i].watch, opts->client, &(struct k8s_watch_opts){ .kind = kinds[i] });
    }
    return p;
}

struct proxy *proxy_free(struct proxy *p)
{
    if (!p)
        return NULL;
    loop_timer_stop(&p->update);
    for (size_t i = 0; i < WATCHED_NR; i++)
        k8s_watch_stop(&p->kinds[i].watch);
    rt_services_free(p->services, true);
    free(p->node_name);
    free(p);
    return NULL;
}
