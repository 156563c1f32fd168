/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc.c - calls grpc.health.v1.Health/Check, and turns the response into a result as the kubelet does.
 *
 * CHECK_BROKEN means that the connection has failed. The agent decides whether to retry.
 */
#include "base/grpc.h"

#include <errno.h>
#include <zlib.h>

#include "base/grpc_frame.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "check_result.h"
#include "job.h"
#include "transport.h"

#define HEALTH_REQUEST_FIELDS(F) F(1, value, const char *, service)
PROTOBUF_DEFINE(health_request, HEALTH_REQUEST_FIELDS);

#define HEALTH_RESPONSE_FIELDS(F) F(1, value, int32_t, status)
PROTOBUF_DEFINE(health_response, HEALTH_RESPONSE_FIELDS);

#define TIMEOUT_MESSAGE "timeout: health rpc did not complete within %llds"

enum { HEALTH_SERVING = 1, GZIP_WINDOW_BITS = MAX_WBITS + 16 };

struct grpc_job {
    struct job job;
    struct arena *arena;
    struct probe_request request;
    struct buf message;
    struct transport *transport;
    long long timeout_s;
};

static void grpc_job_free(struct job *job)
{
    struct grpc_job *g = container_of(job, struct grpc_job, job);

    transport_free(g->transport);
    buf_done(&g->message);
    arena_unref(g->arena);
    free(g);
}

static void grpc_job_on_timeout(struct job *job)
{
    struct grpc_job *g = container_of(job, struct grpc_job, job);

    job_finish(job, CHECK_BAD, arena_printf(g->arena, TIMEOUT_MESSAGE, g->timeout_s));
}

static void grpc_job_fail(struct grpc_job *g, enum grpc_code code, const char *message)
{
    AUTO(free) char *status = grpc_status_text(&(struct grpc_status){ .code = code, .message = message });
    const char *text = arena_printf(g->arena, "error: health rpc probe failed: %s", status);

    if (code == GRPC_DEADLINE_EXCEEDED)
        text = arena_printf(g->arena, TIMEOUT_MESSAGE, g->timeout_s);
    if (code == GRPC_UNIMPLEMENTED)
        text = arena_printf(
            g->arena, "error: this server does not implement the grpc health protocol (grpc.health.v1.Health): %s",
            message);
    job_finish(&g->job, CHECK_BAD, text);
}

/* Some servers compress every response, although the request has not offered that. The kubelet accepts gzip. */
static int health_response_decode_gzip(const struct buf *body, struct arena *arena, struct health_response *ret,
                                       struct err *err)
{
    char message[PROBE_BODY_BYTES];
    z_stream z = {
        .next_in = (Bytef *)body->data + GRPC_FRAME_PREFIX_BYTES,
        .avail_in = (uInt)(body->len - GRPC_FRAME_PREFIX_BYTES),
        .next_out = (Bytef *)message,
        .avail_out = sizeof(message),
    };

    if (inflateInit2(&z, GZIP_WINDOW_BITS) != Z_OK)
        out_of_memory();
    const int r = inflate(&z, Z_FINISH);
    (void)inflateEnd(&z);
    if (r != Z_STREAM_END)
        return err_set(err, -EINVAL, "the compressed message is not valid gzip, or is larger than 10 KiB");
    return protobuf_decode(&health_response_message, message, sizeof(message) - z.avail_out, arena, ret, err);
}

static int health_response_decode(const struct buf *body, struct arena *arena, struct health_response *ret,
                                  struct err *err)
{
    const char *message = NULL;
    size_t len = 0;

    if (body->len >= GRPC_FRAME_PREFIX_BYTES && body->data[0] == GRPC_FRAME_COMPRESSED)
        return health_response_decode_gzip(body, arena, ret, err);
    if (grpc_frame_read(body, &message, &len, err) < 0)
        return err->code;
    return protobuf_decode(&health_response_message, message, len, arena, ret, err);
}

