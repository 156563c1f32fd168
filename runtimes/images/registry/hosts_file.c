/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hosts_file.c - interprets hosts.toml. It is pure.
 *
 * What containerd rejects is an error here. What containerd ignores is a warning. As in containerd, the case of keys
 * does not matter.
 */
#include <ctype.h>
#include <errno.h>
#include <strings.h>

#include "base/buf.h"
#include "base/duration.h"
#include "base/mem.h"
#include "base/str.h"
#include "hosts.h"
#include "images/rewrite.h"
#include "toml.h"

#define DOCKER_HUB          "docker.io"
#define DOCKER_HUB_API      "registry-1.docker.io"
#define DIAL_TIMEOUT_MAX_NS (INT64_C(24) * 3600 * 1000000000)

struct hosts_parser {
    const char *directory, *file_name, *domain;
    struct arena *arena;
    struct hosts *hosts;
    struct err *err;
    /* The rest describes the table that is being read. */
    struct hosts_entry *entry;
    const struct toml_value *capabilities, *override_path;
    bool has_tls_key;
};

__attribute__((format(printf, 3, 4))) static int hosts_fail(const struct hosts_parser *p, const struct toml_value *v,
                                                            const char *format, ...)
{
    AUTO(buf_done) struct buf message = BUF_TEXT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&message, format, args);
    va_end(args);
    (void)err_set(p->err, -EINVAL, "%s:%u: %s", p->file_name, v->line, buf_str(&message));
    return -EINVAL;
}

static void hosts_warn(const struct hosts_parser *p, const struct toml_value *v, const char *subject,
                       const char *problem)
{
    if (p->hosts->warnings_len < LIMIT_HOSTS_WARNINGS)
        p->hosts->warnings[p->hosts->warnings_len++] =
            arena_printf(p->arena, "%s:%u: \"%.200s\" %s", p->file_name, v->line, subject, problem);
}

static bool hosts_key_is(const struct toml_value *v, const char *name)
{
    return strcasecmp(v->key, name) == 0;
}

static bool hosts_has_only(const char *text, size_t len, const char *punctuation)
{
    for (size_t i = 0; i < len; i++)
        if (!isalnum((unsigned char)text[i]) && !strchr(punctuation, text[i]))
            return false;
    return true;
}

/* Many keys take one value or an array of values. These two functions iterate over either. */
static const struct toml_value *hosts_first_item(const struct toml_value *v)
{
    return v->type == TOML_ARRAY ? v->first : v;
}

static const struct toml_value *hosts_next_item(const struct toml_value *v, const struct toml_value *item)
{
    return item == v ? NULL : item->next;
}

static const char *hosts_file_path(const struct hosts_parser *p, const struct toml_value *v)
{
    if (v->type != TOML_STRING || !v->string[0])
        return NULL;
    return v->string[0] == '/' ? v->string : arena_printf(p->arena, "%s/%s", p->directory, v->string);
}

/* ---- the keys of one host ---- */

static int hosts_read_capabilities(struct hosts_parser *p, const struct toml_value *v)
{
    struct hosts_entry *e = p->entry;
    if (v->type != TOML_ARRAY)
        return hosts_fail(p, v, "\"capabilities\" must be an array of strings");
    p->capabilities = v;
    e->can_pull = e->can_resolve = !v->first;
    for (const struct toml_value *item = v->first; item; item = item->next) {
        if (item->type != TOML_STRING)
            return hosts_fail(p, item, "\"capabilities\" must be an array of strings");
        if (strcasecmp(item->string, "pull") == 0)
            e->can_pull = true;
        else if (strcasecmp(item->string, "resolve") == 0)
            e->can_resolve = true;
        else if (strcasecmp(item->string, "push") != 0 && strcasecmp(item->string, "referrers") != 0)
            return hosts_fail(p, item, "unknown capability \"%s\"; use pull, resolve, push or referrers", item->string);
    }
    if (e->can_resolve && !e->can_pull)
        hosts_warn(p, v, "resolve", "has no effect without \"pull\"");
    return 0;
}

static int hosts_read_ca(struct hosts_parser *p, const struct toml_value *v)
{
    struct hosts_entry *e = p->entry;
    p->has_tls_key = true;
    for (const struct toml_value *item = hosts_first_item(v); item; item = hosts_next_item(v, item)) {
        const char *path = hosts_file_path(p, item);
        if (!path)
            return hosts_fail(p, item, "\"ca\" must be a path or an array of paths");
        if (e->ca_paths_len == LIMIT_HOSTS_CAS)
            return hosts_fail(p, item, "a host has more than %d CA files", LIMIT_HOSTS_CAS);
        e->ca_paths[e->ca_paths_len++] = path;
    }
    return 0;
}

