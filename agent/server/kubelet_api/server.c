/* SPDX-License-Identifier: Apache-2.0 */
/* server.c - the listeners, and the way of a request to its route. */
#include "server_private.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "volume/stats.h"

/* For new certificates and authorities. */
static void server_refresh(void *user)
{
    const struct server *s = user;

    if (s->deps.refresh)
        s->deps.refresh(s->deps.user);
}

const struct server_deps *server_deps(const struct server *s)
{
    return &s->deps;
}

/*
 * ---- the way of a request: it is authenticated, finds its route, and is authorized ----
 *
 * On the plain port and the local socket every client that can connect has the rights of that listener; there only
 * the table of routes restricts it.
 */

struct visit {
    struct server *server;
    struct httpd_request *request;
    bool authenticated;
    const struct server_route *route; /* NULL: not found yet */
    struct auth_call auth;
};

static void visit_free(void *user)
{
    struct visit *v = user;

    auth_call_done(&v->auth);
    free(v);
}

static const char *verb_of(const struct visit *v)
{
    static const struct {
        const char *method, *verb;
    } verbs[] = {
        { "GET", "get" },    { "HEAD", "get" },    { "POST", "create" },
        { "PUT", "update" }, { "PATCH", "patch" }, { "DELETE", "delete" },
    };

    if (v->route->verb)
        return v->route->verb;
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++)
        if (str_eq(httpd_request_method(v->request), verbs[i].method))
            return verbs[i].verb;
    return "";
}

/*
 * Each step returns whether the next one follows. If not, the request is answered, or the step waits for a review:
 * visit_on_auth() begins it again.
 */

static bool authenticate(struct visit *v)
{
    server_refresh(v->server); /* a connection may be older than the authorities of today */
    enum auth_outcome outcome = auth_who(&v->auth);

    if (outcome == AUTH_BUSY) { /* clients of the API server's kind heed this header */
        httpd_answer_header(v->request, "Retry-After", "1");
        httpd_answer_text(v->request, 429, "Too many requests, please try again later.\n");
    } else if (outcome == AUTH_YES) {
        httpd_request_vouch(v->request);
        v->authenticated = true;
    } else if (outcome != AUTH_WAIT) {
        httpd_answer_text(v->request, 401, "Unauthorized\n");
    }
    return v->authenticated;
}

static bool find_route(struct visit *v, unsigned listener)
{
    bool other_method = false;

    v->route = route_find(v->server, listener, httpd_request_method(v->request), httpd_request_path(v->request),
                          &other_method);
    if (!v->route)
        httpd_answer_text(v->request, other_method ? 405 : 404, "%s\n",
                          other_method ? "405: Method Not Allowed" : "404 page not found");
    else if (listener == SERVER_TLS && v->server->no_debugging && (v->route->listeners & ROUTE_DEBUGGING))
        httpd_answer_text(v->request, 405, "Debug endpoints are disabled.\n");
    else
        return true;
    return false;
}

static bool authorize(struct visit *v)
{
    enum auth_outcome outcome = auth_may(&v->auth, verb_of(v), v->route->subresources);

    if (outcome == AUTH_YES || outcome == AUTH_WAIT)
        return outcome == AUTH_YES;
    AUTO(free) char *subresources = xstrdup(str_or(v->route->subresources, ""));
    for (char *c = subresources; *c; c++)
        if (*c == '|')
            *c = ' ';
    httpd_answer_text(/* the kubelet's message */
                      v->request, outcome == AUTH_ERROR ? 500 : 403,
                      "%s (user=%s, verb=%s, resource=nodes, subresource(s)=[%s])\n",
                      outcome == AUTH_ERROR ? "Authorization error" : "Forbidden", v->auth.identity.user, verb_of(v),
                      subresources);
    return false;
}

static void visit_advance(struct visit *v)
{
    struct server *s = v->server;
    struct httpd_request *r = v->request;
    unsigned listener = httpd_request_listener(r);

    if (listener == SERVER_TLS && !v->authenticated && !authenticate(v))
        return;
    if (!v->route && !find_route(v, listener)) /* after authentication: only known clients learn which paths exist */
        return;
    if (listener == SERVER_TLS && !authorize(v))
        return;
    const struct server_route *route = v->route;
    httpd_request_on_end(r, NULL, NULL); /* the request belongs to its route from here on */
    visit_free(v);
    route->serve(s, r);
}

