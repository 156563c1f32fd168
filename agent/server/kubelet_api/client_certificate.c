/* SPDX-License-Identifier: Apache-2.0 */
/*
 * client_certificate.c - a certificate counts when it chains to the trusted authorities and every one on the way, the
 * authority included, is meant for clients.
 *
 * The library checks purposes up to the authority, and constraints on some kinds of names. Constraints that it does not
 * enforce lead to a refusal if the issuer has marked them critical. All certificates that the client has sent are
 * checked, also those that the chain does not need.
 */

#include "server_private.h"

#include "base/arena.h"
#include "base/certificate_subject.h"
#include "base/httpd.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

struct chain {
    gnutls_x509_crt_t items[LIMIT_CERT_CHAIN];
    unsigned len;
};

static void chain_done(struct chain *c)
{
    while (c->len)
        gnutls_x509_crt_deinit(c->items[--c->len]);
}
DEFINE_CLEANUP_DONE(struct chain, chain_done)

/* false: none is there, or not all can be read. */
static bool read_chain(const struct httpd_request *r, struct chain *c)
{
    const void *der;
    size_t len;

    for (unsigned i = 0; httpd_request_certificate(r, i, &der, &len); i++) {
        const gnutls_datum_t datum = { .data = (unsigned char *)(uintptr_t)der, .size = (unsigned)len };
        if (c->len == LIMIT_CERT_CHAIN || gnutls_x509_crt_init(&c->items[c->len]) < 0)
            return false;
        if (gnutls_x509_crt_import(c->items[c->len++], &datum, GNUTLS_X509_FMT_DER) < 0)
            return false;
    }
    return c->len > 0;
}

static bool is_for_clients(gnutls_x509_crt_t crt)
{
    char oid[64];

    for (unsigned i = 0;; i++) {
        size_t len = sizeof(oid);
        int r = gnutls_x509_crt_get_key_purpose_oid(crt, i, oid, &len, NULL);
        if (r == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE)
            return i == 0; /* none is named: meant for anything */
        if (r >= 0 && (str_eq(oid, GNUTLS_KP_TLS_WWW_CLIENT) || str_eq(oid, GNUTLS_KP_ANY)))
            return true;
        if (r < 0 && r != GNUTLS_E_SHORT_MEMORY_BUFFER)
            return false;
    }
}

static bool is_enforced(unsigned type)
{
    return type == GNUTLS_SAN_DNSNAME || type == GNUTLS_SAN_RFC822NAME || type == GNUTLS_SAN_IPADDRESS;
}

static bool constraints_are_enforced(gnutls_x509_crt_t crt)
{
    gnutls_x509_name_constraints_t constraints;
    gnutls_datum_t name;
    unsigned critical = 0, type;
    bool enforced = true;

    if (gnutls_x509_name_constraints_init(&constraints) < 0)
        return false;
    int r = gnutls_x509_crt_get_name_constraints(crt, constraints, 0, &critical);
    for (unsigned i = 0; gnutls_x509_name_constraints_get_permitted(constraints, i, &type, &name) >= 0; i++)
        enforced = enforced && is_enforced(type);
    for (unsigned i = 0; gnutls_x509_name_constraints_get_excluded(constraints, i, &type, &name) >= 0; i++)
        enforced = enforced && is_enforced(type);
    gnutls_x509_name_constraints_deinit(constraints);
    return r == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE || (r >= 0 && (enforced || !critical));
}

static bool is_fit(gnutls_x509_crt_t crt)
{
    return is_for_clients(crt) && constraints_are_enforced(crt);
}

static bool chain_is_trusted(gnutls_x509_trust_list_t trusted, struct chain *c)
{
    gnutls_typed_vdata_st purpose = { .type = GNUTLS_DT_KEY_PURPOSE_OID, .data = (void *)GNUTLS_KP_TLS_WWW_CLIENT };
    gnutls_x509_crt_t authority;
    unsigned verdict = 0;

    for (unsigned i = 0; i < c->len; i++)
        if (!is_fit(c->items[i]) ||
            (gnutls_x509_trust_list_get_issuer(trusted, c->items[i], &authority, 0) >= 0 && !is_fit(authority)))
            return false;
    return gnutls_x509_trust_list_verify_crt2(trusted, c->items, c->len, &purpose, 1, 0, &verdict, NULL) >= 0 &&
           verdict == 0;
}

static bool read_subject(gnutls_x509_crt_t crt, struct certificate_subject *ret)
{
    gnutls_datum_t name = { .data = NULL };
    const bool valid = gnutls_x509_crt_get_raw_dn(crt, &name) >= 0 &&
                       certificate_subject_parse(name.data, name.size, ret);

    gnutls_free(name.data);
    return valid;
}

/* An authorization webhook can revoke one certificate by this attribute. */
static bool add_credential_id(gnutls_x509_crt_t crt, struct auth_identity *i)
{
    unsigned char digest[32];
    char hex[2 * sizeof(digest) + 1];
    size_t len = sizeof(digest);

    if (gnutls_x509_crt_get_fingerprint(crt, GNUTLS_DIG_SHA256, digest, &len) < 0)
        return false;
    str_hex(digest, len, hex);
    i->arena = arena_new(LIMIT_AUTH_EXTRA_BYTES);
    const char *id = arena_printf(i->arena, "X509SHA256=%s", hex);
    const struct json_strings_pair pair = { "authentication.kubernetes.io/credential-id",
                                            { arena_copy(i->arena, &id, sizeof(id)), 1 } };
    i->extra = (struct json_multimap){ arena_copy(i->arena, &pair, sizeof(pair)), 1 };
    return !arena_failed(i->arena);
}

static bool identity_of(gnutls_x509_crt_t crt, struct auth_identity *ret)
{
    AUTO(certificate_subject_done) struct certificate_subject subject = { .common_name = NULL };

    identity_done(ret);
    if (!read_subject(crt, &subject) || str_empty(subject.common_name) || strv_len(subject.uids) > 1 ||
        str_eq(subject.uids[0], ""))
        return false;
    ret->user = TAKE_PTR(subject.common_name);
    ret->uid = xstrdup(subject.uids[0]);
    ret->groups = TAKE_PTR(subject.organizations);
    if (!str_eq(ret->user, "system:anonymous") && !strv_has(ret->groups, "system:authenticated") &&
        !strv_has(ret->groups, "system:unauthenticated"))
        strv_push(&ret->groups, "system:authenticated");
    return add_credential_id(crt, ret);
}

bool client_certificate_identity(gnutls_x509_trust_list_t trusted, const struct httpd_request *r,
                                 struct auth_identity *ret)
{
    AUTO(chain_done) struct chain chain = { .len = 0 };

    return trusted && read_chain(r, &chain) && chain_is_trusted(trusted, &chain) && identity_of(chain.items[0], ret);
}
