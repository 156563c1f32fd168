/* SPDX-License-Identifier: Apache-2.0 */
#include "token.h"

#include <errno.h>
#include <strings.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/str.h"
#include "images/ref.h"
#include "registry.h"
#include "status.h"
#include "url.h"

#define RESPONSE_BYTES (256 * KIB)
#define REDIRECTS_MAX  10

#define TOKEN_RESPONSE_FIELDS(F)              \
    F(value, const char *, token, "token", 0) \
    F(value, const char *, access_token, "access_token", 0)
JSON_DEFINE(token_response, TOKEN_RESPONSE_FIELDS);

struct token_request {
    struct endpoint *client; /* The token is for this endpoint. */
    struct endpoint *server;
    struct route route;
    const struct challenge *challenge;
    const struct puller_credential *credential;
    bool is_insecure;
    char *target;  /* the URL to which the token server has redirected the request, or NULL */
    bool has_left; /* A redirect has led to another host than the token server. */
    unsigned redirects;
};

static void token_request_done(struct token_request *t)
{
    free(t->target);
}
DEFINE_CLEANUP_DONE(struct token_request, token_request_done)

char *token_basic_header(const struct puller_credential *credential)
{
    AUTO(free) char *plain = xasprintf("%s:%s", str_or(credential->username, ""), str_or(credential->password, ""));
    AUTO(free) char *encoded = str_base64_encode(plain, strlen(plain));

    return xasprintf("Basic %s", encoded);
}

bool token_server_is_insecure(const struct endpoint *e, const char *realm)
{
    AUTO(free) char *authority = url_authority(realm);

    return url_is_http(realm) && !e->host->own.route.plain_http && !rt_image_host_is_loopback(authority);
}

static int token_choose_server(struct token_request *t, const char *url, struct err *err)
{
    struct host *h = t->client->host;
    AUTO(free) char *authority = url_authority(url);
    const bool has_scheme = url_is_https(url) || url_is_http(url);

    if (!has_scheme || str_empty(authority) || strchr(authority, '@')) {
        AUTO(free) char *shown = redact_url(url);

        (void)err_set(err, -EACCES, "failed to authorize: '%s' is not a valid URL for a token server", shown);
        return -EACCES;
    }
    t->server = host_endpoint_for(h, url, err);
    if (!t->server)
        return -E2BIG;

    t->route = t->server->route;
    t->route.client = h->own.route.client;
    if (!endpoint_is_own(t->server) && h->config->ca_exclusive) /* Such a CA is trusted only for its own registry. */
        t->route.system_cas = true;
    return 0;
}

/* ---- the request ---- */

static void append_parameter(struct buf *query, const char *name, const char *value)
{
    if (str_empty(value))
        return;
    buf_printf(query, "%s%s=", query->len ? "&" : "", name);
    url_encode(query, value);
}

/* Some challenges have only an example, such as "repository:user/image:pull". A mirror may name the repository with a
 * prefix, and reject a scope without it. The caller frees the result. */
static char *token_scopes(const char *challenged, const char *repository)
{
    AUTO(free) char *own = xasprintf("repository:%s:", repository);
    AUTO(free) char *prefixed = xasprintf("/%s:", repository);

    if (strstr(challenged, own) || strstr(challenged, prefixed))
        return xstrdup(challenged);
    return xasprintf("%s%s%spull", challenged, *challenged ? " " : "", own);
}

/* The token specification wants a parameter for each scope. OAuth 2, which takes identity tokens, wants one for all. */
static void token_write_query(const struct token_request *t, struct buf *query)
{
    AUTO(free) char *scopes = token_scopes(t->challenge->scope, t->client->host->config->repository);

    if (!str_empty(t->credential->identity_token)) {
        append_parameter(query, "grant_type", "refresh_token");
        append_parameter(query, "client_id", "oarsman");
        append_parameter(query, "refresh_token", t->credential->identity_token);
        append_parameter(query, "service", t->challenge->service);
        append_parameter(query, "scope", scopes);
        return;
    }

    AUTO(strv_free) char **each = strv_split(scopes, ' ');
    append_parameter(query, "service", t->challenge->service);
    for (char **scope = each; *scope; scope++)
        append_parameter(query, "scope", *scope);
}

