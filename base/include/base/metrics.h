/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics.h - counters and histograms, kept where things happen, and written as Prometheus reads them.
 *
 * A metric is a static object beside the code that it is about. It has no name of its own: whoever writes the page
 * names it. Any thread may note.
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
    double most;
    const char *text; /* as the page has it: the same on all nodes, or they cannot be added up */
};
#define LE(x) \
    {         \
        x, #x \
    }

struct metric_row {
    char *values[METRIC_LABELS_MAX];
    double sum;     /* a counter has this alone */
    uint64_t *less; /* of a histogram: how many were within each bound, and all */
};
struct metric {
    const char *labels;                /* "code,method"; "": none */
    const struct metric_bound *bounds; /* of a histogram, ascending; { 0 } ends them. NULL: a counter */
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
extern const struct metric_bound metric_seconds[]; /* 0.005 … 10, the usual ones */

/* Values of the labels follow, in their order: few different ones, since each combination stays for good. */
#define metric_count(m, ...)            metric_note((m), 1, (const char *const[]){ __VA_ARGS__ })
#define metric_observe(m, seconds, ...) metric_note((m), (seconds), (const char *const[]){ __VA_ARGS__ })
/* Makes it appear with 0, so that the first event is seen as a change. */
#define metric_expect(m, ...) metric_row((m), (const char *const[]){ __VA_ARGS__ })
void metric_note(struct metric *m, double value, const char *const *values);
void metric_row(struct metric *m, const char *const *values);

void metric_write(struct metric *m, const char *name, const char *help, struct buf *out);
void metric_head(struct buf *out, const char *name, const char *type, const char *help);
