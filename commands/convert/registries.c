/* SPDX-License-Identifier: Apache-2.0 */
/*
 * registries.c - "mirrors" lists the endpoints of each registry, and "configs" has the credentials and certificates of
 * each host. Credentials become a header, which also reaches the host's token server.
 */
#include "registries.h"

#include <errno.h>

#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"
#include "images/rewrite.h"

#define HOST_CHARS     "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]"
#define HUB            "docker.io"
#define HUB_API        "registry-1.docker.io"
#define ALL_REGISTRIES "*"

enum { LIMIT_REGISTRIES = 256 };

struct registries {
    const char *source;
    const struct yaml_node *configs;
    bool only_mirrors;
    struct arena *arena;
    struct registry_file **end;
    struct map written; /* the directories */
    struct buf unused;
    struct err *err;
};

struct registry_endpoint {
    const char *url, *host;
    bool has_path;
};

/* ---- checking the keys ---- */

static int registries_fail(const struct registries *r, const struct yaml_node *node, const char *problem)
{
    return err_set(r->err, -EINVAL, "%s:%zu: %s", r->source, node->line, problem);
}

static void registries_note_unused(struct registries *r, const struct yaml_node *node)
{
    buf_printf(&r->unused, "%s%s (line %zu)", r->unused.len ? ", " : "", str_or(node->key, "an endpoint"), node->line);
}

/* known has a space before and after each key. With NULL, all keys are known. node may be NULL. */
static int registries_check_map(struct registries *r, const struct yaml_node *node, const char *known)
{
    size_t len = 0;

    if (!node || node->kind == YAML_NULL)
        return 0;
    if (node->kind != YAML_MAP)
        return registries_fail(r, node, "expected indented lines of the form \"KEY: VALUE\"");
    for (const struct yaml_node *member = node->first; member; member = member->next) {
        AUTO(free) char *word = xasprintf(" %s ", member->key);

        if (++len > LIMIT_REGISTRIES)
            return registries_fail(r, member, "too many entries");
        if (known && !strstr(known, word))
            registries_note_unused(r, member);
    }
    return 0;
}

static int registries_check_scalars(struct registries *r, const struct yaml_node *map, const char *known)
{
    if (registries_check_map(r, map, known) < 0)
        return -EINVAL;
    for (const struct yaml_node *member = map ? map->first : NULL; member; member = member->next)
        if (!member->text)
            return registries_fail(r, member, "expected a string");
    return 0;
}

/* A password such as 0123 or "no" counts as it is written. */
static const char *registries_text(const struct yaml_node *node)
{
    if (!node || node->kind == YAML_NULL)
        return NULL;
    return str_or(node->kind == YAML_STRING ? node->text : node->written, NULL);
}

static bool registries_is_host(const char *name)
{
    return path_is_name(name) && name[strspn(name, HOST_CHARS)] == '\0';
}

/* ---- one host ---- */

/* TOML's strings are those of JSON, but may not contain DEL. */
static void registries_put_string(struct buf *out, const char *prefix, const char *text)
{
    AUTO(buf_done) struct buf quoted = BUF_TEXT;
    AUTO(free) char *whole = xasprintf("%s%s", prefix, text);

    json_write_string(&(struct json_writer)JSON_WRITER(&quoted), whole);
    for (const char *c = buf_str(&quoted); *c; c++)
        buf_printf(out, *c == '\x7f' ? "\\u007f" : "%c", *c);
}

/* The service of k3s runs in the root directory. */
static void registries_put_path(struct buf *out, const char *path)
{
    registries_put_string(out, path[0] == '/' ? "" : "/", path);
}

static void registries_write_tls(const struct yaml_node *tls, struct buf *out)
{
    const char *ca = registries_text(yaml_get(tls, "ca_file")), *cert = registries_text(yaml_get(tls, "cert_file"));
    const struct yaml_node *skips = yaml_get(tls, "insecure_skip_verify");

    if (ca) {
        buf_puts(out, "ca = ");
        registries_put_path(out, ca);
        buf_putc(out, '\n');
    }
    if (cert) {
        buf_puts(out, "client = [[");
        registries_put_path(out, cert);
        buf_puts(out, ", ");
        registries_put_path(out, str_or(registries_text(yaml_get(tls, "key_file")), cert));
        buf_puts(out, "]]\n");
    }
    if (skips && str_eq(skips->text, "true"))
        buf_puts(out, "skip_verify = true\n");
}

