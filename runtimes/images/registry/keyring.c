/* SPDX-License-Identifier: Apache-2.0 */
#include "images/keyring.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <strings.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/str.h"
#include "images/ref.h"

#define KEYRING_ENTRY_FIELDS(F)                                \
    F(value, const char *, username, "username", 0)            \
    F(value, const char *, password, "password", 0)            \
    F(value, const char *, auth, "auth", 0)                    \
    F(value, const char *, identity_token, "identitytoken", 0) \
    F(value, const char *, registry_token, "registrytoken", 0)
JSON_STRUCT(keyring_entry, KEYRING_ENTRY_FIELDS);
JSON_TYPE(keyring_entry, KEYRING_ENTRY_FIELDS);
JSON_DICT(keyring_entry);
JSON_DICT_TYPE(keyring_entry);

#define KEYRING_FILE_FIELDS(F) F(dict, keyring_entry, auths, "auths", 0)
JSON_STRUCT(keyring_file, KEYRING_FILE_FIELDS);
JSON_TYPE(keyring_file, KEYRING_FILE_FIELDS);

struct keyring_dict { /* what keyring_entry_dict_type fills */
    const struct keyring_entry_entry *items;
    size_t len;
};

struct credential {
    const char *host; /* "*.example.com", without port */
    const char *port; /* "" none */
    const char *path; /* "/team" or "" */
    const char *key;  /* host:port/path, for the order */
    struct rt_auth auth;
    size_t serial;
};

struct rt_keyring {
    struct arena *arena;
    struct credential *items;
    size_t len, cap;
    bool is_sorted; /* The most specific credential comes first. */
    struct rt_auth *found;
    size_t found_cap;
    const char *owner; /* The credentials that are added next belong to it. */
};

struct rt_keyring *rt_keyring_new(void)
{
    struct rt_keyring *k = NEW(struct rt_keyring);
    k->arena = arena_new(LIMIT_IMAGE_AUTH_BYTES);
    return k;
}

struct rt_keyring *rt_keyring_free(struct rt_keyring *k)
{
    if (k) {
        (void)arena_unref(k->arena);
        free(k->items);
        free(k->found);
        free(k);
    }
    return NULL;
}

/* ---- reading ---- */

static bool split_host(struct arena *a, const char *text, size_t len, const char **ret_host, const char **ret_port)
{
    const char *bracket = memchr(text, ']', len);
    const char *from = bracket ? bracket : text;
    const char *colon = memchr(from, ':', len - (size_t)(from - text));
    *ret_host = arena_strndup(a, text, colon ? (size_t)(colon - text) : len);
    *ret_port = colon ? arena_strndup(a, colon + 1, len - (size_t)(colon + 1 - text)) : "";
    return *ret_host && *ret_port;
}

/* "https://index.docker.io/v1/", "registry:5000", "example.com/team": scheme and API version say
 * nothing. */
static bool read_key(struct arena *a, const char *key, struct credential *c)
{
    static const char *const schemes[] = { "https://", "http://" };
    for (size_t i = 0; i < ARRAY_LEN(schemes); i++)
        if (strncasecmp(key, schemes[i], strlen(schemes[i])) == 0)
            key += strlen(schemes[i]);
    size_t len = strcspn(key, "/");
    const char *path = key + len;
    if (str_has_prefix(path, "/v1/") || str_has_prefix(path, "/v2/"))
        path += 3;
    if (!split_host(a, key, len, &c->host, &c->port))
        return false;
    c->path = str_eq(path, "/") ? "" : arena_strdup(a, path);
    c->key = arena_printf(a, "%.*s%s", (int)len, key, str_or(c->path, ""));
    return c->path && c->key;
}