static void visit_on_auth(struct auth_call *c)
{
    visit_advance(container_of(c, struct visit, auth));
}

static void server_on_request(void *user, struct httpd_request *r)
{
    struct server *s = user;
    struct visit *v = NEW(struct visit);

    *v = (struct visit){ .server = s,
                         .request = r,
                         .auth = { .auth = &s->auth, .request = r, .on_done = visit_on_auth } };
    if (httpd_request_listener(r) == SERVER_LOCAL)
        httpd_request_vouch(r);
    httpd_request_on_end(r, visit_free, v);
    visit_advance(v);
}

/* ---- listeners ---- */

int server_listen_local(struct server *s, const char *path, struct err *err)
{
    const struct httpd_listen local = { .id = SERVER_LOCAL, .path = path, .connections_max = LIMIT_SERVER_LOCAL };

    return httpd_listen(s->httpd, &local, err);
}

static int server_listen(struct server *s, const struct server_opts *o, struct err *err)
{
    const struct httpd_listen tls = { .id = SERVER_TLS,
                                      .address = o->address,
                                      .port = o->port,
                                      .cert_pem = o->cert_pem,
                                      .key_pem = o->key_pem,
                                      .priorities = o->priorities,
                                      .connections_max = LIMIT_SERVER_CONNECTIONS };
    const struct httpd_listen plain = {
        .id = SERVER_PLAIN, .address = o->plain_address, .port = o->plain_port, .connections_max = LIMIT_SERVER_LOCAL
    };
    int r = o->socket_path ? server_listen_local(s, o->socket_path, err) : 0;

    if (r == 0 && o->plain_address)
        r = httpd_listen(s->httpd, &plain, err);
    return r == 0 && o->address ? httpd_listen(s->httpd, &tls, err) : r;
}

int server_new(struct loop *loop, const struct server_opts *o, struct server **ret, struct err *err)
{
    AUTO(server_free) struct server *s = NEW(struct server);
    const struct httpd_opts opts = { .serve = server_on_request, .arrive = server_refresh, .user = s };

    *s = (struct server){
        .loop = loop,
        .deps = *o->deps,
        .routes = o->routes,
        .routes_len = o->routes_len,
        .no_debugging = o->no_debugging,
        .stream_idle_ms = o->stream_idle_ms,
        .system_logs = o->system_logs ? realpath(o->system_logs, NULL) : NULL,
        .started_wall_ns = clock_wall_ns(),
        .auth = { .ops = o->auth,
                  .user = o->auth_user,
                  .always_allow = o->always_allow,
                  .token_ttl_ms = o->token_ttl_ms,
                  .allow_ttl_ms = o->allow_ttl_ms,
                  .deny_ttl_ms = o->deny_ttl_ms },
    };
    s->volume_stats = volume_stats_new(loop);
    cpu_sampler_init(&s->cpu_sampler, s, summary_sample_cpu, summary_start);
    list_init(&s->logs);
    streams_init(&s->streams, loop);
    s->streams.count = s->deps.pods.count_session;
    s->streams.count_user = s->deps.pods.user;
    list_init(&s->auth.waits);
    if (o->client_ca_pem && server_set_client_ca(s, o->client_ca_pem, err) < 0)
        return err_wrap(err, "client certificate authority");
    s->httpd = httpd_new(loop, &opts);
    const int r = server_listen(s, o, err);
    if (r < 0)
        return r;
    *ret = TAKE_PTR(s);
    return 0;
}

struct server *server_free(struct server *s)
{
    if (!s)
        return NULL;
    streams_done(&s->streams);
    httpd_free(s->httpd);
    cpu_sampler_done(&s->cpu_sampler);
    fiber_group_cancel(&s->pages);
    volume_stats_free(s->volume_stats);
    auth_done(&s->auth);
    free(s->system_logs);
    free(s);
    return NULL;
}

int64_t server_started_wall_ns(const struct server *s)
{
    return s->started_wall_ns;
}

uint16_t server_port(const struct server *s, enum server_listener listener)
{
    return httpd_port(s->httpd, listener);
}

int server_listener_fd(const struct server *s, enum server_listener listener)
{
    return httpd_listener_fd(s->httpd, listener);
}

int server_set_certificate(struct server *s, const char *cert_pem, const char *key_pem, struct err *err)
{
    return httpd_set_certificate(s->httpd, SERVER_TLS, cert_pem, key_pem, err);
}
