/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metric_labels.h - the labels of a sample in the text format of Prometheus.
 *
 * Prometheus drops a whole page that has one malformed line, and pods choose some label values. So every label is
 * written by these functions, which escape the value and replace invalid UTF-8. tests/lint/check.py rejects the text
 * of a label in any other file that writes metrics.
 *
 *     metric_series(out, "requests_total", "code", code, "method", method);
 *     buf_printf(out, " %llu\n", count);
 */
#pragma once

#include "base/buf.h"

/* The arguments are pairs of a label's name and its value. A NULL value is written as an empty one. */
#define METRIC_PAIRS(...) ((const char *const[]){ __VA_ARGS__, NULL })
/* Writes a="1",b="2". */
#define metric_labels(out, ...) metric_write_labels((out), METRIC_PAIRS(__VA_ARGS__))
/* Writes name{a="1",b="2"}. */
#define metric_series(out, name, ...) metric_write_series((out), (name), METRIC_PAIRS(__VA_ARGS__))

void metric_write_labels(struct buf *out, const char *const *pairs);
void metric_write_series(struct buf *out, const char *name, const char *const *pairs);
