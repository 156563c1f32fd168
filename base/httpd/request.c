/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request.c - one request: it is handed to the owner when it is complete, and the HTTP library is held until there is
 * an answer. Answers are queued from within the library's calls alone.
 */
#include <errno.h>
#include <fcntl.h>
#include <gnutls/x509.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/str.h"
#include "httpd_private.h"

enum { STREAM_BYTES = 64 * 1024 };

/* ---- the request ---- */

unsigned httpd_request_listener(const struct httpd_request *r)
{
    return r->listener;
}

const char *httpd_request_method(const struct httpd_request *r)
{
    return r->method;
}

const char *httpd_request_path(const struct httpd_request *r)
{
    return r->path;
}

const struct buf *httpd_request_body(const struct httpd_request *r)
{
    return &r->body;
}

const char *httpd_request_peer(const struct httpd_request *r)
{
    return r->connection->peer;
}

void httpd_request_vouch(struct httpd_request *r)
{
    r->connection->standing = HTTPD_VOUCHED;
}

void httpd_request_doubt(struct httpd_request *r)
{
    r->connection->standing = HTTPD_DOUBTED;
}

bool httpd_request_is_doubted(const struct httpd_request *r)
{
    return r->connection->standing == HTTPD_DOUBTED;
}

static const char *value_of(const struct httpd_request *r, enum MHD_ValueKind kind, const char *name)
{
    const char *value = NULL;
    size_t len;

    if (MHD_lookup_connection_value_n(r->mhd, kind, name, strlen(name), &value, &len) == MHD_NO)
        return NULL;
    return str_or(value, ""); /* "?follow" has no value at all */
}

const char *httpd_request_query(const struct httpd_request *r, const char *name)
{
    return value_of(r, MHD_GET_ARGUMENT_KIND, name);
}

const char *httpd_request_header(const struct httpd_request *r, const char *name)
{
    return value_of(r, MHD_HEADER_KIND, name);
}

struct collected {
    const char *name;
    char **values;
};

static enum MHD_Result collect(void *user, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct collected *c = user;

    if (kind == MHD_HEADER_KIND ? !strcasecmp(name, c->name) : str_eq(name, c->name))
        strv_push(&c->values, str_or(value, ""));
    return MHD_YES;
}

char **httpd_request_queries(const struct httpd_request *r, const char *name)
{
    struct collected c = { .name = name, .values = strv_new() };

    (void)MHD_get_connection_values(r->mhd, MHD_GET_ARGUMENT_KIND, collect, &c);
    return c.values;
}

char **httpd_request_headers(const struct httpd_request *r, const char *name)
{
    struct collected c = { .name = name, .values = strv_new() };

    (void)MHD_get_connection_values(r->mhd, MHD_HEADER_KIND, collect, &c);
    return c.values;
}

bool httpd_request_certificate(const struct httpd_request *r, unsigned i, const void **ret, size_t *ret_len)
{
    gnutls_session_t session = r->connection->session;
    unsigned len = 0;
    const gnutls_datum_t *raw = session ? gnutls_certificate_get_peers(session, &len) : NULL;

    if (!raw || i >= len)
        return false;
    *ret = raw[i].data;
    *ret_len = raw[i].size;
    return true;
}

void httpd_request_on_end(struct httpd_request *r, void (*fn)(void *user), void *user)
{
    r->on_end = fn;
    r->on_end_user = user;
}

/* ---- waiting ---- */

static void httpd_request_suspend(struct httpd_request *r)
{
    r->suspended = true;
    MHD_suspend_connection(r->mhd);
}

static void httpd_request_resume(struct httpd_request *r)
{
    if (!r->suspended)
        return;
    r->suspended = false;
    MHD_resume_connection(r->mhd);
    httpd_run_soon(r->httpd);
}

/* The owner's part is over at once; the library gets the answer when it calls next. */
void httpd_request_leave(struct httpd_request *r)
{
    r->gone = true;
    if (r->stream)
        r->stream->free(r->stream);
    r->stream = NULL;
    if (r->on_end)
        TAKE_PTR(r->on_end)(r->on_end_user);
    httpd_request_resume(r);
}

