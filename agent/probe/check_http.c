/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check_http.c - HTTP GET checks.
 *
 * Redirects are followed as long as they stay on the same host. No more of the body is read than is reported.
 */
#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "check_private.h"

#define BODY_BYTES    (10 * 1024)
#define REDIRECTS_MAX 10

struct http_check {
    struct check check;      /* first */
    struct arena *arena;     /* of the strings */
    struct plain_call plain; /* the first question, where a few lines will do */
    struct http_call call;   /* all others */
    struct http_header *headers;
    size_t headers_len;
    const char *authority, *url;
    struct buf body;
    int64_t end_ms; /* 0: no limit */
    int redirects;
    bool hook;
    bool fell_back; /* from https to http */
};

static void http_check_free(struct check *c)
{
    struct http_check *h = container_of(c, struct http_check, check);

    plain_stop(&h->plain);
    buf_done(&h->plain.question);
    buf_done(&h->plain.answer);
    http_call_cancel(&h->call);
    buf_done(&h->body);
    arena_unref(h->arena);
    free(h);
}

static void http_check_ask(struct http_check *h)
{
    int64_t left_ms = h->end_ms - clock_boot_ms();
    struct err err = ERR_INIT;
    const struct http_request request = {
        .method = "GET",
        .url = h->url,
        .headers = h->headers,
        .headers_len = h->headers_len,
        .tls = h->check.all->tls,
        .total_timeout_ms = !h->end_ms    ? 0
                            : left_ms > 0 ? left_ms
                                          : 1,
        .body_max_bytes = SIZE_MAX,
    };

    buf_clear(&h->body);
    if (http_call_start(&h->call, h->check.all->http, &request, &err) < 0)
        check_end_later(&h->check, check_failure(err.code), xasprintf("Get \"%s\": %s", str_or(h->url, ""), err.msg));
}

static void http_check_drop_header(struct http_check *h, const char *name)
{
    size_t kept = 0;

    for (size_t i = 0; i < h->headers_len; i++)
        if (strcasecmp(h->headers[i].name, name) != 0)
            h->headers[kept++] = h->headers[i];
    h->headers_len = kept;
}

/* ---- an answer ---- */

static void http_check_judge(struct http_check *h, int status)
{
    AUTO(free) char *body = check_message(h->body.data, h->body.len);
    AUTO(free) char *text = NULL;

    if (h->fell_back) {
        text =
            xasprintf("request to HTTPS lifecycle hook %s got HTTP response, retry with HTTP succeeded", h->authority);
        check_end(&h->check, CHECK_WARNING, text);
    } else if (h->hook || (status >= 200 && status < 300)) {
        check_end(&h->check, CHECK_GOOD, body);
    } else if (status >= 300 && status < 400) {
        text = xasprintf("Probe terminated redirects, Response body: %s", body);
        check_end(&h->check, CHECK_WARNING, text);
    } else {
        text = xasprintf("HTTP probe failed with statuscode: %d", status);
        check_end(&h->check, CHECK_BAD, text);
    }
}

/* The host's name or address in a URL, without its port. */
static size_t url_host(const char *url, const char **ret)
{
    const char *host = strstr(url, "://");

    host = host ? host + strlen("://") : url;
    *ret = host;
    return *host == '[' ? strcspn(host, "]") : strcspn(host, ":/?#");
}

static bool same_host(const char *a, const char *b)
{
    const char *host_a, *host_b;
    size_t len = url_host(a, &host_a);

    return len == url_host(b, &host_b) && strncasecmp(host_a, host_b, len) == 0;
}

/* The answer is complete, as far as it is needed. location: of a redirect; NULL: none. */
static void http_check_take(struct http_check *h, int status, const char *location)
{
    AUTO(free) char *to = location ? http_url_resolve(h->url, location) : NULL;
    bool redirects = (status >= 301 && status <= 303) || status == 307 || status == 308; /* Go follows no others */

    if (!redirects || !to || !same_host(to, h->url)) {
        http_check_judge(h, status);
    } else if (++h->redirects >= REDIRECTS_MAX) {
        AUTO(free) char *text = xasprintf("Get \"%s\": stopped after %d redirects", to, REDIRECTS_MAX);

        check_end(&h->check, CHECK_BAD, text);
    } else {
        if (strstr(location, "://"))
            http_check_drop_header(h, "Host"); /* the other place has a name of its own */
        h->url = arena_strdup(h->arena, to);
        http_check_ask(h);
    }
}

