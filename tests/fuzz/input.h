/* SPDX-License-Identifier: Apache-2.0 */
/* input.h - cuts a fuzzer's input into parts. */
#pragma once

#include <stdint.h>
#include <string.h>

#include "base/mem.h"

#define INPUT_SECTION_END "\n====\n"

struct input {
    const char *data;
    size_t len;
};

/* Returns 0 at the end of the input. */
static inline uint8_t input_take_byte(struct input *in)
{
    if (in->len == 0)
        return 0;
    in->len--;
    return (uint8_t)*in->data++;
}

/* Returns the part before the separator, or the rest if there is none. Both are removed from the input. */
static inline struct input input_take(struct input *in, const char *separator)
{
    const char *end = memmem(in->data, in->len, separator, strlen(separator));
    const struct input part = { in->data, end ? (size_t)(end - in->data) : in->len };
    const size_t used = end ? part.len + strlen(separator) : part.len;

    in->data += used;
    in->len -= used;
    return part;
}

/* The caller frees the text. */
static inline char *input_take_text(struct input *in, const char *separator)
{
    const struct input part = input_take(in, separator);

    return xstrndup(part.data, part.len);
}
