/* SPDX-License-Identifier: Apache-2.0 */
#include "base/tls_client.h"

#include <gnutls/abstract.h>

enum { KEY_BITS_MAX = 8192, RSA_EXPONENT_BYTES_MAX = 4 }; /* as in Go */

static int tls_check_key_size(gnutls_session_t session)
{
    unsigned count = 0, bits = 0;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(session, &count);
    gnutls_datum_t exponent = { .size = 0 };
    gnutls_pubkey_t key;
    int r = count ? gnutls_pubkey_init(&key) : GNUTLS_E_NO_CERTIFICATE_FOUND;

    if (r < 0)
        return r;
    r = gnutls_pubkey_import_x509_raw(key, chain, GNUTLS_X509_FMT_DER, 0);
    const int algorithm = r < 0 ? r : gnutls_pubkey_get_pk_algorithm(key, &bits);
    if (algorithm == GNUTLS_PK_RSA || algorithm == GNUTLS_PK_RSA_PSS)
        r = gnutls_pubkey_export_rsa_raw2(key, NULL, &exponent, GNUTLS_EXPORT_FLAG_NO_LZ);
    if (algorithm == GNUTLS_PK_DSA || bits > KEY_BITS_MAX || exponent.size > RSA_EXPONENT_BYTES_MAX)
        r = GNUTLS_E_UNSUPPORTED_CERTIFICATE_TYPE;
    gnutls_free(exponent.data);
    gnutls_pubkey_deinit(key);
    return r;
}

int tls_client_limit_key(gnutls_session_t session, unsigned type, unsigned when, unsigned incoming,
                         const gnutls_datum_t *message)
{
    (void)when, (void)message;
    /* These messages carry the server's signature. A verify function would run too late for TLS 1.3. */
    if (type == GNUTLS_HANDSHAKE_SERVER_KEY_EXCHANGE || type == GNUTLS_HANDSHAKE_CERTIFICATE_VERIFY)
        return incoming ? tls_check_key_size(session) : 0;
    return 0;
}
