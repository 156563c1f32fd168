/* SPDX-License-Identifier: Apache-2.0 */
/* task.c - runs an operation as a chain of requests, worker jobs and cache refreshes. */
#include <errno.h>

#include "backend.h"
#include "base/str.h"
#include "base/subject.h"

enum { RETRY_MS = 250, RETRIES_MAX = 240 };

struct cri_lane {
    struct rt_lane lane;
    struct cri_client *client;
    char *name;
};

static void cri_lane_free(struct rt_lane *lane)
{
    struct cri_lane *l = container_of(lane, struct cri_lane, lane);

    (void)map_remove(&l->client->lanes, l->name);
    free(l->name);
    free(l);
}

static struct rt_lane *cri_lane_get(struct cri_client *client, const char *name)
{
    struct cri_lane *l = map_get(&client->lanes, name);

    if (!l) {
        l = NEW(struct cri_lane);
        *l = (struct cri_lane){ .client = client, .name = xstrdup(name) };
        rt_lane_init(&l->lane, 1, cri_lane_free);
        (void)map_put(&client->lanes, name, l);
    }
    return &l->lane;
}

/* ---- The end ---- */

static void cri_task_free(struct rt_task *task)
{
    struct cri_task *t = container_of(task, struct cri_task, task);

    if (t->kind->cleanup)
        t->kind->cleanup(t);
    grpc_client_cancel(&t->call);
    loop_timer_stop(&t->retry);
    list_remove(&t->wait_node);
    list_remove(&t->node);
    arena_unref(t->arena);
}

void cri_task_end(struct cri_task *t, const void *result)
{
    if (t->err.code && t->kind->reason)
        (void)err_reason_default(&t->err, t->kind->reason);
    rt_task_end(&t->task, &t->err, result);
}

void cri_task_finish(struct cri_task *t)
{
    cri_task_end(t, NULL);
}

void cri_task_fail(struct cri_task *t, int code, const char *subject, const char *problem)
{
    (void)err_set(&t->err, code, "%s %s %s", subject, t->id, problem);
    cri_task_finish(t);
}

void cri_task_ignore_absence(struct cri_task *t)
{
    if (t->err.code == -ENOENT)
        err_clear(&t->err);
}

static void cri_task_on_early_report(struct rt_task *task)
{
    struct cri_task *t = container_of(task, struct cri_task, task);

    if (loop_timer_running(&t->retry) || (t->kind->is_abortable && !t->work))
        cri_task_finish(t);
}

static void cri_task_discard_result(void *user, const struct err *err, const void *result)
{
    (void)user;
    (void)err;
    (void)result;
}

const struct rt_call cri_background_call = { .done = cri_task_discard_result };

/* The callers may have been freed already, so they get no result. */
void cri_tasks_abandon(struct cri_client *client)
{
    struct cri_task *t;

    while (!list_empty(&client->tasks)) {
        list_each(t, &client->tasks, struct cri_task, node) {
            t->task.call.done = cri_task_discard_result;
            if (!t->work)
                cri_task_finish(t);
        }
        if (!list_empty(&client->tasks))
            worker_drain(client->loop);
    }
    map_done(&client->lanes);
}

/* ---- The start, and retries ---- */

static void cri_task_run(struct rt_task *task)
{
    struct cri_task *t = container_of(task, struct cri_task, task);

    if (t->err.code) {
        cri_task_finish(t);
    } else if (t->client->monitor.is_current || t->kind->is_local) {
        t->kind->run(t);
    } else if (t->kind->is_idempotent) {
        loop_timer_start(&t->retry, RETRY_MS);
    } else {
        (void)err_set(&t->err, -ENOTCONN, "%s", t->client->monitor.failure);
        cri_task_finish(t);
    }
}

static void cri_task_on_retry(struct loop_timer *timer)
{
    cri_task_run(&container_of(timer, struct cri_task, retry)->task);
}

static bool cri_task_retry(struct cri_task *t)
{
    t->client->monitor.is_due = true;
    if (!t->kind->is_idempotent || t->task.reported || t->retries >= RETRIES_MAX)
        return false;
    t->retries++;
    err_clear(&t->err);
    loop_timer_start(&t->retry, RETRY_MS);
    return true;
}

