/* SPDX-License-Identifier: Apache-2.0 */
/* http2.c - one request in an HTTP/2 session: for gRPC, and if the probe or an HTTPS server selects it. No I/O. */
#include <errno.h>
#include <nghttp2/nghttp2.h>
#include <strings.h>

#include "base/mem.h"
#include "base/str.h"
#include "response.h"

struct http2 {
    nghttp2_session *session;
    struct probe_response *response;
    struct buf *out;
    int32_t stream;
    const struct buf *request_body; /* NULL: none */
    size_t sent_bytes;
    size_t head_bytes;
    int64_t body_bytes;
    bool has_received;
    struct err err; /* the first failure */
};

static bool http2_is_reading(const struct http2 *h, int32_t stream)
{
    return stream == h->stream && !h->err.code && !h->response->complete;
}

static int http2_on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *raw_name,
                           size_t name_len, const uint8_t *raw_value, size_t value_len, uint8_t flags, void *user)
{
    struct http2 *h = user;
    struct probe_response *r = h->response;
    const char *name = (const char *)raw_name, *value = (const char *)raw_value; /* Both end in a NUL. */
    int64_t number;

    (void)session;
    (void)flags;
    if (!http2_is_reading(h, frame->hd.stream_id))
        return 0;
    if (str_eq(name, "grpc-status") && str_to_i64(value, 0, INT32_MAX, &number) == 0)
        r->grpc_status = (int)number;
    if (str_eq(name, "grpc-message") && !r->grpc_message)
        r->grpc_message = xstrdup(value);
    if (r->has_head)
        return 0;
    h->head_bytes += name_len + value_len;
    if (h->head_bytes > PROBE_HEAD_BYTES)
        (void)err_set(&h->err, -EPROTO, "http2: response header list larger than advertised limit");
    else if (!nghttp2_check_header_name(raw_name, name_len))
        (void)err_set(&h->err, -EPROTO, "http2: invalid header field name \"%.80s\"", name);
    else if (str_eq(name, ":status") && str_to_i64(value, 0, INT32_MAX, &number) == 0)
        r->status = (int)number;
    else if (str_eq(name, "content-length") && str_to_i64(value, 0, INT64_MAX, &number) == 0)
        r->length = number;
    else if (str_eq(name, "location") && !r->location)
        r->location = xstrdup(value);
    else if (str_eq(name, "retry-after"))
        r->has_retry_after = true;
    return 0;
}

static int http2_on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data, size_t len,
                         void *user)
{
    struct http2 *h = user;
    struct probe_response *r = h->response;

    (void)session;
    (void)flags;
    if (!http2_is_reading(h, stream))
        return 0;
    h->body_bytes += (int64_t)len;
    if (!r->has_head)
        (void)err_set(&h->err, -EPROTO, "http2: received DATA before a HEADERS frame");
    else if (r->length >= 0 && h->body_bytes > r->length)
        (void)err_set(&h->err, -EPROTO, "net/http: server replied with more than declared Content-Length; truncated");
    else
        buf_fill(&r->body, data, len);
    return 0;
}

static int http2_on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct http2 *h = user;
    struct probe_response *r = h->response;

    (void)session;
    if (!http2_is_reading(h, frame->hd.stream_id) ||
        (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA))
        return 0;
    if (r->status / 100 == 1)
        probe_response_done(r);
    else if (r->status)
        r->has_head = true;
    else
        (void)err_set(&h->err, -EPROTO, "malformed response from server: missing status pseudo header");
    if (!(frame->hd.flags & NGHTTP2_FLAG_END_STREAM) || h->err.code)
        return 0;
    r->complete = r->has_head && h->body_bytes >= r->length;
    if (!r->complete)
        (void)err_set(&h->err, -EPROTO, "unexpected EOF");
    return 0;
}

static int http2_on_stream_close(nghttp2_session *session, int32_t stream, uint32_t code, void *user)
{
    struct http2 *h = user;

    (void)session;
    if (http2_is_reading(h, stream))
        (void)err_set(&h->err, code == NGHTTP2_REFUSED_STREAM ? -EAGAIN : -EPROTO, "stream error: stream ID %d; %s",
                      stream, nghttp2_http2_strerror(code));
    return 0;
}

