/* SPDX-License-Identifier: Apache-2.0 */
/*
 * containers.c - the lifecycle of containers. Each operation reports after the cache has its effect.
 *
 * A call that changes a container is not cancelled, because the runtime would abort it halfway.
 */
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
    struct cri_create_container_request request;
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

int cri_check_running(struct cri_task *t, struct err *err)
{
    if (!cri_op_is_running(&t->client->containers, t->id))
        return err_set(err, -ENOENT, "container %s is not running", t->id);
    return 0;
}

static struct cri_target target_in_sandbox(const struct cri_entry *sandbox)
{
    struct cri_target target = cri_client_target(sandbox->client, sandbox->view.handler);
    AUTO(free) char *file = xasprintf("/sys/fs/cgroup%s/memory.swap.max", str_or(sandbox->view.sandbox.cgroup, ""));

    target.counts_swap = target.cgroup_v2 && path_presence(file, NULL) != PATH_ABSENT;
    return target;
}

/* ---- Remove ---- */

static int remote_remove_container(struct cri_task *t, struct err *err)
{
    FIBER_UNCANCELLABLE;

    if (!entry_of_task(t))
        return 0;

    effect("RemoveContainer");
    const int r = cri_call(t, RUNTIME_RPC("RemoveContainer", cri_id, protobuf_nothing, CRI_OPERATION_MS),
                           &(struct cri_id){ t->id }, NULL, err);
    if (r < 0 && r != -ENOENT)
        return cri_task_retry_if_busy(t, r);

    cri_cache_forget(t->client, CRI_CONTAINER, t->id);
    return 0;
}

static struct rt_op *cri_op_remove_container(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind =
        CONTAINER_KIND(.bound_ms = CRI_OPERATION_MS, .run = remote_remove_container);

    return cri_task_start(cri_task_new(CLIENT_OF(s, containers), &kind, id, call), id);
}

/* ---- Create ---- */

/* Returns the container that has the request's name and attempt, if it is in the same sandbox or has never run. */
static const struct rt_container *find_namesake(struct cri_task *t)
{
    const struct cri_create_container_request *request = &CONTAINER_TASK(t)->request;
    const struct cri_container_config *config = &request->config;
    const struct rt_of_pod existing =
        cri_cache_of_pod(t->client, CRI_CONTAINER, str_or(json_map_get(&config->labels, RT_LABEL_POD_UID), ""));

    for (size_t i = 0; i < existing.len; i++) {
        const struct rt_container *c = ((const struct cri_entry *)existing.items[i])->container;

        if (!str_eq(c->name, config->metadata.name) || c->attempt != config->metadata.attempt)
            continue;
        if (str_eq(c->sandbox_id, request->pod_sandbox_id))
            return c;
        if (c->state == RT_CONTAINER_NONE || c->state == RT_CONTAINER_CREATED)
            return c;
    }
    return NULL;
}

static int resolve_user_from_image(struct cri_task *t, struct err *err)
{
    struct cri_container_config *config = &CONTAINER_TASK(t)->request.config;
    const struct cri_image_status_response *status = NULL;

    int r = cri_call(t, IMAGE_RPC("ImageStatus", cri_image_status_request, cri_image_status_response, CRI_QUERY_MS),
                     &(struct cri_image_status_request){ .image = config->image }, &status, err);
    if (r < 0)
        return r;
    if (!status->image)
        return err_set(err, -ENOENT, "image %s is not present", config->image.image);

    struct cri_image *image = ARENA_NEW(t->arena, struct cri_image); /* The request will point into it. */
    r = cri_task_copy(t, &cri_image_message, status->image, image, err);
    if (r < 0)
        return r;
    return cri_resolve_user(&config->linux_.security_context, image, CONTAINER_TASK(t)->not_root, err);
}

static int create_log_directory(void *user, struct err *err)
{
    const struct cri_create_container_request *request = user;
    AUTO(free) char *path = xasprintf("%s/%s", request->sandbox_config.log_directory, request->config.log_path);

    if (str_empty(request->sandbox_config.log_directory))
        return 0;
    return path_mkdirs_parent(path, 0755, err);
}

static int create_container_in_runtime(struct cri_task *t, struct err *err)
{
    const struct cri_id *created = NULL;
    int r = fiber_check_cancelled(err);
    if (r < 0)
        return r;

    FIBER_UNCANCELLABLE;
    effect("CreateContainer");
    r = cri_call(t, RUNTIME_RPC("CreateContainer", cri_create_container_request, cri_id, CRI_OPERATION_MS),
                 &CONTAINER_TASK(t)->request, &created, err);
    if (r < 0)
        return cri_task_retry_if_busy(t, r);

    t->id = arena_strdup(t->arena, created->id);
    return cri_task_refresh(t, CRI_CONTAINER, err);
}

