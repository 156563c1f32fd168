/* SPDX-License-Identifier: Apache-2.0 */
#include "pod_key.h"

#include <assert.h>
#include <errno.h>
#include <gnutls/abstract.h>
#include <gnutls/x509.h>
#include <stdlib.h>

#include "base/pem.h"
#include "base/str.h"

#define CURVE(name) GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_##name)

/* The API server verifies the proof of every RSA and ECDSA key with SHA-256. */
static const struct pod_key_type {
    const char *name;
    gnutls_pk_algorithm_t algorithm;
    unsigned bits;
    gnutls_digest_algorithm_t request_digest;
    gnutls_sign_algorithm_t proof;
} pod_key_types[] = {
    { "RSA3072", GNUTLS_PK_RSA, 3072, GNUTLS_DIG_SHA256, GNUTLS_SIGN_RSA_PSS_RSAE_SHA256 },
    { "RSA4096", GNUTLS_PK_RSA, 4096, GNUTLS_DIG_SHA256, GNUTLS_SIGN_RSA_PSS_RSAE_SHA256 },
    { "ECDSAP256", GNUTLS_PK_ECDSA, CURVE(SECP256R1), GNUTLS_DIG_SHA256, GNUTLS_SIGN_ECDSA_SHA256 },
    { "ECDSAP384", GNUTLS_PK_ECDSA, CURVE(SECP384R1), GNUTLS_DIG_SHA384, GNUTLS_SIGN_ECDSA_SHA256 },
    { "ECDSAP521", GNUTLS_PK_ECDSA, CURVE(SECP521R1), GNUTLS_DIG_SHA512, GNUTLS_SIGN_ECDSA_SHA256 },
    { "ED25519", GNUTLS_PK_EDDSA_ED25519, CURVE(ED25519), GNUTLS_DIG_SHA512, GNUTLS_SIGN_EDDSA_ED25519 },
};

static const struct pod_key_type *pod_key_type_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(pod_key_types); i++)
        if (str_eq(pod_key_types[i].name, name))
            return &pod_key_types[i];
    return NULL;
}

bool pod_key_is_slow(const char *key_type)
{
    const struct pod_key_type *type = pod_key_type_find(key_type);

    return type && type->algorithm == GNUTLS_PK_RSA;
}

/* The bytes stay in GnuTLS's allocation. */
static struct json_bytes pod_key_bytes(gnutls_datum_t datum)
{
    return (struct json_bytes){ .data = datum.data, .len = datum.size };
}

/* The functions up to pod_key_generate() return a GnuTLS error code. */
static int pod_key_sign_request(gnutls_x509_privkey_t key, const struct pod_key_type *type, struct pod_key *ret)
{
    gnutls_x509_crq_t request = NULL;
    gnutls_datum_t der = { 0 };
    int r = gnutls_x509_crq_init(&request);

    if (r >= 0)
        r = gnutls_x509_crq_set_version(request, 1);
    if (r >= 0)
        r = gnutls_x509_crq_set_key(request, key);
    if (r >= 0)
        r = gnutls_x509_crq_sign2(request, key, type->request_digest, 0);
    if (r >= 0)
        r = gnutls_x509_crq_export2(request, GNUTLS_X509_FMT_DER, &der);
    if (r >= 0)
        ret->request = pod_key_bytes(der);
    gnutls_x509_crq_deinit(request);
    return r;
}

static int pod_key_sign_proof(gnutls_x509_privkey_t key, const struct pod_key_type *type, const char *pod_uid,
                              struct pod_key *ret)
{
    const gnutls_datum_t message = pem_datum(pod_uid);
    gnutls_datum_t signature = { 0 }, der = { 0 };
    gnutls_privkey_t signer = NULL;
    gnutls_pubkey_t public_key = NULL;
    int r = gnutls_privkey_init(&signer);

    if (r >= 0)
        r = gnutls_privkey_import_x509(signer, key, 0);
    if (r >= 0)
        r = gnutls_privkey_sign_data2(signer, type->proof, 0, &message, &signature);
    if (r >= 0) {
        ret->proof = pod_key_bytes(signature);
        r = gnutls_pubkey_init(&public_key);
    }
    if (r >= 0)
        r = gnutls_pubkey_import_privkey(public_key, signer, 0, 0);
    if (r >= 0)
        r = gnutls_pubkey_export2(public_key, GNUTLS_X509_FMT_DER, &der);
    if (r >= 0)
        ret->public_key = pod_key_bytes(der);
    gnutls_pubkey_deinit(public_key);
    gnutls_privkey_deinit(signer);
    return r;
}

enum { DER_OCTET_STRING = 0x04, DER_SEQUENCE = 0x30, DER_EXPLICIT_1 = 0xa1, DER_LONG_FORM = 0x80 };

