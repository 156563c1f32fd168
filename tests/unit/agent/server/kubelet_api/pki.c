/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include <time.h>

#include "pki.h"
#include <gnutls/abstract.h>
#include <gnutls/x509.h>

static gnutls_datum_t datum(const char *text)
{
    return (gnutls_datum_t){ .data = (unsigned char *)text, .size = (unsigned)strlen(text) };
}

static char *take(gnutls_datum_t *d)
{
    char *text = xstrndup((const char *)d->data, d->size);
    gnutls_free(d->data);
    return text;
}

static void sign(gnutls_x509_crt_t crt, gnutls_x509_privkey_t key, const struct pki_pair *issuer)
{
    gnutls_x509_crt_t ca = crt;
    gnutls_x509_privkey_t ca_key = key;
    if (issuer) {
        gnutls_datum_t cert_pem = datum(issuer->cert), key_pem = datum(issuer->key);
        assert_true(gnutls_x509_crt_init(&ca) >= 0 && gnutls_x509_privkey_init(&ca_key) >= 0);
        assert_true(gnutls_x509_crt_import(ca, &cert_pem, GNUTLS_X509_FMT_PEM) >= 0);
        assert_true(gnutls_x509_privkey_import(ca_key, &key_pem, GNUTLS_X509_FMT_PEM) >= 0);
    }
    assert_true(gnutls_x509_crt_sign2(crt, ca, ca_key, GNUTLS_DIG_SHA256, 0) >= 0);
    if (issuer) {
        gnutls_x509_crt_deinit(ca);
        gnutls_x509_privkey_deinit(ca_key);
    }
}

static void constrain(gnutls_x509_crt_t crt, const char *uris)
{
    gnutls_x509_name_constraints_t constraints;
    const gnutls_datum_t host = datum(uris);
    assert_true(gnutls_x509_name_constraints_init(&constraints) >= 0);
    assert_true(gnutls_x509_name_constraints_add_permitted(constraints, GNUTLS_SAN_URI, &host) >= 0);
    assert_true(gnutls_x509_crt_set_name_constraints(crt, constraints, 1) >= 0);
    gnutls_x509_name_constraints_deinit(constraints);
}

static void add_attribute(gnutls_x509_crt_t crt, const struct pki_attribute *a)
{
    const size_t len = a->len ? a->len : strlen(a->value);
    unsigned char der[128] = { a->tag, (unsigned char)len };

    memcpy(der + 2, a->value, len);
    assert_true(gnutls_x509_crt_set_dn_by_oid(crt, a->oid, 1, der, (unsigned)len + 2) >= 0);
}

static void generate_long_exponent(gnutls_x509_privkey_t key)
{
    gnutls_x509_privkey_t usual;
    gnutls_datum_t m, e, d, p, q, u;

    assert_true(gnutls_x509_privkey_init(&usual) >= 0);
    assert_true(gnutls_x509_privkey_generate(usual, GNUTLS_PK_RSA, 2048, 0) >= 0);
    assert_true(gnutls_x509_privkey_export_rsa_raw(usual, &m, &e, &d, &p, &q, &u) >= 0);
    assert_true(gnutls_x509_privkey_import_rsa_raw(key, &m, &d, &e, &p, &q, &u) >= 0);
    gnutls_x509_privkey_deinit(usual);
    for (gnutls_datum_t *const *number = (gnutls_datum_t *const[]){ &m, &e, &d, &p, &q, &u, NULL }; *number; number++)
        gnutls_free((*number)->data);
}

static void show_modulus(gnutls_x509_crt_t crt, size_t bytes)
{
    AUTO(free) unsigned char *ones = memset(xmalloc(bytes), 0xff, bytes);
    const gnutls_datum_t modulus = { ones, (unsigned)bytes }, exponent = { ones, 2 };
    gnutls_pubkey_t key;

    assert_true(gnutls_pubkey_init(&key) >= 0);
    assert_true(gnutls_pubkey_import_rsa_raw(key, &modulus, &exponent) >= 0);
    assert_true(gnutls_x509_crt_set_pubkey(crt, key) >= 0);
    gnutls_pubkey_deinit(key);
}

struct pki_pair pki_make(const struct pki_wish *o)
{
    static unsigned char serial;
    gnutls_x509_crt_t crt = NULL;
    gnutls_x509_privkey_t key = NULL;
    gnutls_datum_t cert_pem, key_pem;
    time_t now_s = time(NULL);
    serial++;
    assert_true(gnutls_x509_crt_init(&crt) >= 0 && gnutls_x509_privkey_init(&key) >= 0);
    if (o->long_exponent)
        generate_long_exponent(key);
    else
        assert_true(gnutls_x509_privkey_generate(key, GNUTLS_PK_ECDSA, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1),
                                                 0) >= 0);
    assert_true(gnutls_x509_crt_set_version(crt, 3) >= 0 && gnutls_x509_crt_set_serial(crt, &serial, 1) >= 0);
    assert_true(gnutls_x509_crt_set_activation_time(crt, now_s + o->from_s - 60) >= 0);
    assert_true(gnutls_x509_crt_set_expiration_time(crt, now_s + (o->until_s ? o->until_s : 3600)) >= 0);
    assert_true(gnutls_x509_crt_set_basic_constraints(crt, o->is_ca, -1) >= 0);
    if (o->name)
        assert_true(gnutls_x509_crt_set_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, o->name,
                                                  (unsigned)strlen(o->name)) >= 0);
    for (const struct pki_attribute *a = o->subject; a && a->oid; a++)
        add_attribute(crt, a);
    for (size_t i = 0; i < ARRAY_LEN(o->groups) && o->groups[i]; i++)
        assert_true(gnutls_x509_crt_set_dn_by_oid(crt, GNUTLS_OID_X520_ORGANIZATION_NAME, 0, o->groups[i],
                                                  (unsigned)strlen(o->groups[i])) >= 0);
    assert_true(
        gnutls_x509_crt_set_key_usage(crt, o->is_ca ? GNUTLS_KEY_KEY_CERT_SIGN : GNUTLS_KEY_DIGITAL_SIGNATURE) >= 0);
    if (o->purpose)
        assert_true(gnutls_x509_crt_set_key_purpose_oid(crt, o->purpose, 0) >= 0);
    if (o->uris)
        constrain(crt, o->uris);
    assert_true(gnutls_x509_crt_set_key(crt, key) >= 0);
    if (o->modulus_bytes)
        show_modulus(crt, o->modulus_bytes);
    sign(crt, key, o->issuer);
    assert_true(gnutls_x509_crt_export2(crt, GNUTLS_X509_FMT_PEM, &cert_pem) >= 0);
    assert_true(gnutls_x509_privkey_export2(key, GNUTLS_X509_FMT_PEM, &key_pem) >= 0);
    gnutls_x509_crt_deinit(crt);
    gnutls_x509_privkey_deinit(key);
    return (struct pki_pair){ .cert = take(&cert_pem), .key = take(&key_pem) };
}

void pki_done(struct pki_pair *p)
{
    free(p->cert);
    free(p->key);
}
