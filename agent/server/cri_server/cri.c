/* SPDX-License-Identifier: Apache-2.0 */
/* cri.c - the CRI method table, shared helpers, and the methods that describe the runtime itself. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "cgroups/cgroups.h"
#include "credentials/credentials.h"
#include "cri_api/lifecycle.h"
#include "cri_private.h"
#include "images/image.h"
#include "instance/registry.h"
#include "network/network.h"
#include "runtime/images.h"

enum { IDLE_MS = 30000 };

/* ---- shared helpers ---- */

static enum grpc_code cri_grpc_code(int code)
{
    switch (code) {
    case -ENOENT:
        return GRPC_NOT_FOUND;
    case -EINVAL:
        return GRPC_INVALID_ARGUMENT;
    case -ETIMEDOUT:
        return GRPC_DEADLINE_EXCEEDED;
    case -ECANCELED:
        return GRPC_CANCELLED;
    case -E2BIG:
        return GRPC_RESOURCE_EXHAUSTED;
    default:
        return GRPC_UNKNOWN;
    }
}

void cri_fail(struct grpc_call *call, const struct err *err)
{
    grpc_fail(call, cri_grpc_code(err->code), "%s", err->msg);
}

struct cri_handler {
    struct cri *cri;
    struct grpc_call *call;
    const void *request;
    cri_handler_fn run;
};

static void cri_handler_on_cancel(void *fiber)
{
    fiber_cancel(fiber);
}

static void cri_handler_run(void *user)
{
    const struct cri_handler h = *(const struct cri_handler *)user;
    struct err err = ERR_INIT;

    grpc_call_on_cancel(h.call, cri_handler_on_cancel, fiber_current());
    if (h.run(h.cri, h.call, h.request, &err) < 0)
        cri_fail(h.call, &err);
}

void cri_serve_in_fiber(struct cri *c, struct grpc_call *call, const void *request, cri_handler_fn handler)
{
    fiber_spawn(&c->handlers, c->loop, "cri call", cri_handler_run, &(struct cri_handler){ c, call, request, handler });
}

bool cri_labels_match(const struct json_map *labels, const struct json_map *selector)
{
    for (size_t i = 0; i < selector->len; i++)
        if (!str_eq(json_map_get(labels, selector->items[i].key), str_or(selector->items[i].value, "")))
            return false;
    return true;
}

bool cri_id_matches(const char *id, const char *wanted)
{
    return str_empty(wanted) || str_has_prefix(id, wanted);
}

/* ---- reading the agent's state ---- */

/* Adopts the settings of the agent instance that uses the same run directory. */
static int adopt_instance_settings(void *user, const struct instance_info *instance)
{
    static const size_t adopted[] = {
        offsetof(struct config, state_dir),    offsetof(struct config, root_dir),
        offsetof(struct config, pod_logs_dir), offsetof(struct config, cgroup_root),
        offsetof(struct config, runtime_path), offsetof(struct config, conmon_path),
        offsetof(struct config, network_mode), offsetof(struct config, cni_conf_dir),
    };
    struct cri *c = user;

    if (!str_eq(instance->config.run_dir, c->opts.config->run_dir))
        return 0;
    c->agent_runs = instance->alive;
    for (size_t i = 0; i < ARRAY_LEN(adopted); i++) {
        char **to = (char **)(void *)((char *)c->opts.config + adopted[i]);
        const char *from = *(char *const *)(const void *)((const char *)&instance->config + adopted[i]);
        if (str_eq(*to, from))
            continue;
        free(*to);
        *to = xstrdup(from);
    }
    strv_free(c->opts.config->cni_bin_dirs);
    c->opts.config->cni_bin_dirs = strv_copy((const char *const *)instance->config.cni_bin_dirs);
    return 1;
}

static int cri_adopt_settings(struct cri *c, struct err *err)
{
    struct config *config = c->opts.config;

    c->agent_runs = false;
    int r = instances_each(INSTANCE_REGISTRY, adopt_instance_settings, c, err);
    char *root = NULL;
    const int code = node_cgroups_find_root(config, &root, err);
    if (code < 0)
        return code;
    free(config->cgroup_root);
    config->cgroup_root = root;
    return r;
}

