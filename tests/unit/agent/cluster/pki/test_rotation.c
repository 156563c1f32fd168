/* SPDX-License-Identifier: Apache-2.0 */
/* test_rotation.c - which client certificate a node uses, and how soon it requests the next one. */
#include "pki/rotation.h"

#include <errno.h>

#include "base/clock.h"
#include "fact.h"
#include "k8s/backoff.h"
#include "k8s/identity_file.h"
#include "pki.h"
#include "pki/pki.h"
#include "request.h"

enum { DAY_S = 86400 };
enum sample { ABSENT, CURRENT, OLD, BACKDATED, EXPIRED, FUTURE, FOREIGN, SAMPLE_NR };

static struct certificate samples[SAMPLE_NR];
static int64_t now_s;

static void setup(void)
{
    static const struct pki_wish options[SAMPLE_NR] = {
        [CURRENT] = { .name = "system:node:n1" },
        [OLD] = { .name = "system:node:n1", .from_s = -DAY_S },
        [BACKDATED] = { .name = "system:node:n1", .from_s = -300 },
        [EXPIRED] = { .name = "system:node:n1", .from_s = -DAY_S, .until_s = -60 },
        [FUTURE] = { .name = "system:node:n1", .from_s = DAY_S, .until_s = 2 * DAY_S },
        [FOREIGN] = { .name = "system:node:n2" },
    };

    now_s = clock_wall_ns() / NS_PER_S;
    for (size_t i = CURRENT; i < SAMPLE_NR; i++) {
        const struct pki_pair pair = pki_make(&options[i]);
        samples[i] = (struct certificate){ .cert = pair.cert, .key = pair.key };
    }
}

static void teardown(void)
{
    for (size_t i = 0; i < SAMPLE_NR; i++)
        certificate_done(&samples[i]);
}
ALL_FACTS(setup, teardown);

FACT(the_stored_certificate_wins_unless_it_is_invalid_or_older)
{
    static const struct {
        enum sample configured, stored;
        enum pki_stored_identity result;
    } cases[] = {
        { CURRENT, ABSENT, PKI_STORED_STALE },  { CURRENT, EXPIRED, PKI_STORED_STALE },
        { CURRENT, FOREIGN, PKI_STORED_STALE }, { CURRENT, OLD, PKI_STORED_STALE },
        { CURRENT, CURRENT, PKI_STORED_COPY },  { CURRENT, BACKDATED, PKI_STORED_ISSUED },
        { OLD, CURRENT, PKI_STORED_ISSUED },    { CURRENT, FUTURE, PKI_STORED_ISSUED },
        { EXPIRED, OLD, PKI_STORED_ISSUED },    { ABSENT, CURRENT, PKI_STORED_ISSUED },
        { FOREIGN, OLD, PKI_STORED_ISSUED },    { FOREIGN, ABSENT, PKI_STORED_NONE },
        { EXPIRED, EXPIRED, PKI_STORED_NONE },  { ABSENT, ABSENT, PKI_STORED_NONE },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct certificate *configured = cases[i].configured ? &samples[cases[i].configured] : NULL;
        const struct certificate *stored = cases[i].stored ? &samples[cases[i].stored] : NULL;

        if (pki_compare_identities(configured, stored, "n1", now_s) != cases[i].result)
            fail_msg("case %zu has the wrong result", i);
    }
}

FACT(a_certificate_that_kubeadm_has_reissued_replaces_the_copy_of_its_predecessor)
{
    struct pki_pair first = { 0 }, reissued = { 0 };
    int64_t first_from_s = 0, reissued_from_s = 1, until_s;

    while (first_from_s != reissued_from_s) { /* They differ if the second changes in between. */
        pki_done(&first);
        pki_done(&reissued);
        first = pki_make(&(struct pki_wish){ .name = "system:node:n1", .from_s = -DAY_S });
        reissued = pki_make(&(struct pki_wish){ .name = "system:node:n1", .from_s = -DAY_S, .until_s = DAY_S });
        assert_true(certificate_life(first.cert, &first_from_s, &until_s));
        assert_true(certificate_life(reissued.cert, &reissued_from_s, &until_s));
    }
    const struct certificate older = { .cert = first.cert, .key = first.key };
    const struct certificate newer = { .cert = reissued.cert, .key = reissued.key };
    assert_int_equal(pki_compare_identities(&newer, &older, "n1", now_s), PKI_STORED_STALE);
    assert_int_equal(pki_compare_identities(&older, &newer, "n1", now_s), PKI_STORED_ISSUED);
    pki_done(&first);
    pki_done(&reissued);
}

