/* SPDX-License-Identifier: Apache-2.0 */
/* test_server_auth.c - authentication and authorization, with and without the API server. */
#include "fixture.h"

#include <gnutls/x509.h>

#include "base/certificate_subject.h"
#include "base/json_nul.h"

ALL_FACTS(fixture_setup, fixture_teardown);
EACH_FACT(fixture_start_plain, fixture_stop);

FACT(clients_are_authenticated_by_certificate_or_token)
{
    const struct {
        const struct pki_pair *who;
        const char *token;
        int status;
        const char *user, *groups;
    } cases[] = {
        { NULL, NULL, 401, "", "" },
        { NULL, "", 401, "", "" },
        { &f.stranger, NULL, 401, "", "" }, /* of another authority */
        { &f.server_only, NULL, 401, "", "" },
        { &f.expired, NULL, 401, "", "" },
        { &f.admin, NULL, 200, "admin", "ops,dev,system:authenticated," },
        { &f.any_purpose, NULL, 200, "tool", "system:authenticated," }, /* it names none */
        { &f.stranger, "sesame", 200, "ada", "writers,system:authenticated," },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        fixture_expect(cases[i].who, cases[i].token, "GET /pods", cases[i].status,
                       cases[i].status == 401 ? "Unauthorized\n" : "{\"kind\":\"PodList\"}");
        assert_string_equal(f.reviewer.last_user, cases[i].user);
        assert_string_equal(f.reviewer.last_groups, cases[i].groups);
        assert_int_equal(f.reviewer.token_questions, cases[i].token && *cases[i].token);
    }
    fixture_expect(NULL, NULL, "GET /no/such/path", 401, "Unauthorized\n");
    fixture_expect(NULL, NULL, "GET /healthz", 401, "Unauthorized\n");
}

enum { UTF8 = 0x0c, NUMERIC = 0x12, PRINTABLE = 0x13, T61 = 0x14, IA5 = 0x16, UNIVERSAL = 0x1c, BMP = 0x1e };
#define ATTRIBUTE(oid, tag, value)         \
    {                                      \
        oid, tag, value, sizeof(value) - 1 \
    }
#define CN(tag, value) ATTRIBUTE("2.5.4.3", tag, value)
#define O(tag, value)  ATTRIBUTE("2.5.4.10", tag, value)
#define UID(value)     ATTRIBUTE("1.3.6.1.4.1.57683.2", UTF8, value)