static int hosts_read_client(struct hosts_parser *p, const struct toml_value *v)
{
    struct hosts_entry *e = p->entry;
    p->has_tls_key = true;
    for (const struct toml_value *item = hosts_first_item(v); item; item = hosts_next_item(v, item)) {
        const bool pair = item->type == TOML_ARRAY && item->first && item->first->next && !item->first->next->next;
        const struct toml_value *cert = pair ? item->first : item;
        const struct toml_value *key = pair ? cert->next : item;
        const char *cert_path = hosts_file_path(p, cert);
        if (!cert_path || key->type != TOML_STRING)
            return hosts_fail(p, item, "\"client\" must be a path, or an array of paths or [certificate, key] pairs");
        if (e->clients_len == LIMIT_HOSTS_CLIENTS)
            return hosts_fail(p, item, "a host has more than %d client certificates", LIMIT_HOSTS_CLIENTS);
        e->clients[e->clients_len++] = (struct hosts_client){
            .cert_path = cert_path,
            .key_path = str_or(hosts_file_path(p, key), cert_path),
        };
    }
    return 0;
}

static int hosts_read_skip_verify(struct hosts_parser *p, const struct toml_value *v)
{
    p->has_tls_key = true;
    p->entry->skip_verify = v->boolean;
    return v->type == TOML_BOOLEAN ? 0 : hosts_fail(p, v, "\"skip_verify\" must be true or false, without quotes");
}

static int hosts_read_override_path(struct hosts_parser *p, const struct toml_value *v)
{
    p->override_path = v->boolean ? v : NULL;
    return v->type == TOML_BOOLEAN ? 0 : hosts_fail(p, v, "\"override_path\" must be true or false, without quotes");
}

static int hosts_read_one_header(struct hosts_parser *p, const struct toml_value *v)
{
    static const char *const reserved[] = { "Host", "Range", "Accept-Encoding", "Content-Length", "Transfer-Encoding" };
    struct hosts_entry *e = p->entry;
    if (!v->key[0] || !hosts_has_only(v->key, strlen(v->key), "!#$%&'*+-.^_`|~"))
        return hosts_fail(p, v, "the name of the header is not valid");
    for (size_t i = 0; i < ARRAY_LEN(reserved); i++) {
        if (hosts_key_is(v, reserved[i])) {
            hosts_warn(p, v, v->key, "is ignored, because the HTTP client sets this header");
            return 0;
        }
    }
    for (const struct toml_value *item = hosts_first_item(v); item; item = hosts_next_item(v, item)) {
        if (item->type != TOML_STRING)
            return hosts_fail(p, item, "the header \"%s\" must be a string or an array of strings", v->key);
        for (const char *c = item->string; *c; c++)
            if (iscntrl((unsigned char)*c) && *c != '\t')
                return hosts_fail(p, item, "the header \"%s\" contains a control character", v->key);
        if (strstr(item->string, "\xC2\xA0"))
            hosts_warn(p, item, v->key, "contains a no-break space, which is sent as it is");
        if (e->headers_len == LIMIT_HOSTS_HEADERS)
            return hosts_fail(p, item, "a host has more than %d headers", LIMIT_HOSTS_HEADERS);
        e->headers[e->headers_len++] = (struct http_header){ v->key, item->string };
    }
    return 0;
}

static int hosts_read_headers(struct hosts_parser *p, const struct toml_value *v)
{
    if (v->type != TOML_TABLE)
        return hosts_fail(p, v, "\"header\" must be a table");
    for (const struct toml_value *header = v->first; header; header = header->next)
        if (hosts_read_one_header(p, header) < 0)
            return -EINVAL;
    return 0;
}

static int hosts_read_dial_timeout(struct hosts_parser *p, const struct toml_value *v)
{
    int64_t ns;

    if (v->type != TOML_STRING || duration_parse(str_or(v->string, "0"), &ns) < 0 || ns < 0 || ns > DIAL_TIMEOUT_MAX_NS)
        return hosts_fail(p, v, "\"dial_timeout\" must be a duration of at most 24h in quotes, such as \"200ms\"");
    p->entry->dial_timeout_ms = (ns + 999999) / 1000000;
    return 0;
}

