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
#define EXEC_KIND(begin)                                                        \
    {                                                                           \
        .bytes = sizeof(struct exec_task), .is_abortable = true, .run = (begin) \
    }

/* ---- ExecSync ---- */

/* A command that times out fails its probe. If the runtime hangs, that would restart every healthy container. */
static void exec_sync_on_ping(struct cri_task *t, const void *response)
{
    if (!response) {
        t->client->monitor.is_due = true;
        (void)err_set(&t->err, -ENOTCONN, "container runtime %s does not respond", t->client->config.endpoint);
    }
    cri_task_finish(t);
}

static void exec_sync_on_response(struct cri_task *t, const void *response)
{
    AUTO(buf_done) struct buf output = BUF_INIT(RT_EXEC_OUTPUT_BYTES);
    const struct cri_exec_sync_response *result = response;

    if (t->err.code == -ETIMEDOUT) {
        cri_task_call(t, RUNTIME_RPC("Version", protobuf_nothing, protobuf_nothing, PING_MS), NULL, exec_sync_on_ping);
        return;
    }
    if (!result) {
        cri_task_finish(t);
        return;
    }
    if (result->stdout_.len)
        buf_fill(&output, result->stdout_.data, result->stdout_.len);
    if (result->stderr_.len)
        buf_fill(&output, result->stderr_.data, result->stderr_.len);
    cri_task_end(t, &(struct rt_exec_result){ result->exit_code, buf_str(&output), output.len });
}

/* The call outlasts the command's timeout, because containerd cannot kill the command once the call has ended. */
static void exec_sync_begin(struct cri_task *t)
{
    const struct exec_task *e = EXEC_TASK(t);
    const struct cri_exec_sync_request request = { t->id,
                                                   { e->command.items, e->command.len },
                                                   (e->timeout_ms + 999) / 1000 };
    const int64_t call_ms = request.timeout ? request.timeout * 1000 + PING_MS : 0;

    if (cri_require_running(t))
        cri_task_call(t, RUNTIME_RPC("ExecSync", cri_exec_sync_request, cri_exec_sync_response, call_ms), &request,
                      exec_sync_on_response);
}

struct rt_op *cri_op_exec_sync(struct rt_containers *s, const char *id, const struct rt_strings *command,
                               const struct rt_call *call)
{
    static const struct cri_task_kind endless = EXEC_KIND(exec_sync_begin);
    /* A cancelled command with a timeout keeps its call, so that the runtime still kills it. */
    static const struct cri_task_kind timed = { .bytes = sizeof(struct exec_task), .run = exec_sync_begin };
    const struct cri_task_kind *kind = call->deadline_ms ? &timed : &endless;
    const struct rt_call without_deadline = { .done = call->done, .user = call->user };
    struct exec_task *e = cri_task_new(CLIENT_OF(s, containers), kind, id, &without_deadline);

    e->command = rt_strings_copy(e->t.arena, command);
    e->timeout_ms = call->deadline_ms;
    return cri_task_start(&e->t, NULL);
}

/* ---- Streams ---- */

static void on_streaming_url(struct cri_task *t, const void *response)
{
    struct cri_stream_request *stream = &EXEC_TASK(t)->stream;
    struct rt_attach_result result = { .hold_fd = -1 };

    if (response) {
        stream->url = ((const struct cri_exec_response *)response)->url;
        (void)cri_stream_open(&t->client->streams, stream, &result.streams, &t->err);
    }
    if (stream->kind == CRI_STREAM_ATTACH)
        cri_task_end(t, &result);
    else
        cri_task_end(t, &result.streams);
}

static void request_exec_url(struct cri_task *t)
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

    if (cri_require_running(t))
        cri_task_call(t, RUNTIME_RPC("Exec", cri_exec_request, cri_exec_response, CRI_QUERY_MS), &request,
                      on_streaming_url);
}

struct rt_op *cri_op_exec(struct rt_containers *s, const struct rt_exec_request *request, const struct rt_call *call)
{
    static const struct cri_task_kind kind = EXEC_KIND(request_exec_url);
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
        (void)err_set(&e->t.err, -ENOTSUP, "CRI has no timeout for a command with streams");
    return cri_task_start(&e->t, NULL);
}

static void request_attach_url(struct cri_task *t)
{
    struct cri_stream_request *stream = &EXEC_TASK(t)->stream;
    const struct cri_entry *entry = cri_require_running(t);

    if (!entry)
        return;
    stream->tty = entry->view.record.tty;
    stream->stderr_open = !stream->tty;
    const struct cri_attach_request request = {
        .container_id = t->id,
        .stdin_ = stream->stdin_open,
        .tty = stream->tty,
        .stdout_ = stream->stdout_open,
        .stderr_ = stream->stderr_open,
    };
    cri_task_call(t, RUNTIME_RPC("Attach", cri_attach_request, cri_exec_response, CRI_QUERY_MS), &request,
                  on_streaming_url);
}

struct rt_op *cri_op_attach(struct rt_containers *s, const char *id, bool with_input, const struct rt_call *call)
{
    static const struct cri_task_kind kind = EXEC_KIND(request_attach_url);
    struct exec_task *e = cri_task_new(CLIENT_OF(s, containers), &kind, id, call);

    e->stream = (struct cri_stream_request){ .kind = CRI_STREAM_ATTACH, .stdin_open = with_input, .stdout_open = true };
    return cri_task_start(&e->t, NULL);
}

static void request_port_forward_url(struct cri_task *t)
{
    const int32_t port = EXEC_TASK(t)->stream.port;

    if (cri_cache_find(t->client, CRI_SANDBOX, t->id))
        cri_task_call(t, RUNTIME_RPC("PortForward", cri_port_forward_request, cri_exec_response, CRI_QUERY_MS),
                      &(struct cri_port_forward_request){ t->id, { &port, 1 } }, on_streaming_url);
    else
        cri_task_fail(t, -ENOENT, "sandbox", "does not exist");
}

struct rt_op *cri_op_port_forward(struct rt_containers *s, const char *sandbox_id, uint16_t port,
                                  const struct rt_call *call)
{
    static const struct cri_task_kind kind = EXEC_KIND(request_port_forward_url);
    struct exec_task *e = cri_task_new(CLIENT_OF(s, containers), &kind, sandbox_id, call);

    e->stream = (struct cri_stream_request){ .kind = CRI_STREAM_PORT_FORWARD, .port = port };
    return cri_task_start(&e->t, NULL);
}
