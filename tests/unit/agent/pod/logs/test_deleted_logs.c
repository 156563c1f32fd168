/* SPDX-License-Identifier: Apache-2.0 */
#include "logs/deleted_logs.h"

#include <fcntl.h>

#include "base/file.h"
#include "base/now.h"
#include "fact.h"

FACT(the_oldest_logs_expire_first)
{
    static const struct {
        int64_t age_s[3], bytes[3];
        const char *expired;
        int64_t next_ms;
    } cases[] = {
        { { 0, 10, 59 }, { 30, 30, 40 }, "---", 1000 },  { { 0, 10, 60 }, { 1, 1, 1 }, "--x", 50000 },
        { { 0, 10, 20 }, { 60, 60, 1 }, "-xx", 60000 },  { { 0, 10, 20 }, { 101, 50, 50 }, "x--", 40000 },
        { { -999, -1, 70 }, { 1, 1, 1 }, "x-x", 61000 }, { { 60, 70, 80 }, { 1, 1, 1 }, "xxx", 0 },
    };
    const struct deleted_logs_limits limits = { .max_age_ms = 60000, .max_bytes = 100 };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct deleted_pod items[3];

        for (size_t k = 0; k < ARRAY_LEN(items); k++)
            items[k] =
                (struct deleted_pod){ .deleted_wall_ns = -cases[i].age_s[k] * NS_PER_S, .bytes = cases[i].bytes[k] };
        assert_int_equal(deleted_logs_expire(&(struct deleted_pods){ items, 3, 3 }, &limits, 0), cases[i].next_ms);
        for (size_t k = 0; k < ARRAY_LEN(items); k++)
            assert_int_equal(items[k].is_expired, cases[i].expired[k] == 'x');
    }
}

FACT(a_restart_does_not_extend_a_grace_period)
{
    static const struct {
        int64_t age_s, left_ms;
    } cases[] = { { 0, 90000 }, { 89, 1000 }, { 90, 0 }, { 9999, 0 }, { -9999, 90000 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(deleted_logs_grace_left_ms(90000, 0, cases[i].age_s * NS_PER_S), cases[i].left_ms);
}

FACT(the_number_of_pods_is_limited)
{
    static struct deleted_pod items[DELETED_PODS_MAX + 1];

    (void)deleted_logs_expire(&(struct deleted_pods){ .items = items, .len = ARRAY_LEN(items) },
                              &(struct deleted_logs_limits){ 1, 1 }, 0);
    assert_false(items[DELETED_PODS_MAX - 1].is_expired);
    assert_true(items[DELETED_PODS_MAX].is_expired);
}

/* The log's only line is its own name. */
static void write_named_log(const char *name)
{
    AUTO(free) char *line = xasprintf("2026-01-01T00:00:00.000000000Z stdout F %s\n", name);

    assert_int_equal(path_mkdirs_parent(fact_path("%s", name), 0700, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("%s", name), line, strlen(line), 0600, 0, NULL), 0);
}

static void delete_pod_at(const char *name, int64_t seconds)
{
    struct err err = ERR_INIT;

    assert_int_equal(deleted_logs_add(fact_folder(), fact_path("%s", name), seconds * NS_PER_S, &err), 0);
    assert_false(path_exists(fact_path("%s", name)));
}

static void expect_printed(const struct deleted_pod *pod, const char *container, uint32_t previous, const char *wanted)
{
    AUTO(close) int fd = open(fact_path("out"), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct log_options options;
    struct err err = ERR_INIT;

    log_options_init(&options);
    options.previous = previous;
    const int r = deleted_logs_print(pod, container, &options, fd, &err);

    assert_int_equal(file_read(AT_FDCWD, fact_path("out"), &text, NULL), 0);
    assert_string_equal(r < 0 ? err.msg : buf_str(&text), wanted);
}

FACT(retained_logs_are_listed_printed_and_pruned)
{
    AUTO(deleted_pods_done) struct deleted_pods pods = { .len = 0 };
    struct err err = ERR_INIT;

    write_named_log("ns_web_1/replaced/0.log");
    delete_pod_at("ns_web_1", 50);
    write_named_log("ns_web_1/app/9.log");
    write_named_log("ns_web_1/app/10.log");
    delete_pod_at("ns_web_1", 100);
    delete_pod_at("ns_web_1", 999); /* An agent that was killed repeats the step. */
    write_named_log("ns_web_2/app/0.log");
    write_named_log("ns_web_2/proxy/0.log");
    delete_pod_at("ns_web_2", 200);

    assert_int_equal(deleted_logs_list(fact_folder(), &pods, &err), 0);
    assert_int_equal(pods.len, 2);
    expect_printed(&pods.items[0], "proxy", 0, "ns_web_2/proxy/0.log\n");
    expect_printed(&pods.items[0], NULL, 0, "choose a container of the deleted pod \"web\" with -c: app,proxy");
    expect_printed(&pods.items[1], "..", 0, "choose a container of the deleted pod \"web\" with -c: app");
    expect_printed(&pods.items[1], NULL, 0, "ns_web_1/app/10.log\n");
    expect_printed(&pods.items[1], NULL, 1, "ns_web_1/app/9.log\n");
    expect_printed(&pods.items[1], NULL, 11, "container \"app\" of the deleted pod \"web\" has no log of that run");

    write_named_log(DELETED_LOGS_DIR "/.trash/app/0.log");
    assert_int_equal(
        deleted_logs_prune(fact_folder(), &(struct deleted_logs_limits){ 60000, INT64_MAX }, 210 * NS_PER_S, &err),
        50000);
    assert_true(path_exists(pods.items[0].path));
    assert_false(path_exists(pods.items[1].path));
    assert_false(path_exists(fact_path(DELETED_LOGS_DIR "/.trash")));
}
