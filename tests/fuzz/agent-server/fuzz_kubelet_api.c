/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_kubelet_api.c - one connection to the kubelet API or to a health port, through base/httpd and llhttp.
 *
 * The first byte selects the port, and the second one the size of the client's writes. The first section is what the
 * client sends. Each further section is the API server's response to one TokenReview or SubjectAccessReview.
 *
 * On the kubelet API, a request finds its route only with a token that a review has accepted, and reaches its handler
 * only with a right that a review has granted. The plain port serves only health checks. Every review is valid JSON.
 *
 * All listeners are Unix sockets in a temporary directory, and no review leaves the process.
 */
#include <errno.h>
#include <gnutls/gnutls.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "base/certificate.h"
#include "base/limits.h"
#include "base/str.h"
#include "base/utf8.h"
#include "fuzz.h"
#include "health.h"
#include "input.h"
#include "k8s/rest.h"
#include "k8s/subject_access_review.h"
#include "k8s/token_review.h"
#include "scratch.h"
#include "server_private.h"

enum port {
    PORT_API,           /* the kubelet API without TLS, which is much faster */
    PORT_API_TLS,       /* The input is sent within a TLS session. */
    PORT_API_HANDSHAKE, /* The input takes the place of the handshake. */
    PORT_HEALTHZ,
    PORT_PROXY_NODE,
    PORT_PROXY_STATUS,
    PORT_PROXY_SERVICE,
    PORT_NR,
};
static const uint16_t port_numbers[PORT_NR] = { 10250, 10250, 10250, 10248, 10256, 10249, 30000 };

enum { WRITES_MAX = 32, IDLE_ROUNDS = 4, CACHE_TTL_MS = 3600 * 1000 };

struct client {
    int fd;
    gnutls_session_t session; /* NULL without TLS */
    struct buf received;
};

static struct loop *loop;
static struct certificate certificate;
static gnutls_certificate_credentials_t client_credentials;
static struct proxy_health proxy_health;

static struct {
    struct input responses;
    struct k8s_call *call; /* the review that waits for its response */
    enum k8s_kind_id kind;
    char *subject;  /* its token, or "VERB SUBRESOURCE" */
    char **tokens;  /* the subjects of accepted TokenReviews */
    char **granted; /* the subjects of allowed SubjectAccessReviews */
} api;

/* ---- the API server ---- */

struct loop *__wrap_k8s_client_loop(const struct k8s_client *client);
struct loop *__wrap_k8s_client_loop(const struct k8s_client *client)
{
    (void)client;
    return loop;
}

static char *review_subject(const struct k8s_request *request)
{
    const bool is_token = request->kind == K8S_KIND_TOKEN_REVIEW;
    const struct json_type *type = is_token ? &k8s_token_review_type : &k8s_subject_access_review_type;
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;
    const int r = k8s_decode(type, request->body, request->body_len, &object, NULL);

    assert(r == 0);
    if (is_token)
        return xstrdup(K8S_OBJECT_AS(object, k8s_token_review)->spec.token);
    const struct k8s_subject_access_review *review = K8S_OBJECT_AS(object, k8s_subject_access_review);
    const struct k8s_resource_attributes *attributes = review->spec.resource_attributes;
    assert(!str_empty(review->spec.user) && str_eq(attributes->name, "node"));
    return xasprintf("%s %s", str_or(attributes->verb, ""), attributes->subresource);
}

int __wrap_k8s_call_start(struct k8s_call *call, struct k8s_client *client, const struct k8s_request *request,
                          struct err *err);
int __wrap_k8s_call_start(struct k8s_call *call, struct k8s_client *client, const struct k8s_request *request,
                          struct err *err)
{
    (void)client;
    (void)err;
    assert(!api.call); /* A connection has one request at a time. */
    api.call = call;
    api.kind = request->kind;
    free(api.subject);
    api.subject = review_subject(request);
    return 0;
}

void __wrap_k8s_call_cancel(struct k8s_call *call);
void __wrap_k8s_call_cancel(struct k8s_call *call)
{
    if (api.call == call)
        api.call = NULL;
}

static void api_record_verdict(const struct k8s_object *object)
{
    if (api.kind == K8S_KIND_TOKEN_REVIEW) {
        if (K8S_OBJECT_AS(object, k8s_token_review)->status.authenticated)
            strv_push(&api.tokens, api.subject);
        return;
    }
    const struct k8s_subject_access_review *review = K8S_OBJECT_AS(object, k8s_subject_access_review);
    if (review->status.allowed && !review->status.denied)
        strv_push(&api.granted, api.subject);
}

