/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics.h - counters and histograms in the Prometheus text format.
 *
 * A metric is a static object next to the code that it measures. It gets its name from the caller of metric_write().
 * Any thread may record values.
 *
 *     struct metric requests = METRIC_COUNTER("code,method");
 *     metric_count(&requests, "200", "GET");
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

enum { METRIC_LABELS_MAX = 4 };

struct metric_bound {
    double upper;
    const char *text; /* The "le" label must be identical on all nodes, or buckets cannot be aggregated. */
};
#define LE(x) \
    {         \
        x, #x \
    }

struct metric_row {
    char *values[METRIC_LABELS_MAX];
    double sum;        /* A counter uses only this member. */
    uint64_t *buckets; /* A histogram has a cumulative count for each bound, and then the total. */
};
struct metric {
    const char *labels;                /* These are the label names, such as "code,method", or "". */
    const struct metric_bound *bounds; /* The bounds ascend and end with { 0 }. A counter has NULL. */
    struct metric_row *rows;
    size_t len, cap;
};

#define METRIC_COUNTER(names) \
    {                         \
        .labels = (names)     \
    }
#define METRIC_HISTOGRAM(names, limits)       \
    {                                         \
        .labels = (names), .bounds = (limits) \
    }
extern const struct metric_bound metric_seconds[]; /* These are the default buckets, from 0.005 to 10. */

/* The label values follow in order. Keep their cardinality low, because a series is never removed. */
#define metric_count(m, ...)            metric_record((m), 1, (const char *const[]){ __VA_ARGS__ })
#define metric_observe(m, seconds, ...) metric_record((m), (seconds), (const char *const[]){ __VA_ARGS__ })
/* Creates the series with the value 0, so that the first event shows as an increase. */
#define metric_expect(m, ...) metric_row((m), (const char *const[]){ __VA_ARGS__ })
void metric_record(struct metric *m, double value, const char *const *values);
void metric_row(struct metric *m, const char *const *values);

void metric_write(struct metric *m, const char *name, const char *help, struct buf *out);
void metric_head(struct buf *out, const char *name, const char *type, const char *help);
