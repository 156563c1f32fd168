/* SPDX-License-Identifier: Apache-2.0 */
/* test_server_tls.c - peers that misbehave before their first request do not delay others. */
#include "fixture.h"

#include <gnutls/x509.h>
#include <stdatomic.h>
#include <time.h>

#include "config/config.h"

ALL_FACTS(fixture_setup, fixture_teardown);
EACH_FACT(fixture_start_plain, fixture_stop);

static void start_plain(struct peer *p, const char *text)
{
    *p = (struct peer){ .port = server_port(f.server, SERVER_TLS), .plain = true, .fd = -1, .request = xstrdup(text) };
    peer_start_thread(p);
}

static double cpu_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

FACT(plain_http_is_turned_away)
{
    struct peer p;
    start_plain(&p, "GET /healthz HTTP/1.1\r\nHost: n\r\n\r\n");
    assert_int_equal(fixture_end(&p), 0);
}

FACT(a_handshake_that_stalls_costs_nothing_and_ends)
{
    static struct peer stalled[20];
    for (size_t i = 0; i < ARRAY_LEN(stalled); i++)
        start_plain(&stalled[i], "\x16\x03\x01\x02"); /* four bytes of a ClientHello */
    for (int i = 0; i < 50; i++)
        (void)loop_once(f.loop, 5);
    double before = cpu_s();
    unsigned rounds = 0;
    for (int64_t end_ms = clock_boot_ms() + 500; clock_boot_ms() < end_ms; rounds++)
        (void)loop_once(f.loop, 100);
    assert_true(rounds < 50);
    assert_true(cpu_s() - before < 0.2);
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
    for (int64_t end_ms = clock_boot_ms() + 11000; clock_boot_ms() < end_ms && !stalled[0].done;)
        (void)loop_once(f.loop, 100);
    for (size_t i = 0; i < ARRAY_LEN(stalled); i++) { /* after ten seconds */
        (void)fixture_end(&stalled[i]);
    }
}

static void old_script(struct peer *p)
{
    (void)p;
}

FACT(leaving_right_after_the_handshake_harms_nothing)
{
    for (int i = 0; i < 10; i++) {
        struct peer p;
        fixture_talk(&p, &f.admin, old_script, "%s", "");
        (void)fixture_end(&p);
    }
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
}

static void half_request(struct peer *p)
{
    gnutls_bye(p->session, GNUTLS_SHUT_WR);
    peer_read_all(p);
}

FACT(a_client_that_ends_its_side_still_gets_its_answer)
{
    struct peer p;
    f.reviewer.delay_ms = 100; /* the end is there long before the answer */
    fixture_talk(&p, &f.admin, half_request, "GET /pods HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n");
    assert_int_equal(fixture_end(&p), 200);
}

FACT(many_connections_at_once)
{
    static struct peer peers[100];
    for (size_t i = 0; i < ARRAY_LEN(peers); i++)
        peer_start(&peers[i], server_port(f.server, SERVER_TLS), &f.admin, "GET /pods HTTP/1.1");
    for (size_t i = 0; i < ARRAY_LEN(peers); i++) {
        assert_int_equal(fixture_end(&peers[i]), 200);
    }
}

/* The serving certificate that a client was shown, as PEM; caller owns. */
static char shown[4096];

static void look_at_server(struct peer *p)
{
    unsigned len = 0;
    const gnutls_datum_t *raw = gnutls_certificate_get_peers(p->session, &len);
    gnutls_datum_t pem = { 0 };
    if (raw && gnutls_pem_base64_encode_alloc("CERTIFICATE", raw, &pem) >= 0)
        (void)snprintf(shown, sizeof(shown), "%.*s", (int)pem.size, (const char *)pem.data);
    gnutls_free(pem.data);
    peer_read_all(p);
}

static void assert_shown(const struct pki_pair *pair)
{
    struct peer p;
    fixture_talk(&p, &f.admin, look_at_server, "GET /pods HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n");
    assert_int_equal(fixture_end(&p), 200);
    if (strncmp(shown, pair->cert, strlen(pair->cert) - 1))
        fail_msg("another certificate is shown:\n%s\n%s", shown, pair->cert);
}