static void grpc_job_evaluate_message(struct grpc_job *g, const struct buf *body)
{
    static const char *const names[] = { "UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN" };
    struct health_response response = { .status = 0 };
    struct err err = ERR_INIT;

    if (health_response_decode(body, g->arena, &response, &err) < 0) {
        grpc_job_fail(g, GRPC_INTERNAL, err.msg);
        return;
    }
    if (response.status == HEALTH_SERVING) {
        job_finish(&g->job, CHECK_GOOD, "service healthy");
        return;
    }
    const char *name = names[(size_t)response.status < ARRAY_LEN(names) ? response.status : 0];
    job_finish(&g->job, CHECK_BAD, arena_printf(g->arena, "service unhealthy (responded with \"%s\")", name));
}

static void grpc_job_evaluate(struct grpc_job *g, const struct probe_response *r)
{
    AUTO(buf_done) struct buf message = BUF_TEXT;

    g->job.is_throttled = r->grpc_status == GRPC_RESOURCE_EXHAUSTED || probe_response_is_throttled(r);
    if (r->grpc_status == GRPC_OK) {
        grpc_job_evaluate_message(g, &r->body);
    } else if (r->grpc_status < 0) {
        buf_printf(&message, "unexpected HTTP status code received from server: %d", r->status);
        grpc_job_fail(g, GRPC_UNKNOWN, buf_str(&message));
    } else {
        buf_add_percent_decoded(&message, str_or(r->grpc_message, ""));
        grpc_job_fail(g, (enum grpc_code)r->grpc_status, buf_str(&message));
    }
}

static void grpc_job_break(struct grpc_job *g, const struct err *err)
{
    job_finish(&g->job, errno_is_shortage(err->code) ? CHECK_SHORTAGE : CHECK_BROKEN, err->msg);
}

static void grpc_job_on_response(void *user, const struct probe_response *r, const struct err *err)
{
    struct grpc_job *g = user;

    if (r->body.len >= PROBE_BODY_BYTES)
        grpc_job_fail(g, GRPC_RESOURCE_EXHAUSTED, "the response is larger than 10 KiB");
    else if (r->complete)
        grpc_job_evaluate(g, r);
    else if (err)
        grpc_job_break(g, err);
}

/* There is only the first connection, which the agent has established. */
static void grpc_job_on_connection(struct job *job, int fd, const struct err *unused)
{
    struct grpc_job *g = container_of(job, struct grpc_job, job);
    struct err err = ERR_INIT;

    (void)unused;
    if (transport_start(job->loop, &g->request, fd, grpc_job_on_response, g, &g->transport, &err) < 0)
        grpc_job_break(g, &err);
}

int grpc_job_new(const struct prober_command *command, struct job **ret, struct err *err)
{
    static const struct job_ops ops = { grpc_job_on_connection, grpc_job_on_timeout, grpc_job_free };
    AUTO(free) char *timeout = grpc_timeout_format(command->timeout_ms);
    const struct k8s_http_header headers[] = {
        { .name = "Content-Type", .value = "application/grpc" },
        { .name = "TE", .value = "trailers" },
        { .name = "grpc-timeout", .value = timeout },
        { .name = "Accept", .value = "" }, /* This removes the default. */
    };
    const struct k8s_http_get_action action = {
        .scheme = command->scheme,
        .path = "/grpc.health.v1.Health/Check",
        .protocol = "HTTP2",
        .http_headers = { headers, ARRAY_LEN(headers) },
    };
    struct grpc_job *g = NEW(struct grpc_job);

    g->job.ops = &ops;
    g->arena = arena_new(SIZE_MAX); /* Only a body of 10 KiB is decoded into it. */
    g->timeout_s = command->timeout_s;
    if (probe_request_init(&g->request, g->arena, &action, command->authority, false, err) < 0) {
        grpc_job_free(&g->job);
        return err->code;
    }
    buf_init(&g->message, SIZE_MAX);
    grpc_frame_write(&health_request_message, &(struct health_request){ .service = command->service }, &g->message);
    g->request.grpc_message = &g->message;
    *ret = &g->job;
    return 0;
}
