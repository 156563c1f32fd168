/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sandboxes.c - the operations on sandboxes. They are serialized per pod, because its sandboxes share a cgroup.
 *
 * A call that changes a sandbox is not cancelled, because the runtime would abort it halfway.
 */
#include <errno.h>
#include <string.h>

#include "backend.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/str.h"
#include "pod_cgroup.h"

struct sandbox_task {
    struct cri_task t;
    const char *pod_uid, *cgroup_file;
    struct cri_cgroup cgroup;
    struct rt_resources resources;
    struct cri_run_pod_sandbox_request request;
};
#define SANDBOX_TASK(task) container_of(task, struct sandbox_task, t)
#define SANDBOX_KIND(...)                                                                                    \
    {                                                                                                        \
        .bytes = sizeof(struct sandbox_task), .bound_ms = CRI_SANDBOX_MS, .is_idempotent = true, __VA_ARGS__ \
    }

static void sandbox_task_set_pod(struct sandbox_task *s, const char *pod_uid)
{
    s->pod_uid = arena_strdup(s->t.arena, pod_uid);
    s->cgroup_file = arena_printf(s->t.arena, "%s/%s", s->t.client->cgroups_dir, pod_uid);
}

/* pod_uid stays NULL if the sandbox is not one of ours. */
static struct sandbox_task *sandbox_task_new(struct rt_sandboxes *sandboxes, const struct cri_task_kind *kind,
                                             const char *id, const struct rt_call *call)
{
    struct cri_client *client = CLIENT_OF(sandboxes, sandboxes);
    struct sandbox_task *s = cri_task_new(client, kind, id, call);
    const struct cri_entry *entry = cri_cache_find(client, CRI_SANDBOX, s->t.id);

    if (entry) {
        sandbox_task_set_pod(s, entry->view.pod_uid);
        s->cgroup.path = arena_strdup(s->t.arena, entry->view.record.cgroup_parent);
        s->cgroup.is_slice = entry->view.record.is_slice;
    } else if (!client->monitor.is_current) {
        (void)err_set(&s->t.rejection, -ENOTCONN, "%s", str_or(client->monitor.failure, ""));
    }
    return s;
}

/* This lists the sandboxes of other clients too. */
static int list_sandboxes_of_pod(struct cri_task *t, const struct cri_list_pod_sandbox_response **ret, struct err *err)
{
    const struct json_pair uid = { RT_LABEL_POD_UID, SANDBOX_TASK(t)->pod_uid };
    const struct cri_pod_sandbox_filter filter = { .label_selector = { &uid, 1 } };

    return cri_call(
        t, RUNTIME_RPC("ListPodSandbox", cri_list_pod_sandbox_request, cri_list_pod_sandbox_response, CRI_QUERY_MS),
        &(struct cri_list_pod_sandbox_request){ &filter }, ret, err);
}

/* ---- Releasing the pod's cgroup ---- */

static int remove_pod_cgroup(void *user, struct err *err)
{
    const struct sandbox_task *s = user;

    return cri_cgroup_remove(s->t.client->config.cgroups, &s->cgroup, s->cgroup_file, err);
}

/* Removing a cgroup kills its processes, so it stays for any sandbox of ours, and a ready one of another client. */
static int release_pod_cgroup(struct cri_task *t, struct err *err)
{
    const struct cri_list_pod_sandbox_response *list = NULL;
    const int r = list_sandboxes_of_pod(t, &list, err);

    if (r < 0)
        return r;
    for (size_t i = 0; i < list->items.len; i++) {
        const struct cri_pod_sandbox *other = &list->items.items[i];

        if (other->state == CRI_SANDBOX_READY || cri_is_owned(&other->labels, t->client->config.owner))
            return 0;
    }

    return fiber_run_on_worker(WORKER_RUNTIME, remove_pod_cgroup, SANDBOX_TASK(t), err);
}

