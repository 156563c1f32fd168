/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rest.c - one request from struct to struct.
 *
 *   start ─▶ (wait for the rate) ─▶ sent ─▶ answered ─▶ on_done
 *                    ▲                          │ 429, or 5xx with Retry-After, and there is time
 *                    └──────────────────────────┘
 */
#include "k8s/rest.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "client_private.h"
#include "k8s/endpoints.h"
#include "k8s/version.h"
#include "snapshot.h"

#define URL_BYTES   (8 * KIB)
#define RETRIES_MAX 10

/* The API has no empty response to a write. Errors, and servers that cannot convert, use the second type. */
#define ACCEPT_METADATA "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json"

struct request {
    struct http_call http;
    struct k8s_call *call;
    struct k8s_client *client;
    struct loop_timer timer; /* for the rate, or for Retry-After */
    enum k8s_purpose purpose;
    enum k8s_verb verb;
    const struct k8s_kind *kind;
    const char *method, *content_type;
    struct buf url, body;
    size_t path_at; /* in url */
    struct outage_wait turn;
    bool is_paced; /* by outage.h */
    int64_t deadline_ms, sent_boot_ns;
    struct throttle_wait throttle;
    unsigned retries;
    struct credentials_wait wait;
    uint64_t credentials; /* their version */
    bool rejected;        /* once already */
    bool discard_response;
};

static const char *const methods[] = {
    [K8S_GET] = "GET", [K8S_CREATE] = "POST", [K8S_UPDATE] = "PUT", [K8S_PATCH] = "PATCH", [K8S_DELETE] = "DELETE",
};

static const char *const patch_types[] = {
    [K8S_STRATEGIC_MERGE_PATCH] = "application/strategic-merge-patch+json",
    [K8S_MERGE_PATCH] = "application/merge-patch+json",
    [K8S_JSON_PATCH] = "application/json-patch+json",
};

static struct request *rest_request_free(struct request *r)
{
    throttle_cancel(&r->throttle);
    http_call_cancel(&r->http);
    loop_timer_stop(&r->timer);
    list_remove(&r->wait.node);
    outage_leave(&r->client->outage, &r->turn);
    buf_done(&r->url);
    buf_done(&r->body);
    free(r);
    return NULL;
}

/* ---- the end --------------------------------------------------------------------------------------------- */

static void request_finish(struct request *r, struct k8s_result *result)
{
    struct k8s_call *call = r->call;
    struct k8s_object *object = result->object;
    call->impl = NULL;
    call->fn(call, result);
    k8s_object_unref(object);
    rest_request_free(r);
}

static void request_fail(struct request *r, enum k8s_outcome outcome, const struct err *err)
{
    struct k8s_result result = { .outcome = outcome, .retry_after_ms = -1 };
    err_copy(&result.err, err);
    request_finish(r, &result);
}

static void request_send(struct request *r);

static void rest_on_timer(struct loop_timer *t)
{
    request_send(container_of(t, struct request, timer));
}

/* ---- an answer ------------------------------------------------------------------------------------------- */

/* The answer to a deletion is the object, a Status, or a list of what is deleted, which nobody reads. */
#define KIND_ONLY_FIELDS(F) F(value, const char *, kind, "kind", 0)
JSON_STRUCT(kind_only, KIND_ONLY_FIELDS);
JSON_TYPE(kind_only, KIND_ONLY_FIELDS);

static const struct json_type *answer_type(const struct request *r, const struct buf *body)
{
    struct kind_only k = { .kind = NULL };
    if (r->verb != K8S_DELETE)
        return r->kind->type;
    AUTO(arena_unref) struct arena *arena = arena_new(4 * KIB);
    bool object = json_decode(&kind_only_type, buf_str(body), body->len, NULL, arena, &k, NULL) < 0 ||
                  str_eq(k.kind, r->kind->kind);
    return object ? r->kind->type : &k8s_status_type;
}

