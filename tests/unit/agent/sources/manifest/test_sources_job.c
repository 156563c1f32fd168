/* SPDX-License-Identifier: Apache-2.0 */
#include "manifest/workload.h"

#include "fact.h"
#include "k8s/workload.h"

enum { UNSET = -1 };

/* runs: a letter each, Active, Succeeded, Failed. */
static size_t read_runs(const char *text, int32_t restarts, struct job_run *runs)
{
    for (size_t i = 0; text[i]; i++)
        runs[i] = (struct job_run){ .state = text[i] == 'A'   ? JOB_RUN_ACTIVE
                                             : text[i] == 'S' ? JOB_RUN_SUCCEEDED
                                                              : JOB_RUN_FAILED,
                                    .index = (int32_t)i,
                                    .restarts = restarts };
    return strlen(text);
}

FACT(a_job_starts_missing_pods_until_it_is_complete)
{
    static const struct {
        int32_t completions, parallelism, limit;
        const char *runs;
        int32_t restarts;
        enum job_state next;
        int32_t start;
    } cases[] = {
        { UNSET, UNSET, UNSET, "", 0, JOB_RUNS, 1 },
        { UNSET, UNSET, UNSET, "A", 0, JOB_RUNS, 0 },
        { UNSET, UNSET, UNSET, "S", 0, JOB_COMPLETE, 0 },
        { UNSET, UNSET, UNSET, "F", 0, JOB_RUNS, 1 },
        { 5, 2, UNSET, "", 0, JOB_RUNS, 2 },
        { 5, 2, UNSET, "SA", 0, JOB_RUNS, 1 },
        { 5, 2, UNSET, "SSSSA", 0, JOB_RUNS, 0 },
        { 5, 2, UNSET, "SSSSS", 0, JOB_COMPLETE, 0 },
        { 5, 9, UNSET, "SS", 0, JOB_RUNS, 3 },
        { UNSET, 3, UNSET, "", 0, JOB_RUNS, 3 },
        { UNSET, 3, UNSET, "SAA", 0, JOB_RUNS, 0 },
        { UNSET, 3, UNSET, "SSS", 0, JOB_COMPLETE, 0 },
        { UNSET, UNSET, 0, "F", 0, JOB_FAILED, 0 },
        { UNSET, UNSET, 1, "F", 0, JOB_RUNS, 1 },
        { UNSET, UNSET, UNSET, "FFFFFFF", 0, JOB_FAILED, 0 },
        { UNSET, UNSET, 2, "A", 2, JOB_FAILED, 0 },
        { UNSET, 0, UNSET, "", 0, JOB_RUNS, 0 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct k8s_job_spec spec = {
            .completions = { .has = cases[i].completions != UNSET, .value = cases[i].completions },
            .parallelism = { .has = cases[i].parallelism != UNSET, .value = cases[i].parallelism },
            .backoff_limit = { .has = cases[i].limit != UNSET, .value = cases[i].limit },
        };
        struct job_run runs[8];
        int32_t start;
        size_t len = read_runs(cases[i].runs, cases[i].restarts, runs);
        if (job_next(&spec, runs, len, &start) != cases[i].next || start != cases[i].start)
            fail_msg("case %zu (%s): starts %d", i, cases[i].runs, start);
    }
}

static int32_t index_after(const char *text)
{
    struct job_run runs[8] = { { 0 } };
    size_t len = read_runs(text, 0, runs);
    return job_next_index(runs, len);
}

FACT(a_failed_part_is_done_again)
{
    assert_int_equal(index_after(""), 0);
    assert_int_equal(index_after("SFA"), 1);
    assert_int_equal(index_after("SSA"), 3);
}

static int64_t wait_after(const char *text)
{
    struct job_run runs[8] = { { 0 } };
    size_t len = read_runs(text, 0, runs);
    return job_wait_ms(runs, len);
}

FACT(each_failure_doubles_the_wait)
{
    assert_int_equal(wait_after("SA"), 0);
    assert_int_equal(wait_after("F"), 10000);
    assert_int_equal(wait_after("FFF"), 40000);
    assert_int_equal(wait_after("FFFFFFFF"), 600000);
}