static int remote_create_container(struct cri_task *t, struct err *err)
{
    struct cri_create_container_request *request = &CONTAINER_TASK(t)->request;
    int r;

    for (const struct rt_container *c = find_namesake(t); c; c = find_namesake(t)) {
        if (c->state != RT_CONTAINER_NONE && str_eq(c->sandbox_id, request->pod_sandbox_id))
            return rt_task_succeed(&t->task, c);

        /* A runtime reserves a name and attempt for the pod, so an unused container in an older sandbox conflicts. */
        t->id = arena_strdup(t->arena, c->id);
        r = remote_remove_container(t, err);
        if (r < 0)
            return r;
    }

    r = resolve_user_from_image(t, err);
    if (r < 0)
        return r;

    r = fiber_run_on_worker(WORKER_RUNTIME, create_log_directory, request, err);
    if (r < 0)
        return r;

    r = create_container_in_runtime(t, err);
    if (r < 0)
        return r;

    const struct cri_entry *entry = entry_of_task(t);
    if (!entry)
        return err_set(err, -EIO, "container %s disappeared after its creation", t->id);
    return rt_task_succeed(&t->task, entry->container);
}

static struct rt_op *cri_op_create_container(struct rt_containers *s, const struct rt_container_config *config,
                                             const struct rt_call *call)
{
    static const struct cri_task_kind kind =
        CONTAINER_KIND(.reason = "CreateContainerError", .bound_ms = CRI_OPERATION_MS, .run = remote_create_container);
    struct container_task *c = cri_task_new(CLIENT_OF(s, containers), &kind, NULL, call);
    struct cri_task *t = &c->t;
    const struct cri_entry *sandbox = cri_cache_find(t->client, CRI_SANDBOX, config->sandbox_id);
    struct cri_create_container_request request;

    if (!sandbox || sandbox->view.sandbox.state != RT_SANDBOX_READY) {
        (void)err_set(&t->rejection, -ESRCH, "sandbox %s is not ready", config->sandbox_id);
        return cri_task_start(t, NULL);
    }
    const struct cri_target target = target_in_sandbox(sandbox);
    if (cri_translate_container(config, &sandbox->view.sandbox_config, &target, t->arena, &request, &t->rejection) == 0)
        (void)cri_task_copy(t, &cri_create_container_request_message, &request, &c->request, &t->rejection);
    c->not_root = config->security.not_root;
    /* containerd relies on the kubelet creating a pod's containers one at a time. Concurrent requests mount a shared
     * image volume twice, which makes it unusable for the rest of the sandbox's lifetime. */
    return cri_task_start(t, config->sandbox_id);
}

/* ---- Start ---- */

/* The status decides, because a response can be lost, and the request of a killed agent can win. */
static int start_container_result(struct cri_task *t, int call_result, struct err *err)
{
    const struct cri_entry *entry = entry_of_task(t);

    if (entry && entry->container->started_wall_ns && !entry->container->unsupervised)
        return 0;
    if (call_result < 0)
        return call_result;
    return err_set(err, -EIO, "%s", str_or(entry ? entry->container->message : NULL, "the start was interrupted"));
}

static int remote_start_container(struct cri_task *t, struct err *err)
{
    FIBER_UNCANCELLABLE;
    const struct cri_entry *entry = entry_of_task(t);

    if (!entry)
        return err_set(err, -ENOENT, "container %s does not exist", t->id);
    if (entry->container->state != RT_CONTAINER_CREATED) {
        if (CONTAINER_TASK(t)->start_was_sent)
            return start_container_result(t, 0, err);
        return err_set(err, -EALREADY, "container %s has already been started", t->id);
    }

    CONTAINER_TASK(t)->start_was_sent = true;
    effect("StartContainer");
    int r = cri_call(t, RUNTIME_RPC("StartContainer", cri_id, protobuf_nothing, CRI_OPERATION_MS),
                     &(struct cri_id){ t->id }, NULL, err);
    r = cri_task_retry_if_busy(t, r);
    r = cri_task_refresh_after(t, CRI_CONTAINER, r, err);
    if (r == -ERESTART)
        return r;
    return start_container_result(t, r, err);
}

