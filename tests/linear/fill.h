/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fill.h - writes API objects in which one string, list or map is large.
 *
 * The fields come from the type's table, so a new field is covered without a change here. Each field is set alone, and
 * is grown in each way that it has: its own text or entries, and each list that it is in.
 */
#pragma once

#include <stddef.h>

#include "base/buf.h"
#include "base/json.h"

enum { FILL_DEPTH_MAX = 16 };

enum fill_use {
    FILL_ON_DEMAND, /* The field is set if it is required, or if it is the one that the case is about. */
    FILL_ALWAYS,
    FILL_FALLBACK, /* It is set unless the case is about another optional record of the same parent, as in a union. */
};

/* What a generic value cannot get right. In a value, '#' becomes the index in the grown list, '@' an IPv4 address that
 * follows from that index, and '%' the key of the nearest list. */
struct fill_hint {
    const char *type; /* the name of the record's type; NULL: any */
    const char *key;
    const char *value; /* JSON in single quotes, or for a map its key; NULL: a generic one. For a list, one element. */
    enum fill_use use;
    const char *follows; /* Keys with spaces around them. If a list with such a key grows, this one grows too. */
};

struct fill_case {
    const struct json_type *type;
    const struct fill_hint *hints; /* up to one without a key */
    const struct json_field *path[FILL_DEPTH_MAX];
    size_t path_len;
    size_t grown;        /* the index in path of the list or map that grows */
    const char *pattern; /* If it is not NULL, no list grows, and the last field is a repetition of this text. */
};

void fill_each_case(const struct json_type *type, const struct fill_hint *hints,
                    void (*fn)(void *user, const struct fill_case *c), void *user);
/* Such as "spec.containers[].env[*].name" for a grown list, or "spec.hostname=a/" for a string. The caller frees it. */
char *fill_case_name(const struct fill_case *c);
/* size is the number of elements, or of repetitions of the pattern. */
void fill_write(const struct fill_case *c, size_t size, struct buf *out);
/* Writes a hint's value. */
void fill_write_text(const char *text, size_t index, const char *list, struct buf *out);
