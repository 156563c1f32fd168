/* SPDX-License-Identifier: Apache-2.0 */
#include "registry.h"

#include <errno.h>
#include <strings.h>

#include "base/mem.h"
#include "base/str.h"
#include "failures.h"
#include "url.h"

/* ---- endpoints ---- */

static void endpoint_init(struct endpoint *e, struct host *h, const char *url, bool plain_http)
{
    e->host = h;
    e->authority = url_authority(url);
    e->route = route_first(h->config, plain_http);
    if (endpoint_is_own(e))
        login_init(&e->login, h->config->credentials, h->config->credentials_len);
    else
        login_init(&e->login, NULL, 0);
}

static void endpoint_done(struct endpoint *e)
{
    login_done(&e->login);
    free(e->authority);
}

struct endpoint *host_endpoint_for(struct host *h, const char *url, struct err *err)
{
    AUTO(free) char *authority = url_authority(url);
    const bool loses_tls = !h->own.route.plain_http && !url_is_https(url);

    if (strcasecmp(h->own.authority, authority) == 0 && !loses_tls)
        return &h->own;
    for (struct endpoint *e = h->own.next; e; e = e->next) {
        if (strcasecmp(e->authority, authority) == 0)
            return e;
    }
    if (h->endpoints_len == LIMIT_REGISTRY_LOGINS) {
        (void)err_set(err, -E2BIG, "%s refers to more than %d other hosts", h->config->name, LIMIT_REGISTRY_LOGINS);
        return NULL;
    }

    struct endpoint *e = NEW(struct endpoint);
    endpoint_init(e, h, url, false);
    e->next = h->own.next;
    h->own.next = e;
    h->endpoints_len++;
    return e;
}

/* ---- the registry ---- */

static int host_init(struct host *h, struct registry *r, const struct puller_host *config, struct err *err)
{
    const struct route route = route_first(config, config->plain_http);
    AUTO(free) char *url = route_api_url(config, &route);

    h->registry = r;
    h->config = config;
    endpoint_init(&h->own, h, url, config->plain_http);
    return route_load_tls(h, err);
}

static void host_done(struct host *h)
{
    while (h->own.next) {
        struct endpoint *e = h->own.next;

        h->own.next = e->next;
        endpoint_done(e);
        free(e);
    }
    endpoint_done(&h->own);
    for (size_t i = 0; i <= LIMIT_HOSTS_CLIENTS; i++) {
        (void)http_tls_unref(h->tls[0][i]);
        (void)http_tls_unref(h->tls[1][i]);
    }
}

struct registry *registry_new(struct loop *loop, struct http_pool *pool, const struct puller_config *config,
                              const struct store_services *store)
{
    struct registry *r = NEW(struct registry);

    r->config = config;
    r->store = store;
    r->loop = loop;
    r->pool = pool;
    r->hosts = xcalloc(config->hosts_len + 1, sizeof(*r->hosts));
    list_init(&r->failures);

    for (size_t i = 0; i < config->hosts_len; i++) {
        r->hosts_len++;
        if (host_init(&r->hosts[i], r, &config->hosts[i], &r->config_err) < 0) {
            (void)err_wrap(&r->config_err, "invalid registry configuration");
            r->config_err.code = -EINVAL;
            break;
        }
    }
    return r;
}

struct registry *registry_free(struct registry *r)
{
    if (!r)
        return NULL;
    for (size_t i = 0; i < r->hosts_len; i++)
        host_done(&r->hosts[i]);
    failures_clear(r);
    free(r->hosts);
    free(r);
    return NULL;
}

/* ---- timeouts and retries ---- */

int64_t host_timeout_ms(const struct host *h)
{
    const int64_t full_ms = h->registry->config->progress_timeout_ms;

    if (!h->is_patient || h->has_given_up)
        return full_ms / 10;
    return h->own.has_responded ? full_ms : full_ms / 5;
}

static bool host_needs_more_time(const struct host *h)
{
    return h->is_slow && !h->is_patient;
}

bool registry_may_retry(const struct registry *r)
{
    for (size_t i = 0; i < r->hosts_len; i++) {
        if (login_has_next_credential(&r->hosts[i].own.login) || host_needs_more_time(&r->hosts[i]))
            return true;
    }
    return false;
}

/* Credentials are quick to try, so they go before the long timeouts. A host that needs more time has not evaluated its
 * credential, and keeps it. */
void registry_prepare_retry(struct registry *r)
{
    bool has_new_credential = false;

    for (size_t i = 0; i < r->hosts_len; i++) {
        struct host *h = &r->hosts[i];

        h->has_given_up = false;
        if (login_has_next_credential(&h->own.login) && !host_needs_more_time(h)) {
            login_skip_credential(&h->own.login);
            has_new_credential = true;
        }
    }
    for (size_t i = 0; !has_new_credential && i < r->hosts_len; i++)
        r->hosts[i].is_patient = r->hosts[i].is_slow;

    r->accepted_credential = 0;
    r->layer_bytes = 0;
    failures_clear(r);
}

/* ---- the order of the hosts ---- */

struct host *registry_find_host(const struct registry *r, const char *path, size_t from)
{
    const bool needs_resolve = !url_path_digest(path);

    if (r->config_err.code)
        return NULL;
    for (size_t i = from; i < r->hosts_len; i++) {
        const struct puller_host *config = r->hosts[i].config;

        if (config->can_pull && (config->can_resolve || !needs_resolve))
            return &r->hosts[i];
    }
    return NULL;
}

size_t host_index(const struct host *h)
{
    return (size_t)(h - h->registry->hosts);
}

struct host *host_next(const struct host *h, const char *path)
{
    return registry_find_host(h->registry, path, host_index(h) + 1);
}

bool host_follows_pull_only_host(const struct host *h)
{
    for (const struct host *earlier = h->registry->hosts; earlier < h; earlier++) {
        if (earlier->config->can_pull && !earlier->config->can_resolve)
            return true;
    }
    return false;
}