static void http2_flush(struct http2 *h)
{
    const uint8_t *data;

    for (ssize_t n; (n = nghttp2_session_mem_send(h->session, &data)) > 0;)
        buf_add(h->out, data, (size_t)n);
}

static bool looks_like_http1(const char *data, size_t len)
{
    return len >= strlen("HTTP/1.") && memcmp(data, "HTTP/1.", strlen("HTTP/1.")) == 0;
}

int http2_receive(struct http2 *h, const char *data, size_t len, struct err *err)
{
    if (!h->has_received && looks_like_http1(data, len))
        return err_set(err, -EPROTO, "http2: the frame header looked like an HTTP/1.1 header");
    h->has_received = true;

    const ssize_t n = len ? nghttp2_session_mem_recv(h->session, (const uint8_t *)data, len) : 0;
    if (n > 0)
        http2_flush(h);
    if (http2_is_reading(h, h->stream) && (n <= 0 || !nghttp2_session_want_read(h->session)))
        (void)err_set(&h->err, -EPROTO, "%s", len ? "connection error: PROTOCOL_ERROR" : "unexpected EOF");
    if (h->err.code)
        err_copy(err, &h->err);
    return h->err.code;
}

static nghttp2_nv http2_field(const char *name, const char *value)
{
    return (nghttp2_nv){ (uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name), strlen(value), 0 };
}

static ssize_t http2_read_body(nghttp2_session *session, int32_t stream, uint8_t *out, size_t max_len, uint32_t *flags,
                               nghttp2_data_source *source, void *user)
{
    struct http2 *h = user;
    const size_t left = h->request_body->len - h->sent_bytes;
    const size_t len = left < max_len ? left : max_len;

    (void)session;
    (void)stream;
    (void)source;
    memcpy(out, h->request_body->data + h->sent_bytes, len);
    h->sent_bytes += len;
    if (len == left)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)len;
}

static int32_t http2_submit(nghttp2_session *session, const struct probe_request *request)
{
    const nghttp2_data_provider body = { .read_callback = http2_read_body };
    static const char *const hop_by_hop[] = { "Connection", "Proxy-Connection", "Upgrade", "Keep-Alive" };
    size_t fields_len, len = 0;
    const struct http_header *fields = probe_request_fields(request, &fields_len);
    AUTO(free) nghttp2_nv *list = xcalloc(fields_len + 3, sizeof(*list));

    list[len++] = http2_field(":authority", fields[0].value);
    list[len++] = http2_field(":method", request->grpc_message ? "POST" : "GET");
    list[len++] = http2_field(":path", probe_request_target(request));
    list[len++] = http2_field(":scheme", request->url.scheme);
    for (size_t i = 1; i < fields_len; i++)
        if (!strings_have(hop_by_hop, ARRAY_LEN(hop_by_hop), fields[i].name))
            list[len++] = http2_field(fields[i].name, fields[i].value);
    /* This puts the names in lower case. */
    return nghttp2_submit_request(session, NULL, list, len, request->grpc_message ? &body : NULL, NULL);
}

struct http2 *http2_new(const struct probe_request *request, struct probe_response *response, struct buf *out)
{
    const nghttp2_settings_entry no_push = { NGHTTP2_SETTINGS_ENABLE_PUSH, 0 };
    struct http2 *h = NEW(struct http2);
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;

    h->response = response;
    h->out = out;
    h->request_body = request->grpc_message;
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        out_of_memory();
    if (nghttp2_option_new(&option) != 0)
        out_of_memory();
    nghttp2_option_set_no_http_messaging(option, 1); /* nghttp2 refuses headers that Go accepts. */
    nghttp2_session_callbacks_set_on_header_callback(callbacks, http2_on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, http2_on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, http2_on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, http2_on_stream_close);
    if (nghttp2_session_client_new2(&h->session, callbacks, h, option) != 0)
        out_of_memory();
    if (nghttp2_submit_settings(h->session, NGHTTP2_FLAG_NONE, &no_push, 1) != 0)
        out_of_memory();
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_option_del(option);
    h->stream = http2_submit(h->session, request);
    if (h->stream < 0)
        out_of_memory();
    http2_flush(h);
    return h;
}

struct http2 *http2_free(struct http2 *h)
{
    if (!h)
        return NULL;
    nghttp2_session_del(h->session);
    free(h);
    return NULL;
}