static bool try_again(struct request *r, int http_status, int64_t retry_after_ms)
{
    if (http_status != 429 && (http_status < 500 || retry_after_ms < 0))
        return false;
    int64_t now_ms = clock_boot_ms(), wait_ms = retry_after_ms >= 0 ? retry_after_ms : 1000;
    if (r->retries >= RETRIES_MAX || now_ms + wait_ms >= r->deadline_ms)
        return false;
    r->retries++;
    if (http_status == 429)
        rate_limit_hold(&r->client->throttles[r->purpose].rate, now_ms, now_ms + wait_ms);
    loop_timer_start(&r->timer, wait_ms);
    return true;
}

static const struct metric_bound request_bounds[] = { LE(0.005), LE(0.025), LE(0.1),         LE(0.25), LE(0.5),
                                                      LE(1),     LE(2),     LE(4),           LE(8),    LE(15),
                                                      LE(30),    LE(60),    { .text = NULL } };
struct metric k8s_requests = METRIC_COUNTER("code,method,host"),
              k8s_request_seconds = METRIC_HISTOGRAM("verb,host", request_bounds);

void request_note(struct k8s_client *client, const char *method, int http_status, int64_t took_ns)
{
    const char *host = strstr(client_server_url(client), "://");
    char code[16] = "<error>";

    host = host ? host + 3 : client_server_url(client);
    if (http_status)
        (void)snprintf(code, sizeof(code), "%d", http_status);
    metric_count(&k8s_requests, code, method, host);
    metric_observe(&k8s_request_seconds, (double)took_ns / 1e9, method, host);
}

#define VERSION_ONLY_META_FIELDS(F) F(value, const char *, resource_version, "resourceVersion", 0)
JSON_DEFINE(version_only_meta, VERSION_ONLY_META_FIELDS);
#define VERSION_ONLY_FIELDS(F) F(embed, version_only_meta, metadata, "metadata", 0)
JSON_DEFINE(version_only, VERSION_ONLY_FIELDS);

static void note_lease_renewal(const struct buf *body)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * KIB);
    struct version_only lease;
    uint64_t version;

    if (json_decode(&version_only_type, buf_str(body), body->len, NULL, arena, &lease, NULL) == 0 &&
        str_to_u64(str_or(lease.metadata.resource_version, ""), UINT64_MAX, &version) == 0 &&
        pacing_note_renewal(&cluster_pacing, version, clock_boot_ms()))
        watches_forget_versions();
}

/* After two timeouts the heartbeat has a new connection. The others may lead to a frozen server behind a proxy. */
static void note_heartbeat(struct k8s_client *c, const struct err *err)
{
    c->heartbeat_timeouts += err->code == -ETIMEDOUT;
    if (err->code || TAKE(c->heartbeat_timeouts, 0) < 2)
        return;
    http_pool_retire(c->pools[POOL_REQUESTS]);
    http_pool_retire(c->pools[POOL_WATCH]);
    client_reconnect_watches(c);
}

static void rest_on_answer(struct http_call *c, const struct err *err)
{
    struct request *r = container_of(c, struct request, http);
    struct k8s_result result = { .http_status = http_call_status(c), .retry_after_ms = -1 };
    const struct buf *body = http_call_body(c);
    request_note(r->client, r->method, err->code ? 0 : result.http_status, clock_boot_ns() - r->sent_boot_ns);
    if (r->is_paced)
        note_heartbeat(r->client, err);
    if (err->code) {
        client_note_trouble(r->client, err->msg);
        const struct err failure = client_note_failure(r->client, &r->turn, c, err);
        request_fail(r, K8S_UNREACHABLE, &failure);
        return;
    }
    client_note_answer(r->client, c);
    bool fine = result.http_status >= 200 && result.http_status < 300;
    if (fine && r->kind == &k8s_kinds[K8S_KIND_LEASE] && r->verb != K8S_GET)
        note_lease_renewal(body);
    AUTO(k8s_object_unref) struct k8s_object *status = fine ? NULL : api_status_decode(buf_str(body), body->len);
    result.status = K8S_OBJECT_AS(status, k8s_status);
    result.retry_after_ms = fine ? -1 : api_retry_after_ms(http_call_header(c, "Retry-After"), result.status);
    if (try_again(r, result.http_status, result.retry_after_ms))
        return;
    if (result.http_status == 401 && !r->rejected && client_renew_credentials(r->client, r->credentials)) {
        r->rejected = true;
        loop_timer_start(&r->timer, 0);
        return;
    }
    result.outcome = api_outcome(result.http_status, result.status);
    AUTO(free) char *request = xasprintf("%s %s", r->method, buf_str(&r->url));
    api_error(result.outcome, result.http_status, result.status, request, buf_str(body), &result.err);
    client_explain(r->client, result.outcome, &result.err);
    client_note_trouble(r->client, result.outcome == K8S_UNAUTHORIZED ? result.err.msg : NULL);
    if (result.outcome == K8S_OK && !r->discard_response &&
        k8s_decode(answer_type(r, body), buf_str(body), body->len, &result.object, &result.err) < 0) {
        err_wrap(&result.err, "%s", request);
        result.outcome = K8S_BAD_ANSWER;
    }
    request_finish(r, &result);
}

