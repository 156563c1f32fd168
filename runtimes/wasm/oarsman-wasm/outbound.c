/* SPDX-License-Identifier: Apache-2.0 */
#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

#include "base/cidr.h"
#include "base/ip.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle.h"

#define HOST_LIST_FIELDS(F) F(values, const char *, hosts, "hosts", JSON_REQUIRED)
JSON_STRUCT(host_list, HOST_LIST_FIELDS);
JSON_TYPE(host_list, HOST_LIST_FIELDS);

struct pattern {
    const char *scheme;
    size_t scheme_len; /* 0: any */
    const char *host;
    size_t host_len;
    int64_t port, port_end; /* the first, and behind the last; 0: any */
};

/* Where the port begins: after the last colon, unless that stands inside an IPv6 address. */
static const char *port_of(const char *text, size_t len)
{
    const char *first = memchr(text, ':', len), *last = memrchr(text, ':', len);

    return last && (first == last || last[-1] == ']' || memchr(text, '/', (size_t)(last - text))) ? last : NULL;
}

/* "443", "8000..8100" without the last, "*". */
static int ports_of(const char *text, size_t len, struct pattern *ret)
{
    AUTO(free) char *first = xstrndup(text, len);
    char *dots = strstr(first, "..");

    if (str_eq(first, "*")) {
        ret->port = 0;
        return 0;
    }
    if (dots)
        *dots = '\0';
    if (str_to_i64(first, dots ? 0 : 1, UINT16_MAX, &ret->port) < 0)
        return -EINVAL;
    if (ret->port == 0)
        ret->port = 1;
    ret->port_end = ret->port + 1;
    return dots ? str_to_i64(dots + 2, 1, UINT16_MAX + 1, &ret->port_end) : 0;
}

static bool has_scheme(const struct pattern *p, const char *scheme)
{
    return strlen(scheme) == p->scheme_len && strncasecmp(scheme, p->scheme, p->scheme_len) == 0;
}

static int set_default_port(struct pattern *p)
{
    static const struct {
        const char *scheme;
        int64_t port;
    } defaults[] = { { "http", 80 },    { "https", 443 },     { "mqtt", 1883 },
                     { "mysql", 3306 }, { "postgres", 5432 }, { "redis", 6379 } };

    for (size_t i = 0; i < ARRAY_LEN(defaults); i++)
        if (has_scheme(p, defaults[i].scheme))
            p->port = defaults[i].port;
    p->port_end = p->port + 1;
    return p->port > 0 || p->scheme_len == 0 ? 0 : -EINVAL;
}

static int outbound_split(const char *text, struct pattern *ret)
{
    const char *begin = text + strspn(text, " \t\r\n"), *colon;
    size_t len = 0;

    text = begin;
    *ret = (struct pattern){ .scheme = begin };
    while (isalpha((unsigned char)text[len]))
        len++;
    if (len > 0 && str_has_prefix(text + len, "://"))
        ret->scheme_len = len;
    if (ret->scheme_len > 0 || str_has_prefix(text, "*://"))
        text += strcspn(text, ":") + strlen("://");
    len = strlen(text);
    while (len > 0 && isspace((unsigned char)text[len - 1])) /* A variable from a Secret often ends with a newline. */
        len--;
    if (text > begin && len > 0 && strchr("/:", text[len - 1])) /* "https://api.example.com/" */
        len--;
    colon = port_of(text, len);
    if ((colon ? ports_of(colon + 1, (size_t)(text + len - colon - 1), ret) : set_default_port(ret)) < 0)
        return -EINVAL;
    ret->host = text;
    ret->host_len = colon ? (size_t)(colon - text) : len;
    if (ret->host_len >= 2 && text[0] == '[' && text[ret->host_len - 1] == ']') {
        ret->host++;
        ret->host_len -= 2;
    }
    return ret->host_len > 0 ? 0 : -EINVAL;
}

/* "10.0.0.0/8": host is an address in it. A single address matches each of its spellings. */
static bool is_in_network(const char *network, size_t network_len, const char *host)
{
    AUTO(free) char *text = xstrndup(network, network_len);
    unsigned char address[16];
    const size_t len = ip_parse(host, address);
    struct cidr range;

    if (cidr_parse(text, &range) == 0)
        return cidr_contains(&range, address, len);
    return len > 0 && ip_parse(text, range.address) == len && memcmp(range.address, address, len) == 0;
}

