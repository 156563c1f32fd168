/* SPDX-License-Identifier: Apache-2.0 */
/* containers.c - the lifecycle of containers. Each operation reports after the cache has its effect. */
#include <errno.h>

#include "backend.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/presence.h"
#include "base/str.h"

/* A grpc-timeout has at most eight digits. */
#define GRACE_MAX_MS (INT64_C(90000000) * 1000)

struct container_task {
    struct cri_task t;
    struct cri_create_container_request *request;
    bool not_root;
    bool start_was_sent;
    int64_t kill_boot_ms;
    struct rt_resources change;
};
#define CONTAINER_TASK(task) container_of(task, struct container_task, t)
#define CONTAINER_KIND(...)                                                        \
    {                                                                              \
        .bytes = sizeof(struct container_task), .is_idempotent = true, __VA_ARGS__ \
    }

static struct cri_entry *entry_of_task(struct cri_task *t)
{
    return cri_cache_find(t->client, CRI_CONTAINER, t->id);
}

static const struct rt_container *cri_op_find(struct rt_containers *s, const char *id)
{
    const struct cri_entry *entry = cri_cache_find(CLIENT_OF(s, containers), CRI_CONTAINER, id);

    return entry ? entry->container : NULL;
}

static bool cri_op_is_running(struct rt_containers *s, const char *id)
{
    const struct cri_entry *entry = cri_cache_find(CLIENT_OF(s, containers), CRI_CONTAINER, id);

    return entry && entry->container->state == RT_CONTAINER_RUNNING;
}

struct cri_entry *cri_require_running(struct cri_task *t)
{
    if (cri_op_is_running(&t->client->containers, t->id))
        return entry_of_task(t);
    cri_task_fail(t, -ENOENT, "container", "is not running");
    return NULL;
}

static struct cri_target target_in_sandbox(const struct cri_entry *sandbox)
{
    struct cri_target target = cri_client_target(sandbox->client, sandbox->view.handler);
    AUTO(free) char *file = xasprintf("/sys/fs/cgroup%s/memory.swap.max", str_or(sandbox->view.sandbox.cgroup, ""));

    target.counts_swap = target.cgroup_v2 && path_presence(file, NULL) != PATH_ABSENT;
    return target;
}

/* ---- Remove ---- */

/* Returns false if the task has ended or will start again. */
static bool removal_succeeded(struct cri_task *t)
{
    cri_task_ignore_absence(t);
    if (!t->err.code) {
        cri_cache_forget(t->client, CRI_CONTAINER, t->id);
        return true;
    }
    if (!cri_task_retry_if_busy(t))
        cri_task_finish(t);
    return false;
}

static void remove_container_send(struct cri_task *t, cri_response_fn on_response)
{
    effect("RemoveContainer");
    cri_task_call(t, RUNTIME_RPC("RemoveContainer", cri_id, protobuf_nothing, CRI_OPERATION_MS),
                  &(struct cri_id){ t->id }, on_response);
}

static void remove_container_on_response(struct cri_task *t, const void *response)
{
    (void)response;
    if (removal_succeeded(t))
        cri_task_finish(t);
}

static void remove_container_begin(struct cri_task *t)
{
    if (entry_of_task(t))
        remove_container_send(t, remove_container_on_response);
    else
        cri_task_finish(t);
}

static struct rt_op *cri_op_remove_container(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind =
        CONTAINER_KIND(.bound_ms = CRI_OPERATION_MS, .run = remove_container_begin);

    return cri_task_start(cri_task_new(CLIENT_OF(s, containers), &kind, id, call), id);
}

/* ---- Create ---- */

static void create_container_report(struct cri_task *t)
{
    const struct cri_entry *entry = entry_of_task(t);

    if (entry || t->err.code)
        cri_task_end(t, entry ? entry->container : NULL);
    else
        cri_task_fail(t, -EIO, "container", "disappeared after its creation");
}

