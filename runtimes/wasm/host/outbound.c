/* SPDX-License-Identifier: Apache-2.0 */
#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/str.h"
#include "bundle.h"

#define HOST_LIST_FIELDS(F) F(values, const char *, hosts, "hosts", JSON_REQUIRED)
JSON_STRUCT(host_list, HOST_LIST_FIELDS);
JSON_TYPE(host_list, HOST_LIST_FIELDS);

enum scheme { SCHEME_ANY, SCHEME_HTTP, SCHEME_HTTPS };

struct pattern {
    enum scheme scheme;
    const char *host;
    size_t host_len;
    int64_t port, port_end; /* the first, and behind the last; 0: any */
};

/* Where the port begins: after the last colon, unless that stands inside an IPv6 address. */
static const char *port_of(const char *text, size_t len)
{
    const char *first = memchr(text, ':', len), *last = memrchr(text, ':', len);

    return last && (first == last || last[-1] == ']') ? last : NULL;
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
    if (str_to_i64(first, 1, UINT16_MAX, &ret->port) < 0)
        return -EINVAL;
    ret->port_end = ret->port + 1;
    return dots ? str_to_i64(dots + 2, 1, UINT16_MAX + 1, &ret->port_end) : 0;
}

static int outbound_split(const char *text, struct pattern *ret)
{
    const char *begin = text;
    static const struct {
        const char *prefix;
        enum scheme scheme;
        int64_t port;
    } schemes[] = { { "https://", SCHEME_HTTPS, 443 }, { "http://", SCHEME_HTTP, 80 }, { "*://", SCHEME_ANY, 0 } };
    const char *colon;
    size_t len;

    *ret = (struct pattern){ .port = 0 };
    for (size_t i = 0; i < ARRAY_LEN(schemes); i++)
        if (str_has_prefix(text, schemes[i].prefix)) {
            text += strlen(schemes[i].prefix);
            ret->scheme = schemes[i].scheme;
            ret->port = schemes[i].port;
            ret->port_end = ret->port + 1;
            break;
        }
    len = strlen(text);
    if (text > begin && len > 0 && text[len - 1] == '/') /* "https://api.example.com/" */
        len--;
    colon = port_of(text, len);
    if (colon && ports_of(colon + 1, (size_t)(text + len - colon - 1), ret) < 0)
        return -EINVAL;
    ret->host = text;
    ret->host_len = colon ? (size_t)(colon - text) : len;
    if (ret->host_len >= 2 && text[0] == '[' && text[ret->host_len - 1] == ']') {
        ret->host++;
        ret->host_len -= 2;
    }
    return ret->host_len > 0 ? 0 : -EINVAL;
}

/* "10.0.0.0/8": host is an address in it. */
static bool is_in_network(const char *network, size_t network_len, const char *host)
{
    AUTO(free) char *text = xstrndup(network, network_len);
    char *slash = strchr(text, '/');
    unsigned char net[16], address[16];
    int family = strchr(text, ':') ? AF_INET6 : AF_INET;
    uint64_t bits, size = family == AF_INET ? 32 : 128;

    if (!slash)
        return false;
    *slash = '\0';
    if (str_to_u64(slash + 1, size, &bits) < 0 || inet_pton(family, text, net) != 1 ||
        inet_pton(family, host, address) != 1 || memcmp(net, address, bits / 8) != 0)
        return false;
    return bits % 8 == 0 || (net[bits / 8] ^ address[bits / 8]) >> (8 - bits % 8) == 0;
}

static bool well_formed(const char *text)
{
    struct pattern p;
    const char *slash;
    size_t from;

    if (outbound_split(text, &p) < 0)
        return false;
    slash = memchr(p.host, '/', p.host_len);
    if (slash) {
        AUTO(free) char *address = xstrndup(p.host, (size_t)(slash - p.host));

        return is_in_network(p.host, p.host_len, address);
    }
    from = p.host[0] == '*' ? 1 : 0;
    if (from == 1 && p.host_len > 1 && p.host[1] != '.')
        return false;
    for (size_t i = from; i < p.host_len; i++)
        if (!isalnum((unsigned char)p.host[i]) && !strchr(".-_:", p.host[i]))
            return false;
    return true;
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
        if (!well_formed(all.items[i]))
            r = err_set(&own, -EINVAL, "\"%s\" is no host: NAME, *.NAME or NAME:PORT is expected", all.items[i]);
    if (r < 0 && err)
        err_copy(err, &own);
    if (r == 0)
        *ret = all;
    return r;
}

static bool outbound_matches(const char *text, const char *host, uint16_t port, bool https)
{
    struct pattern p;
    size_t len = strlen(host);

    if (outbound_split(text, &p) < 0 || (p.port && (port < p.port || port >= p.port_end)))
        return false;
    if (p.scheme != SCHEME_ANY && p.scheme != (https ? SCHEME_HTTPS : SCHEME_HTTP))
        return false;
    if (p.host[0] != '*')
        return (len == p.host_len && strncasecmp(host, p.host, len) == 0) || is_in_network(p.host, p.host_len, host);
    return p.host_len == 1 ||
           (len > p.host_len - 1 && strncasecmp(host + len - (p.host_len - 1), p.host + 1, p.host_len - 1) == 0);
}

bool outbound_allows(const struct rt_strings *patterns, const char *host, uint16_t port, bool https)
{
    for (size_t i = 0; i < patterns->len; i++)
        if (outbound_matches(patterns->items[i], host, port, https))
            return true;
    return false;
}
