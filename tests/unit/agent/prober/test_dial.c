/* SPDX-License-Identifier: Apache-2.0 */
/* test_dial.c - connections that fail because of the node, and names with several addresses. */
#include <errno.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "check_private.h"
#include "dial.h"
#include "fact.h"

enum { CONNECTED = 1 };

static int dial_error;

static void on_dialed(struct dial *d, int fd, const struct err *err)
{
    (void)d;
    assert_true(err ? fd == -1 : close(fd) == 0);
    dial_error = err ? err->code : CONNECTED;
}

static int dial_result(struct loop *loop)
{
    for (dial_error = 0; !dial_error;)
        (void)loop_once(loop, 1000);
    return dial_error;
}

FACT(a_lack_of_descriptors_is_reported_for_addresses_and_names)
{
    static const char *const hosts[] = { "127.0.0.1", "Localhost" };
    AUTO(loop_free) struct loop *loop = NULL;
    struct rlimit old;
    struct dial dial = { .ttl = 0 };

    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &old), 0);
    for (size_t i = 0; i < ARRAY_LEN(hosts); i++) {
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, old.rlim_max }), 0);
        dial_start(&dial, loop, hosts[i], 0, on_dialed);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &old), 0);
        assert_int_equal(dial_result(loop), -EMFILE);
    }
}

FACT(the_next_address_is_tried_if_one_refuses_or_does_not_respond)
{
    AUTO(loop_free) struct loop *loop = NULL;
    union dial_address v4 = { .v4 = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } } };
    union dial_address v6 = { .v6 = { .sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT } };
    const int first = socket(AF_INET, SOCK_STREAM, 0), second = socket(AF_INET6, SOCK_STREAM, 0);
    struct dial dial = { .ttl = 0 };

    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(bind(first, &v4.any, sizeof(v4)), 0);
    assert_int_equal(getsockname(first, &v4.any, &(socklen_t){ sizeof(v4) }), 0);
    v6.v6.sin6_port = v4.v4.sin_port;
    const int port = ntohs(v4.v4.sin_port);
    const bool has_ipv6 = bind(second, &v6.any, sizeof(v6)) == 0;

    dial_start(&dial, loop, "localhost", port, on_dialed);
    assert_int_equal(dial_result(loop), -ECONNREFUSED); /* Without IPv6, the second address has another error. */
    for (int i = 0; has_ipv6 && i < 3; i++) {
        /* The first address refuses, then accepts, and then drops the handshake because its backlog is full. */
        assert_int_equal(i ? listen(first, 0) : listen(second, 8), 0);
        dial_start(&dial, loop, "localhost", port, on_dialed);
        assert_int_equal(dial_result(loop), CONNECTED);
    }
    (void)close(first);
    (void)close(second);
}

FACT(a_shortage_on_the_node_does_not_count_against_the_container)
{
    assert_int_equal(check_failure(-EMFILE), CHECK_SHORTAGE);
    assert_int_equal(check_failure(-ENOBUFS), CHECK_SHORTAGE);
    assert_int_equal(check_failure(-ECONNREFUSED), CHECK_BAD);
    assert_int_equal(check_failure(-ETIMEDOUT), CHECK_BAD);
}
