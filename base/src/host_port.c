/* SPDX-License-Identifier: Apache-2.0 */
#include "base/host_port.h"

#include <ctype.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/str.h"

static bool host_port_set_host(struct host_port *h, const char *host, size_t len)
{
    if (len == 0 || len >= sizeof(h->host))
        return false;
    for (size_t i = 0; i < len; i++)
        h->host[i] = (char)tolower((unsigned char)host[i]);
    if (host[0] != '[')
        return strspn(h->host, "abcdefghijklmnopqrstuvwxyz0123456789.-_") == len;
    const struct ip_address ip = host_port_ip(h);
    if (!ip.len || strchr(host, ']') != &host[len - 1])
        return false;
    *h = host_port_from_ip(&ip, h->port);
    return true;
}

static bool host_port_parse_with_default(const char *text, uint64_t port, struct host_port *ret)
{
    const char *colon = str_has_suffix(text, "]") ? NULL : strrchr(text, ':');

    if (colon && str_to_u64(colon + 1, UINT16_MAX, &port) < 0)
        return false;
    *ret = (struct host_port){ .port = (uint16_t)port };
    if (!port)
        return false;
    return host_port_set_host(ret, text, colon ? (size_t)(colon - text) : strlen(text));
}

bool host_port_parse(const char *text, struct host_port *ret)
{
    return host_port_parse_with_default(text, 0, ret);
}

const char *host_port_from_url(const char *url, struct host_port *ret)
{
    const bool is_https = str_has_prefix(url, "https://");

    if (!is_https && !str_has_prefix(url, "http://"))
        return NULL;
    const char *start = url + strlen(is_https ? "https://" : "http://");
    const char *path = start + strcspn(start, "/");
    AUTO(free) char *authority = xstrndup(start, (size_t)(path - start));
    for (const char *c = path; *c; c++)
        if (!isgraph((unsigned char)*c))
            return NULL;
    if (!host_port_parse_with_default(authority, is_https ? 443 : 80, ret))
        return NULL;
    return path;
}

struct host_port host_port_from_ip(const struct ip_address *ip, uint16_t port)
{
    struct host_port h = { .port = port };

    (void)snprintf(h.host, sizeof(h.host), ip->len == 4 ? "%s" : "[%s]", IP_ADDRESS_TEXT(ip));
    return h;
}

struct ip_address host_port_ip(const struct host_port *h)
{
    const char *start = h->host[0] == '[' ? h->host + 1 : h->host;
    AUTO(free) char *bare = xstrndup(start, strcspn(start, "]"));

    return ip_address_parse(bare);
}

bool host_port_equal(const struct host_port *a, const struct host_port *b)
{
    return a->port == b->port && str_eq(a->host, b->host);
}

char *host_port_url(const struct host_port *h, const char *path)
{
    return xasprintf("https://%s:%u%s", h->host, h->port, path);
}

socklen_t host_port_to_sockaddr(const struct host_port *h, struct sockaddr_storage *ret)
{
    const struct ip_address ip = host_port_ip(h);
    struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = htons(h->port) };
    struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = htons(h->port) };

    if (ip.len == 4) {
        memcpy(&v4.sin_addr, ip.bytes, sizeof(v4.sin_addr));
        memcpy(ret, &v4, sizeof(v4));
        return sizeof(v4);
    }
    memcpy(&v6.sin6_addr, ip.bytes, sizeof(v6.sin6_addr));
    memcpy(ret, &v6, sizeof(v6));
    return sizeof(v6);
}