/* ---- a request ------------------------------------------------------------------------------------------- */

static void request_on_credentials(struct credentials_wait *w, const struct err *err)
{
    struct request *r = container_of(w, struct request, wait);
    struct err failure = ERR_INIT;
    if (!err) {
        request_send(r);
        return;
    }
    err_copy(&failure, err);
    err_wrap(&failure, "getting credentials");
    client_note_trouble(r->client, failure.msg);
    request_fail(r, K8S_UNREACHABLE, &failure);
}

/* The wait for its turn does not count against a request's timeout. */
static void request_on_turn(struct outage_wait *w, const struct err *err)
{
    struct request *r = container_of(w, struct request, turn);
    if (err) {
        client_note_trouble(r->client, err->msg);
        request_fail(r, K8S_UNREACHABLE, err);
        return;
    }
    r->deadline_ms = clock_boot_ms() + client_purposes[r->purpose].timeout_ms;
    request_send(r);
}

static int request_start_http(struct request *r, struct err *err)
{
    const char *accept = r->discard_response ? ACCEPT_METADATA : "application/json";
    int64_t left_ms = r->deadline_ms - clock_boot_ms();
    if (!client_has_credentials(r->client, &r->wait)) {
        loop_timer_start(&r->timer, left_ms);
        return 0;
    }
    if (r->is_paced && !outage_admit(&r->client->outage, &r->turn))
        return 0;
    const int64_t stagger_ms = outage_stagger_ms(&r->client->outage, &r->turn);
    AUTO(free) char *url = xasprintf("%s%s", client_server_url(r->client), buf_str(&r->url) + r->path_at);
    r->credentials = client_credentials_version(r->client);
    r->sent_boot_ns = clock_boot_ns();
    const struct k8s_access *access = client_access(r->client);
    size_t headers_len;
    AUTO(free) struct http_header *headers = access_headers(access, accept, r->content_type, &headers_len);
    return http_call_start(&r->http, r->client->pools[client_purposes[r->purpose].pool],
                           &(struct http_request){
                               .method = r->method,
                               .url = url,
                               .headers = headers,
                               .headers_len = headers_len,
                               .authorization = access->authorization,
                               .body = r->body.len > 0 ? r->body.data : NULL,
                               .body_len = r->body.len,
                               .tls = access->tls,
                               .connect_timeout_ms = API_CONNECT_TIMEOUT_MS + stagger_ms,
                               .stagger_max_ms = stagger_ms,
                               .gzip = !access->identity->disable_compression,
                               .total_timeout_ms = (left_ms > 1 ? left_ms : 1) + stagger_ms,
                               .body_max_bytes = LIMIT_K8S_OBJECT_BYTES,
                           },
                           err);
}