static int cri_view_open(struct cri *c, struct err *err)
{
    const struct config *config = c->opts.config;
    const struct rt_cgroups_config cgroups = { .prefix = str_eq(config->cgroup_root, "/") ? NULL
                                                                                          : config->cgroup_root };
    const struct rt_sandboxes_config sandboxes = { .name = "oarsman", .run_dir = config->run_dir, .observes = true };
    struct cri_view *v = NEW(struct cri_view);

    *v = (struct cri_view){ .previous = c->view, .cgroup_root = xstrdup(config->cgroup_root) };
    c->view = v;
    if (rt_cgroups_open(&cgroups, &v->cgroups, err) < 0)
        return err->code;
    if (rt_sandboxes_new(c->loop, &sandboxes, &v->sandboxes, err) < 0)
        return err->code;
    const struct rt_container_manager_config manager = { .name = "oarsman",
                                                         .run_dir = config->run_dir,
                                                         .cgroups = v->cgroups,
                                                         .sandboxes = v->sandboxes,
                                                         .observes = true };
    if (rt_container_manager_new(c->loop, &manager, &v->manager, err) < 0)
        return err->code;
    c->sandboxes = v->sandboxes;
    c->containers = rt_container_manager_containers(v->manager);
    return 0;
}

static void cri_views_free(struct cri_view *v)
{
    while (v) {
        struct cri_view *previous = v->previous;
        rt_container_manager_free(v->manager);
        rt_sandboxes_free(v->sandboxes);
        rt_cgroups_free(v->cgroups);
        free(v->cgroup_root);
        free(v);
        v = previous;
    }
}

int cri_refresh(struct cri *c, struct err *err)
{
    const struct config *config = c->opts.config;

    if (cri_adopt_settings(c, err) < 0)
        return err->code;
    if (!c->view || !c->view->manager || !str_eq(c->view->cgroup_root, config->cgroup_root))
        return cri_view_open(c, err);
    return rt_sandboxes_look(c->view->sandboxes, err) < 0 ? err->code
                                                          : rt_container_manager_reload(c->view->manager, err);
}

/* Any process can read the CNI configuration, but only the agent knows the health of the built-in bridge. */
static int cri_network_health(struct cri *c, struct rt_network_health *ret, struct err *err)
{
    const struct config *config = c->opts.config;
    const struct rt_network_config network = {
        .mode = RT_NETWORK_CNI,
        .cni_conf_dir = config->cni_conf_dir,
        .cni_bin_dirs = { (const char *const *)config->cni_bin_dirs, strv_len(config->cni_bin_dirs) },
    };

    if (!str_eq(config->network_mode, "cni")) {
        *ret = (struct rt_network_health){ c->agent_runs,
                                           "the built-in bridge is served by the agent, which is not running" };
        return 0;
    }
    if (!c->network) {
        if (rt_network_new(c->loop, &network, &c->network, err) < 0)
            return err->code;
    }
    *ret = rt_network_health(c->network);
    return 0;
}

/* Finds the only entry of ids that has the prefix id. */
static int cri_match_one(const char *const *ids, size_t len, const char *what, const char *id, size_t *ret,
                         struct err *err)
{
    size_t found = 0;

    if (str_empty(id))
        return err_set(err, -EINVAL, "the id of a %s is missing", what);
    for (size_t i = 0; i < len; i++)
        if (str_has_prefix(ids[i], id)) {
            *ret = i;
            found++;
        }
    if (found > 1)
        return err_set(err, -EINVAL, "%s \"%s\": ambiguous prefix of %zu ids", what, id, found);
    return found ? 0 : err_set(err, -ENOENT, "%s \"%s\": not found", what, id);
}

const struct rt_container *cri_find_container(struct cri *c, const char *id, struct err *err)
{
    if (cri_refresh(c, err) < 0)
        return NULL;
    struct rt_container_list list = c->containers->ops->list(c->containers, NULL);
    AUTO(free) const char **ids = xcalloc(list.len + 1, sizeof(*ids));
    size_t found = 0;
    for (size_t i = 0; i < list.len; i++)
        ids[i] = list.items[i]->id;
    return cri_match_one(ids, list.len, "container", id, &found, err) < 0 ? NULL : list.items[found];
}

const struct rt_sandbox *cri_find_sandbox(struct cri *c, const char *id, struct err *err)
{
    if (cri_refresh(c, err) < 0)
        return NULL;
    struct rt_sandbox_list list = c->sandboxes->ops->list(c->sandboxes, NULL);
    AUTO(free) const char **ids = xcalloc(list.len + 1, sizeof(*ids));
    size_t found = 0;
    for (size_t i = 0; i < list.len; i++)
        ids[i] = list.items[i].id;
    return cri_match_one(ids, list.len, "pod sandbox", id, &found, err) < 0 ? NULL : &list.items[found];
}

