/* SPDX-License-Identifier: Apache-2.0 */
#include "base/metric_labels.h"
#include "base/metrics.h"
#include "fact.h"

static void assert_text(struct metric *m, const char *text)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    metric_write(m, "m", "Help.", &out);
    assert_string_equal(buf_str(&out), text);
}

FACT(counters_are_exported_before_the_first_event)
{
    static struct metric plain = METRIC_COUNTER(""), labelled = METRIC_COUNTER("code,method");

    assert_text(&plain, "# HELP m Help.\n# TYPE m counter\nm 0\n");
    assert_text(&labelled, "# HELP m Help.\n# TYPE m counter\n");
    metric_expect(&labelled, "200", "GET");
    metric_count(&labelled, "a\"b\\c\nd", "GET");
    metric_count(&labelled, "a\"b\\c\nd", "GET");
    assert_text(&labelled, "# HELP m Help.\n# TYPE m counter\nm{code=\"200\",method=\"GET\"} 0\n"
                           "m{code=\"a\\\"b\\\\c\\nd\",method=\"GET\"} 2\n");
}

FACT(histogram_buckets_are_cumulative)
{
    static const struct metric_bound bounds[] = { LE(0.5), LE(3.0517578125), { .text = NULL } };
    static struct metric m = METRIC_HISTOGRAM("of", bounds);

    metric_observe(&m, 0.5, "x");
    metric_observe(&m, 1, "x");
    metric_observe(&m, 4, "x");
    assert_text(&m, "# HELP m Help.\n# TYPE m histogram\n"
                    "m_bucket{of=\"x\",le=\"0.5\"} 1\nm_bucket{of=\"x\",le=\"3.0517578125\"} 2\n"
                    "m_bucket{of=\"x\",le=\"+Inf\"} 3\nm_sum{of=\"x\"} 5.5\nm_count{of=\"x\"} 3\n");
}

FACT(an_unlabelled_histogram_has_only_the_le_label)
{
    static const struct metric_bound bounds[] = { LE(1), { .text = NULL } };
    static struct metric m = METRIC_HISTOGRAM("", bounds);

    assert_text(&m, "# HELP m Help.\n# TYPE m histogram\nm_bucket{le=\"1\"} 0\nm_bucket{le=\"+Inf\"} 0\nm_sum 0\n"
                    "m_count 0\n");
}

FACT(label_values_are_escaped_and_valid_utf8)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    metric_series(&out, "m", "quote", "a\"b\\\n", "bytes", "c\xff\xc3\xa4\xc3", "none", NULL);
    assert_string_equal(buf_str(&out),
                        "m{quote=\"a\\\"b\\\\\\n\",bytes=\"c\xef\xbf\xbd\xc3\xa4\xef\xbf\xbd\",none=\"\"}");
}
