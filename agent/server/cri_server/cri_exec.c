/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cri_exec.c - runs commands in containers.
 *
 * ExecSync runs a command to completion. Exec, Attach and PortForward return a streaming URL, which the handlers of the
 * kubelet API serve on a port of 127.0.0.1. The URL contains a ticket that is valid for one request within a minute, so
 * other processes that can connect to the port get no access.
 */
#include <errno.h>
#include <gnutls/crypto.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "cri_private.h"
#include "kubelet_api/server.h"

/* ---- ExecSync ---- */

struct sync_output {
    struct cri_sync *sync;
    struct loop_fd source;
    int fd; /* -1: closed */
    struct buf text;
};
struct cri_sync {
    struct cri *cri;
    struct grpc_call *call;
    char *container_id;
    struct rt_op *op; /* NULL once the command is running */
    struct sync_output out, error_out;
};

/* The command, or a background job that it started, may continue to write. */
static void sync_output_close(struct sync_output *o)
{
    loop_fd_stop(&o->source);
    if (o->fd >= 0)
        proc_discard(o->sync->cri->loop, TAKE_FD(o->fd), o->sync->container_id);
}

static void cri_sync_free(struct cri_sync *s)
{
    sync_output_close(&s->out);
    sync_output_close(&s->error_out);
    buf_done(&s->out.text);
    buf_done(&s->error_out.text);
    free(s->container_id);
    free(s);
}

/* Reads what the pipe holds. The bound keeps a fast writer from blocking the loop. */
static void sync_output_read(struct sync_output *o)
{
    char data[16 * 1024];
    size_t total = 0;

    if (o->fd < 0)
        return;
    while (total < LIMIT_PROC_DRAIN_BYTES) {
        const ssize_t n = read(o->fd, data, sizeof(data));

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (n <= 0) {
            sync_output_close(o);
            return;
        }
        buf_fill(&o->text, data, (size_t)n);
        total += (size_t)n;
    }
}

static void sync_output_on_ready(struct loop_fd *f, int events)
{
    (void)events;
    sync_output_read(container_of(f, struct sync_output, source));
}

static void sync_output_open(struct sync_output *o, struct cri_sync *s)
{
    o->sync = s;
    o->fd = -1;
    buf_init(&o->text, LIMIT_CRI_EXEC_BYTES);
    loop_fd_init(&o->source, s->cri->loop, "cri exec", sync_output_on_ready);
}

/* A descendant that keeps the pipes open delays nothing. */
static void cri_sync_on_exit(void *user, int exit_code, const struct err *err)
{
    struct cri_sync *s = user;

    sync_output_read(&s->out);
    sync_output_read(&s->error_out);
    if (err) {
        cri_fail(s->call, err);
    } else {
        const struct buf *out = &s->out.text, *error_out = &s->error_out.text;
        grpc_respond(s->call, &(struct cri_exec_sync_response){
                                  .stdout_ = { (const unsigned char *)out->data, out->len },
                                  .stderr_ = { (const unsigned char *)error_out->data, error_out->len },
                                  .exit_code = exit_code });
    }
    cri_sync_free(s);
}

static void cri_sync_on_started(void *user, const struct err *err, const void *result)
{
    const struct rt_streams *streams = result;
    struct cri_sync *s = user;

    s->op = NULL;
    if (err) {
        cri_fail(s->call, err);
        cri_sync_free(s);
        return;
    }
    s->out.fd = streams->stdout_fd;
    s->error_out.fd = streams->stderr_fd;
    (void)loop_fd_start(&s->out.source, s->out.fd, LOOP_READ);
    (void)loop_fd_start(&s->error_out.source, s->error_out.fd, LOOP_READ);
}

/* The command keeps running, and its output is discarded. */
static void cri_sync_on_cancel(void *user)
{
    struct cri_sync *s = user;

    if (s->op)
        rt_op_cancel(s->op);
    sync_output_close(&s->out);
    sync_output_close(&s->error_out);
}