static void create_container_on_response(struct cri_task *t, const void *response)
{
    if (response) {
        t->id = arena_strdup(t->arena, ((const struct cri_id *)response)->id);
        cri_task_refresh(t, CRI_CONTAINER, create_container_report);
    } else if (!cri_task_retry_if_busy(t)) {
        cri_task_finish(t);
    }
}

static void create_container_send(struct cri_task *t)
{
    if (t->err.code || t->task.reported) {
        cri_task_finish(t);
        return;
    }
    effect("CreateContainer");
    cri_task_call(t, RUNTIME_RPC("CreateContainer", cri_create_container_request, cri_id, CRI_OPERATION_MS),
                  CONTAINER_TASK(t)->request, create_container_on_response);
}

static void create_container_log_directory(struct cri_task *t)
{
    const struct cri_create_container_request *request = CONTAINER_TASK(t)->request;
    AUTO(free) char *path = xasprintf("%s/%s", request->sandbox_config.log_directory, request->config.log_path);

    if (!str_empty(request->sandbox_config.log_directory))
        (void)path_mkdirs_parent(path, 0755, &t->err);
}

static void create_container_on_image(struct cri_task *t, const void *response)
{
    const struct cri_image_status_response *status = response;
    struct cri_container_config *config = &CONTAINER_TASK(t)->request->config;

    if (status && !status->image)
        (void)err_set(&t->err, -ENOENT, "image %s is not present", config->image.image);
    else if (status)
        (void)cri_resolve_user(&config->linux_.security_context, cri_task_copy(t, &cri_image_message, status->image),
                               CONTAINER_TASK(t)->not_root, &t->err);
    if (t->err.code)
        cri_task_finish(t);
    else
        cri_task_work(t, WORKER_RUNTIME, create_container_log_directory, create_container_send);
}

static void create_container_on_cleared(struct cri_task *t, const void *response)
{
    (void)response;
    if (removal_succeeded(t))
        t->kind->run(t);
}

/* A runtime reserves a name and attempt for the pod, so an unused container in an older sandbox would conflict. */
static void create_container_begin(struct cri_task *t)
{
    const struct cri_create_container_request *request = CONTAINER_TASK(t)->request;
    const struct cri_container_config *config = &request->config;
    const struct rt_of_pod existing =
        cri_cache_of_pod(t->client, CRI_CONTAINER, str_or(json_map_get(&config->labels, RT_LABEL_POD_UID), ""));

    for (size_t i = 0; i < existing.len; i++) {
        const struct rt_container *c = ((const struct cri_entry *)existing.items[i])->container;

        if (!str_eq(c->name, config->metadata.name) || c->attempt != config->metadata.attempt)
            continue;
        if (c->state != RT_CONTAINER_NONE && str_eq(c->sandbox_id, request->pod_sandbox_id)) {
            cri_task_end(t, c);
            return;
        }
        if (c->state == RT_CONTAINER_NONE || c->state == RT_CONTAINER_CREATED) {
            t->id = arena_strdup(t->arena, c->id);
            remove_container_send(t, create_container_on_cleared);
            return;
        }
    }
    cri_task_call(t, IMAGE_RPC("ImageStatus", cri_image_status_request, cri_image_status_response, CRI_QUERY_MS),
                  &(struct cri_image_status_request){ .image = config->image }, create_container_on_image);
}