static void request_send(struct request *r)
{
    struct err err = ERR_INIT;
    throttle_leave(&r->throttle);
    loop_timer_stop(&r->timer);
    if (clock_boot_ms() >= r->deadline_ms)
        err_set(&err, -ETIMEDOUT, "%s %s: no %s before the timeout", r->method, buf_str(&r->url),
                list_linked(&r->wait.node) ? "credentials" : "token from the client rate limiter");
    if (err.code || request_start_http(r, &err) < 0)
        request_fail(r, K8S_UNREACHABLE, &err);
}

static const struct k8s_kind version_kind = { .kind = "Version", .type = &k8s_version_type };

static int build_url(struct request *r, const struct k8s_request *q, struct err *err)
{
    if (r->kind == &version_kind) {
        buf_printf(&r->url, "%s/version", client_server_url(r->client));
        return buf_too_large(&r->url) ? err_set(err, -E2BIG, "the URL is too long") : 0;
    }
    const struct resource_path path = {
        .server = client_server_url(r->client),
        .api_version = q->api_version ? q->api_version : r->kind->api_version,
        .resource = q->resource ? q->resource : r->kind->plural,
        .namespace = q->namespace,
        .name = q->name,
        .subresource = q->subresource,
    };
    if (!path.resource)
        return err_set(err, -EINVAL, "%s has no resource of its own", r->kind->kind);
    if (!q->name && q->verb != K8S_CREATE && !(q->verb == K8S_DELETE && q->query))
        return err_set(err, -EINVAL, "%s: name: not set", path.resource);
    int ret = resource_path_url(&path, &r->url, err);
    if (ret == 0 && q->query)
        buf_printf(&r->url, "?%s", q->query);
    if (ret == 0 && buf_too_large(&r->url))
        ret = err_set(err, -E2BIG, "the URL is too long");
    return ret < 0 ? err_wrap(err, "%s", path.resource) : 0;
}

static void write_delete_options(struct buf *out, const struct k8s_delete_opts *o)
{
    struct json_writer w = JSON_WRITER(out);
    json_write_object(&w);
    json_write_key_string(&w, "kind", "DeleteOptions");
    json_write_key_string(&w, "apiVersion", "v1");
    if (o->grace_seconds.has)
        json_write_key_int(&w, "gracePeriodSeconds", o->grace_seconds.value);
    if (o->propagation)
        json_write_key_string(&w, "propagationPolicy", o->propagation);
    if (o->uid || o->resource_version) {
        json_write_key_object(&w, "preconditions");
        if (o->uid)
            json_write_key_string(&w, "uid", o->uid);
        if (o->resource_version)
            json_write_key_string(&w, "resourceVersion", o->resource_version);
        json_write_end(&w);
    }
    json_write_end(&w);
}

static int build_body(struct request *r, const struct k8s_request *q, struct err *err)
{
    if (q->verb == K8S_DELETE)
        write_delete_options(&r->body, &q->delete_opts);
    else if (q->object)
        (void)json_encode(r->kind->type, q->object, &r->body);
    else if (q->body)
        buf_add(&r->body, q->body, q->body_len);
    if (buf_too_large(&r->body))
        return err_set(err, -E2BIG, "%s: larger than %llu bytes", r->kind->kind, LIMIT_K8S_OBJECT_BYTES);
    if (r->body.len > 0)
        r->content_type = q->verb == K8S_PATCH ? patch_types[q->patch_type] : "application/json";
    return 0;
}

static int take_turn(struct request *r, struct err *err)
{
    if (!throttle_enter(&r->throttle, &r->client->throttles[r->purpose], &r->timer, &r->deadline_ms))
        return 0;
    return request_start_http(r, err);
}

void k8s_call_init(struct k8s_call *c, k8s_done_fn fn)
{
    *c = (struct k8s_call){ .fn = fn };
}