/* Base64 as people paste it: in lines, with or without its padding. *ret_bad: the first byte that is none. */
static int decode_pasted(const char *text, unsigned char **ret_data, size_t *ret_len, size_t *ret_bad)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=\r\n";
    AUTO(buf_done) struct buf joined = BUF_TEXT;
    *ret_bad = strspn(text, alphabet);
    if (text[*ret_bad])
        return -EINVAL;
    for (const char *c = text; *c; c++)
        if (*c != '\r' && *c != '\n')
            buf_putc(&joined, *c);
    while (joined.len % 4)
        buf_putc(&joined, '=');
    return str_base64_decode(buf_str(&joined), joined.len, ret_data, ret_len);
}

/* "auth" is base64 of user:password. */
static int read_auth(struct arena *a, const char *text, struct rt_auth *ret, struct err *err)
{
    unsigned char *data = NULL;
    size_t n = 0, bad = 0;
    if (decode_pasted(text, &data, &n, &bad) < 0)
        return err_set(err, -EINVAL, "illegal base64 data at input byte %zu", bad);
    const char *colon = n ? memchr(data, ':', n) : NULL;
    if (colon) {
        size_t user_len = (size_t)((const unsigned char *)colon - data);
        while (n > user_len + 1 && data[n - 1] == '\0')
            n--;
        ret->username = arena_strndup(a, (const char *)data, user_len);
        ret->password = arena_strndup(a, colon + 1, n - user_len - 1);
    }
    free(data);
    if (!colon)
        return err_set(err, -EINVAL, "unable to parse auth field, must be formatted as base64(username:password)");
    return ret->username && ret->password ? 0 : err_set(err, -E2BIG, "too many credentials");
}

static int read_entry(struct rt_keyring *k, const char *key, const struct keyring_entry *e, struct err *err)
{
    struct credential c = {
        .auth = {
            .username = str_empty(e->username) ? NULL : arena_strdup(k->arena, e->username),
            .password = arena_strdup(k->arena, e->password),
            .identity_token = str_empty(e->identity_token) ? NULL : arena_strdup(k->arena, e->identity_token),
            .registry_token = str_empty(e->registry_token) ? NULL : arena_strdup(k->arena, e->registry_token),
        },
        .serial = k->len,
    };
    if (!read_key(k->arena, key, &c))
        return err_set(err, -E2BIG, "too many credentials");
    c.auth.key = c.key;
    c.auth.owner = k->owner;
    int rc = str_empty(e->auth) ? 0 : read_auth(k->arena, e->auth, &c.auth, err);
    if (rc < 0) {
        AUTO(free) char *shown = redact_url(key);
        (void)err_wrap(err, "auths[\"%.200s\"].auth", shown);
        return rc;
    }
    if (!c.auth.username && !c.auth.identity_token && !c.auth.registry_token)
        return 0; /* a helper keeps it elsewhere */
    k->items = xgrow(k->items, &k->cap, k->len + 1, sizeof(*k->items));
    k->items[k->len++] = c;
    return 0;
}

/* As the kubelet: keys backwards, which puts the longer of two that begin alike first. */
static int keyring_by_key(const void *a, const void *b)
{
    const struct credential *x = a, *y = b;
    int order = strcmp(y->key, x->key);
    return order ? order : (x->serial > y->serial) - (x->serial < y->serial);
}

int rt_keyring_add(struct rt_keyring *k, enum rt_keyring_form form, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *scratch = arena_new(LIMIT_IMAGE_AUTH_BYTES);
    struct json_decode_opts opts = { .max_bytes = LIMIT_IMAGE_AUTH_BYTES, .like_go = true };
    struct keyring_file file = { .auths = { NULL, 0 } };
    struct keyring_dict dict = { NULL, 0 };
    size_t before = k->len;
    int rc;
    if (form == RT_DOCKERCFG)
        rc = json_decode(&keyring_entry_dict_type, text, len, &opts, scratch, &dict, err);
    else
        rc = json_decode(&keyring_file_type, text, len, &opts, scratch, &file, err);
    if (form == RT_DOCKERCONFIGJSON)
        dict = (struct keyring_dict){ file.auths.items, file.auths.len };
    for (size_t i = 0; rc == 0 && i < dict.len; i++)
        rc = read_entry(k, dict.items[i].key, &dict.items[i].value, err);
    if (rc < 0) {
        k->len = before;
        return rc;
    }
    k->is_sorted = false;
    return 0;
}

