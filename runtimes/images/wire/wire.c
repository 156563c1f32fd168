/* SPDX-License-Identifier: Apache-2.0 */
#include "wire.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "base/utf8.h"

struct wire wire_writer(struct buf *out)
{
    return (struct wire){ .out = out };
}

struct wire wire_reader(const void *data, size_t len, struct arena *arena)
{
    return (struct wire){ .next = data, .remaining_bytes = len, .arena = arena };
}

int wire_finish(const struct wire *w)
{
    if (w->error)
        return w->error;
    return w->remaining_bytes > 0 ? -EPROTO : 0;
}

static void wire_fail(struct wire *w, int error)
{
    if (!w->error)
        w->error = error;
    w->remaining_bytes = 0;
}

/* Returns the next bytes of the input, or NULL if it has too few. len is not 0. */
static const char *wire_take(struct wire *w, size_t len)
{
    const char *data = w->next;

    if (len > w->remaining_bytes) {
        wire_fail(w, -EPROTO);
        return NULL;
    }
    w->next += len;
    w->remaining_bytes -= len;
    return data;
}

static void *wire_allocate(struct wire *w, size_t bytes)
{
    void *memory = arena_alloc(w->arena, bytes);

    if (!memory)
        wire_fail(w, -E2BIG);
    return memory;
}

void wire_number(struct wire *w, int64_t *value)
{
    uint64_t encoded = htole64((uint64_t)*value);

    if (w->out) {
        buf_add(w->out, &encoded, sizeof(encoded));
        return;
    }

    const char *data = wire_take(w, sizeof(encoded));
    if (!data)
        return;
    memcpy(&encoded, data, sizeof(encoded));
    *value = (int64_t)le64toh(encoded);
}

void wire_bool(struct wire *w, bool *value)
{
    if (w->out) {
        buf_putc(w->out, *value ? '\1' : '\0');
        return;
    }

    const char *data = wire_take(w, 1);
    if (!data)
        return;
    if (*data != '\0' && *data != '\1')
        wire_fail(w, -EPROTO);
    *value = *data == '\1';
}

void wire_string(struct wire *w, const char **value)
{
    bool is_present = *value != NULL;

    wire_bool(w, &is_present);
    if (!is_present)
        return;
    if (w->out) {
        buf_add(w->out, *value, strlen(*value) + 1);
        return;
    }

    const size_t len = strnlen(w->next, w->remaining_bytes);
    const char *text = wire_take(w, len + 1);
    if (!text)
        return;
    if (w->requires_utf8 && !utf8_is_valid((const unsigned char *)text, len)) {
        wire_fail(w, -EPROTO);
        return;
    }
    *value = arena_strndup(w->arena, text, len);
    if (!*value)
        wire_fail(w, -E2BIG);
}

void wire_required_string(struct wire *w, const char **value)
{
    wire_string(w, value);
    if (!*value)
        wire_fail(w, -EPROTO);
}

void *wire_list(struct wire *w, const void *items, size_t *len, size_t item_bytes)
{
    int64_t count = (int64_t)*len;

    wire_number(w, &count);
    if (w->out)
        return (void *)(uintptr_t)items;
    if (count == 0)
        return NULL;
    if ((uint64_t)count > w->remaining_bytes || (uint64_t)count > SIZE_MAX / item_bytes) {
        wire_fail(w, -EPROTO);
        return NULL;
    }

    void *allocated = wire_allocate(w, (size_t)count * item_bytes);
    if (allocated)
        *len = (size_t)count;
    return allocated;
}

void *wire_optional(struct wire *w, const void *item, size_t item_bytes)
{
    bool is_present = item != NULL;

    wire_bool(w, &is_present);
    if (w->out)
        return (void *)(uintptr_t)item;
    return is_present ? wire_allocate(w, item_bytes) : NULL;
}

void wire_clean_text(char *text)
{
    const size_t len = strlen(text);

    for (size_t i = 0; i < len;) {
        const unsigned char *s = (const unsigned char *)text + i;
        const size_t character_len = *s < 0x80 ? 1 : utf8_length(s, len - i);

        if (character_len == 0)
            text[i] = '?';
        else if (*s < ' ' || *s == 0x7f)
            text[i] = ' ';
        i += character_len > 0 ? character_len : 1;
    }
}
