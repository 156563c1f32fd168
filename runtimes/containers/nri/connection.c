/* SPDX-License-Identifier: Apache-2.0 */
/* connection.c - a plugin's socket. It carries one call at a time, because plugins expect that of containerd. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/str.h"
#include "nri_private.h"

enum { READ_BYTES = 16384, IDLE_BUFFER_BYTES = 65536 };

void nri_connection_fail(struct nri_plugin *p, const char *format, ...)
{
    struct buf text = BUF_TEXT;
    va_list args;

    if (p->failure)
        return;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    p->failure = buf_take(&text);
    loop_defer_start(&p->close);
}

static struct nri_call *nri_connection_dequeue(struct nri_plugin *p)
{
    struct nri_call *call = list_first(&p->queue, struct nri_call, node);

    if (call) {
        list_remove(&call->node);
        p->queue_len--;
    }
    return call;
}

static void nri_connection_on_close(struct loop_defer *defer)
{
    struct nri_plugin *p = container_of(defer, struct nri_plugin, close);
    struct nri_call *call = p->current;
    bool must_log = p->state == NRI_READY;

    if (!must_log)
        must_log = log_is_news(clock_boot_ms(), "nri %s %s", str_or(p->name, ""), p->failure);
    if (must_log)
        log_warn(LOG_MODULE, "plugin disconnected", "plugin=" LOG_Q " reason=" LOG_Q, LOG_QUOTE(str_or(p->name, "")),
                 LOG_QUOTE(p->failure));
    if (call && call != &p->handshake)
        call->done(call, p, NULL);
    while ((call = nri_connection_dequeue(p)))
        call->done(call, p, NULL);
    if (p->program)
        nri_program_on_disconnect(p->program);
    nri_plugin_free(p);
}

static void nri_connection_on_deadline(struct loop_timer *timer)
{
    struct nri_plugin *p = container_of(timer, struct nri_plugin, deadline);

    nri_connection_fail(p, "%s timed out", p->current ? p->current->method : "the registration");
}

/* ---- output ---- */

static void nri_connection_flush(struct nri_plugin *p)
{
    const ssize_t n = p->output.len ? send(p->fd, p->output.data, p->output.len, MSG_NOSIGNAL | MSG_DONTWAIT) : 0;

    if (n > 0)
        buf_consume(&p->output, (size_t)n);
    else if (n < 0 && errno != EAGAIN && errno != EINTR)
        nri_connection_fail(p, "send: %s", strerror(errno));
    if (buf_too_large(&p->output))
        nri_connection_fail(p, "it does not read its responses");
    if (p->output.len == 0 && p->output.cap > IDLE_BUFFER_BYTES)
        buf_done(&p->output);
    const int r = loop_fd_start(&p->watch, p->fd, LOOP_READ | (p->output.len ? LOOP_WRITE : 0));
    if (r < 0)
        nri_connection_fail(p, "watch the socket: %s", strerror(-r));
}

void nri_connection_respond(struct nri_plugin *p, uint32_t stream, const struct ttrpc_response *response)
{
    const struct ttrpc_frame frame = { .type = TTRPC_RESPONSE, .stream = stream, .response = *response };
    struct err err = ERR_INIT;

    if (nri_mux_write(&frame, &p->output, &err) < 0)
        nri_connection_fail(p, "%s", err.msg);
    nri_connection_flush(p);
}

/* A request that is too large fails alone, so that a pod cannot disconnect a plugin. */
void nri_connection_call(struct nri_plugin *p, struct nri_call *call)
{
    const int64_t timeout_ms = p->nri->config.request_timeout_ms;
    const struct ttrpc_frame frame = {
        .type = TTRPC_REQUEST,
        .stream = p->stream ? p->stream + 2 : 1,
        .request = { "nri.pkg.api.v1alpha1.Plugin", call->method, call->request, timeout_ms * NS_PER_MS },
    };
    struct err err = ERR_INIT;

    if (nri_mux_write(&frame, &p->output, &err) < 0) {
        call->done(call, p, &(struct ttrpc_response){ .status = { TTRPC_UNKNOWN, err.msg } });
        return;
    }
    p->current = call;
    p->stream = frame.stream;
    loop_timer_start(&p->deadline, timeout_ms);
    nri_connection_flush(p);
}

