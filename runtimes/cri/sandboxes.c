/* SPDX-License-Identifier: Apache-2.0 */
/* sandboxes.c - the operations on sandboxes. They are serialized per pod, because its sandboxes share a cgroup. */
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
    struct err cgroup_err; /* of a resize that is being reverted */
    const struct cri_run_pod_sandbox_request *request;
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
        (void)err_set(&s->t.err, -ENOTCONN, "%s", client->monitor.failure);
    }
    return s;
}

/* This lists the sandboxes of other clients too. */
static void list_sandboxes_of_pod(struct cri_task *t, cri_response_fn on_response)
{
    const struct json_pair uid = { RT_LABEL_POD_UID, SANDBOX_TASK(t)->pod_uid };
    const struct cri_pod_sandbox_filter filter = { .label_selector = { &uid, 1 } };

    cri_task_call(
        t, RUNTIME_RPC("ListPodSandbox", cri_list_pod_sandbox_request, cri_list_pod_sandbox_response, CRI_QUERY_MS),
        &(struct cri_list_pod_sandbox_request){ &filter }, on_response);
}

/* ---- Releasing the pod's cgroup ---- */

static void release_cgroup_work(struct cri_task *t)
{
    const struct sandbox_task *s = SANDBOX_TASK(t);

    (void)cri_cgroup_remove(t->client->config.cgroups, &s->cgroup, s->cgroup_file, &t->err);
}

/* Removing a cgroup kills its processes, so it stays for any sandbox of ours, and a ready one of another client. */
static void release_cgroup_on_list(struct cri_task *t, const void *response)
{
    const struct cri_list_pod_sandbox_response *list = response;
    bool in_use = !list;

    if (list) {
        for (size_t i = 0; i < list->items.len; i++)
            in_use |= list->items.items[i].state == CRI_SANDBOX_READY ||
                      cri_is_owned(&list->items.items[i].labels, t->client->config.owner);
    }
    if (in_use)
        cri_task_finish(t);
    else
        cri_task_work(t, WORKER_RUNTIME, release_cgroup_work, cri_task_finish);
}

