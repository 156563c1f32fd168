/* SPDX-License-Identifier: Apache-2.0 */
#include "request.h"

#include <errno.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "http_syntax.h"
#include "punycode.h"

#define HOST_HEADER_MARKS "!$%&'()*+,-.:;=[]_~"
#define LOCATION_BYTES    (64 * KIB)
#define ADDED_FIELDS      7 /* at most, beyond the headers of the spec */

/* Returns the first value of a header in the spec, or NULL. */
static const char *request_header(const struct probe_request *r, const char *name)
{
    for (size_t i = 0; i < r->headers_len; i++)
        if (str_eq(r->headers[i].name, name))
            return r->headers[i].value;
    return NULL;
}

static const char *canonical_name(struct arena *arena, const char *name)
{
    char *out = arena_strdup(arena, name);

    for (size_t i = 0; out[i]; i++)
        out[i] = (char)(i == 0 || out[i - 1] == '-' ? toupper((unsigned char)out[i]) : tolower((unsigned char)out[i]));
    return out;
}

int probe_request_init(struct probe_request *r, struct arena *arena, const struct k8s_http_get_action *action,
                       const char *authority, bool hook, struct err *err)
{
    const char *scheme = strcasecmp(str_or(action->scheme, ""), "https") == 0 ? "https" : "http";

    *r = (struct probe_request){ .arena = arena, .hook = hook, .referer = "", .headers_len = action->http_headers.len };
    r->headers = arena_alloc(arena, (r->headers_len + 1) * sizeof(*r->headers));
    for (size_t i = 0; i < r->headers_len; i++) {
        r->headers[i].name = canonical_name(arena, str_or(action->http_headers.items[i].name, ""));
        r->headers[i].value = arena_strdup(arena, str_or(action->http_headers.items[i].value, ""));
    }
    r->host = str_or(request_header(r, "Host"), "");
    r->only_http2 = !hook && str_eq(action->protocol, "HTTP2"); /* The kubelet's hooks ignore the field. */
    return url_of_action(arena, scheme, authority, str_or(action->path, ""), &r->url, err);
}

int probe_request_validate(const struct probe_request *r, struct err *err)
{
    const bool tls = str_eq(r->url.scheme, "https");
    int64_t port;

    for (const struct http_header *h = r->headers; h < r->headers + r->headers_len; h++) {
        if (!*h->name || !http_all_alnum_or(h->name, HTTP_TOKEN_MARKS))
            return err_set(err, -EINVAL, "net/http: invalid header field name \"%s\"", h->name);
        if (!http_is_field_value(h->value, strlen(h->value)))
            return err_set(err, -EINVAL, "net/http: invalid header field value for \"%s\"", h->name);
    }
    if (!tls && !str_eq(r->url.scheme, "http"))
        return err_set(err, -EINVAL, "unsupported protocol scheme \"%s\"", r->url.scheme);
    /* Only a redirect leads here. The kubelet's client for HTTP/2 verifies certificates, which a pod's cannot pass. */
    if (tls && r->only_http2)
        return err_set(err, -EINVAL, "tls: failed to verify certificate: a probe with protocol HTTP2 trusts none");
    if (!*r->url.host)
        return err_set(err, -EINVAL, "http: no Host in request URL");
    if (str_to_i64(str_or(r->url.port, tls ? "443" : "80"), 0, UINT16_MAX, &port) < 0)
        return err_set(err, -EINVAL, "dial tcp: address %s: invalid port", r->url.port);
    return (int)port;
}

const char *probe_request_error(const struct probe_request *r, const char *reason)
{
    return arena_printf(r->arena, "Get \"%s\": %s", url_text(r->arena, &r->url), reason);
}

static bool request_upgrades(const struct probe_request *r)
{
    return !str_empty(request_header(r, "Upgrade")) &&
           http_has_token(str_or(request_header(r, "Connection"), ""), "upgrade");
}

bool probe_request_offers_http2(const struct probe_request *r)
{
    return !r->hook && !request_upgrades(r);
}

const char *probe_request_target(const struct probe_request *r)
{
    return arena_printf(r->arena, "%s%s", str_or(r->url.path, "/"), r->url.query);
}

/* ---- header fields ---- */

struct fields {
    struct arena *arena;
    struct http_header *items;
    size_t len;
};

static void fields_add(struct fields *f, const char *name, const char *value)
{
    size_t len = strlen(value);

    value = http_trim(value, &len);
    f->items[f->len++] = (struct http_header){ name, arena_strndup(f->arena, value, len) };
}

static int compare_fields(const void *a, const void *b)
{
    const struct http_header *x = *(const struct http_header *const *)a, *y = *(const struct http_header *const *)b;
    const int order = strcmp(x->name, y->name);

    return order ? order : (x > y) - (x < y);
}