/* The value is written backwards, so that each length is known when its header is written. */
struct der_writer {
    unsigned char bytes[255]; /* A P-521 key needs 241. */
    size_t len;
};

static void der_prepend(struct der_writer *w, const void *data, size_t len)
{
    assert(len <= sizeof(w->bytes) - w->len);
    w->len += len;
    memcpy(w->bytes + sizeof(w->bytes) - w->len, data, len);
}

static void der_prepend_header(struct der_writer *w, unsigned char tag, size_t content_len)
{
    der_prepend(w, &(unsigned char){ (unsigned char)content_len }, 1);
    if (content_len >= DER_LONG_FORM)
        der_prepend(w, &(unsigned char){ DER_LONG_FORM | 1 }, 1);
    der_prepend(w, &tag, 1);
}

/* RFC 5915 gives the private scalar a fixed length, and strict parsers such as ring demand it. GnuTLS encodes it as a
 * signed integer, so the length varies. public_key supplies the algorithm and the point. */
static int pod_key_export_ecdsa(gnutls_x509_privkey_t key, struct json_bytes public_key, gnutls_datum_t *ret_pem)
{
    const unsigned char *algorithm = public_key.data + (public_key.data[1] & DER_LONG_FORM ? 3 : 2);
    const size_t algorithm_len = 2u + algorithm[1];
    const unsigned char *point = algorithm + algorithm_len;
    struct der_writer w = { .len = 0 };
    gnutls_ecc_curve_t curve;
    gnutls_datum_t scalar = { 0 };
    int r = gnutls_x509_privkey_export_ecc_raw(key, &curve, NULL, NULL, &scalar);

    if (r < 0)
        return r;
    const size_t scalar_len = (size_t)gnutls_ecc_curve_get_size(curve);
    der_prepend(&w, point, (size_t)(public_key.data + public_key.len - point));
    der_prepend_header(&w, DER_EXPLICIT_1, w.len);
    for (size_t i = 1; i <= scalar_len; i++)
        der_prepend(&w, &(unsigned char){ i <= scalar.size ? scalar.data[scalar.size - i] : 0 }, 1);
    der_prepend_header(&w, DER_OCTET_STRING, scalar_len);
    der_prepend(&w, "\x02\x01\x01", 3); /* the version of ECPrivateKey */
    der_prepend_header(&w, DER_SEQUENCE, w.len);
    der_prepend_header(&w, DER_OCTET_STRING, w.len);
    der_prepend(&w, algorithm, algorithm_len);
    der_prepend(&w, "\x02\x01\x00", 3); /* the version of PrivateKeyInfo */
    der_prepend_header(&w, DER_SEQUENCE, w.len);
    r = gnutls_pem_base64_encode2("PRIVATE KEY",
                                  &(gnutls_datum_t){ w.bytes + sizeof(w.bytes) - w.len, (unsigned)w.len }, ret_pem);
    explicit_bzero(&w, sizeof(w));
    explicit_bzero(scalar.data, scalar.size);
    gnutls_free(scalar.data);
    return r;
}

int pod_key_generate(const char *key_type, const char *pod_uid, struct pod_key **ret, struct err *err)
{
    const struct pod_key_type *type = pod_key_type_find(key_type);
    AUTO(pod_key_free) struct pod_key *result = NEW(struct pod_key);
    gnutls_x509_privkey_t key = NULL;
    gnutls_datum_t pem = { 0 };

    if (!type)
        return err_set(err, -ENOTSUP, "unknown key type \"%s\"", str_or(key_type, ""));
    int r = gnutls_x509_privkey_init(&key);
    if (r >= 0)
        r = gnutls_x509_privkey_generate(key, type->algorithm, type->bits, 0);
    if (r >= 0)
        r = pod_key_sign_request(key, type, result);
    if (r >= 0)
        r = pod_key_sign_proof(key, type, pod_uid, result);
    if (r >= 0 && type->algorithm == GNUTLS_PK_ECDSA)
        r = pod_key_export_ecdsa(key, result->public_key, &pem);
    else if (r >= 0)
        r = gnutls_x509_privkey_export2_pkcs8(key, GNUTLS_X509_FMT_PEM, NULL, GNUTLS_PKCS_PLAIN, &pem);
    gnutls_x509_privkey_deinit(key);
    if (r < 0)
        return err_set(err, -EIO, "generate a key of type %s: %s", type->name, gnutls_strerror(r));
    result->pem = pem_take(&pem);
    *ret = TAKE_PTR(result);
    return 0;
}

struct pod_key *pod_key_free(struct pod_key *key)
{
    if (!key)
        return NULL;
    if (key->pem)
        explicit_bzero(key->pem, strlen(key->pem));
    free(key->pem);
    gnutls_free((void *)key->public_key.data);
    gnutls_free((void *)key->request.data);
    gnutls_free((void *)key->proof.data);
    free(key);
    return NULL;
}
