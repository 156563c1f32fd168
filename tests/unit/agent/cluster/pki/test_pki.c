/* SPDX-License-Identifier: Apache-2.0 */
/* When a certificate is renewed, what is asked for, and what is taken for an answer. */
#include "pki/pki.h"

#include <gnutls/x509.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/http.h"
#include "fact.h"
#include "pki.h"
#include "request.h"

FACT(renewed_between_70_and_90_percent_of_its_life)
{
    static const struct {
        struct certificate_facts facts;
        int64_t now_s;
        bool usable;
        int64_t renew_s;
    } cases[] = {
        { { 1000, 2000, 0, true, false, 0 }, 1500, true, 1700 },
        { { 1000, 2000, 0, true, false, 200 }, 1500, true, 1900 },
        { { 1000, 2000, 0, true, false, 201 }, 1999, true, 1700 },
        { { 1000, 2000, 0, true, false, 0 }, 2000, false, 2000 },   /* expired */
        { { 1000, 2000, 0, true, false, 0 }, 900, false, 1700 },    /* not valid yet: waiting helps, asking does not */
        { { 1000, 2000, 0, false, false, 0 }, 1500, false, 1500 },  /* of another node */
        { { 1000, 1330, 1300, true, false, 0 }, 1310, true, 1321 }, /* its life was let begin earlier */
        { { 1000, 1303, 1300, true, false, 0 }, 1301, true, 1310 }, /* never one after the other */
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct certificate_plan p = certificate_plan(&cases[i].facts, cases[i].now_s);
        assert_int_equal(p.usable, cases[i].usable);
        assert_int_equal(p.renew_s, cases[i].renew_s);
    }
    assert_false(certificate_plan(NULL, 7).usable);
    assert_int_equal(certificate_plan(NULL, 7).renew_s, 7);
}

static const char *const addresses[] = { "192.0.2.7", NULL };

FACT(a_certificate_that_lacks_an_address_is_served_until_it_is_replaced)
{
    const struct certificate_facts facts = { .from_s = 1000, .until_s = 2000, .fits = true, .lacks_address = true };
    const struct certificate_plan plan = certificate_plan(&facts, 1100);

    assert_true(plan.usable);
    assert_int_equal(plan.renew_s, 1100);
}

FACT(a_request_names_the_node_and_is_named_by_its_key)
{
    const struct pki_subject client = { .use = PKI_CLIENT, .node_name = "n1" },
                             serving = { .use = PKI_SERVING, .node_name = "n1", .addresses = addresses };
    AUTO(free) char *key = NULL, *a = NULL, *b = NULL, *name_a = NULL, *name_b = NULL;
    gnutls_x509_crq_t crq;
    char dn[128], address[16];
    size_t len = sizeof(dn), address_len = sizeof(address);
    unsigned type;
    struct err err = ERR_INIT;
    assert_int_equal(certificate_key_new(&key, &err), 0);
    assert_int_equal(pki_request_new(key, &client, &a, &name_a, &err), 0);
    assert_int_equal(pki_request_new(key, &serving, &b, &name_b, &err), 0);
    assert_true(str_has_prefix(name_b, name_a) && !str_eq(name_b, name_a)); /* It also depends on the addresses. */
    assert_true(str_has_prefix(a, "-----BEGIN CERTIFICATE REQUEST-----"));  /* the API server takes no other */
    const gnutls_datum_t pem = { (unsigned char *)b, (unsigned)strlen(b) };
    assert_true(gnutls_x509_crq_init(&crq) >= 0 && gnutls_x509_crq_import(crq, &pem, GNUTLS_X509_FMT_PEM) >= 0);
    assert_true(gnutls_x509_crq_get_dn(crq, dn, &len) >= 0);
    assert_string_equal(dn, "O=system:nodes,CN=system:node:n1");
    assert_int_equal(gnutls_x509_crq_get_subject_alt_name(crq, 1, address, &address_len, &type, NULL),
                     GNUTLS_SAN_IPADDRESS);
    assert_memory_equal(address, "\xc0\x00\x02\x07", 4);
    gnutls_x509_crq_deinit(crq);
}

