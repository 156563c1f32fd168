/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wire.h - a flat encoding of structs, for the helper programs of the image store. Pure but for memory.
 *
 * A message is a sequence of values without names. One function visits the members of a struct in order, and serves
 * for both writing and reading, so the two cannot differ. Writing stores the pointers to lists again, unchanged, so
 * the struct and its lists must not be in read-only memory.
 *
 *   number   8 bytes, little-endian
 *   bool     the byte 0 or 1
 *   string   a bool that is false for NULL; then the text and a NUL byte
 *   list     a number; then so many items
 *
 * The reader trusts nothing. After the first fault it yields only zeroes, and wire_finish() reports the fault.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"

struct wire {
    struct buf *out; /* It is NULL in a reader. */
    const char *next;
    size_t remaining_bytes;
    struct arena *arena;
    bool requires_utf8; /* A string that is not UTF-8 is a fault. */
    int error;
};

struct wire wire_writer(struct buf *out);
/* The struct that is read into must be zeroed. Its strings and lists are allocated in the arena. */
struct wire wire_reader(const void *data, size_t len, struct arena *arena);
/* Returns 0, -E2BIG if the arena is full, or -EPROTO if the message is malformed or has bytes left. */
int wire_finish(const struct wire *w);

void wire_number(struct wire *w, int64_t *value);
void wire_bool(struct wire *w, bool *value);
void wire_string(struct wire *w, const char **value);
/* The same for a string that must be present. */
void wire_required_string(struct wire *w, const char **value);
/* Visits the length of a list. Returns its items, which the caller stores and visits. Each takes at least one byte. */
void *wire_list(struct wire *w, const void *items, size_t *len, size_t item_bytes);
/* The same for a pointer to one struct. It returns NULL if there is none. */
void *wire_optional(struct wire *w, const void *item, size_t item_bytes);

/* Replaces the control characters and the bytes that are not UTF-8 in a helper's message. */
void wire_clean_text(char *text);