FACT(a_certificate_names_the_same_user_as_in_kubernetes)
{
    static const struct {
        struct pki_attribute subject[5];
        const char *identity; /* "USER/UID/GROUP,…"; NULL: not authenticated */
    } cases[] = {
        { { CN(UTF8, "reader"), CN(UTF8, "guest") }, "guest//system:authenticated," },
        { { O(PRINTABLE, "Example, Inc."), CN(UTF8, "#a+b\\c\" ") },
          "#a+b\\c\" //Example, Inc.,system:authenticated," },
        { { CN(T61, "j\xfcrg"), O(BMP, "\x20\xac\0a\0\0"), O(IA5, "a@b"), O(NUMERIC, "1 2") },
          "jürg//€a,a@b,1 2,system:authenticated," },
        { { CN(UTF8, "admin\0x"), O(IA5, "a\0"), O(UTF8, "b") },
          "admin" JSON_NUL "x//a" JSON_NUL ",b,system:authenticated," },
        { { CN(UTF8, "ada"), UID("7") }, "ada/7/system:authenticated," },
        { { CN(UTF8, "ada"), O(UTF8, "system:unauthenticated") }, "ada//system:unauthenticated," },
        { { CN(UTF8, "system:anonymous") }, "system:anonymous//" },
        { { CN(UTF8, "ada"), CN(UTF8, "") }, NULL },
        { { CN(UTF8, "ada"), UID("7"), UID("8") }, NULL },
        { { CN(UTF8, "ada"), UID("") }, NULL },
        { { CN(PRINTABLE, "a@b") }, NULL },
        { { CN(UTF8, "ada"), O(UTF8, "\xc0\x80") }, NULL },
        { { CN(BMP, "\xd8\x3d\xde\x00") }, NULL },
        { { CN(UNIVERSAL, "\0\0\0a") }, NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct pki_pair client = pki_make(&(struct pki_wish){ .subject = cases[i].subject, .issuer = &f.ca });

        fixture_expect(&client, NULL, "GET /pods", cases[i].identity ? 200 : 401, NULL);
        pki_done(&client);
        if (!cases[i].identity)
            continue;
        AUTO(free) char *got = xasprintf("%s/%s/%s", f.reviewer.last_user, f.reviewer.last_uid, f.reviewer.last_groups);
        assert_string_equal(got, cases[i].identity);
        assert_true(str_has_prefix(f.reviewer.last_extra, "X509SHA256="));
    }
}

FACT(all_values_of_a_relative_name_count_in_their_order)
{
    static const char der[] = "\x30\x2a\x31\x28"
                              "\x30\x08\x06\x03\x55\x04\x03\x0c\x01z"
                              "\x30\x08\x06\x03\x55\x04\x0a\x0c\x01y"
                              "\x30\x08\x06\x03\x55\x04\x03\x0c\x01x"
                              "\x30\x08\x06\x03\x55\x04\x0a\x0c\x01w";
    AUTO(certificate_subject_done) struct certificate_subject subject = { .common_name = NULL };

    for (size_t len = 0; len < sizeof(der) - 1; len++)
        assert_false(certificate_subject_parse(der, len, &subject));
    assert_true(certificate_subject_parse(der, sizeof(der) - 1, &subject));
    assert_string_equal(subject.common_name, "x");
    assert_string_equal(subject.organizations[0], "y");
    assert_string_equal(subject.organizations[1], "w");
}

FACT(a_token_is_asked_about_once)
{
    for (int i = 0; i < 3; i++)
        fixture_expect(NULL, "sesame", "GET /pods", 200, NULL);
    assert_int_equal(f.reviewer.token_questions, 1);
    assert_int_equal(f.reviewer.access_questions, 1);
    assert_string_equal(f.reviewer.last_groups, "writers,system:authenticated,");
}

static const struct json_strings_pair *scope(const char *const *value)
{
    static struct json_strings_pair pair;
    pair = (struct json_strings_pair){ "scope", { value, 1 } };
    return &pair;
}

FACT(extra_attributes_of_a_user_reach_the_authorizer)
{
    static const char *const read = "read", *const write = "write";
    f.reviewer.extra = (struct json_multimap){ scope(&read), 1 };
    for (int i = 0; i < 2; i++)
        fixture_expect(NULL, "sesame", "GET /pods", 200, NULL);
    assert_string_equal(f.reviewer.last_extra, "read");
    assert_int_equal(f.reviewer.access_questions, 1);
    f.reviewer.token = "sesame2"; /* the same user, with another scope */
    f.reviewer.extra = (struct json_multimap){ scope(&write), 1 };
    fixture_expect(NULL, "sesame2", "GET /pods", 200, NULL);
    assert_string_equal(f.reviewer.last_extra, "write");
    assert_int_equal(f.reviewer.access_questions, 2);
}

FACT(too_many_extra_attributes_reject_the_token)
{
    AUTO(free) char *large = xcalloc(LIMIT_AUTH_EXTRA_BYTES + 1, 1);
    const char *value = memset(large, 'x', LIMIT_AUTH_EXTRA_BYTES);
    f.reviewer.extra = (struct json_multimap){ scope(&value), 1 };
    fixture_expect(NULL, "sesame", "GET /pods", 401, NULL);
    assert_int_equal(f.reviewer.access_questions, 0);
}

FACT(a_wrong_token_is_remembered_too)
{
    for (int i = 0; i < 3; i++)
        fixture_expect(NULL, "guess", "GET /pods", 401, "Unauthorized\n");
    assert_int_equal(f.reviewer.token_questions, 1);
    assert_int_equal(f.reviewer.access_questions, 0);
}

FACT(a_slow_review_delays_only_its_own_request)
{
    struct peer slow;
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL); /* kept */
    f.reviewer.delay_ms = 600;
    peer_start(&slow, server_port(f.server, SERVER_TLS), NULL, "GET /pods HTTP/1.1\r\nAuthorization: Bearer sesame");
    DRIVE(f.loop, f.reviewer.token_questions == 1);
    int64_t before_ms = clock_boot_ms();
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
    assert_true(clock_boot_ms() - before_ms < 500);
    assert_false(slow.done);
    assert_int_equal(fixture_end(&slow), 200);
}

FACT(a_refusal_names_user_verb_and_subresources)
{
    f.reviewer.allowed = NULL;
    fixture_expect(&f.admin, NULL, "GET /pods", 403,
                   "Forbidden (user=admin, verb=get, resource=nodes, subresource(s)=[pods proxy])\n");
    assert_string_equal(f.reviewer.asked, "get pods;get proxy;");
    fixture_expect(&f.admin, NULL, "GET /pods", 403, NULL);
    assert_int_equal(f.reviewer.access_questions, 2); /* the denials are kept */
}

