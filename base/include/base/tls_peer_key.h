/* SPDX-License-Identifier: Apache-2.0 */
/* tls_peer_key.h - limits the keys of a TLS peer. GnuTLS does not, and one signature of a huge key blocks the loop. */
#pragma once

#include <gnutls/gnutls.h>

/* A handshake hook for GNUTLS_HANDSHAKE_ANY and GNUTLS_HOOK_PRE, in a client or a server. It returns
 * GNUTLS_E_UNSUPPORTED_CERTIFICATE_TYPE if the peer signs with a DSA key, or if its chain has an oversized key. Go
 * refuses both too. A client without a certificate signs nothing, so it passes. */
int tls_limit_peer_key(gnutls_session_t session, unsigned type, unsigned when, unsigned incoming,
                       const gnutls_datum_t *message);
