/* SPDX-License-Identifier: Apache-2.0 */
#include "correlate.h"

#include "base/limits.h"
#include "fact.h"

static const struct k8s_object_reference pod = { .kind = "Pod", .namespace = "ns", .name = "web", .uid = "u1" };

static enum event_verdict decide(struct correlator *c, const char *reason, const char *message, int64_t second,
                                 struct event_decision *ret)
{
    struct event_decision d;
    const struct event_occurrence o = { .about = &pod,
                                        .type = "Normal",
                                        .reason = reason,
                                        .message = message,
                                        .at = { .wall_ns = 1700000000 * NS_PER_S + second * NS_PER_S,
                                                .boot_ns = second * NS_PER_S } };
    correlator_decide(c, &o, &d);
    enum event_verdict v = d.verdict;
    if (ret)
        *ret = d;
    else
        event_decision_done(&d);
    return v;
}

FACT(the_same_event_counts_up)
{
    struct correlator *c = correlator_new();
    struct event_decision a, b;
    assert_int_equal(decide(c, "Pulled", "image x", 1, &a), EVENT_CREATE);
    assert_int_equal(a.count, 1);
    assert_true(str_has_prefix(a.name, "web."));
    assert_int_equal(decide(c, "Pulled", "image x", 9, &b), EVENT_COUNT);
    assert_int_equal(b.count, 2);
    assert_string_equal(b.name, a.name);
    assert_int_equal(b.first_wall_ns, 1700000001 * NS_PER_S);
    assert_int_equal(decide(c, "Pulled", "image y", 9, NULL), EVENT_CREATE);
    assert_int_equal(decide(c, "Failed", "image x", 9, NULL), EVENT_CREATE);
    correlator_forget(c, a.key);
    assert_int_equal(decide(c, "Pulled", "image x", 10, NULL), EVENT_CREATE);
    event_decision_done(&a);
    event_decision_done(&b);
    correlator_free(c);
}

FACT(news_changes_the_message_of_an_event_alone)
{
    struct correlator *c = correlator_new();
    struct event_decision first, news;
    struct event_occurrence o = {
        .about = &pod, .type = "Normal", .reason = "Pulling", .message = "x: 1 MB", .earlier = "x"
    };
    correlator_decide(c, &o, &news);
    assert_int_equal(news.verdict, EVENT_DROP); /* there is no such event */
    assert_int_equal(decide(c, "Pulling", "x", 1, &first), EVENT_CREATE);
    for (int i = 0; i < 100; i++) {
        correlator_decide(c, &o, &news);
        assert_int_equal(news.verdict, EVENT_COUNT);
        assert_int_equal(news.count, 1);
        assert_string_equal(news.name, first.name);
        assert_string_equal(news.message, "x: 1 MB");
        event_decision_done(&news);
    }
    assert_int_equal(decide(c, "Pulled", "x", 2, NULL), EVENT_CREATE); /* it does not flood */
    event_decision_done(&first);
    correlator_free(c);
}

FACT(many_similar_ones_are_combined)
{
    struct correlator *c = correlator_new();
    char message[32];
    for (int i = 0; i < 9; i++) {
        (void)snprintf(message, sizeof message, "m%d", i);
        assert_int_equal(decide(c, "Unhealthy", message, i, NULL), EVENT_CREATE);
    }
    struct event_decision d;
    assert_int_equal(decide(c, "Unhealthy", "m9", 10, &d), EVENT_CREATE);
    assert_string_equal(d.message, "(combined from similar events): m9");
    event_decision_done(&d);
    assert_int_equal(decide(c, "Unhealthy", "m10", 11, &d), EVENT_COUNT);
    assert_string_equal(d.message, "(combined from similar events): m10");
    event_decision_done(&d);
    assert_int_equal(decide(c, "Unhealthy", "m0", 12, &d), EVENT_COUNT); /* an old one has an event of its own */
    assert_string_equal(d.message, "m0");
    assert_int_equal(d.count, 2);
    event_decision_done(&d);
    assert_int_equal(decide(c, "Unhealthy", "m11", 12 + 601, &d), EVENT_CREATE);
    assert_string_equal(d.message, "m11");
    event_decision_done(&d);
    correlator_free(c);
}

FACT(an_object_that_floods_is_cut_off)
{
    struct correlator *c = correlator_new();
    for (int i = 0; i < 25; i++)
        assert_int_not_equal(decide(c, "BackOff", "again", 1, NULL), EVENT_DROP);
    assert_int_equal(decide(c, "BackOff", "again", 1, NULL), EVENT_DROP);
    assert_int_equal(decide(c, "Other", "new", 1, NULL), EVENT_DROP);
    assert_int_equal(decide(c, "BackOff", "again", 298, NULL), EVENT_DROP);
    assert_int_equal(decide(c, "Other", "new", 303, NULL), EVENT_CREATE);
    correlator_free(c);
}

FACT(what_is_remembered_is_bounded)
{
    struct correlator *c = correlator_new();
    for (int i = 0; i < 5000; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "pod-%d", i);
        struct k8s_object_reference other = { .kind = "Pod", .namespace = "ns", .name = name };
        struct event_decision d;
        correlator_decide(
            c, &(struct event_occurrence){ .about = &other, .type = "Normal", .reason = "R", .message = "m" }, &d);
        assert_int_equal(d.verdict, EVENT_CREATE);
        event_decision_done(&d);
    }
    correlator_free(c);
}

FACT(long_names_still_make_valid_event_names)
{
    struct correlator *c = correlator_new();
    char name[254];
    memset(name, 'a', 253);
    name[253] = 0;
    name[235] = '.';
    struct k8s_object_reference other = { .kind = "Pod", .name = name };
    struct event_decision d;
    correlator_decide(c,
                      &(struct event_occurrence){ .about = &other,
                                                  .type = "Normal",
                                                  .reason = "R",
                                                  .message = "m",
                                                  .at = { .wall_ns = INT64_MAX, .boot_ns = 1 } },
                      &d);
    assert_true(strlen(d.name) <= 253);
    assert_null(strstr(d.name, ".."));
    event_decision_done(&d);
    correlator_free(c);
}

FACT(events_let_a_burst_go_first_but_not_for_long)
{
    const int64_t now_ns = 100 * NS_PER_S, just_ns = now_ns - 30 * NS_PER_MS;

    assert_int_equal(event_wait_ms(just_ns, just_ns, 1, now_ns), 70);
    assert_true(event_wait_ms(now_ns - NS_PER_S, now_ns - 100 * NS_PER_MS, 5, now_ns) <= 0);
    assert_int_equal(event_wait_ms(now_ns - 1990 * NS_PER_MS, just_ns, 5, now_ns), 10);
    assert_true(event_wait_ms(now_ns - 2 * NS_PER_S, just_ns, 5, now_ns) <= 0);
    assert_true(event_wait_ms(just_ns, just_ns, LIMIT_EVENTS_QUEUE / 2, now_ns) <= 0); /* before any is dropped */
}
