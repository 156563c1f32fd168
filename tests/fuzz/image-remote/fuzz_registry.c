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
 * is accepted has the right size. Both fetches end.
 */
#include <curl/curl.h>
#include <errno.h>
#include <fcntl.h>
#include <strings.h>
#include <unistd.h>

#include "base/fiber.h"
#include "base/str.h"
#include "digest.h"
#include "fetch.h"
#include "fuzz.h"
#include "input.h"

#define BLOB   "the content of a layer"
#define SECRET "confidential"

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

struct exchange_state {
    unsigned options;
    struct input responses;
    struct list pending; /* struct transfer */
    char **realms;       /* those that the configured hosts have named */
    unsigned requests_after_input;
    struct registry *registry;
    struct fiber *manifest, *blob; /* Each is NULL unless it is running. */
    bool wants_tag;                /* The fiber of the manifest has not asked for a digest yet. */
};

static struct loop *loop;
static struct exchange_state *exchange;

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

static bool is_request_for_content(const struct http_request *request)
{
    return request->headers_len > 0 && str_eq(request->headers[0].name, "Accept");
}

static void check_request(const struct transfer *t, const struct http_request *request, const char *host)
{
    const bool has_tls = strncasecmp(t->url, "https://", strlen("https://")) == 0;
    const bool is_loopback = str_eq(host, "localhost") || str_eq(host, "[::1]") || str_has_prefix(host, "127.");

    assert(!strpbrk(str_or(request->authorization, ""), "\r\n"));
    if (fiber_current() == exchange->manifest && strstr(t->url, "/manifests/sha"))
        exchange->wants_tag = false;
    if (fiber_current() == exchange->manifest && exchange->wants_tag && is_request_for_content(request))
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

/* A token server may redirect a request within its own host. */
static void transfer_note_moved_realm(const struct transfer *t)
{
    const char *location = __wrap_http_call_header(t->call, "Location");

    if (!location || !is_named_realm(t->url))
        return;

    const struct response redirect = { .url = t->url, .location = (char *)(uintptr_t)location };
    AUTO(free) char *target = response_redirect_target(&redirect);
    AUTO(free) char *from_host = url_part(t->url, CURLUPART_HOST);
    AUTO(free) char *to_host = target ? url_part(target, CURLUPART_HOST) : NULL;
    if (to_host && strcasecmp(from_host, to_host) == 0)
        strv_push(&exchange->realms, target);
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
    transfer_note_moved_realm(t);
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
        (void)t->call->on_data(t->call, response.data, response.len); /* The window has space for it. */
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

static void ignore_warning(const char *message)
{
    (void)message;
}

static int load_no_cas(void)
{
    return 0;
}

/* Returns the number of bytes that the call has handed over, or its error. */
static ssize_t run_call(const struct puller_command *call)
{
    struct puller_report result = { .type = PULLER_RESULT };
    struct err err = ERR_INIT;
    char content[2 * BODY_MAX_BYTES];
    int pipe_fds[2];

    if (pipe2(pipe_fds, O_NONBLOCK | O_CLOEXEC) < 0)
        abort();
    AUTO(close) int read_fd = pipe_fds[0];
    AUTO(close) int write_fd = pipe_fds[1];

    const int r = call->type == PULLER_GET_BLOB ? fetch_blob(exchange->registry, call, write_fd, &result, &err)
                                                : fetch_document(exchange->registry, call, write_fd, &result, &err);
    assert(r == 0 || (r < 0 && r == err.code && err.msg[0]));
    assert(!result.digest[0] || digest_check(result.digest, NULL) == 0);
    if (r < 0)
        return r;
    const ssize_t n = read(read_fd, content, sizeof(content));
    return n < 0 ? 0 : n;
}

static void run_manifest(void *user)
{
    const struct puller_command call = {
        .type = exchange->options & OPTION_DIGEST_ONLY ? PULLER_GET_DIGEST : PULLER_GET_DOCUMENT,
        .path = "manifests/latest",
        .max_bytes = BODY_MAX_BYTES,
    };

    (void)user;
    exchange->wants_tag = true;
    (void)run_call(&call);
}

static void run_blob(void *user)
{
    struct puller_command call = { .type = PULLER_GET_BLOB, .size_bytes = strlen(BLOB) };
    char digest[DIGEST_TEXT_MAX];

    (void)user;
    digest_of(NULL, BLOB, strlen(BLOB), digest);
    (void)snprintf(call.path, sizeof(call.path), "blobs/%s", digest);
    const ssize_t n = run_call(&call);
    assert(n < 0 || n == call.size_bytes);
}

static void run_until_done(void)
{
    while (exchange->manifest || exchange->blob) {
        (void)loop_once(loop, 0);
        if (exchange->manifest && fiber_is_done(exchange->manifest))
            exchange->manifest = fiber_free(exchange->manifest);
        if (exchange->blob && fiber_is_done(exchange->blob))
            exchange->blob = fiber_free(exchange->blob);

        struct transfer *t = list_first(&exchange->pending, struct transfer, node);
        if (!t)
            continue;
        list_remove(&t->node);
        if (t->call)
            transfer_respond(t);
        transfer_free(t);
    }
}

static struct puller_config config_for(unsigned options)
{
    static const struct puller_credential credentials[] = { { .username = "user", .password = SECRET },
                                                            { .identity_token = SECRET } };
    static const struct puller_header header = { "X-Key", SECRET };
    static const int64_t numbers[] = { 1, 2, 0 };
    static const struct puller_host hosts[] = {
        { .name = "mirror.test",
          .host = "mirror.test",
          .path = "/v2",
          .repository = "app",
          .is_mirror = true,
          .can_pull = true,
          .credentials = numbers,
          .credentials_len = 3 },
        { .name = "registry.test",
          .host = "registry.test",
          .path = "/v2",
          .repository = "app",
          .can_pull = true,
          .can_resolve = true,
          .headers = &header,
          .headers_len = 1,
          .credentials = numbers,
          .credentials_len = 2 },
    };
    const size_t first_host = options & OPTION_MIRROR ? 0 : 1;

    return (struct puller_config){
        .image = "registry.test/app:latest",
        .domain = "registry.test",
        .progress_timeout_ms = options & OPTION_SHORT_TIMEOUT ? 1 : LIMIT_IMAGE_PROGRESS_TIMEOUT_MS,
        .credentials = credentials,
        .credentials_len = ARRAY_LEN(credentials),
        .hosts = &hosts[first_host],
        .hosts_len = ARRAY_LEN(hosts) - first_host,
    };
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct store_services store = { .warn = ignore_warning, .load_system_cas = load_no_cas };
    struct exchange_state state = { .responses = { (const char *)data, len }, .realms = strv_new() };
    struct transfer *t;

    if (!loop && loop_new(&loop, NULL) < 0)
        abort();
    exchange = &state;
    state.options = input_take_byte(&state.responses);
    list_init(&state.pending);
    const struct puller_config config = config_for(state.options);
    state.registry = registry_new(loop, NULL, &config, &store);

    state.manifest = fiber_start(loop, "fuzzer", run_manifest, NULL);
    if (!(state.options & OPTION_CONCURRENT))
        run_until_done();
    state.blob = fiber_start(loop, "fuzzer", run_blob, NULL);
    run_until_done();
    if (registry_may_retry(state.registry)) {
        registry_prepare_retry(state.registry);
        state.manifest = fiber_start(loop, "fuzzer", run_manifest, NULL);
        run_until_done();
    }

    registry_free(state.registry);
    list_each(t, &state.pending, struct transfer, node) {
        assert(!t->call);
        transfer_free(t);
    }
    strv_free(state.realms);
    exchange = NULL;
    return 0;
}