static atomic_bool replaced;

static void ask_again(struct peer *p)
{
    static const char request[] = "GET /pods HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n";
    char piece[1024];
    while (!peer_has(p, "PodList")) { /* the first answer; its connection stays */
        ssize_t n = peer_recv(p, piece, sizeof(piece));
        if (n <= 0)
            return;
        pthread_mutex_lock(&p->lock);
        buf_add(&p->in, piece, (size_t)n);
        pthread_mutex_unlock(&p->lock);
    }
    while (!replaced)
        (void)usleep(1000);
    (void)peer_send(p, request, sizeof(request) - 1);
    pthread_mutex_lock(&p->lock);
    buf_clear(&p->in);
    pthread_mutex_unlock(&p->lock);
    peer_read_all(p);
}

FACT(a_new_serving_certificate_is_for_new_connections)
{
    struct pki_pair fresh = pki_make(&(struct pki_wish){ .name = "node", .purpose = GNUTLS_KP_TLS_WWW_SERVER });
    struct peer old;
    struct err err = ERR_INIT;
    assert_shown(&f.serving);
    fixture_talk(&old, &f.admin, ask_again, "GET /pods HTTP/1.1\r\nHost: n\r\n\r\n");
    DRIVE(f.loop, peer_has(&old, "PodList"));
    assert_int_equal(server_set_certificate(f.server, fresh.cert, f.serving.key, &err), -EINVAL);
    assert_shown(&f.serving);
    assert_int_equal(server_set_certificate(f.server, fresh.cert, fresh.key, &err), 0);
    assert_shown(&fresh);
    replaced = true;
    assert_int_equal(fixture_end(&old), 200);
    pki_done(&fresh);
}

/* A status of 0 means that the handshake has failed. */
static void expect_in_both_versions(const struct pki_pair *who, int status)
{
    static const char *const versions[] = { "NORMAL", "NORMAL:-VERS-TLS1.3" };

    for (size_t i = 0; i < ARRAY_LEN(versions); i++) {
        struct peer p = { .port = server_port(f.server, SERVER_TLS),
                          .who = who,
                          .priorities = versions[i],
                          .fd = -1,
                          .request = xstrdup("GET /pods HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n") };

        peer_start_thread(&p);
        assert_int_equal(fixture_end(&p), status);
    }
}

static void expect_with_issuer_key(size_t modulus_bytes, int status)
{
    struct pki_pair issuer = pki_make(
        &(struct pki_wish){ .name = "ca", .is_ca = true, .issuer = &f.other_ca, .modulus_bytes = modulus_bytes });
    struct pki_pair signer = pki_make(&(struct pki_wish){ .name = "ca", .is_ca = true });
    struct pki_pair client = pki_make(&(struct pki_wish){ .name = "client", .issuer = &signer });
    AUTO(free) char *chain = xasprintf("%s%s", client.cert, issuer.cert);

    expect_in_both_versions(&(struct pki_pair){ .cert = chain, .key = client.key }, status);
    pki_done(&client);
    pki_done(&signer);
    pki_done(&issuer);
}

FACT(a_client_key_that_is_expensive_to_verify_ends_the_handshake)
{
    struct pki_pair client = pki_make(&(struct pki_wish){ .name = "client", .long_exponent = true });

    expect_in_both_versions(&client, 0);
    pki_done(&client);
    expect_with_issuer_key(8192 / 8 + 1, 0);
}

FACT(a_client_without_a_key_or_with_the_largest_one_reaches_the_authentication)
{
    expect_in_both_versions(NULL, 401);
    expect_with_issuer_key(8192 / 8, 401);
}

static unsigned looks;

static void look(void *user)
{
    (void)user;
    looks++;
    if (f.server) /* not while it is being made */
        assert_int_equal(server_set_client_ca(f.server, f.other_ca.cert, NULL), 0);
}

static void ask_for_looks(struct server_opts *o)
{
    f.deps.refresh = look;
    o->deps = &f.deps;
}

