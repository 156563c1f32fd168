/* SPDX-License-Identifier: Apache-2.0 */
/* log_options.h - the options of the kubelet's /containerLogs and of "kubectl logs". Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct err;

enum { LOG_STDOUT = 1, LOG_STDERR = 2 };

struct log_options {
    bool follow;
    uint32_t previous; /* of so many runs before */
    bool timestamps;
    bool has_tail;
    int64_t tail_lines;
    int64_t since_wall_ns; /* 0: from the beginning */
    int64_t limit_bytes;   /* 0: no limit */
    int streams;           /* LOG_STDOUT | LOG_STDERR */
};

void log_options_init(struct log_options *o); /* everything, both streams */

/*
 * One query parameter: follow, previous, timestamps, tailLines, sinceSeconds, sinceTime, limitBytes, stream.
 * now_wall_ns: what sinceSeconds counts back from. Others are ignored, as the kubelet does.
 * -EINVAL: it cannot be read; -ERANGE: it is no value for this one: "tailLines: expected an integer of at least 0, got
 * \"x\"".
 */
int log_options_set(struct log_options *o, const char *name, const char *value, int64_t now_wall_ns, struct err *err);
/* -ERANGE: sinceSeconds and sinceTime exclude each other, and a stream excludes tailLines. */
int log_options_check(const struct log_options *o, bool since_seconds, bool since_time, struct err *err);
