/* SPDX-License-Identifier: Apache-2.0 */
/* tls_client.h - limits the key of a TLS server. GnuTLS does not, and one signature of a huge key blocks the loop. */
#pragma once

#include <gnutls/gnutls.h>

/* A handshake hook for GNUTLS_HANDSHAKE_ANY and GNUTLS_HOOK_PRE. It returns GNUTLS_E_UNSUPPORTED_CERTIFICATE_TYPE for a
 * DSA key or an oversized key, both of which Go's client refuses too. */
int tls_client_limit_key(gnutls_session_t session, unsigned type, unsigned when, unsigned incoming,
                         const gnutls_datum_t *message);