static int collect_pod_cgroup(int dirfd, const char *pod_uid, void *user)
{
    static const struct cri_task_kind kind = SANDBOX_KIND(.run = release_pod_cgroup);
    struct cri_client *client = user;

    if (pod_uid[0] == '.') { /* This is a temporary file. If no task runs, its writer was killed. */
        if (!map_len(&client->lanes))
            (void)unlinkat(dirfd, pod_uid, 0);
    } else if (!cri_cache_of_pod(client, CRI_SANDBOX, pod_uid).len && !map_get(&client->lanes, pod_uid)) {
        struct sandbox_task *s = cri_task_new(client, &kind, NULL, NULL);

        sandbox_task_set_pod(s, pod_uid);
        (void)cri_task_start(&s->t, pod_uid);
    }
    return 0;
}

/* A failure is retried after the next list. */
void cri_sandboxes_collect_cgroups(struct cri_client *client)
{
    (void)path_each(client->cgroups_dir, collect_pod_cgroup, client, NULL);
}

/* ---- Create ---- */

/* Finds the sandbox that an earlier request has created. If there is none, the ID is NULL. */
static int find_existing_sandbox(struct cri_task *t, const char **ret_id, struct err *err)
{
    const struct cri_pod_sandbox_metadata *wanted = &SANDBOX_TASK(t)->request.config.metadata;
    const struct cri_list_pod_sandbox_response *list = NULL;

    int r = list_sandboxes_of_pod(t, &list, err);
    if (r < 0)
        return r;

    for (size_t i = 0; i < list->items.len; i++) {
        const struct cri_pod_sandbox *other = &list->items.items[i];
        const bool is_ours = cri_is_owned(&other->labels, t->client->config.owner);
        const bool is_same = other->metadata.attempt == wanted->attempt;

        if (!str_eq(other->metadata.uid, wanted->uid))
            continue;
        if (is_ours && is_same) {
            *ret_id = arena_strdup(t->arena, other->id);
            return 0;
        }
        if (!is_ours && (is_same || other->state == CRI_SANDBOX_READY))
            r = err_set(err, -EEXIST,
                        "another client of the runtime, such as a kubelet, has a sandbox for this pod; "
                        "remove it with: crictl --runtime-endpoint unix://%s rmp --force %.64s",
                        t->client->socket, other->id);
    }
    *ret_id = NULL;
    return r;
}

static int create_pod_cgroup_and_log_directory(void *user, struct err *err)
{
    const struct sandbox_task *s = user;
    const char *logs = s->request.config.log_directory;

    int r = cri_cgroup_record(&s->cgroup, s->cgroup_file, err);
    if (r < 0)
        return r;

    r = cri_cgroup_apply(s->t.client->config.cgroups, &s->cgroup, &s->resources, err);
    if (r < 0 || str_empty(logs))
        return r;
    return path_mkdirs(logs, 0755, err);
}

static int run_new_sandbox(struct cri_task *t, const char **ret_id, struct err *err)
{
    const struct cri_id *created = NULL;

    int r = fiber_run_on_worker(WORKER_RUNTIME, create_pod_cgroup_and_log_directory, SANDBOX_TASK(t), err);
    if (r == 0)
        r = fiber_check_cancelled(err);
    if (r < 0)
        return r;

    FIBER_UNCANCELLABLE;
    effect("RunPodSandbox");
    r = cri_call(t, RUNTIME_RPC("RunPodSandbox", cri_run_pod_sandbox_request, cri_id, CRI_SANDBOX_MS),
                 &SANDBOX_TASK(t)->request, &created, err);
    if (r < 0) {
        t->client->monitor.is_due = true; /* The next list finds a sandbox that has remained, or releases the cgroup. */
        return cri_task_retry_if_busy(t, r);
    }
    *ret_id = arena_strdup(t->arena, created->id);
    return 0;
}

static int remote_create_sandbox(struct cri_task *t, struct err *err)
{
    const char *id = NULL;

    int r = find_existing_sandbox(t, &id, err);
    if (r == 0 && !id)
        r = run_new_sandbox(t, &id, err);
    if (r < 0)
        return r;

    FIBER_UNCANCELLABLE; /* The pod's next operation must find the sandbox in the cache. */
    t->id = id;
    r = cri_task_refresh(t, CRI_SANDBOX, err);
    if (r < 0)
        return r;

    const struct cri_entry *entry = cri_cache_find(t->client, CRI_SANDBOX, t->id);
    if (!entry || entry->view.sandbox.state != RT_SANDBOX_READY)
        return err_set(err, -EIO, "sandbox %s is not ready after its creation", t->id);
    return rt_task_succeed(&t->task, &entry->view.sandbox);
}

