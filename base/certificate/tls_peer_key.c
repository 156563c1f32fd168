/* SPDX-License-Identifier: Apache-2.0 */
#include "base/tls_peer_key.h"

#include <gnutls/abstract.h>
#include <stdbool.h>

enum { KEY_BITS_MAX = 8192, RSA_EXPONENT_BYTES_MAX = 4 }; /* as in Go */
enum { VERIFIED_CERTIFICATES_MAX = 16 };                  /* GnuTLS verifies no longer chain. */

struct peer_key {
    int algorithm;
    unsigned bits;
    unsigned exponent_bytes;
};

static int peer_key_read(const gnutls_datum_t *certificate, struct peer_key *ret)
{
    gnutls_datum_t exponent = { .size = 0 };
    gnutls_pubkey_t key;
    int r;

    *ret = (struct peer_key){ .algorithm = GNUTLS_PK_UNKNOWN };
    r = gnutls_pubkey_init(&key);
    if (r < 0)
        return r;
    r = gnutls_pubkey_import_x509_raw(key, certificate, GNUTLS_X509_FMT_DER, 0);
    if (r >= 0)
        ret->algorithm = gnutls_pubkey_get_pk_algorithm(key, &ret->bits);
    if (ret->algorithm == GNUTLS_PK_RSA || ret->algorithm == GNUTLS_PK_RSA_PSS)
        r = gnutls_pubkey_export_rsa_raw2(key, NULL, &exponent, GNUTLS_EXPORT_FLAG_NO_LZ);
    ret->exponent_bytes = exponent.size;
    gnutls_free(exponent.data);
    gnutls_pubkey_deinit(key);
    return r;
}

static bool peer_key_is_oversized(const struct peer_key *key)
{
    return key->bits > KEY_BITS_MAX || key->exponent_bytes > RSA_EXPONENT_BYTES_MAX;
}

static int check_peer_keys(gnutls_session_t session)
{
    unsigned count = 0;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(session, &count);
    struct peer_key key;
    int r;

    if (count == 0)
        return GNUTLS_E_NO_CERTIFICATE_FOUND;
    r = peer_key_read(&chain[0], &key);
    if (r < 0)
        return r;
    if (key.algorithm == GNUTLS_PK_DSA || peer_key_is_oversized(&key))
        return GNUTLS_E_UNSUPPORTED_CERTIFICATE_TYPE;

    /* The peer may send certificates that the verification does not need, so an unreadable one is no error. */
    for (unsigned i = 1; i < count && i < VERIFIED_CERTIFICATES_MAX; i++) {
        (void)peer_key_read(&chain[i], &key);
        if (peer_key_is_oversized(&key))
            return GNUTLS_E_UNSUPPORTED_CERTIFICATE_TYPE;
    }
    return 0;
}

int tls_limit_peer_key(gnutls_session_t session, unsigned type, unsigned when, unsigned incoming,
                       const gnutls_datum_t *message)
{
    (void)when, (void)message;
    if (!incoming)
        return 0;
    /* These messages carry the peer's signature. A verify function would run too late for TLS 1.3. */
    if (type == GNUTLS_HANDSHAKE_SERVER_KEY_EXCHANGE || type == GNUTLS_HANDSHAKE_CERTIFICATE_VERIFY)
        return check_peer_keys(session);
    return 0;
}
