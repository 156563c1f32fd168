/* SPDX-License-Identifier: Apache-2.0 */
#include "logs/log_stream.h"

#include <fcntl.h>

#include "base/file.h"
#include "fact.h"

FACT(the_tail_is_limited_by_lines_and_bytes)
{
#define R "2026-01-01T00:00:00.0Z stdout "
    static const struct {
        const char *log;
        int64_t lines;
        size_t max_bytes;
        const char *want;
    } cases[] = {
        { "", 80, 2048, "" },
        { R "F one\n" R "P t\n" R "P w\n" R "F o\n" R "F \n", 80, 2048, "one\ntwo\n\n" },
        { R "F one\n" R "P t\n" R "P w\n" R "F o\n" R "F \n", 2, 2048, "two\n\n" },
        { R "F one\n" R "P t\n" R "P w\n" R "F o\n" R "F \n", 80, 4, "wo\n\n" },
        { "rubbish\n" R "P panic: no luck\n", 80, 2048, "panic: no luck" },
    };
    AUTO(free) char *path = xasprintf("%s/0.log", fact_folder());

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(file_write_atomic(AT_FDCWD, path, cases[i].log, strlen(cases[i].log), 0600, 0, NULL), 0);
        AUTO(free) char *text = log_tail(path, cases[i].lines, cases[i].max_bytes);
        assert_string_equal(text, cases[i].want);
    }
}

/* The records of stdout and stderr are interleaved at random. */
FACT(the_last_lines_may_be_of_either_stream)
{
    unsigned state = 1;
    for (unsigned round = 0; round < 60; round++) {
        AUTO(buf_done) struct buf log = BUF_TEXT;
        for (unsigned i = 0, n = round * 3; i <= n + 1; i++) {
            state = state * 1103515245 + 12345;
            const unsigned dice = state >> 16;
            const bool err = i < n ? dice & 1 : i == n; /* The last two records end the lines of both streams. */
            buf_printf(&log, "2026-01-01T00:00:00Z std%s %c %u%.*s\n", err ? "err" : "out",
                       i < n && dice & 6 ? 'P' : 'F', i, (int)(dice % 60),
                       "------------------------------------------------------------");
        }
        const char *path = fact_file("0.log", buf_str(&log));
        AUTO(free) char *all = log_tail(path, INT64_MAX, 1 << 20);
        const char *from = all + strlen(all);
        for (int64_t lines = 0; from >= all; lines++) {
            AUTO(free) char *text = log_tail(path, lines, 1 << 20);
            if (strcmp(text, from) != 0)
                fail_msg("round %u, %lld lines:\n%s\ninstead of\n%s", round, (long long)lines, text, from);
            if (from == all)
                break;
            for (from--; from > all && from[-1] != '\n'; from--)
                ;
        }
    }
}

FACT(nul_bytes_are_dropped)
{
    static const char log[] = R "F a\0b\n";
    AUTO(free) char *path = xasprintf("%s/0.log", fact_folder());
    assert_int_equal(file_write_atomic(AT_FDCWD, path, log, sizeof(log) - 1, 0600, 0, NULL), 0);
    AUTO(free) char *text = log_tail(path, 80, 2048);
    assert_string_equal(text, "ab\n");
}

FACT(an_absent_log_is_empty)
{
    AUTO(free) char *text = log_tail("/tmp/no/such/0.log", 80, 2048);
    assert_string_equal(text, "");
}