static struct rt_op *cri_op_start_container(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind =
        CONTAINER_KIND(.reason = "RunContainerError", .bound_ms = CRI_OPERATION_MS, .run = remote_start_container);

    return cri_task_start(cri_task_new(CLIENT_OF(s, containers), &kind, id, call), id);
}

/* ---- Stop ---- */

static int remote_stop_container(struct cri_task *t, struct err *err)
{
    FIBER_UNCANCELLABLE;
    const int64_t left_ms = CONTAINER_TASK(t)->kill_boot_ms - clock_boot_ms();
    /* The stop signal is sent only with a timeout, so a grace period that an outage has used up becomes one second. */
    const int64_t seconds = left_ms > 0 ? (left_ms + 999) / 1000 : CONTAINER_TASK(t)->kill_boot_ms != 0;

    if (!entry_of_task(t))
        return 0;

    rt_task_give_turn(&t->task); /* A later stop may have a shorter grace period. */
    effect("StopContainer");
    int r = cri_call(
        t,
        RUNTIME_RPC("StopContainer", cri_stop_container_request, protobuf_nothing, seconds * 1000 + CRI_OPERATION_MS),
        &(struct cri_stop_container_request){ t->id, seconds }, NULL, err);
    if (r == -ENOENT)
        r = 0;
    return cri_task_refresh_after(t, CRI_CONTAINER, r, err);
}

static struct rt_op *cri_op_stop_container(struct rt_containers *s, const char *id, int64_t grace_ms,
                                           const struct rt_call *call)
{
    static const struct cri_task_kind kind = CONTAINER_KIND(.run = remote_stop_container);
    const int64_t limited_ms = grace_ms > GRACE_MAX_MS ? GRACE_MAX_MS : grace_ms;
    struct rt_call bounded = *call;

    if (!bounded.deadline_ms)
        bounded.deadline_ms = limited_ms + CRI_OPERATION_MS;
    struct container_task *c = cri_task_new(CLIENT_OF(s, containers), &kind, id, &bounded);
    c->kill_boot_ms = limited_ms > 0 ? clock_boot_ms() + limited_ms : 0;
    return cri_task_start(&c->t, id);
}

/* ---- Resize ---- */

/* The request has all resources, because runtimes differ in how they treat those that are absent. */
static int remote_resize_container(struct cri_task *t, struct err *err)
{
    FIBER_UNCANCELLABLE;
    struct cri_entry *entry = entry_of_task(t);
    const struct cri_entry *sandbox = entry ? cri_cache_find(t->client, CRI_SANDBOX, entry->container->sandbox_id)
                                            : NULL;
    struct cri_update_container_resources_request request = { .container_id = t->id };

    if (!sandbox)
        return err_set(err, -ENOENT, "container %s does not exist", t->id);

    const struct cri_target target = target_in_sandbox(sandbox);
    struct rt_resources resources = *cri_entry_resources(entry);
    rt_resources_change(&resources, &CONTAINER_TASK(t)->change);
    int r = cri_translate_resources(&resources, &target, t->arena, &request.linux_, err);
    if (r < 0)
        return r;

    effect("UpdateContainerResources");
    r = cri_call(t,
                 RUNTIME_RPC("UpdateContainerResources", cri_update_container_resources_request, protobuf_nothing,
                             CRI_OPERATION_MS),
                 &request, NULL, err);
    if (r < 0)
        return r;

    entry = entry_of_task(t);
    if (!entry)
        return 0;
    return cri_cache_resize(entry, &CONTAINER_TASK(t)->change, err);
}

static struct rt_op *cri_op_resize_container(struct rt_containers *s, const char *id, const struct rt_resources *r,
                                             const struct rt_call *call)
{
    static const struct cri_task_kind kind =
        CONTAINER_KIND(.bound_ms = CRI_OPERATION_MS, .run = remote_resize_container);
    struct container_task *c = cri_task_new(CLIENT_OF(s, containers), &kind, id, call);

    c->change = rt_resources_copy(c->t.arena, r);
    return cri_task_start(&c->t, id);
}

/* ---- Logs ---- */

static int remote_reopen_log(struct cri_task *t, struct err *err)
{
    FIBER_UNCANCELLABLE;
    const int r = cri_check_running(t, err);

    if (r < 0)
        return r;
    return cri_call(t, RUNTIME_RPC("ReopenContainerLog", cri_id, protobuf_nothing, CRI_OPERATION_MS),
                    &(struct cri_id){ t->id }, NULL, err);
}

static struct rt_op *cri_op_reopen_log(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind = CONTAINER_KIND(.bound_ms = CRI_OPERATION_MS, .run = remote_reopen_log);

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
