/* SPDX-License-Identifier: Apache-2.0 */
#include "route.h"

#include <errno.h>
#include <strings.h>

#include "base/mem.h"
#include "base/str.h"
#include "registry.h"
#include "url.h"

#define HANDSHAKE_TIMEOUT_MS 10000
#define NO_CLIENT            LIMIT_HOSTS_CLIENTS

struct route route_first(const struct puller_host *config, bool plain_http)
{
    return (struct route){ .plain_http = plain_http, .system_cas = !config->ca };
}

char *route_api_url(const struct puller_host *config, const struct route *route)
{
    return xasprintf("%s://%s%s", route->plain_http ? "http" : "https", config->host, config->path);
}

/* ---- TLS ---- */

static int route_new_tls(const struct puller_host *config, bool system_cas, size_t client, struct http_tls **ret,
                         struct err *err)
{
    struct http_tls_opts opts = { .insecure = config->skip_verify };

    if (!system_cas) {
        opts.ca = config->ca;
        opts.ca_len = strlen(config->ca);
    }
    if (client != NO_CLIENT) {
        opts.cert = config->clients[client].cert;
        opts.cert_len = strlen(config->clients[client].cert);
        opts.key = config->clients[client].key;
        opts.key_len = strlen(config->clients[client].key);
    }

    const int r = http_tls_new(&opts, ret, err);
    if (r < 0 && client != NO_CLIENT)
        return err_wrap(err, "%s", config->clients[client].path);
    if (r < 0 && !system_cas)
        return err_wrap(err, "%s", config->ca_name);
    return r;
}

int route_load_tls(struct host *h, struct err *err)
{
    const struct puller_host *config = h->config;

    for (size_t system_cas = config->ca ? 0 : 1; system_cas <= 1; system_cas++) {
        if (route_new_tls(config, system_cas, NO_CLIENT, &h->tls[system_cas][NO_CLIENT], err) < 0)
            return err->code;
        for (size_t i = 0; i < config->clients_len; i++) {
            if (route_new_tls(config, system_cas, i, &h->tls[system_cas][i], err) < 0)
                return err->code;
        }
    }
    return 0;
}

static bool has_https_proxy(void)
{
    static const char *const variables[] = { "HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy" };

    for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
        if (url_is_https(str_or(getenv(variables[i]), "")))
            return true;
    }
    return false;
}

/* The store collects the system's CAs only when a puller needs them, because that takes longer than a small pull. */
static bool route_needs_system_cas(const struct endpoint *e, const struct route *route,
                                   const struct http_request *request)
{
    if (has_https_proxy())
        return true;
    return url_is_https(request->url) && route->system_cas && !e->host->config->skip_verify;
}

/* ---- sending ---- */

int route_send(const struct endpoint *e, const struct route *route, const struct http_request *request, bool is_trusted,
               const struct exchange_opts *opts, struct response *ret, struct err *err)
{
    const struct host *h = e->host;
    const struct puller_host *config = h->config;
    const bool has_client = is_trusted && config->clients_len > 0;
    AUTO(free) struct http_header *headers = xcalloc(request->headers_len + config->headers_len + 1, sizeof(*headers));
    struct http_request routed = *request;

    if (route_needs_system_cas(e, route, request)) {
        const int r = h->registry->store->load_system_cas();

        if (r < 0) {
            response_done(ret);
            return err_errno(err, -r, "load the system's CA certificates");
        }
    }

    routed.tls = h->tls[route->system_cas][has_client ? route->client : NO_CLIENT];
    routed.dial_timeout_ms = endpoint_is_own(e) ? config->dial_timeout_ms : 0;
    routed.connect_timeout_ms = routed.dial_timeout_ms + HANDSHAKE_TIMEOUT_MS;
    routed.headers = headers;
    for (size_t i = 0; i < request->headers_len; i++)
        headers[i] = request->headers[i];
    for (size_t i = 0; is_trusted && i < config->headers_len; i++) {
        const struct puller_header *header = &config->headers[i];

        if (!request->authorization || strcasecmp(header->name, "Authorization") != 0)
            headers[routed.headers_len++] = (struct http_header){ header->name, header->value };
    }
    return exchange_run(h->registry->pool, &routed, opts, ret, err);
}

/* ---- the next route ---- */

bool route_is_unreachable(int code)
{
    return code == -ETIMEDOUT || code == -ECONNREFUSED || code == -EHOSTUNREACH;
}

static bool route_may_use_plain_http(const struct puller_host *config, int code)
{
    const char *colon = strrchr(config->host, ':');
    const bool has_port = colon && !strchr(colon, ']');

    if (!config->may_fall_back || code == -EACCES)
        return false;
    if (!route_is_unreachable(code))
        return true;
    /* Without a port, HTTP goes to another port than HTTPS. With a port, the handshake may be what has timed out. */
    return !config->implicit && (!has_port || code == -ETIMEDOUT);
}

static bool route_is_equal(const struct route *a, const struct route *b)
{
    return a->plain_http == b->plain_http && a->system_cas == b->system_cas && a->client == b->client;
}

bool route_next(const struct endpoint *e, struct route *route, int code)
{
    const struct puller_host *config = e->host->config;
    const bool is_own = endpoint_is_own(e);
    const bool handshake_failed = code == -EPROTO || code == -ECONNRESET || code == -EACCES;

    if (e->has_responded) { /* A concurrent request may have found the right route. */
        const bool is_new = !route_is_equal(route, &e->route);

        *route = e->route;
        return is_new;
    }
    if (route->plain_http || code == -E2BIG)
        return false;

    if (code == -EKEYREJECTED) {
        if (route->system_cas || (is_own && config->ca_exclusive))
            return false;
        route->system_cas = true;
        return true;
    }
    if (is_own && handshake_failed && route->client + 1 < config->clients_len) {
        route->client++;
        return true;
    }
    route->plain_http = is_own && route_may_use_plain_http(config, code);
    return route->plain_http;
}