static void registries_write_auth(const struct yaml_node *auth, struct buf *out)
{
    const char *user = registries_text(yaml_get(auth, "username"));
    const char *password = registries_text(yaml_get(auth, "password"));
    AUTO(free) char *pair = xasprintf("%s:%s", str_or(user, ""), str_or(password, ""));
    AUTO(free) char *encoded = user || password ? str_base64_encode(pair, strlen(pair)) : NULL;
    const char *credential = str_or(encoded, registries_text(yaml_get(auth, "auth")));

    if (!credential)
        return;
    AUTO(free) char *line = xstrndup(credential, strcspn(credential, "\r\n"));
    buf_puts(out, "header.Authorization = ");
    registries_put_string(out, "Basic ", line);
    buf_putc(out, '\n');
}

static void registries_write_config(const struct registries *r, const char *host, struct buf *out)
{
    const bool is_hub = str_eq(host, HUB) || str_eq(host, HUB_API);
    const struct yaml_node *config = yaml_get(r->configs, is_hub ? HUB_API : host);

    if (!config && is_hub)
        config = yaml_get(r->configs, HUB);
    registries_write_tls(yaml_get(config, "tls"), out);
    if (!str_eq(host, ALL_REGISTRIES))
        registries_write_auth(yaml_get(config, "auth"), out);
}

static void registries_write_endpoint(const struct registries *r, const struct registry_endpoint *e,
                                      const struct yaml_node *rewrites, struct buf *out)
{
    if (e->has_path)
        buf_puts(out, "override_path = true\n");
    registries_write_config(r, e->host, out);
    for (const struct yaml_node *rule = rewrites ? rewrites->first : NULL; rule; rule = rule->next) {
        buf_puts(out, "rewrite.");
        registries_put_string(out, "", rule->key);
        buf_puts(out, " = ");
        registries_put_string(out, "", str_or(registries_text(rule), ""));
        buf_putc(out, '\n');
    }
}

/* Without a scheme, only loopback with another port than 443 gets HTTP. */
static bool registries_parse_endpoint(const char *text, struct arena *arena, struct registry_endpoint *ret)
{
    const bool has_scheme = str_has_prefix(text, "http://") || str_has_prefix(text, "https://");
    const char *start = has_scheme ? strstr(text, "://") + strlen("://") : text;
    const char *host = arena_strndup(arena, start, strcspn(start, "/")), *path = start + strlen(host);

    if (!registries_is_host(host) || str_has_suffix(host, ":") || path[strspn(path, HOST_CHARS "/~%")])
        return false;
    const bool is_loopback = str_has_prefix(host, "localhost:") || str_has_prefix(host, "[::1]:") ||
                             (str_has_prefix(host, "127.") && strchr(host, ':'));
    const bool is_plain = has_scheme ? text[strlen("http")] == ':' : is_loopback && !str_has_suffix(host, ":443");
    ret->host = host;
    ret->has_path = *path && !str_eq(path, "/") && !str_eq(path, "/v2");
    ret->url = arena_printf(arena, "http%s://%s%s", is_plain ? "" : "s", host, ret->has_path ? path : "");
    return true;
}

/* ---- one registry ---- */

static int registries_read_endpoints(struct registries *r, const struct yaml_node *list, struct registry_endpoint *ret)
{
    int len = 0;

    if (!list)
        return 0;
    const bool is_list = list->kind == YAML_LIST;
    for (const struct yaml_node *item = is_list ? list->first : list; item; item = is_list ? item->next : NULL) {
        int same = 0;

        if (!item->text)
            return registries_fail(r, item, "endpoint: expected a URL or a list of URLs");
        if (!registries_text(item))
            continue;
        if (len == LIMIT_HOSTS - 1)
            return registries_fail(r, item, "too many endpoints");
        if (!registries_parse_endpoint(registries_text(item), r->arena, &ret[len]))
            return registries_fail(r, item, "endpoint: expected a URL such as https://HOST:PORT, without credentials");
        while (!str_eq(ret[same].url, ret[len].url))
            same++;
        len += same == len;
    }
    return len;
}

static int registries_check_rewrites(struct registries *r, const struct yaml_node *rewrites)
{
    size_t len = 0;

    if (registries_check_scalars(r, rewrites, NULL) < 0)
        return -EINVAL;
    for (const struct yaml_node *rule = rewrites ? rewrites->first : NULL; rule; rule = rule->next) {
        if (++len > LIMIT_HOSTS_REWRITES)
            return registries_fail(r, rule, "too many rewrites");
        if (rt_image_rewrite_check(rule->key, r->err) < 0)
            return err_wrap(r->err, "%s:%zu: rewrite", r->source, rule->line);
    }
    return 0;
}