/* This key is from the containerd of k3s and RKE2. */
static int hosts_read_rewrites(struct hosts_parser *p, const struct toml_value *v)
{
    struct hosts_entry *e = p->entry;
    struct err cause = ERR_INIT;

    if (v->type != TOML_TABLE)
        return hosts_fail(p, v, "\"rewrite\" must be a table");
    for (const struct toml_value *rule = v->first; rule; rule = rule->next) {
        if (rule->type != TOML_STRING)
            return hosts_fail(p, rule, "the replacement of a rewrite must be a string");
        if (e->rewrites_len == LIMIT_HOSTS_REWRITES)
            return hosts_fail(p, rule, "a host has more than %d rewrites", LIMIT_HOSTS_REWRITES);
        if (rt_image_rewrite_check(rule->key, &cause) < 0)
            return hosts_fail(p, rule, "the pattern of a rewrite: %s", cause.msg);
        e->rewrites[e->rewrites_len++] = (struct hosts_rewrite){ rule->key, rule->string };
    }
    return 0;
}

static const struct {
    const char *name;
    int (*read)(struct hosts_parser *p, const struct toml_value *v);
} hosts_keys[] = {
    { "capabilities", hosts_read_capabilities },
    { "ca", hosts_read_ca },
    { "client", hosts_read_client },
    { "skip_verify", hosts_read_skip_verify },
    { "override_path", hosts_read_override_path },
    { "header", hosts_read_headers },
    { "dial_timeout", hosts_read_dial_timeout },
    { "rewrite", hosts_read_rewrites },
};

/* Appends an entry with the settings of the table, but without an address. */
static int hosts_read_table(struct hosts_parser *p, const struct toml_value *table, bool is_root)
{
    p->entry = p->hosts->items[p->hosts->len++] = ARENA_NEW(p->arena, struct hosts_entry);
    p->entry->can_pull = p->entry->can_resolve = true;
    p->capabilities = p->override_path = NULL;
    p->has_tls_key = false;
    for (const struct toml_value *v = table->first; v; v = v->next) {
        size_t i = 0;
        while (i < ARRAY_LEN(hosts_keys) && !hosts_key_is(v, hosts_keys[i].name))
            i++;
        if (i < ARRAY_LEN(hosts_keys)) {
            if (hosts_keys[i].read(p, v) < 0)
                return -EINVAL;
        } else if (!is_root && hosts_key_is(v, "server")) {
            hosts_warn(p, v, v->key, "is ignored, because it must come before the first table");
        } else if (!is_root || !(hosts_key_is(v, "server") || hosts_key_is(v, "host"))) {
            hosts_warn(p, v, v->key, "is ignored, because it is not a known key");
        }
    }
    return 0;
}

/* ---- addresses ---- */

static const char *hosts_api_host(const char *host)
{
    return str_eq(host, DOCKER_HUB) ? DOCKER_HUB_API : host;
}

static bool hosts_is_valid_host(const char *host)
{
    const char *bracket = host[0] == '[' ? strchr(host, ']') : NULL;
    const char *port = bracket ? bracket + 1 : host + strcspn(host, ":");
    if (port == host || !hosts_has_only(host, (size_t)(port - host), bracket ? "[]:.%" : "-._~!$&'()*+,;="))
        return false;
    return !*port || (*port == ':' && strspn(port + 1, "0123456789") == strlen(port + 1));
}

/* Removes empty, "." and ".." components, and appends "/v2" unless the path is to be used as it is. */
static const char *hosts_api_path(const struct hosts_parser *p, const char *text, size_t len)
{
    AUTO(free) char *given = xstrndup(text, len);
    AUTO(strv_free) char **parts = strv_split(given, '/');
    AUTO(buf_done) struct buf path = BUF_TEXT;
    size_t depth = 0;
    AUTO(free) const char **stack = xcalloc(strv_len(parts) + 1, sizeof(*stack));
    for (char **part = parts; *part; part++) {
        if (str_eq(*part, "..")) {
            if (depth > 0)
                depth--;
        } else if (**part && !str_eq(*part, ".")) {
            stack[depth++] = *part;
        }
    }
    for (size_t i = 0; i < depth; i++)
        buf_printf(&path, "/%s", stack[i]);
    if (!p->override_path && !str_has_suffix(buf_str(&path), "/v2"))
        buf_puts(&path, "/v2");
    return arena_strdup(p->arena, buf_str(&path));
}

