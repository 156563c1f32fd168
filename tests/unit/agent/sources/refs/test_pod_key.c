/* SPDX-License-Identifier: Apache-2.0 */
#include "pod_key.h"

#include <gnutls/abstract.h>
#include <gnutls/x509.h>

#include "base/pem.h"
#include "fact.h"

static gnutls_datum_t datum_of(struct json_bytes bytes)
{
    return (gnutls_datum_t){ .data = (unsigned char *)bytes.data, .size = (unsigned)bytes.len };
}

static void check_key(const struct pod_key *key, gnutls_pk_algorithm_t algorithm, unsigned bits,
                      gnutls_sign_algorithm_t proof_algorithm)
{
    const gnutls_datum_t der = datum_of(key->request), proof = datum_of(key->proof), uid = pem_datum("uid");
    gnutls_x509_crq_t request;
    gnutls_pubkey_t public_key;
    unsigned actual_bits = 0;

    assert_true(str_has_prefix(key->pem, "-----BEGIN PRIVATE KEY-----\n"));
    assert_non_null(memmem(key->request.data, key->request.len, key->public_key.data, key->public_key.len));
    assert_int_equal(gnutls_x509_crq_init(&request), 0);
    assert_int_equal(gnutls_x509_crq_import(request, &der, GNUTLS_X509_FMT_DER), 0);
    assert_int_equal(gnutls_x509_crq_verify(request, 0), 0);
    assert_int_equal(gnutls_x509_crq_get_pk_algorithm(request, &actual_bits), algorithm);
    assert_in_range(actual_bits, bits, bits + 7); /* GnuTLS rounds some sizes up to whole bytes. */
    assert_int_equal(gnutls_pubkey_init(&public_key), 0);
    assert_int_equal(gnutls_pubkey_import_x509_crq(public_key, request, 0), 0);
    assert_true(gnutls_pubkey_verify_data2(public_key, proof_algorithm, 0, &uid, &proof) >= 0);
    gnutls_pubkey_deinit(public_key);
    gnutls_x509_crq_deinit(request);
}

FACT(each_key_type_has_a_valid_request_and_proof)
{
    static const struct {
        const char *type;
        gnutls_pk_algorithm_t algorithm;
        unsigned bits;
        gnutls_sign_algorithm_t proof;
    } cases[] = {
        { "RSA3072", GNUTLS_PK_RSA, 3072, GNUTLS_SIGN_RSA_PSS_RSAE_SHA256 },
        { "RSA4096", GNUTLS_PK_RSA, 4096, GNUTLS_SIGN_RSA_PSS_RSAE_SHA256 },
        { "ECDSAP256", GNUTLS_PK_ECDSA, 256, GNUTLS_SIGN_ECDSA_SHA256 },
        { "ECDSAP384", GNUTLS_PK_ECDSA, 384, GNUTLS_SIGN_ECDSA_SHA256 },
        { "ECDSAP521", GNUTLS_PK_ECDSA, 521, GNUTLS_SIGN_ECDSA_SHA256 },
        { "ED25519", GNUTLS_PK_EDDSA_ED25519, 256, GNUTLS_SIGN_EDDSA_ED25519 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(pod_key_free) struct pod_key *key = NULL;
        struct err err = ERR_INIT;

        if (pod_key_generate(cases[i].type, "uid", &key, &err) < 0)
            fail_msg("%s", err.msg);
        check_key(key, cases[i].algorithm, cases[i].bits, cases[i].proof);
        assert_int_equal(pod_key_is_slow(cases[i].type), cases[i].algorithm == GNUTLS_PK_RSA);
    }
}

/* The lengths are those of Go's x509.MarshalPKCS8PrivateKey(). Half of all scalars have their highest bit set. */
FACT(an_ecdsa_key_has_the_fixed_length_that_strict_parsers_demand)
{
    static const struct {
        const char *type;
        unsigned der_len;
    } cases[] = { { "ECDSAP256", 138 }, { "ECDSAP384", 185 }, { "ECDSAP521", 241 } };

    for (size_t i = 0; i < 10 * ARRAY_LEN(cases); i++) {
        AUTO(pod_key_free) struct pod_key *key = NULL;
        gnutls_x509_privkey_t parsed;
        gnutls_datum_t der;

        assert_int_equal(pod_key_generate(cases[i % ARRAY_LEN(cases)].type, "uid", &key, NULL), 0);
        const gnutls_datum_t pem = pem_datum(key->pem);
        assert_int_equal(gnutls_pem_base64_decode2("PRIVATE KEY", &pem, &der), 0);
        assert_int_equal(der.size, cases[i % ARRAY_LEN(cases)].der_len);
        assert_int_equal(gnutls_x509_privkey_init(&parsed), 0);
        assert_int_equal(gnutls_x509_privkey_import(parsed, &pem, GNUTLS_X509_FMT_PEM), 0);
        assert_int_equal(gnutls_x509_privkey_verify_params(parsed), 0);
        gnutls_x509_privkey_deinit(parsed);
        gnutls_free(der.data);
    }
}
