/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "k8s/backoff.h"

FACT(credentials_are_renewed_in_time_and_not_too_often)
{
    static const struct renewal token = { 800, 800, 10000, 15000, 86400000 },
                                certificate = { 700, 900, 0, 10000, INT64_MAX };
    static const struct {
        const struct renewal *r;
        int64_t life_ms;
        uint64_t chance;
        int64_t wait_ms;
    } cases[] = {
        { &token, 3607000, 0, 2885600 },
        { &token, 3607000, 1024 * 10000, 2875600 },
        { &token, INT64_C(400000000000), 0, 86400000 },
        { &token, 20000, 0, 16000 },
        { &token, 1000, 0, 15000 },
        { &token, -7200000, 0, 15000 }, /* a wrong clock */
        { &certificate, 1000000, 0, 700000 },
        { &certificate, 1000000, 200, 900000 },
        { &certificate, 1000000, 201, 700000 },
        { &certificate, 3000, 0, 10000 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(renewal_after_ms(cases[i].r, cases[i].life_ms, cases[i].chance), cases[i].wait_ms);
}