static int rest_request_start(struct k8s_call *c, struct k8s_client *client, const struct k8s_kind *kind,
                              const struct k8s_request *q, struct err *err)
{
    assert(!c->impl);
    struct err local = ERR_INIT;
    int64_t now_ms = clock_boot_ms();
    struct request *r = NEW(struct request);
    r->call = c;
    r->client = client;
    r->purpose = q->purpose;
    r->verb = q->verb;
    r->discard_response = q->discard_response;
    r->kind = kind;
    r->method = methods[q->verb];
    r->deadline_ms = now_ms + (q->timeout_ms > 0 ? q->timeout_ms : client_purposes[q->purpose].timeout_ms);
    buf_init(&r->url, URL_BYTES);
    buf_init(&r->body, LIMIT_K8S_OBJECT_BYTES);
    r->wait.fn = request_on_credentials;
    r->path_at = strlen(client_server_url(client));
    r->is_paced = q->purpose == K8S_FOR_HEARTBEAT && q->timeout_ms <= 0;
    r->turn = (struct outage_wait){ .fn = request_on_turn, .is_heartbeat = r->is_paced };
    http_call_init(&r->http, NULL, NULL, rest_on_answer);
    loop_timer_init(&r->timer, client->loop, client_purposes[q->purpose].name, rest_on_timer);
    int ret = build_url(r, q, &local);
    if (ret == 0)
        ret = build_body(r, q, &local);
    if (ret == 0)
        ret = take_turn(r, &local);
    if (ret < 0) {
        rest_request_free(r);
        err_copy(err, &local);
        return ret;
    }
    c->impl = r;
    return 0;
}

int k8s_call_start(struct k8s_call *c, struct k8s_client *client, const struct k8s_request *q, struct err *err)
{
    return rest_request_start(c, client, &k8s_kinds[q->kind], q, err);
}

int k8s_call_for_version(struct k8s_call *c, struct k8s_client *client, struct err *err)
{
    return rest_request_start(c, client, &version_kind,
                              &(struct k8s_request){ .verb = K8S_GET, .purpose = K8S_FOR_HEARTBEAT }, err);
}

int k8s_call_for_api_servers(struct k8s_call *c, struct k8s_client *client, struct err *err)
{
    static const struct k8s_kind kind = { "v1", "Endpoints", "endpoints", true, &k8s_endpoints_type };
    const struct k8s_request request = {
        .verb = K8S_GET, .namespace = "default", .name = "kubernetes", .query = "resourceVersion=0"
    };

    return rest_request_start(c, client, &kind, &request, err);
}

void k8s_call_cancel(struct k8s_call *c)
{
    if (c->impl)
        c->impl = rest_request_free(c->impl);
}

bool k8s_call_running(const struct k8s_call *c)
{
    return c->impl != NULL;
}

/* ---- URLs: /api/v1/… for the core group, /apis/GROUP/VERSION/… for the others ---------------------------- */

void url_put_escaped(struct buf *out, const char *s)
{
    for (; *s; s++) {
        unsigned char c = (unsigned char)*s;
        if (isalnum(c) || strchr("-._~", c))
            buf_putc(out, *s);
        else
            buf_printf(out, "%%%02X", c);
    }
}

static int resource_path_add_part(struct buf *out, const char *what, const char *part, struct err *err)
{
    if (!part)
        return 0;
    if (!*part || str_eq(part, ".") || str_eq(part, ".."))
        return err_set(err, -EINVAL, "%s: \"%s\" is not a valid name", what, part);
    buf_putc(out, '/');
    url_put_escaped(out, part);
    return 0;
}

int resource_path_url(const struct resource_path *p, struct buf *ret_url, struct err *err)
{
    buf_puts(ret_url, p->server);
    buf_puts(ret_url, strchr(p->api_version, '/') ? "/apis/" : "/api/");
    buf_puts(ret_url, p->api_version);
    if (p->namespace)
        buf_puts(ret_url, "/namespaces");
    int ret = resource_path_add_part(ret_url, "namespace", p->namespace, err);
    ret = ret ? ret : resource_path_add_part(ret_url, "resource", p->resource, err);
    ret = ret ? ret : resource_path_add_part(ret_url, "name", p->name, err);
    ret = ret ? ret : resource_path_add_part(ret_url, "subresource", p->subresource, err);
    if (ret == 0 && buf_too_large(ret_url))
        ret = err_set(err, -E2BIG, "the names of the object are too long for a URL");
    return ret;
}