/* CRI has no status code for this case, so the messages of containerd and CRI-O are matched. */
bool cri_task_retry_if_busy(struct cri_task *t)
{
    static const char *const signs[] = { "is reserved", "in starting state", "in removing state" };

    if (!t->err.code)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(signs); i++)
        if (strstr(t->err.msg, signs[i]))
            return cri_task_retry(t);
    return false;
}

void *cri_task_new(struct cri_client *client, const struct cri_task_kind *kind, const char *id,
                   const struct rt_call *call)
{
    struct arena *arena = arena_new(SIZE_MAX);
    struct cri_task *t = arena_alloc(arena, kind->bytes ? kind->bytes : sizeof(*t));

    *t = (struct cri_task){ .kind = kind, .client = client, .arena = arena, .id = arena_strdup(arena, str_or(id, "")) };
    (void)rt_task_init(&t->task, client->loop, call ? call : &cri_background_call, kind->bound_ms, cri_task_free);
    t->task.early = cri_task_on_early_report;
    loop_timer_init(&t->retry, client->loop, "CRI retry", cri_task_on_retry);
    list_push_back(&client->tasks, &t->node);
    return t;
}

struct rt_op *cri_task_start(struct cri_task *t, const char *lane)
{
    rt_task_start(&t->task, lane ? cri_lane_get(t->client, lane) : NULL, cri_task_run);
    return &t->task.op;
}

/* ---- Steps ---- */

void *cri_task_copy(struct cri_task *t, const struct protobuf_type *type, const void *message)
{
    AUTO(buf_done) struct buf encoded = BUF_TEXT;
    void *copy = arena_alloc(t->arena, type->size);

    protobuf_encode(type, message, &encoded);
    (void)protobuf_decode(type, buf_str(&encoded), encoded.len, t->arena, copy, &t->err);
    return copy;
}

/* Records a failed call in t->err. Returns true if the runtime was unreachable and the task will be retried. */
static bool cri_task_retry_if_disconnected(struct cri_task *t, const struct grpc_status *status)
{
    if (cri_status_error(status, &t->err) != -ENOTCONN)
        return false;
    return cri_task_retry(t);
}

static void cri_task_on_response(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct cri_task *t = container_of(call, struct cri_task, call);

    if (!response) {
        if (cri_task_retry_if_disconnected(t, status))
            return;
    }
    t->on_response(t, response);
}

void cri_task_call(struct cri_task *t, const struct grpc_rpc *rpc, const void *request, cri_response_fn on_response)
{
    t->on_response = on_response;
    grpc_client_cancel(&t->call);
    grpc_client_start_unix(&t->call, t->client->pool, t->client->socket, rpc, request, cri_task_on_response);
}

static void cri_task_on_worker(struct worker_job *job)
{
    struct cri_task *t = container_of(job, struct cri_task, job);

    t->work(t);
}

static void cri_task_on_work_done(struct worker_job *job)
{
    struct cri_task *t = container_of(job, struct cri_task, job);

    t->work = NULL;
    if (t->client->is_closing || (t->task.reported && t->kind->is_abortable))
        cri_task_finish(t);
    else
        t->next(t);
}

void cri_task_work(struct cri_task *t, enum worker_class class_, cri_step_fn work, cri_step_fn next)
{
    t->work = work;
    t->next = next;
    SUBJECT_SCOPE(t->task.subject);
    worker_submit(t->client->loop, class_, &t->job, cri_task_on_worker, cri_task_on_work_done);
}

void cri_task_refresh(struct cri_task *t, enum cri_kind kind, cri_step_fn next)
{
    t->next = next;
    if (cri_id_is_valid(t->id))
        cri_cache_refresh(t->client, kind, t->id, t);
    else
        cri_task_fail(t, -EPROTO, "the ID", "from the CRI runtime is invalid");
}

static void cri_task_continue(struct rt_task *task)
{
    struct cri_task *t = container_of(task, struct cri_task, task);

    t->next(t);
}

void cri_task_resume(struct cri_task *t, const struct grpc_status *failure)
{
    list_remove(&t->wait_node);
    if (failure && !t->err.code) {
        if (cri_task_retry_if_disconnected(t, failure))
            return;
    }
    rt_task_later(&t->task, cri_task_continue);
}