static struct rt_op *cri_op_create_sandbox(struct rt_sandboxes *sandboxes, const struct rt_sandbox_config *config,
                                           const struct rt_call *call)
{
    static const struct cri_task_kind kind =
        SANDBOX_KIND(.reason = "FailedCreatePodSandBox", .run = remote_create_sandbox);
    struct sandbox_task *s = sandbox_task_new(sandboxes, &kind, NULL, call);
    struct cri_task *t = &s->t;
    struct cri_target target = cri_client_target(t->client, config->runtime_handler);
    struct cri_run_pod_sandbox_request request;

    sandbox_task_set_pod(s, config->uid);
    s->cgroup = (struct cri_cgroup){ arena_strdup(t->arena, config->cgroup_parent), target.uses_slices };
    s->resources = rt_resources_copy(t->arena, &config->resources);
    AUTO(free) char *full_path = cri_cgroup_full_path(t->client->config.cgroups, &s->cgroup);
    target.pod_cgroup = full_path;
    if (!path_is_name(config->uid) || config->uid[0] == '.')
        (void)err_set(&t->rejection, -EINVAL, "invalid pod UID \"%s\"", config->uid);
    if (!t->rejection.code) {
        if (cri_translate_sandbox(config, &target, t->arena, &request, &t->rejection) == 0)
            (void)cri_task_copy(t, &cri_run_pod_sandbox_request_message, &request, &s->request, &t->rejection);
    }
    return cri_task_start(t, s->pod_uid);
}

/* ---- Stop and remove ---- */

static int stop_sandbox_in_runtime(struct cri_task *t, struct err *err)
{
    effect("StopPodSandbox");
    const int r = cri_call(t, RUNTIME_RPC("StopPodSandbox", cri_id, protobuf_nothing, CRI_OPERATION_MS),
                           &(struct cri_id){ t->id }, NULL, err);

    return r == -ENOENT ? 0 : r;
}

static int remote_stop_sandbox(struct cri_task *t, struct err *err)
{
    FIBER_UNCANCELLABLE;

    if (!SANDBOX_TASK(t)->pod_uid)
        return 0;

    const int r = stop_sandbox_in_runtime(t, err);
    return cri_task_refresh_after(t, CRI_SANDBOX, r, err);
}

static struct rt_op *cri_op_stop_sandbox(struct rt_sandboxes *sandboxes, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind = SANDBOX_KIND(.run = remote_stop_sandbox);
    struct sandbox_task *s = sandbox_task_new(sandboxes, &kind, id, call);

    return cri_task_start(&s->t, s->pod_uid);
}

static int remote_remove_sandbox(struct cri_task *t, struct err *err)
{
    FIBER_UNCANCELLABLE;
    struct cri_entry *entry;

    if (!SANDBOX_TASK(t)->pod_uid)
        return 0;

    /* A sandbox that is not ready can still hold its addresses, which only StopPodSandbox has to release. */
    int r = stop_sandbox_in_runtime(t, err);
    if (r < 0)
        return r;

    effect("RemovePodSandbox");
    r = cri_call(t, RUNTIME_RPC("RemovePodSandbox", cri_id, protobuf_nothing, CRI_OPERATION_MS),
                 &(struct cri_id){ t->id }, NULL, err);
    if (r < 0 && r != -ENOENT)
        return cri_task_retry_if_busy(t, r);

    map_each(entry, &t->client->cache.entries[CRI_CONTAINER])
        if (str_eq(entry->view.container.sandbox_id, t->id))
            cri_cache_forget(t->client, CRI_CONTAINER, entry->id);
    cri_cache_forget(t->client, CRI_SANDBOX, t->id);

    return release_pod_cgroup(t, err);
}

static struct rt_op *cri_op_remove_sandbox(struct rt_sandboxes *sandboxes, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind = SANDBOX_KIND(.run = remote_remove_sandbox);
    struct sandbox_task *s = sandbox_task_new(sandboxes, &kind, id, call);

    return cri_task_start(&s->t, s->pod_uid);
}

/* ---- Resources ---- */

