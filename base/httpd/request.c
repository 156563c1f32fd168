/* SPDX-License-Identifier: Apache-2.0 */
/* request.c - the lifetime of a request, and what its owner can read of it. */
#include <stdlib.h>
#include <strings.h>

#include "base/mem.h"
#include "base/str.h"
#include "httpd_private.h"

/* ---- Lifetime ---- */

struct httpd_request *httpd_request_new(struct httpd_connection *c)
{
    struct httpd_request *r = NEW(struct httpd_request);
    struct httpd *h = c->listener->httpd;

    *r = (struct httpd_request){ .connection = c,
                                 .target = BUF_TEXT,
                                 .headers = BUF_TEXT,
                                 .path = BUF_TEXT,
                                 .query = BUF_TEXT,
                                 .body = BUF_INIT(h->opts.body_max_bytes),
                                 .response_headers = BUF_TEXT,
                                 .response_body = BUF_TEXT };
    httpd_parser_init(r);
    return r;
}

void httpd_request_serve(struct httpd_request *r)
{
    const struct httpd_opts *opts = &r->connection->listener->httpd->opts;

    if (r->refusal_status)
        httpd_answer_text(r, r->refusal_status, "invalid request: %s\n", r->refusal_reason);
    else if (r->body_is_too_large)
        httpd_answer_text(r, 413, "the request is larger than %zu bytes\n", opts->body_max_bytes);
    else
        opts->serve(opts->user, r);
}

void httpd_request_on_end(struct httpd_request *r, void (*fn)(void *user), void *user)
{
    r->on_end = fn;
    r->on_end_user = user;
}

struct httpd_request *httpd_request_free(struct httpd_request *r)
{
    if (!r)
        return NULL;
    r->is_ending = true;
    if (r->stream)
        r->stream->free(r->stream);
    if (r->on_end)
        r->on_end(r->on_end_user);
    if (r->has_long_head)
        r->connection->listener->httpd->long_heads--;
    if (r->headers.data)
        explicit_bzero(r->headers.data, r->headers.len); /* They contain tokens. */
    buf_done(&r->target);
    buf_done(&r->headers);
    buf_done(&r->path);
    buf_done(&r->query);
    buf_done(&r->body);
    buf_done(&r->response_headers);
    buf_done(&r->response_body);
    free(r);
    return NULL;
}

/* ---- The client ---- */

unsigned httpd_request_listener(const struct httpd_request *r)
{
    return r->connection->listener->id;
}

const char *httpd_request_peer(const struct httpd_request *r)
{
    return r->connection->peer;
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

/* ---- The message ---- */

const char *httpd_request_method(const struct httpd_request *r)
{
    return r->method;
}

const char *httpd_request_path(const struct httpd_request *r)
{
    return buf_str(&r->path);
}

const struct buf *httpd_request_body(const struct httpd_request *r)
{
    return &r->body;
}

typedef int (*compare_fn)(const char *a, const char *b);

/* Returns the first value with that name from *offset on, and moves the offset behind it. Returns NULL at the end. */
static const char *pairs_find_next(const struct buf *pairs, const char *name, compare_fn compare, size_t *offset)
{
    while (*offset < pairs->len) {
        const char *candidate = pairs->data + *offset;

        *offset += strlen(candidate) + 1;
        const char *value = pairs->data + *offset;

        *offset += strlen(value) + 1;
        if (compare(candidate, name) == 0)
            return value;
    }
    return NULL;
}

static char **pairs_find_all(const struct buf *pairs, const char *name, compare_fn compare)
{
    char **values = strv_new();
    size_t offset = 0;

    for (const char *value; (value = pairs_find_next(pairs, name, compare, &offset));)
        strv_push(&values, value);
    return values;
}

const char *httpd_request_query(const struct httpd_request *r, const char *name)
{
    size_t offset = 0;

    return pairs_find_next(&r->query, name, strcmp, &offset);
}

char **httpd_request_queries(const struct httpd_request *r, const char *name)
{
    return pairs_find_all(&r->query, name, strcmp);
}

const char *httpd_request_header(const struct httpd_request *r, const char *name)
{
    size_t offset = 0;

    return pairs_find_next(&r->headers, name, strcasecmp, &offset);
}

char **httpd_request_headers(const struct httpd_request *r, const char *name)
{
    return pairs_find_all(&r->headers, name, strcasecmp);
}
