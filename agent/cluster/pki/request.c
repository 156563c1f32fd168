/* SPDX-License-Identifier: Apache-2.0 */
#include "request.h"

#include <errno.h>
#include <gnutls/x509.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/certificate_subject.h"
#include "base/err.h"
#include "base/ip.h"
#include "base/mem.h"
#include "base/pem.h"
#include "base/str.h"
#include "k8s/backoff.h"

/* ---- renewal ---- */

static const struct renewal certificate_renewal = {
    .first_permille = 700, .last_permille = 900, .least_ms = CERTIFICATE_PAUSE_MS, .most_ms = INT64_MAX
};

/* The hash spreads the renewals of nodes that were created together. */
struct certificate_plan certificate_plan(const struct certificate_facts *f, int64_t now_s)
{
    if (!f || !f->fits || now_s >= f->until_s)
        return (struct certificate_plan){ .usable = false, .renew_s = now_s };
    int64_t since_s = f->came_s > f->from_s ? f->came_s : f->from_s;
    int64_t after_ms = renewal_after_ms(&certificate_renewal, (f->until_s - since_s) * 1000, f->hash);

    return (struct certificate_plan){ .usable = now_s >= f->from_s,
                                      .renew_s = f->lacks_address ? now_s : since_s + after_ms / 1000 };
}

int64_t certificate_pause_ms(const struct certificate_plan *plan, int64_t now_s, struct backoff *backoff,
                             uint64_t chance)
{
    if (plan->usable && (plan->renew_s - now_s) * 1000 > CERTIFICATE_PAUSE_MS) {
        backoff_reset(backoff);
        return CERTIFICATE_PAUSE_MS;
    }
    const int64_t delay_ms = backoff_next_ms(backoff, chance);
    return delay_ms > CERTIFICATE_PAUSE_MS ? delay_ms : CERTIFICATE_PAUSE_MS;
}

/* ---- requests ---- */

static int put_subject(gnutls_x509_crq_t crq, const struct pki_subject *s)
{
    static const char group[] = "system:nodes";
    AUTO(free) char *user = xasprintf("system:node:%s", s->node_name);
    int r = gnutls_x509_crq_set_dn_by_oid(crq, GNUTLS_OID_X520_ORGANIZATION_NAME, 0, group, sizeof(group) - 1);

    if (r >= 0)
        r = gnutls_x509_crq_set_dn_by_oid(crq, GNUTLS_OID_X520_COMMON_NAME, 0, user, (unsigned)strlen(user));
    if (r >= 0 && s->use == PKI_SERVING)
        r = gnutls_x509_crq_set_subject_alt_name(crq, GNUTLS_SAN_DNSNAME, s->node_name, (unsigned)strlen(s->node_name),
                                                 GNUTLS_FSAN_SET);
    for (const char *const *a = s->use == PKI_SERVING ? s->addresses : NULL; r >= 0 && a && *a; a++) {
        unsigned char bytes[16];
        size_t len = ip_parse(*a, bytes);
        if (len)
            r = gnutls_x509_crq_set_subject_alt_name(crq, GNUTLS_SAN_IPADDRESS, bytes, (unsigned)len,
                                                     GNUTLS_FSAN_APPEND);
        else if (!str_eq(*a, s->node_name))
            r = gnutls_x509_crq_set_subject_alt_name(crq, GNUTLS_SAN_DNSNAME, *a, (unsigned)strlen(*a),
                                                     GNUTLS_FSAN_APPEND);
    }
    return r;
}

/* The name is public, so it follows from the public key. A request is immutable, so new addresses need a new name. */
static char *request_name(const char *key_id, const struct pki_subject *s)
{
    AUTO(buf_done) struct buf addresses = BUF_TEXT;

    if (s->use != PKI_SERVING)
        return xasprintf("node-csr-%s", key_id);
    for (const char *const *a = s->addresses; a && *a; a++)
        buf_printf(&addresses, "%s ", *a);
    return xasprintf("node-csr-%s-%08x", key_id, (unsigned)str_hash(buf_str(&addresses), addresses.len));
}

int pki_request_new(const char *key_pem, const struct pki_subject *subject, char **ret_pem, char **ret_name,
                    struct err *err)
{
    const gnutls_datum_t key_text = pem_datum(key_pem);
    gnutls_datum_t der = { 0 }, pem = { 0 };
    unsigned char id[32];
    char hex[2 * sizeof(id) + 1];
    size_t id_len = sizeof(id);
    gnutls_x509_privkey_t key = NULL;
    gnutls_x509_crq_t crq = NULL;
    int r = gnutls_x509_privkey_init(&key);

