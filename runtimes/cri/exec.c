/* SPDX-License-Identifier: Apache-2.0 */
/* exec.c - runs commands, and requests the URLs for exec, attach and port-forward. */
#include <errno.h>

#include "backend.h"

enum { PING_MS = 2000 };

struct exec_task {
    struct cri_task t;
    struct rt_strings command;
    int64_t timeout_ms;
    struct cri_stream_request stream;
};
#define EXEC_TASK(task) container_of(task, struct exec_task, t)

/* ---- ExecSync ---- */

/* A command that times out fails its probe. If the runtime hangs, that would restart every healthy container. */
static int exec_sync_explain_timeout(struct cri_task *t, struct err *err)
{
    if (cri_call(t, RUNTIME_RPC("Version", protobuf_nothing, protobuf_nothing, PING_MS), NULL, NULL, NULL) == 0)
        return -ETIMEDOUT;

    t->client->monitor.is_due = true;
    return err_set(err, -ENOTCONN, "container runtime %s does not respond", t->client->config.endpoint);
}

/* The call outlasts the command's timeout, because containerd cannot kill the command once the call has ended. */
static int remote_exec_sync(struct cri_task *t, struct err *err)
{
    const struct exec_task *e = EXEC_TASK(t);
    const struct cri_exec_sync_request request = { t->id,
                                                   { e->command.items, e->command.len },
                                                   (e->timeout_ms + 999) / 1000 };
    const int64_t call_ms = request.timeout ? request.timeout * 1000 + PING_MS : 0;
    const struct cri_exec_sync_response *result = NULL;

    int r = cri_check_running(t, err);
    if (r < 0)
        return r;

    r = cri_call(t, RUNTIME_RPC("ExecSync", cri_exec_sync_request, cri_exec_sync_response, call_ms), &request, &result,
                 err);
    if (r == -ETIMEDOUT)
        return exec_sync_explain_timeout(t, err);
    if (r < 0)
        return r;

    AUTO(buf_done) struct buf output = BUF_INIT(RT_EXEC_OUTPUT_BYTES);
    if (result->stdout_.len)
        buf_fill(&output, result->stdout_.data, result->stdout_.len);
    if (result->stderr_.len)
        buf_fill(&output, result->stderr_.data, result->stderr_.len);
    return rt_task_succeed(&t->task, &(struct rt_exec_result){ result->exit_code, buf_str(&output), output.len });
}

/* A cancelled command with a timeout keeps its call, so that the runtime still kills it. */
static int exec_sync_with_timeout(struct cri_task *t, struct err *err)
{
    FIBER_UNCANCELLABLE;

    return remote_exec_sync(t, err);
}

struct rt_op *cri_op_exec_sync(struct rt_containers *s, const char *id, const struct rt_strings *command,
                               const struct rt_call *call)
{
    static const struct cri_task_kind endless = { .bytes = sizeof(struct exec_task), .run = remote_exec_sync };
    static const struct cri_task_kind timed = { .bytes = sizeof(struct exec_task), .run = exec_sync_with_timeout };
    const struct cri_task_kind *kind = call->deadline_ms ? &timed : &endless;
    const struct rt_call without_deadline = { .done = call->done, .user = call->user };
    struct exec_task *e = cri_task_new(CLIENT_OF(s, containers), kind, id, &without_deadline);

    e->command = rt_strings_copy(e->t.arena, command);
    e->timeout_ms = call->deadline_ms;
    return cri_task_start(&e->t, NULL);
}

/* ---- Streams ---- */

/* Requests a URL, and connects to it. */
static int open_stream(struct cri_task *t, const struct grpc_rpc *rpc, const void *request, struct err *err)
{
    struct cri_stream_request *stream = &EXEC_TASK(t)->stream;
    struct rt_attach_result result = { .hold_fd = -1 };
    const struct cri_exec_response *response = NULL;

    int r = cri_call(t, rpc, request, &response, err);
    if (r < 0)
        return r;

    stream->url = response->url;
    r = cri_stream_open(&t->client->streams, stream, &result.streams, err);
    if (r < 0)
        return r;

    if (stream->kind == CRI_STREAM_ATTACH)
        return rt_task_succeed(&t->task, &result);
    return rt_task_succeed(&t->task, &result.streams);
}

