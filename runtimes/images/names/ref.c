/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The grammar is small enough to be walked by hand. What the first component is (a host or the first part of a path on
 * docker.io) is decided by its looks, as Docker has always done: a dot, a colon, an upper-case letter or "localhost"
 * make a host.
 */
#include "images/ref.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "digest.h"

#define NAME_MAX_BYTES 255
#define TAG_MAX_BYTES  128

#define DIGITS "0123456789"
#define LOWER  "abcdefghijklmnopqrstuvwxyz"
#define UPPER  "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

struct slice { /* of a whole text: a NUL comes somewhere behind it */
    const char *s;
    size_t len;
};

static bool consists_of(struct slice s, const char *characters)
{
    return strspn(s.s, characters) >= s.len;
}

/* Cuts the part before the first sep off *rest. false: rest was used up before. */
static bool ref_next_part(struct slice *rest, char sep, struct slice *ret)
{
    if (!rest->s)
        return false;
    const char *at = memchr(rest->s, sep, rest->len);
    *ret = (struct slice){ rest->s, at ? (size_t)(at - rest->s) : rest->len };
    *rest = at ? (struct slice){ at + 1, rest->len - ret->len - 1 } : (struct slice){ NULL, 0 };
    return true;
}

/* [a-z0-9]+ joined by ".", "_", "__" or any number of "-" */
static bool path_component_ok(struct slice c)
{
    for (;;) {
        size_t word = strspn(c.s, LOWER DIGITS);
        if (word == 0 || c.len == 0)
            return false;
        if (word >= c.len)
            return true;
        size_t sep = strspn(c.s + word, (const char[]){ c.s[word], '\0' });
        size_t longest = c.s[word] == '-' ? c.len : c.s[word] == '_' ? 2 : c.s[word] == '.' ? 1 : 0;
        if (sep > longest || word + sep > c.len)
            return false;
        c = (struct slice){ c.s + word + sep, c.len - word - sep };
    }
}

static bool domain_ok(struct slice domain)
{
    struct slice host = domain, part;
    const char *bracket = domain.len && domain.s[0] == '[' ? memchr(domain.s, ']', domain.len) : NULL;
    const char *from = bracket ? bracket : domain.s;
    const char *colon = memchr(from, ':', domain.len - (size_t)(from - domain.s));
    if (colon) {
        host.len = (size_t)(colon - domain.s);
        struct slice port = { colon + 1, domain.len - host.len - 1 };
        if (port.len == 0 || !consists_of(port, DIGITS))
            return false;
    }
    if (bracket) /* an IPv6 address */
        return host.len >= 4 && host.s[host.len - 1] == ']' &&
               consists_of((struct slice){ host.s + 1, host.len - 2 }, DIGITS "abcdefABCDEF:");
    while (ref_next_part(&host, '.', &part))
        if (part.len == 0 || part.s[0] == '-' || part.s[part.len - 1] == '-' ||
            !consists_of(part, DIGITS LOWER UPPER "-"))
            return false;
    return true;
}

static bool has_upper(struct slice s)
{
    return strcspn(s.s, UPPER) < s.len;
}

/* Why the name is wrong; NULL when it is right. */
static const char *split_name(struct slice name, struct rt_image_ref *ret)
{
    struct slice domain = { "docker.io", 9 }, path = name, part;
    const char *slash = memchr(name.s, '/', name.len);
    if (name.len == 64 && consists_of(name, DIGITS "abcdef")) /* would be taken for the id of an image */
        return "cannot specify 64-byte hexadecimal strings as a repository name";
    if (slash) {
        struct slice first = { name.s, (size_t)(slash - name.s) };
        if (strcspn(first.s, ".:" UPPER) < first.len || (first.len == 9 && memcmp(first.s, "localhost", 9) == 0)) {
            domain = first;
            path = (struct slice){ slash + 1, name.len - first.len - 1 };
        }
    }
    if (domain.len == 15 && memcmp(domain.s, "index.docker.io", 15) == 0)
        domain = (struct slice){ "docker.io", 9 };
    bool official = domain.len == 9 && memcmp(domain.s, "docker.io", 9) == 0 && path.len &&
                    !memchr(path.s, '/', path.len);
    if (has_upper(path))
        return "repository name must be lowercase";
    if (path.len + (official ? 8 : 0) > NAME_MAX_BYTES || domain.len > NAME_MAX_BYTES)
        return "repository name must not be more than 255 characters";
    (void)snprintf(ret->domain, sizeof(ret->domain), "%.*s", (int)domain.len, domain.s);
    (void)snprintf(ret->path, sizeof(ret->path), "%s%.*s", official ? "library/" : "", (int)path.len, path.s);
    if (!domain_ok(domain))
        return "";
    while (ref_next_part(&path, '/', &part))
        if (!path_component_ok(part))
            return "";
    return NULL;
}