FACT(only_the_certificate_of_this_node_and_key_fits)
{
    const struct pki_subject subject = { .use = PKI_CLIENT, .node_name = "n1" },
                             other = { .use = PKI_CLIENT, .node_name = "n2" },
                             serving = { .use = PKI_SERVING, .node_name = "n1", .addresses = addresses };
    struct pki_pair a = pki_make(&(struct pki_wish){ .name = "system:node:n1" });
    struct pki_pair b = pki_make(&(struct pki_wish){ .name = "system:node:n1" });
    const struct certificate pair = { .cert = a.cert, .key = a.key }, mixed = { .cert = a.cert, .key = b.key };
    AUTO(free) char *both = xasprintf("%s\n%s", a.cert, a.key);
    const struct certificate one_file = { .cert = both, .key = both };
    AUTO(http_tls_unref) struct http_tls *tls = NULL;
    struct certificate_facts f;
    struct err err = ERR_INIT;
    assert_int_equal(certificate_facts(&pair, &subject, &f, &err), 0);
    assert_true(f.fits && f.until_s > clock_wall_ns() / NS_PER_S);
    assert_true(certificate_facts(&one_file, &subject, &f, &err) == 0 && f.fits);
    assert_true(certificate_facts(&mixed, &subject, &f, &err) == 0 && !f.fits);
    assert_true(certificate_facts(&pair, &other, &f, &err) == 0 && !f.fits);
    assert_true(certificate_facts(&pair, &serving, &f, &err) == 0 && !f.fits);
    assert_true(certificate_facts(&(struct certificate){ .cert = a.key, .key = a.key }, &subject, &f, &err) < 0);
    /* and the client takes both out of one file */
    assert_int_equal(
        http_tls_new(
            &(struct http_tls_opts){ .cert = both, .cert_len = strlen(both), .key = both, .key_len = strlen(both) },
            &tls, &err),
        0);
    pki_done(&a);
    pki_done(&b);
}

/* A signature as the controller manager's bootstrap-signer makes it. */
FACT(signatures_made_with_other_tokens_are_refused)
{
    static const char text[] = "apiVersion: v1\n",
                      jws[] = "eyJhbGciOiJIUzI1NiIsImtpZCI6ImFiY2RlZiJ9..K1chermAQEq0rdqy-ehj0VDfmA_ytv8Wzh9g26FldrE";
    struct err err = ERR_INIT;
    assert_int_equal(discovery_check_signature("abcdef.0123456789abcdef", text, strlen(text), jws, &err), 0);
    assert_true(discovery_check_signature("abcdef.0123456789abcdeg", text, strlen(text), jws, &err) < 0);
    assert_true(discovery_check_signature("abcdeg.0123456789abcdef", text, strlen(text), jws, &err) < 0);
    assert_true(discovery_check_signature("abcdef.0123456789abcdef", text, strlen(text) - 1, jws, &err) < 0);
    assert_false(discovery_is_token("abcdef.0123456789abcde"));
    assert_false(discovery_is_token("abcdef-0123456789abcdef"));
}

/* The hash is openssl's: x509 -pubkey | pkey -pubin -outform der | sha256sum. */
FACT(an_authority_is_known_by_the_hash_of_its_key)
{
    static const char pem[] = "-----BEGIN CERTIFICATE-----\n"
                              "MIIBcTCCARegAwIBAgIUenjZK03nhEvvSwtg5fR5JyxFvrAwCgYIKoZIzj0EAwIw\n"
                              "DTELMAkGA1UEAwwCY2EwIBcNMjYxMjE3MjI0MzMzWhgPMjEyNjExMjMyMjQzMzNa\n"
                              "MA0xCzAJBgNVBAMMAmNhMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEANgOOwzL\n"
                              "dNNzU/+ehkz+rx0t9zSp1h/pprnfLjj8aqWdj8HvpTiyHpTvIXhE/9KQhiuy7lSC\n"
                              "fuLUY1ZYCf2oKqNTMFEwHQYDVR0OBBYEFK505qU9TtubJbXaV+MCN/zCyvqOMB8G\n"
                              "A1UdIwQYMBaAFK505qU9TtubJbXaV+MCN/zCyvqOMA8GA1UdEwEB/wQFMAMBAf8w\n"
                              "CgYIKoZIzj0EAwIDSAAwRQIhAJiuw1XhD1cthKeEGRVg3y2PYEg5HrQOu4o+wC+b\n"
                              "7gatAiAxZFeNw1g11DBYJ2U0twZRYcL9iTjsyVh3DZCtbM2+UQ==\n"
                              "-----END CERTIFICATE-----\n";
    static const char *const hashes[] = { "sha256:00",
                                          "sha256:aa42dd73b28e9d20186fb29cdeb7d37fb67a2108b54261a64c43fff3f052a71b",
                                          NULL },
                             *const others[] = {
                                 "sha256:aa42dd73b28e9d20186fb29cdeb7d37fb67a2108b54261a64c43fff3f052a710", NULL
                             };
    struct err err = ERR_INIT;
    assert_int_equal(discovery_check_authority(pem, hashes, &err), 0);
    static const char *const capitals[] = { "SHA256:AA42DD73B28E9D20186FB29CDEB7D37FB67A2108B54261A64C43FFF3F052A71B",
                                            NULL };
    assert_int_equal(discovery_check_authority(pem, capitals, &err), 0);
    assert_true(discovery_check_authority(pem, others, &err) < 0);
    assert_true(discovery_check_authority("rubbish", hashes, &err) < 0);
}