static void registries_add_file(struct registries *r, const char *registry, const struct buf *text)
{
    const char *directory = str_eq(registry, ALL_REGISTRIES) ? "_default" : registry;

    if (str_eq(directory, HUB_API))
        directory = HUB;
    if (text->len == 0 || map_get(&r->written, directory))
        return;
    struct registry_file *file = ARENA_NEW(r->arena, struct registry_file);
    file->directory = arena_strdup(r->arena, directory);
    file->text = arena_strdup(r->arena, buf_str(text));
    (void)map_put(&r->written, directory, file);
    *r->end = file;
    r->end = &file->next;
}

/* A mirror without endpoints is meant for the embedded registry of k3s. */
static int registries_convert_mirror(struct registries *r, const struct yaml_node *mirror)
{
    const struct yaml_node *rewrites = yaml_get(mirror, "rewrite");
    struct registry_endpoint endpoints[LIMIT_HOSTS] = { { .url = NULL } }, own = { .url = NULL };
    AUTO(buf_done) struct buf text = BUF_TEXT;

    if (registries_check_map(r, mirror, " endpoint rewrite ") < 0 || registries_check_rewrites(r, rewrites) < 0)
        return -EINVAL;
    int len = registries_read_endpoints(r, yaml_get(mirror, "endpoint"), endpoints);
    if (len < 0)
        return len;
    if (len == 0 || !(registries_is_host(mirror->key) || str_eq(mirror->key, ALL_REGISTRIES))) {
        registries_note_unused(r, mirror);
        return 0;
    }
    (void)registries_parse_endpoint(str_eq(mirror->key, HUB) ? HUB_API : mirror->key, r->arena, &own);
    if (r->only_mirrors || str_eq(endpoints[len - 1].url, own.url)) {
        len--;
        buf_printf(&text, "server = \"%s\"\n", endpoints[len].url);
        registries_write_endpoint(r, &endpoints[len], rewrites, &text);
    } else {
        registries_write_config(r, mirror->key, &text);
    }
    for (int i = 0; i < len; i++) {
        buf_printf(&text, "[host.\"%s\"]\n", endpoints[i].url);
        registries_write_endpoint(r, &endpoints[i], rewrites, &text);
    }
    registries_add_file(r, mirror->key, &text);
    return 0;
}

static int registries_check_config(struct registries *r, const struct yaml_node *config)
{
    const bool is_wildcard = str_eq(config->key, ALL_REGISTRIES);

    if (!is_wildcard && !registries_is_host(config->key))
        registries_note_unused(r, config);
    if (registries_check_map(r, config, is_wildcard ? " tls " : " auth tls ") < 0)
        return -EINVAL;
    if (registries_check_scalars(r, yaml_get(config, "auth"), " username password auth ") < 0)
        return -EINVAL;
    return registries_check_scalars(r, yaml_get(config, "tls"), " ca_file cert_file key_file insecure_skip_verify ");
}

static int registries_convert_tree(struct registries *r, const struct yaml_node *root)
{
    const struct yaml_node *mirrors = yaml_get(root, "mirrors");

    r->configs = yaml_get(root, "configs");
    if (registries_check_map(r, root, " mirrors configs ") < 0)
        return -EINVAL;
    if (registries_check_map(r, mirrors, NULL) < 0 || registries_check_map(r, r->configs, NULL) < 0)
        return -EINVAL;
    const struct yaml_node *first_config = r->configs ? r->configs->first : NULL;
    for (const struct yaml_node *config = first_config; config; config = config->next)
        if (registries_check_config(r, config) < 0)
            return -EINVAL;
    for (const struct yaml_node *mirror = mirrors ? mirrors->first : NULL; mirror; mirror = mirror->next)
        if (registries_convert_mirror(r, mirror) < 0)
            return -EINVAL;
    for (const struct yaml_node *config = first_config; config; config = config->next) {
        AUTO(buf_done) struct buf text = BUF_TEXT;

        if (registries_is_host(config->key) || str_eq(config->key, ALL_REGISTRIES))
            registries_write_config(r, config->key, &text);
        registries_add_file(r, config->key, &text);
    }
    return 0;
}

int registries_convert(const char *source, const char *text, size_t len, bool only_mirrors, struct arena *arena,
                       struct registry_files *ret, struct err *err)
{
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new(source, text, len);
    struct registries r = { .source = source,
                            .only_mirrors = only_mirrors,
                            .arena = arena,
                            .end = &ret->first,
                            .unused = BUF_TEXT,
                            .err = err };
    const struct yaml_node *root = NULL;

    *ret = (struct registry_files){ .first = NULL };
    yaml_reader_last_counts(reader);
    int code = yaml_next_tree(reader, &root, err);
    if (code == 0)
        code = registries_convert_tree(&r, root);
    ret->unused = arena_strdup(arena, str_or(buf_str(&r.unused), NULL));
    map_done(&r.written);
    buf_done(&r.unused);
    return code < 0 ? code : 0;
}
