/* SPDX-License-Identifier: Apache-2.0 */
#include "registry.h"

#include <errno.h>
#include <stdio.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "digest.h"

#define REDIRECTS_MAX       10
#define TRIES_MAX           16
#define REFUSAL_BYTES       (16 * KIB)
#define PAUSE_FIRST_MS      200         /* doubles each time */
#define PAUSE_MAX_MS        (60 * 1000) /* a longer Retry-After is an error */
#define MIRROR_PAUSE_MAX_MS 5000        /* After a longer Retry-After, the next host or credential is tried. */
#define RECEIVE_BYTES       (256 * KIB)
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

/* ---- one request ---- */

void registry_message(const struct buf *body, char *ret, size_t ret_bytes)
{
    AUTO(arena_unref) struct arena *arena = arena_new(256 * KIB);
    struct registry_errors doc;
    ret[0] = '\0';
    if (!body || !body->len ||
        json_decode(&registry_errors_type, body->data, body->len, JSON_LIKE_GO, arena, &doc, NULL) < 0)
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
    const char *colon = said[0] ? ": server message: " : "", *url = http_call_url(&g->call);
    AUTO(free)
    char *via = g->login == &g->host->own ? NULL : xasprintf(" (redirected to %s: %d)", g->login->host, status);
    if (status == 404)
        (void)err_set(err, -ENOENT, "%s: not found%s", g->registry->text, str_or(via, ""));
    else if (status == 401 || status == 403)
        (void)err_set(err, -EACCES, "pull access denied, repository does not exist or may require authorization%s%s%s",
                      colon, said, str_or(via, ""));
    else /* The query is left out, because it may carry a signature. */
        (void)err_set(err, registry_status_code(status, -EPROTO),
                      "unexpected status from GET request to %.*s: %d %s%s%s", (int)strcspn(url, "?"), url, status,
                      i < ARRAY_LEN(statuses) ? statuses[i].text : "", colon, said);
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

/* Directs the request to the host itself, or to a URL to which that host has redirected us. */
static int registry_aim(struct registry_get *g, const char *target, struct err *err)
{
    struct registry_login *l = target ? registry_login_for(g->host, target, err) : &g->host->own;
    if (!l)
        return -E2BIG;
    char *copy = xstrdup(target);
    free(g->target);
    g->target = copy;
    g->target_is_cached = false;
    g->redirects = target ? g->redirects + 1 : 0;
    g->downgraded = target && (g->downgraded || (str_has_prefix(target, "http://") && !g->host->own.route.plain_http));
    g->login = l;
    g->route = l->route;
    free(TAKE_PTR(g->untrusted));
    return 0;
}

static void registry_send_to_host(struct registry_get *g)
{
    (void)registry_aim(g, NULL, NULL);
    registry_send(g);
}

/* A blob whose connection breaks is its reader's business: it knows what has come. If another host remains, only
 * throttling is worth a wait. */
static bool ask_again(struct registry_get *g, const struct err *err)
{
    const struct http_call *c = &g->call;
    const bool transient = err->code == -EAGAIN || (err->code == -ECONNRESET && !g->on_data);
    const int64_t retry_after_ms = registry_retry_after_ms(http_call_header(c, "Retry-After"), http_call_date_s(c));
    const bool throttled = http_call_status(c) == 429, briefly = throttled && retry_after_ms <= MIRROR_PAUSE_MAX_MS;
    const bool try_other_account = throttled && registry_has_next_credential(&g->host->own);
    if (g->no_retry || !transient)
        return false;
    if ((briefly || (g->is_last_host && !try_other_account)) && registry_pause(c, &g->failures, &g->pause))
        return true;
    g->host->given_up |= try_other_account || retry_after_ms > PAUSE_MAX_MS;
    return false;
}

static void on_pause(struct loop_timer *t)
{
    struct registry_get *g = container_of(t, struct registry_get, pause);
    AUTO(free) struct err *unsent = TAKE_PTR(g->unsent);
    if (unsent)
        g->on_done(g, unsent);
    else
        registry_send_to_host(g);
}

void registry_fail(struct registry_get *g, const struct err *err)
{
    if (TAKE(g->head, false))
        registry_send_to_host(g);
    else
        g->on_done(g, err);
}

/* Registries scan or fetch content before they respond. A mirror gets the full timeout only after the hosts behind it
 * have failed, in the pull's next attempt. */
static void registry_on_silence(struct registry_get *g, const struct err *transport)
{
    struct registry_host *h = g->host;
    struct err err = *transport;
    const bool had_full_timeout = g->patient;
    h->slow = true;
    if (!had_full_timeout && g->is_last_host) {
        h->patient = true;
        registry_send_to_host(g);
        return;
    }
    h->given_up |= had_full_timeout;
    (void)err_wrap(&err, had_full_timeout ? "no response in the time that images.progressTimeout allows"
                                          : "failed to do request");
    g->on_done(g, &err);
}

static void registry_on_transport_error(struct registry_get *g, const struct err *transport)
{
    struct err err = *transport;
    const bool unreachable = err.code == -ETIMEDOUT || err.code == -ECONNREFUSED || err.code == -EHOSTUNREACH;
    if (!http_call_status(&g->call) && registry_route_next(g->login, &g->route, err.code)) {
        if (err.code == -EKEYREJECTED && !g->untrusted && !strstr(err.msg, "unknown authority"))
            *(g->untrusted = NEW(struct err)) = err;
        registry_send(g);
        return;
    }
    /* If a configured CA has signed the certificate, its objection says more than that of the system's CAs. */
    if (err.code == -EKEYREJECTED && g->untrusted)
        err = *g->untrusted;
    (void)err_wrap(&err, "failed to do request%s", err.code == -ECONNREFUSED ? " (connection refused)" : "");
    if (unreachable && !g->is_last_host)
        g->on_done(g, &err);
    else if (g->head || !ask_again(g, &err))
        registry_fail(g, &err);
}

static bool registry_is_redirect(const struct http_call *c)
{
    const int status = http_call_status(c);
    return (status == 301 || status == 302 || status == 303 || status == 307 || status == 308) &&
           http_call_header(c, "Location");
}

static int registry_redirect(struct registry_get *g, struct err *err)
{
    const char *from = http_call_url(&g->call);
    const int from_len = (int)strcspn(from, "?");
    AUTO(buf_done) struct buf location = BUF_TEXT;
    for (const char *s = http_call_header(&g->call, "Location"); *s; s++) /* Other clients tolerate spaces. */
        buf_printf(&location, *s == ' ' ? "%%%02X" : "%c", *s);
    AUTO(free) char *to = http_url_resolve(from, buf_str(&location));
    if (g->redirects == REDIRECTS_MAX)
        return err_set(err, -ELOOP, "%.*s: stopped after %d redirects", from_len, from, REDIRECTS_MAX);
    if (!to || (!str_has_prefix(to, "https://") && !str_has_prefix(to, "http://")))
        return err_set(err, -EINVAL, "%.*s redirects to an invalid URL", from_len, from);
    const bool has_digest = strchr(g->path, ':');
    if (!has_digest && !str_has_prefix(to, "https://") && !str_has_prefix(from, "http://"))
        return err_set(err, -EINVAL, "%.*s redirects from HTTPS to plain HTTP, and no digest protects the response",
                       from_len, from);
    g->tries--; /* Redirects have their own limit. */
    return registry_aim(g, to, err);
}

static void registry_on_refusal(struct registry_get *g, int status)
{
    struct err err = ERR_INIT;
    registry_describe(g, status, &err);
    const bool try_get = g->head && status != 429; /* many do not know HEAD, or answer it at random */
    if ((status == 401 || status == 403) && !g->downgraded)
        registry_authorize(g, &err);
    else if (try_get || (!(status == 404 && registry_knock(g, &err)) && !ask_again(g, &err)))
        registry_fail(g, &err);
}

static void registry_on_done(struct http_call *c, const struct err *transport)
{
    struct registry_get *g = container_of(c, struct registry_get, call);
    struct err err = ERR_INIT;
    const int status = http_call_status(c);
    const bool success = status >= 200 && status < 300;
    if (transport->code == -ETIMEDOUT && clock_boot_ms() >= g->silent_at_ms) {
        registry_on_silence(g, transport);
    } else if (g->target_is_cached && !success) {
        registry_send_to_host(g);
    } else if (transport->code) {
        registry_on_transport_error(g, transport);
    } else if (status == 400 && !g->route.plain_http && registry_route_next(g->login, &g->route, -EACCES)) {
        registry_send(g);
    } else if (registry_is_redirect(c)) {
        if (registry_redirect(g, &err) < 0)
            registry_fail(g, &err);
        else
            registry_send(g);
    } else if (!success) {
        registry_on_refusal(g, status);
    } else if (g->head && !registry_get_digest(g)) {
        registry_fail(g, NULL);
    } else {
        g->on_done(g, NULL);
    }
}

static void registry_on_head(struct http_call *c)
{
    struct registry_get *g = container_of(c, struct registry_get, call);
    const int status = http_call_status(c);
    if (status != 400) { /* nginx rejects a client certificate with this status. */
        g->login->route = g->route;
        g->login->responded = true;
    }
    if (status >= 200 && status < 400) /* Many registries answer every blob request with a redirect. */
        g->login->accepted = true;
}

static enum http_data registry_on_data(struct http_call *c, const void *data, size_t len)
{
    struct registry_get *g = container_of(c, struct registry_get, call);
    int status = http_call_status(c);
    g->silent_at_ms = INT64_MAX;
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
    list_init(&g->waiting);
    loop_timer_init(&g->pause, r->loop, "image request", on_pause);
    buf_init(&g->refusal, REFUSAL_BYTES);
    http_call_init(&g->call, registry_on_head, data_fn ? registry_on_data : NULL, registry_on_done);
}

static char *registry_request_url(const struct registry_get *g)
{
    if (g->target)
        return xstrdup(g->target);
    AUTO(free) char *api = registry_api_url(g->host, &g->route);
    struct buf url = BUF_TEXT;
    buf_printf(&url, "%s/%s/%s", api, g->host->repository, g->path);
    if (g->host->entry->is_mirror) {
        buf_puts(&url, "?ns=");
        registry_url_encode(&url, g->registry->domain);
    }
    return buf_take(&url);
}

static bool registry_seems_dead(const struct registry_host *h)
{
    return h->slow && !h->own.responded && (!h->patient || h->given_up);
}

static int send_request(struct registry_get *g, struct err *err)
{
    if (!g->is_last_host && registry_seems_dead(g->host))
        return err_set(err, -ETIMEDOUT, "skipped, because an earlier request got no response");
    /* Digests are those of the bytes as they lie there: no proxy may compress them. */
    struct http_header headers[3 + LIMIT_HOSTS_HEADERS] = { { "Accept", g->accept },
                                                            { "Accept-Encoding", "identity" },
                                                            { "Range", g->range } };
    AUTO(free) char *url = registry_request_url(g);
    const int64_t timeout_ms = registry_timeout_ms(g->host);
    struct http_request request = {
        .method = g->head ? "HEAD" : "GET",
        .url = url,
        .headers_len = g->range ? 3 : 2,
        .authorization = g->login->authorization,
        .total_timeout_ms = g->on_data ? 0 : 2 * timeout_ms,
        .idle_timeout_ms = timeout_ms,
        .body_max_bytes = g->on_data ? SIZE_MAX : g->body_max_bytes,
        .receive_bytes = g->on_data ? RECEIVE_BYTES : 0,
    };
    registry_route_apply(g->login, &g->route, &request, headers);
    g->serial = g->login->serial;
    g->patient = g->host->patient;
    g->silent_at_ms = clock_boot_ms() + timeout_ms;
    if (g->login == &g->host->own)
        g->auth = g->login->auth;
    buf_clear(&g->refusal);
    if (++g->tries > TRIES_MAX + LIMIT_HOSTS_CLIENTS)
        return err_set(err, -EACCES, "the registry sent too many authentication challenges");
    return http_call_start(&g->call, g->registry->pool, &request, err);
}

void registry_send(struct registry_get *g)
{
    struct err err = ERR_INIT;
    if (send_request(g, &err) == 0)
        return;
    *(g->unsent = NEW(struct err)) = err;
    loop_timer_start(&g->pause, 0);
}

void registry_get_start(struct registry_get *g, const struct registry_request *request)
{
    free(g->path);
    free(g->accept);
    free(g->range);
    g->path = xstrdup(request->path);
    g->accept = xstrdup(request->accept);
    g->range = xstrdup(request->range);
    g->host = &g->registry->hosts[request->host];
    g->is_last_host = !registry_has_host(g->registry, request->path, request->host + 1);
    g->tries = g->failures = 0;
    (void)registry_aim(g, NULL, NULL);
    g->target_is_cached = request->location && registry_aim(g, request->location, NULL) == 0;
    registry_send(g);
}

const char *registry_get_location(const struct registry_get *g)
{
    return g->target;
}

void registry_get_accept(const struct registry_get *g)
{
    if (!g->registry->accepted_auth)
        g->registry->accepted_auth = g->auth;
}

const struct rt_auth *registry_accepted_auth(const struct registry *r)
{
    return r->accepted_auth;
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
    free(TAKE_PTR(g->range));
    free(TAKE_PTR(g->target));
    free(TAKE_PTR(g->unsent));
    free(TAKE_PTR(g->untrusted));
    g->registry = NULL;
}

const char *registry_get_digest(const struct registry_get *g)
{
    const char *digest = g->head ? http_call_header(&g->call, "Docker-Content-Digest") : NULL;

    return digest && digest_check(digest, NULL) == 0 ? digest : NULL;
}