static const struct rt_container *find_running(struct cri *c, const char *id, struct err *err)
{
    const struct rt_container *x = cri_find_container(c, id, err);

    if (x && x->state == RT_CONTAINER_RUNNING)
        return x;
    if (x)
        (void)err_set(err, -EINVAL, "container \"%s\" is not running", x->id);
    return NULL;
}

void cri_exec_sync(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_exec_sync_request *q = request;
    struct cri *c = user;
    struct err err = ERR_INIT;
    const struct rt_container *x = find_running(c, q->container_id, &err);

    if (x && !q->cmd.len)
        (void)err_set(&err, -EINVAL, "the command is empty");
    if (err.code) {
        cri_fail(call, &err);
        return;
    }
    struct cri_sync *s = NEW(struct cri_sync);
    s->cri = c;
    s->call = call;
    s->container_id = xstrdup(x->id);
    sync_output_open(&s->out, s);
    sync_output_open(&s->error_out, s);
    grpc_call_on_cancel(call, cri_sync_on_cancel, s);
    const struct rt_exec_request exec = { .container_id = x->id,
                                          .command = { q->cmd.items, q->cmd.len },
                                          .stdout_open = true,
                                          .stderr_open = true,
                                          .timeout_ms = q->timeout > 0 ? q->timeout * 1000 : 0,
                                          .exited = cri_sync_on_exit };
    s->op = c->containers->ops->exec(c->containers, &exec, &(struct rt_call){ .done = cri_sync_on_started, .user = s });
}

/* ---- tickets ---- */

enum { TICKET_BYTES = 16, TICKET_MS = 60000 };

struct ticket {
    struct list node;
    struct loop_timer expiry;
    char text[2 * TICKET_BYTES + 1];
    char *id; /* a container ID or a sandbox ID */
    bool tty, used;
};

static void ticket_free(struct ticket *t)
{
    loop_timer_stop(&t->expiry);
    list_remove(&t->node);
    free(t->id);
    free(t);
}

static void ticket_on_expiry(struct loop_timer *timer)
{
    ticket_free(container_of(timer, struct ticket, expiry));
}

static struct ticket *ticket_new(struct cri *c, const char *id, bool tty)
{
    unsigned char bytes[TICKET_BYTES];
    struct ticket *t = NEW(struct ticket);

    (void)gnutls_rnd(GNUTLS_RND_KEY, bytes, sizeof(bytes));
    str_hex(bytes, sizeof(bytes), t->text);
    t->id = xstrdup(id);
    t->tty = tty;
    list_push_back(&c->tickets, &t->node);
    loop_timer_init(&t->expiry, c->loop, "cri ticket", ticket_on_expiry);
    loop_timer_start(&t->expiry, TICKET_MS);
    return t;
}

/* Resolves a request path for the streaming server. The path has the ticket in place of the pod name. */
static int cri_find_target(void *user, const struct server_container *c, struct server_target *ret, struct err *err)
{
    struct cri *cri = user;
    struct ticket *t;

    list_each(t, &cri->tickets, struct ticket, node)
        if (!t->used && str_eq(t->text, c->pod)) {
            t->used = true; /* The ticket is freed later, because the target borrows its ID. */
            *ret = (struct server_target){
                .containers = cri->containers, .id = t->id, .pod = t->id, .uid = t->id, .tty = t->tty
            };
            return 0;
        }
    (void)err_set(err, -ENOENT, "the streaming URL has already been used, or is older than a minute");
    return SERVER_NOT_FOUND;
}

