/* SPDX-License-Identifier: Apache-2.0 */
/*
 * yaml_tree.h - private: a document while it is being read, by either of the two parsers.
 *
 * Values come in the order of the text. In a map each one has a key, given before it. All that lasts lies in the arena.
 * Everything returns 0 or a negative errno with a message that begins with file and line.
 */
#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/yaml.h"

struct yaml_level {
    struct yaml_node *node; /* a list or a map */
    struct yaml_node *last; /* of its children */
    const char *key;        /* of the next value; NULL: a key must come */
    size_t key_line;
    bool merging;             /* the next value is merged into this map */
    struct yaml_node *merges; /* merged maps, in order */
    struct yaml_node *merges_last;
    const char *anchor; /* its name; NULL: none */
    struct map keys;    /* the values by their keys */
};

struct yaml_tree {
    const char *name; /* of the file */
    struct arena *arena;
    struct yaml_node *root; /* NULL: nothing has come yet */
    bool last_counts;       /* of a key that is there twice; else it is an error */
    bool like_kubectl;      /* see yaml_reader_like_kubectl() */
    size_t merged;          /* entries looked at for merge keys */
    size_t key_bytes;       /* see yaml_tree_count_key() */
    size_t source_bytes;    /* of the document */
    size_t depth;
    struct yaml_level levels[LIMIT_JSON_DEPTH];
};

void yaml_tree_init(struct yaml_tree *t, const char *name, struct arena *arena);
void yaml_tree_done(struct yaml_tree *t); /* the arena stays */
bool yaml_tree_wants_key(const struct yaml_tree *t);
int yaml_tree_key(struct yaml_tree *t, size_t line, const char *key, size_t len, struct err *err);
/* Counts a key that is written, merged or named by an alias. Returns false beyond the document's limit. */
bool yaml_tree_count_key(struct yaml_tree *t, size_t len);
void yaml_tree_merge_next(struct yaml_tree *t); /* instead of a key */
/* Adds a copy of value, a scalar or the value of an alias, as the next node. */
int yaml_tree_add(struct yaml_tree *t, size_t line, const struct yaml_node *value, struct err *err);
int yaml_tree_begin(struct yaml_tree *t, size_t line, enum yaml_kind kind, struct err *err);
/* ret: the list or map that has ended; borrowed. */
int yaml_tree_end(struct yaml_tree *t, const struct yaml_node **ret, struct err *err);

int yaml_fail(const char *name, size_t line, struct err *err, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
int yaml_fail_full(const char *name, struct err *err); /* the arena is full */

/* yaml_events.c, yaml_json.c: one document. lines: in front of text. */
int yaml_parse_events(struct yaml_tree *t, const char *text, size_t len, size_t lines, struct err *err);
/* ret_used: how much of text the value takes. */
int yaml_parse_json(struct yaml_tree *t, const char *text, size_t len, size_t lines, size_t *ret_used, struct err *err);

/* yaml_scalar.c: the meaning of a plain (unquoted) scalar. Pure. For the three kinds that JSON writes in another way
 * than YAML, its JSON text is appended to ret_json. */
enum yaml_kind yaml_scalar(const char *s, size_t len, struct buf *ret_json);