struct json_map cri_info(struct arena *arena, const char *key, const struct buf *text)
{
    struct json_pair *pair = ARENA_NEW(arena, struct json_pair);

    if (!pair)
        return (struct json_map){ .len = 0 };
    *pair = (struct json_pair){ key, arena_strndup(arena, buf_str(text), text->len) };
    return (struct json_map){ pair, 1 };
}

/* ---- runtime information ---- */

static void cri_version(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_version_response response = {
        .version = "0.1.0", /* All runtimes report this version of the response format. */
        .runtime_name = "oarsman",
        .runtime_version = OARSMAN_VERSION,
        .runtime_api_version = "v1",
    };

    (void)user;
    (void)request;
    grpc_respond(call, &response);
}

static void cri_write_config(const struct config *config, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);

    json_write_object(&w);
    json_write_key_string(&w, "runDir", config->run_dir);
    json_write_key_string(&w, "stateDir", config->state_dir);
    json_write_key_string(&w, "rootDir", config->root_dir);
    json_write_key_string(&w, "podLogsDir", config->pod_logs_dir);
    json_write_key_string(&w, "cgroupRoot", config->cgroup_root);
    json_write_key_string(&w, "networkMode", config->network_mode);
    json_write_end(&w);
}

static void cri_status(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_status_request *q = request;
    struct cri *c = user;
    const struct config *config = c->opts.config;
    struct err err = ERR_INIT;
    struct cri_runtime_condition conditions[] = { { .type = "RuntimeReady", .status = true },
                                                  { .type = "NetworkReady", .status = true } };
    const struct cri_runtime_status status = { .conditions = { conditions, ARRAY_LEN(conditions) } };
    struct rt_network_health network = { .ready = false };
    struct cri_status_response response = {
        .status = &status, .features = &(struct cri_runtime_features){ .supplemental_groups_policy = true }
    };
    AUTO(buf_done) struct buf text = BUF_TEXT;

    int r = cri_adopt_settings(c, &err);
    if (r >= 0)
        r = cri_network_health(c, &network, &err);
    if (r < 0) {
        cri_fail(call, &err);
        return;
    }
    if (!network.ready)
        conditions[1] = (struct cri_runtime_condition){ .type = "NetworkReady",
                                                        .reason = "NetworkPluginNotReady",
                                                        .message = network.message };
    if (q->verbose) {
        cri_write_config(config, &text);
        response.info = cri_info(grpc_call_arena(call), "config", &text);
    }
    grpc_respond(call, &response);
}

static void cri_runtime_config(void *user, struct grpc_call *call, const void *request)
{
    enum { CGROUPFS = 1 }; /* The agent accesses cgroups as files, whichever manager owns the hierarchy. */
    const struct cri_runtime_config_response response = { .linux_ = &(struct cri_linux_runtime_configuration){
                                                              .cgroup_driver = CGROUPFS } };

    (void)user;
    (void)request;
    grpc_respond(call, &response);
}

#define RUNTIME(name, request, response, serve)                                            \
    {                                                                                      \
        "/runtime.v1.RuntimeService/" name, &request##_message, &response##_message, serve \
    }
#define IMAGES(name, request, response, serve)                                           \
    {                                                                                    \
        "/runtime.v1.ImageService/" name, &request##_message, &response##_message, serve \
    }

