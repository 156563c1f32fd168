/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "kernel/conntrack.h"

#define END(a, b, c, d, port) ((struct ip_endpoint){ { 4, { a, b, c, d } }, port })

FACT(flows_to_a_service_need_a_current_target)
{
    const struct ip_endpoint pod = END(10, 85, 0, 2, 5353), ipv6 = { ip_address_parse("fd00::1"), 30053 };
    const struct {
        struct conntrack_flow one;
        bool here, fits;
    } rows[] = {
        { { END(10, 96, 0, 10, 53), END(10, 85, 0, 2, 5353) }, false, true },
        { { END(10, 96, 0, 10, 53), END(10, 85, 0, 3, 5353) }, false, false }, /* has gone */
        { { END(10, 96, 0, 10, 53), END(10, 96, 0, 10, 53) }, false, false },  /* began when nobody served */
        { { END(10, 96, 0, 11, 53), END(10, 85, 0, 2, 5353) }, false, false }, /* nobody serves any more */
        { { END(10, 96, 0, 12, 53), END(10, 85, 0, 3, 5353) }, false, true },  /* no service of UDP */
        { { END(192, 0, 2, 1, 30053), END(10, 85, 0, 2, 5353) }, true, true }, /* by a port of this node */
        { { END(192, 0, 2, 1, 30053), END(10, 85, 0, 3, 5353) }, true, false },
        { { END(192, 0, 2, 1, 30053), END(192, 0, 2, 1, 30053) }, true, false }, /* began before the service */
        { { END(192, 0, 2, 9, 30053), END(192, 0, 2, 9, 30053) }, false, true }, /* that port of another machine */
        { { END(10, 96, 0, 99, 30053), END(10, 85, 0, 3, 5353) }, false, true }, /* somebody else's translation */
        { { END(192, 0, 2, 9, 53), END(192, 0, 2, 9, 53) }, false, true },
        { { ipv6, ipv6 }, true, true }, /* The node port is only for IPv4. */
    };
    AUTO(conntrack_flows_done) struct conntrack_flows c = { 0 };

    conntrack_flows_add(&c, END(10, 96, 0, 10, 53), &pod, 1);
    conntrack_flows_add(&c, END(10, 96, 0, 11, 53), NULL, 0);
    conntrack_flows_add(&c, END(0, 0, 0, 0, 30053), &pod, 1);
    conntrack_flows_sort(&c);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (conntrack_flow_fits(&c, rows[i].one, rows[i].here) != rows[i].fits)
            fail_msg("row %zu", i);
}