int rt_keyring_set_owner(struct rt_keyring *k, const char *owner, struct err *err)
{
    k->owner = arena_strdup(k->arena, owner);
    return owner && !k->owner ? err_set(err, -E2BIG, "too many credentials") : 0;
}

bool rt_keyring_is_empty(const struct rt_keyring *k)
{
    return !k->len;
}

/* ---- finding ---- */

static const char *keyring_next_part(const char **s, char part[256])
{
    size_t len = strcspn(*s, ".");
    (void)snprintf(part, 256, "%.*s", (int)len, *s);
    *s += len;
    if (**s == '.')
        ++*s;
    else
        *s = NULL;
    return part;
}

static bool host_matches(const char *glob, const char *host)
{
    char g[256], h[256];
    if (str_eq(glob, host)) /* an IPv6 address in its brackets, too */
        return true;
    while (glob && host)
        if (fnmatch(keyring_next_part(&glob, g), keyring_next_part(&host, h), FNM_PERIOD) != 0)
            return false;
    return !glob && !host;
}

static bool keyring_matches(const struct credential *c, const char *host, const char *port, const char *path)
{
    return str_eq(c->port, port) && host_matches(c->host, host) && str_has_prefix(path, c->path);
}

/* What keys are compared with; false: the image has no registry. */
static bool split_image(struct arena *a, const char *image, struct credential *ret)
{
    struct rt_image_ref ref;
    if (rt_image_ref_local(image) || rt_image_ref_parse(image, &ref, NULL) < 0 ||
        !split_host(a, ref.domain, strlen(ref.domain), &ret->host, &ret->port))
        return false;
    ret->path = arena_printf(a, "/%s", ref.path);
    return ret->path;
}

bool rt_keyring_matches(const char *key, const char *image)
{
    AUTO(arena_unref) struct arena *scratch = arena_new(16 * KIB);
    struct credential c, wanted;
    return read_key(scratch, key, &c) && split_image(scratch, image, &wanted) &&
           keyring_matches(&c, wanted.host, wanted.port, wanted.path);
}

static void keyring_found(struct rt_keyring *k, size_t *n, const struct rt_auth *auth)
{
    k->found = xgrow(k->found, &k->found_cap, *n + 1, sizeof(*k->found));
    k->found[(*n)++] = *auth;
}

/* What Docker itself writes for its hub is the address of an index that is long gone. It counts as the last resort. */
static bool is_for_image(const struct credential *c, const struct credential *wanted, bool last_resort)
{
    return last_resort ? str_eq(wanted->host, "docker.io") && str_eq(c->host, "index.docker.io")
                       : keyring_matches(c, wanted->host, wanted->port, wanted->path);
}

struct rt_auths rt_keyring_find(struct rt_keyring *k, const char *image)
{
    AUTO(arena_unref) struct arena *scratch = arena_new(4 * KIB);
    struct credential wanted;
    bool last_resort = true;
    size_t n = 0;
    if (!k->len || !split_image(scratch, image, &wanted))
        return (struct rt_auths){ .len = 0 };
    if (!k->is_sorted)
        qsort(k->items, k->len, sizeof(*k->items), keyring_by_key);
    k->is_sorted = true;
    for (size_t i = 0; last_resort && i < k->len; i++)
        last_resort = !is_for_image(&k->items[i], &wanted, false);
    for (size_t i = 0; i < k->len; i++)
        if (is_for_image(&k->items[i], &wanted, last_resort))
            keyring_found(k, &n, &k->items[i].auth);
    const size_t len = n;
    for (size_t i = 0; i < k->len; i++)
        if (!is_for_image(&k->items[i], &wanted, last_resort))
            keyring_found(k, &n, &k->items[i].auth);
    return (struct rt_auths){ .items = k->found, .len = len, .others = k->found + len, .others_len = n - len };
}
