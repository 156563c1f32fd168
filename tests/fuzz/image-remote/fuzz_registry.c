/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_registry.c - the exchange with a registry, its token servers and the hosts to which it redirects, while a
 * manifest and a blob are fetched.
 *
 * The first byte has the options. Each section is the response to the next request: a status, lines with headers, an
 * empty line and the body. A status below 100 selects a transport error. A "!" after the status cuts the connection
 * after the body. These responses replace libcurl's transfers, so no request leaves the process.
 *
 * Credentials and configured headers go only to the registry, its mirror and the token servers that those two name, and
 * only over TLS or to this machine. No header value has a line break. A tag is never resolved without TLS. A blob that
 * is accepted has the right content. Both fetches end.
 */
#include <curl/curl.h>
#include <errno.h>
#include <fcntl.h>
#include <strings.h>
#include <unistd.h>

#include "base/str.h"
#include "digest.h"
#include "fuzz.h"
#include "input.h"
#include "registry/fetch.h"

#define BLOB   "the content of a layer"
#define SECRET "confidential"
#define SERVER "server = \"https://registry.test\"\n[header]\nX-Key = \"" SECRET "\"\n"
#define MIRROR "[host.\"https://mirror.test\"]\ncapabilities = [\"pull\"]\n"

enum {
    OPTION_MIRROR = 1 << 0,
    OPTION_DIGEST_ONLY = 1 << 1,
    OPTION_SHORT_TIMEOUT = 1 << 2,
    OPTION_CONCURRENT = 1 << 3,
};
enum { REQUESTS_AFTER_INPUT_MAX = 100, BODY_MAX_BYTES = 4096 };

struct transfer {
    struct list node;
    struct http_call *call; /* NULL after a cancellation */
    char *url;
    bool is_configured_host;
    int status;
    char **headers; /* names and values, in turn */
    struct buf body;
};

struct exchange {
    unsigned options;
    struct input responses;
    struct list pending; /* struct transfer */
    char **realms;       /* those that the configured hosts have named */
    unsigned requests_after_input;
    struct doc manifest;
    struct fetch blob;
    unsigned running;
    bool blob_accepted;
};

static struct loop *loop;
static struct exchange *exchange;

/* ---- requests ---- */

/* libcurl decides which host a URL means. Returns NULL if it rejects the URL. The caller frees the part. */
static char *url_part(const char *url, CURLUPart which)
{
    CURLU *parsed = curl_url();
    char *part = NULL;

    if (curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK)
        (void)curl_url_get(parsed, which, &part, 0);
    char *copy = xstrdup(part);
    curl_free(part);
    curl_url_cleanup(parsed);
    return copy;
}

static bool request_has_secret(const struct http_request *request)
{
    const char *authorization = str_or(request->authorization, "");

    for (size_t i = 0; i < request->headers_len; i++)
        if (str_eq(request->headers[i].value, SECRET))
            return true;
    return request->body_len > 0 || str_has_prefix(authorization, "Basic ");
}

static bool is_named_realm(const char *url)
{
    for (char **realm = exchange->realms; *realm; realm++)
        if (str_has_prefix(url, *realm))
            return true;
    return false;
}

static void check_request(const struct transfer *t, const struct http_request *request, const char *host)
{
    const bool has_tls = strncasecmp(t->url, "https://", strlen("https://")) == 0;
    const bool is_loopback = str_eq(host, "localhost") || str_eq(host, "[::1]") || str_has_prefix(host, "127.");

    assert(!strpbrk(str_or(request->authorization, ""), "\r\n"));
    if (t->call == &exchange->manifest.get.call && !exchange->manifest.wanted)
        assert(has_tls);
    if (request_has_secret(request)) {
        assert(has_tls || is_loopback);
        assert(t->is_configured_host || is_named_realm(t->url));
    }
}

static void transfer_free(struct transfer *t)
{
    free(t->url);
    strv_free(t->headers);
    buf_done(&t->body);
    free(t);
}

int __wrap_http_call_start(struct http_call *c, struct http_pool *pool, const struct http_request *request,
                           struct err *err);
int __wrap_http_call_start(struct http_call *c, struct http_pool *pool, const struct http_request *request,
                           struct err *err)
{
    AUTO(free) char *host = url_part(request->url, CURLUPART_HOST);

    (void)pool;
    assert(!c->impl);
    if (!host)
        return err_set(err, -EINVAL, "invalid URL");
    struct transfer *t = NEW(struct transfer);
    t->call = c;
    t->url = xstrdup(request->url);
    t->is_configured_host = strcasecmp(host, "registry.test") == 0 || strcasecmp(host, "mirror.test") == 0;
    t->headers = strv_new();
    buf_init(&t->body, BODY_MAX_BYTES);
    check_request(t, request, host);
    list_push_back(&exchange->pending, &t->node);
    c->impl = t;
    return 0;
}

