/* SPDX-License-Identifier: Apache-2.0 */
#include "logs/log_options.h"

#include "base/clock.h"
#include "fact.h"

enum { NOW_S = 1000000 };

static int set(struct log_options *o, const char *name, const char *value, struct err *err)
{
    log_options_init(o);
    return log_options_set(o, name, value, NOW_S * NS_PER_S, err);
}

FACT(without_options_everything_of_both_streams)
{
    struct log_options o;
    log_options_init(&o);
    assert_false(o.follow || o.previous || o.timestamps || o.has_tail);
    assert_int_equal(o.since_wall_ns, 0);
    assert_int_equal(o.limit_bytes, 0);
    assert_int_equal(o.streams, LOG_STDOUT | LOG_STDERR);
}

FACT(a_number_goes_back_as_many_runs)
{
    struct log_options o;
    struct err err = ERR_INIT;
    assert_int_equal(set(&o, "previous", "3", &err), 0);
    assert_int_equal(o.previous, 3);
}

FACT(only_false_and_0_are_false)
{
    static const struct {
        const char *value;
        bool want;
    } cases[] = {
        { NULL, true }, { "", true },       { "true", true },   { "1", true },      { "yes", true },
        { "x", true },  { "false", false }, { "False", false }, { "FALSE", false }, { "0", false },
    };
    struct log_options o;
    struct err err = ERR_INIT;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(set(&o, "follow", cases[i].value, &err), 0);
        assert_int_equal(o.follow, cases[i].want);
        assert_int_equal(set(&o, "previous", cases[i].value, &err), 0);
        assert_int_equal(o.previous, cases[i].want);
        assert_int_equal(set(&o, "timestamps", cases[i].value, &err), 0);
        assert_int_equal(o.timestamps, cases[i].want);
    }
}

FACT(numbers_times_and_streams)
{
    struct log_options o;
    struct err err = ERR_INIT;
    assert_int_equal(set(&o, "tailLines", "0", &err), 0);
    assert_true(o.has_tail);
    assert_int_equal(o.tail_lines, 0);
    assert_int_equal(set(&o, "tailLines", "9223372036854775807", &err), 0);
    assert_int_equal(o.tail_lines, INT64_MAX);
    assert_int_equal(set(&o, "limitBytes", "100000000000", &err), 0);
    assert_int_equal(o.limit_bytes, INT64_C(100000000000));
    assert_int_equal(set(&o, "sinceSeconds", "10", &err), 0);
    assert_int_equal(o.since_wall_ns, (NOW_S - 10) * NS_PER_S);
    assert_int_equal(set(&o, "sinceSeconds", "9000000000", &err), 0); /* longer ago than time itself */
    assert_int_equal(o.since_wall_ns, 1);
    assert_int_equal(set(&o, "sinceTime", "1970-01-01T00:00:02+00:00", &err), 0);
    assert_int_equal(o.since_wall_ns, 2 * NS_PER_S);
    assert_int_equal(set(&o, "stream", "Stdout", &err), 0);
    assert_int_equal(o.streams, LOG_STDOUT);
    assert_int_equal(set(&o, "stream", "Stderr", &err), 0);
    assert_int_equal(o.streams, LOG_STDERR);
    assert_int_equal(set(&o, "stream", "All", &err), 0);
    assert_int_equal(o.streams, LOG_STDOUT | LOG_STDERR);
    assert_int_equal(set(&o, "insecureSkipTLSVerifyBackend", "true", &err), 0);
}

FACT(invalid_values_are_refused)
{
    static const struct {
        const char *name, *value, *message;
        int code;
    } cases[] = {
        { "tailLines", "x", "tailLines: expected an integer of at least 0, got \"x\"", -EINVAL },
        { "tailLines", "-1", "tailLines: expected an integer of at least 0, got \"-1\"", -ERANGE },
        { "tailLines", "", "tailLines: expected an integer of at least 0, got \"\"", -EINVAL },
        { "limitBytes", "0", "limitBytes: expected an integer of at least 1, got \"0\"", -ERANGE },
        { "sinceSeconds", "0", "sinceSeconds: expected an integer of at least 1, got \"0\"", -ERANGE },
        { "sinceSeconds", "1e3", "sinceSeconds: expected an integer of at least 1, got \"1e3\"", -EINVAL },
        { "sinceSeconds", "9223372036854775807",
          "sinceSeconds: expected an integer of at least 1, got \"9223372036854775807\"", -ERANGE },
        { "sinceTime", "yesterday", "sinceTime: expected a time such as 2026-01-02T03:04:05Z, got \"yesterday\"",
          -EINVAL },
        { "sinceTime", NULL, "sinceTime: expected a time such as 2026-01-02T03:04:05Z, got \"\"", -EINVAL },
        { "stream", "stdout", "stream: expected All, Stdout or Stderr, got \"stdout\"", -ERANGE },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct log_options o;
        struct err err = ERR_INIT;
        assert_int_equal(set(&o, cases[i].name, cases[i].value, &err), cases[i].code);
        assert_string_equal(err.msg, cases[i].message);
        assert_false(o.has_tail);
    }
}

FACT(options_that_exclude_each_other)
{
    struct log_options o;
    struct err err = ERR_INIT;
    log_options_init(&o);
    assert_int_equal(log_options_check(&o, true, false, &err), 0);
    assert_int_equal(log_options_check(&o, false, true, &err), 0);
    assert_int_equal(log_options_check(&o, true, true, &err), -ERANGE);
    assert_int_equal(set(&o, "tailLines", "3", &err), 0);
    assert_int_equal(log_options_check(&o, false, false, &err), 0);
    o.streams = LOG_STDERR;
    assert_int_equal(log_options_check(&o, false, false, &err), -ERANGE);
}