FACT(invalid_hashes_are_refused)
{
    static const struct {
        const char *hash, *reported; /* NULL: it may be one */
    } cases[] = {
        { "sha256:aa42dd73b28e9d20186fb29cdeb7d37fb67a2108b54261a64c43fff3f052a71b", NULL },
        { "SHA256:AA42DD73B28E9D20186FB29CDEB7D37FB67A2108B54261A64C43FFF3F052A71B", NULL },
        { "aa42dd73b28e9d20186fb29cdeb7d37fb67a2108b54261a64c43fff3f052a71b", "expected the prefix \"sha256:\"" },
        { "sha1:aa42", "unknown hash format \"sha1\"" },
        { "sha256:aa42", "expected 64 hexadecimal digits after sha256:, got 4" },
        { "sha256:xa42dd73b28e9d20186fb29cdeb7d37fb67a2108b54261a64c43fff3f052a71b", "expected 64 hexadecimal digits" },
        { "", "expected the prefix \"sha256:\"" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;
        assert_int_equal(discovery_check_hash(cases[i].hash, &err), cases[i].reported ? -EINVAL : 0);
        if (cases[i].reported && !strstr(err.msg, cases[i].reported))
            fail_msg("%s: %s", cases[i].hash, err.msg);
    }
}

FACT(a_damaged_identity_is_restored_from_its_backup)
{
    AUTO(free) char *path = xstrdup(fact_path("kubelet-client-current.pem"));
    AUTO(certificate_done) struct certificate made = { 0 }, loaded = { 0 };
    assert_int_equal(certificate_make("n", NULL, 0, &made, NULL), 0);
    assert_int_equal(pki_store_keep(path, &made, NULL), 0);
    assert_int_equal(truncate(path, (off_t)strlen(made.cert)), 0);
    assert_int_equal(pki_store_check(path, NULL), 0);
    assert_int_equal(certificate_load(path, path, &loaded, NULL), 0);
    assert_int_equal(pki_store_forget(path, NULL), 0);
    assert_int_equal(rmdir(fact_folder()), 0);
}

FACT(a_store_that_cannot_be_listed_is_not_reported_as_removed)
{
    const char *path = fact_path("kubelet-client-current.pem");
    struct rlimit usual;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, usual.rlim_max }), 0);
    const int r = pki_store_forget(path, NULL);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(r, -EMFILE);
}

/* A kubelet refuses to renew a certificate whose current file is not a link. */
FACT(a_renewed_identity_lies_as_the_kubelet_has_it)
{
    const char *path = fact_path("kubelet-client-current.pem"), *plain = fact_path("mine.pem");
    char text[] = "A\0a\0B\0b";
    const struct certificate a = { .cert = text, .key = text + 2 }, b = { .cert = text + 4, .key = text + 6 };
    char before[4096], now[4096];
    struct stat st;
    (void)fact_file("kubelet-client-2026-01-01-00-00-00.pem", "theirs");
    (void)fact_file("kubelet-server-2026-01-01-00-00-00.pem", "another's");
    assert_int_equal(symlink(fact_path("kubelet-client-2026-01-01-00-00-00.pem"), path), 0);

    assert_int_equal(pki_store_keep(path, &a, NULL), 0);
    fact_file_says("kubelet-client-current.pem", "A\na");
    assert_true(lstat(path, &st) == 0 && S_ISLNK(st.st_mode));
    assert_non_null(realpath(path, before));
    assert_non_null(strstr(before, "/kubelet-client-20"));
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_not_equal(access(fact_path("kubelet-client-2026-01-01-00-00-00.pem"), F_OK), 0);

    /* What an older agent has left, a plain file, becomes one, too. */
    assert_int_equal(unlink(path), 0);
    (void)fact_file("kubelet-client-current.pem", "old");
    assert_int_equal(pki_store_keep(path, &b, NULL), 0);
    assert_true(lstat(path, &st) == 0 && S_ISLNK(st.st_mode));
    fact_file_says("kubelet-client-current.pem", "B\nb");

    /* A kubelet was killed before the new link had its name. */
    assert_non_null(realpath(path, now));
    assert_int_equal(rename(path, fact_path("kubelet-client-updated.pem")), 0);
    pki_store_mend(path);
    fact_file_says("kubelet-client-current.pem", "B\nb");

    assert_int_equal(pki_store_keep(plain, &a, NULL), 0);
    assert_true(lstat(plain, &st) == 0 && S_ISREG(st.st_mode));

    assert_int_equal(pki_store_forget(path, NULL), 0);
    assert_int_not_equal(access(now, F_OK), 0);
    assert_int_not_equal(lstat(path, &st), 0);
    assert_int_equal(access(fact_path("kubelet-server-2026-01-01-00-00-00.pem"), F_OK), 0);
}
