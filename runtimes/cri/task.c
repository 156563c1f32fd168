/* SPDX-License-Identifier: Apache-2.0 */
/* task.c - runs an operation in a fiber, lets it wait for the runtime, and repeats it after a lost connection. */
#include <errno.h>

#include "backend.h"
#include "base/str.h"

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

/* ---- Retries ---- */

static int cri_task_check_cancelled(const struct cri_task *t, struct err *err)
{
    if (t->client->is_closing)
        return err_set(err, -ECANCELED, "cancelled");
    return fiber_check_cancelled(err);
}

static int cri_task_wait_for_runtime(const struct cri_task *t, struct err *err)
{
    const struct cri_monitor *m = &t->client->monitor;

    for (;;) {
        const int r = cri_task_check_cancelled(t, err);
        if (r < 0)
            return r;
        if (m->is_current || t->kind->skips_health_check)
            return 0;
        if (!t->kind->is_idempotent)
            return err_set(err, -ENOTCONN, "%s", m->failure);
        (void)fiber_sleep(RETRY_MS);
    }
}

int cri_task_repeat(struct cri_task *t, cri_task_fn run, struct err *err)
{
    for (;;) {
        int r = run(t, err);
        if (r != -ERESTART)
            return r;

        (void)fiber_sleep(RETRY_MS);
        r = cri_task_wait_for_runtime(t, err);
        if (r < 0)
            return r;
    }
}

/* Returns -ERESTART if the task may start again, and otherwise the code. */
static int cri_task_retry(struct cri_task *t, int code)
{
    t->client->monitor.is_due = true;
    if (!t->kind->is_idempotent || t->task.reported || t->retries >= RETRIES_MAX)
        return code;
    t->retries++;
    return -ERESTART;
}

/* CRI has no status code for this case, so the messages of containerd and CRI-O are matched. */
int cri_task_retry_if_busy(struct cri_task *t, int call_result)
{
    static const char *const signs[] = { "is reserved", "in starting state", "in removing state" };

    if (call_result == 0 || call_result == -ERESTART)
        return call_result;
    for (size_t i = 0; i < ARRAY_LEN(signs); i++)
        if (strstr(str_or(t->status.message, ""), signs[i]))
            return cri_task_retry(t, call_result);
    return call_result;
}

/* ---- Waiting for a call or for the cache ---- */

void cri_task_resume(struct cri_task *t, const struct grpc_status *status)
{
    t->status = (struct grpc_status){ .code = GRPC_OK, .message = "" };
    if (status) {
        t->status = *status;
        t->status.message = arena_strdup(t->arena, status->message);
    }

    list_remove(&t->wait_node);
    t->is_waiting = false;
    fiber_wake(t->task.fiber);
}

static int cri_task_wait(struct cri_task *t, struct err *err)
{
    t->is_waiting = true;
    while (t->is_waiting && cri_task_check_cancelled(t, NULL) == 0)
        (void)fiber_wait();
    grpc_client_cancel(&t->call);
    list_remove(&t->wait_node);

    int r = cri_task_check_cancelled(t, err);
    if (r < 0 || t->status.code == GRPC_OK)
        return r;

    r = cri_status_error(&t->status, err);
    if (r == -ENOTCONN)
        return cri_task_retry(t, r);
    return r;
}

static void cri_task_on_response(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct cri_task *t = container_of(call, struct cri_task, call);

    if (response) {
        arena_unref(t->response_arena);
        t->response_arena = arena_ref(call->arena);
        t->response = response;
    }
    cri_task_resume(t, status);
}

int cri_call(struct cri_task *t, const struct grpc_rpc *rpc, const void *request, void *ret_response, struct err *err)
{
    int r = cri_task_check_cancelled(t, err);
    if (r < 0)
        return r;

    grpc_client_start_unix(&t->call, t->client->pool, t->client->socket, rpc, request, cri_task_on_response);
    r = cri_task_wait(t, err);
    if (r == 0 && ret_response)
        memcpy(ret_response, (const void *)&t->response, sizeof(t->response));
    return r;
}

int cri_task_refresh(struct cri_task *t, enum cri_kind kind, struct err *err)
{
    if (!cri_id_is_valid(t->id))
        return err_set(err, -EPROTO, "the ID %s from the CRI runtime is invalid", t->id);

    cri_cache_refresh(t->client, kind, t->id, t);
    return cri_task_wait(t, err);
}

int cri_task_refresh_after(struct cri_task *t, enum cri_kind kind, int call_result, struct err *err)
{
    if (call_result == 0)
        return cri_task_refresh(t, kind, err);

    if (call_result != -ERESTART)
        (void)cri_task_refresh(t, kind, NULL);
    return call_result;
}

/* ---- The lifecycle ---- */

static void cri_task_free(struct rt_task *task)
{
    struct cri_task *t = container_of(task, struct cri_task, task);

    list_remove(&t->node);
    arena_unref(t->response_arena);
    arena_unref(t->arena);
}

static void cri_task_discard_result(void *user, const struct err *err, const void *result)
{
    (void)user;
    (void)err;
    (void)result;
}

void *cri_task_new(struct cri_client *client, const struct cri_task_kind *kind, const char *id,
                   const struct rt_call *call)
{
    static const struct rt_call background = { .done = cri_task_discard_result };
    struct arena *arena = arena_new(SIZE_MAX);
    struct cri_task *t = arena_alloc(arena, kind->bytes ? kind->bytes : sizeof(*t));

    if (!call || client->is_closing)
        call = &background;
    *t = (struct cri_task){ .kind = kind, .client = client, .arena = arena, .id = arena_strdup(arena, str_or(id, "")) };
    (void)rt_task_init(&t->task, client->loop, call, kind->bound_ms, cri_task_free);
    list_push_back(&client->tasks, &t->node);
    return t;
}

int cri_task_copy(struct cri_task *t, const struct protobuf_type *type, const void *message, void *ret, struct err *err)
{
    AUTO(buf_done) struct buf encoded = BUF_TEXT;

    protobuf_encode(type, message, &encoded);
    return protobuf_decode(type, buf_str(&encoded), encoded.len, t->arena, ret, err);
}

static int cri_task_run(struct rt_task *task, struct err *err)
{
    struct cri_task *t = container_of(task, struct cri_task, task);
    int r = t->rejection.code;

    err_copy(err, &t->rejection);
    if (r == 0)
        r = cri_task_wait_for_runtime(t, err);
    if (r == 0)
        r = cri_task_repeat(t, t->kind->run, err);
    if (r < 0)
        (void)err_reason_default(err, t->kind->reason);
    return r;
}

struct rt_op *cri_task_start(struct cri_task *t, const char *lane)
{
    rt_task_run(&t->task, lane ? cri_lane_get(t->client, lane) : NULL, cri_task_run);
    return &t->task.op;
}

/* The callers may have been freed already, so they get no result. */
void cri_tasks_abandon(struct cri_client *client)
{
    struct cri_task *t;

    list_each(t, &client->tasks, struct cri_task, node) {
        t->task.call.done = cri_task_discard_result;
        fiber_cancel(t->task.fiber);
    }
    while (!list_empty(&client->tasks))
        (void)loop_once(client->loop, -1);
    map_done(&client->lanes);
}