static void http_check_answered(struct http_check *h)
{
    int status = http_call_status(&h->call);
    AUTO(free) char *location = xstrdup(http_call_header(&h->call, "Location"));

    http_call_cancel(&h->call);
    http_check_take(h, status, location);
}

static enum http_data http_check_on_data(struct http_call *call, const void *data, size_t len)
{
    struct http_check *h = container_of(call, struct http_check, call);

    buf_fill(&h->body, data, len);
    if (h->body.len == BODY_BYTES)
        http_check_answered(h);
    return HTTP_DATA_OK;
}

/* ---- none ---- */

/* The message of Go's client. */
static void http_check_fail(struct http_check *h, const struct err *err)
{
    AUTO(free) char *dial = check_dial_error(h->authority, err);
    const char *late = "context deadline exceeded (Client.Timeout exceeded while awaiting headers)";
    AUTO(free)
    char *text = xasprintf("Get \"%s\": %s", h->url, err->code == -ETIMEDOUT ? late : str_or(dial, err->msg));

    check_end(&h->check, check_failure(err->code), text);
}

static void http_check_on_done(struct http_call *call, const struct err *err)
{
    struct http_check *h = container_of(call, struct http_check, call);

    if (!err->code) {
        http_check_answered(h);
    } else if (http_call_status(call) && !h->hook) {
        check_end(&h->check, CHECK_BROKEN, err->msg);
    } else if (h->hook && err->code == -EPROTO && str_has_prefix(h->url, "https://")) {
        /* Once more with plain HTTP: the kubelet once knew no HTTPS for hooks. */
        h->fell_back = true;
        h->url = arena_printf(h->arena, "http://%s", h->url + strlen("https://"));
        http_check_drop_header(h, "Authorization");
        http_check_ask(h);
    } else {
        http_check_fail(h, err);
    }
}

/* ---- the short way ---- */

/* false: something in it is not for here to refuse. */
static bool http_check_write(struct http_check *h)
{
    struct buf *out = &h->plain.question;
    const char *target = h->url + strlen("http://") + strlen(h->authority);
    bool has_host = false, has_accept = false, clean = true;

    buf_printf(out, "GET %s%s HTTP/1.1\r\n", *target == '/' ? "" : "/", target);
    for (size_t i = 0; i < h->headers_len; i++) {
        const struct http_header *header = &h->headers[i];
        has_host = has_host || strcasecmp(header->name, "Host") == 0;
        has_accept = has_accept || strcasecmp(header->name, "Accept") == 0;
        for (const char *c = header->name; *c; c++)
            clean = clean && *c > ' ' && *c < 0x7f && *c != ':';
        for (const char *c = str_or(header->value, ""); *c; c++)
            clean = clean && (unsigned char)*c >= ' ' && *c != 0x7f;
        if (header->value)
            buf_printf(out, "%s: %s\r\n", header->name, header->value);
    }
    buf_printf(out, "%s%s%s%sConnection: close\r\n\r\n", has_host ? "" : "Host: ", has_host ? "" : h->authority,
               has_host ? "" : "\r\n", has_accept ? "" : "Accept: */*\r\n");
    return clean && !buf_too_large(out);
}

static void http_check_on_plain(struct plain_call *call, int code)
{
    struct http_check *h = container_of(call, struct http_check, plain);
    const char *body = NULL;
    int status = code ? -1 : plain_http_status(call, BODY_BYTES, &body);

    if (status == 0)
        return;
    plain_stop(call);
    AUTO(free) char *dial = check_dial_error(h->authority, &(struct err){ .code = code });
    if (check_failure(code) == CHECK_SHORTAGE) {
        check_end(&h->check, CHECK_SHORTAGE, strerror(-code));
    } else if (code == -ETIMEDOUT || dial) {
        http_check_fail(h, &(struct err){ .code = code });
    } else if (status < 200) {
        http_check_ask(h);
    } else {
        size_t len = call->answer.len - (size_t)(body - call->answer.data);
        AUTO(free) char *location = plain_http_header(call, "Location");
        buf_fill(&h->body, body, len);
        http_check_take(h, status, location);
    }
}

