/* SPDX-License-Identifier: Apache-2.0 */
#include "base/backoff.h"
#include "fact.h"

FACT(it_doubles_up_to_its_maximum)
{
    static const int64_t want_ms[] = { 800, 1600, 3200, 6400, 12800, 25600, 30000, 30000 };
    struct backoff b = { .first_ms = 800, .max_ms = 30000 };
    for (size_t i = 0; i < sizeof want_ms / sizeof want_ms[0]; i++)
        assert_int_equal(backoff_next_ms(&b, 12345), want_ms[i]);
    for (int i = 0; i < 5000; i++)
        assert_int_equal(backoff_next_ms(&b, UINT64_MAX), 30000);
    backoff_reset(&b);
    assert_int_equal(backoff_next_ms(&b, 0), 800);
}

FACT(jitter_only_lengthens_and_is_bounded)
{
    for (uint64_t chance = 0; chance < 5000; chance += 7) {
        struct backoff b = { .first_ms = 800, .max_ms = 30000, .jitter_percent = 100 };
        int64_t wait_ms = backoff_next_ms(&b, chance);
        assert_in_range(wait_ms, 800, 1600);
    }
}

FACT(the_delay_never_overflows)
{
    assert_int_equal(backoff_delay_ms(200, INT64_MAX, 3), 1600);
    assert_int_equal(backoff_delay_ms(200, 100, 0), 100);
    for (unsigned doublings = 56; doublings < 70; doublings++)
        assert_int_equal(backoff_delay_ms(200, INT64_MAX, doublings), INT64_MAX);
}

FACT(a_lagging_peer_is_retried_soon_but_not_in_a_tight_loop)
{
    static const int64_t attempts_ms[] = { 0, 4, 8, 16, 32, 64, 114, 164 };

    for (size_t i = 1; i < sizeof(attempts_ms) / sizeof(attempts_ms[0]); i++)
        assert_int_equal(attempts_ms[i - 1] + backoff_catch_up_ms(attempts_ms[i - 1]), attempts_ms[i]);
}
