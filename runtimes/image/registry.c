/* SPDX-License-Identifier: Apache-2.0 */
#include "registry.h"

#include <errno.h>
#include <stdio.h>

#include "base/backoff.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "digest.h"

#define DOCUMENT_TIMEOUT_MS 60000
#define IDLE_TIMEOUT_MS     30000 /* a blob's stream without a byte: it is asked for again */
#define CONNECT_TIMEOUT_MS  10000
#define REDIRECTS_MAX       5
#define TRIES_MAX           16
#define REFUSAL_BYTES       (16 * KIB)
#define PAUSE_FIRST_MS      200         /* doubles each time */
#define PAUSE_MAX_MS        (60 * 1000) /* a longer Retry-After is an error */
#define FAILURES_MAX        5

#define REGISTRY_ERROR_FIELDS(F)            \
    F(value, const char *, code, "code", 0) \
    F(value, const char *, message, "message", 0)
JSON_STRUCT(registry_error, REGISTRY_ERROR_FIELDS);
JSON_TYPE(registry_error, REGISTRY_ERROR_FIELDS);
#define REGISTRY_ERRORS_FIELDS(F)                   \
    F(objects, registry_error, errors, "errors", 0) \
    F(value, const char *, details, "details", 0)
JSON_STRUCT(registry_errors, REGISTRY_ERRORS_FIELDS);
JSON_TYPE(registry_errors, REGISTRY_ERRORS_FIELDS);

bool registry_is_loopback(const char *host)
{
    static const char *const names[] = { "localhost", "[::1]" };
    size_t len = host[0] == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":");
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strlen(names[i]) == len && memcmp(host, names[i], len) == 0)
            return true;
    return str_has_prefix(host, "127.") && strspn(host, "0123456789.") == len;
}

struct registry *registry_new(const struct registry_opts *opts)
{
    struct registry *r = NEW(struct registry);
    const char *domain = opts->ref->domain;
    char text[RT_IMAGE_REF_TEXT_MAX];
    rt_image_ref_text(opts->ref, text);
    r->loop = opts->loop;
    r->pool = opts->pool;
    r->path = xstrdup(opts->ref->path);
    r->text = xstrdup(text);
    r->scheme = opts->plain_http ? "http" : "https";
    r->may_fall_back = !opts->plain_http && registry_is_loopback(domain);
    r->tls = opts->tls ? http_tls_ref(opts->tls) : NULL;
    registry_login_init(&r->own, r, str_eq(domain, "docker.io") ? "registry-1.docker.io" : domain);
    r->arena = arena_new(LIMIT_IMAGE_AUTH_BYTES);
    size_t n = opts->auths ? opts->auths->len : 0;
    struct rt_auth *copy = arena_alloc(r->arena, n * sizeof(*copy));
    for (size_t i = 0; copy && i < n; i++) {
        const struct rt_auth *a = &opts->auths->items[i];
        copy[i] = (struct rt_auth){
            .username = arena_strdup(r->arena, a->username),
            .password = arena_strdup(r->arena, a->password),
            .identity_token = arena_strdup(r->arena, a->identity_token),
            .registry_token = arena_strdup(r->arena, a->registry_token),
            .owner = arena_strdup(r->arena, a->owner),
        };
    }
    if (copy && n) {
        r->own.auths = copy;
        r->own.auths_len = n;
    }
    return r;
}

struct registry *registry_free(struct registry *r)
{
    if (!r)
        return NULL;
    registry_login_done(&r->own);
    (void)arena_unref(r->arena);
    r->tls = http_tls_unref(r->tls);
    free(r->path);
    free(r->text);
    free(r);
    return NULL;
}

const struct rt_auth *registry_accepted_auth(const struct registry *r)
{
    const struct registry_login *l = &r->own;
    if (!l->authorization || l->next_auth == 0)
        return NULL;
    const struct rt_auth *a = &l->auths[l->next_auth - 1];
    return str_empty(a->username) && str_empty(a->identity_token) && str_empty(a->registry_token) ? NULL : a;
}

/* ---- one request ---- */

void registry_message(const struct buf *body, char *ret, size_t ret_bytes)
{
    AUTO(arena_unref) struct arena *arena = arena_new(256 * KIB);
    struct registry_errors doc;
    ret[0] = '\0';
    if (!body || !body->len || json_decode(&registry_errors_type, body->data, body->len, NULL, arena, &doc, NULL) < 0)
        return;
    if (doc.errors.len)
        (void)snprintf(ret, ret_bytes, "%s%s%s", str_or(doc.errors.items[0].code, ""),
                       str_empty(doc.errors.items[0].message) ? "" : ": ", str_or(doc.errors.items[0].message, ""));
    else
        (void)snprintf(ret, ret_bytes, "%s", str_or(doc.details, ""));
}

