/* SPDX-License-Identifier: Apache-2.0 */
/* test_dial.c - messages of failed connections, which people search for. */
#include <errno.h>

#include "check_private.h"
#include "fact.h"

FACT(failed_connections_have_the_kubelets_messages)
{
    static const struct {
        const char *authority;
        struct err err;
        const char *words; /* NULL: those of the error */
    } cases[] = {
        { "10.0.0.1:80", { .code = -ECONNREFUSED }, "dial tcp 10.0.0.1:80: connect: connection refused" },
        { "10.0.0.1:80", { .code = -EHOSTUNREACH }, "dial tcp 10.0.0.1:80: connect: no route to host" },
        { "a.b:80", { .code = -EHOSTUNREACH }, "dial tcp: lookup a.b: no such host" },
        { "10.0.0.1:80",
          { .code = -EPROTO, .msg = "gnutls_handshake() failed: An unexpected TLS packet was received." },
          "http: server gave HTTP response to HTTPS client" },
        { "10.0.0.1:80", { .code = -EPROTO, .msg = "no cipher in common" }, NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *words = check_dial_error(cases[i].authority, &cases[i].err);
        assert_true(str_eq(words, cases[i].words));
    }
}

FACT(a_shortage_on_the_node_does_not_count_against_the_container)
{
    assert_int_equal(check_failure(-EMFILE), CHECK_SHORTAGE);
    assert_int_equal(check_failure(-ENOBUFS), CHECK_SHORTAGE);
    assert_int_equal(check_failure(-ECONNREFUSED), CHECK_BAD);
    assert_int_equal(check_failure(-ETIMEDOUT), CHECK_BAD);
}