static void api_respond(void)
{
    const bool is_token = api.kind == K8S_KIND_TOKEN_REVIEW;
    const struct json_type *type = is_token ? &k8s_token_review_type : &k8s_subject_access_review_type;
    const struct input body = input_take(&api.responses, INPUT_SECTION_END);
    struct k8s_call *call = TAKE_PTR(api.call);
    struct k8s_result result = { .outcome = K8S_OK };

    if (k8s_decode(type, body.data, body.len, &result.object, &result.err) == 0)
        api_record_verdict(result.object);
    else
        result.outcome = body.len == 1 ? K8S_SERVER_ERROR : K8S_BAD_ANSWER;
    call->fn(call, &result);
    k8s_object_unref(result.object);
}

/* ---- the server ---- */

static char *socket_path(uint16_t port)
{
    AUTO(free) char *name = xasprintf("%u", port);

    return scratch_path(name);
}

int __real_httpd_listen(struct httpd *h, const struct httpd_listen *opts, struct err *err);
int __wrap_httpd_listen(struct httpd *h, const struct httpd_listen *opts, struct err *err);
int __wrap_httpd_listen(struct httpd *h, const struct httpd_listen *opts, struct err *err)
{
    AUTO(free) char *path = socket_path(opts->port);
    struct httpd_listen local = *opts;

    local.path = path;
    return __real_httpd_listen(h, &local, err);
}

static void check_authenticated(const struct httpd_request *r)
{
    const char *header = httpd_request_header(r, "Authorization");

    assert(header && strncasecmp(header, "Bearer ", strlen("Bearer ")) == 0);
    const char *token = header + strlen("Bearer ");
    const bool survives_json = utf8_is_valid((const unsigned char *)token, strlen(token));
    assert(survives_json ? strv_has(api.tokens, token) : api.tokens[0] != NULL);
}

static bool is_granted(const struct server_route *route, const char *method)
{
    const char *verb = route->verb;
    AUTO(strv_free) char **subresources = strv_split(route->subresources, '|');

    if (!verb && str_eq(method, "POST"))
        verb = "create";
    if (!verb)
        verb = str_eq(method, "PUT") ? "update" : "get";
    for (char **subresource = subresources; *subresource; subresource++) {
        AUTO(free) char *subject = xasprintf("%s %s", verb, *subresource);

        if (strv_has(api.granted, subject))
            return true;
    }
    return false;
}

static const struct server_route *found_route;

/* It takes the place of every handler. Those of the health checks are reachable without credentials, so they run. */
static void check_and_serve(struct server *s, struct httpd_request *r)
{
    const bool is_health_check = str_has_prefix(httpd_request_path(r), "/healthz");

    if (httpd_request_listener(r) == SERVER_TLS) {
        check_authenticated(r);
        assert(is_granted(found_route, httpd_request_method(r)));
    } else {
        assert(is_health_check);
    }
    if (is_health_check)
        found_route->serve(s, r);
    else
        httpd_answer_text(r, 200, "served\n");
}

const struct server_route *__real_route_find(const struct server *s, unsigned listener, const char *method,
                                             const char *path, bool *ret_other_method);
const struct server_route *__wrap_route_find(const struct server *s, unsigned listener, const char *method,
                                             const char *path, bool *ret_other_method);
const struct server_route *__wrap_route_find(const struct server *s, unsigned listener, const char *method,
                                             const char *path, bool *ret_other_method)
{
    static struct server_route route;

    assert(listener != SERVER_TLS || api.tokens[0]);
    found_route = __real_route_find(s, listener, method, path, ret_other_method);
    if (!found_route)
        return NULL;
    route = *found_route;
    route.serve = check_and_serve;
    return &route;
}

static struct server *server_start(enum port port, struct webhook *webhook)
{
    static const struct server_deps deps;
    struct server_opts opts = { .port = port_numbers[PORT_API],
                                .plain_port = port_numbers[PORT_HEALTHZ],
                                .auth = &webhook_auth_ops,
                                .auth_user = webhook,
                                .token_ttl_ms = CACHE_TTL_MS,
                                .allow_ttl_ms = CACHE_TTL_MS,
                                .deny_ttl_ms = CACHE_TTL_MS,
                                .deps = &deps };
    struct server *server = NULL;
    struct err err = ERR_INIT;

