/* SPDX-License-Identifier: Apache-2.0 */
/* http1.c - parses an HTTP/1 response piece by piece. It holds one header field at a time. Pure. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "http_syntax.h"
#include "response.h"

#define CHUNK_LINE_BYTES     (4 * KIB)   /* also the limit of all trailers together */
#define CHUNK_OVERHEAD_BYTES (16 * KIB)  /* by which the framing may outgrow the data */
#define KEPT_BYTES           (128 * KIB) /* of a line or field; more than any Location that is followed */

enum http1_state { IN_STATUS, IN_HEADERS, IN_BODY, IN_CHUNK_SIZE, IN_CHUNK, IN_CHUNK_END, IN_TRAILERS };

struct http1 {
    struct probe_response *response;
    enum http1_state state;
    struct buf line;  /* the incomplete line */
    struct buf field; /* the last field, which the next line may continue */
    size_t budget;    /* bytes that the lines of this state may still have */
    uint64_t left;    /* bytes of the body or chunk that are still to come */
    uint64_t overhead;
    bool after_crlf; /* The previous line did not end in a bare LF. */
    struct http1_head {
        bool version_1_0, chunked, bad_trailer;
        size_t length_digits; /* Repeated lengths must have the same spelling. */
    } head;
};

static void http1_enter(struct http1 *h, enum http1_state state, size_t budget)
{
    h->state = state;
    h->budget = budget;
}

/* Drops the middle of a long line or field. What remains has the same line ending, and is just as valid. */
static void http1_shorten(struct buf *text)
{
    const size_t end = strlen("\r\n");

    if (text->len <= KEPT_BYTES + end)
        return;
    if (!http_is_field_value(text->data + KEPT_BYTES, text->len - end - KEPT_BYTES))
        text->data[KEPT_BYTES - 1] = '\0';
    memmove(text->data + KEPT_BYTES, text->data + text->len - end, end + 1);
    text->len = KEPT_BYTES + end;
}

/* ---- status line and headers ---- */

static int http1_status_line(struct http1 *h, const char *line, struct err *err)
{
    const char *code = strchr(line, ' ');

    if (!code)
        return err_set(err, -EPROTO, "malformed HTTP response \"%.80s\"", line);
    if (code - line != (ptrdiff_t)strlen("HTTP/1.1") || !str_has_prefix(line, "HTTP/") ||
        !isdigit((unsigned char)line[5]) || line[6] != '.' || !isdigit((unsigned char)line[7]))
        return err_set(err, -EPROTO, "malformed HTTP version \"%.*s\"", (int)(code - line), line);
    code += strspn(code, " ");
    if (strspn(code, "0123456789") != 3 || strcspn(code, " ") != 3)
        return err_set(err, -EPROTO, "malformed HTTP status code \"%.*s\"", (int)strcspn(code, " "), code);
    probe_response_done(h->response); /* It may hold an informational response. */
    h->response->status = (code[0] - '0') * 100 + (code[1] - '0') * 10 + (code[2] - '0');
    h->head =
        (struct http1_head){ .version_1_0 = strncmp(line, "HTTP/1.1", 8) < 0 && !str_has_prefix(line, "HTTP/0.0") };
    h->state = IN_HEADERS;
    return 0;
}

static int http1_header(struct http1 *h, const char *name, const char *value, struct err *err)
{
    struct probe_response *r = h->response;
    uint64_t length;

    if (strcasecmp(name, "Content-Length") == 0) {
        if (str_to_u64(value, INT64_MAX, &length) < 0)
            return err_set(err, -EPROTO, "bad Content-Length \"%.80s\"", value);
        if (r->length >= 0 && (r->length != (int64_t)length || h->head.length_digits != strlen(value)))
            return err_set(err, -EPROTO, "http: message cannot contain multiple Content-Length headers");
        r->length = (int64_t)length;
        h->head.length_digits = strlen(value);
    } else if (strcasecmp(name, "Transfer-Encoding") == 0 && !h->head.version_1_0) {
        if (h->head.chunked)
            return err_set(err, -EPROTO, "too many transfer encodings");
        if (strcasecmp(value, "chunked") != 0)
            return err_set(err, -EPROTO, "unsupported transfer encoding: \"%.80s\"", value);
        h->head.chunked = true;
    } else if (strcasecmp(name, "Trailer") == 0) {
        if (http_has_token(value, "Content-Length") || http_has_token(value, "Transfer-Encoding") ||
            http_has_token(value, "Trailer"))
            h->head.bad_trailer = true;
    } else if (strcasecmp(name, "Location") == 0 && !r->location) {
        r->location = xstrdup(value);
    } else if (strcasecmp(name, "Retry-After") == 0) {
        r->has_retry_after = true;
    }
    return 0;
}

