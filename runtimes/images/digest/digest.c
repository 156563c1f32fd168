/* SPDX-License-Identifier: Apache-2.0 */
/*
 * digest.c - hashes content with GnuTLS.
 *
 * nettle would load faster, but on x86 CPUs without SHA instructions its SHA-256 takes 1.7 times as long, and hashing
 * is then about half of a pull.
 */
#include "digest.h"

#include <gnutls/crypto.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/str.h"

static const struct algorithm {
    const char *prefix;
    size_t hex_len;
    gnutls_digest_algorithm_t id;
} algorithms[] = {
    { "sha256:", 64, GNUTLS_DIG_SHA256 },
    { "sha512:", 128, GNUTLS_DIG_SHA512 },
};

struct digest_state {
    const struct algorithm *algorithm;
    gnutls_hash_hd_t hash;
};

static const struct algorithm *algorithm_of(const char *text)
{
    for (size_t i = 0; i < ARRAY_LEN(algorithms); i++)
        if (str_has_prefix(text, algorithms[i].prefix))
            return &algorithms[i];
    return NULL;
}

/* This needs a lack of memory or an unusable GnuTLS, such as one whose FIPS self-test has failed. */
static _Noreturn void digest_abort(const char *reason)
{
    (void)fprintf(stderr, "level=error mod=digest msg=\"cannot compute a digest\" error=\"%s\"\n", reason);
    abort();
}

struct digest_state *digest_new(const char *like)
{
    struct digest_state *d = NEW(struct digest_state);
    d->algorithm = like ? algorithm_of(like) : NULL;
    if (!d->algorithm)
        d->algorithm = &algorithms[0];
    const int r = gnutls_hash_init(&d->hash, d->algorithm->id);
    if (r < 0)
        digest_abort(gnutls_strerror(r));
    return d;
}

struct digest_state *digest_free(struct digest_state *d)
{
    if (d)
        gnutls_hash_deinit(d->hash, NULL);
    free(d);
    return NULL;
}

void digest_add(struct digest_state *d, const void *data, size_t len)
{
    (void)gnutls_hash(d->hash, data, len); /* A software hash cannot fail. */
}

void digest_text(const struct digest_state *d, char ret[DIGEST_TEXT_MAX])
{
    unsigned char raw[64];
    gnutls_hash_hd_t copy = gnutls_hash_copy(d->hash);
    if (!copy)
        digest_abort("out of memory, or GnuTLS was built to hash in the kernel");
    gnutls_hash_deinit(copy, raw);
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