static void nri_connection_call_next(struct nri_plugin *p)
{
    while (p->state == NRI_READY && !p->current && !p->failure) {
        struct nri_call *call = nri_connection_dequeue(p);

        if (!call)
            return;
        if (nri_plugin_subscribes(p, call->event))
            nri_connection_call(p, call);
        else
            call->done(call, p, NULL);
    }
}

void nri_connection_queue(struct nri_plugin *p, struct nri_call *call)
{
    list_push_back(&p->queue, &call->node);
    p->queue_len++;
    if (p->queue_len > LIMIT_NRI_QUEUED_CALLS)
        nri_connection_fail(p, "more than %d calls are waiting for it", LIMIT_NRI_QUEUED_CALLS);
    nri_connection_call_next(p);
}

/* ---- input ---- */

static void nri_connection_on_frame(struct nri_plugin *p, const struct ttrpc_frame *frame)
{
    if (frame->type == TTRPC_REQUEST) {
        nri_plugin_on_request(p, frame->stream, &frame->request);
    } else if (p->current && frame->stream == p->stream) {
        struct nri_call *call = TAKE_PTR(p->current);

        loop_timer_stop(&p->deadline);
        call->done(call, p, &frame->response);
        nri_connection_call_next(p);
    }
}

static void nri_connection_receive(struct nri_plugin *p)
{
    char bytes[READ_BYTES];
    struct err err = ERR_INIT;
    const ssize_t n = recv(p->fd, bytes, sizeof(bytes), MSG_DONTWAIT);

    if (n == 0)
        nri_connection_fail(p, "it has closed the connection");
    else if (n < 0 && errno != EAGAIN && errno != EINTR)
        nri_connection_fail(p, "%s", strerror(errno));
    if (n <= 0)
        return;
    int r = nri_mux_feed(&p->input, bytes, (size_t)n, &err);
    while (r == 0 && !p->failure) {
        AUTO(arena_unref) struct arena *arena = arena_new(2 * (size_t)TTRPC_MESSAGE_MAX_BYTES);
        struct ttrpc_frame frame;

        r = nri_mux_next(&p->input, arena, &frame, &err);
        if (r == 0)
            nri_connection_on_frame(p, &frame);
    }
    if (r < 0)
        nri_connection_fail(p, "%s", err.msg);
}

static void nri_connection_on_ready(struct loop_fd *watch, int events)
{
    struct nri_plugin *p = container_of(watch, struct nri_plugin, watch);

    if (events & LOOP_READ)
        nri_connection_receive(p);
    if (events & LOOP_WRITE)
        nri_connection_flush(p);
}

void nri_connection_open(struct nri_plugin *p, int fd)
{
    struct loop *loop = p->nri->loop;

    p->fd = fd;
    list_init(&p->queue);
    nri_mux_init(&p->input);
    buf_init(&p->output, 2 * (size_t)TTRPC_MESSAGE_MAX_BYTES);
    loop_fd_init(&p->watch, loop, "NRI plugin", nri_connection_on_ready);
    loop_defer_init(&p->close, loop, "NRI disconnect", nri_connection_on_close);
    loop_timer_init(&p->deadline, loop, "NRI deadline", nri_connection_on_deadline);
    loop_timer_start(&p->deadline, p->nri->config.registration_timeout_ms);
    nri_connection_flush(p);
}

void nri_connection_close(struct nri_plugin *p)
{
    loop_fd_stop(&p->watch);
    loop_defer_stop(&p->close);
    loop_timer_stop(&p->deadline);
    cleanup_close(&p->fd);
    nri_mux_done(&p->input);
    buf_done(&p->output);
    free(p->failure);
}
