/* SPDX-License-Identifier: Apache-2.0 */
/* test_httpd_strangers.c - TLS clients that are not authenticated cannot keep the loop or other clients waiting. */
#include "base/httpd.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <gnutls/gnutls.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/loop.h"
#include "fact.h"
#include "pki.h"

#define TLS_1_2 "NORMAL:-VERS-ALL:+VERS-TLS1.2:-GROUP-ALL:+GROUP-X25519:+GROUP-SECP256R1"
#define TLS_1_3 "NORMAL:-VERS-ALL:+VERS-TLS1.3:-GROUP-ALL:+GROUP-X25519"

enum { FLOOD = 200, WAIT_MS = 60 * 1000 };

struct client {
    gnutls_session_t session;
    int fd;
};

static struct loop *loop;
static struct httpd *httpd;
static gnutls_certificate_credentials_t credentials;
static struct client clients[FLOOD + 1];
static size_t clients_len;
static size_t arrivals, server_steps, server_reads;

int __real_gnutls_handshake(gnutls_session_t session);
int __wrap_gnutls_handshake(gnutls_session_t session);
ssize_t __real_gnutls_record_recv(gnutls_session_t session, void *data, size_t len);
ssize_t __wrap_gnutls_record_recv(gnutls_session_t session, void *data, size_t len);

int __wrap_gnutls_handshake(gnutls_session_t session)
{
    server_steps += (gnutls_session_get_ptr(session) != clients);
    return __real_gnutls_handshake(session);
}

ssize_t __wrap_gnutls_record_recv(gnutls_session_t session, void *data, size_t len)
{
    server_reads += (gnutls_session_get_ptr(session) != clients);
    return __real_gnutls_record_recv(session, data, len);
}

static void serve(void *user, struct httpd_request *r)
{
    (void)user;
    httpd_answer(r, 200, "text/plain", "hi", 2);
}

static void count_arrival(void *user)
{
    (void)user;
    arrivals++;
}

static void setup(void)
{
    struct pki_pair pair = pki_make(&(struct pki_wish){ .name = "server" });
    const struct httpd_opts opts = { .serve = serve, .arrive = count_arrival };
    const struct httpd_listen listen = {
        .address = "127.0.0.1", .connections_max = 1024, .cert_pem = pair.cert, .key_pem = pair.key
    };

    clients_len = arrivals = server_steps = server_reads = 0;
    assert_int_equal(gnutls_certificate_allocate_credentials(&credentials), 0);
    assert_int_equal(loop_new(&loop, NULL), 0);
    httpd = httpd_new(loop, &opts);
    assert_int_equal(httpd_listen(httpd, &listen, NULL), 0);
    pki_done(&pair);
}

static void teardown(void)
{
    httpd_free(httpd);
    loop_free(loop);
    for (size_t i = 0; i < clients_len; i++) {
        gnutls_deinit(clients[i].session);
        close(clients[i].fd);
    }
    gnutls_certificate_free_credentials(credentials);
}
EACH_FACT(setup, teardown);

/* The server has accepted the connection, but the client has sent nothing yet. */
static struct client *client_connect(const char *from, const char *priorities)
{
    struct sockaddr_in here = { .sin_family = AF_INET };
    struct sockaddr_in there = { .sin_family = AF_INET, .sin_port = htons(httpd_port(httpd, 0)) };
    struct client *c = &clients[clients_len++];

    inet_pton(AF_INET, from, &here.sin_addr);
    inet_pton(AF_INET, "127.0.0.1", &there.sin_addr);
    c->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(c->fd, (struct sockaddr *)&here, sizeof(here)), 0);
    assert_int_equal(connect(c->fd, (struct sockaddr *)&there, sizeof(there)), 0);
    assert_int_equal(setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)), 0);
    assert_int_equal(fcntl(c->fd, F_SETFL, O_NONBLOCK), 0);
    while (arrivals < clients_len)
        (void)loop_once(loop, 10);

    assert_int_equal(gnutls_init(&c->session, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL), 0);
    assert_int_equal(gnutls_priority_set_direct(c->session, priorities, NULL), 0);
    assert_int_equal(gnutls_credentials_set(c->session, GNUTLS_CRD_CERTIFICATE, credentials), 0);
    gnutls_session_set_ptr(c->session, clients);
    gnutls_transport_set_int(c->session, c->fd);
    return c;
}

