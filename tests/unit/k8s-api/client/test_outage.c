/* SPDX-License-Identifier: Apache-2.0 */
/* test_outage.c - the error that the watches get while they wait for the end of an outage. */
#include "outage.h"

#include <errno.h>

#include "base/mem.h"
#include "fact.h"

struct waiter {
    struct outage_wait wait;
    struct loop *loop;
    struct err err;
};

static void on_turn(struct outage_wait *wait, const struct err *err)
{
    struct waiter *w = container_of(wait, struct waiter, wait);

    assert_non_null(err);
    err_copy(&w->err, err);
    loop_stop(w->loop);
}

/* Returns the error that a waiting watch gets when the request of another fails with this message. */
static struct err error_of_waiter(const char *message)
{
    AUTO(loop_free) struct loop *loop = NULL;
    struct outage_wait probe = { .fn = on_turn };
    struct err failure = ERR_INIT;
    struct outage o;

    assert_int_equal(loop_new(&loop, NULL), 0);
    struct waiter w = { .wait.fn = on_turn, .loop = loop };
    list_init(&probe.node);
    list_init(&w.wait.node);
    outage_init(&o, loop);
    (void)err_set(&failure, -ECONNREFUSED, "%s", message);

    outage_note_failure(&o, &probe, false, &failure);
    loop_timer_stop(&o.timer); /* The back-off has passed, so the next request is the probe. */
    assert_true(outage_admit(&o, &probe));
    assert_false(outage_admit(&o, &w.wait));
    outage_note_failure(&o, &probe, false, &failure);
    loop_timer_stop(&o.timer);
    loop_run(loop);
    outage_done(&o);
    return w.err;
}

FACT(a_waiter_gets_the_server_and_the_reason_but_not_the_path_of_another_request)
{
    static const struct {
        const char *failure, *shared;
    } cases[] = {
        { "GET https://10.0.0.1:6443/api/v1/namespaces/a/configmaps: Connection refused",
          "https://10.0.0.1:6443: Connection refused" },
        { "PUT http://[::1]:8080/apis/leases/n: tls: cannot read /etc/ca.crt",
          "http://[::1]:8080: tls: cannot read /etc/ca.crt" },
        { "GET https://api: cannot read /etc/ca.crt", "GET https://api: cannot read /etc/ca.crt" },
        { "no response from https://api/x: too late", "no response from https://api/x: too late" },
        { "timeout", "timeout" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct err err = error_of_waiter(cases[i].failure);

        assert_int_equal(err.code, -ECONNREFUSED);
        assert_string_equal(err.msg, cases[i].shared);
    }
}