void url_add_query(struct buf *url, const char *key, const char *value)
{
    buf_putc(url, memchr(url->data, '?', url->len) ? '&' : '?');
    buf_puts(url, key);
    buf_putc(url, '=');
    url_put_escaped(url, value);
}

/* ---- outcomes: HTTP status and Status object -------------------------------------------------------------- */

#define RETRY_AFTER_MAX_S 3600
#define EXCERPT_BYTES     200

static const struct {
    const char *name;
    int code;
} outcomes[K8S_OUTCOME_NR] = {
    [K8S_OK] = { "OK", 0 },
    [K8S_NOT_FOUND] = { "NotFound", -ENOENT },
    [K8S_ALREADY_EXISTS] = { "AlreadyExists", -EEXIST },
    [K8S_CONFLICT] = { "Conflict", -EAGAIN },
    [K8S_GONE] = { "Gone", -ESTALE },
    [K8S_UNAUTHORIZED] = { "Unauthorized", -EACCES },
    [K8S_FORBIDDEN] = { "Forbidden", -EPERM },
    [K8S_INVALID] = { "Invalid", -EINVAL },
    [K8S_TOO_MANY_REQUESTS] = { "TooManyRequests", -EBUSY },
    [K8S_SERVER_ERROR] = { "ServerError", -EREMOTEIO },
    [K8S_REFUSED] = { "Refused", -EREMOTEIO },
    [K8S_UNREACHABLE] = { "Unreachable", -ECONNABORTED },
    [K8S_BAD_ANSWER] = { "BadAnswer", -EBADMSG },
};

const char *k8s_outcome_str(enum k8s_outcome o)
{
    return o < K8S_OUTCOME_NR ? outcomes[o].name : "?";
}

enum k8s_outcome api_outcome(int http_status, const struct k8s_status *status)
{
    static const struct {
        int http_status;
        enum k8s_outcome outcome;
    } table[] = {
        { 400, K8S_INVALID },  { 401, K8S_UNAUTHORIZED }, { 403, K8S_FORBIDDEN }, { 404, K8S_NOT_FOUND },
        { 409, K8S_CONFLICT }, { 410, K8S_GONE },         { 422, K8S_INVALID },   { 429, K8S_TOO_MANY_REQUESTS },
    };
    if (http_status == 409 && status && str_eq(status->reason, "AlreadyExists"))
        return K8S_ALREADY_EXISTS;
    for (size_t i = 0; i < ARRAY_LEN(table); i++) {
        if (table[i].http_status == http_status)
            return table[i].outcome;
    }
    if (http_status >= 200 && http_status < 300)
        return K8S_OK;
    return http_status >= 500 ? K8S_SERVER_ERROR : K8S_REFUSED;
}

void api_error(enum k8s_outcome outcome, int http_status, const struct k8s_status *status, const char *request,
               const char *body, struct err *err)
{
    if (outcome == K8S_OK) {
        err_clear(err);
        return;
    }
    int code = outcomes[outcome].code;
    if (status && !str_empty(status->message)) {
        err_set(err, code, "%s", status->message);
        return;
    }
    char text[EXCERPT_BYTES]; /* one printable line: it ends in logs and events */
    size_t n = 0;
    for (const char *s = str_or(body, ""); *s && n + 1 < sizeof text; s++)
        text[n++] = isprint((unsigned char)*s) ? *s : ' ';
    while (n > 0 && text[n - 1] == ' ')
        n--;
    text[n] = 0;
    err_set(err, code, "%s: HTTP %d%s%s", request, http_status, n > 0 ? ": " : "", text);
}

struct k8s_object *api_status_decode(const char *body, size_t len)
{
    struct k8s_object *o = NULL;
    if (len == 0 || k8s_decode(&k8s_status_type, body, len, &o, NULL) < 0)
        return NULL;
    const struct k8s_status *s = K8S_OBJECT_AS(o, k8s_status);
    return str_eq(s->kind, "Status") ? o : k8s_object_unref(o);
}