static int ref_refuse(const char *text, const char *why, struct err *err)
{
    return err_set_reason(err, -EINVAL, "InvalidImageName",
                          "couldn't parse image name \"%.*s\": invalid reference format%s%s",
                          (int)LIMIT_IMAGE_REF_BYTES, text, why[0] ? ": " : "", why);
}

int rt_image_ref_parse(const char *text, struct rt_image_ref *ret_ref, struct err *err)
{
    struct rt_image_ref ref = { .tag = "" };
    size_t len = strlen(text);
    if (len > LIMIT_IMAGE_REF_BYTES)
        return ref_refuse(text, "it is too long", err);
    const char *at = strchr(text, '@');
    struct slice name = { text, at ? (size_t)(at - text) : len };
    if (at) {
        struct err why = ERR_INIT;
        if (digest_check(at + 1, &why) < 0)
            return ref_refuse(text, why.msg, err);
        (void)snprintf(ref.digest, sizeof(ref.digest), "%s", at + 1);
    }
    const char *slash = memrchr(name.s, '/', name.len);
    const char *last = slash ? slash : name.s;
    const char *colon = memchr(last, ':', name.len - (size_t)(last - name.s));
    if (colon) {
        struct slice tag = { colon + 1, name.len - (size_t)(colon + 1 - name.s) };
        if (tag.len == 0 || tag.len > TAG_MAX_BYTES || strchr(".-", tag.s[0]) ||
            !consists_of(tag, DIGITS LOWER UPPER "_.-"))
            return ref_refuse(text, tag.len > TAG_MAX_BYTES ? "tag must not be more than 128 characters" : "", err);
        (void)snprintf(ref.tag, sizeof(ref.tag), "%.*s", (int)tag.len, tag.s);
        name.len = (size_t)(colon - name.s);
    }
    const char *why = split_name(name, &ref);
    if (why)
        return ref_refuse(text, why, err);
    if (!ref.tag[0] && !ref.digest[0])
        (void)snprintf(ref.tag, sizeof(ref.tag), "latest");
    *ret_ref = ref;
    return 0;
}

void rt_image_ref_name(const struct rt_image_ref *ref, char ret[RT_IMAGE_REF_TEXT_MAX])
{
    (void)snprintf(ret, RT_IMAGE_REF_TEXT_MAX, "%s/%s", ref->domain, ref->path);
}

void rt_image_ref_text(const struct rt_image_ref *ref, char ret[RT_IMAGE_REF_TEXT_MAX])
{
    bool by_digest = ref->digest[0];
    (void)snprintf(ret, RT_IMAGE_REF_TEXT_MAX, "%s/%s%s%s", ref->domain, ref->path, by_digest ? "@" : ":",
                   by_digest ? ref->digest : ref->tag);
}

/* ---- files of the node ---- */

/* A path, or NULL. */
static const char *ref_path_of(const char *text)
{
    if (str_has_prefix(text, "file:///"))
        return text + strlen("file://");
    if (str_has_prefix(text, "file:/"))
        return text[strlen("file:/")] == '/' ? NULL : text + strlen("file:"); /* no other host's */
    if (str_has_prefix(text, "fs/"))
        return (str_has_suffix(text, ".wasm") || str_has_suffix(text, ".wat")) && !strpbrk(text, ":@")
                   ? text + strlen("fs")
                   : NULL;
    return NULL;
}

const char *rt_image_ref_local(const char *text)
{
    const char *path = ref_path_of(text);
    if (!path || strlen(text) > LIMIT_IMAGE_REF_BYTES)
        return NULL;
    for (const char *c = path; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            return NULL;
    return path;
}

bool rt_image_host_is_loopback(const char *host)
{
    static const char *const names[] = { "localhost", "[::1]" };
    const size_t len = host[0] == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":");

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (strlen(names[i]) == len && strncmp(host, names[i], len) == 0)
            return true;
    }
    return str_has_prefix(host, "127.") && strspn(host, "0123456789.") == len;
}
