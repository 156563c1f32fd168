/* SPDX-License-Identifier: Apache-2.0 */
#include "base/certificate.h"

#include <sys/stat.h>

#include <gnutls/x509.h>

#include "base/clock.h"
#include "base/file.h"
#include "fact.h"
#include "pki.h"

static const char *const addresses[] = { "192.0.2.7", "2001:db8::7", NULL };

static int64_t now_s(void)
{
    return clock_wall_ns() / NS_PER_S;
}

static gnutls_x509_crt_t parse(const struct certificate *c)
{
    gnutls_datum_t pem = { (unsigned char *)c->cert, (unsigned)strlen(c->cert) };
    gnutls_x509_crt_t crt;
    assert_true(gnutls_x509_crt_init(&crt) >= 0);
    assert_true(gnutls_x509_crt_import(crt, &pem, GNUTLS_X509_FMT_PEM) >= 0);
    return crt;
}

FACT(made_when_there_is_none_and_kept_afterwards)
{
    const char *pki = fact_path("pki");
    const char *key = fact_path("pki/oarsman.key");
    struct certificate a = { 0 }, b = { 0 };
    struct err err = ERR_INIT;
    struct stat st;
    assert_int_equal(certificate_self_signed(pki, "node-1", addresses, now_s(), &a, &err), 0);
    assert_int_equal(certificate_self_signed(pki, "node-1", addresses, now_s(), &b, &err), 0);
    assert_string_equal(a.cert, b.cert);
    assert_string_equal(a.key, b.key);
    assert_int_equal(stat(key, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    certificate_done(&a);
    certificate_done(&b);
}

FACT(names_addresses_and_a_positive_serial_number)
{
    const char *pki = fact_path("pki");
    for (int i = 0; i < 8; i++) {
        struct certificate c = { 0 };
        struct err err = ERR_INIT;
        unsigned char serial[32];
        size_t len = sizeof(serial);
        AUTO(free) char *name = xasprintf("node-%d", i);
        assert_int_equal(certificate_self_signed(pki, name, addresses, now_s(), &c, &err), 0);
        gnutls_x509_crt_t crt = parse(&c);
        assert_true(gnutls_x509_crt_check_hostname(crt, name));
        assert_true(gnutls_x509_crt_check_hostname(crt, "192.0.2.7"));
        assert_true(gnutls_x509_crt_check_hostname(crt, "2001:db8::7"));
        assert_true(gnutls_x509_crt_get_serial(crt, serial, &len) >= 0);
        assert_true(serial[0] < 0x80);
        gnutls_x509_crt_deinit(crt);
        certificate_done(&c);
    }
}

FACT(made_anew_for_another_name_or_address)
{
    static const char *const other[] = { "192.0.2.8", NULL };
    struct certificate a = { 0 }, b = { 0 }, c = { 0 };
    struct err err = ERR_INIT;
    assert_int_equal(certificate_self_signed(fact_folder(), "node-1", addresses, now_s(), &a, &err), 0);
    assert_int_equal(certificate_self_signed(fact_folder(), "node-1", other, now_s(), &b, &err), 0);
    assert_string_not_equal(a.cert, b.cert);
    assert_int_equal(certificate_self_signed(fact_folder(), "node-2", other, now_s(), &c, &err), 0);
    assert_string_not_equal(b.cert, c.cert);
    certificate_done(&a);
    certificate_done(&b);
    certificate_done(&c);
}

FACT(made_anew_when_its_time_has_come_or_was_another)
{
    static const int64_t passed_days[] = { 0, 330, 340, 9000, -1, 0 };
    static const bool anew[] = { false, false, true, true, true, false };
    struct certificate before = { 0 }, c = { 0 };
    assert_int_equal(certificate_self_signed(fact_folder(), "n", NULL, now_s(), &before, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(anew); i++) {
        int64_t then_s = now_s() + passed_days[i] * 86400, from_s, until_s;
        assert_int_equal(certificate_self_signed(fact_folder(), "n", NULL, then_s, &c, NULL), 0);
        assert_int_equal(!str_eq(before.cert, c.cert), anew[i]);
        assert_true(certificate_life(c.cert, &from_s, &until_s) && from_s < then_s && until_s > then_s);
        certificate_done(&before);
        before = c;
    }
    certificate_done(&before);
}

FACT(damage_is_repaired)
{
    const char *path = fact_path("oarsman.crt");
    struct certificate a = { 0 }, b = { 0 };
    struct err err = ERR_INIT;
    assert_int_equal(certificate_self_signed(fact_folder(), "n", NULL, now_s(), &a, &err), 0);
    assert_int_equal(file_write_atomic(-100, path, "half", 4, 0644, 0, &err), 0);
    assert_int_equal(certificate_self_signed(fact_folder(), "n", NULL, now_s(), &b, &err), 0);
    assert_true(str_has_prefix(b.cert, "-----BEGIN CERTIFICATE"));
    certificate_done(&a);
    certificate_done(&b);
}

FACT(given_files_are_checked)
{
    const char *cert = fact_path("c.pem"), *key = fact_path("k.pem");
    struct pki_pair a = pki_make(&(struct pki_wish){ .name = "a" }), b = pki_make(&(struct pki_wish){ .name = "b" });
    struct certificate c = { 0 };
    struct err err = ERR_INIT;
    AUTO(free) char *absent = xasprintf("serving certificate: read %s: No such file or directory", cert);
    assert_int_equal(certificate_load(cert, key, &c, &err), -ENOENT);
    assert_string_equal(err.msg, absent);
    assert_int_equal(file_write_atomic(-100, cert, a.cert, strlen(a.cert), 0644, 0, &err), 0);
    assert_int_equal(file_write_atomic(-100, key, b.key, strlen(b.key), 0600, 0, &err), 0);
    AUTO(free) char *apart = xasprintf("serving certificate: %s does not belong to the key in %s", cert, key);
    assert_true(certificate_load(cert, key, &c, &err) < 0);
    assert_string_equal(err.msg, apart);
    AUTO(free) char *no_key = xasprintf("serving certificate: %s: no private key in PEM form: ", key);
    assert_int_equal(file_write_atomic(-100, key, "x", 1, 0600, 0, &err), 0);
    assert_true(certificate_load(cert, key, &c, &err) < 0);
    assert_true(str_has_prefix(err.msg, no_key));
    assert_int_equal(file_write_atomic(-100, key, a.key, strlen(a.key), 0600, 0, &err), 0);
    assert_int_equal(certificate_load(cert, key, &c, &err), 0);
    assert_string_equal(c.key, a.key);
    certificate_done(&c);
    pki_done(&a);
    pki_done(&b);
}

static void must_say(const char *what, const char *const *chain, size_t len, const char *host, int64_t after_s,
                     const char *reported)
{
    struct err err = ERR_INIT;
    int r = certificate_verify(chain, len, fact_path("ca.pem"), host, clock_wall_ns() / NS_PER_S + after_s, &err);
    if (reported ? r != -EKEYREJECTED || !strstr(err.msg, reported) : r != 0)
        fail_msg("%s: %d %s", what, r, err.msg);
}

FACT(errors_of_server_certificates_have_familiar_words)
{
    struct pki_pair ca = pki_make(&(struct pki_wish){ .name = "kubernetes", .is_ca = true, .until_s = 7200 }),
                    other = pki_make(&(struct pki_wish){ .name = "elsewhere", .is_ca = true }),
                    between = pki_make(
                        &(struct pki_wish){ .name = "between", .is_ca = true, .issuer = &ca, .until_s = 5000 }),
                    leaf = pki_make(&(struct pki_wish){ .name = "api", .issuer = &ca }),
                    below = pki_make(&(struct pki_wish){ .name = "api", .issuer = &between, .until_s = 6000 }),
                    stranger = pki_make(&(struct pki_wish){ .name = "api", .issuer = &other }),
                    lasting = pki_make(&(struct pki_wish){ .name = "api", .issuer = &ca, .until_s = 9000 });
    struct certificate named = { 0 };
    assert_int_equal(certificate_make("node-1", addresses, now_s(), &named, NULL), 0);
    (void)fact_file("ca.pem", ca.cert);
    const char *const good[] = { leaf.cert }, *const long_[] = { below.cert, between.cert },
                      *const bad[] = { stranger.cert }, *const self[] = { named.cert },
                      *const outlives[] = { lasting.cert };

    must_say("good", good, 1, "api", 0, NULL);
    must_say("by another", long_, 2, "api", 0, NULL);
    must_say("expired", good, 1, "api", 7000, "x509: certificate has expired or is not yet valid: current time 2");
    must_say("expired", good, 1, "api", 7000, "Z is after 2");
    must_say("early", good, 1, "api", -7000, "Z is before 2");
    must_say("early", good, 1, "api", -7000, "this machine's clock");
    must_say("one between has expired", long_, 2, "api", 5500, "certificate of authority \"between\" has expired");
    must_say("the authority has expired", outlives, 1, "api", 8000,
             "certificate of authority \"kubernetes\" has expired");
    must_say("unknown", bad, 1, "api", 0, "x509: certificate signed by unknown authority (\"elsewhere\")");
    must_say("signs itself", self, 1, "node-1", 0, "x509: certificate signed by unknown authority (\"node-1\")");
    must_say("another name", self, 1, "api", 0, "x509: certificate is valid for node-1, not api");
    must_say("another address", self, 1, "192.0.2.8", 0,
             "x509: certificate is valid for 192.0.2.7, 2001:db8::7, not 192.0.2.8");
    must_say("no address", good, 1, "192.0.2.8", 0, "because it doesn't contain any IP SANs");
    pki_done(&ca), pki_done(&other), pki_done(&between), pki_done(&leaf), pki_done(&below), pki_done(&stranger),
        pki_done(&lasting);
    certificate_done(&named);
}