/* Adds the fields sorted by name. Those of one name keep their order. */
static void fields_add_sorted(struct fields *f, const struct fields *more)
{
    const struct http_header **order = arena_alloc(f->arena, (more->len + 1) * sizeof(struct http_header *));

    for (size_t i = 0; i < more->len; i++)
        order[i] = &more->items[i];
    qsort(order, more->len, sizeof(struct http_header *), compare_fields);
    for (size_t i = 0; i < more->len; i++)
        f->items[f->len++] = *order[i];
}

/* Adds the headers of the spec, except those that the client controls, and the defaults for those that it lacks. */
static void request_add_headers(const struct probe_request *r, struct fields *f)
{
    static const char *const own[] = { "Host", "User-Agent", "Content-Length", "Transfer-Encoding", "Trailer" };
    static const char *const content[] = { "Content-Encoding", "Content-Language", "Content-Location", "Content-Type" };
    const char *accept = request_header(r, "Accept");
    const bool has_authorization = !r->without_authorization && !str_empty(request_header(r, "Authorization"));
    const bool basic = *r->url.credentials && !has_authorization;
    const bool referer = *r->referer && str_empty(request_header(r, "Referer"));

    for (const struct http_header *h = r->headers; h < r->headers + r->headers_len; h++) {
        if (strings_have(own, ARRAY_LEN(own), h->name))
            continue;
        if (r->without_content_headers && strings_have(content, ARRAY_LEN(content), h->name))
            continue;
        if ((basic || r->without_authorization) && str_eq(h->name, "Authorization"))
            continue;
        if (referer && str_eq(h->name, "Referer"))
            continue;
        if (str_eq(accept, "") && str_eq(h->name, "Accept"))
            continue;
        fields_add(f, h->name, h->value);
    }
    if (!accept)
        fields_add(f, "Accept", "*/*");
    if (basic)
        fields_add(f, "Authorization", arena_printf(r->arena, "Basic %s", r->url.credentials));
    if (referer)
        fields_add(f, "Referer", r->referer);
}

const struct http_header *probe_request_fields(const struct probe_request *r, size_t *ret_len)
{
    const size_t bytes = (r->headers_len + ADDED_FIELDS) * sizeof(struct http_header);
    struct fields f = { r->arena, arena_alloc(r->arena, bytes), 0 };
    struct fields headers = { r->arena, arena_alloc(r->arena, bytes), 0 };
    const char *host = punycode_host(r->arena, str_or(r->host, r->url.authority));
    const char *agent = request_header(r, "User-Agent");

    fields_add(&f, "Host", http_all_alnum_or(host, HOST_HEADER_MARKS) ? host : "");
    if (!str_eq(agent, ""))
        fields_add(&f, "User-Agent", str_or(agent, r->hook ? "kube-lifecycle/1.37" : "kube-probe/1.37"));
    request_add_headers(r, &headers);
    fields_add_sorted(&f, &headers);
    /* The kubelet's client for hooks has Go's defaults, and that for probes disables compression and keep-alive. */
    if (r->hook && str_empty(request_header(r, "Accept-Encoding")) && str_empty(request_header(r, "Range")))
        fields_add(&f, "Accept-Encoding", "gzip");
    if (!r->hook && !request_upgrades(r) && !http_has_token(str_or(request_header(r, "Connection"), ""), "close"))
        fields_add(&f, "Connection", "close");
    *ret_len = f.len;
    return f.items;
}

void probe_request_write(const struct probe_request *r, struct buf *out)
{
    size_t len;
    const struct http_header *fields = probe_request_fields(r, &len);

    buf_printf(out, "GET %s HTTP/1.1\r\n", probe_request_target(r));
    for (size_t i = 0; i < len; i++)
        buf_printf(out, "%s: %s\r\n", fields[i].name, fields[i].value);
    buf_puts(out, "\r\n");
}

/* ---- redirects ---- */

int probe_request_redirect(const struct probe_request *r, int status, const char *location, struct probe_request *ret,
                           struct err *err)
{
    const bool drops_content = status >= 301 && status <= 303;
    const bool is_redirect = drops_content || status == 307 || status == 308;
    struct probe_request next = *r;
    struct url reference;

    if (!is_redirect || str_empty(location))
        return PROBE_RESPONSE_FINAL;
    if (strlen(location) > LOCATION_BYTES)
        return err_set(err, -EINVAL, "the Location header is longer than %d bytes", (int)LOCATION_BYTES);
    if (url_parse(r->arena, location, &reference, err) < 0)
        return err_wrap(err, "failed to parse Location header \"%s\"", location);
    next.url = url_resolve(r->arena, &r->url, &reference);
    if (!str_eq(next.url.host, r->url.host))
        return PROBE_RESPONSE_FINAL;
    if (*reference.scheme || str_eq(r->host, r->url.authority))
        next.host = "";
    next.referer = str_eq(r->url.scheme, "https") && str_eq(next.url.scheme, "http") ? "" : url_text(r->arena, &r->url);
    if (drops_content)
        next.without_content_headers = true;
    *ret = next;
    return PROBE_RESPONSE_REDIRECT;
}