static struct rt_op *cri_op_create_container(struct rt_containers *s, const struct rt_container_config *config,
                                             const struct rt_call *call)
{
    static const struct cri_task_kind kind =
        CONTAINER_KIND(.reason = "CreateContainerError", .bound_ms = CRI_OPERATION_MS, .run = create_container_begin);
    struct container_task *c = cri_task_new(CLIENT_OF(s, containers), &kind, NULL, call);
    struct cri_task *t = &c->t;
    const struct cri_entry *sandbox = cri_cache_find(t->client, CRI_SANDBOX, config->sandbox_id);
    struct cri_create_container_request request;

    if (!sandbox || sandbox->view.sandbox.state != RT_SANDBOX_READY) {
        (void)err_set(&t->err, -ESRCH, "sandbox %s is not ready", config->sandbox_id);
        return cri_task_start(t, NULL);
    }
    const struct cri_target target = target_in_sandbox(sandbox);
    if (cri_translate_container(config, &sandbox->view.sandbox_config, &target, t->arena, &request, &t->err) == 0)
        c->request = cri_task_copy(t, &cri_create_container_request_message, &request);
    c->not_root = config->security.not_root;
    /* containerd relies on the kubelet creating a pod's containers one at a time. Concurrent requests mount a shared
     * image volume twice, which makes it unusable for the rest of the sandbox's lifetime. */
    return cri_task_start(t, config->sandbox_id);
}

/* ---- Start ---- */

/* The status decides, because a response can be lost, and the request of a killed agent can win. */
static void start_container_report(struct cri_task *t)
{
    const struct cri_entry *entry = entry_of_task(t);

    if (entry && entry->container->started_wall_ns && !entry->container->unsupervised)
        err_clear(&t->err);
    else if (!t->err.code)
        (void)err_set(&t->err, -EIO, "%s",
                      str_or(entry ? entry->container->message : NULL, "the start was interrupted"));
    cri_task_finish(t);
}

static void start_container_on_response(struct cri_task *t, const void *response)
{
    (void)response;
    if (!cri_task_retry_if_busy(t))
        cri_task_refresh(t, CRI_CONTAINER, start_container_report);
}

static void start_container_begin(struct cri_task *t)
{
    const struct cri_entry *entry = entry_of_task(t);

    if (!entry) {
        cri_task_fail(t, -ENOENT, "container", "does not exist");
    } else if (entry->container->state == RT_CONTAINER_CREATED) {
        CONTAINER_TASK(t)->start_was_sent = true;
        effect("StartContainer");
        cri_task_call(t, RUNTIME_RPC("StartContainer", cri_id, protobuf_nothing, CRI_OPERATION_MS),
                      &(struct cri_id){ t->id }, start_container_on_response);
    } else if (CONTAINER_TASK(t)->start_was_sent) {
        start_container_report(t);
    } else {
        cri_task_fail(t, -EALREADY, "container", "has already been started");
    }
}

static struct rt_op *cri_op_start_container(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind =
        CONTAINER_KIND(.reason = "RunContainerError", .bound_ms = CRI_OPERATION_MS, .run = start_container_begin);

    return cri_task_start(cri_task_new(CLIENT_OF(s, containers), &kind, id, call), id);
}

/* ---- Stop ---- */

static void stop_container_on_response(struct cri_task *t, const void *response)
{
    (void)response;
    cri_task_ignore_absence(t);
    cri_task_refresh(t, CRI_CONTAINER, cri_task_finish);
}

static void stop_container_begin(struct cri_task *t)
{
    const int64_t left_ms = CONTAINER_TASK(t)->kill_boot_ms - clock_boot_ms();
    /* The stop signal is sent only with a timeout, so a grace period that an outage has used up becomes one second. */
    const int64_t seconds = left_ms > 0 ? (left_ms + 999) / 1000 : CONTAINER_TASK(t)->kill_boot_ms != 0;

    if (!entry_of_task(t)) {
        cri_task_finish(t);
        return;
    }
    rt_task_give_turn(&t->task); /* A later stop may have a shorter grace period. */
    effect("StopContainer");
    cri_task_call(
        t,
        RUNTIME_RPC("StopContainer", cri_stop_container_request, protobuf_nothing, seconds * 1000 + CRI_OPERATION_MS),
        &(struct cri_stop_container_request){ t->id, seconds }, stop_container_on_response);
}