static const struct {
    int status;
    bool passes; /* the same request may be answered a moment later */
    const char *text;
} statuses[] = {
    { 400, false, "Bad Request" },
    { 401, false, "Unauthorized" },
    { 403, false, "Forbidden" },
    { 404, false, "Not Found" },
    { 405, false, "Method Not Allowed" },
    { 408, true, "Request Timeout" },
    { 416, false, "Range Not Satisfiable" },
    { 429, true, "Too Many Requests" },
    { 500, true, "Internal Server Error" },
    { 502, true, "Bad Gateway" },
    { 503, true, "Service Unavailable" },
    { 504, true, "Gateway Timeout" },
};

static size_t find_status(int status)
{
    size_t i = 0;
    while (i < ARRAY_LEN(statuses) && statuses[i].status != status)
        i++;
    return i;
}

static void registry_describe(struct registry_get *g, int status, struct err *err)
{
    char said[512];
    size_t i = find_status(status);
    const struct buf *body = g->on_data ? &g->refusal : http_call_body(&g->call);
    registry_message(body, said, sizeof(said));
    const char *colon = said[0] ? ": server message: " : "";
    if (status == 404)
        (void)err_set(err, -ENOENT, "%s: not found", g->registry->text);
    else if (status == 401 || status == 403)
        (void)err_set(err, -EACCES, "pull access denied, repository does not exist or may require authorization%s%s",
                      colon, said);
    else
        (void)err_set(err, registry_status_code(status, -EPROTO), "unexpected status from GET request to %s: %d %s%s%s",
                      http_call_url(&g->call), status, i < ARRAY_LEN(statuses) ? statuses[i].text : "", colon, said);
}

static bool fall_back(struct registry *r, const struct err *err)
{
    static const int no_sign[] = { ETIMEDOUT, ECONNREFUSED, E2BIG, EKEYREJECTED };
    bool could_be_plain = r->may_fall_back;
    for (size_t i = 0; i < ARRAY_LEN(no_sign); i++)
        could_be_plain = could_be_plain && err->code != -no_sign[i];
    if (!could_be_plain)
        return false;
    r->scheme = "http";
    r->may_fall_back = false;
    return true;
}

int64_t registry_retry_after_ms(const char *value, int64_t server_s)
{
    struct tm tm = { .tm_sec = 0 };
    int64_t seconds = 0;
    if (!value)
        return -1;
    if (str_to_i64(value, 0, INT32_MAX, &seconds) == 0)
        return seconds * 1000;
    if (!strptime(value, "%a, %d %b %Y %H:%M:%S", &tm))
        return -1;
    int64_t then = timegm(&tm);
    return server_s >= 0 && then > server_s ? (then - server_s) * 1000 : 0;
}

int registry_status_code(int status, int fallback)
{
    size_t i = find_status(status);
    return i < ARRAY_LEN(statuses) && statuses[i].passes ? -EAGAIN : fallback;
}

bool registry_pause(const struct http_call *c, unsigned *failures, struct loop_timer *pause)
{
    int64_t asked_ms = registry_retry_after_ms(http_call_header(c, "Retry-After"), http_call_date_s(c));
    int64_t own_ms = backoff_delay_ms(PAUSE_FIRST_MS, PAUSE_MAX_MS, *failures);
    if (asked_ms > PAUSE_MAX_MS || *failures == FAILURES_MAX)
        return false;
    ++*failures;
    loop_timer_start(pause, asked_ms > own_ms ? asked_ms : own_ms);
    return true;
}

/* A blob whose connection breaks is its reader's business: it knows what has come. */
static bool ask_again(struct registry_get *g, const struct err *err)
{
    return (err->code == -EAGAIN || (err->code == -ECONNRESET && !g->on_data)) &&
           registry_pause(&g->call, &g->failures, &g->pause);
}

static void on_pause(struct loop_timer *t)
{
    registry_send(container_of(t, struct registry_get, pause));
}

void registry_fail(struct registry_get *g, const struct err *err)
{
    if (TAKE(g->head, false))
        registry_send(g);
    else
        g->on_done(g, err);
}

