/* SPDX-License-Identifier: Apache-2.0 */
/* rlimits.h - the resource limits of setrlimit(2), by name. Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct err;

enum { RLIMITS_COUNT = 16 };
#define RLIMITS_UNLIMITED UINT64_MAX

struct rlimits {
    struct rlimits_entry {
        bool set;
        uint64_t soft, hard;
    } of[RLIMITS_COUNT]; /* indexed by RLIMIT_NOFILE and the like */
};

/* Returns a name such as "RLIMIT_NOFILE". */
const char *rlimits_name(int resource);
/* Returns the resource that "nofile" or "RLIMIT_NOFILE" names, in any case, or -EINVAL. */
int rlimits_find(const char *name, struct err *err);
/* Parses a decimal number, or "unlimited", for which "infinity" and "-1" stand as well. */
int rlimits_parse_value(const char *text, uint64_t *ret, struct err *err);
/* Formats a value for a message, and returns ret. */
enum { RLIMITS_TEXT_BYTES = 24 };
const char *rlimits_format(uint64_t value, char ret[RLIMITS_TEXT_BYTES]);
/* Fails if the limit is set already, or if soft is above hard. */
int rlimits_add(struct rlimits *limits, int resource, uint64_t soft, uint64_t hard, struct err *err);
/* The same for the text of a setting. value is "SOFT:HARD", or one value for both. */
int rlimits_add_text(struct rlimits *limits, const char *name, const char *value, struct err *err);