FACT(a_port_in_use_is_named)
{
    struct err err = ERR_INIT;
    struct server *second = NULL;
    struct server_opts o = { .address = "127.0.0.1",
                             .port = server_port(f.server, SERVER_TLS),
                             .cert_pem = f.serving.cert,
                             .key_pem = f.serving.key,
                             .deps = &f.deps };
    AUTO(free) char *want = xasprintf("cannot serve on 127.0.0.1 port %u: Address already in use", o.port);
    assert_true(server_new(f.loop, &o, &second, &err) < 0);
    assert_string_equal(err.msg, want);
}

FACT(a_key_that_does_not_fit_is_named)
{
    struct err err = ERR_INIT;
    struct server *second = NULL;
    struct server_opts o = {
        .address = "127.0.0.1", .cert_pem = f.serving.cert, .key_pem = f.admin.key, .deps = &f.deps
    };
    assert_true(server_new(f.loop, &o, &second, &err) < 0);
    assert_true(str_has_prefix(err.msg, "serving certificate: "));
}

EACH_FACT(NULL, NULL);

static char *priorities;

static void set_priorities(struct server_opts *o)
{
    o->priorities = priorities;
}

static void configure_tls(const char *field)
{
    AUTO(free)
    char *text = xasprintf("apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n%s\n", field);
    AUTO(config_done) struct config c = { 0 };
    struct err err = ERR_INIT;
    config_init(&c);
    if (config_parse_documents(&c, "", text, strlen(text), NULL, &err) < 0 || config_validate(&c, &err) < 0)
        fail_msg("%s", err.msg);
    priorities = config_tls_priorities(&c);
}

FACT(the_configuration_selects_tls_versions_and_ciphers)
{
    static const struct {
        const char *field, *client;
        int status; /* 0: no connection */
    } cases[] = {
        { "", "NORMAL", 200 },
        { "", "NORMAL:-VERS-ALL:+VERS-TLS1.1", 0 },
        { "", "NORMAL:-GROUP-ALL:+GROUP-FFDHE8192:-RSA", 0 },
        { "", "NORMAL:-GROUP-ALL:+GROUP-FFDHE8192:-RSA:-VERS-TLS1.3", 0 },
        { "tlsMinVersion: VersionTLS13", "NORMAL", 200 },
        { "tlsMinVersion: VersionTLS13", "NORMAL:-VERS-TLS1.3", 0 },
        { "tlsMinVersion: VersionTLS10", "NORMAL:-VERS-TLS1.3", 200 },
        { "tlsCipherSuites: [TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]", "NORMAL",
          200 },
        { "tlsCipherSuites: [TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]",
          "NORMAL:-VERS-TLS1.3", 200 },
        { "tlsCipherSuites: [TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]",
          "NORMAL:-VERS-TLS1.3:-AES-128-GCM", 0 },
        { "tlsCipherSuites: [TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA]", "NORMAL",
          200 },
        { "tlsCurvePreferences: [29]", "NORMAL", 200 },
        { "tlsCurvePreferences: [29]", "NORMAL:-GROUP-X25519", 0 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        configure_tls(cases[i].field);
        fixture_start(NULL, 0, set_priorities);
        struct peer p = { .port = server_port(f.server, SERVER_TLS),
                          .who = &f.admin,
                          .priorities = cases[i].client,
                          .fd = -1,
                          .request = xstrdup("GET /pods HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n") };
        peer_start_thread(&p);
        int status = fixture_end(&p);
        if (status != cases[i].status)
            fail_msg("%s for %s: %d", cases[i].field, cases[i].client, status);
        fixture_stop();
        free(priorities);
    }
}

FACT(new_connections_use_refreshed_authorities)
{
    fixture_start(NULL, 0, ask_for_looks);
    looks = 0;
    fixture_expect(&f.admin, NULL, "GET /pods", 401, NULL);
    assert_true(looks >= 2); /* the connection, the request */
    fixture_expect(&f.stranger, NULL, "GET /pods", 200, NULL);
    fixture_stop();
}
