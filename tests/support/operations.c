/* SPDX-License-Identifier: Apache-2.0 */
#include "operations.h"

#include <stdatomic.h>

#include "base/map.h"

/* The linker's option --wrap prescribes the symbols. */
int real_strcmp(const char *a, const char *b) __asm__("__real_strcmp");
int counted_strcmp(const char *a, const char *b) __asm__("__wrap_strcmp");
bool real_map_next(const struct map *m, size_t *i, const char **ret_key, void **ret_value) __asm__("__real_map_next");
bool counted_map_next(const struct map *m, size_t *i, const char **ret_key,
                      void **ret_value) __asm__("__wrap_map_next");

static atomic_size_t count;

int counted_strcmp(const char *a, const char *b)
{
    count++;
    return real_strcmp(a, b);
}

bool counted_map_next(const struct map *m, size_t *i, const char **ret_key, void **ret_value)
{
    count++;
    return real_map_next(m, i, ret_key, ret_value);
}

size_t operations_take(void)
{
    return atomic_exchange(&count, 0);
}