static int http1_end_field(struct http1 *h, struct err *err)
{
    char *name = h->field.data;
    size_t len = 0;

    if (!h->field.len)
        return 0;
    while (http_is_alnum_or(name[len], HTTP_TOKEN_MARKS " "))
        len++;
    if (len == 0 || name[len] != ':' || !http_is_field_value(name, h->field.len))
        return err_set(err, -EPROTO, "malformed MIME header line: \"%.80s\"", name);
    name[len++] = '\0';
    int r = h->state == IN_HEADERS ? http1_header(h, name, name + len + strspn(name + len, " \t"), err) : 0;
    buf_clear(&h->field);
    return r;
}

static int http1_end_head(struct http1 *h, struct err *err)
{
    struct probe_response *r = h->response;

    if (h->head.chunked && h->head.bad_trailer)
        return err_set(err, -EPROTO, "bad trailer key");
    if (r->status / 100 == 1 && r->status != 101) {
        h->state = IN_STATUS;
        return 0;
    }
    if (r->status == 101 || r->status == 204 || r->status == 304)
        r->length = 0;
    else if (h->head.chunked)
        r->length = -1;
    r->has_head = true;
    r->complete = r->length == 0;
    h->left = r->length < 0 ? UINT64_MAX : (uint64_t)r->length;
    http1_enter(h, h->head.chunked ? IN_CHUNK_SIZE : IN_BODY, CHUNK_LINE_BYTES);
    return 0;
}

/* Takes a line of the headers or trailers. */
static int http1_field_line(struct http1 *h, const char *line, size_t len, bool crlf, struct err *err)
{
    const bool continues = len && isblank((unsigned char)line[0]);

    if (continues && !h->field.len)
        return err_set(err, -EPROTO, "malformed MIME header initial line: \"%.80s\"", line);
    if (!continues) {
        if (http1_end_field(h, err) < 0)
            return -EPROTO;
    }
    if (len == 0 && h->state == IN_HEADERS)
        return http1_end_head(h, err);
    if (len == 0) {
        h->response->complete = crlf && h->after_crlf;
        return h->response->complete ? 0 : err_set(err, -EPROTO, "http: the trailer does not end in CRLF");
    }
    if (!continues && !memchr(line, ':', len))
        return err_set(err, -EPROTO, "malformed MIME header: missing colon: \"%.80s\"", line);
    if (continues)
        buf_putc(&h->field, ' ');
    line = http_trim(line, &len);
    buf_add(&h->field, line, len);
    http1_shorten(&h->field);
    return 0;
}

/* ---- body ---- */

static int http1_chunk_size(struct http1 *h, const char *line, size_t len, bool crlf, struct err *err)
{
    size_t digits = 0;

    if (!crlf || memchr(line, '\r', len))
        return err_set(err, -EPROTO, "%s", crlf ? "invalid CR in chunked line" : "chunked line ends with bare LF");
    for (h->left = 0; digits < 16 && http_hex_digit(line[digits]) >= 0; digits++)
        h->left = h->left << 4 | (uint64_t)http_hex_digit(line[digits]);
    if (digits == 0 || (line[digits] != ';' && digits + strspn(line + digits, " \t") != len))
        return err_set(err, -EPROTO, "invalid byte in chunk length");
    const uint64_t allowance = 16 + 2 * (h->left < CHUNK_OVERHEAD_BYTES ? h->left : CHUNK_OVERHEAD_BYTES);
    h->overhead += len + strlen("\r\n");
    h->overhead -= allowance < h->overhead ? allowance : h->overhead;
    if (h->left && h->overhead > CHUNK_OVERHEAD_BYTES)
        return err_set(err, -EPROTO, "chunked encoding contains too much non-data");
    http1_enter(h, h->left ? IN_CHUNK : IN_TRAILERS, CHUNK_LINE_BYTES);
    return 0;
}

