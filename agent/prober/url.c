/* SPDX-License-Identifier: Apache-2.0 */
#include "url.h"

#include <ctype.h>
#include <errno.h>

#include "base/buf.h"
#include "base/ip.h"
#include "base/str.h"
#include "http_syntax.h"
#include "punycode.h"

#define PATH_MARKS     "-_.~$&+,/:;=@"
#define FRAGMENT_MARKS PATH_MARKS "?!()*"
#define OPTIONAL_MARKS "!'()*[]%" /* They stay as they are unless something else in the text needs escaping. */
#define USER_MARKS     "-._:~!$&'()*+,;=%@"
#define HOST_MARKS     "-_.~!$&'()*+,;=<>\""

static const struct url empty_url = { "", "", "", "", "", "", "", "" };

/* ---- escaping ---- */

static bool url_unescape(struct buf *out, const char *text)
{
    for (; *text; text++) {
        if (*text != '%') {
            buf_putc(out, *text);
            continue;
        }
        if (http_hex_digit(text[1]) < 0 || http_hex_digit(text[2]) < 0)
            return false;
        buf_putc(out, (char)(http_hex_digit(text[1]) * 16 + http_hex_digit(text[2])));
        text += 2;
    }
    return true;
}

static const char *url_escape(struct arena *arena, const char *data, size_t len, const char *marks)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    for (size_t i = 0; i < len; i++) {
        if (http_is_alnum_or(data[i], marks))
            buf_putc(&out, data[i]);
        else
            buf_printf(&out, "%%%02X", (unsigned char)data[i]);
    }
    return arena_strdup(arena, buf_str(&out));
}

/* Returns text if it is escaped well enough, and escapes it anew otherwise. NULL: it has a malformed escape. */
static const char *url_normalize(struct arena *arena, const char *text, const char *marks)
{
    AUTO(buf_done) struct buf raw = BUF_TEXT;

    if (!url_unescape(&raw, text))
        return NULL;
    for (const char *c = text; *c; c++)
        if (!http_is_alnum_or(*c, marks) && !strchr(OPTIONAL_MARKS, *c))
            return url_escape(arena, raw.data, raw.len, marks);
    return arena_strdup(arena, text);
}

/* ---- parsing ---- */

/* Truncates text at the first separator, and returns the removed part including the separator. */
static const char *url_cut(struct arena *arena, char *text, char separator)
{
    char *at = strchrnul(text, separator);
    const char *tail = arena_strdup(arena, at);

    *at = '\0';
    return tail;
}

static int url_set_authority(struct arena *arena, struct url *url, const char *authority, struct err *err)
{
    const bool literal = authority[0] == '[';
    const char *host = literal ? authority + 1 : authority;
    const char *end = strchrnul(authority, literal ? ']' : ':');
    const char *port = *end == ']' ? end + 1 : end;
    unsigned char bytes[16];

    url->authority = authority;
    url->host = arena_strndup(arena, host, (size_t)(end - host));
    url->port = *port == ':' ? port + 1 : port;
    if (literal && (!*end || ip_parse(arena_strndup(arena, url->host, strcspn(url->host, "%")), bytes) != 16))
        return err_set(err, -EINVAL, "invalid host: \"%s\" is not an IPv6 address", url->host);
    if (*port && (*port != ':' || url->port[strspn(url->port, "0123456789")]))
        return err_set(err, -EINVAL, "invalid port \"%s\" after host", port);
    for (const char *c = url->host; !literal && *c; c++)
        if (isascii(*c) && !http_is_alnum_or(*c, HOST_MARKS))
            return err_set(err, -EINVAL, "invalid character \"%c\" in host name", *c);
    if (!literal)
        url->host = punycode_host(arena, url->host);
    return 0;
}

static int url_set_credentials(struct arena *arena, struct url *url, const char *userinfo, struct err *err)
{
    AUTO(buf_done) struct buf raw = BUF_TEXT;

    if (!http_all_alnum_or(userinfo, USER_MARKS))
        return err_set(err, -EINVAL, "net/url: invalid userinfo");
    if (!url_unescape(&raw, userinfo))
        return err_set(err, -EINVAL, "net/url: invalid userinfo");
    if (!strchr(userinfo, ':'))
        buf_putc(&raw, ':');
    AUTO(free) char *encoded = str_base64_encode(raw.data, raw.len);
    url->credentials = arena_strdup(arena, encoded);
    return 0;
}

