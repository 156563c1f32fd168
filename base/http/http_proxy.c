/* SPDX-License-Identifier: Apache-2.0 */
#include "http_private.h"

#include <ctype.h>
#include <curl/curl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/cidr.h"
#include "base/ip.h"
#include "base/mem.h"
#include "base/str.h"

struct target {
    char *scheme, *host, *port;
    unsigned char address[16];
    size_t address_len; /* It is 0 if the host is a DNS name. */
};

static const unsigned char ipv4_mapped_prefix[12] = { [10] = 0xff, [11] = 0xff };

/* Turns an IPv4-mapped IPv6 address into plain IPv4. Returns the new length. */
static size_t proxy_unmap(unsigned char address[16], size_t len)
{
    if (len != 16 || memcmp(address, ipv4_mapped_prefix, sizeof(ipv4_mapped_prefix)) != 0)
        return len;
    memmove(address, address + sizeof(ipv4_mapped_prefix), 4);
    return 4;
}

static size_t proxy_ip(const char *text, unsigned char ret[16])
{
    return proxy_unmap(ret, ip_parse(text, ret));
}

/* A range of IPv4-mapped addresses is an IPv4 range. */
static bool proxy_range_contains(struct cidr range, const struct target *t)
{
    const unsigned mapped_bits = 8 * sizeof(ipv4_mapped_prefix);

    if (range.prefix_len >= mapped_bits) {
        if (proxy_unmap(range.address, range.address_len) == 4) {
            range.address_len = 4;
            range.prefix_len -= mapped_bits;
        }
    }
    return cidr_contains(&range, t->address, t->address_len);
}

static bool is_loopback(const struct target *t)
{
    static const unsigned char one[16] = { [15] = 1 };

    if (t->address_len)
        return t->address_len == 4 ? t->address[0] == 127 : memcmp(t->address, one, sizeof(one)) == 0;
    return str_eq(t->host, "localhost");
}

static void to_lower(char *s)
{
    for (; *s; s++)
        *s = (char)tolower((unsigned char)*s);
}

/* Reduces "host:port" or "[address]:port" to the host. Returns the port, or NULL if the rule has none. */
static const char *proxy_take_port(char *rule)
{
    char *colon = strrchr(rule, ':');
    bool brackets = rule[0] == '[';

    if (!colon || (brackets ? colon[-1] != ']' : strchr(rule, ':') != colon))
        return NULL;
    colon[brackets ? -1 : 0] = '\0';
    if (brackets)
        memmove(rule, rule + 1, strlen(rule));
    return colon + 1;
}

/* Matches one NO_PROXY entry: "*", a CIDR range, an address, "example.org" for a domain and its subdomains, or
 * ".example.org" for the subdomains only. */
static bool matches_rule(const struct target *t, char *rule)
{
    struct cidr range;

    if (str_eq(rule, "*"))
        return true;
    if (cidr_parse(rule, &range) == 0)
        return proxy_range_contains(range, t);
    const char *port = proxy_take_port(rule);
    unsigned char address[16];
    size_t address_len = proxy_ip(rule, address);
    bool same_port = str_empty(port) || str_eq(port, t->port);
    if (address_len || t->address_len)
        return same_port && address_len == t->address_len && memcmp(address, t->address, address_len) == 0;
    if (str_has_prefix(rule, "*."))
        rule++;
    AUTO(free) char *suffix = xasprintf("%s%s", rule[0] == '.' ? "" : ".", rule);
    if (!same_port || !rule[0])
        return false;
    return str_has_suffix(t->host, suffix) || str_eq(t->host, rule);
}

static const char *proxy_getenv(const char *upper, const char *lower)
{
    return str_or(getenv(upper), str_or(getenv(lower), ""));
}

static bool is_direct(const struct target *t)
{
    AUTO(strv_free) char **rules = strv_split(proxy_getenv("NO_PROXY", "no_proxy"), ',');
    bool direct = is_loopback(t);

    for (char **r = rules; *r && !direct; r++) {
        char *rule = *r + strspn(*r, " \t");
        rule[strcspn(rule, " \t")] = '\0';
        to_lower(rule);
        direct = *rule && matches_rule(t, rule);
    }
    return direct;
}

static bool target_read(const char *text, struct target *ret)
{
    CURLU *url = curl_url();
    char *host = NULL;

    if (!url)
        abort();
    CURLUcode code = curl_url_set(url, CURLUPART_URL, text, 0);
    if (code == CURLUE_OK)
        code = curl_url_get(url, CURLUPART_SCHEME, &ret->scheme, 0);
    if (code == CURLUE_OK)
        code = curl_url_get(url, CURLUPART_HOST, &host, 0);
    if (code == CURLUE_OK)
        code = curl_url_get(url, CURLUPART_PORT, &ret->port, CURLU_DEFAULT_PORT);
    if (code == CURLUE_OK) {
        const char *bare = host[0] == '[' ? host + 1 : host;
        ret->host = xstrndup(bare, strcspn(bare, "]"));
        to_lower(ret->host);
        ret->address_len = proxy_ip(ret->host, ret->address);
    }
    curl_free(host);
    curl_url_cleanup(url);
    return code == CURLUE_OK;
}

char *http_proxy_for(const char *url)
{
    struct target t = { .address_len = 0 };
    const char *proxy = "";

    if (target_read(url, &t) && !is_direct(&t))
        proxy = str_eq(t.scheme, "https") ? proxy_getenv("HTTPS_PROXY", "https_proxy")
                                          : proxy_getenv("HTTP_PROXY", "http_proxy");
    curl_free(t.scheme);
    curl_free(t.port);
    free(t.host);
    return xstrdup(proxy);
}
