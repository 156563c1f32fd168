/* SPDX-License-Identifier: Apache-2.0 */
/* client.c - creates and frees the backend. */
#include <errno.h>
#include <limits.h>
#include <sys/un.h>

#include "backend.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/http.h"
#include "base/str.h"
#include "cgroup/cgroup.h"
#include "rt/masked_paths.h"

#define UNIX_SCHEME "unix://"

void cri_client_emit(struct cri_client *client, const struct rt_event *event)
{
    if (client->on_event)
        client->on_event(client->event_user, event);
}

struct cri_target cri_client_target(const struct cri_client *client, const char *handler)
{
    struct cri_target target = {
        .owner = client->config.owner,
        .uses_slices = client->runtime.uses_slices,
        .cgroup_v2 = rt_cgroups_version(client->config.cgroups) == 2,
        .oom_group = !client->config.single_process_oom_kill,
        .features = client->features,
        .masked_paths = client->masked_paths,
    };

    for (size_t i = 0; i < client->runtime.handlers_len; i++)
        if (str_eq(client->handlers[i].name, str_or(handler, "")))
            target.handler = client->handlers[i];
    return target;
}

/* Only the runtime's own NotFound becomes -ENOENT. A missing socket says nothing about an object. */
int cri_status_error(const struct grpc_status *status, struct err *err)
{
    AUTO(free) char *text = grpc_status_text(status);
    int code = -EIO;

    if (status->code == GRPC_DEADLINE_EXCEEDED)
        code = -ETIMEDOUT;
    else if (status->error)
        code = -ENOTCONN;
    else if (status->code == GRPC_NOT_FOUND)
        code = -ENOENT;
    else if (status->code == GRPC_UNIMPLEMENTED)
        code = -ENOTSUP;
    return err_set(err, code, "%s", status->code == GRPC_UNKNOWN ? status->message : text);
}

static void cri_client_set_events(struct rt_runtime *rt, rt_event_fn fn, void *user)
{
    struct cri_client *client = CLIENT_OF(rt, runtime);

    client->on_event = fn;
    client->event_user = user;
}

static void cri_client_free(struct rt_runtime *rt)
{
    struct cri_client *client = CLIENT_OF(rt, runtime);

    client->is_closing = true;
    client->on_event = NULL;
    cri_monitor_stop(client);
    cri_stats_stop(client);
    cri_streams_done(&client->streams);
    cri_tasks_abandon(client);
    cri_cache_done(client);
    cri_grants_done(&client->grants);
    http_pool_free(client->pool);
    strv_free(client->masked_paths);
    arena_unref(client->arena);
    free(client);
}

static struct cri_client *cri_client_new(struct loop *loop, const struct rt_cri_config *config, const char *socket)
{
    struct cri_client *client = NEW(struct cri_client);
    struct arena *arena = arena_new(SIZE_MAX);

    *client = (struct cri_client){
        .images.ops = &cri_images_ops,
        .sandboxes.ops = &cri_sandboxes_ops,
        .containers.ops = &client->containers_ops,
        .containers_ops = cri_containers_ops,
        .loop = loop,
        .arena = arena,
        .config = *config,
        .socket = arena_strdup(arena, socket),
        .cgroups_dir = arena_printf(arena, "%s/cgroups", config->run_dir),
        .pool = grpc_pool_new(loop, "cri"),
        .name = "cri",
        .version = "unknown",
    };
    client->config.endpoint = arena_strdup(arena, config->endpoint);
    client->config.owner = arena_strdup(arena, config->owner);
    client->config.run_dir = arena_strdup(arena, config->run_dir);
    client->config.state_dir = arena_strdup(arena, config->state_dir);
    client->config.handlers = rt_strings_copy(arena, &config->handlers);
    client->config.other_sockets = rt_strings_copy(arena, &config->other_sockets);
    client->containers_ops.name = client->name;
    client->runtime = (struct rt_runtime){
        .name = client->name,
        .version = client->version,
        .images = &client->images,
        .sandboxes = &client->sandboxes,
        .containers = &client->containers,
        .handlers = client->handlers,
        .health = cri_monitor_health,
        .set_events = cri_client_set_events,
        .free = cri_client_free,
        .uses_slices = config->systemd_cgroups,
        .set_pod_cidrs = cri_monitor_set_pod_cidrs,
    };
    rt_lane_init_shared(&client->pull_lane, &client->pull_shares, config->pulls_max);
    rate_limit_init(&client->pull_rate, config->pulls_per_second, config->pulls_burst, clock_boot_ms());
    list_init(&client->tasks);
    cri_streams_init(&client->streams, loop);
    cri_stats_init(client);
    cri_monitor_start(client);
    return client;
}

int rt_cri_new(struct loop *loop, const struct rt_cri_config *config, struct rt_runtime **ret, struct err *err)
{
    const char *socket = config->endpoint + (str_has_prefix(config->endpoint, UNIX_SCHEME) ? strlen(UNIX_SCHEME) : 0);

    if (socket[0] != '/' || strlen(socket) >= sizeof(((struct sockaddr_un *)NULL)->sun_path))
        return err_set(err, -EINVAL,
                       "CRI endpoint \"%s\": expected " UNIX_SCHEME " and an absolute path of at most 107 bytes",
                       config->endpoint);
    if (str_empty(config->owner) || !config->cgroups)
        return err_set(err, -EINVAL, "CRI endpoint \"%s\": the backend needs an owner and cgroups", config->endpoint);

    struct cri_client *client = cri_client_new(loop, config, socket);
    int r = cri_cache_init(client, err);

    if (r == 0)
        r = path_mkdirs(client->cgroups_dir, 0700, err);
    if (r == 0)
        r = rt_masked_paths_find(&client->masked_paths, err);
    if (r == 0)
        r = cri_grants_load(&client->grants, config->state_dir, err);
    if (r == 0 && config->kubelet_dir)
        r = cri_grants_import(&client->grants, config->kubelet_dir, err);
    if (r < 0) {
        cri_client_free(&client->runtime);
        return r;
    }
    *ret = &client->runtime;
    return 0;
}