/* Returns the rest of text. */
static char *url_take_scheme(struct url *url, char *text)
{
    size_t len = 0;

    while (http_is_alnum_or(text[len], "+-."))
        len++;
    if (!isalpha((unsigned char)text[0]) || text[len] != ':')
        return text;
    text[len] = '\0';
    for (char *c = text; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    url->scheme = text;
    return text + len + 1;
}

int url_parse(struct arena *arena, const char *text, struct url *ret, struct err *err)
{
    struct url url = empty_url;
    char *rest = arena_strdup(arena, text);
    const char *fragment = url_cut(arena, rest, '#'), *path;

    for (const char *c = rest; *c; c++)
        if (iscntrl((unsigned char)*c))
            return err_set(err, -EINVAL, "net/url: invalid control character in URL");
    url.query = url_cut(arena, rest, '?');
    path = rest = url_take_scheme(&url, rest);
    if (*url.scheme && *rest && *rest != '/') {
        url.path = rest; /* An opaque URL, such as "mailto:a", has no host and is never requested. */
        *ret = url;
        return 0;
    }
    if (rest[strcspn(rest, ":/")] == ':')
        return err_set(err, -EINVAL, "first path segment in URL cannot contain colon");
    if (str_has_prefix(rest, "//") && (*url.scheme || rest[2] != '/')) {
        char *authority = rest + 2;
        path = url_cut(arena, authority, '/');
        char *at = strrchr(authority, '@');
        if (at)
            *at = '\0';
        if (url_set_authority(arena, &url, at ? at + 1 : authority, err) < 0)
            return -EINVAL;
        if (at) {
            if (url_set_credentials(arena, &url, authority, err) < 0)
                return -EINVAL;
        }
    }
    url.path = url_normalize(arena, path, PATH_MARKS);
    if (*fragment == '#')
        fragment++;
    fragment = url_normalize(arena, fragment, FRAGMENT_MARKS);
    if (!url.path || !fragment)
        return err_set(err, -EINVAL, "invalid URL escape");
    url.fragment = *fragment ? arena_printf(arena, "#%s", fragment) : "";
    *ret = url;
    return 0;
}

int url_of_action(struct arena *arena, const char *scheme, const char *authority, const char *path, struct url *ret,
                  struct err *err)
{
    struct url url = empty_url;

    if (url_parse(arena, path, &url, NULL) < 0)
        url.path = url_escape(arena, path, strlen(path), PATH_MARKS);
    const bool relative = *url.path && *url.path != '/', opaque = relative && *url.scheme;
    url.scheme = scheme;
    if (relative && !opaque)
        url.path = arena_printf(arena, "/%s", url.path);
    if (!opaque) {
        if (url_set_authority(arena, &url, arena_strdup(arena, authority), err) < 0)
            return err_wrap(err, "parse \"%s\"", url_text(arena, &url));
    }
    *ret = url;
    return 0;
}

const char *url_text(struct arena *arena, const struct url *url)
{
    return arena_printf(arena, "%s:%s%s%s%s%s", url->scheme, *url->authority ? "//" : "", url->authority, url->path,
                        url->query, url->fragment);
}

/* ---- resolving ---- */

/* Removes the segments "." and "..", and makes the path absolute. */
static const char *url_clean_path(struct arena *arena, const char *path)
{
    char *out = arena_alloc(arena, strlen(path) + sizeof("/"));
    size_t len = 0;
    bool last = !*path;

    for (const char *segment = *path == '/' ? path + 1 : path; !last;) {
        const size_t n = strcspn(segment, "/");
        const bool dots = (n == 1 || n == 2) && strspn(segment, ".") == n;

        last = !segment[n];
        if (dots && n == 2) { /* ".." removes the previous segment and its slash. */
            const char *slash = memrchr(out, '/', len);

            len = slash ? (size_t)(slash - out) : 0;
        }
        if (!dots || last)
            out[len++] = '/';
        if (!dots) {
            memcpy(out + len, segment, n);
            len += n;
        }
        segment += n + 1;
    }
    out[len] = '\0';
    return out;
}

struct url url_resolve(struct arena *arena, const struct url *base, const struct url *reference)
{
    struct url url = *reference;

    if (!*reference->scheme && !*reference->authority) {
        const char *slash = strrchr(base->path, '/');

        url = *base;
        if (*reference->path == '/')
            url.path = reference->path;
        else if (*reference->path)
            url.path =
                arena_printf(arena, "%.*s/%s", slash ? (int)(slash - base->path) : 0, base->path, reference->path);
        if (*reference->path || *reference->query)
            url.query = reference->query;
        if (*reference->path || *reference->query || *reference->fragment)
            url.fragment = reference->fragment;
    }
    url.scheme = str_or(url.scheme, base->scheme);
    url.path = url_clean_path(arena, url.path);
    return url;
}
