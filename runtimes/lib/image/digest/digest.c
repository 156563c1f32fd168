/* SPDX-License-Identifier: Apache-2.0 */
#include "digest.h"

#include <errno.h>
#include <nettle/nettle-meta.h>
#include <nettle/sha2.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"

static const struct algorithm {
    const char *prefix;
    size_t hex_len;
    const struct nettle_hash *hash;
} algorithms[] = {
    { "sha256:", 64, &nettle_sha256 },
    { "sha512:", 128, &nettle_sha512 },
};

struct digest_state {
    const struct algorithm *algorithm;
    union {
        struct sha256_ctx sha256;
        struct sha512_ctx sha512;
    } context;
};

static const struct algorithm *algorithm_of(const char *text)
{
    for (size_t i = 0; i < ARRAY_LEN(algorithms); i++)
        if (str_has_prefix(text, algorithms[i].prefix))
            return &algorithms[i];
    return NULL;
}

int digest_check(const char *text, struct err *err)
{
    if (!text || !strchr(text, ':'))
        return err_set(err, -EINVAL, "'%.80s' is not a digest", text ? text : "");
    const struct algorithm *a = algorithm_of(text);
    if (!a)
        return err_set(err, -EOPNOTSUPP, "digest algorithm of '%.80s' is not supported", text);
    const char *hex = text + strlen(a->prefix);
    if (strlen(hex) != a->hex_len || strspn(hex, "0123456789abcdef") != a->hex_len)
        return err_set(err, -EINVAL, "'%.150s' is not a digest: %zu lower-case hexadecimal digits are expected", text,
                       a->hex_len);
    return 0;
}

const char *digest_hex(const char *digest)
{
    const char *colon = strchr(digest, ':');
    return colon ? colon + 1 : digest;
}

struct digest_state *digest_new(const char *like)
{
    struct digest_state *d = NEW(struct digest_state);
    d->algorithm = like ? algorithm_of(like) : NULL;
    if (!d->algorithm)
        d->algorithm = &algorithms[0];
    d->algorithm->hash->init(&d->context);
    return d;
}

struct digest_state *digest_free(struct digest_state *d)
{
    free(d);
    return NULL;
}

void digest_add(struct digest_state *d, const void *data, size_t len)
{
    if (len)
        d->algorithm->hash->update(&d->context, len, data);
}

void digest_text(const struct digest_state *d, char ret[DIGEST_TEXT_MAX])
{
    unsigned char raw[64];
    struct digest_state copy = *d;
    d->algorithm->hash->digest(&copy.context, d->algorithm->hash->digest_size, raw);
    size_t prefix_len = strlen(d->algorithm->prefix);
    memcpy(ret, d->algorithm->prefix, prefix_len);
    str_hex(raw, d->algorithm->hex_len / 2, ret + prefix_len);
}

void digest_of(const char *like, const void *data, size_t len, char ret[DIGEST_TEXT_MAX])
{
    AUTO(digest_free) struct digest_state *d = digest_new(like);
    digest_add(d, data, len);
    digest_text(d, ret);
}

bool digest_matches(const char *digest, const void *data, size_t len)
{
    char actual[DIGEST_TEXT_MAX];
    digest_of(digest, data, len, actual);
    return str_eq(actual, digest);
}