static int token_send(const struct token_request *t, struct response *ret, struct err *err)
{
    static const struct http_header form = { "Content-Type", "application/x-www-form-urlencoded" };
    const struct host *h = t->client->host;
    const char *realm = t->challenge->realm;
    const struct exchange_opts opts = { .sink = NULL };
    AUTO(buf_done) struct buf query = BUF_TEXT;
    struct http_request request = { .total_timeout_ms = host_timeout_ms(h), .body_max_bytes = RESPONSE_BYTES };
    /* As in containerd, a configured Authorization header or client certificate can be the node's login. */
    const bool is_trusted = endpoint_is_own(t->server) ||
                            (endpoint_is_own(t->client) && !t->is_insecure && !t->has_left);

    token_write_query(t, &query);
    if (!str_empty(t->credential->identity_token)) {
        request.method = "POST";
        request.url = str_or(t->target, realm);
        request.headers = &form;
        request.headers_len = 1;
        request.body = buf_str(&query);
        request.body_len = query.len;
        return route_send(t->server, &t->route, &request, is_trusted, &opts, ret, err);
    }

    AUTO(free) char *url = xasprintf("%s%s%s", realm, strchr(realm, '?') ? "&" : "?", buf_str(&query));
    const bool has_password = !str_empty(t->credential->username) && !t->has_left;
    AUTO(free) char *authorization = has_password ? token_basic_header(t->credential) : NULL;
    request.method = "GET";
    request.url = str_or(t->target, url);
    request.authorization = authorization;
    return route_send(t->server, &t->route, &request, is_trusted, &opts, ret, err);
}

/* Returns whether the request is now aimed at the target of a redirect. Otherwise the response is final. */
static bool token_follow_redirect(struct token_request *t, const struct response *response)
{
    if (!response_is_redirect(response) || t->redirects == REDIRECTS_MAX)
        return false;

    AUTO(free) char *to = response_redirect_target(response);
    if (!to || (url_is_https(response->url) && !url_is_https(to)))
        return false;

    AUTO(free) char *from_authority = url_authority(response->url);
    AUTO(free) char *to_authority = url_authority(to);
    const bool leaves = strcasecmp(from_authority, to_authority) != 0;
    if (leaves && !str_empty(t->credential->identity_token)) /* The body has that secret. */
        return false;
    if (token_choose_server(t, to, NULL) < 0)
        return false;

    free(t->target);
    t->target = TAKE_PTR(to);
    t->has_left = t->has_left || leaves;
    t->redirects++;
    return true;
}

/* Tries one route after the other, and follows redirects. */
static int token_exchange(struct token_request *t, struct response *ret, struct err *err)
{
    struct host *h = t->client->host;

    for (;;) {
        const int64_t deadline_ms = clock_boot_ms() + host_timeout_ms(h) - 1; /* libcurl rounds its times. */
        const int r = token_send(t, ret, err);

        if (r == -ECANCELED || !ret->was_sent)
            return r;
        if (ret->status) {
            t->server->route = t->route;
            t->server->has_responded = true;
        } else if (route_next(t->server, &t->route, r)) {
            continue;
        }
        if (r == 0 && token_follow_redirect(t, ret))
            continue;

        if (r == -ETIMEDOUT && clock_boot_ms() >= deadline_ms)
            h->is_slow = true;
        return r < 0 ? err_wrap(err, "failed to authorize: failed to fetch a token") : 0;
    }
}

/* ---- the response ---- */

static int token_read_response(const struct token_request *t, const struct response *response, char **ret,
                               struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct token_response fields = { .token = NULL };
    char message[512];

    if (!response_is_success(response)) {
        AUTO(free) char *realm = redact_url(t->challenge->realm);

        status_server_message(&response->body, message, sizeof(message));
        return err_set(err, status_error_code(response->status, -EACCES),
                       "failed to authorize: unexpected status from token request to %s: %d%s%s", realm,
                       response->status, message[0] ? ": server message: " : "", message);
    }

    const struct buf *body = &response->body;
    const int r = json_decode(&token_response_type, buf_str(body), body->len, JSON_LIKE_GO, arena, &fields, NULL);
    const char *token = str_or(fields.token, fields.access_token);
    if (r < 0 || str_empty(token) || strpbrk(token, "\r\n"))
        return err_set(err, -EPROTO, "failed to authorize: the token server's response contains no token");
    *ret = xasprintf("Bearer %s", token);
    return 0;
}

int token_fetch(struct endpoint *e, const struct challenge *challenge, const struct puller_credential *credential,
                struct token *ret, struct err *err)
{
    static const struct puller_credential anonymous;
    AUTO(response_done) struct response response = { .status = 0 };
    const bool is_insecure = token_server_is_insecure(e, challenge->realm);
    AUTO(token_request_done)
    struct token_request t = {
        .client = e,
        .challenge = challenge,
        .credential = is_insecure ? &anonymous : credential,
        .is_insecure = is_insecure,
    };
    unsigned failures = 0;

    if (token_choose_server(&t, challenge->realm, err) < 0)
        return TOKEN_REFUSED;
    ret->is_anonymous = is_insecure;

    for (;;) {
        int r = token_exchange(&t, &response, err);
        const bool has_response = r == 0;

        if (r == -EINVAL && !response.was_sent)
            return TOKEN_REFUSED;
        if (has_response)
            r = token_read_response(&t, &response, &ret->authorization, err);
        if (r == 0)
            return 0;

        if (r == -EAGAIN || r == -ECONNRESET) {
            if (status_pause(&response, &failures))
                continue;
        }
        if (fiber_is_cancelled())
            return err_set(err, -ECANCELED, "cancelled");
        return has_response ? TOKEN_REFUSED : r;
    }
}
