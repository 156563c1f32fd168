/* SPDX-License-Identifier: Apache-2.0 */
#include "base/http_proxy.h"

#include <ctype.h>
#include <curl/curl.h>
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/cidr.h"
#include "base/ip.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/text.h"
#include "http_private.h"

#define SCHEME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-."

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

/* ---- the proxy's URL ---- */

/* Go lets a SOCKS proxy resolve names, which libcurl calls socks5h. */
static const struct proxy_scheme {
    const char *name, *libcurl_name;
    unsigned port;
} proxy_schemes[] = {
    { "http", "http", 80 },
    { "https", "https", 443 },
    { "socks5", "socks5h", 1080 },
    { "socks5h", "socks5h", 1080 },
};

/* Moves *text behind its scheme. Returns NULL for an unknown one. */
static const struct proxy_scheme *proxy_take_scheme(const char **text)
{
    const size_t len = strspn(*text, SCHEME_CHARACTERS);

    if (!str_has_prefix(*text + len, "://"))
        return &proxy_schemes[0];

    AUTO(free) char *name = xstrndup(*text, len);
    to_lower(name);
    *text += len + strlen("://");
    for (size_t i = 0; i < ARRAY_LEN(proxy_schemes); i++) {
        if (str_eq(name, proxy_schemes[i].name))
            return &proxy_schemes[i];
    }
    return NULL;
}

/* Appends "USER:PASSWORD@", with all punctuation escaped. A "%" that begins no escape stands for itself. */
static int proxy_put_login(struct buf *url, const char *login, struct err *err)
{
    const char *colon = strchr(login, ':');

    for (const char *s = login; *s; s++) {
        unsigned char c = (unsigned char)*s;

        if (s == colon) {
            buf_putc(url, ':');
            continue;
        }
        if (c == '%' && isxdigit((unsigned char)s[1]) && isxdigit((unsigned char)s[2])) {
            c = (unsigned char)(text_hex_digit(s[1]) * 16 + text_hex_digit(s[2]));
            s += 2;
        }
        if (iscntrl(c))
            return err_set(err, -EINVAL, "the login contains a control character");
        if (isalnum(c))
            buf_putc(url, (char)c);
        else
            buf_printf(url, "%%%02X", c);
    }
    buf_putc(url, '@');
    return 0;
}

/* Appends "HOST:PORT". A path is ignored. */
static int proxy_put_address(struct buf *url, const char *text, unsigned default_port, struct err *err)
{
    AUTO(free) char *host = xstrndup(text, strcspn(text, "/?#"));
    char *bracket = strrchr(host, ']');
    char *colon = strchr(bracket ? bracket : host, ':');
    int64_t port = default_port;

    if (colon)
        *colon = '\0';
    if (colon && colon[1] && str_to_i64(colon + 1, 1, UINT16_MAX, &port) < 0)
        return err_set(err, -EINVAL, "the port is not a number from 1 to 65535");
    if (!host[0])
        return err_set(err, -EINVAL, "the host is missing");
    buf_printf(url, "%s:%u", host, (unsigned)port);
    return 0;
}

/* libcurl quotes a proxy's URL if its parser rejects it. */
static bool libcurl_accepts(const char *text)
{
    CURLU *url = curl_url();

    if (!url)
        abort();
    const CURLUcode code = curl_url_set(url, CURLUPART_URL, text, CURLU_NON_SUPPORT_SCHEME);
    curl_url_cleanup(url);
    return code == CURLUE_OK;
}

/* The login ends at the last "@" of the whole text, so no part of a password can pass for the host. */
int http_proxy_parse(const char *text, char **ret, struct err *err)
{
    AUTO(buf_done) struct buf url = BUF_TEXT;

    if (!text[0]) {
        *ret = xstrdup("");
        return 0;
    }

    const struct proxy_scheme *scheme = proxy_take_scheme(&text);
    if (!scheme)
        return err_set(err, -EINVAL, "the scheme must be http, https or socks5");
    buf_printf(&url, "%s://", scheme->libcurl_name);

    const char *at = strrchr(text, '@');
    if (at) {
        AUTO(free) char *login = xstrndup(text, (size_t)(at - text));

        if (proxy_put_login(&url, login, err) < 0)
            return -EINVAL;
        text = at + 1;
    }

    if (proxy_put_address(&url, text, scheme->port, err) < 0)
        return -EINVAL;
    if (!libcurl_accepts(buf_str(&url)))
        return err_set(err, -EINVAL, "the host is neither a name nor an IP address");
    *ret = buf_take(&url);
    return 0;
}

/* ---- the environment ---- */

static int proxy_from_environment(bool is_https, char **ret, struct err *err)
{
    const char *upper = is_https ? "HTTPS_PROXY" : "HTTP_PROXY";
    const char *lower = is_https ? "https_proxy" : "http_proxy";
    const char *name = str_empty(getenv(upper)) ? lower : upper;

    if (http_proxy_parse(str_or(getenv(name), ""), ret, err) == 0)
        return 0;
    (void)err_wrap(err, "the node's %s is invalid", name);
    return -EINVAL;
}

int http_proxy_check_environment(struct err *err)
{
    AUTO(free) char *https = NULL;
    AUTO(free) char *http = NULL;

    if (proxy_from_environment(true, &https, err) < 0)
        return -EINVAL;
    return proxy_from_environment(false, &http, err);
}

int http_proxy_for(const char *url, char **ret, struct err *err)
{
    struct target t = { .address_len = 0 };
    int r = 0;

    if (target_read(url, &t) && !is_direct(&t))
        r = proxy_from_environment(str_eq(t.scheme, "https"), ret, err);
    else
        *ret = xstrdup("");
    curl_free(t.scheme);
    curl_free(t.port);
    free(t.host);
    return r;
}
