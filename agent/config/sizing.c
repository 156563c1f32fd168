/* SPDX-License-Identifier: Apache-2.0 */
#include "config/sizing.h"

#include "base/limits.h"
#include "config/config.h"

/* Downloads and unpackers each have this budget, so together they get a sixteenth of the memory. */
enum { PULL_MEMORY_DIVISOR = 32 };

/* Both are values that the settings accept. */
static const int64_t pull_memory_min_bytes = 16 * MIB;
static const int64_t compile_memory_min_bytes = 16 * MIB;

static int64_t clamp_bytes(int64_t bytes, int64_t min, int64_t max)
{
    if (bytes < min)
        return min;
    return bytes < max ? bytes : max;
}

void config_size_defaults(struct config *c, int64_t memory_bytes)
{
    c->image_pull_memory_bytes =
        clamp_bytes(memory_bytes / PULL_MEMORY_DIVISOR, pull_memory_min_bytes, c->image_pull_memory_bytes);
    c->wasm_compile_bytes = clamp_bytes(memory_bytes / 2, compile_memory_min_bytes, c->wasm_compile_bytes);
}