static int client_handshake(struct client *c)
{
    const int64_t end_ms = clock_boot_ms() + WAIT_MS;
    int r = gnutls_handshake(c->session);

    while (r == GNUTLS_E_AGAIN && clock_boot_ms() < end_ms) {
        (void)loop_once(loop, 10);
        r = gnutls_handshake(c->session);
    }
    return r;
}

/* Sends a request. Returns the length of the response's first piece, or 0 or an error if the server has closed. */
static ssize_t client_get(struct client *c)
{
    static const char request[] = "GET / HTTP/1.1\r\nHost: n\r\n\r\n";
    const int64_t end_ms = clock_boot_ms() + WAIT_MS;
    char response[1024];
    ssize_t n = GNUTLS_E_AGAIN;

    (void)gnutls_record_send(c->session, request, strlen(request));
    while (n == GNUTLS_E_AGAIN) {
        assert_true(clock_boot_ms() < end_ms);
        (void)loop_once(loop, 10);
        n = gnutls_record_recv(c->session, response, sizeof(response));
    }
    return n;
}

static void send_flood_of_hellos(void)
{
    for (size_t i = 0; i < FLOOD; i++)
        (void)client_connect("127.0.0.2", TLS_1_3);
    for (size_t i = 0; i < FLOOD; i++)
        (void)gnutls_handshake(clients[i].session);
}

FACT(a_round_of_the_loop_has_at_most_one_handshake_step)
{
    send_flood_of_hellos();
    while (server_steps < FLOOD) {
        const size_t before = server_steps;

        (void)loop_once(loop, 10);
        assert_in_range(server_steps - before, 0, 1);
    }
}

FACT(another_address_does_not_wait_behind_a_flood)
{
    send_flood_of_hellos();
    struct client *other = client_connect("127.0.0.3", TLS_1_3);

    assert_int_equal(client_handshake(other), 0);
    assert_true(client_get(other) > 0);
    assert_in_range(server_steps, 2, FLOOD / 4);
}

FACT(tiny_records_are_read_a_few_at_a_time)
{
    enum { RECORDS = 500 };
    struct client *c = client_connect("127.0.0.2", TLS_1_3);

    assert_int_equal(client_handshake(c), 0);
    assert_int_equal(gnutls_record_send(c->session, "GET /", 5), 5);
    for (size_t i = 0; i < RECORDS; i++)
        assert_int_equal(gnutls_record_send(c->session, "a", 1), 1);
    while (server_reads < RECORDS) {
        const size_t before = server_reads;

        (void)loop_once(loop, 10);
        assert_in_range(server_reads - before, 0, 16);
    }
}

FACT(a_renegotiation_ends_the_connection)
{
    struct client *c = client_connect("127.0.0.2", TLS_1_2);

    assert_int_equal(client_handshake(c), 0);
    assert_true(client_get(c) > 0);
    const size_t before = server_steps;

    assert_true(gnutls_error_is_fatal(client_handshake(c)));
    assert_int_equal(server_steps, before);
}

FACT(a_key_update_is_accepted_but_a_flood_of_them_ends_the_connection)
{
    struct client *c = client_connect("127.0.0.2", TLS_1_3);

    assert_int_equal(client_handshake(c), 0);
    assert_int_equal(gnutls_session_key_update(c->session, 0), 0);
    assert_true(client_get(c) > 0);
    for (size_t i = 0; i < 500; i++)
        assert_int_equal(gnutls_session_key_update(c->session, 0), 0);
    assert_true(client_get(c) <= 0);
}

static bool system_allows_group(gnutls_group_t group)
{
    gnutls_priority_t priorities;
    const unsigned *groups;
    bool is_allowed = false;

    assert_int_equal(gnutls_priority_init(&priorities, "NORMAL", NULL), 0);
    const int len = gnutls_priority_group_list(priorities, &groups);

    for (int i = 0; i < len; i++)
        is_allowed |= groups[i] == group;
    gnutls_priority_deinit(priorities);
    return is_allowed;
}

FACT(a_client_cannot_choose_a_finite_field_key_exchange)
{
    assert_true(system_allows_group(GNUTLS_GROUP_X25519));
    if (!system_allows_group(GNUTLS_GROUP_FFDHE8192))
        SKIP("this machine's policy for GnuTLS already forbids finite-field groups");
    struct client *c = client_connect("127.0.0.2", "NORMAL:-GROUP-ALL:+GROUP-FFDHE8192");

    assert_true(gnutls_error_is_fatal(client_handshake(c)));
}