    if (port > PORT_HEALTHZ)
        return NULL;
    if (port == PORT_HEALTHZ)
        opts.plain_address = "127.0.0.1";
    else
        opts.address = "127.0.0.1";
    if (port == PORT_API_TLS || port == PORT_API_HANDSHAKE) {
        opts.cert_pem = certificate.cert;
        opts.key_pem = certificate.key;
    }
    const int r = server_new(loop, &opts, &server, &err);
    assert(r == 0);
    return server;
}

/* ---- the client ---- */

static void client_connect(struct client *c, enum port port)
{
    AUTO(free) char *path = socket_path(port_numbers[port]);
    struct sockaddr_un address = { .sun_family = AF_UNIX };

    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    c->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const int r = connect(c->fd, (const struct sockaddr *)&address, sizeof(address));
    assert(r == 0);
}

static void client_handshake(struct client *c)
{
    int r = gnutls_init(&c->session, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL);

    assert(r == 0);
    (void)gnutls_set_default_priority(c->session);
    (void)gnutls_credentials_set(c->session, GNUTLS_CRD_CERTIFICATE, client_credentials);
    gnutls_transport_set_int(c->session, c->fd);
    do {
        r = gnutls_handshake(c->session);
        (void)loop_once(loop, 0);
    } while (r == GNUTLS_E_AGAIN || r == GNUTLS_E_INTERRUPTED);
    assert(r == 0);
}

/* Runs the server until it has nothing more to do. */
static void client_receive(struct client *c)
{
    char data[4096];

    for (int idle = 0; idle < IDLE_ROUNDS; idle++) {
        (void)loop_once(loop, 0);
        if (api.call) {
            api_respond();
            idle = 0;
        }
        const ssize_t n = c->session ? gnutls_record_recv(c->session, data, sizeof(data))
                                     : recv(c->fd, data, sizeof(data), 0);
        if (n > 0) {
            buf_add(&c->received, data, (size_t)n);
            idle = 0;
        }
    }
}

static void client_send(struct client *c, struct input request, size_t write_bytes)
{
    while (request.len > 0) {
        const size_t len = MIN(write_bytes, request.len);
        const ssize_t n = c->session ? gnutls_record_send(c->session, request.data, len)
                                     : send(c->fd, request.data, len, MSG_NOSIGNAL);

        if (n <= 0)
            return;
        request.data += n;
        request.len -= (size_t)n;
        client_receive(c);
    }
}

static void client_close(struct client *c)
{
    (void)shutdown(c->fd, SHUT_WR);
    client_receive(c);
    if (c->session)
        gnutls_deinit(c->session);
    (void)close(c->fd);
}

static void set_up(void)
{
    const struct proxy_plan plan = { .load_balancer = true, .health_port = port_numbers[PORT_PROXY_SERVICE] };
    struct err err = ERR_INIT;

    if (loop_new(&loop, &err) < 0 || certificate_make("node", NULL, time(NULL), &certificate, &err) < 0 ||
        gnutls_certificate_allocate_credentials(&client_credentials) < 0)
        abort();
    proxy_health_init(&proxy_health, loop);
    proxy_health_update(&proxy_health, "shop/web", &plan);
    (void)proxy_health_set_in_sync(&proxy_health, true);
    while (loop_timer_running(&proxy_health.listen))
        (void)loop_once(loop, 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct input in = { (const char *)data, len };
    const enum port port = (uint8_t)(input_take_byte(&in) - '0') % PORT_NR;
    const size_t write_bytes = input_take_byte(&in);
    const struct input request = input_take(&in, INPUT_SECTION_END);
    struct client client = { .received = BUF_TEXT };

    if (!loop)
        set_up();
    api.responses = in;
    api.tokens = strv_new();
    api.granted = strv_new();
    struct webhook *webhook = webhook_new(NULL, "node", true);
    struct server *server = server_start(port, webhook);

    client_connect(&client, port);
    if (port == PORT_API_TLS)
        client_handshake(&client);
    client_send(&client, request, write_bytes < ' ' ? write_bytes + 1 + request.len / WRITES_MAX : SIZE_MAX);
    client_close(&client);
    if (port < PORT_HEALTHZ && !api.tokens[0])
        assert(!strstr(buf_str(&client.received), "HTTP/1.1 2"));

    server_free(server);
    assert(!api.call);
    webhook_free(webhook);
    buf_done(&client.received);
    strv_free(api.tokens);
    strv_free(api.granted);
    (void)loop_once(loop, 0);
    return 0;
}