int64_t api_retry_after_ms(const char *header, const struct k8s_status *status)
{
    int64_t seconds = -1;
    if (header && str_to_i64(header, 0, RETRY_AFTER_MAX_S, &seconds) == 0)
        return seconds * 1000;
    if (status && status->details && status->details->retry_after_seconds > 0) {
        seconds = status->details->retry_after_seconds;
        return (seconds < RETRY_AFTER_MAX_S ? seconds : RETRY_AFTER_MAX_S) * 1000;
    }
    return -1;
}

/* ---- the purposes: which connection, which rate, how long ---- */

#define TIME_KEPT_NS (60 * NS_PER_S)

/*
 * Rates: those of the kubelet's defaults (kubeAPIQPS, kubeAPIBurst, eventRecordQPS, eventBurst).
 * The heartbeat's timeout is also the kubelet's.
 */
const struct purpose client_purposes[K8S_PURPOSE_NR] = {
    [K8S_FOR_ANYTHING] = { "anything", POOL_REQUESTS, { 50, 100 }, 30000 },
    [K8S_FOR_STATUS] = { "status", POOL_REQUESTS, { 50, 100 }, 30000 },
    [K8S_FOR_DELETION] = { "deletion", POOL_REQUESTS, { 50, 100 }, 30000 },
    [K8S_FOR_HEARTBEAT] = { "heartbeat", POOL_HEARTBEAT, { 0, 0 }, 10000 },
    [K8S_FOR_EVENTS] = { "events", POOL_REQUESTS, { 50, 100 }, 10000 },
    [K8S_FOR_TOKEN_REVIEWS] = { "token reviews", POOL_REQUESTS, { 50, 100 }, 10000 },
    [K8S_FOR_ACCESS_REVIEWS] = { "access reviews", POOL_REQUESTS, { 50, 100 }, 10000 },
    [K8S_FOR_WATCH] = { "watch", POOL_WATCH, { 0, 0 }, 60000 },
};

static const char *const pool_names[POOL_NR] = {
    [POOL_REQUESTS] = "api-requests",
    [POOL_HEARTBEAT] = "api-heartbeat",
    [POOL_WATCH] = "api-watch",
};

const struct ip_endpoint *k8s_client_peers(const struct k8s_client *c, size_t *ret_len)
{
    *ret_len = c->peers_seen < K8S_PEERS_MAX ? c->peers_seen : K8S_PEERS_MAX;
    return c->peers;
}

static void client_on_connect(void *user, const struct ip_endpoint *peer)
{
    struct k8s_client *c = user;

    for (size_t i = 0; i < K8S_PEERS_MAX; i++)
        if (ip_endpoint_compare(&c->peers[i], peer) == 0)
            return;
    c->peers[c->peers_seen++ % K8S_PEERS_MAX] = *peer;
}

struct k8s_client *k8s_client_new(struct loop *loop, struct k8s_access *access, const struct k8s_client_opts *opts)
{
    static const struct k8s_client_opts defaults;
    struct k8s_client *c = NEW(struct k8s_client);
    opts = opts ? opts : &defaults;
    c->loop = loop;
    outage_init(&c->outage, loop);
    c->access = access;
    c->checks_files_in_background = opts->checks_files_in_background;
    c->on_identity = opts->on_identity;
    c->user = opts->user;
    for (size_t i = 0; i < POOL_NR; i++) {
        c->pools[i] = http_pool_new(loop, &(struct http_pool_opts){
                                              .name = pool_names[i],
                                              .user_agent = str_or(opts->user_agent, "oarsman/" OARSMAN_VERSION),
                                              .proxy = access->proxy,
                                              .on_connect = client_on_connect,
                                              .user = c,
                                          });
    }
    for (size_t i = 0; i < K8S_PURPOSE_NR; i++) {
        const struct k8s_rate *r = opts->rates[i].per_second > 0 ? &opts->rates[i] : &client_purposes[i].rate;
        throttle_init(&c->throttles[i], r->per_second, r->burst);
    }
    return c;
}

