/* SPDX-License-Identifier: Apache-2.0 */
#include "backends.h"

#include <inttypes.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "cri/client.h"
#include "instance/layout.h"
#include "oci/oci.h"
#include "router/router.h"

/*
 * Returns NULL if the value is no endpoint. Two clients of one runtime would both list its pods, so the usual spellings
 * of a path give the same result. Links are not resolved, because the socket may not exist yet.
 */
static const char *canonical_endpoint(const char *value, struct arena *arena)
{
    if (!value || !str_has_prefix(value, CONFIG_CRI_SCHEME))
        return NULL;
    AUTO(free) char *path = path_clean(value + strlen(CONFIG_CRI_SCHEME));
    return arena_printf(arena, CONFIG_CRI_SCHEME "%s", path_is_below(path, "/var/run") ? path + strlen("/var") : path);
}

/* The node's endpoint comes first. */
static char **configured_endpoints(const struct config *config, struct arena *arena)
{
    char **endpoints = strv_new();

    for (size_t i = 0; i <= config->runtime_handlers.len; i++) {
        const char *endpoint =
            canonical_endpoint(i == 0 ? config->cri_endpoint : config->runtime_handlers.items[i - 1].value, arena);

        if (endpoint && !strv_has(endpoints, endpoint))
            strv_push(&endpoints, endpoint);
    }
    return endpoints;
}

/* endpoint is NULL for the built-in backend, which keeps its own handlers on a node with runtime.criEndpoint. */
static struct rt_strings handlers_of_endpoint(const struct config *config, const char *endpoint, struct arena *arena)
{
    const struct config_map *configured = &config->runtime_handlers;
    const size_t wasm_len = strv_len(config->wasm_handlers), writable_len = strv_len(config->writable_cgroup_handlers);
    const char **items = arena_alloc(arena, (configured->len + wasm_len + writable_len + 1) * sizeof(*items));
    size_t len = 0;

    for (size_t i = 0; i < configured->len; i++)
        if (str_eq(str_or(canonical_endpoint(configured->items[i].value, arena), ""), str_or(endpoint, "")))
            items[len++] = configured->items[i].key;
    if (endpoint) /* The remaining handlers belong to the built-in backend. */
        return (struct rt_strings){ items, len };
    for (size_t i = 0; i < wasm_len; i++)
        items[len++] = config->wasm_handlers[i];
    for (size_t i = 0; i < writable_len; i++)
        items[len++] = config->writable_cgroup_handlers[i];
    items[len++] = RT_OCI_OWN_HANDLER;
    return (struct rt_strings){ items, len };
}

/* The root directory identifies the node's pods, because "oarsman reset" does not know the node's name. */
static int open_cri_client(struct loop *loop, const struct config *config, const struct rt_cgroups *cgroups,
                           struct rt_strings other_sockets, struct rt_router_backend *backend, struct err *err)
{
    const uint64_t hash = str_hash(backend->endpoint, strlen(backend->endpoint));
    AUTO(free) char *run_dir = xasprintf("%s/" INSTANCE_BACKENDS_DIR "/%016" PRIx64, config->run_dir, hash);
    AUTO(free) char *state_dir = xasprintf("%s/" INSTANCE_BACKENDS_DIR "/%016" PRIx64, config->state_dir, hash);
    AUTO(free) char *owner = path_clean(config->root_dir);
    const struct rt_cri_config client = {
        .endpoint = backend->endpoint,
        .owner = owner,
        .run_dir = run_dir,
        .state_dir = state_dir,
        .kubelet_dir = config->root_dir,
        .cgroups = cgroups,
        .systemd_cgroups = str_eq(config->cgroup_driver, "systemd"),
        .single_process_oom_kill = str_eq(config->single_process_oom_kill, "true"),
        .handlers = backend->handlers,
        .other_sockets = other_sockets,
        .pulls_max = config->serialize_image_pulls ? 1 : (unsigned)config->max_parallel_image_pulls,
        .pulls_per_second = config->registry_pull_qps,
        .pulls_burst = config->registry_burst,
    };

    return rt_cri_new(loop, &client, &backend->runtime, err);
}

static void runtime_backends_on_change(void *user)
{
    const struct runtime_backends *backends = user;

    if (backends->changed)
        backends->changed(backends->user);
}

static void runtime_backends_on_connection(void *user, const char *endpoint, const char *problem)
{
    (void)user;
    if (problem)
        log_info("agent", "waiting for a CRI runtime; its pods are left alone", "reason=" LOG_Q, LOG_QUOTE(problem));
    else
        log_info("agent", "connected to a CRI runtime", "endpoint=" LOG_Q, LOG_QUOTE(endpoint));
}

static void runtime_backends_on_warning(void *user, const char *text)
{
    (void)user;
    if (log_is_news(clock_boot_ms(), "backends %s", text))
        log_warn("agent", "an update for a CRI runtime has failed, retrying", "error=" LOG_Q, LOG_QUOTE(text));
}

int runtime_backends_open(struct runtime_backends *backends, struct loop *loop, const struct config *config,
                          const struct rt_cgroups *cgroups, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(strv_free) char **endpoints = configured_endpoints(config, arena);
    const char *routes_dir = arena_printf(arena, "%s/" INSTANCE_ROUTES_DIR, config->run_dir);
    const size_t configured_len = strv_len(endpoints);

    if (rt_router_recorded_endpoints(routes_dir, &endpoints, err) < 0)
        return err->code;
    const size_t len = strv_len(endpoints);
    if (len == 0 || config->guest)
        return 0;
    struct rt_router_backend *all = arena_alloc(arena, (len + 1) * sizeof(*all));
    const char **sockets = arena_alloc(arena, len * sizeof(*sockets));
    all[0] = (struct rt_router_backend){ backends->builtin, NULL, handlers_of_endpoint(config, NULL, arena) };
    backends->clients = xcalloc(len, sizeof(struct rt_runtime *));
    for (size_t i = 0; i < len; i++) {
        struct rt_router_backend *backend = &all[i + 1];

        *backend = (struct rt_router_backend){ NULL, endpoints[i], handlers_of_endpoint(config, endpoints[i], arena) };
        sockets[i] = endpoints[i] + (str_has_prefix(endpoints[i], CONFIG_CRI_SCHEME) ? strlen(CONFIG_CRI_SCHEME) : 0);
        if (open_cri_client(loop, config, cgroups, (struct rt_strings){ sockets, i }, backend, err) < 0)
            return err->code;
        backends->clients[backends->clients_len++] = backend->runtime;
        if (i >= configured_len)
            log_info("agent", "a CRI runtime is no longer configured, but keeps its pods until they end",
                     "endpoint=" LOG_Q, LOG_QUOTE(endpoints[i]));
    }
    const struct rt_router_config router = { .backends = all,
                                             .backends_len = len + 1,
                                             .default_index = str_empty(config->cri_endpoint) ? 0 : 1,
                                             .routes_dir = routes_dir,
                                             .changed = runtime_backends_on_change,
                                             .connection = runtime_backends_on_connection,
                                             .warn = runtime_backends_on_warning,
                                             .user = backends };
    return rt_router_new(loop, &router, &backends->router, err);
}

void runtime_backends_close(struct runtime_backends *backends)
{
    if (backends->router)
        rt_router_stop(backends->router);
    for (size_t i = 0; i < backends->clients_len; i++)
        backends->clients[i]->free(backends->clients[i]);
    if (backends->builtin)
        backends->builtin->free(backends->builtin);
}

void runtime_backends_done(struct runtime_backends *backends)
{
    if (backends->router)
        backends->router->free(backends->router);
    free(backends->clients);
}
