/* SPDX-License-Identifier: Apache-2.0 */
#include "permissions.h"

#include <strings.h>

#include "base/mem.h"
#include "base/str.h"

static bool part_allows(const struct wasm_part *part, const char *scheme, const char *host, int port)
{
    return !part || outbound_allows(&(struct rt_strings){ part->hosts.items, part->hosts.len }, scheme, host, port);
}

static bool part_allows_http(const struct wasm_part *part, const char *host)
{
    return part_allows(part, "http", host, OUTBOUND_SOME_PORT) || part_allows(part, "https", host, OUTBOUND_SOME_PORT);
}

/* Returns true if the host is a template that could expand to a pattern with this scheme, or with a prefix of it. */
static bool template_may_have_scheme(const char *host, const char *scheme)
{
    host += strspn(host, " \t\r\n");
    return strstr(host, "{{") && (!strstr(host, "://") || strncasecmp(host, scheme, strcspn(host, "*:{")) == 0);
}

/* Literal text after the last variable, as in "https://{{ region }}.example.com", can rule out the internal names. */
static bool template_may_be_internal(const char *host)
{
    const char *domain = strrchr(host, '}');

    if (!template_may_have_scheme(host, "https"))
        return false;
    return !domain || domain[1] != '.' || strcasestr(domain, ".internal") || strcasestr(domain, ".alt");
}

static bool part_may_expand_to(const struct wasm_part *part, const char *scheme)
{
    for (size_t i = 0; i < part->hosts.len; i++)
        if (template_may_have_scheme(part->hosts.items[i], scheme))
            return true;
    return false;
}

bool permits_connection(const struct bundle *b, const struct wasm_part *part, const char *scheme, const char *host,
                        uint16_t port)
{
    const bool is_socket = str_eq(scheme, "tcp") || str_eq(scheme, "udp");

    if (b->hosts_limited && (is_socket || !outbound_allows(&b->allowed_hosts, scheme, host, port)))
        return false;
    /* The pattern "self" stands for the application, so only "*" allows a real host of that name. */
    return part_allows(part, scheme, strcasecmp(host, "self") == 0 ? "" : host, port);
}

bool permits_service(const void *bundle, const char *scheme, const char *host, uint16_t port)
{
    return permits_connection(bundle, NULL, scheme, host, port);
}

/* An accepted connection carries data to any peer. */
bool permits_listening(const struct bundle *b, const struct wasm_part *part)
{
    return !b->hosts_limited && !part;
}

/* A query carries data to any name server, so it needs a pattern for all hosts. Only "*" matches the empty name. */
bool permits_name_lookups(const struct bundle *b, const struct wasm_part *part)
{
    return !b->hosts_limited &&
           (part_allows(part, "tcp", "", OUTBOUND_SOME_PORT) || part_allows(part, "udp", "", OUTBOUND_SOME_PORT));
}

bool permits_self_requests(const struct wasm_part *part)
{
    return part && (part_allows_http(part, "self") || part_allows_http(part, "self.alt"));
}

bool permits_nested_requests(const struct bundle *b)
{
    const struct wasm_application *app = b->application;

    if (!app)
        return false;
    for (size_t i = 0; i < app->parts.len; i++) {
        if (permits_self_requests(&app->parts.items[i]))
            return true;
        for (size_t k = 0; k < app->parts.items[i].hosts.len; k++)
            if (template_may_be_internal(app->parts.items[i].hosts.items[k]))
                return true;
        for (size_t k = 0; k < app->parts.len; k++) {
            AUTO(free) char *host = xasprintf("%s.spin.internal", app->parts.items[k].id);

            if (part_allows_http(&app->parts.items[i], host))
                return true;
        }
    }
    return false;
}

bool permits_databases(const struct bundle *b)
{
    static const char *const schemes[] = { "mqtt",   "mqtts", "mysql", "postgres", "postgresql", "redis",
                                           "rediss", "ssl",   "tcp",   "valkey",   "valkeys" };
    const struct wasm_application *app = b->application;

    if (!app)
        return true;
    for (size_t i = 0; i < app->parts.len; i++)
        for (size_t k = 0; k < ARRAY_LEN(schemes); k++)
            if (part_allows(&app->parts.items[i], schemes[k], NULL, OUTBOUND_SOME_PORT) ||
                part_may_expand_to(&app->parts.items[i], schemes[k]))
                return true;
    return false;
}
