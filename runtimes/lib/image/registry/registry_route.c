/* SPDX-License-Identifier: Apache-2.0 */
/*
 * registry_route.c - decides how to connect to a host, and what that host may see.
 *
 * Configured CAs are trusted in addition to the system's. They are tried alone first, because libcurl parses every
 * trusted certificate for each new connection. libcurl also takes only one client certificate, so several are tried in
 * turn. The CAs and skip_verify extend to a host's redirect targets and token server. Its headers extend only to
 * the token server, and its client certificates to neither.
 */
#include <errno.h>
#include <strings.h>

#include "base/mem.h"
#include "base/str.h"
#include "registry.h"

#define HANDSHAKE_TIMEOUT_MS 10000
#define NO_CLIENT            LIMIT_HOSTS_CLIENTS

/* Returns the host and port of a URL, without a default port. The caller frees it. */
static char *registry_url_authority(const char *url)
{
    const char *scheme_end = strstr(url, "://"), *host = scheme_end ? scheme_end + strlen("://") : url;
    const char *default_port = strncasecmp(url, "https:", strlen("https:")) == 0 ? ":443" : ":80";
    char *authority = xstrndup(host, strcspn(host, "/?#"));
    if (str_has_suffix(authority, default_port))
        authority[strlen(authority) - strlen(default_port)] = '\0';
    return authority;
}

char *registry_api_url(const struct registry_host *h, const struct registry_route *route)
{
    return xasprintf("%s://%s%s", route->plain_http ? "http" : "https", h->entry->host, h->entry->path);
}

static int registry_new_tls(const struct hosts_entry *e, bool system_cas, size_t client, struct http_tls **ret,
                            struct err *err)
{
    struct http_tls_opts opts = { .ca = system_cas ? NULL : e->ca, .insecure = e->skip_verify };
    opts.ca_len = opts.ca ? strlen(opts.ca) : 0;
    if (client != NO_CLIENT) {
        opts.cert = e->clients[client].cert;
        opts.cert_len = strlen(opts.cert);
        opts.key = e->clients[client].key;
        opts.key_len = strlen(opts.key);
    }
    const int rc = opts.ca || opts.cert || opts.insecure ? http_tls_new(&opts, ret, err) : 0;
    if (rc < 0 && client != NO_CLIENT)
        (void)err_wrap(err, "%s", e->clients[client].cert_path);
    else if (rc < 0 && opts.ca)
        (void)err_wrap(err, "%s%s", e->ca_paths[0], e->ca_paths_len > 1 ? " or a later CA file" : "");
    return rc;
}

static struct registry_route registry_first_route(const struct hosts_entry *e, bool plain_http)
{
    return (struct registry_route){ .plain_http = plain_http, .system_cas = !e->ca };
}

int registry_routes_init(struct registry *r, struct registry_host *h, bool plain_http, struct err *err)
{
    const struct hosts_entry *e = h->entry;
    const struct registry_route route = registry_first_route(e, plain_http);
    AUTO(free) char *url = registry_api_url(h, &route);
    AUTO(free) char *authority = registry_url_authority(url);
    int rc = 0;
    registry_login_init(&h->own, r, h, authority);
    h->own.route = route;
    for (int system_cas = route.system_cas; rc == 0 && system_cas <= 1; system_cas++) {
        rc = registry_new_tls(e, system_cas, NO_CLIENT, &h->tls[system_cas][NO_CLIENT], err);
        for (size_t i = 0; rc == 0 && i < e->clients_len; i++)
            rc = registry_new_tls(e, system_cas, i, &h->tls[system_cas][i], err);
    }
    return rc;
}

struct registry_login *registry_login_for(struct registry_host *h, const char *url, struct err *err)
{
    AUTO(free) char *authority = registry_url_authority(url);
    const bool loses_tls = !h->own.route.plain_http && strncasecmp(url, "https:", strlen("https:")) != 0;
    if (strcasecmp(h->own.host, authority) == 0 && !loses_tls)
        return &h->own;
    struct registry_login *l = h->own.next;
    while (l && strcasecmp(l->host, authority) != 0)
        l = l->next;
    if (l)
        return l;
    if (h->logins_len == LIMIT_REGISTRY_LOGINS) {
        (void)err_set(err, -E2BIG, "%s refers to more than %d other hosts", h->name, LIMIT_REGISTRY_LOGINS);
        return NULL;
    }
    h->logins_len++;
    l = NEW(struct registry_login);
    registry_login_init(l, h->own.registry, h, authority);
    l->route = registry_first_route(h->entry, false);
    l->next = h->own.next;
    h->own.next = l;
    return l;
}

void registry_append_headers(const struct hosts_entry *e, struct http_request *request, struct http_header *headers)
{
    for (size_t i = 0; i < e->headers_len; i++)
        if (!request->authorization || strcasecmp(e->headers[i].name, "Authorization") != 0)
            headers[request->headers_len++] = e->headers[i];
}

void registry_route_apply(const struct registry_login *l, const struct registry_route *route,
                          struct http_request *request, struct http_header *headers)
{
    const struct registry_host *h = l->owner;
    const struct hosts_entry *e = h->entry;
    const bool own = l == &h->own;
    request->tls = h->tls[route->system_cas][own && e->clients_len ? route->client : NO_CLIENT];
    request->dial_timeout_ms = own ? e->dial_timeout_ms : 0;
    request->connect_timeout_ms = request->dial_timeout_ms + HANDSHAKE_TIMEOUT_MS;
    request->headers = headers;
    if (own)
        registry_append_headers(e, request, headers);
}

static bool registry_may_use_plain_http(const struct registry_host *h, int code)
{
    const bool unreachable = code == -ETIMEDOUT || code == -ECONNREFUSED || code == -EHOSTUNREACH;
    const char *colon = strrchr(h->entry->host, ':');
    const bool has_port = colon && !strchr(colon, ']');
    if (!h->may_fall_back || code == -EACCES)
        return false;
    /* Without a port, HTTP goes to another port than HTTPS. With a port, the handshake may be what has timed out. */
    if (!unreachable)
        return true;
    return !h->entry->implicit && (!has_port || code == -ETIMEDOUT);
}

bool registry_route_next(const struct registry_login *l, struct registry_route *route, int code)
{
    const struct registry_host *h = l->owner;
    const bool own = l == &h->own;
    const bool handshake_failed = code == -EPROTO || code == -ECONNRESET || code == -EACCES;
    if (l->responded) { /* A concurrent request may have found the right route. */
        const struct registry_route tried = *route;
        *route = l->route;
        return tried.plain_http != route->plain_http || tried.system_cas != route->system_cas ||
               tried.client != route->client;
    }
    if (route->plain_http || code == -E2BIG)
        return false;
    if (code == -EKEYREJECTED) {
        if (own && h->entry->ca_exclusive)
            return false;
        if (route->system_cas)
            return false;
        route->system_cas = true;
        return true;
    }
    if (own && handshake_failed && route->client + 1 < h->entry->clients_len) {
        route->client++;
        return true;
    }
    route->plain_http = own && registry_may_use_plain_http(h, code);
    return route->plain_http;
}
