/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/pull_progress.h"

#include "fact.h"

FACT(the_progress_names_bytes_rate_and_the_time_left_where_it_is_known)
{
    static const struct {
        uint64_t earlier_mb, done_mb, total_mb;
        const char *text;
    } cases[] = {
        { 10, 120, 450, "120.0 of 450.0 MB, 11.0 MB/s, about 30s left" },
        { 0, 10, 610, "10.0 of 610.0 MB, 1.0 MB/s, about 10m left" },
        { 0, 1, 1081, "1.0 of 1081.0 MB, 0.1 MB/s, about 3h left" },
        { 50, 50, 450, "50.0 of 450.0 MB, 0.0 MB/s" },
        { 90, 20, 450, "20.0 of 450.0 MB, 0.0 MB/s" },
        { 0, 450, 450, "450.0 of 450.0 MB, 45.0 MB/s" },
        { 0, 0, 0, "0.0 MB, 0.0 MB/s" },
    };
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const uint64_t mb = 1000000;

        assert_string_equal(
            pull_progress_text(cases[i].done_mb * mb, cases[i].total_mb * mb, cases[i].earlier_mb * mb, 10000, arena),
            cases[i].text);
    }
}