static int cri_open_streams(struct cri *c, struct err *err)
{
    static const struct server_route routes[] = {
        { "GET", "/exec/", ON_PLAIN, NULL, NULL, serve_exec },
        { "POST", "/exec/", ON_PLAIN, NULL, NULL, serve_exec },
        { "GET", "/attach/", ON_PLAIN, NULL, NULL, serve_attach },
        { "POST", "/attach/", ON_PLAIN, NULL, NULL, serve_attach },
        { "GET", "/portForward/", ON_PLAIN, NULL, NULL, serve_port_forward },
        { "POST", "/portForward/", ON_PLAIN, NULL, NULL, serve_port_forward },
    };
    const struct server_deps deps = { .pods = { .user = c, .find_target = cri_find_target } };
    const struct server_opts opts = {
        .plain_address = "127.0.0.1", .deps = &deps, .routes = routes, .routes_len = ARRAY_LEN(routes)
    };

    return c->streams ? 0 : server_new(c->loop, &opts, &c->streams, err);
}

void cri_exec_sessions_done(struct cri *c)
{
    struct ticket *t;

    c->streams = server_free(c->streams);
    while ((t = list_first(&c->tickets, struct ticket, node)))
        ticket_free(t);
}

/* ---- streaming URLs ---- */

struct stream_params {
    const char *verb;
    const char *id;
    bool container; /* false: id is a sandbox ID */
    bool in, out, error_out, tty;
    const char *const *command;
    size_t command_len;
};

static void respond_with_url(struct cri *c, struct grpc_call *call, const struct stream_params *w)
{
    AUTO(buf_done) struct buf url = BUF_TEXT;
    struct err err = ERR_INIT;

    if (cri_open_streams(c, &err) < 0) {
        cri_fail(call, &err);
        return;
    }
    buf_printf(&url, "http://127.0.0.1:%u/%s/cri/%s", server_port(c->streams, SERVER_PLAIN), w->verb,
               ticket_new(c, w->id, w->tty)->text);
    if (w->container)
        buf_printf(&url, "/container?input=%d&output=%d&error=%d&tty=%d", w->in, w->out, w->error_out, w->tty);
    for (size_t i = 0; i < w->command_len; i++) {
        buf_puts(&url, "&command=");
        for (const char *at = w->command[i]; *at; at++)
            buf_printf(&url, "%%%02X", (unsigned char)*at);
    }
    if (url.len > LIMIT_HTTPD_LONG_HEAD_BYTES / 2)
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the command is too long");
    else
        grpc_respond(call, &(struct cri_exec_response){ .url = buf_str(&url) });
}

void cri_exec(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_exec_request *q = request;
    struct err err = ERR_INIT;
    const struct rt_container *x = find_running(user, q->container_id, &err);

    if (x && !q->cmd.len)
        (void)err_set(&err, -EINVAL, "the command is empty");
    if (err.code)
        cri_fail(call, &err);
    else
        respond_with_url(user, call,
                         &(struct stream_params){ .verb = "exec",
                                                  .id = x->id,
                                                  .container = true,
                                                  .in = q->stdin_,
                                                  .out = q->stdout_,
                                                  .error_out = q->stderr_,
                                                  .tty = q->tty,
                                                  .command = q->cmd.items,
                                                  .command_len = q->cmd.len });
}

void cri_attach(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_attach_request *q = request;
    struct err err = ERR_INIT;
    const struct rt_container *x = find_running(user, q->container_id, &err);

    if (err.code)
        cri_fail(call, &err);
    else
        respond_with_url(user, call,
                         &(struct stream_params){ .verb = "attach",
                                                  .id = x->id,
                                                  .container = true,
                                                  .in = q->stdin_,
                                                  .out = q->stdout_,
                                                  .error_out = q->stderr_,
                                                  .tty = q->tty });
}

void cri_port_forward(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_port_forward_request *q = request;
    struct err err = ERR_INIT;
    const struct rt_sandbox *s = cri_find_sandbox(user, q->pod_sandbox_id, &err);

    if (s && s->state != RT_SANDBOX_READY)
        (void)err_set(&err, -EINVAL, "pod sandbox \"%s\" is not running", s->id);
    if (!s || err.code)
        cri_fail(call, &err);
    else
        respond_with_url(user, call, &(struct stream_params){ .verb = "portForward", .id = s->id });
}
