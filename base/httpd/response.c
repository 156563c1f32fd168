/* SPDX-License-Identifier: Apache-2.0 */
/*
 * response.c - stores the owner's response in its request, and formats it piece by piece when the connection asks.
 * So the owner's call never reaches the network, and never ends the request.
 */
#include <time.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "httpd_private.h"

enum {
    CHUNK_BYTES = 64 * 1024,
    COPIED_BODY_BYTES = 16 * 1024, /* A body up to this size is sent together with its head. */
};

/* ---- The owner's calls ---- */

void httpd_answer_header(struct httpd_request *r, const char *name, const char *value)
{
    if (!strpbrk(value, "\r\n"))
        buf_printf(&r->response_headers, "%s: %s\r\n", name, value);
}

static void response_set_status(struct httpd_request *r, unsigned status, const char *content_type)
{
    if (content_type)
        httpd_answer_header(r, "Content-Type", content_type);
    r->status = status;
    if (!r->is_ending)
        httpd_connection_wake(r->connection);
}

void httpd_answer(struct httpd_request *r, unsigned status, const char *content_type, const char *body, size_t len)
{
    if (len > 0)
        buf_add(&r->response_body, body, len);
    response_set_status(r, status, content_type);
}

void httpd_answer_take(struct httpd_request *r, unsigned status, const char *content_type, struct buf *body)
{
    r->response_body = *body;
    buf_init(body, body->max_bytes);
    response_set_status(r, status, content_type);
}

void httpd_answer_text(struct httpd_request *r, unsigned status, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    buf_vprintf(&r->response_body, fmt, ap);
    va_end(ap);
    response_set_status(r, status, "text/plain; charset=utf-8");
}

void httpd_answer_upgrade(struct httpd_request *r, const char *protocol, httpd_upgrade_fn fn, void *user)
{
    if (r->is_http_1_0) {
        buf_clear(&r->response_headers);
        httpd_answer_text(r, 400, "the request does not allow an upgrade\n");
        return;
    }
    r->upgrade = fn;
    r->upgrade_user = user;
    httpd_answer_header(r, "Upgrade", protocol);
    response_set_status(r, 101, NULL);
}

void httpd_answer_body(struct httpd_request *r, const char *content_type, struct httpd_body *body)
{
    body->request = r;
    if (r->is_ending) {
        body->free(body);
        return;
    }
    r->stream = body;
    response_set_status(r, 200, content_type);
}

void httpd_body_wake(struct httpd_body *b)
{
    struct httpd_request *r = b->request;

    r->stream_pause = 0;
    if (!r->is_ending)
        httpd_connection_wake(r->connection);
}

/* ---- Formatting ---- */

static const char *status_reason(unsigned status)
{
    static const struct {
        unsigned status;
        const char *reason;
    } reasons[] = {
        { 101, "Switching Protocols" },
        { 200, "OK" },
        { 400, "Bad Request" },
        { 401, "Unauthorized" },
        { 403, "Forbidden" },
        { 404, "Not Found" },
        { 405, "Method Not Allowed" },
        { 413, "Content Too Large" },
        { 422, "Unprocessable Content" },
        { 429, "Too Many Requests" },
        { 431, "Request Header Fields Too Large" },
        { 500, "Internal Server Error" },
        { 503, "Service Unavailable" },
        { 505, "HTTP Version Not Supported" },
    };

    for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
        if (reasons[i].status == status)
            return reasons[i].reason;
    return "Error";
}

static void format_date(struct buf *out)
{
    const time_t now = clock_wall_ns() / NS_PER_S;
    char line[64];
    struct tm utc;

    if (strftime(line, sizeof(line), "Date: %a, %d %b %Y %H:%M:%S GMT\r\n", gmtime_r(&now, &utc)) > 0)
        buf_puts(out, line);
}

static void format_head(const struct httpd_request *r, struct buf *out)
{
    buf_printf(out, "HTTP/1.1 %u %s\r\n", r->status, status_reason(r->status));
    format_date(out);
    buf_puts(out, buf_str(&r->response_headers));
    if (r->upgrade) {
        buf_puts(out, "Connection: Upgrade\r\n\r\n");
        return;
    }
    if (!r->keeps_alive)
        buf_puts(out, "Connection: close\r\n");
    if (!r->stream)
        buf_printf(out, "Content-Length: %zu\r\n", r->response_body.len);
    else if (!r->is_http_1_0)
        buf_puts(out, "Transfer-Encoding: chunked\r\n");
    buf_puts(out, "\r\n");
}

static void response_begin(struct httpd_request *r, struct buf *out)
{
    format_head(r, out);
    r->response_stage = RESPONSE_DONE;
    if (str_eq(r->method, "HEAD"))
        return;
    if (r->stream || r->response_body.len > COPIED_BODY_BYTES)
        r->response_stage = RESPONSE_BODY;
    else
        buf_add(out, buf_str(&r->response_body), r->response_body.len);
}

static void format_chunk(const struct httpd_request *r, const struct buf *data, struct buf *out)
{
    if (!r->is_http_1_0)
        buf_printf(out, "%zx\r\n", data->len);
    buf_add(out, buf_str(data), data->len);
    if (!r->is_http_1_0)
        buf_puts(out, "\r\n");
}

static void response_read_stream(struct httpd_request *r, struct buf *out)
{
    static const struct buf last_chunk = BUF_TEXT;
    struct buf *chunk = &r->response_body;
    const int outcome = r->stream->read(r->stream, chunk, CHUNK_BYTES);

    if (chunk->len > 0)
        format_chunk(r, chunk, out);
    buf_clear(chunk);
    if (outcome == HTTPD_BODY_SOON || outcome == HTTPD_BODY_WAIT) {
        r->stream_pause = outcome;
    } else if (outcome == HTTPD_BODY_END) {
        format_chunk(r, &last_chunk, out);
        r->response_stage = RESPONSE_DONE;
    } else if (outcome < 0) { /* Without the last chunk, the client sees that the body is incomplete. */
        r->keeps_alive = false;
        r->response_stage = RESPONSE_DONE;
    }
}

bool httpd_response_fill(struct httpd_request *r, struct buf *out)
{
    if (!r->status || r->stream_pause || r->response_stage == RESPONSE_DONE)
        return false;
    if (r->response_stage == RESPONSE_HEAD) {
        response_begin(r, out);
    } else if (r->stream) {
        response_read_stream(r, out);
    } else {
        buf_done(out);
        *out = TAKE(r->response_body, (struct buf)BUF_TEXT);
        r->response_stage = RESPONSE_DONE;
    }
    return true;
}