void httpd_request_client_ended(struct httpd_request *r)
{
    if (r->idle)
        httpd_request_leave(r);
}

/* ---- answers ---- */

void httpd_answer_header(struct httpd_request *r, const char *name, const char *value)
{
    if (!r->headers)
        r->headers = strv_new();
    strv_push(&r->headers, name);
    strv_push(&r->headers, value);
}

static void httpd_request_queue(struct httpd_request *r, unsigned status, const char *content_type,
                                struct MHD_Response *response)
{
    if (r->gone) {
        MHD_destroy_response(response);
        return;
    }
    if (content_type)
        (void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, content_type);
    for (char **h = r->headers; h && *h; h += 2)
        (void)MHD_add_response_header(response, h[0], h[1]);
    r->response = response;
    r->status = status;
    httpd_request_resume(r);
}

void httpd_answer(struct httpd_request *r, unsigned status, const char *content_type, const char *body, size_t len)
{
    httpd_request_queue(r, status, content_type,
                        MHD_create_response_from_buffer(len, (void *)body, MHD_RESPMEM_MUST_COPY));
}

void httpd_answer_take(struct httpd_request *r, unsigned status, const char *content_type, struct buf *body)
{
    const size_t len = body->len;
    char *data = buf_take(body);
    struct MHD_Response *response = MHD_create_response_from_buffer(len, data, MHD_RESPMEM_MUST_FREE);

    if (!response)
        free(data);
    httpd_request_queue(r, status, content_type, response);
}

void httpd_answer_text(struct httpd_request *r, unsigned status, const char *fmt, ...)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    va_list ap;

    va_start(ap, fmt);
    buf_vprintf(&text, fmt, ap);
    va_end(ap);
    httpd_answer(r, status, "text/plain; charset=utf-8", buf_str(&text), text.len);
}

/* A slow reader is not a dead client. */
static void be_patient(struct httpd_request *r)
{
    (void)MHD_set_connection_option(r->mhd, MHD_CONNECTION_OPTION_TIMEOUT, (unsigned)LIMIT_HTTPD_STALL_S);
    r->connection->stall_s = LIMIT_HTTPD_STALL_S;
}

/* ---- a body that comes by and by ---- */

/* The library wants more of the body: 0: it has to wait. */
static ssize_t httpd_request_on_stream(void *user, uint64_t pos, char *out, size_t max)
{
    struct httpd_request *r = user;

    (void)pos;
    if (!r->ready.len) {
        int outcome = r->stream ? r->stream->read(r->stream, &r->ready, STREAM_BYTES) : -EPIPE;
        if (outcome == HTTPD_BODY_WAIT && (r->connection->in_ended || r->connection->stage != HTTPD_OPEN))
            outcome = -EPIPE;
        if (outcome == HTTPD_BODY_SOON || outcome == HTTPD_BODY_WAIT) {
            r->idle = outcome == HTTPD_BODY_WAIT;
            httpd_request_suspend(r);
            return 0;
        }
        if (outcome < 0)
            return MHD_CONTENT_READER_END_WITH_ERROR;
        if (outcome == HTTPD_BODY_END && !r->ready.len)
            return MHD_CONTENT_READER_END_OF_STREAM;
    }
    size_t len = r->ready.len < max ? r->ready.len : max;
    memcpy(out, buf_str(&r->ready), len);
    buf_consume(&r->ready, len);
    return (ssize_t)len;
}

void httpd_answer_body(struct httpd_request *r, const char *content_type, struct httpd_body *body)
{
    body->request = r;
    if (r->gone) {
        body->free(body);
        return;
    }
    r->stream = body;
    httpd_request_queue(
        r, MHD_HTTP_OK, content_type,
        MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, STREAM_BYTES, httpd_request_on_stream, r, NULL));
}

void httpd_body_wake(struct httpd_body *b)
{
    b->request->idle = false;
    httpd_request_resume(b->request);
}

/* ---- upgrade ---- */

/* The library would lend its socket for as long as the stream lasts. A copy of it is the owner's for good, and the
 * library's part ends here. */