FACT(the_second_subresource_is_as_good_as_the_first)
{
    f.reviewer.allowed = "proxy";
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
    assert_string_equal(f.reviewer.asked, "get pods;get proxy;");
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
    assert_int_equal(f.reviewer.access_questions, 2);
}

FACT(nobody_to_ask_is_no_and_is_not_kept)
{
    f.reviewer.broken = true;
    fixture_expect(NULL, "sesame", "GET /pods", 401, "Unauthorized\n");
    fixture_expect(&f.admin, NULL, "GET /pods", 500,
                   "Authorization error (user=admin, verb=get, resource=nodes, subresource(s)=[pods proxy])\n");
    f.reviewer.broken = false;
    fixture_expect(NULL, "sesame", "GET /pods", 200, NULL);
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
}

FACT(a_client_that_leaves_during_a_review_harms_nothing)
{
    struct peer p;
    f.reviewer.delay_ms = 200;
    peer_start(&p, server_port(f.server, SERVER_TLS), NULL, "GET /pods HTTP/1.1\r\nAuthorization: Bearer sesame");
    DRIVE(f.loop, f.reviewer.token_questions == 1);
    peer_leave(&p);
    DRIVE(f.loop, list_empty(&f.reviewer.pending));
    peer_done(&p);
    f.reviewer.delay_ms = 0;
    fixture_expect(NULL, "sesame", "GET /pods", 200, NULL);
}

FACT(the_server_may_end_during_a_review)
{
    struct peer p;
    f.reviewer.delay_ms = 100;
    peer_start(&p, server_port(f.server, SERVER_TLS), NULL, "GET /pods HTTP/1.1\r\nAuthorization: Bearer sesame");
    DRIVE(f.loop, f.reviewer.token_questions == 1);
    f.server = server_free(f.server);
    DRIVE(f.loop, list_empty(&f.reviewer.pending));
    peer_done(&p);
}

/* An admin's certificate by an intermediate authority, and the expected status. */
static void assert_by_intermediate(const struct pki_wish *intermediate, int status)
{
    struct pki_pair between = pki_make(intermediate);
    struct pki_pair leaf = pki_make(&(struct pki_wish){
        .name = "admin", .groups = { "system:masters" }, .issuer = &between, .purpose = GNUTLS_KP_TLS_WWW_CLIENT });
    AUTO(free) char *chain = xasprintf("%s%s", leaf.cert, between.cert);
    const struct pki_pair who = { .cert = chain, .key = leaf.key };
    fixture_expect(&who, NULL, "GET /pods", status, NULL);
    pki_done(&between);
    pki_done(&leaf);
}

FACT(every_authority_on_the_way_may_speak_for_clients)
{
    struct pki_wish between = { .name = "between", .issuer = &f.ca, .is_ca = true };
    assert_by_intermediate(&between, 200);
    between.purpose = GNUTLS_KP_TLS_WWW_CLIENT;
    assert_by_intermediate(&between, 200);
    between.purpose = GNUTLS_KP_TLS_WWW_SERVER;
    assert_by_intermediate(&between, 401);
    between.purpose = NULL;
    between.is_ca = false;
    assert_by_intermediate(&between, 401);
}

FACT(the_authority_itself_must_be_for_clients)
{
    struct pki_pair ca =
        pki_make(&(struct pki_wish){ .name = "servers", .is_ca = true, .purpose = GNUTLS_KP_TLS_WWW_SERVER });
    struct pki_pair leaf =
        pki_make(&(struct pki_wish){ .name = "admin", .issuer = &ca, .purpose = GNUTLS_KP_TLS_WWW_CLIENT });
    assert_int_equal(server_set_client_ca(f.server, ca.cert, NULL), 0);
    fixture_expect(&leaf, NULL, "GET /pods", 401, NULL);
    pki_done(&ca);
    pki_done(&leaf);
}

FACT(a_critical_constraint_that_is_not_enforced_is_refused)
{
    assert_by_intermediate(
        &(struct pki_wish){ .name = "between", .issuer = &f.ca, .is_ca = true, .uris = "example.com" }, 401);
}

/* An invalid token, then one whose review never ends. */
static void start_doubted(struct peer *p, int i)
{
    *p = (struct peer){ .port = server_port(f.server, SERVER_TLS), .fd = -1 };
    p->request = xasprintf("GET /pods HTTP/1.1\r\nHost: n\r\nAuthorization: Bearer wrong%d\r\n\r\n"
                           "GET /pods HTTP/1.1\r\nHost: n\r\nAuthorization: Bearer slow%d\r\nConnection: close\r\n\r\n",
                           i, i);
    peer_start_thread(p);
}

