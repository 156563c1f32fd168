/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verify.c - checks a server's certificate. The messages are those of Go's x509: kubectl, the kubelet and containerd
 * print them too, and people search for them.
 */
#include <errno.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/buf.h"
#include "base/ca_bundle.h"
#include "base/certificate.h"
#include "base/err.h"
#include "base/ip.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/pem.h"
#include "base/str.h"

enum { CHAIN_MAX = 16, TIME_BYTES = sizeof("2026-12-22T23:14:05Z"), NAME_BYTES = 256 };

static const char *print_time(int64_t s, char out[TIME_BYTES])
{
    time_t t = (time_t)s;
    struct tm tm = { .tm_year = 0 };

    (void)gmtime_r(&t, &tm);
    return strftime(out, TIME_BYTES, "%Y-%m-%dT%H:%M:%SZ", &tm) ? out : "?";
}

static const char *common_name(gnutls_x509_crt_t crt, bool issuer, char out[NAME_BYTES])
{
    size_t len = NAME_BYTES;
    int r = issuer ? gnutls_x509_crt_get_issuer_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, 0, out, &len)
                   : gnutls_x509_crt_get_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, 0, out, &len);

    return r >= 0 ? out : "?";
}

/* authority is the common name of a CA certificate, or "" for the server's own certificate. */
static int verify_times(gnutls_x509_crt_t crt, const char *authority, int64_t now_s, struct err *err)
{
    int64_t from_s = gnutls_x509_crt_get_activation_time(crt), until_s = gnutls_x509_crt_get_expiration_time(crt);
    char now[TIME_BYTES], then[TIME_BYTES];
    bool early = now_s < from_s;

    if (!early && now_s <= until_s)
        return 0;
    AUTO(free) char *owner = authority[0] ? xasprintf("of authority \"%s\" ", authority) : xstrdup("");
    const char *relation = early ? "before" : "after";
    const char *limit = print_time(early ? from_s : until_s, then);
    const char *hint = early ? " (is this machine's clock right?)" : "";
    return err_set(err, -EKEYREJECTED,
                   "x509: certificate %shas expired or is not yet valid: current time %s is %s %s%s", owner,
                   print_time(now_s, now), relation, limit, hint);
}

/* Writes the certificate's IP or DNS subject alternative names, as in "a, b". */
static void certificate_names(gnutls_x509_crt_t crt, bool addresses, struct buf *out)
{
    unsigned char name[NAME_BYTES];
    char text[INET6_ADDRSTRLEN];

    for (unsigned i = 0;; i++) {
        size_t len = sizeof(name) - 1;
        int kind = gnutls_x509_crt_get_subject_alt_name(crt, i, name, &len, NULL);
        if (kind == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE)
            return;
        if (kind != (addresses ? GNUTLS_SAN_IPADDRESS : GNUTLS_SAN_DNSNAME))
            continue;
        name[len] = '\0';
        const char *one = (char *)name;
        if (addresses)
            one = inet_ntop(len == 4 ? AF_INET : AF_INET6, name, text, sizeof(text));
        buf_printf(out, "%s%s", out->len ? ", " : "", str_or(one, "?"));
    }
}

static int verify_name(gnutls_x509_crt_t crt, const char *host, struct err *err)
{
    AUTO(buf_done) struct buf names = BUF_INIT(16 * KIB);
    unsigned char bytes[16];
    bool address = ip_parse(host, bytes) > 0;

    if (gnutls_x509_crt_check_hostname(crt, host))
        return 0;
    certificate_names(crt, address, &names);
    if (names.len)
        return err_set(err, -EKEYREJECTED, "x509: certificate is valid for %s, not %s", buf_str(&names), host);
    if (address)
        return err_set(err, -EKEYREJECTED,
                       "x509: cannot validate certificate for %s because it doesn't contain any IP SANs", host);
    return err_set(err, -EKEYREJECTED, "x509: certificate is not valid for any names, but wanted to match %s", host);
}

static int verify_authority(gnutls_x509_crt_t *chain, unsigned len, const char *authorities, int64_t now_s,
                            struct err *err)
{
    gnutls_x509_trust_list_t trusted;
    gnutls_x509_crt_t issuer = NULL;
    gnutls_datum_t reason = { 0 };
    char name[NAME_BYTES];
    unsigned status = 0;
    int r = 0;

    if (gnutls_x509_trust_list_init(&trusted, 0) < 0)
        return err_set(err, -ENOMEM, "cannot allocate the list of certificate authorities");
    if (!authorities)
        authorities = ca_bundle_find();
    if (authorities)
        (void)gnutls_x509_trust_list_add_trust_file(trusted, authorities, NULL, GNUTLS_X509_FMT_PEM, 0, 0);
    else
        (void)gnutls_x509_trust_list_add_system_trust(trusted, 0, 0);
    (void)gnutls_x509_trust_list_verify_crt(trusted, chain, len, GNUTLS_VERIFY_DISABLE_TIME_CHECKS, &status, NULL);
    if (status & (GNUTLS_CERT_SIGNER_NOT_FOUND | GNUTLS_CERT_SIGNER_NOT_CA)) {
        r = err_set(err, -EKEYREJECTED, "x509: certificate signed by unknown authority (\"%s\")",
                    common_name(chain[len - 1], true, name));
    } else if (status) {
        (void)gnutls_certificate_verification_status_print(status, GNUTLS_CRT_X509, &reason, 0);
        r = err_set(err, -EKEYREJECTED, "%s", reason.data ? (char *)reason.data : "the certificate is not trusted");
        gnutls_free(reason.data);
    } else if (gnutls_x509_trust_list_get_issuer(trusted, chain[len - 1], &issuer, 0) >= 0) {
        r = verify_times(issuer, common_name(issuer, false, name), now_s, err);
    }
    gnutls_x509_trust_list_deinit(trusted, 1);
    return r;
}

int certificate_verify(const char *const *chain, size_t len, const char *authorities, const char *host, int64_t now_s,
                       struct err *err)
{
    gnutls_x509_crt_t crts[CHAIN_MAX];
    char name[NAME_BYTES];
    unsigned n = 0;
    int r = 0;

    for (; n < len && n < CHAIN_MAX; n++) {
        const gnutls_datum_t pem = pem_datum(chain[n]);
        if (gnutls_x509_crt_init(&crts[n]) < 0)
            break;
        (void)gnutls_x509_crt_import(crts[n], &pem, GNUTLS_X509_FMT_PEM);
    }
    if (n == 0)
        return 0;
    for (unsigned i = 0; r == 0 && i < n; i++)
        r = verify_times(crts[i], i ? common_name(crts[i], false, name) : "", now_s, err);
    r = r ? r : verify_name(crts[0], host, err);
    r = r ? r : verify_authority(crts, n, authorities, now_s, err);
    while (n > 0)
        gnutls_x509_crt_deinit(crts[--n]);
    return r;
}
