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
void *real_map_get(const struct map *m, const char *key) __asm__("__real_map_get");
void *counted_map_get(const struct map *m, const char *key) __asm__("__wrap_map_get");
void *real_map_put(struct map *m, const char *key, void *value) __asm__("__real_map_put");
void *counted_map_put(struct map *m, const char *key, void *value) __asm__("__wrap_map_put");
void *real_map_remove(struct map *m, const char *key) __asm__("__real_map_remove");
void *counted_map_remove(struct map *m, const char *key) __asm__("__wrap_map_remove");
void *real_map_next_value(const struct map *m, size_t *i, const char **ret_key) __asm__("__real_map_next_value");
void *counted_map_next_value(const struct map *m, size_t *i, const char **ret_key) __asm__("__wrap_map_next_value");

static atomic_size_t count;

/* The comparisons of a lookup are not counted, because their number depends on the random seed of the map. */
static _Thread_local bool in_lookup;

static void *count_lookup(void *result)
{
    in_lookup = false;
    count++;
    return result;
}

int counted_strcmp(const char *a, const char *b)
{
    count += !in_lookup;
    return real_strcmp(a, b);
}

void *counted_map_get(const struct map *m, const char *key)
{
    in_lookup = true;
    return count_lookup(real_map_get(m, key));
}

void *counted_map_put(struct map *m, const char *key, void *value)
{
    in_lookup = true;
    return count_lookup(real_map_put(m, key, value));
}

void *counted_map_remove(struct map *m, const char *key)
{
    in_lookup = true;
    return count_lookup(real_map_remove(m, key));
}

bool counted_map_next(const struct map *m, size_t *i, const char **ret_key, void **ret_value)
{
    count++;
    return real_map_next(m, i, ret_key, ret_value);
}

void *counted_map_next_value(const struct map *m, size_t *i, const char **ret_key)
{
    count++;
    return real_map_next_value(m, i, ret_key);
}

size_t operations_take(void)
{
    return atomic_exchange(&count, 0);
}