struct k8s_client *k8s_client_free(struct k8s_client *c)
{
    if (!c)
        return NULL;
    snapshots_free(c->snapshots);
    for (size_t i = 0; i < POOL_NR; i++)
        http_pool_free(c->pools[i]);
    outage_done(&c->outage);
    free(c->server);
    k8s_access_free(c->access);
    free(c->trouble);
    free(c);
    return NULL;
}

static void client_renew_access(void *user)
{
    struct k8s_client *c = user;
    struct err err = ERR_INIT;
    int r = access_renew(c->access, &err);
    for (size_t i = 0; r == ACCESS_RENEWED && i < POOL_NR; i++)
        http_pool_retire(c->pools[i]);
    if (r == ACCESS_RENEWED)
        snapshots_certificates_changed(c->snapshots);
    if (r != 0 && c->on_identity)
        c->on_identity(c->user, r < 0 ? &err : NULL);
}

const struct k8s_access *client_access(struct k8s_client *c)
{
    if (c->checks_files_in_background)
        identity_check_in_background(c->access->identity, c->loop, client_renew_access, c);
    else
        client_renew_access(c);
    return c->access;
}

int client_take_credentials(struct k8s_client *c, const char *token, const char *certificate, const char *key,
                            struct err *err)
{
    int r = access_take(c->access, token, certificate, key, err);
    for (size_t i = 0; r == ACCESS_RENEWED && i < POOL_NR; i++)
        http_pool_retire(c->pools[i]);
    return r < 0 ? r : 0;
}

struct err client_note_failure(struct k8s_client *c, const struct outage_wait *w, const struct http_call *call,
                               const struct err *err)
{
    struct err failure = *err;
    if (http_call_stage(call) == HTTP_RESOLVING)
        failure.code = K8S_ERR_UNRESOLVED;
    outage_note_failure(&c->outage, w, http_call_stage(call) == HTTP_CONNECTED, &failure);
    if (c->on_server_failure)
        c->on_server_failure(c->server_failure_user);
    return failure;
}

void client_note_answer(struct k8s_client *c, const struct http_call *answer)
{
    int64_t now_ns = clock_boot_ns();
    outage_end(&c->outage);
    if (http_call_status(answer) >= 500 && c->on_server_failure)
        c->on_server_failure(c->server_failure_user);
    if (http_call_status(answer) != 401)
        client_credentials_accepted(c);
    /* One answer a minute is enough: callers need the time once an hour. */
    if (c->server_time.wall_ns && now_ns - c->server_time.boot_ns < TIME_KEPT_NS)
        return;
    int64_t date_s = http_call_date_s(answer);
    if (date_s > 0 && date_s < 2 * ELAPSED_MAX_NS / NS_PER_S) /* Later dates leave no room for arithmetic. */
        c->server_time = (struct moment){ .wall_ns = date_s * NS_PER_S, .boot_ns = now_ns };
}

int64_t k8s_client_wall_ns(const struct k8s_client *c)
{
    return c->server_time.wall_ns ? c->server_time.wall_ns + clock_boot_ns() - c->server_time.boot_ns : clock_wall_ns();
}

int64_t k8s_client_certificate_until_s(const struct k8s_client *c)
{
    return c->access->identity->until_s;
}

char *k8s_client_expired(const struct k8s_client *c)
{
    return c->server_time.wall_ns ? k8s_access_expired(c->access, k8s_client_wall_ns(c) / NS_PER_S) : NULL;
}

void client_explain(const struct k8s_client *c, enum k8s_outcome outcome, struct err *err)
{
    AUTO(free) char *expired = outcome == K8S_UNAUTHORIZED ? k8s_client_expired(c) : NULL;
    if (expired)
        err_wrap(err, "%s", expired);
}

void client_note_trouble(struct k8s_client *c, const char *trouble)
{
    if (str_eq(c->trouble, trouble))
        return;
    free(c->trouble);
    c->trouble = xstrdup(trouble);
}

const char *k8s_client_trouble(const struct k8s_client *c)
{
    return c->trouble;
}

struct loop *k8s_client_loop(const struct k8s_client *c)
{
    return c->loop;
}