static int open_exec_stream(struct cri_task *t, struct err *err)
{
    const struct exec_task *e = EXEC_TASK(t);
    const struct cri_exec_request request = {
        .container_id = t->id,
        .cmd = { e->command.items, e->command.len },
        .tty = e->stream.tty,
        .stdin_ = e->stream.stdin_open,
        .stdout_ = e->stream.stdout_open,
        .stderr_ = e->stream.stderr_open,
    };
    const int r = cri_check_running(t, err);

    if (r < 0)
        return r;
    return open_stream(t, RUNTIME_RPC("Exec", cri_exec_request, cri_exec_response, CRI_QUERY_MS), &request, err);
}

struct rt_op *cri_op_exec(struct rt_containers *s, const struct rt_exec_request *request, const struct rt_call *call)
{
    static const struct cri_task_kind kind = { .bytes = sizeof(struct exec_task), .run = open_exec_stream };
    struct exec_task *e = cri_task_new(CLIENT_OF(s, containers), &kind, request->container_id, call);

    e->command = rt_strings_copy(e->t.arena, &request->command);
    e->stream = (struct cri_stream_request){
        .kind = CRI_STREAM_EXEC,
        .stdin_open = request->stdin_open,
        .stdout_open = request->stdout_open,
        .stderr_open = request->stderr_open && !request->tty,
        .tty = request->tty,
        .exited = request->exited,
        .user = call->user,
    };
    if (request->timeout_ms)
        (void)err_set(&e->t.rejection, -ENOTSUP, "CRI has no timeout for a command with streams");
    return cri_task_start(&e->t, NULL);
}

static int open_attach_stream(struct cri_task *t, struct err *err)
{
    struct cri_stream_request *stream = &EXEC_TASK(t)->stream;
    const int r = cri_check_running(t, err);

    if (r < 0)
        return r;

    stream->tty = cri_cache_find(t->client, CRI_CONTAINER, t->id)->view.record.tty;
    stream->stderr_open = !stream->tty;
    const struct cri_attach_request request = {
        .container_id = t->id,
        .stdin_ = stream->stdin_open,
        .tty = stream->tty,
        .stdout_ = stream->stdout_open,
        .stderr_ = stream->stderr_open,
    };
    return open_stream(t, RUNTIME_RPC("Attach", cri_attach_request, cri_exec_response, CRI_QUERY_MS), &request, err);
}

struct rt_op *cri_op_attach(struct rt_containers *s, const char *id, bool with_input, const struct rt_call *call)
{
    static const struct cri_task_kind kind = { .bytes = sizeof(struct exec_task), .run = open_attach_stream };
    struct exec_task *e = cri_task_new(CLIENT_OF(s, containers), &kind, id, call);

    e->stream = (struct cri_stream_request){ .kind = CRI_STREAM_ATTACH, .stdin_open = with_input, .stdout_open = true };
    return cri_task_start(&e->t, NULL);
}

static int open_port_forward_stream(struct cri_task *t, struct err *err)
{
    const int32_t port = EXEC_TASK(t)->stream.port;

    if (!cri_cache_find(t->client, CRI_SANDBOX, t->id))
        return err_set(err, -ENOENT, "sandbox %s does not exist", t->id);
    return open_stream(t, RUNTIME_RPC("PortForward", cri_port_forward_request, cri_exec_response, CRI_QUERY_MS),
                       &(struct cri_port_forward_request){ t->id, { &port, 1 } }, err);
}

struct rt_op *cri_op_port_forward(struct rt_containers *s, const char *sandbox_id, uint16_t port,
                                  const struct rt_call *call)
{
    static const struct cri_task_kind kind = { .bytes = sizeof(struct exec_task), .run = open_port_forward_stream };
    struct exec_task *e = cri_task_new(CLIENT_OF(s, containers), &kind, sandbox_id, call);

    e->stream = (struct cri_stream_request){ .kind = CRI_STREAM_PORT_FORWARD, .port = port };
    return cri_task_start(&e->t, NULL);
}