static size_t open_questions(void)
{
    size_t n = 0;
    for (const struct list *q = f.reviewer.pending.next; q != &f.reviewer.pending; q = q->next)
        n++;
    return n;
}

FACT(clients_with_wrong_tokens_do_not_delay_others)
{
    static struct peer peers[LIMIT_AUTH_REVIEWS_DOUBTED + 1];
    for (int i = 0; i < LIMIT_AUTH_REVIEWS_DOUBTED; i++)
        start_doubted(&peers[i], i);
    DRIVE(f.loop, open_questions() == LIMIT_AUTH_REVIEWS_DOUBTED);
    start_doubted(&peers[LIMIT_AUTH_REVIEWS_DOUBTED], LIMIT_AUTH_REVIEWS_DOUBTED);
    DRIVE(f.loop, peers[LIMIT_AUTH_REVIEWS_DOUBTED].done);
    assert_true(peer_has(&peers[LIMIT_AUTH_REVIEWS_DOUBTED], "HTTP/1.1 401 "));
    assert_true(peer_has(&peers[LIMIT_AUTH_REVIEWS_DOUBTED], "HTTP/1.1 429 "));
    assert_true(peer_has(&peers[LIMIT_AUTH_REVIEWS_DOUBTED], "Retry-After: 1\r\n"));
    fixture_expect(NULL, "sesame", "GET /pods", 200, NULL); /* from the same address */
    for (size_t i = 0; i < ARRAY_LEN(peers); i++) {
        peer_leave(&peers[i]);
        (void)fixture_end(&peers[i]);
    }
    DRIVE(f.loop, open_questions() == 0); /* reviews of clients that have gone are cancelled */
    assert_int_equal(f.reviewer.cancelled, LIMIT_AUTH_REVIEWS_DOUBTED);
}

FACT(an_address_is_asked_about_so_often_at_a_time)
{
    static struct peer peers[LIMIT_AUTH_REVIEWS_PEER];
    for (size_t i = 0; i < ARRAY_LEN(peers); i++)
        peer_start(&peers[i], server_port(f.server, SERVER_TLS), NULL,
                   "GET /pods HTTP/1.1\r\nAuthorization: Bearer slow%zu", i);
    DRIVE(f.loop, open_questions() == ARRAY_LEN(peers));
    fixture_expect(NULL, "sesame", "GET /pods", 429, "Too many requests, please try again later.\n");
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL); /* a certificate needs no question */
    for (size_t i = 0; i < ARRAY_LEN(peers); i++) {
        peer_leave(&peers[i]);
        (void)fixture_end(&peers[i]);
    }
}

FACT(trusted_authorities_can_be_replaced)
{
    struct err err = ERR_INIT;
    assert_int_equal(server_set_client_ca(f.server, "rubbish", &err), -EINVAL);
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
    assert_int_equal(server_set_client_ca(f.server, f.other_ca.cert, &err), 0);
    fixture_expect(&f.admin, NULL, "GET /pods", 401, NULL);
    fixture_expect(&f.stranger, NULL, "GET /pods", 200, NULL);
}

static void no_ca(struct server_opts *o)
{
    o->client_ca_pem = NULL;
}

EACH_FACT(NULL, NULL); /* a server of its own each */

FACT(an_authority_can_come_later)
{
    struct err err = ERR_INIT;
    fixture_start(NULL, 0, no_ca);
    fixture_expect(&f.admin, NULL, "GET /pods", 401, NULL);
    assert_int_equal(server_set_client_ca(f.server, f.ca.cert, &err), 0);
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
    fixture_stop();
}

static void always_allow(struct server_opts *o)
{
    o->always_allow = true;
}

FACT(always_allow_still_authenticates)
{
    fixture_start(NULL, 0, always_allow);
    f.reviewer.allowed = NULL;
    fixture_expect(NULL, NULL, "GET /pods", 401, NULL);
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
    assert_int_equal(f.reviewer.access_questions, 0);
    fixture_stop();
}

static void keep_nothing(struct server_opts *o)
{
    o->token_ttl_ms = o->allow_ttl_ms = o->deny_ttl_ms = 0;
}

FACT(answers_are_kept_only_as_long_as_configured)
{
    fixture_start(NULL, 0, keep_nothing);
    for (int i = 0; i < 2; i++)
        fixture_expect(NULL, "sesame", "GET /pods", 200, NULL);
    assert_int_equal(f.reviewer.token_questions, 2);
    assert_int_equal(f.reviewer.access_questions, 2);
    fixture_stop();
}