/* The messages do not quote the URL, because it may contain a password. */
static int hosts_set_url(struct hosts_parser *p, const struct toml_value *v, const char *url)
{
    struct hosts_entry *e = p->entry;
    const bool plain = strncasecmp(url, "http://", 7) == 0, tls = strncasecmp(url, "https://", 8) == 0;
    if (!plain && !tls && strstr(url, "://"))
        return hosts_fail(p, v, "the URL must begin with https:// or http://");
    const char *host = url;
    if (plain)
        host += strlen("http://");
    else if (tls)
        host += strlen("https://");
    const char *path = host + strcspn(host, "/?#"), *at = memrchr(host, '@', (size_t)(path - host));
    const size_t path_len = strcspn(path, "?#");
    host = at ? at + 1 : host;
    e->host = hosts_api_host(arena_strndup(p->arena, host, (size_t)(path - host)));
    if (!hosts_is_valid_host(e->host))
        return hosts_fail(p, v, "the URL has no valid host name and port");
    if (!hosts_has_only(path, path_len, "/-._~!$&'()*+,;=:@%"))
        return hosts_fail(p, v, "the path of the URL contains an invalid character");
    if (at)
        hosts_warn(p, v, e->host, "has credentials in its URL, which are ignored; use an Authorization header");
    if (path[path_len])
        hosts_warn(p, v, e->host, "has a query or fragment in its URL, which is ignored");
    e->path = hosts_api_path(p, path, path_len);
    e->is_mirror = strcasecmp(e->host, hosts_api_host(p->domain)) != 0;
    if (!plain)
        e->scheme = HOSTS_HTTPS;
    else /* containerd tries TLS first if an HTTP host has any TLS setting. */
        e->scheme = p->has_tls_key && !str_has_suffix(e->host, ":80") ? HOSTS_HTTPS_OR_HTTP : HOSTS_HTTP;
    return 0;
}

static void hosts_set_own_registry(struct hosts_parser *p)
{
    struct hosts_entry *e = p->entry;
    if (!e->can_pull || !e->can_resolve)
        hosts_warn(p, p->capabilities, "capabilities", "is ignored at the top of a file without \"server\"");
    if (p->override_path)
        hosts_warn(p, p->override_path, "override_path", "is ignored at the top of a file without \"server\"");
    e->implicit = e->can_pull = e->can_resolve = true;
    e->host = arena_strdup(p->arena, hosts_api_host(p->domain));
    e->path = "/v2";
}

/* ---- the file ---- */

static int hosts_read_mirrors(struct hosts_parser *p, const struct toml_value *mirrors)
{
    if (mirrors->type != TOML_TABLE)
        return hosts_fail(p, mirrors, "a host must be a table, such as [host.\"https://mirror.example\"]");
    for (const struct toml_value *v = mirrors->first; v; v = v->next) {
        if (v->type != TOML_TABLE)
            return hosts_fail(p, v, "a host must be a table, such as [host.\"https://mirror.example\"]");
        if (p->hosts->len == LIMIT_HOSTS - 1)
            return hosts_fail(p, v, "the file has more than %d host tables", LIMIT_HOSTS - 1);
        if (hosts_read_table(p, v, false) < 0)
            return -EINVAL;
        if (hosts_set_url(p, v, v->key) < 0)
            return -EINVAL;
    }
    return 0;
}

int hosts_parse(const char *directory, const char *text, size_t len, const char *domain, struct arena *arena,
                struct hosts *ret, struct err *err)
{
    AUTO(free) char *file_name = xasprintf("%s/hosts.toml", directory);
    struct hosts hosts = { .len = 0 };
    struct hosts_parser p = {
        .directory = directory, .file_name = file_name, .domain = domain, .arena = arena, .hosts = &hosts, .err = err
    };
    const struct toml_value *root = NULL, *server = NULL;
    if (toml_parse(file_name, text, len, arena, &root, err) < 0)
        return -EINVAL;
    for (const struct toml_value *v = root->first; v; v = v->next) {
        if (hosts_key_is(v, "host")) {
            if (hosts_read_mirrors(&p, v) < 0)
                return -EINVAL;
        }
        if (hosts_key_is(v, "server"))
            server = v;
    }
    if (server && server->type != TOML_STRING)
        return hosts_fail(&p, server, "\"server\" must be a URL in quotes");
    if (hosts_read_table(&p, root, true) < 0)
        return -EINVAL;
    if (!server || !server->string[0])
        hosts_set_own_registry(&p);
    else if (hosts_set_url(&p, server, server->string) < 0)
        return -EINVAL;
    *ret = hosts;
    return 0;
}