static struct rt_op *cri_op_stop_container(struct rt_containers *s, const char *id, int64_t grace_ms,
                                           const struct rt_call *call)
{
    static const struct cri_task_kind kind = CONTAINER_KIND(.run = stop_container_begin);
    const int64_t limited_ms = grace_ms > GRACE_MAX_MS ? GRACE_MAX_MS : grace_ms;
    struct rt_call bounded = *call;

    if (!bounded.deadline_ms)
        bounded.deadline_ms = limited_ms + CRI_OPERATION_MS;
    struct container_task *c = cri_task_new(CLIENT_OF(s, containers), &kind, id, &bounded);
    c->kill_boot_ms = limited_ms > 0 ? clock_boot_ms() + limited_ms : 0;
    return cri_task_start(&c->t, id);
}

/* ---- Resize ---- */

static void resize_container_on_response(struct cri_task *t, const void *response)
{
    struct cri_entry *entry = entry_of_task(t);

    if (response && entry)
        (void)cri_cache_resize(entry, &CONTAINER_TASK(t)->change, &t->err);
    cri_task_finish(t);
}

/* The request has all resources, because runtimes differ in how they treat those that are absent. */
static void resize_container_begin(struct cri_task *t)
{
    const struct cri_entry *entry = entry_of_task(t);
    const struct cri_entry *sandbox = entry ? cri_cache_find(t->client, CRI_SANDBOX, entry->container->sandbox_id)
                                            : NULL;
    struct cri_update_container_resources_request request = { .container_id = t->id };

    if (!sandbox) {
        cri_task_fail(t, -ENOENT, "container", "does not exist");
        return;
    }
    const struct cri_target target = target_in_sandbox(sandbox);
    struct rt_resources resources = *cri_entry_resources(entry);
    rt_resources_change(&resources, &CONTAINER_TASK(t)->change);
    if (cri_translate_resources(&resources, &target, t->arena, &request.linux_, &t->err) < 0) {
        cri_task_finish(t);
        return;
    }
    effect("UpdateContainerResources");
    cri_task_call(t,
                  RUNTIME_RPC("UpdateContainerResources", cri_update_container_resources_request, protobuf_nothing,
                              CRI_OPERATION_MS),
                  &request, resize_container_on_response);
}

static struct rt_op *cri_op_resize_container(struct rt_containers *s, const char *id, const struct rt_resources *r,
                                             const struct rt_call *call)
{
    static const struct cri_task_kind kind =
        CONTAINER_KIND(.bound_ms = CRI_OPERATION_MS, .run = resize_container_begin);
    struct container_task *c = cri_task_new(CLIENT_OF(s, containers), &kind, id, call);

    c->change = rt_resources_copy(c->t.arena, r);
    return cri_task_start(&c->t, id);
}

/* ---- Logs ---- */

static void reopen_log_on_response(struct cri_task *t, const void *response)
{
    (void)response;
    cri_task_finish(t);
}

static void reopen_log_begin(struct cri_task *t)
{
    if (cri_require_running(t))
        cri_task_call(t, RUNTIME_RPC("ReopenContainerLog", cri_id, protobuf_nothing, CRI_OPERATION_MS),
                      &(struct cri_id){ t->id }, reopen_log_on_response);
}

static struct rt_op *cri_op_reopen_log(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind = CONTAINER_KIND(.bound_ms = CRI_OPERATION_MS, .run = reopen_log_begin);

    return cri_task_start(cri_task_new(CLIENT_OF(s, containers), &kind, id, call), NULL);
}

const struct rt_containers_ops cri_containers_ops = {
    .create = cri_op_create_container,
    .start = cri_op_start_container,
    .stop = cri_op_stop_container,
    .remove = cri_op_remove_container,
    .list = cri_cache_containers,
    .find = cri_op_find,
    .next_pod = cri_cache_next_pod,
    .update_resources = cri_op_resize_container,
    .reopen_log = cri_op_reopen_log,
    .stats = cri_op_stats,
    .exec_sync = cri_op_exec_sync,
    .exec = cri_op_exec,
    .attach = cri_op_attach,
    .is_running = cri_op_is_running,
    .port_forward = cri_op_port_forward,
    .usage = cri_op_usage,
};
