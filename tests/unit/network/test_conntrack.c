/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack.h"
#include "fact.h"

#define END(a, b, c, d, port) ((uint64_t)((uint32_t)(a) << 24 | (b) << 16 | (c) << 8 | (d)) << 16 | (port))

FACT(flows_to_a_service_need_a_current_target)
{
    static const struct rt_service_target pod = { "10.85.0.2", 5353 };
    static const struct rt_service services[] = { { "10.96.0.10", RT_UDP, 53, 0, false, &pod, 1, false },
                                                  { "10.96.0.11", RT_UDP, 53, 0, false, NULL, 0, false },
                                                  { "10.96.0.12", RT_TCP, 53, 0, false, &pod, 1, false },
                                                  { NULL, RT_UDP, 30053, 0, false, &pod, 1, false } };
    static const struct {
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
    };
    AUTO(conntrack_flows_done) struct conntrack_flows c = { 0 };

    conntrack_flows_of(services, ARRAY_LEN(services), &c);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (conntrack_flow_fits(&c, rows[i].one, rows[i].here) != rows[i].fits)
            fail_msg("row %zu", i);
}