/* ---- the question ---- */

/* What cannot stand in a URL is written as %XX. */
static const char *http_check_url(struct arena *arena, const char *scheme, const char *authority, const char *path)
{
    AUTO(buf_done) struct buf url = BUF_INIT(LIMIT_POD_MANIFEST_BYTES);

    buf_printf(&url, "%s://%s", scheme, authority);
    if (*path && !strchr("/?#", *path))
        buf_putc(&url, '/');
    for (; *path && *path != '#'; path++) {
        unsigned char c = (unsigned char)*path;
        bool stands = c > ' ' && c < 0x7f && !strchr("\"<>\\^`{|}", c);

        buf_printf(&url, stands ? "%c" : "%%%02X", c);
    }
    return buf_too_large(&url) ? NULL : arena_strdup(arena, buf_str(&url));
}

/* What the pod gives for a name replaces what is sent else; nothing for it takes it away. How long a question is, is
 * not the pod's to say. */
static void http_check_headers(struct http_check *h, const struct k8s_http_get_action *get)
{
    static const char *const ours[] = { "Content-Length", "Transfer-Encoding", "Trailer" };
    bool is_ours = false, has_agent = false;

    h->headers = arena_alloc(h->arena, (get->http_headers.len + 1) * sizeof(*h->headers));
    for (size_t i = 0; h->headers && i < get->http_headers.len; i++) {
        const char *name = str_or(get->http_headers.items[i].name, ""), *value = get->http_headers.items[i].value;
        bool agent = strcasecmp(name, "User-Agent") == 0;
        bool optional = agent || strcasecmp(name, "Accept") == 0;

        is_ours = false;
        for (size_t n = 0; n < ARRAY_LEN(ours); n++)
            is_ours = is_ours || strcasecmp(name, ours[n]) == 0;
        if (is_ours)
            continue;
        has_agent = has_agent || agent;
        h->headers[h->headers_len++] = (struct http_header){
            .name = arena_strdup(h->arena, name),
            .value = str_empty(value) && optional ? NULL : arena_strdup(h->arena, str_or(value, "")),
        };
    }
    if (h->headers && !has_agent)
        h->headers[h->headers_len++] =
            (struct http_header){ "User-Agent", h->hook ? "kube-lifecycle/1.37" : "kube-probe/1.37" };
}

struct check *check_http_start(struct checks *all, const struct check_question *q)
{
    struct http_check *h = NEW(struct http_check);
    bool tls = q->http_get->scheme && strcasecmp(q->http_get->scheme, "https") == 0;
    struct err err = ERR_INIT;
    int port;

    check_init(&h->check, all, http_check_free);
    http_call_init(&h->call, NULL, http_check_on_data, http_check_on_done);
    buf_init(&h->body, BODY_BYTES);
    h->arena = arena_new(4 * LIMIT_POD_MANIFEST_BYTES);
    h->hook = q->hook;
    if (check_port(q, &q->http_get->port, &port, &err) < 0) {
        check_end_later(&h->check, CHECK_UNKNOWN, xstrdup(err.msg));
        return &h->check;
    }
    AUTO(free) char *authority = check_authority(q, q->http_get->host, port);
    h->authority = arena_strdup(h->arena, authority);
    h->url = http_check_url(h->arena, tls ? "https" : "http", authority, str_or(q->http_get->path, ""));
    h->end_ms = q->timeout_ms ? clock_boot_ms() + q->timeout_ms : 0;
    http_check_headers(h, q->http_get);
    buf_init(&h->plain.question, LIMIT_POD_MANIFEST_BYTES);
    buf_init(&h->plain.answer, 4 * BODY_BYTES);
    const char *address = str_or(q->http_get->host, q->address);
    /* What is not understood there is asked again here, and a hook does something each time. */
    if (h->hook || tls || !h->url || !http_check_write(h) ||
        !plain_start(&h->plain, all->loop, address, port, q->timeout_ms, http_check_on_plain))
        http_check_ask(h);
    return &h->check;
}
