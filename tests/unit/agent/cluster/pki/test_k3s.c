/* SPDX-License-Identifier: Apache-2.0 */
#include "pki/k3s.h"

#include <gnutls/crypto.h>

#include "base/pem.h"
#include "fact.h"
#include "pki.h"

FACT(the_hash_of_a_root_vouches_only_for_its_descendants)
{
    struct pki_pair root = pki_make(&(struct pki_wish){ .name = "root", .is_ca = true });
    struct pki_pair middle = pki_make(&(struct pki_wish){ .name = "middle", .is_ca = true, .issuer = &root });
    struct pki_pair ca = pki_make(&(struct pki_wish){ .name = "rke2-server-ca@1", .is_ca = true, .issuer = &middle });
    struct pki_pair foreign = pki_make(&(struct pki_wish){ .name = "root", .is_ca = true });
    AUTO(free) char *chain = xasprintf("%s%s%s", ca.cert, middle.cert, root.cert), *pinned = NULL;
    AUTO(free) char *appended = xasprintf("%s%s", chain, foreign.cert);
    AUTO(free) char *prepended = xasprintf("%s%s", foreign.cert, chain);
    const gnutls_datum_t pem = pem_datum(root.cert);
    gnutls_datum_t der;
    unsigned char digest[32];
    char hash[2 * sizeof(digest) + 1];

    assert_int_equal(gnutls_pem_base64_decode2(NULL, &pem, &der), 0);
    assert_int_equal(gnutls_hash_fast(GNUTLS_DIG_SHA256, der.data, der.size, digest), 0);
    str_hex(digest, sizeof(digest), hash);
    assert_true(k3s_pinned_authorities(prepended, hash, &pinned, NULL) < 0);
    assert_int_equal(k3s_pinned_authorities(appended, hash, &pinned, NULL), 0);
    assert_string_equal(pinned, chain);
    assert_string_equal(k3s_program_of_authority(chain), "rke2");
    gnutls_free(der.data);
    pki_done(&root);
    pki_done(&middle);
    pki_done(&ca);
    pki_done(&foreign);
}