FACT(an_embedded_certificate_is_copied_and_then_replaced_by_the_file)
{
    AUTO(free) char *cert = str_base64_encode(samples[CURRENT].cert, strlen(samples[CURRENT].cert));
    AUTO(free) char *key = str_base64_encode(samples[CURRENT].key, strlen(samples[CURRENT].key));
    AUTO(free)
    char *text = xasprintf("clusters: [{name: c, cluster: {server: 'https://127.0.0.1:1'}}]\n"
                           "users: [{name: u, user: {client-certificate-data: '%s', client-key-data: '%s'}}]\n"
                           "contexts: [{name: x, context: {cluster: c, user: u}}]\ncurrent-context: x\n",
                           cert, key);
    AUTO(free) char *path = xstrdup(fact_path("pki/kubelet-client-current.pem"));
    AUTO(k8s_access_free) struct k8s_access *access = NULL;
    AUTO(certificate_done) struct certificate embedded = { 0 };
    struct err err = ERR_INIT;

    assert_int_equal(k8s_kubeconfig_parse("test", ".", text, strlen(text), NULL, &access, &err), 0);
    assert_true(k8s_access_use_identity_file(access, path, &err) < 0);
    assert_true(k8s_access_embeds_certificate(access));
    assert_int_equal(k8s_access_get_certificate(access, &embedded, &err), 0);
    assert_int_equal(pki_check_stored_identity(&embedded, path, "n1", now_s, NULL), PKI_STORED_STALE);
    assert_int_equal(pki_copy_identity(&embedded, path, &err), 0);
    assert_int_equal(pki_check_stored_identity(&embedded, path, "n1", now_s, NULL), PKI_STORED_COPY);
    assert_int_equal(k8s_access_use_identity_file(access, path, &err), 0);
    assert_string_equal(k8s_access_identity_file(access), path);
}

#define UNREADABLE "/proc/self/mem" /* Nothing is mapped at offset 0, so a read fails with EIO. */

static int is_bootstrapped_with(const char *pem_path)
{
    AUTO(free)
    char *text = xasprintf("clusters: [{name: c, cluster: {server: 'https://127.0.0.1:1'}}]\n"
                           "users: [{name: u, user: {client-certificate: '%s', client-key: '%s'}}]\n"
                           "contexts: [{name: x, context: {cluster: c, user: u}}]\ncurrent-context: x\n",
                           pem_path, pem_path);

    return pki_is_bootstrapped(fact_file("kubeconfig", text), "n1", NULL);
}

FACT(a_missing_or_damaged_identity_is_replaced)
{
    const char *files[] = { fact_path("missing"), fact_file("empty", ""), fact_file("damaged", "{damaged") };

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        assert_int_equal(pki_is_bootstrapped(files[i], "n1", NULL), 0);
        assert_int_equal(is_bootstrapped_with(files[i]), 0);
        assert_int_equal(pki_check_stored_identity(&samples[OLD], files[i], "n1", now_s, NULL), PKI_STORED_STALE);
    }
    assert_int_equal(pki_copy_identity(&samples[CURRENT], fact_path("valid.pem"), NULL), 0);
    assert_int_equal(is_bootstrapped_with(fact_path("valid.pem")), 1);
}

FACT(an_identity_that_cannot_be_read_is_not_replaced)
{
    assert_int_equal(pki_is_bootstrapped(UNREADABLE, "n1", NULL), -EIO);
    assert_int_equal(is_bootstrapped_with(UNREADABLE), -EIO);
    assert_int_equal(pki_check_stored_identity(&samples[OLD], UNREADABLE, "n1", now_s, NULL), -EIO);
}

FACT(certificates_that_are_due_at_once_slow_the_requests_down)
{
    const struct certificate_plan due = { .usable = true, .renew_s = 110 }, unusable = { .renew_s = 9000 };
    const struct certificate_plan good = { .usable = true, .renew_s = 111 };
    struct backoff backoff = { .first_ms = 8000, .max_ms = 300000 };

    assert_int_equal(certificate_pause_ms(&due, 100, &backoff, 0), 10000);
    assert_int_equal(certificate_pause_ms(&due, 100, &backoff, 0), 16000);
    assert_int_equal(certificate_pause_ms(&unusable, 100, &backoff, 0), 32000);
    assert_int_equal(certificate_pause_ms(&good, 100, &backoff, 0), 10000);
    assert_int_equal(backoff.failures, 0);
}