static bool parse_host_pattern(const char *pattern, struct pattern *p)
{
    const char *slash;
    size_t from;

    if (outbound_split(pattern, p) < 0)
        return false;
    slash = memchr(p->host, '/', p->host_len);
    if (slash) {
        AUTO(free) char *address = xstrndup(p->host, (size_t)(slash - p->host));

        return is_in_network(p->host, p->host_len, address);
    }
    from = p->host[0] == '*' ? 1 : 0;
    if (from == 1 && p->host_len > 1 && p->host[1] != '.')
        return false;
    for (size_t i = from; i < p->host_len; i++)
        if (!isalnum((unsigned char)p->host[i]) && !strchr(".-_:", p->host[i]))
            return false;
    return true;
}

bool outbound_is_well_formed(const char *pattern)
{
    struct pattern p;

    return parse_host_pattern(pattern, &p);
}

static int from_commas(const char *text, struct arena *arena, struct rt_strings *ret, struct err *err)
{
    static const char blank[] = " \t\n";
    AUTO(strv_free) char **parts = strv_split(text, ',');
    size_t len = 0, parts_len = strv_len(parts);
    const char **items = arena_alloc(arena, (parts_len + 1) * sizeof(*items));

    for (size_t i = 0; items && i < parts_len; i++) {
        const char *at = parts[i] + strspn(parts[i], blank);
        size_t at_len = strlen(at);

        while (at_len > 0 && strchr(blank, at[at_len - 1]))
            at_len--;
        if (at_len > 0 && !(items[len++] = arena_strndup(arena, at, at_len)))
            items = NULL;
    }
    if (!items)
        return err_set(err, -E2BIG, "too many hosts");
    *ret = (struct rt_strings){ .items = items, .len = len };
    return 0;
}

int outbound_parse(const char *text, struct arena *arena, struct rt_strings *ret, struct err *err)
{
    const char *start = text + strspn(text, " \t\n\r");
    struct err own = ERR_INIT;
    struct rt_strings all;
    int r;

    if (start[0] == '[' && strchr("\"]", start[1 + strspn(start + 1, " \t\n\r")])) { /* else an IPv6 address */
        AUTO(free) char *object = xasprintf("{\"hosts\":%s}", start);
        struct host_list list;

        r = json_decode(&host_list_type, object, strlen(object), NULL, arena, &list, &own);
        if (r == 0)
            all = (struct rt_strings){ .items = list.hosts.items, .len = list.hosts.len };
    } else {
        r = from_commas(start, arena, &all, &own);
    }
    for (size_t i = 0; r == 0 && i < all.len; i++)
        if (!outbound_is_well_formed(all.items[i]))
            r = err_set(&own, -EINVAL, "\"%s\" is not a valid host: expected NAME, *.NAME or NAME:PORT", all.items[i]);
    if (r < 0 && err)
        err_copy(err, &own);
    if (r == 0)
        *ret = all;
    return r;
}

static bool outbound_matches(const char *text, const char *scheme, const char *host, int port)
{
    struct pattern p;
    size_t len = host ? strlen(host) : 0;

    if (!parse_host_pattern(text, &p) || (p.scheme_len > 0 && !has_scheme(&p, scheme)))
        return false;
    if (port != OUTBOUND_SOME_PORT && p.port && (port < p.port || port >= p.port_end))
        return false;
    if (!host)
        return true;
    if (p.host[0] != '*')
        return (len == p.host_len && strncasecmp(host, p.host, len) == 0) || is_in_network(p.host, p.host_len, host);
    return p.host_len == 1 ||
           (len > p.host_len - 1 && strncasecmp(host + len - (p.host_len - 1), p.host + 1, p.host_len - 1) == 0);
}

bool outbound_allows(const struct rt_strings *patterns, const char *scheme, const char *host, int port)
{
    for (size_t i = 0; i < patterns->len; i++)
        if (outbound_matches(patterns->items[i], scheme, host, port))
            return true;
    return false;
}
