/* SPDX-License-Identifier: Apache-2.0 */
/* parser.c - fills a request from the client's bytes, with llhttp. It does no I/O. */
#include <strings.h>

#include "base/limits.h"
#include "base/str.h"
#include "httpd_private.h"

/* Returns the result with which a callback stops llhttp. */
static int parser_refuse(struct httpd_request *r, unsigned status, const char *reason)
{
    r->refusal_status = status;
    r->refusal_reason = reason;
    return -1;
}

/* ---- The head ---- */

static bool head_may_grow(struct httpd_request *r, size_t len)
{
    const size_t total = r->target.len + r->headers.len + len;
    struct httpd *h = r->connection->listener->httpd;

    if (total <= LIMIT_HTTPD_HEAD_BYTES)
        return true;
    if (!r->has_long_head && h->long_heads < LIMIT_HTTPD_LONG_HEADS) {
        r->has_long_head = true;
        h->long_heads++;
    }
    return r->has_long_head && total <= LIMIT_HTTPD_LONG_HEAD_BYTES;
}

static int head_append(struct httpd_request *r, struct buf *part, const char *data, size_t len)
{
    if (r->has_head) /* The trailers of a chunked body are ignored. */
        return 0;
    if (!head_may_grow(r, len))
        return parser_refuse(r, 431, "the request line and the headers are too large");
    buf_add(part, data, len);
    return 0;
}

static int parser_on_target(llhttp_t *parser, const char *data, size_t len)
{
    struct httpd_request *r = parser->data;

    return head_append(r, &r->target, data, len);
}

static int parser_on_header_text(llhttp_t *parser, const char *data, size_t len)
{
    struct httpd_request *r = parser->data;

    return head_append(r, &r->headers, data, len);
}

/* It ends a name or a value. */
static int parser_on_header_text_end(llhttp_t *parser)
{
    struct httpd_request *r = parser->data;
    struct buf *text = &r->headers;

    while (text->len > 0 && (text->data[text->len - 1] == ' ' || text->data[text->len - 1] == '\t'))
        text->len--;
    return head_append(r, text, "", 1);
}

/* ---- The target ---- */

/* Appends the decoded text and a NUL byte. Returns false if the text itself has one. */
static bool append_decoded(struct buf *out, const char *text)
{
    const size_t begin = out->len;

    buf_add_percent_decoded(out, text);
    buf_putc(out, '\0');
    return strlen(out->data + begin) == out->len - begin - 1;
}

/* A client that joins a base URL and a path may send "//". Go's servers redirect it to the path with one slash. */
static void merge_slashes(char *path)
{
    char *to = path;

    for (const char *from = path; *from; from++)
        if (from[0] != '/' || from[1] != '/')
            *to++ = *from;
    *to = '\0';
}

static bool parse_query(char *query, struct buf *ret)
{
    for (char *plus = strchr(query, '+'); plus; plus = strchr(plus, '+'))
        *plus = ' ';
    while (query) {
        char *value = strsep(&query, "&");
        const char *name = strsep(&value, "=");

        if (!append_decoded(ret, name) || !append_decoded(ret, str_or(value, "")))
            return false;
    }
    return true;
}

static bool parse_target(struct httpd_request *r)
{
    AUTO(free) char *target = buf_take(&r->target);
    char *query = target;
    const char *path = strsep(&query, "?");

    if (!append_decoded(&r->path, path))
        return false;
    merge_slashes(r->path.data);
    return !query || parse_query(query, &r->query);
}

static int parser_on_head_end(llhttp_t *parser)
{
    struct httpd_request *r = parser->data;

    if (parser->http_major != 1)
        return parser_refuse(r, 505, "only HTTP/1.0 and HTTP/1.1 are supported");
    if (!parse_target(r))
        return parser_refuse(r, 400, "the URL contains a NUL byte");
    r->has_head = true;
    r->method = llhttp_method_name(parser->method);
    r->is_http_1_0 = parser->http_minor == 0;

    const char *expectation = str_or(httpd_request_header(r, "Expect"), "");
    r->expects_continue = !r->is_http_1_0 && strcasecmp(expectation, "100-continue") == 0;
    return 0;
}

/* ---- The body ---- */

/* A body that is too large is still read to its end, because many clients read no response before that. */
static int parser_on_body(llhttp_t *parser, const char *data, size_t len)
{
    struct httpd_request *r = parser->data;

    if (r->body.max_bytes == 0 || r->body_is_too_large)
        return 0;
    r->body_is_too_large = buf_receive(&r->body, data, len) < 0;
    return 0;
}

static int parser_on_message_end(llhttp_t *parser)
{
    struct httpd_request *r = parser->data;

    r->keeps_alive = !r->is_http_1_0 && llhttp_should_keep_alive(parser);
    return HPE_PAUSED; /* The following bytes are the next request, or belong to another protocol. */
}

/* ---- Input ---- */

void httpd_parser_init(struct httpd_request *r)
{
    static const llhttp_settings_t callbacks = {
        .on_url = parser_on_target,
        .on_header_field = parser_on_header_text,
        .on_header_field_complete = parser_on_header_text_end,
        .on_header_value = parser_on_header_text,
        .on_header_value_complete = parser_on_header_text_end,
        .on_headers_complete = parser_on_head_end,
        .on_body = parser_on_body,
        .on_message_complete = parser_on_message_end,
    };

    llhttp_init(&r->parser, HTTP_REQUEST, &callbacks);
    r->parser.data = r;
}

/* Returns how many of the bytes belong to this request. */
static size_t parser_execute(struct httpd_request *r, const char *data, size_t len)
{
    const llhttp_errno_t result = llhttp_execute(&r->parser, data, len);

    if (result == HPE_OK)
        return len;
    r->is_complete = true;
    if (result == HPE_PAUSED)
        return (size_t)(llhttp_get_error_pos(&r->parser) - data);
    if (!r->refusal_status)
        (void)parser_refuse(r, 400, llhttp_get_error_reason(&r->parser));
    return len;
}

/* Scripts end lines with a bare LF, and Go accepts that in a head. llhttp's own leniency misses the head's end. */
static size_t parser_feed_head(struct httpd_request *r, const char *data, size_t len)
{
    if (data[0] == '\n') {
        const char *line_end = TAKE(r->follows_cr, false) ? "\n" : "\r\n";

        (void)parser_execute(r, line_end, strlen(line_end));
        return 1;
    }
    const char *lf = memchr(data, '\n', len);
    const size_t text_len = lf ? (size_t)(lf - data) : len;

    r->follows_cr = data[text_len - 1] == '\r';
    return parser_execute(r, data, text_len);
}

size_t httpd_parser_feed(struct httpd_request *r, const char *data, size_t len)
{
    size_t used = 0;

    while (used < len && !r->is_complete) {
        if (r->has_head)
            used += parser_execute(r, data + used, len - used);
        else
            used += parser_feed_head(r, data + used, len - used);
    }
    return used;
}
