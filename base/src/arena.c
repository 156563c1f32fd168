/* SPDX-License-Identifier: Apache-2.0 */
/*
 * arena.c - chunks that are filled from both ends.
 *
 * Structs are taken from the front of a chunk, aligned; text from its back, unaligned: no byte is
 * lost between them. Chunks grow with the arena (a quarter of what it has), so that small objects
 * stay small and large ones need few chunks. A larger piece gets a chunk of its own behind
 * the current one, whose rest stays in use. Chunks come zeroed and nothing is given back, so
 * all memory handed out is zero.
 */
#include "base/arena.h"

#include <assert.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/sanitizer.h"

#define CHUNK_MIN_BYTES 512u
#define CHUNK_MAX_BYTES 65536u

struct chunk {
    struct chunk *next;
    size_t front; /* offsets of the free space in data */
    size_t back;
    _Alignas(max_align_t) char data[];
};

struct arena {
    unsigned refs;
    size_t max_bytes;
    size_t bytes;         /* in chunks, headers included */
    struct chunk *chunks; /* the first one is being filled; NULL at first */
    bool failed;
#if ADDRESS_SANITIZED
    struct chunk *blocks; /* see hand_out() */
#endif
};

struct arena *arena_new(size_t max_bytes)
{
    struct arena *a = NEW(struct arena);

    a->refs = 1;
    a->max_bytes = max_bytes;
    return a;
}

struct arena *arena_ref(struct arena *a)
{
    a->refs++;
    return a;
}

static void free_chunks(struct chunk *c)
{
    while (c) {
        struct chunk *next = c->next;

        free(c);
        c = next;
    }
}

struct arena *arena_unref(struct arena *a)
{
    if (!a)
        return NULL;
    assert(a->refs > 0);
    if (--a->refs > 0)
        return NULL;
    free_chunks(a->chunks);
#if ADDRESS_SANITIZED
    free_chunks(a->blocks);
#endif
    free(a);
    return NULL;
}

/* A chunk with room for bytes; NULL beyond the maximum. The first in the list is the one with most
 * room left. */
static struct chunk *new_chunk(struct arena *a, size_t bytes)
{
    size_t size = a->bytes / 4, left = a->max_bytes - a->bytes;
    struct chunk *c;

    if (left < sizeof(*c) || bytes > left - sizeof(*c))
        return NULL;
    size = size < CHUNK_MIN_BYTES ? CHUNK_MIN_BYTES : size > CHUNK_MAX_BYTES ? CHUNK_MAX_BYTES : size;
    if (size < bytes + sizeof(*c))
        size = bytes + sizeof(*c);
    if (size > left)
        size = left;
    c = (struct chunk *)calloc(1, size);
    if (!c)
        return NULL;
    c->back = size - sizeof(*c);
    a->bytes += size;
    if (a->chunks && a->chunks->back - a->chunks->front > c->back - bytes) {
        c->next = a->chunks->next;
        a->chunks->next = c;
    } else {
        c->next = a->chunks;
        a->chunks = c;
    }
    return c;
}

void arena_reserve(struct arena *a, size_t bytes)
{
    (void)new_chunk(a, bytes); /* beyond the maximum: the allocation itself will fail */
}

/* One with bytes to spare, all of them in one piece. */
static struct chunk *chunk_with(struct arena *a, size_t bytes)
{
    struct chunk *c = a->chunks;

    if (bytes > a->max_bytes || bytes > SIZE_MAX / 2)
        c = NULL;
    else if (!c || c->back - c->front < bytes)
        c = new_chunk(a, bytes);
    a->failed = a->failed || !c;
    return c;
}

/* AddressSanitizer cannot see an overflow within a chunk, so it gets a heap block for each allocation. The space in the
 * chunk is used up all the same, so an arena reaches its maximum at the same point in every build. */
static void *hand_out(struct arena *a, void *in_chunk, size_t bytes)
{
#if ADDRESS_SANITIZED
    struct chunk *block = (struct chunk *)xcalloc(1, sizeof(*block) + bytes);

    (void)in_chunk;
    block->next = a->blocks;
    a->blocks = block;
    return block->data;
#else
    (void)a, (void)bytes;
    return in_chunk;
#endif
}

void *arena_alloc(struct arena *a, size_t bytes)
{
    const size_t align = _Alignof(max_align_t);
    size_t size = bytes > SIZE_MAX / 2 ? SIZE_MAX : (bytes + align - 1) & ~(align - 1);
    struct chunk *c = chunk_with(a, size);
    void *p;

    if (!c)
        return NULL;
    p = c->data + c->front;
    c->front += size;
    return hand_out(a, p, bytes);
}

/* Unaligned, from the back. */
static char *alloc_text(struct arena *a, size_t bytes)
{
    struct chunk *c = chunk_with(a, bytes);

    if (!c)
        return NULL;
    c->back -= bytes;
    return hand_out(a, c->data + c->back, bytes);
}

char *arena_strndup(struct arena *a, const char *s, size_t len)
{
    char *copy = alloc_text(a, len < SIZE_MAX ? len + 1 : len);

    if (copy && len)
        memcpy(copy, s, len);
    return copy;
}

char *arena_strdup(struct arena *a, const char *s)
{
    return s ? arena_strndup(a, s, strlen(s)) : NULL;
}

char *arena_printf(struct arena *a, const char *fmt, ...)
{
    va_list ap, again;
    char *text = NULL, brief[256]; /* most are, and copying costs less than formatting twice */
    int len;

    va_start(ap, fmt);
    va_copy(again, ap);
    len = vsnprintf(brief, sizeof(brief), fmt, again);
    va_end(again);
    if (len >= 0)
        text = alloc_text(a, (size_t)len + 1);
    if (text && (size_t)len < sizeof(brief))
        memcpy(text, brief, (size_t)len + 1);
    else if (text)
        (void)vsnprintf(text, (size_t)len + 1, fmt, ap);
    va_end(ap);
    return text;
}

void *arena_copy(struct arena *a, const void *data, size_t len)
{
    void *copy = arena_alloc(a, len);

    if (copy && len)
        memcpy(copy, data, len);
    return copy;
}

bool arena_failed(const struct arena *a)
{
    return a->failed;
}

size_t arena_bytes(const struct arena *a)
{
    return a->bytes;
}