    if (r >= 0)
        r = gnutls_x509_privkey_import(key, &key_text, GNUTLS_X509_FMT_PEM);
    if (r >= 0)
        r = gnutls_x509_crq_init(&crq);
    if (r >= 0)
        r = gnutls_x509_crq_set_version(crq, 1);
    if (r >= 0)
        r = put_subject(crq, subject);
    if (r >= 0)
        r = gnutls_x509_crq_set_key(crq, key);
    if (r >= 0)
        r = gnutls_x509_crq_sign2(crq, key, GNUTLS_DIG_SHA256, 0);
    if (r >= 0)
        r = gnutls_x509_crq_get_key_id(crq, GNUTLS_KEYID_USE_SHA256, id, &id_len);
    /* The library's own PEM has the title "NEW CERTIFICATE REQUEST", which the API server refuses. */
    if (r >= 0)
        r = gnutls_x509_crq_export2(crq, GNUTLS_X509_FMT_DER, &der);
    if (r >= 0)
        r = gnutls_pem_base64_encode2("CERTIFICATE REQUEST", &der, &pem);
    gnutls_free(der.data);
    gnutls_x509_crq_deinit(crq);
    gnutls_x509_privkey_deinit(key);
    if (r < 0)
        return err_set(err, -EINVAL, "create a certificate signing request: %s", gnutls_strerror(r));
    str_hex(id, id_len, hex);
    *ret_name = request_name(hex, subject);
    *ret_pem = pem_take(&pem);
    return 0;
}

static bool is_issued_to(gnutls_x509_crt_t crt, const char *user)
{
    AUTO(certificate_subject_done) struct certificate_subject subject = { .common_name = NULL };
    gnutls_datum_t name = { .data = NULL };

    if (gnutls_x509_crt_get_raw_dn(crt, &name) < 0)
        return false;
    const bool valid = certificate_subject_parse(name.data, name.size, &subject);
    gnutls_free(name.data);
    return valid && str_eq(subject.common_name, user);
}

char *pki_node_of_certificate(const char *pem)
{
    static const char prefix[] = "system:node:";
    const gnutls_datum_t text = pem_datum(pem);
    char name[512] = "";
    size_t len = sizeof(name) - 1;
    gnutls_x509_crt_t crt;

    if (gnutls_x509_crt_init(&crt) < 0)
        return NULL;
    if (gnutls_x509_crt_import(crt, &text, GNUTLS_X509_FMT_PEM) >= 0)
        (void)gnutls_x509_crt_get_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, 0, name, &len);
    gnutls_x509_crt_deinit(crt);
    return str_has_prefix(name, prefix) ? xstrdup(name + strlen(prefix)) : NULL;
}

static char *expected_common_name(const struct pki_subject *s)
{
    if (s->use == PKI_K3S_PROXY)
        return xstrdup("system:kube-proxy");
    if (s->use == PKI_K3S_CONTROLLER)
        return xasprintf("system:%s-controller", s->k3s_program);
    return xasprintf("%s%s", s->use == PKI_SERVING && s->k3s_program ? "" : "system:node:", s->node_name);
}

int certificate_facts(const struct certificate *c, const struct pki_subject *subject, struct certificate_facts *ret,
                      struct err *err)
{
    AUTO(free) char *user = expected_common_name(subject);
    const gnutls_datum_t pem = pem_datum(c->cert);
    bool serving = subject->use == PKI_SERVING;
    gnutls_x509_crt_t crt;

    int r = gnutls_x509_crt_init(&crt);
    if (r < 0)
        return err_set(err, -ENOMEM, "%s", gnutls_strerror(r));
    r = gnutls_x509_crt_import(crt, &pem, GNUTLS_X509_FMT_PEM);
    if (r >= 0) {
        bool fits = certificate_is_pair(c) && is_issued_to(crt, user) &&
                    (!serving || gnutls_x509_crt_check_hostname(crt, subject->node_name));
        bool lacks_address = false;
        for (const char *const *a = serving ? subject->addresses : NULL; !lacks_address && a && *a; a++)
            if (!subject->k3s_program || ip_address_parse(*a).len) /* k3s signs no further DNS names. */
                lacks_address = !gnutls_x509_crt_check_hostname(crt, *a);
        *ret = (struct certificate_facts){
            /* came_s: not known here */
            .from_s = gnutls_x509_crt_get_activation_time(crt),
            .until_s = gnutls_x509_crt_get_expiration_time(crt),
            .fits = fits,
            .lacks_address = lacks_address,
            .hash = str_hash(c->cert, strlen(c->cert)),
        };
    }
    gnutls_x509_crt_deinit(crt);
    return r < 0 ? err_set(err, -EINVAL, "no certificate in PEM format: %s", gnutls_strerror(r)) : 0;
}