static const struct grpc_method cri_methods[] = {
    RUNTIME("Version", protobuf_nothing, cri_version_response, cri_version),
    RUNTIME("Status", cri_status_request, cri_status_response, cri_status),
    RUNTIME("RuntimeConfig", protobuf_nothing, cri_runtime_config_response, cri_runtime_config),
    RUNTIME("ListPodSandbox", cri_list_pod_sandbox_request, cri_list_pod_sandbox_response, cri_list_sandboxes),
    RUNTIME("PodSandboxStatus", cri_pod_sandbox_status_request, cri_pod_sandbox_status_response, cri_sandbox_status),
    RUNTIME("StopPodSandbox", cri_stop_pod_sandbox_request, protobuf_nothing, cri_stop_sandbox),
    RUNTIME("RemovePodSandbox", cri_remove_pod_sandbox_request, protobuf_nothing, cri_remove_sandbox),
    RUNTIME("ListContainers", cri_list_containers_request, cri_list_containers_response, cri_list_containers),
    RUNTIME("ContainerStatus", cri_container_status_request, cri_container_status_response, cri_container_status),
    RUNTIME("StopContainer", cri_stop_container_request, protobuf_nothing, cri_stop_container),
    RUNTIME("GetContainerEvents", protobuf_nothing, cri_full_event, cri_container_events),
    RUNTIME("ContainerStats", cri_container_stats_request, cri_container_stats_response, cri_container_stats),
    RUNTIME("ListContainerStats", cri_list_container_stats_request, cri_list_container_stats_response,
            cri_list_container_stats),
    RUNTIME("PodSandboxStats", cri_pod_sandbox_stats_request, cri_pod_sandbox_stats_response, cri_sandbox_stats),
    RUNTIME("ListPodSandboxStats", cri_list_pod_sandbox_stats_request, cri_list_pod_sandbox_stats_response,
            cri_list_sandbox_stats),
    RUNTIME("ExecSync", cri_exec_sync_request, cri_exec_sync_response, cri_exec_sync),
    RUNTIME("Exec", cri_exec_request, cri_exec_response, cri_exec),
    RUNTIME("Attach", cri_attach_request, cri_exec_response, cri_attach),
    RUNTIME("PortForward", cri_port_forward_request, cri_exec_response, cri_port_forward),
    IMAGES("ListImages", cri_list_images_request, cri_list_images_response, cri_list_images),
    IMAGES("ImageStatus", cri_image_status_request, cri_image_status_response, cri_image_status),
    IMAGES("PullImage", cri_pull_image_request, cri_pull_image_response, cri_pull_image),
    IMAGES("RemoveImage", cri_remove_image_request, protobuf_nothing, cri_remove_image),
    IMAGES("ImageFsInfo", protobuf_nothing, cri_image_fs_info_response, cri_image_fs_info),
};

/* ---- startup and shutdown ---- */

static void cri_on_idle(void *user)
{
    struct cri *c = user;

    loop_timer_start(&c->idle_timer, IDLE_MS);
}

/* Streaming clients have no connection to the gRPC socket, so the streaming server also counts as activity. */
static void cri_on_idle_timeout(struct loop_timer *t)
{
    struct cri *c = container_of(t, struct cri, idle_timer);

    if (!list_empty(&c->teardowns)) /* Teardowns continue even if no client waits for them. */
        loop_timer_start(&c->idle_timer, IDLE_MS);
    else if (grpc_server_is_idle(c->grpc) && !c->streams && c->opts.on_idle)
        c->opts.on_idle(c->opts.user);
}

int cri_new(struct loop *loop, const struct cri_opts *opts, struct cri **ret, struct err *err)
{
    AUTO(cri_free) struct cri *c = NEW(struct cri);
    const struct grpc_server_opts grpc = {
        .methods = cri_methods,
        .methods_len = ARRAY_LEN(cri_methods),
        .others = "oarsman's CRI socket does not implement this method",
        .user = c,
        .on_idle = cri_on_idle,
    };

    *c = (struct cri){ .loop = loop, .opts = *opts };
    list_init(&c->tickets);
    list_init(&c->teardowns);
    loop_timer_init(&c->idle_timer, loop, "cri idle", cri_on_idle_timeout);
    if (cri_refresh(c, err) < 0) /* This may change the configuration. */
        return err->code;
    const struct credentials_opts credentials = { .loop = loop,
                                                  .root_dir = opts->config->root_dir,
                                                  .providers = opts->config->image_credential_providers,
                                                  .providers_dir = opts->config->image_credential_providers_dir };
    if (runtime_open_images(loop, opts->config, false, &c->images, err) < 0)
        return err->code;
    if (credentials_new(&credentials, &c->credentials, err) < 0)
        return err->code;
    if (grpc_server_new(loop, &grpc, opts->fd, opts->socket, &c->grpc, err) < 0)
        return err->code;
    *ret = TAKE_PTR(c);
    return 0;
}

struct cri *cri_free(struct cri *c)
{
    if (!c)
        return NULL;
    grpc_server_free(c->grpc); /* This cancels the handlers. */
    loop_timer_stop(&c->idle_timer);
    while (!fiber_group_is_empty(&c->handlers))
        (void)loop_once(c->loop, -1);
    cri_exec_sessions_done(c);
    credentials_free(c->credentials);
    rt_images_close(c->images); /* This runs the loop, and a scan for events still needs the views. */
    cri_events_free(c->events);
    map_done(&c->signalled);
    cri_views_free(c->view);
    rt_network_free(c->network);
    free(c);
    return NULL;
}