/* Returns the number of bytes that it has taken. */
static size_t http1_take_data(struct http1 *h, const char *data, size_t len)
{
    const size_t n = len < h->left ? len : (size_t)h->left;

    buf_fill(&h->response->body, data, n);
    h->left -= n;
    if (h->left == 0 && h->state == IN_CHUNK)
        http1_enter(h, IN_CHUNK_END, strlen("\r\n"));
    else if (h->left == 0)
        h->response->complete = true;
    return n;
}

/* ---- lines ---- */

static int http1_end_line(struct http1 *h, struct err *err)
{
    char *line = h->line.data;
    const bool crlf = h->line.len >= 2 && line[h->line.len - 2] == '\r';
    const size_t len = h->line.len - 1 - crlf;
    int r = 0;

    line[len] = '\0';
    if (h->state == IN_STATUS)
        r = http1_status_line(h, line, err);
    else if (h->state == IN_CHUNK_SIZE)
        r = http1_chunk_size(h, line, len, crlf, err);
    else if (h->state != IN_CHUNK_END)
        r = http1_field_line(h, line, len, crlf, err);
    else if (crlf)
        http1_enter(h, IN_CHUNK_SIZE, CHUNK_LINE_BYTES);
    else
        r = err_set(err, -EPROTO, "malformed chunked encoding");
    h->after_crlf = crlf;
    buf_clear(&h->line);
    return r;
}

static int http1_parse(struct http1 *h, const char *data, size_t len, struct err *err)
{
    for (size_t n; len && !h->response->complete; data += n, len -= n) {
        if (h->state == IN_BODY || h->state == IN_CHUNK) {
            n = http1_take_data(h, data, len);
            continue;
        }
        const char *end = memchr(data, '\n', len);
        n = end ? (size_t)(end - data) + 1 : len;
        if (n > h->budget && h->response->has_head)
            return err_set(err, -EPROTO, "malformed chunked encoding");
        if (n > h->budget)
            return err_set(err, -EPROTO, "server response headers exceeded %d bytes; aborted", (int)PROBE_HEAD_BYTES);
        h->budget -= n;
        buf_add(&h->line, data, n);
        http1_shorten(&h->line);
        if (end) {
            if (http1_end_line(h, err) < 0)
                return -EPROTO;
        }
    }
    return 0;
}

int http1_receive(struct http1 *h, const char *data, size_t len, struct err *err)
{
    int r = 0;

    if (len)
        r = http1_parse(h, data, len, err);
    else if (h->state == IN_BODY && h->response->length < 0)
        h->response->complete = true;
    else if (h->state == IN_STATUS && h->budget == PROBE_HEAD_BYTES)
        return err_set(err, -EPROTO, "EOF");
    else
        r = err_set(err, -EPROTO, "unexpected EOF");
    if (r < 0 && !h->response->has_head)
        (void)err_wrap(err, "net/http: HTTP/1.x transport connection broken");
    return r;
}

struct http1 *http1_new(struct probe_response *response)
{
    struct http1 *h = NEW(struct http1);

    *h = (struct http1){ .response = response, .line = BUF_TEXT, .field = BUF_TEXT, .budget = PROBE_HEAD_BYTES };
    return h;
}

struct http1 *http1_free(struct http1 *h)
{
    if (!h)
        return NULL;
    buf_done(&h->line);
    buf_done(&h->field);
    free(h);
    return NULL;
}