/* ---- responses ---- */

/* As with libcurl, the response stays readable in on_done, until the call is started again or cancelled. */
static struct transfer *finished;

static struct transfer *transfer_of(const struct http_call *c)
{
    if (c->impl)
        return c->impl;
    return finished && finished->call == c ? finished : NULL;
}

void __wrap_http_call_cancel(struct http_call *c);
void __wrap_http_call_cancel(struct http_call *c)
{
    struct transfer *t = TAKE_PTR(c->impl);

    if (t)
        t->call = NULL;
}

int __wrap_http_call_status(const struct http_call *c);
int __wrap_http_call_status(const struct http_call *c)
{
    return transfer_of(c) ? transfer_of(c)->status : 0;
}

const char *__wrap_http_call_url(const struct http_call *c);
const char *__wrap_http_call_url(const struct http_call *c)
{
    return transfer_of(c)->url;
}

struct buf *__wrap_http_call_body(const struct http_call *c);
struct buf *__wrap_http_call_body(const struct http_call *c)
{
    return &transfer_of(c)->body;
}

const char *__wrap_http_call_header(const struct http_call *c, const char *name);
const char *__wrap_http_call_header(const struct http_call *c, const char *name)
{
    const struct transfer *t = transfer_of(c);

    for (char **header = t ? t->headers : NULL; header && *header; header += 2)
        if (strcasecmp(header[0], name) == 0)
            return header[1];
    return NULL;
}

char *__wrap_http_call_header_all(const struct http_call *c, const char *name);
char *__wrap_http_call_header_all(const struct http_call *c, const char *name)
{
    return xstrdup(__wrap_http_call_header(c, name));
}

int64_t __wrap_http_call_date_s(const struct http_call *c);
int64_t __wrap_http_call_date_s(const struct http_call *c)
{
    const char *date = __wrap_http_call_header(c, "Date");

    return date ? curl_getdate(date, NULL) : -1;
}

static void transfer_read_headers(struct transfer *t, struct input *response)
{
    struct challenge challenge;

    for (struct input line = input_take(response, "\n"); line.len > 0; line = input_take(response, "\n")) {
        AUTO(free) char *name = input_take_text(&line, ": ");
        AUTO(free) char *value = xstrndup(line.data, line.len);

        strv_push(&t->headers, name);
        strv_push(&t->headers, value);
    }
    challenge_parse(__wrap_http_call_header(t->call, "WWW-Authenticate"), &challenge);
    if (t->is_configured_host && challenge.kind == CHALLENGE_BEARER)
        strv_push(&exchange->realms, challenge.realm);
}

/* Returns 0 or the error of the transport. */
static int transfer_receive(struct transfer *t, struct input response)
{
    static const int errors[] = { EIO, ETIMEDOUT, ECONNREFUSED, EHOSTUNREACH, ECONNRESET, EKEYREJECTED, EPROTO };
    AUTO(free) char *status_line = input_take_text(&response, "\n");
    const unsigned long status = strtoul(status_line, NULL, 10) % 1000;

    if (status < 100)
        return -errors[status % ARRAY_LEN(errors)];
    t->status = (int)status;
    transfer_read_headers(t, &response);
    if (t->call->on_head)
        t->call->on_head(t->call);
    if (response.len > BODY_MAX_BYTES)
        return -E2BIG;
    if (!t->call->on_data)
        buf_add(&t->body, response.data, response.len);
    else if (response.len > 0)
        (void)t->call->on_data(t->call, response.data, response.len);
    return strchr(status_line, '!') ? -ECONNRESET : 0;
}

static void transfer_respond(struct transfer *t)
{
    struct err err = ERR_INIT;

    exchange->requests_after_input += exchange->responses.len == 0;
    assert(exchange->requests_after_input < REQUESTS_AFTER_INPUT_MAX);
    const int r = transfer_receive(t, input_take(&exchange->responses, INPUT_SECTION_END));
    if (!t->call)
        return;
    if (r < 0)
        (void)err_errno(&err, -r, "GET");
    t->call->impl = NULL;
    finished = t;
    t->call->on_done(t->call, &err);
    finished = NULL;
}

/* ---- the node ---- */

/* Pauses before a retry take no time. */
void __real_loop_timer_start(struct loop_timer *t, int64_t delay_ms);
void __wrap_loop_timer_start(struct loop_timer *t, int64_t delay_ms);
void __wrap_loop_timer_start(struct loop_timer *t, int64_t delay_ms)
{
    assert(delay_ms >= 0 && delay_ms <= 60 * INT64_C(1000));
    __real_loop_timer_start(t, 0);
}

