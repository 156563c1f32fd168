/* SPDX-License-Identifier: Apache-2.0 */
/* test_dial.c - connections that fail because of the node. */
#include <errno.h>
#include <sys/resource.h>

#include "check_private.h"
#include "dial.h"
#include "fact.h"

static int dial_error;

static void on_dialed(struct dial *d, int fd, const struct err *err)
{
    (void)d;
    assert_int_equal(fd, -1);
    dial_error = err->code;
}

FACT(a_lack_of_descriptors_is_reported_for_addresses_and_names)
{
    static const char *const hosts[] = { "127.0.0.1", "localhost" };
    AUTO(loop_free) struct loop *loop = NULL;
    struct rlimit old;
    struct dial dial;

    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &old), 0);
    for (size_t i = 0; i < ARRAY_LEN(hosts); i++) {
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, old.rlim_max }), 0);
        dial_start(&dial, loop, hosts[i], 0, on_dialed);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &old), 0);
        for (dial_error = 0; !dial_error;)
            (void)loop_once(loop, 1000);
        assert_int_equal(dial_error, -EMFILE);
    }
}

FACT(a_shortage_on_the_node_does_not_count_against_the_container)
{
    assert_int_equal(check_failure(-EMFILE), CHECK_SHORTAGE);
    assert_int_equal(check_failure(-ENOBUFS), CHECK_SHORTAGE);
    assert_int_equal(check_failure(-ECONNREFUSED), CHECK_BAD);
    assert_int_equal(check_failure(-ETIMEDOUT), CHECK_BAD);
}