static void release_pod_cgroup(struct cri_task *t)
{
    list_sandboxes_of_pod(t, release_cgroup_on_list);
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

static void run_sandbox_report(struct cri_task *t)
{
    const struct cri_entry *entry = cri_cache_find(t->client, CRI_SANDBOX, t->id);

    if (t->err.code)
        cri_task_finish(t);
    else if (!entry || entry->view.sandbox.state != RT_SANDBOX_READY)
        cri_task_fail(t, -EIO, "sandbox", "is not ready after its creation");
    else
        cri_task_end(t, &entry->view.sandbox);
}

static void run_sandbox_adopt(struct cri_task *t, const char *id)
{
    t->id = arena_strdup(t->arena, id);
    cri_task_refresh(t, CRI_SANDBOX, run_sandbox_report);
}

static void run_sandbox_on_response(struct cri_task *t, const void *response)
{
    if (response) {
        run_sandbox_adopt(t, ((const struct cri_id *)response)->id);
    } else if (!cri_task_retry_if_busy(t)) {
        t->client->monitor.is_due = true; /* The next list finds a sandbox that has remained, or releases the cgroup. */
        cri_task_finish(t);
    }
}

static void run_sandbox_send(struct cri_task *t)
{
    if (t->err.code || t->task.reported) {
        cri_task_finish(t);
        return;
    }
    effect("RunPodSandbox");
    cri_task_call(t, RUNTIME_RPC("RunPodSandbox", cri_run_pod_sandbox_request, cri_id, CRI_SANDBOX_MS),
                  SANDBOX_TASK(t)->request, run_sandbox_on_response);
}

static void run_sandbox_prepare(struct cri_task *t)
{
    const struct sandbox_task *s = SANDBOX_TASK(t);
    const char *logs = s->request->config.log_directory;

    if (cri_cgroup_record(&s->cgroup, s->cgroup_file, &t->err) == 0) {
        if (cri_cgroup_apply(t->client->config.cgroups, &s->cgroup, &s->resources, &t->err) == 0 && !str_empty(logs))
            (void)path_mkdirs(logs, 0755, &t->err);
    }
}

static void run_sandbox_on_list(struct cri_task *t, const void *response)
{
    const struct cri_list_pod_sandbox_response *list = response;
    const struct cri_pod_sandbox_metadata *wanted = &SANDBOX_TASK(t)->request->config.metadata;

    if (list) {
        for (size_t i = 0; i < list->items.len; i++) {
            const struct cri_pod_sandbox *other = &list->items.items[i];
            const bool is_ours = cri_is_owned(&other->labels, t->client->config.owner);
            const bool is_same = other->metadata.attempt == wanted->attempt;

            if (!str_eq(other->metadata.uid, wanted->uid))
                continue;
            if (is_ours && is_same) {
                err_clear(&t->err);
                run_sandbox_adopt(t, other->id);
                return;
            }
            if (!is_ours && (is_same || other->state == CRI_SANDBOX_READY))
                (void)err_set(&t->err, -EEXIST,
                              "another client of the runtime, such as a kubelet, has a sandbox for this pod; "
                              "remove it with: crictl --runtime-endpoint unix://%s rmp --force %.64s",
                              t->client->socket, other->id);
        }
    }
    if (t->err.code)
        cri_task_finish(t);
    else
        cri_task_work(t, WORKER_RUNTIME, run_sandbox_prepare, run_sandbox_send);
}

static void run_sandbox_begin(struct cri_task *t)
{
    list_sandboxes_of_pod(t, run_sandbox_on_list);
}

static struct rt_op *cri_op_create_sandbox(struct rt_sandboxes *sandboxes, const struct rt_sandbox_config *config,
                                           const struct rt_call *call)
{
    static const struct cri_task_kind kind = SANDBOX_KIND(.reason = "FailedCreatePodSandBox", .run = run_sandbox_begin);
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
        (void)err_set(&t->err, -EINVAL, "invalid pod UID \"%s\"", config->uid);
    if (!t->err.code) {
        if (cri_translate_sandbox(config, &target, t->arena, &request, &t->err) == 0)
            s->request = cri_task_copy(t, &cri_run_pod_sandbox_request_message, &request);
    }
    return cri_task_start(t, s->pod_uid);
}

/* ---- Stop and remove ---- */

static void stop_sandbox_send(struct cri_task *t, cri_response_fn on_response)
{
    if (!SANDBOX_TASK(t)->pod_uid) {
        cri_task_finish(t);
        return;
    }
    effect("StopPodSandbox");
    cri_task_call(t, RUNTIME_RPC("StopPodSandbox", cri_id, protobuf_nothing, CRI_OPERATION_MS),
                  &(struct cri_id){ t->id }, on_response);
}

static void stop_sandbox_on_response(struct cri_task *t, const void *response)
{
    (void)response;
    cri_task_ignore_absence(t);
    cri_task_refresh(t, CRI_SANDBOX, cri_task_finish);
}

static void stop_sandbox_begin(struct cri_task *t)
{
    stop_sandbox_send(t, stop_sandbox_on_response);
}

static struct rt_op *cri_op_stop_sandbox(struct rt_sandboxes *sandboxes, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind = SANDBOX_KIND(.run = stop_sandbox_begin);
    struct sandbox_task *s = sandbox_task_new(sandboxes, &kind, id, call);

    return cri_task_start(&s->t, s->pod_uid);
}

static void remove_sandbox_on_response(struct cri_task *t, const void *response)
{
    struct cri_entry *entry;

    (void)response;
    cri_task_ignore_absence(t);
    if (t->err.code) {
        if (!cri_task_retry_if_busy(t))
            cri_task_finish(t);
        return;
    }
    map_each(entry, &t->client->cache.entries[CRI_CONTAINER])
        if (str_eq(entry->view.container.sandbox_id, t->id))
            cri_cache_forget(t->client, CRI_CONTAINER, entry->id);
    cri_cache_forget(t->client, CRI_SANDBOX, t->id);
    release_pod_cgroup(t);
}

static void remove_sandbox_on_stopped(struct cri_task *t, const void *response)
{
    (void)response;
    cri_task_ignore_absence(t);
    if (t->err.code) {
        cri_task_finish(t);
        return;
    }
    effect("RemovePodSandbox");
    cri_task_call(t, RUNTIME_RPC("RemovePodSandbox", cri_id, protobuf_nothing, CRI_OPERATION_MS),
                  &(struct cri_id){ t->id }, remove_sandbox_on_response);
}

/* A sandbox that is not ready can still hold its addresses, which only StopPodSandbox has to release. */
static void remove_sandbox_begin(struct cri_task *t)
{
    stop_sandbox_send(t, remove_sandbox_on_stopped);
}

static struct rt_op *cri_op_remove_sandbox(struct rt_sandboxes *sandboxes, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind = SANDBOX_KIND(.run = remove_sandbox_begin);
    struct sandbox_task *s = sandbox_task_new(sandboxes, &kind, id, call);

    return cri_task_start(&s->t, s->pod_uid);
}

/* ---- Resources ---- */

/* Sends the pod's resources, with change applied to them unless it is NULL. */
static void resize_sandbox_call(struct cri_task *t, const struct cri_entry *entry, const struct rt_resources *change,
                                cri_response_fn on_response)
{
    struct rt_resources resources = *cri_entry_resources(entry);

    if (change)
        rt_resources_change(&resources, change);
    const struct cri_update_pod_sandbox_resources_request request =
        cri_translate_sandbox_resize(t->id, &resources, &entry->view.sandbox_config.linux_.overhead);
    cri_task_call(t,
                  RUNTIME_RPC("UpdatePodSandboxResources", cri_update_pod_sandbox_resources_request, protobuf_nothing,
                              CRI_QUERY_MS),
                  &request, on_response);
}

static void resize_sandbox_on_reverted(struct cri_task *t, const void *response)
{
    (void)response;
    err_copy(&t->err, &SANDBOX_TASK(t)->cgroup_err);
    cri_task_finish(t);
}

static void resize_sandbox_on_applied(struct cri_task *t)
{
    struct sandbox_task *s = SANDBOX_TASK(t);
    struct cri_entry *entry = cri_cache_find(t->client, CRI_SANDBOX, t->id);

    if (entry && t->err.code) { /* The runtime and its plugins must not count on the new resources. */
        err_copy(&s->cgroup_err, &t->err);
        err_clear(&t->err);
        resize_sandbox_call(t, entry, NULL, resize_sandbox_on_reverted);
        return;
    }
    if (entry)
        (void)cri_cache_resize(entry, &s->resources, &t->err);
    cri_task_finish(t);
}

static void apply_cgroup_work(struct cri_task *t)
{
    const struct sandbox_task *s = SANDBOX_TASK(t);

    (void)cri_cgroup_apply(t->client->config.cgroups, &s->cgroup, &s->resources, &t->err);
}

/* containerd 2.2 has the method, but responds with the code Unknown and this text. */
static bool is_unimplemented(const struct err *err)
{
    return err->code == -ENOTSUP || (err->code == -EIO && strstr(err->msg, "not implemented"));
}

static void resize_sandbox_on_response(struct cri_task *t, const void *response)
{
    if (!response && !is_unimplemented(&t->err)) {
        (void)err_wrap(&t->err, "the runtime has not accepted the pod's new resources");
        cri_task_finish(t);
        return;
    }
    err_clear(&t->err);
    cri_task_work(t, WORKER_RUNTIME, apply_cgroup_work, resize_sandbox_on_applied);
}

/* The runtime is called before the cgroup changes, because its NRI plugins may refuse the resize. */
static void resize_sandbox_begin(struct cri_task *t)
{
    const struct cri_entry *entry = cri_cache_find(t->client, CRI_SANDBOX, t->id);

    if (entry)
        resize_sandbox_call(t, entry, &SANDBOX_TASK(t)->resources, resize_sandbox_on_response);
    else
        cri_task_fail(t, -ENOENT, "sandbox", "does not exist");
}

static struct rt_op *cri_op_resize_sandbox(struct rt_sandboxes *sandboxes, const char *id, const struct rt_resources *r,
                                           const struct rt_call *call)
{
    static const struct cri_task_kind kind = SANDBOX_KIND(.run = resize_sandbox_begin);
    struct sandbox_task *s = sandbox_task_new(sandboxes, &kind, id, call);

    s->resources = rt_resources_copy(s->t.arena, r);
    return cri_task_start(&s->t, s->pod_uid);
}

static void resize_parent_work(struct cri_task *t)
{
    const struct sandbox_task *s = SANDBOX_TASK(t);

    (void)cri_cgroup_apply_parent(t->client->config.cgroups, &s->cgroup, &s->resources, &t->err);
}

static void resize_parent_begin(struct cri_task *t)
{
    SANDBOX_TASK(t)->cgroup = (struct cri_cgroup){ t->id, t->client->runtime.uses_slices };
    cri_task_work(t, WORKER_RUNTIME, resize_parent_work, cri_task_finish);
}

static struct rt_op *cri_op_resize_parent(struct rt_sandboxes *sandboxes, const char *cgroup,
                                          const struct rt_resources *r, const struct rt_call *call)
{
    static const struct cri_task_kind kind = SANDBOX_KIND(.run = resize_parent_begin);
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