/* Sends the pod's resources, with change applied to them unless it is NULL. */
static int send_sandbox_resources(struct cri_task *t, const struct cri_entry *entry, const struct rt_resources *change,
                                  struct err *err)
{
    struct rt_resources resources = *cri_entry_resources(entry);

    if (change)
        rt_resources_change(&resources, change);
    const struct cri_update_pod_sandbox_resources_request request =
        cri_translate_sandbox_resize(t->id, &resources, &entry->view.sandbox_config.linux_.overhead);
    return cri_call(t,
                    RUNTIME_RPC("UpdatePodSandboxResources", cri_update_pod_sandbox_resources_request, protobuf_nothing,
                                CRI_QUERY_MS),
                    &request, NULL, err);
}

static int apply_pod_cgroup(void *user, struct err *err)
{
    const struct sandbox_task *s = user;

    return cri_cgroup_apply(s->t.client->config.cgroups, &s->cgroup, &s->resources, err);
}

/* containerd 2.2 has the method, but responds with the code Unknown and this text. */
static bool is_unimplemented(const struct err *err)
{
    return err->code == -ENOTSUP || (err->code == -EIO && strstr(err->msg, "not implemented"));
}

/* The runtime is called before the cgroup changes, because its NRI plugins may refuse the resize. */
static int remote_resize_sandbox(struct cri_task *t, struct err *err)
{
    FIBER_UNCANCELLABLE;
    struct sandbox_task *s = SANDBOX_TASK(t);
    struct cri_entry *entry = cri_cache_find(t->client, CRI_SANDBOX, t->id);

    if (!entry)
        return err_set(err, -ENOENT, "sandbox %s does not exist", t->id);

    int r = send_sandbox_resources(t, entry, &s->resources, err);
    if (r == -ERESTART)
        return r;
    if (r < 0 && !is_unimplemented(err))
        return err_wrap(err, "the runtime has not accepted the pod's new resources");

    r = fiber_run_on_worker(WORKER_RUNTIME, apply_pod_cgroup, s, err);
    entry = cri_cache_find(t->client, CRI_SANDBOX, t->id);
    if (!entry)
        return r;
    if (r == 0)
        return cri_cache_resize(entry, &s->resources, err);

    /* The runtime and its plugins must not count on the new resources. */
    if (send_sandbox_resources(t, entry, NULL, NULL) == -ERESTART)
        return -ERESTART;
    return r;
}

static struct rt_op *cri_op_resize_sandbox(struct rt_sandboxes *sandboxes, const char *id, const struct rt_resources *r,
                                           const struct rt_call *call)
{
    static const struct cri_task_kind kind = SANDBOX_KIND(.run = remote_resize_sandbox);
    struct sandbox_task *s = sandbox_task_new(sandboxes, &kind, id, call);

    s->resources = rt_resources_copy(s->t.arena, r);
    return cri_task_start(&s->t, s->pod_uid);
}

static int apply_parent_cgroup(void *user, struct err *err)
{
    const struct sandbox_task *s = user;

    return cri_cgroup_apply_parent(s->t.client->config.cgroups, &s->cgroup, &s->resources, err);
}

static int remote_resize_parent(struct cri_task *t, struct err *err)
{
    SANDBOX_TASK(t)->cgroup = (struct cri_cgroup){ t->id, t->client->runtime.uses_slices };
    return fiber_run_on_worker(WORKER_RUNTIME, apply_parent_cgroup, SANDBOX_TASK(t), err);
}

static struct rt_op *cri_op_resize_parent(struct rt_sandboxes *sandboxes, const char *cgroup,
                                          const struct rt_resources *r, const struct rt_call *call)
{
    static const struct cri_task_kind kind = SANDBOX_KIND(.run = remote_resize_parent);
    struct sandbox_task *s = cri_task_new(CLIENT_OF(sandboxes, sandboxes), &kind, cgroup, call);

    s->resources = rt_resources_copy(s->t.arena, r);
    return cri_task_start(&s->t, cgroup);
}

const struct rt_sandboxes_ops cri_sandboxes_ops = {
    .name = "cri",
    .create = cri_op_create_sandbox,
    .stop = cri_op_stop_sandbox,
    .remove = cri_op_remove_sandbox,
    .list = cri_cache_sandboxes,
    .update_resources = cri_op_resize_sandbox,
    .update_parent = cri_op_resize_parent,
};