int __wrap_hosts_load(const struct hosts_query *query, struct arena *arena, struct hosts *ret, struct err *err);
int __wrap_hosts_load(const struct hosts_query *query, struct arena *arena, struct hosts *ret, struct err *err)
{
    const char *text = exchange->options & OPTION_MIRROR ? SERVER MIRROR : SERVER;
    const int r = hosts_parse("/hosts", text, strlen(text), query->domain, arena, ret, err);

    assert(r == 0);
    return r;
}

static void on_manifest(struct doc *d, const struct err *err)
{
    assert(err ? err->code < 0 && err->msg[0] : digest_check(d->digest, NULL) == 0);
    exchange->running--;
}

static void on_blob(struct fetch *f, const struct err *err)
{
    (void)f;
    assert(!err || (err->code < 0 && err->msg[0]));
    exchange->blob_accepted = !err;
    exchange->running--;
}

static void run_until_done(void)
{
    while (exchange->running > 0) {
        (void)loop_once(loop, list_empty(&exchange->pending) ? 1 : 0);
        struct transfer *t = list_first(&exchange->pending, struct transfer, node);
        if (!t)
            continue;
        list_remove(&t->node);
        if (t->call)
            transfer_respond(t);
        transfer_free(t);
    }
}

static void start_manifest(struct registry *registry)
{
    const struct doc_opts opts = { .loop = loop,
                                   .registry = registry,
                                   .source = "manifests/latest",
                                   .accept = "*/*",
                                   .digest_only = exchange->options & OPTION_DIGEST_ONLY,
                                   .max_bytes = BODY_MAX_BYTES };
    const int r = doc_start(&exchange->manifest, &opts, on_manifest, NULL);

    assert(r == 0);
    exchange->running++;
}

static void fetch_blob(struct registry *registry)
{
    char digest[sizeof(exchange->manifest.digest)];
    char content[2 * sizeof(BLOB)] = "";
    struct err err = ERR_INIT;
    int pipe_fds[2];

    if (pipe2(pipe_fds, O_NONBLOCK | O_CLOEXEC) < 0)
        abort();
    digest_of(NULL, BLOB, strlen(BLOB), digest);
    AUTO(free) char *source = xasprintf("blobs/%s", digest);
    const struct fetch_opts opts = { .loop = loop,
                                     .registry = registry,
                                     .source = source,
                                     .sink_fd = pipe_fds[1],
                                     .digest = digest,
                                     .size_bytes = strlen(BLOB) };
    const int r = fetch_start(&exchange->blob, &opts, NULL, on_blob, &err);
    assert(r == 0);
    exchange->running++;
    run_until_done();

    (void)!read(pipe_fds[0], content, sizeof(content) - 1);
    assert(!exchange->blob_accepted || str_eq(content, BLOB));
    fetch_cancel(&exchange->blob);
    (void)close(pipe_fds[0]);
}

static struct registry *create_registry(void)
{
    static const struct rt_auth credentials[] = { { .username = "user", .password = SECRET },
                                                  { .identity_token = SECRET } };
    const struct rt_auths auths = { .items = credentials, .len = ARRAY_LEN(credentials) };
    struct rt_image_ref ref;
    const int r = rt_image_ref_parse("registry.test/app:latest", &ref, NULL);

    assert(r == 0);
    return registry_new(&(struct registry_opts){
        .loop = loop,
        .ref = &ref,
        .auths = &auths,
        .progress_timeout_ms = exchange->options & OPTION_SHORT_TIMEOUT ? 1 : 0,
    });
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct exchange state = { .responses = { (const char *)data, len }, .realms = strv_new() };
    struct transfer *t;

    if (!loop && loop_new(&loop, NULL) < 0)
        abort();
    exchange = &state;
    state.options = input_take_byte(&state.responses);
    list_init(&state.pending);
    struct registry *registry = create_registry();

    start_manifest(registry);
    if (!(state.options & OPTION_CONCURRENT))
        run_until_done();
    fetch_blob(registry);
    doc_done(&state.manifest);
    if (registry_may_retry(registry)) {
        registry_prepare_retry(registry);
        start_manifest(registry);
        run_until_done();
        doc_done(&state.manifest);
    }

    registry_free(registry);
    list_each(t, &state.pending, struct transfer, node) {
        assert(!t->call);
        transfer_free(t);
    }
    strv_free(state.realms);
    exchange = NULL;
    return 0;
}