static void httpd_request_on_upgrade(void *user, struct MHD_Connection *connection, void *con_cls, const char *more,
                                     size_t more_len, MHD_socket fd, struct MHD_UpgradeResponseHandle *handle)
{
    struct httpd_request *r = user;
    int copy = fcntl(fd, F_DUPFD_CLOEXEC, 3);

    (void)connection;
    (void)con_cls;
    if (copy >= 0)
        r->upgrade(r->upgrade_user, copy, more, more_len);
    (void)MHD_upgrade_action(handle, MHD_UPGRADE_ACTION_CLOSE);
    httpd_run_soon(r->httpd);
}

void httpd_answer_upgrade(struct httpd_request *r, const char *protocol, httpd_upgrade_fn fn, void *user)
{
    r->upgrade = fn;
    r->upgrade_user = user;
    httpd_answer_header(r, MHD_HTTP_HEADER_UPGRADE, protocol);
    httpd_request_queue(r, MHD_HTTP_SWITCHING_PROTOCOLS, NULL,
                        MHD_create_response_for_upgrade(httpd_request_on_upgrade, r));
}

/* ---- the library's calls ---- */

/* To be called from within the library's call alone. */
static enum MHD_Result send_response(struct httpd_request *r)
{
    struct MHD_Response *response = TAKE_PTR(r->response);

    if (r->stream || r->status == MHD_HTTP_SWITCHING_PROTOCOLS)
        be_patient(r);
    enum MHD_Result done = MHD_queue_response(r->mhd, r->status, response);
    MHD_destroy_response(response);
    if (done == MHD_NO && r->status == MHD_HTTP_SWITCHING_PROTOCOLS) {
        r->headers = strv_free(r->headers);
        httpd_answer_text(r, MHD_HTTP_BAD_REQUEST, "the request does not allow an upgrade\n");
        return send_response(r);
    }
    return done;
}

enum MHD_Result httpd_request_advance(struct httpd_request *r, const char *upload, size_t *upload_len)
{
    size_t body_max_bytes = r->httpd->opts.body_max_bytes;

    if (r->gone)
        return MHD_NO;
    if (*upload_len) {
        r->too_large = r->too_large || (body_max_bytes && buf_receive(&r->body, upload, *upload_len) < 0);
        *upload_len = 0;
        return MHD_YES;
    }
    if (!r->served) {
        r->served = true;
        if (r->too_large)
            httpd_answer_text(r, MHD_HTTP_CONTENT_TOO_LARGE, "the request is larger than %zu bytes\n", body_max_bytes);
        else
            r->httpd->opts.serve(r->httpd->opts.user, r);
    }
    if (r->response)
        return send_response(r);
    httpd_request_suspend(r);
    return MHD_YES;
}

void httpd_request_free(struct httpd_request *r)
{
    if (r->on_end)
        r->on_end(r->on_end_user);
    if (r->stream)
        r->stream->free(r->stream);
    if (r->response)
        MHD_destroy_response(r->response);
    httpd_connection_carry(r->connection, NULL);
    buf_done(&r->body);
    buf_done(&r->ready);
    strv_free(r->headers);
    list_remove(&r->node);
    free(r->method);
    free(r->path);
    free(r);
}

/* A client that joins a base URL and a path may send "//". Go's servers redirect it to the path with one slash. */
static char *with_single_slashes(const char *path)
{
    char *ret = xstrdup(path), *to = ret;

    for (; *path; path++)
        if (path[0] != '/' || path[1] != '/')
            *to++ = *path;
    *to = '\0';
    return ret;
}

struct httpd_request *httpd_request_new(struct httpd *h, struct MHD_Connection *connection, const char *method,
                                        const char *path)
{
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct httpd_request *r;

    if (!info->socket_context)
        return NULL;
    r = NEW(struct httpd_request);
    *r = (struct httpd_request){ .httpd = h,
                                 .mhd = connection,
                                 .connection = info->socket_context,
                                 .method = xstrdup(method),
                                 .path = with_single_slashes(path) };
    r->listener = r->connection->listener->id;
    buf_init(&r->body, h->opts.body_max_bytes);
    r->ready = (struct buf)BUF_TEXT; /* a read brings little more than STREAM_BYTES */
    list_push_back(&h->requests, &r->node);
    httpd_connection_carry(r->connection, r);
    return r;
}
