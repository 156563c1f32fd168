/* SPDX-License-Identifier: Apache-2.0 */
/* log_json.h - formats a log line as JSON. Pure. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct log_entry {
    int64_t wall_ns;
    const char *level, *mod, *msg;
    int verbosity;      /* -1: an error, which has none */
    const char *fields; /* as the text format has them: key=value key="quoted value" */
};

/* Writes one object and a newline, and returns their length. A line that is cut to fit is still valid JSON. */
size_t log_json_format(const struct log_entry *entry, char *line, size_t size);
