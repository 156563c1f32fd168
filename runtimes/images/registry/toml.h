/* SPDX-License-Identifier: Apache-2.0 */
/*
 * toml.h - a TOML reader that keeps the order of keys and the line of each value. It is pure.
 *
 * The reader accepts a byte order mark, any line ending, and any encoding in comments. It recognizes numbers and dates
 * but does not check or convert them.
 *
 * Spec: TOML 1.1
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/limits.h"

enum toml_type { TOML_TABLE, TOML_ARRAY, TOML_STRING, TOML_BOOLEAN, TOML_NUMBER_OR_DATE };

/* The syntax that created a table or an array decides which syntax may extend it. */
enum toml_origin { TOML_INLINE, TOML_HEADER, TOML_HEADER_PARENT, TOML_DOTTED_KEY };

struct toml_value {
    enum toml_type type;
    unsigned line;
    const char *key; /* It is NULL for the root and for the elements of an array. */
    const char *string;
    bool boolean;
    struct toml_value *first, *next; /* These are the first child and the next sibling. */
    /* private */
    struct toml_value *last;
    enum toml_origin origin;
};

/* Returns the root table in the arena. An error begins with "FILE_NAME:LINE: " and quotes no value, because a value may
 * be a secret. */
int toml_parse(const char *file_name, const char *text, size_t len, struct arena *arena, const struct toml_value **ret,
               struct err *err);
