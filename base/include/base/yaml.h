/* SPDX-License-Identifier: Apache-2.0 */
/*
 * yaml.h - reads YAML or JSON files, document by document, as a tree with line numbers or as JSON text.
 *
 * Scalars are read as every Kubernetes tool reads them (YAML 1.1 as Go's yaml.v2 does): yes/no/on/off are booleans,
 * 0644 is octal, integers are exact. A document that is JSON is read as JSON, with all that its strings may hold. Text
 * is UTF-8, or UTF-16 as Windows writes it, with any line ends.
 *
 * Anchors, aliases and merge keys are unfolded, within LIMIT_YAML_VALUES. Refused, with the line: tags beyond the core
 * ones, duplicate keys (but see yaml_reader_last_counts()), nesting deeper than LIMIT_JSON_DEPTH, numbers that JSON
 * cannot hold. Keys that are numbers or booleans become strings. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/cleanup.h"

struct err;
struct yaml_reader;

enum yaml_outcome { YAML_END = 1 };

enum yaml_kind {
    YAML_STRING,
    YAML_NULL,
    YAML_BOOL,
    YAML_INT,
    YAML_FLOAT,
    YAML_NOT_FINITE, /* in no tree */
    YAML_LIST,
    YAML_MAP,
};

/* A value and its place. Each use of an alias has a copy of its value. */
struct yaml_node {
    enum yaml_kind kind;
    unsigned height;                      /* of the tree below it; a scalar has 0 */
    size_t line;                          /* from 1; in a map that of the key */
    const char *key;                      /* in a map; NULL: in a list, or the root */
    const char *text;                     /* the string; of other scalars the JSON text; NULL: a list or a map */
    size_t len;                           /* of text, which may hold a NUL */
    const char *written;                  /* a scalar as the file has it: "n" for false, "0644" for 420 */
    const struct yaml_node *first, *next; /* of its children; its next sibling */
    size_t values;                        /* in it, itself counted */
    size_t replaced;                      /* line of an earlier value of the same key; 0: there was none */
    bool overridden;                      /* private: a merge key further down in its map has the same key */
};

/* name: for messages ("FILE"), copied. data: borrowed until yaml_reader_free(). */
struct yaml_reader *yaml_reader_new(const char *name, const void *data, size_t len);
struct yaml_reader *yaml_reader_free(struct yaml_reader *r); /* NULL */
DEFINE_CLEANUP(struct yaml_reader *, yaml_reader_free)
/* From now on a key may repeat, as for programs that decode leniently: the tree has its last value. */
void yaml_reader_last_counts(struct yaml_reader *r);
/*
 * From now on the text is read as kubectl reads a manifest. Keys may repeat or be empty, but not be null. A merge key
 * overrides the keys above it. !!binary is decoded, and unknown tags are ignored. A float that is out of range is
 * a string.
 */
void yaml_reader_like_kubectl(struct yaml_reader *r);
/*
 * The next document that is not empty; ret_root is borrowed until the next call. YAML_END: there is none left. An error
 * ("FILE:12: cause") is one of this document: the next call goes on behind it.
 */
int yaml_next_tree(struct yaml_reader *r, const struct yaml_node **ret_root, struct err *err);
/* The same as JSON, appended to ret_json (within its maximum: -E2BIG). ret_line, if not NULL: where it starts. */
int yaml_next(struct yaml_reader *r, struct buf *ret_json, size_t *ret_line, struct err *err);
/* The one document of a file; an empty file gives YAML_END, more than one -EINVAL. */
int yaml_only(struct yaml_reader *r, struct buf *ret_json, struct err *err);
int yaml_to_json(const char *name, const void *data, size_t len, struct buf *ret_json, struct err *err);

/* Appends a value as compact JSON. -E2BIG: out is full. */
int yaml_write_json(const struct yaml_node *node, struct buf *out);
const struct yaml_node *yaml_get(const struct yaml_node *map, const char *key); /* NULL: no map, or not in it */
/* The value at a path as errors have it ("spec.containers[0].name", "data[a.b]"); if there is none, the one nearest
 * above. */
const struct yaml_node *yaml_nearest(const struct yaml_node *root, const char *path);