static void registry_on_done(struct http_call *c, const struct err *transport)
{
    struct registry_get *g = container_of(c, struct registry_get, call);
    struct err err = ERR_INIT;
    if (transport->code && fall_back(g->registry, transport)) {
        registry_send(g);
        return;
    }
    if (transport->code) {
        err_copy(&err, transport);
        (void)err_wrap(&err, "failed to do request%s", err.code == -ECONNREFUSED ? " (connection refused)" : "");
        if (g->head || !ask_again(g, &err))
            registry_fail(g, &err);
        return;
    }
    int status = http_call_status(c);
    g->registry->may_fall_back = false;
    if (status >= 200 && status < 300) {
        g->login->accepted = true;
        if (g->head && !registry_get_digest(g))
            registry_fail(g, NULL);
        else
            g->on_done(g, NULL);
        return;
    }
    registry_describe(g, status, &err);
    if (status == 401 || status == 403)
        registry_authorize(g, &err);
    else if (g->head && status != 429) /* many do not know HEAD, or answer it at random */
        registry_fail(g, &err);
    else if (!(status == 404 && registry_knock(g, &err)) && !ask_again(g, &err))
        registry_fail(g, &err);
}

static enum http_data registry_on_data(struct http_call *c, const void *data, size_t len)
{
    struct registry_get *g = container_of(c, struct registry_get, call);
    int status = http_call_status(c);
    if (status >= 200 && status < 300)
        return g->on_data(g, data, len);
    buf_fill(&g->refusal, data, len);
    return HTTP_DATA_OK;
}

void registry_get_init(struct registry_get *g, struct registry *r, registry_data_fn data_fn, registry_done_fn done_fn,
                       size_t body_max_bytes)
{
    *g = (struct registry_get){
        .registry = r, .on_data = data_fn, .on_done = done_fn, .body_max_bytes = body_max_bytes
    };
    g->login = &r->own;
    list_init(&g->waiting);
    loop_timer_init(&g->pause, r->loop, "image request", on_pause);
    buf_init(&g->refusal, REFUSAL_BYTES);
    http_call_init(&g->call, NULL, data_fn ? registry_on_data : NULL, registry_on_done);
}

static int send_request(struct registry_get *g, struct err *err)
{
    struct registry *r = g->registry;
    char range[48];
    (void)snprintf(range, sizeof(range), "bytes=%llu-", (unsigned long long)g->from_byte);
    /* Digests are those of the bytes as they lie there: no proxy may compress them. */
    struct http_header headers[3] = { { "Accept", g->accept }, { "Accept-Encoding", "identity" } };
    size_t headers_len = 2;
    if (g->from_byte)
        headers[headers_len++] = (struct http_header){ "Range", range };
    AUTO(free)
    char *url = g->target ? xstrdup(g->target)
                          : xasprintf("%s://%s/v2/%s/%s", r->scheme, r->own.host, r->path, g->path);
    struct http_request request = {
        .method = g->head ? "HEAD" : "GET",
        .url = url,
        .headers = headers,
        .headers_len = headers_len,
        .authorization = g->login->authorization,
        .tls = r->tls,
        .connect_timeout_ms = CONNECT_TIMEOUT_MS,
        .total_timeout_ms = g->on_data ? 0 : DOCUMENT_TIMEOUT_MS,
        .idle_timeout_ms = IDLE_TIMEOUT_MS,
        .redirects_max = REDIRECTS_MAX,
        .body_max_bytes = g->on_data ? SIZE_MAX : g->body_max_bytes,
        .receive_bytes = 64 * KIB,
    };
    g->serial = g->login->serial;
    buf_clear(&g->refusal);
    if (++g->tries > TRIES_MAX)
        return err_set(err, -EACCES, "the registry asks for authorization again and again");
    return http_call_start(&g->call, r->pool, &request, err);
}

void registry_send(struct registry_get *g)
{
    struct err err = ERR_INIT;
    if (send_request(g, &err) < 0)
        g->on_done(g, &err);
}

int registry_get_start(struct registry_get *g, const char *path, const char *accept, uint64_t from_byte,
                       struct err *err)
{
    free(g->path);
    free(g->accept);
    g->path = xstrdup(path);
    g->accept = xstrdup(accept);
    free(TAKE_PTR(g->target));
    g->login = &g->registry->own;
    g->from_byte = from_byte;
    g->tries = g->failures = 0;
    return send_request(g, err);
}

void registry_get_cancel(struct registry_get *g)
{
    if (!g->registry)
        return;
    http_call_cancel(&g->call);
    loop_timer_stop(&g->pause);
    list_remove(&g->waiting);
    buf_done(&g->refusal);
    free(TAKE_PTR(g->path));
    free(TAKE_PTR(g->accept));
    free(TAKE_PTR(g->target));
    g->registry = NULL;
}

const char *registry_get_digest(const struct registry_get *g)
{
    const char *digest = g->head ? http_call_header(&g->call, "Docker-Content-Digest") : NULL;

    return digest && digest_check(digest, NULL) == 0 ? digest : NULL;
}
